//! Tests of the contracts that `apply` deploys, and of the differences that `verify` finds.

use std::{fs, process::Command};

use alloy::{
    primitives::{Address, B256, Bytes, U256, keccak256},
    providers::Provider as _,
    sol,
    sol_types::SolCall as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeAttesters, AndeBridge, AndeConsensus, AndeForks, AndeSponsor, AndeToken};
use ande_devnet::repository_root;
use ande_execution::EvmGenesis;
use serde_json::{Value, json};

use super::{
    ATTESTER, GUARDIAN, L1, MULTISIG, STEPS, TREASURY, Team, address, assert_contains, validators,
};

sol! {
    function grantRole(bytes32 role, address account);
    function runSetUp(address target, bytes[] calls, bool isLast);
    function schedule(
        address target, uint256 value, bytes data, bytes32 predecessor, bytes32 salt, uint256 delay
    );
}

const PUBLIC_FILES: [&str; 3] = ["network.toml", "network.json", "transactions.json"];

#[tokio::test(flavor = "multi_thread")]
async fn the_sponsor_and_the_pool_factory_are_optional() {
    let (plain, l1) = (Team::ready(), L1::start().await);
    plain.edit(|file| file.retain(|key, _| !["sponsor", "pools"].contains(&key)));
    plain.deploy(&l1).await;
    assert_eq!(l1.nonce(plain.deployer).await, STEPS - 2);
    assert_eq!(plain.network()["contracts"]["sponsor"], Value::Null);
    assert_eq!(plain.json(&["verify", "--l1-rpc", &l1.url()])["differences"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn listed_tokens_get_their_caps_and_others_none() {
    let (team, l1, six) = (Team::ready(), L1::start().await, Address::repeat_byte(6));
    // This code returns 6 for every call.
    l1.rpc("anvil_setCode", json!([six, "0x60065f5260205ff3"])).await;
    let stake = team.deployer.create(0);
    let caps = format!(
        "[{{ address = '{six}', amount = '2.5', decimals = 6 }}, {{ address = '{stake}', amount = 9 }}]"
    );
    team.set("bridge.token_caps", &caps);
    let plan = team.deploy(&l1).await;
    assert_contains(&plan["trust"].to_string(), &[&format!("2.5 of the token {six}")]);
    let bridge = AndeBridge::new(address(&team.network()["contracts"]["bridge"]), &l1.provider);
    for (token, cap) in [(six, U256::from(2_500_000)), (stake, wei(9)), (TREASURY, U256::ZERO)] {
        assert_eq!(bridge.tokenCap(token).call().await.unwrap(), cap);
    }
    let verified = team.json(&["verify", "--l1-rpc", &l1.url()]);
    assert!(!verified["notes"].to_string().contains("deposit cap"), "{verified}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_validator_launches_the_chain_and_verify_names_each_change() {
    let (team, l1) = (Team::ready(), L1::start().await);
    let plan = team.deploy(&l1).await;
    let (user, network) = (team.copy(&PUBLIC_FILES), team.network());
    let at = |name: &str| address(&network["contracts"][name]);
    let used = team.json(&["plan", "--l1-rpc", &l1.url()]);
    for (planned, used) in
        (0..STEPS as usize).map(|it| (&plan["transactions"][it], &used["transactions"][it]))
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
        "the withdrawal delay in seconds is 86400, expected 604800",
        &format!("AndeSponsor at {} has other code", at("sponsor")),
        "transaction 15 (deploy AndeBridge (proxy)",
        "the parameter minStake is 1000000000000000000000, expected 500000000000000000000",
        &format!("network.json: genesis.alloc.{TREASURY} is"),
        "network.json: genesis.config.fees is",
        "network.json: contracts.bridge is",
        "verify it with that release",
    ];
    assert_contains(&changed.differences(&l1), &expected);

    // The owner changes things, and one byte of a contract's part differs.
    let (timelock, stranger) = (at("timelock"), Address::repeat_byte(0x99));
    let set_param = (B256::right_padding_from(b"jailDuration"), U256::from(9));
    let pending = (stranger, U256::ZERO, Bytes::new(), B256::ZERO, B256::ZERO, wei(1));
    l1.send(MULTISIG, timelock, scheduleCall::new(pending).abi_encode()).await;
    l1.send(GUARDIAN, at("bridge"), AndeBridge::strikeCall::new((0,)).abi_encode()).await;
    let rotate = AndeAttesters::rotateCall::new((stranger, "http://b:1".to_owned()));
    l1.send(ATTESTER, at("attesters"), rotate.abi_encode()).await;
    let setting = AndeForks::Setting { key: B256::right_padding_from(b"minFee"), value: 7 };
    let announce = AndeForks::announceParametersCall { settings: vec![setting], time: 0 };
    let set_cap = |token| AndeBridge::setCapCall::new((token, wei(7))).abi_encode();
    for (to, input) in [
        (at("consensus"), AndeConsensus::setParamCall::new(set_param).abi_encode()),
        (at("consensus"), AndeConsensus::setGuardianCall::new((stranger,)).abi_encode()),
        (at("consensus"), AndeConsensus::setAllowedCall::new((stranger, true)).abi_encode()),
        (at("forks"), announce.abi_encode()),
        (at("bridge"), set_cap(Address::ZERO)),
        (at("bridge"), set_cap(at("stake_token"))),
        (timelock, grantRoleCall::new((keccak256("PROPOSER_ROLE"), stranger)).abi_encode()),
    ] {
        l1.send(timelock, to, input).await;
    }
    let duties = consensus.duties().call().await.unwrap();
    let mut code = l1.provider.get_code_at(duties).await.unwrap().to_vec();
    *code.last_mut().unwrap() ^= 1;
    l1.rpc("anvil_setCode", json!([duties, Bytes::from(code)])).await;
    let found = user.differences(&l1);
    let expected = [
        "note: the parameter jailDuration becomes 9",
        "note: the owner has scheduled minFee = 7 for when a quorum is ready, by transaction 0x",
        &format!("the guardian is {stranger}"),
        &format!("note: {stranger} may register a validator, by transaction 0x"),
        "note: the deposit cap is now 7 ether",
        &format!("note: the deposit cap of the token {} is now 7", at("stake_token")),
        &format!("note: the attester committee is now 1 of [{stranger}]"),
        "note: the guardian's strike has stopped records and deposits since 20",
        &format!("{stranger} has the timelock's proposer role, by transaction 0x"),
        &format!("ConsensusDuties at {duties} has other code"),
        "note: the owner has scheduled the operation",
    ];
    assert_contains(&found, &expected);
    assert_eq!(found.matches("differs: ").count(), 3, "{found}");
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
    let unfinished = ["only 21 of 22", "can still act as the owner without delay"];
    assert_contains(&team.differences(&l1), &unfinished);

    let contracts = &team.network()["contracts"];
    let (timelock, token) = (address(&contracts["timelock"]), address(&contracts["stake_token"]));
    let approve = AndeToken::approveCall::new((team.deployer, U256::MAX)).abi_encode();
    let hidden = runSetUpCall::new((token, vec![approve.into()], false));
    l1.send(team.deployer, timelock, hidden.abi_encode()).await;
    let last = honest.rpc("eth_getTransactionByHash", json!([last["hash"]])).await;
    let input: Bytes = last["input"].as_str().unwrap().parse().unwrap();
    l1.send(team.deployer, timelock, input.into()).await;
    let found = team.differences(&l1);
    assert_contains(&found, &["transaction 22 (set the guardian"]);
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
    let listed = contracts.to_string();
    assert_contains(&listed, &[":AndeBridgeProxy", ":AndeAdmin", ":UpgradeableBeacon"]);
    assert_eq!(listed.matches(":AndeProxy").count(), 3);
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
    assert_eq!(sent["input"], format!("0x{code}{}", text("constructor_arguments")));
}
