//! `apply` is killed around each of its transactions and runs out of ether, and still produces the
//! network of an undisturbed run.

use std::{process::Stdio, time::Duration};

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::eip2718::Decodable2718 as _,
    primitives::{Bytes, U256},
};
use ande_client::amount::wei;
use ande_contracts::CREATE2_FACTORY;
use ande_l1::test_support::{eventually, install_predeploys};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot},
};

use super::{L1, STEPS, TREASURY, Team, assert_contains};

/// A signed transaction, and the channel that releases its request to L1.
type Held = (Bytes, oneshot::Sender<()>);

/// An L1 endpoint that holds back each transaction until the test releases it.
struct Gate {
    url: String,
    held: mpsc::UnboundedReceiver<Held>,
}

impl Gate {
    async fn start(l1: &L1) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (hold, held) = mpsc::unbounded_channel();
        let (upstream, http) = (l1.url(), reqwest::Client::new());
        let relay = move |Json(request): Json<Value>| async move {
            if request["method"] == "eth_sendRawTransaction" {
                let (release, released) = oneshot::channel();
                let raw = request["params"][0].as_str().unwrap().parse().unwrap();
                hold.send((raw, release)).unwrap();
                if released.await.is_err() {
                    return Json(Value::Null);
                }
            }
            Json(http.post(upstream).json(&request).send().await.unwrap().json().await.unwrap())
        };
        tokio::spawn(axum::serve(listener, Router::new().route("/", post(relay))).into_future());
        Self { url, held }
    }

    /// Starts `apply`, which is killed when the result is dropped.
    fn apply(&self, team: &Team) -> tokio::process::Child {
        let mut command = tokio::process::Command::from(team.command(&["apply"]));
        command.args(["--l1-rpc", &self.url]).stdout(Stdio::null());
        command.kill_on_drop(true).spawn().unwrap()
    }

    /// Waits for the next transaction, which must have this nonce.
    async fn next(&mut self, nonce: u64) -> Held {
        let held = tokio::time::timeout(Duration::from_secs(120), self.held.recv()).await;
        let held = held.expect("apply sends a transaction").unwrap();
        assert_eq!(decode(&held.0).nonce(), nonce);
        held
    }

    /// Runs `apply` until it has signed its first transaction, and kills it.
    async fn signed(&mut self, team: &Team, nonce: u64) -> Bytes {
        let mut apply = self.apply(team);
        let (raw, _release) = self.next(nonce).await;
        apply.kill().await.unwrap();
        raw
    }
}

