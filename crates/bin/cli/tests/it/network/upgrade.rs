//! `ande network upgrade`, and what `verify` says of contracts with other code.

use std::fs;

use alloy::{
    primitives::{Address, B256, Bytes, b256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::{amount::wei, proposal::Part};
use ande_contracts::{
    ADMIN_SLOT, AndeAdmin, AndeBridgeProxy::upgradeToAndCallCall, AndeConsensus, AndeTokenFactory,
    IMPLEMENTATION_SLOT,
};
use ande_primitives::GATE;
use serde_json::{Value, json};

use super::{ATTESTER, L1, MULTISIG, Team, address, assert_contains};

alloy::sol! {
    function upgradeTo(address implementation);
}

/// The storage slot of OpenZeppelin's `Initializable`.
const INITIALIZED_SLOT: B256 =
    b256!("f0c57e16840df040f15088dc2f81fe391c3923bec73e23a9662efc9c229c6a00");
const DAY: u64 = 86_400;
/// `AndeAdmin.Party.Attesters` and `AndeAdmin.Vote.Approve`.
const ATTESTERS_APPROVE: (u8, u8) = (1, 1);

impl L1 {
    async fn implementation(&self, proxy: Address) -> Address {
        let word = self.provider.get_storage_at(proxy, IMPLEMENTATION_SLOT.into()).await;
        Address::from_word(word.unwrap().into())
    }

    /// Puts the code of `from` at `to`. A suffix makes it other code that works in the same way.
    async fn copy_code(&self, from: Address, to: Address, suffix: &[u8]) {
        let code = self.provider.get_code_at(from).await.unwrap();
        self.rpc("anvil_setCode", json!([to, Bytes::from([&code[..], suffix].concat())])).await;
    }

    async fn remove_implementation(&self, at: Address) {
        self.rpc("anvil_setStorageAt", json!([at, INITIALIZED_SLOT, B256::ZERO])).await;
        self.rpc("anvil_setCode", json!([at, "0x"])).await;
        self.rpc("anvil_setNonce", json!([at, "0x0"])).await;
    }

    async fn wait(&self, seconds: u64) {
        self.rpc("evm_increaseTime", json!([seconds])).await;
        self.rpc("evm_mine", json!([])).await;
    }

    /// The attesters approve a proposal, which is executed after 14 days.
    async fn pass_proposal(&self, admin: Address, id: u64) {
        let (party, choice) = ATTESTERS_APPROVE;
        self.send(ATTESTER, admin, AndeAdmin::voteCall { id, party, choice }.abi_encode()).await;
        self.wait(14 * DAY).await;
        self.send(ATTESTER, admin, AndeAdmin::executeCall { id }.abi_encode()).await;
    }
}

impl Team {
    fn upgrade(&self, l1: &L1, flags: &[&str]) -> Value {
        let words = [&["upgrade", "--network", "network.json", "--json"], flags].concat();
        let command = |url: &str| self.command(&[&words[..], &["--l1-rpc", url]].concat());
        let output = ande_l1::test_support::unreliable::run(&l1.anvil.url(), &words, command);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// The Safe schedules the upgrade in the timelock, which then makes the proposal. Returns what
    /// `ande proposal show` prints.
    async fn propose(&self, l1: &L1, flags: &[&str]) -> Value {
        let (url, safe) = (l1.url(), MULTISIG.to_string());
        let chain = ["--network", "network.json", "--l1-rpc", &url];
        let scheduled =
            self.upgrade(l1, &[flags, &["--from", &safe, "--safe-batch", "upgrade.json"]].concat());
        let batch: Value = serde_json::from_str(&self.read("upgrade.json")).unwrap();
        fs::remove_file(self.path("upgrade.json")).unwrap();
        let [call] = &batch["transactions"].as_array().unwrap()[..] else { panic!("{batch}") };
        let input = hex::decode(&call["data"].as_str().unwrap()[2..]).unwrap();
        l1.send(MULTISIG, address(&call["to"]), input).await;
        l1.wait(2 * DAY).await;
        let operation = scheduled["operation"].as_str().unwrap();
        let execute = ["owner", "execute", operation, "--key", "deployer.key"];
        self.ande(&[&execute[..], &chain].concat()).unwrap();
        let shown = self.ande(&[&["proposal", "show", "--json"][..], &chain].concat()).unwrap();
        serde_json::from_str::<Value>(&shown).unwrap()["proposal"].take()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_moves_a_bridge_with_other_code_to_this_release() {
    let (team, l1) = (Team::ready(), L1::start().await);
    team.deploy(&l1).await;
    l1.set_balance(team.deployer, wei(10)).await;
    let (network, url) = (team.network(), l1.url());
    let at = |name: &str| address(&network["contracts"][name]);
    let chain = ["--network", "network.json", "--l1-rpc", &url];
    let upgrade = |flags: &[&str]| team.upgrade(&l1, &[&["--l1-only"], flags].concat());
    let verify = ["verify", "--l1-rpc", &url];
    assert_eq!(team.json(&verify)["implementations"].to_string().matches("as deployed").count(), 7);
    assert_eq!(upgrade(&[]), json!({ "replacements": [] }));

    // The exit contract runs this release's code at another address. The bridge and the token pairs
    // run unknown code, and L1 lacks this release's code of the bridge.
    let [same, old_bridge, old_pairs] = [0x71, 0x72, 0x73].map(Address::repeat_byte);
    let release = l1.implementation(at("bridge")).await;
    let factory = AndeTokenFactory::new(at("token_factory"), &l1.provider);
    let beacon = factory.beacon().call().await.unwrap();
    l1.copy_code(l1.implementation(at("exit")).await, same, &[]).await;
    l1.copy_code(release, old_bridge, &[0]).await;
    l1.copy_code(release, old_pairs, &[0]).await;
    for (proxy, code) in [(at("exit"), same), (at("bridge"), old_bridge)] {
        let call = upgradeToAndCallCall::new((code, Bytes::new()));
        l1.send(at("admin"), proxy, call.abi_encode()).await;
    }
    l1.send(at("admin"), beacon, upgradeToCall::new((old_pairs,)).abi_encode()).await;
    let found = team.differences(&l1);
    let expected = [
        &format!("differs: the implementation of the bridge is {old_bridge}, whose code"),
        &format!("differs: the implementation of the token pairs is {old_pairs}, whose code"),
        &format!("the implementation of the exit contract is {same}, an upgrade to the code of"),
    ];
    assert_contains(&found, &expected.map(String::as_str));
    assert_eq!(found.matches("differs: ").count(), 2, "{found}");
    l1.remove_implementation(release).await;

    let sent = l1.nonce(team.deployer).await;
    let planned = upgrade(&["--dry-run"]);
    let replacement =
        json!({ "name": "the bridge", "from": old_bridge, "to": release, "deployed": false });
    assert_eq!((&planned["replacements"][0], &planned["dry_run"]), (&replacement, &json!(true)));
    assert_eq!(planned["replacements"].as_array().unwrap().len(), 2);
    for _ in 0..2 {
        upgrade(&["--deploy-only", "--key", "deployer.key"]);
        assert_eq!(l1.nonce(team.deployer).await, sent + 1);
    }

    team.propose(&l1, &["--l1-only"]).await;
    assert_contains(&team.differences(&l1), &["note: proposal 1 has been open since 20"]);

    l1.pass_proposal(at("admin"), 1).await;
    assert_eq!(l1.implementation(at("bridge")).await, release);
    assert_eq!(team.json(&verify)["implementations"].to_string().matches("as deployed").count(), 6);
    assert_contains(
        &team.run(&[&["upgrade", "--l1-only"][..], &chain].concat()).out,
        &["Nothing differs"],
    );

    l1.rpc("anvil_setStorageAt", json!([at("exit"), ADMIN_SLOT, MULTISIG.into_word()])).await;
    let other_admin = format!("the admin of the exit contract is {MULTISIG:?}");
    assert_contains(&team.differences(&l1), &[&other_admin]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_and_the_attesters_repair_a_consensus_contract_that_answers_nothing() {
    let (team, l1) = (Team::ready(), L1::start().await);
    team.deploy(&l1).await;
    l1.set_balance(team.deployer, wei(10)).await;
    let network = team.network();
    let at = |name: &str| address(&network["contracts"][name]);
    let (admin, old_coordinator) = (at("admin"), Address::repeat_byte(0x71));
    l1.copy_code(l1.implementation(at("coordinator")).await, old_coordinator, &[0]).await;
    l1.send(admin, at("consensus"), AndeConsensus::setDutiesCall::new((admin,)).abi_encode()).await;
    for (proxy, code) in [(at("coordinator"), old_coordinator), (at("consensus"), admin)] {
        l1.send(admin, proxy, upgradeToAndCallCall::new((code, Bytes::new())).abi_encode()).await;
    }

    let proposal = team.propose(&l1, &["--l1-only"]).await;
    assert_eq!(proposal["validators"], Value::Null);
    assert_eq!(proposal["calls"].to_string().matches(r#""recognized":true"#).count(), 2);
    l1.pass_proposal(admin, 1).await;
    // Only a working consensus contract names the coordinator.
    let found = team.differences(&l1);
    assert_contains(&found, &[&format!("of the coordinator is {old_coordinator}, whose code")]);
    assert_eq!(found.matches("differs: ").count(), 1, "{found}");

    team.upgrade(&l1, &["--l1-only", "--deploy-only", "--key", "deployer.key"]);
    assert_eq!(team.propose(&l1, &["--l1-only"]).await["calls"][0]["recognized"], true);
    l1.pass_proposal(admin, 2).await;
    let verified = team.json(&["verify", "--l1-rpc", &l1.url()])["implementations"].to_string();
    assert_eq!(verified.matches("an upgrade to the code of").count(), 1, "{verified}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_code_of_a_part_on_the_rollup_is_deployed_there() {
    let (team, l1, rollup) = (Team::ready(), L1::start().await, L1::start().await);
    team.deploy(&l1).await;
    for chain in [&l1, &rollup] {
        chain.set_balance(team.deployer, wei(10)).await;
    }
    let (url, node) = (l1.url(), rollup.url());
    let words = ["upgrade", "--network", "network.json", "--l1-rpc", &url];
    assert_contains(&team.run(&words).err, &["pass --node"]);
    assert_contains(&team.run(&[&words[..], &["--node", &node]].concat()).err, &["serves chain"]);

    rollup.rpc("anvil_setChainId", json!([team.network()["l2_chain_id"]])).await;
    rollup.rpc("anvil_setStorageAt", json!([GATE, ADMIN_SLOT, GATE.into_word()])).await;
    team.upgrade(&l1, &["--node", &node, "--deploy-only", "--key", "deployer.key"]);
    let code = rollup.provider.get_code_at(Part::Gate.release_address()).await.unwrap();
    assert_eq!(code, ande_contracts::AndeGate::DEPLOYED_BYTECODE);
    let calls = team.propose(&l1, &["--node", &node]).await["calls"].take();
    let [call] = &calls.as_array().unwrap()[..] else { panic!("{calls}") };
    assert_contains(&call.to_string(), &["upgrade the gate on the rollup", r#""recognized":true"#]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bridge_without_an_admin_is_left_to_its_own_release() {
    let (team, l1) = (Team::ready(), L1::start().await);
    team.deploy(&l1).await;
    let mut network = team.network();
    // This code only loads the selector of `successor()`, which such a bridge has.
    let successor = hex::encode(ande_l1::LimitedBridge::successorCall::SELECTOR);
    let bridge = &network["contracts"]["bridge"];
    l1.rpc("anvil_setCode", json!([bridge, format!("0x63{successor}")])).await;
    let ran = team.run(&["upgrade", "--network", "network.json", "--l1-rpc", &l1.url()]);
    assert_eq!(ran.code, 1, "{ran:?}");
    assert_contains(&ran.err, &["has no admin"]);

    network["contracts"].as_object_mut().unwrap().remove("admin");
    fs::write(team.path("network.json"), network.to_string()).unwrap();
    team.set("validators.slash_sink", &json!(MULTISIG).to_string());
    for command in ["plan", "apply", "verify"] {
        assert_contains(&team.error(command, &l1), &["run this command with that release"]);
    }
}
