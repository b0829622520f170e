//! `ande network upgrade`, and what `verify` says of a bridge with other code.

use std::fs;

use alloy::{
    primitives::{Address, B256, Bytes, b256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeAdmin, AndeBridgeProxy::upgradeToAndCallCall, AndeTokenFactory};
use serde_json::{Value, json};

use super::{ATTESTER, L1, MULTISIG, Team, address, assert_contains};

alloy::sol! {
    function upgradeTo(address implementation);
}

const IMPLEMENTATION_SLOT: B256 =
    b256!("360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc");
const ADMIN_SLOT: B256 = b256!("b53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103");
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
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_moves_a_bridge_with_other_code_to_this_release() {
    let (team, l1) = (Team::ready(), L1::start().await);
    team.deploy(&l1).await;
    l1.set_balance(team.deployer, wei(10)).await;
    let (network, url) = (team.network(), l1.url());
    let at = |name: &str| address(&network["contracts"][name]);
    let chain = ["--network", "network.json", "--l1-rpc", &url];
    let upgrade = |flags: &[&str]| team.json(&[&["upgrade"][..], &chain, flags].concat());
    let verify = ["verify", "--l1-rpc", &url];
    assert_eq!(team.json(&verify)["implementations"].to_string().matches("as deployed").count(), 4);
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

    let scheduled = upgrade(&["--from", &MULTISIG.to_string(), "--safe-batch", "upgrade.json"]);
    let batch: Value = serde_json::from_str(&team.read("upgrade.json")).unwrap();
    let [call] = &batch["transactions"].as_array().unwrap()[..] else { panic!("{batch}") };
    let input = hex::decode(&call["data"].as_str().unwrap()[2..]).unwrap();
    l1.send(MULTISIG, address(&call["to"]), input).await;
    l1.wait(2 * DAY).await;
    let operation = scheduled["operation"].as_str().unwrap();
    let execute = ["owner", "execute", operation, "--key", "deployer.key"];
    team.ande(&[&execute[..], &chain].concat()).unwrap();
    assert_contains(&team.differences(&l1), &["note: proposal 1 has been open since 20"]);

    let (party, choice) = ATTESTERS_APPROVE;
    let vote = AndeAdmin::voteCall { id: 1, party, choice };
    l1.send(ATTESTER, at("admin"), vote.abi_encode()).await;
    l1.wait(14 * DAY).await;
    l1.send(ATTESTER, at("admin"), AndeAdmin::executeCall { id: 1 }.abi_encode()).await;
    assert_eq!(l1.implementation(at("bridge")).await, release);
    assert_eq!(team.json(&verify)["implementations"].to_string().matches("as deployed").count(), 3);
    assert_contains(&team.run(&[&["upgrade"][..], &chain].concat()).out, &["Nothing differs"]);

    l1.rpc("anvil_setStorageAt", json!([at("exit"), ADMIN_SLOT, MULTISIG.into_word()])).await;
    let other_admin = format!("the admin of the exit contract is {MULTISIG:?}");
    assert_contains(&team.differences(&l1), &[&other_admin]);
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