fn decode(raw: &Bytes) -> TxEnvelope {
    TxEnvelope::decode_2718_exact(raw).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn apply_continues_after_every_interruption_with_the_same_result() {
    let (team, l1, undisturbed_l1) = (Team::ready(), L1::start().await, L1::start().await);
    let undisturbed = team.copy(&["network.toml", "deployer.key"]);
    undisturbed.deploy(&undisturbed_l1).await;

    l1.set_balance(team.deployer, U256::from(10u64.pow(16))).await;
    assert_contains(&team.error("apply", &l1), &["too little ether", &team.deployer.to_string()]);
    assert_eq!(l1.nonce(team.deployer).await, 0, "the first transaction alone was affordable");
    l1.set_balance(team.deployer, wei(100)).await;

    let mut gate = Gate::start(&l1).await;
    let submit = async |raw: &Bytes| l1.rpc("eth_sendRawTransaction", json!([raw])).await;
    let mine = async || l1.rpc("evm_mine", json!([])).await;
    l1.rpc("evm_setAutomine", json!([false])).await;
    for nonce in 0..STEPS {
        // The first run is killed between signing and sending, and its transaction then becomes
        // pending. The second run signs a replacement, and dies before it sees any receipt.
        let first = gate.signed(&team, nonce).await;
        submit(&first).await;
        let mut apply = gate.apply(&team);
        let (replacement, release) = gate.next(nonce).await;
        match nonce % 3 {
            // The replacement is lost, and the first transaction is included.
            0 => apply.kill().await.unwrap(),
            // The replacement is included.
            1 => {
                apply.kill().await.unwrap();
                l1.rpc("anvil_dropTransaction", json!([decode(&first).tx_hash()])).await;
                submit(&replacement).await;
            }
            // The first transaction is included just before its replacement arrives. This run
            // survives until it has signed the next transaction.
            _ => {
                mine().await;
                release.send(()).unwrap();
                let _held = gate.next(nonce + 1).await;
                apply.kill().await.unwrap();
            }
        }
        mine().await;
        assert_eq!(l1.nonce(team.deployer).await, nonce + 1);
        assert!(!team.path("network.json").exists());
        if nonce == 7 {
            l1.set_balance(team.deployer, U256::from(1)).await;
            assert_contains(&team.error("apply", &l1), &["9 of 22", "too little ether"]);
            l1.set_balance(team.deployer, wei(100)).await;

            team.set("validators.min_stake", "999");
            assert_contains(&team.error("apply", &l1), &["set the parameters", "restore it"]);
            team.set("validators.min_stake", "1000");
            std::fs::remove_file(team.path("transactions.json")).unwrap();
        }
    }
    for _ in 0..2 {
        assert_eq!(team.json(&["apply", "--l1-rpc", &l1.url()])["sent"], 0);
    }
    assert_eq!(l1.nonce(team.deployer).await, STEPS);
    assert_eq!(team.read("network.json"), undisturbed.read("network.json"));
    assert_eq!(team.read("genesis.json"), undisturbed.read("genesis.json"));
    team.json(&["verify", "--l1-rpc", &l1.url()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stranger_who_deploys_contracts_during_the_launch_changes_nothing() {
    let (team, l1) = (Team::ready(), L1::start().await);
    l1.set_balance(team.deployer, wei(100)).await;
    let mut gate = Gate::start(&l1).await;
    let before = team.json(&["plan", "--l1-rpc", &l1.url()]);
    assert_contains(&before["missing_predeploys"].to_string(), &["Multicall3", "Permit2"]);
    l1.rpc("eth_sendRawTransactionSync", json!([gate.signed(&team, 0).await])).await;
    install_predeploys(&l1.url()).await;
    let (mut apply, mut front_run) = (gate.apply(&team), 0);
    for nonce in 1..STEPS {
        let (raw, release) = gate.next(nonce).await;
        let transaction = decode(&raw);
        if transaction.to() == Some(CREATE2_FACTORY) {
            l1.send(TREASURY, CREATE2_FACTORY, transaction.input().to_vec()).await;
            front_run += 1;
        }
        release.send(()).unwrap();
    }
    assert!(eventually("apply ends", async || apply.try_wait().unwrap()).await.success());
    assert_eq!((front_run, &team.network()["genesis_hash"]), (8, &before["genesis_hash"]));
    let verified = team.json(&["verify", "--l1-rpc", &l1.url()]);
    assert_contains(&verified["notes"].to_string(), &["not in the genesis", "Permit2"]);

    // A second network finds all shared contracts and the predeploys, and stakes the token of the first.
    let second = Team::ready();
    second.edit(|file| file["stake_token"].as_table_mut().unwrap().clear());
    second.set("stake_token.address", &team.network()["contracts"]["stake_token"].to_string());
    second.set("validators.min_stake", "2000");
    assert_contains(&second.error("plan", &l1), &["has a supply of 5077", "need 10000"]);
    second.set("validators.min_stake", "1000");
    let plan = second.deploy(&l1).await;
    let planned = plan["transactions"].as_array().unwrap();
    assert_eq!(planned.iter().filter(|it| it["status"] == "exists").count(), 8);
    assert_eq!(l1.nonce(second.deployer).await, STEPS - 1);
    assert_eq!(plan["missing_predeploys"], json!([]));
    assert_eq!(second.json(&["verify", "--l1-rpc", &l1.url()])["notes"], json!([]));
}
