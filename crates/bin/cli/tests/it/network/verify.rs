//! Tests of the contracts that `apply` deploys, and of the differences that `verify` finds.

use std::{fs, process::Command};

use alloy::{
    primitives::{Address, B256, Bytes, U256, keccak256},
    providers::Provider as _,
    sol,
    sol_types::SolCall as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeBridge, AndeConsensus, AndeSponsor, AndeToken};
use ande_devnet::repository_root;
use ande_execution::EvmGenesis;
use serde_json::{Value, json};

use super::{L1, MULTISIG, STEPS, TREASURY, Team, address, assert_contains, validators};

sol! {
    function grantRole(bytes32 role, address account);
    function runSetUp(address target, bytes[] calls, bool isLast);
    function schedule(
        address target, uint256 value, bytes data, bytes32 predecessor, bytes32 salt, uint256 delay
    );
}

const PUBLIC_FILES: [&str; 3] = ["network.toml", "network.json", "transactions.json"];

/// Runs `verify`, which must find differences, and returns its output.
fn differences(team: &Team, l1: &L1) -> String {
    let ran = team.run(&["verify", "--l1-rpc", &l1.url()]);
    assert_eq!(ran.code, 3, "{ran:?}");
    ran.out
}

fn remove_optional_contracts(team: &Team) {
    team.edit(|file| file.retain(|key, _| !["sponsor", "pools"].contains(&key)));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sponsor_and_the_pool_factory_are_optional() {
    let (plain, l1) = (Team::ready(), L1::start().await);
    remove_optional_contracts(&plain);
    plain.deploy(&l1).await;
    assert_eq!(l1.nonce(plain.deployer).await, STEPS - 2);
    assert_eq!(plain.network()["contracts"]["sponsor"], Value::Null);
    assert_eq!(plain.json(&["verify", "--l1-rpc", &l1.url()])["differences"], json!([]));

    // A deployment has both, although its file asks for neither.
    let full = Team::ready();
    full.deploy(&l1).await;
    remove_optional_contracts(&full);
    let verified = full.run(&["verify", "--l1-rpc", &l1.url()]);
    assert_eq!(verified.code, 0, "{verified:?}");
    assert_eq!((verified.out + &verified.err).matches("does not ask for").count(), 2);
    full.json(&["apply", "--l1-rpc", &l1.url()]);
    assert_eq!(l1.nonce(full.deployer).await, STEPS);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_validator_launches_the_chain_and_verify_names_each_change() {
    let (team, l1) = (Team::ready(), L1::start().await);
    let plan = team.deploy(&l1).await;
    let (user, network) = (team.copy(&PUBLIC_FILES), team.network());
    let at = |name: &str| address(&network["contracts"][name]);
    let used = team.json(&["plan", "--l1-rpc", &l1.url()]);
    for (planned, used) in (0..17).map(|it| (&plan["transactions"][it], &used["transactions"][it]))
    {
        assert_eq!((&planned["gas"], &used["status"]), (&used["gas"], &json!("done")), "{planned}");
    }

    let genesis = EvmGenesis::of_new_chain(&network["genesis"].to_string()).unwrap();
    let consensus = AndeConsensus::new(at("consensus"), &l1.provider);
    assert_eq!(consensus.config().call().await.unwrap().l2GenesisHash, genesis.hash());
    assert_eq!(genesis.bridge().unwrap().bridge, at("bridge"));
    assert_eq!(genesis.fork_contract(), Some(at("forks")));
    assert_eq!(genesis.fees().at(0).unwrap().surplus_to, at("surplus"));
    assert_eq!(genesis.uncovered(), U256::ZERO);
    let sponsor = AndeSponsor::new(at("sponsor"), &l1.provider);
    let terms = sponsor.terms().call().await.unwrap();
    assert_eq!(sponsor.consensus().call().await.unwrap(), at("consensus"));
    assert_eq!((terms.delay, terms.minCostBps), (300, 5_000));
    assert_eq!((terms.maxFee.to(), terms.dailyLimit.to()), (2 * 10u64.pow(14), 10u64.pow(16)));
    for owner in validators() {
        assert!(!consensus.launched().call().await.unwrap());
        let approve = AndeToken::approveCall::new((at("consensus"), wei(1_000)));
        l1.send(owner, at("stake_token"), approve.abi_encode()).await;
        let register = (owner.into_word(), "http://v:1".to_owned(), wei(1_000));
        let register = AndeConsensus::registerValidatorCall::new(register);
        l1.send(owner, at("consensus"), register.abi_encode()).await;
    }
    assert_eq!(consensus.getValidatorSet(0).call().await.unwrap().len(), 5);
    assert_eq!(AndeBridge::new(at("bridge"), &l1.provider).cap().call().await.unwrap(), wei(1_000));
    assert_eq!(user.json(&["verify", "--l1-rpc", &l1.url()])["differences"], json!([]));
    check_explorer_files(&user, &l1).await;

    // The files claim something else than L1 has.
    let changed = user.copy(&PUBLIC_FILES);
    changed.set("bridge.withdrawal_delay_seconds", "604800");
    changed.set("validators.min_stake", "500");
    changed.set("sponsor.daily_limit_ether", "1");
    let mut forged = network.clone();
    forged["genesis"]["alloc"][TREASURY.to_string()] = json!({ "balance": "0x1" });
    forged["genesis"]["config"]["fees"][0]["surplusTo"] = json!(TREASURY);
    forged["contracts"]["bridge"] = json!(TREASURY);
    fs::write(changed.path("network.json"), forged.to_string()).unwrap();
    let expected = [
        &format!("AndeBridge at {} has other code", at("bridge")),
        &format!("AndeSponsor at {} has other code", at("sponsor")),
        "transaction 10 (deploy AndeBridge",
        "the parameter minStake is 1000000000000000000000, expected 500000000000000000000",
        &format!("network.json: genesis.alloc.{TREASURY} is"),
        "network.json: genesis.config.fees is",
        "network.json: contracts.bridge is",
    ];
    assert_contains(&differences(&changed, &l1), &expected);

    // The owner changes things, and one byte of a contract's part differs.
    let (timelock, stranger) = (at("timelock"), Address::repeat_byte(0x99));
    let set_param = (B256::right_padding_from(b"jailDuration"), U256::from(9));
    let pending = (stranger, U256::ZERO, Bytes::new(), B256::ZERO, B256::ZERO, wei(1));
    l1.send(MULTISIG, timelock, scheduleCall::new(pending).abi_encode()).await;
    for (to, input) in [
        (at("consensus"), AndeConsensus::setParamCall::new(set_param).abi_encode()),
        (at("consensus"), AndeConsensus::setGuardianCall::new((stranger,)).abi_encode()),
        (at("consensus"), AndeConsensus::setAllowedCall::new((stranger, true)).abi_encode()),
        (at("bridge"), AndeBridge::setWeiPerTokenCall::new((U256::from(7),)).abi_encode()),
        (timelock, grantRoleCall::new((keccak256("PROPOSER_ROLE"), stranger)).abi_encode()),
    ] {
        l1.send(timelock, to, input).await;
    }
    let governance = consensus.duties().call().await.unwrap().create(1);
    let mut code = l1.provider.get_code_at(governance).await.unwrap().to_vec();
    *code.last_mut().unwrap() ^= 1;
    l1.rpc("anvil_setCode", json!([governance, Bytes::from(code)])).await;
    let found = differences(&user, &l1);
    let expected = [
        "the parameter jailDuration becomes 9",
        &format!("the guardian is {stranger}"),
        &format!("{stranger} may register"),
        "the deposit cap in wei per staked token is 7",
        &format!("{stranger} has the timelock's proposer role"),
        &format!("ConsensusGovernance at {governance} has other code"),
        "note: the owner has scheduled the operation",
    ];
    assert_contains(&found, &expected);
    assert_eq!(found.matches("differs: ").count(), 6, "{found}");
}

/// The hidden call changes nothing that `verify` could read afterwards.
#[tokio::test(flavor = "multi_thread")]
async fn verify_finds_a_call_that_the_deployer_added_to_the_set_up() {
    let (team, honest, l1) = (Team::ready(), L1::start().await, L1::start().await);
    team.deploy(&honest).await;
    let journal: Vec<Value> = serde_json::from_str(&team.read("transactions.json")).unwrap();
    let (last, earlier) = journal.split_last().unwrap();
    l1.set_balance(team.deployer, wei(100)).await;
    for signed in earlier {
        let raw = honest.rpc("eth_getRawTransactionByHash", json!([signed["hash"]])).await;
        l1.rpc("eth_sendRawTransactionSync", json!([raw])).await;
    }
    let unfinished = ["only 16 of 17", "can still act as the owner without delay"];
    assert_contains(&differences(&team, &l1), &unfinished);

    let contracts = &team.network()["contracts"];
    let (timelock, token) = (address(&contracts["timelock"]), address(&contracts["stake_token"]));
    let approve = AndeToken::approveCall::new((team.deployer, U256::MAX)).abi_encode();
    let hidden = runSetUpCall::new((token, vec![approve.into()], false));
    l1.send(team.deployer, timelock, hidden.abi_encode()).await;
    let last = honest.rpc("eth_getTransactionByHash", json!([last["hash"]])).await;
    let input: Bytes = last["input"].as_str().unwrap().parse().unwrap();
    l1.send(team.deployer, timelock, input.into()).await;
    let found = differences(&team, &l1);
    assert_contains(&found, &["transaction 17 (set the guardian"]);
    assert_eq!(found.matches("differs: ").count(), 1, "{found}");
}

/// Compiles the files of one small contract. With its arguments, the code must be the input of the
/// transaction that created the contract.
async fn check_explorer_files(user: &Team, l1: &L1) {
    let (url, root) = (l1.url(), repository_root());
    let words = ["verify", "--l1-rpc", &url, "--explorer", "explorer"];
    assert_contains(&user.run(&words).err, &["npm install @openzeppelin/contracts@"]);
    let package = root.join("node_modules/@openzeppelin/contracts");
    user.json(&[&words[..], &["--openzeppelin", package.to_str().unwrap()]].concat());

    let contracts: Value = serde_json::from_str(&user.read("explorer/contracts.json")).unwrap();
    let text = |key: &str| contracts[1][key].as_str().unwrap();
    let solc = || Command::new(root.join("tools/solc"));
    let version = solc().arg("--version").output().unwrap().stdout;
    assert_contains(&String::from_utf8(version).unwrap(), &[&text("compiler")[1..]]);
    let input = fs::File::open(user.path("explorer").join(text("standard_json_input"))).unwrap();
    let output = solc().arg("--standard-json").stdin(input).output().unwrap().stdout;
    let output: Value = serde_json::from_slice(&output).unwrap();
    let (file, name) = text("contract").split_once(':').unwrap();
    let code = output["contracts"][file][name]["evm"]["bytecode"]["object"].as_str();
    let code = code.unwrap_or_else(|| panic!("{}", output["errors"]));

    let journal: Value = serde_json::from_str(&user.read("transactions.json")).unwrap();
    let sent = l1.rpc("eth_getTransactionByHash", json!([journal[1]["hash"]])).await;
    assert_eq!(sent["input"], format!("0x{code}{}", &text("constructor_arguments")[2..]));
}
