//! A network that continues the state of another chain.

use std::{fs, os::unix::fs::MetadataExt as _};

use alloy::{
    consensus::{TrieAccount, proofs::state_root_unhashed},
    primitives::Address,
};
use ande_client::amount::wei;
use axum::{Router, routing::get};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{L1, STEPS, Team, assert_contains};

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_state_is_launched_without_a_bridge_and_reaches_every_node() {
    let (l1, team, holder) = (L1::start().await, Team::ready(), Address::repeat_byte(7));
    let root =
        state_root_unhashed([(holder, TrieAccount { balance: wei(5), ..Default::default() })]);
    team.set("chain.imported_state", &json!(root).to_string());
    team.set("batches.data", "'calldata'");
    let parts = ["needs its file", "bridge must be removed", "fees must be removed"];
    assert_contains(&team.error("apply", &l1), &parts);
    assert_eq!(l1.nonce(team.deployer).await, 0);

    let dump = json!({ "address": holder, "balance": wei(5) });
    fs::write(team.path("dump.json"), dump.to_string()).unwrap();
    let imported = team.json(&["import", "dump.json", "--state-root", &root.to_string()]);
    assert_eq!((&imported["accounts"], &imported["balance"]), (&json!(1), &json!(wei(5))));
    team.edit(|document| document.retain(|section, _| !["bridge", "fees"].contains(&section)));
    let plan = team.deploy(&l1).await;
    assert_contains(&plan["trust"].to_string(), &["the network has no bridge"]);
    assert_eq!(l1.nonce(team.deployer).await, STEPS - 5);
    team.json(&["verify", "--l1-rpc", &l1.url()]);
    let upgrade = team.json(&["upgrade", "--network", "network.json", "--l1-rpc", &l1.url()]);
    assert_eq!(upgrade, json!({ "replacements": [] }));
    let network = team.network();
    let named = &network["genesis"]["config"]["importedState"];
    assert_eq!((&network["contracts"]["bridge"], &named["root"]), (&Value::Null, &json!(root)));

    let (text, state) = (team.read("network.json"), fs::read(team.path("genesis.state")).unwrap());
    let cut = state[..state.len() - 9].to_vec();
    let files = Router::new().route("/{dir}/network.json", get(async || text));
    let files = files.route("/whole/genesis.state", get(async || state));
    let served = cut.clone();
    let files = files.route("/cut/genesis.state", get(async || served));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, files).into_future());
    l1.rpc("anvil_mine", json!([70])).await;
    let join = |from: &str, dir| {
        team.ande(&["init", "follower", "--network", from, "--l1-rpc", &l1.url(), "--dir", dir])
    };
    for (dir, cause) in [("partial", "404"), ("cut", "is damaged")] {
        let error = join(&format!("{server}/{dir}/network.json"), "none").unwrap_err();
        assert_contains(&error, &["cannot get the state file", cause]);
        assert!(!team.path("none").exists());
    }
    // An interrupted transfer has left half of the file, which `init` replaces.
    fs::create_dir(team.path("copied")).unwrap();
    fs::write(team.path("copied/genesis.state"), cut).unwrap();
    for (from, dir) in
        [("network.json", "copied"), (&format!("{server}/whole/network.json"), "downloaded")]
    {
        join(from, dir).unwrap();
        let mode = fs::metadata(team.path(&format!("{dir}/node.toml"))).unwrap().mode();
        assert_eq!(mode & 0o777, 0o600, "others can read the L1 endpoint's API key");
        let verified = team.ande(&["verify-l1", "--json", "--config", &format!("{dir}/node.toml")]);
        let verified: Value = serde_json::from_str(&verified.unwrap()).unwrap();
        assert_eq!(verified["state_root"], named["genesisRoot"]);
    }
    fs::remove_file(team.path("copied/genesis.state")).unwrap();
    let error = team.ande(&["verify-l1", "--config", "copied/node.toml"]).unwrap_err();
    assert_contains(&error, &["genesis.state does not exist"]);
}
