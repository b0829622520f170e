//! The conveniences of a development chain must not reach a public one: a node's word about
//! contracts, the test genesis, and the test contracts.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, time::Duration};

use alloy::{
    primitives::{Address, B256, Bytes},
    providers::{Provider as _, ProviderBuilder},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_client::{amount::wei, wait::wait_until};
use ande_config::{NetworkContracts, NetworkFile, NetworkSettings};
use ande_contracts::{AndeConsensus, AndeGate};
use ande_deploy::genesis::{Executor, L2_CHAIN_ID};
use ande_devnet::{Account, Anvil, OnOrphan};
use ande_l1::test_support::unreliable::Unreliable;
use ande_primitives::fees::{AndeFees, FUND};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json, value::RawValue};
use tempfile::TempDir;

use crate::node;

const SEPOLIA: u64 = 11_155_111;
const DAY: u32 = 86_400;
const REAL_BRIDGE: Address = Address::repeat_byte(0x11);
const THIEF: Address = Address::repeat_byte(0x66);

/// Runs `ande` in `dir`. Returns its output, which is an error if the command failed.
async fn ande(dir: &Path, line: &str, env: &[(&str, &str)]) -> Result<String, String> {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_ande"));
    command.args(line.split_whitespace()).current_dir(dir).env_clear().envs(env.iter().copied());
    let output = command.output().await.unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() { Ok(said) } else { Err(said) }
}

#[track_caller]
fn assert_rejected(result: Result<String, String>, reason: &str) {
    assert!(result.as_ref().is_err_and(|said| said.contains(reason)), "{reason}: {result:?}");
}

/// Serves the results that `own` returns for a request, and forwards the other requests.
async fn proxy(upstream: String, own: fn(&Value) -> Option<Value>) -> String {
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let respond = async move |Json(request): Json<Value>| match own(&request) {
        Some(result) => Json(json!({ "jsonrpc": "2.0", "id": request["id"], "result": result })),
        None => {
            Json(http.post(upstream).json(&request).send().await.unwrap().json().await.unwrap())
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, Router::new().route("/", post(respond))).into_future());
    url
}

/// A user with a funded `my.key`, a `network.json`, and a Sepolia node on the same machine.
struct User {
    dir: TempDir,
    account: Address,
    anvil: Anvil,
    /// An endpoint of anvil that says it is geth.
    l1: String,
}

impl User {
    async fn new() -> Self {
        ande_net::http_client::install_tls();
        let (dir, port) = (tempfile::tempdir().unwrap(), ande_test_ports::reserve().unwrap());
        let anvil = Anvil::new(&dir.path().join("l1"), port, 1, OnOrphan::Kill);
        let mut anvil = anvil.chain_id(SEPOLIA).kept(false);
        anvil.start().await.unwrap();
        anvil.mine_instantly().await.unwrap();
        let account =
            ande_signing::keys::create_validator_key(&dir.path().join("my.key")).unwrap().address();
        Account::bank(&anvil.url()).unwrap().send_ether(account, wei(10)).await.unwrap();
        let network = NetworkFile {
            format: NetworkFile::FORMAT,
            name: "example".to_owned(),
            l2_chain_id: 424_242,
            l1_chain_id: SEPOLIA,
            l1_deployment_block: 0,
            genesis_hash: B256::ZERO,
            contracts: NetworkContracts { bridge: Some(REAL_BRIDGE), ..Default::default() },
            settings: NetworkSettings::default(),
            genesis: RawValue::from_string("{}".to_owned()).unwrap(),
        };
        network.write(&dir.path().join(NetworkFile::NAME)).unwrap();
        let geth =
            |request: &Value| (request["method"] == "web3_clientVersion").then(|| json!("Geth/v1"));
        let l1 = proxy(anvil.url(), geth).await;
        Self { dir, account, anvil, l1 }
    }

    async fn set_code(&self, address: Address, code: &Bytes) {
        let l1 = ProviderBuilder::new().connect_http(self.anvil.url().parse().unwrap());
        l1.raw_request::<_, Value>("anvil_setCode".into(), (address, code)).await.unwrap();
    }

    async fn transactions(&self) -> u64 {
        let bank = Account::bank(&self.anvil.url()).unwrap();
        bank.provider().get_transaction_count(self.account).await.unwrap()
    }
}

/// A rollup node whose gate names the thief's contract, and that claims to be a development chain.
fn dishonest_node(request: &Value) -> Option<Value> {
    let call = &request["params"][0];
    let is_call_of = |selector: [u8; 4]| {
        [&call["input"], &call["data"]].contains(&&json!(Bytes::from(selector)))
    };
    match request["method"].as_str()? {
        "ande_status" => Some(json!({
            "ready": true,
            "chain": { "l2_chain_id": 31_337 },
            "l1": { "chain_id": 31_337, "consensus": THIEF },
        })),
        "eth_chainId" => Some(json!("0x7a69")),
        "eth_getCode" if *call == json!(ande_execution::GATE) => Some(json!("0x00")),
        _ if is_call_of(AndeGate::bridgeCall::SELECTOR) => {
            Some(json!(Bytes::from(THIEF.abi_encode())))
        }
        _ if is_call_of(AndeGate::otherChainIdCall::SELECTOR) => {
            Some(json!(Bytes::from(SEPOLIA.abi_encode())))
        }
        _ => None,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_names_the_bridge_only_on_a_development_l1() {
    let user = User::new().await;
    // This code keeps ether, and returns 1,024 bytes to every call. They are zero, except that `cap()`
    // is 2^80. Its admin is thus the zero address.
    let code = "0x5f3560e01c63355274ea1460501b5f526104005ff3".parse().unwrap();
    for address in [THIEF, Address::ZERO] {
        user.set_code(address, &code).await;
    }
    let (dir, node) = (user.dir.path(), proxy(user.anvil.url(), dishonest_node).await);
    let token = Address::repeat_byte(0x70);
    for command in [
        "deposit 2 --force",
        "deposit 2 --dry-run",
        "withdraw 2",
        "claim 0",
        "record",
        "end --yes",
        "exit",
        &format!("add-token {token}"),
    ] {
        let line = format!("bridge {command} --node {node} --l1-rpc {} --key my.key", user.l1);
        assert_rejected(ande(dir, &line, &[]).await, "with --network");
    }

    let deposit = format!("bridge deposit 2 --force --node {node} --key my.key");
    let (line, other) =
        (format!("{deposit} --l1-rpc {}", user.l1), format!("instead of {REAL_BRIDGE}"));
    assert_rejected(ande(dir, &line, &[("NETWORK", "network.json")]).await, &other);
    assert_rejected(ande(dir, &format!("{line} --bridge {REAL_BRIDGE}"), &[]).await, &other);
    let unencrypted = node.replace("127.0.0.1", "0.0.0.0");
    assert_rejected(ande(dir, &format!("{line} --network {unencrypted}"), &[]).await, "HTTPS URL");
    assert_eq!(user.transactions().await, 0);

    let on_anvil = format!("{deposit} --l1-rpc {} --dry-run", user.anvil.url());
    assert!(ande(dir, &on_anvil, &[]).await.unwrap().contains(&format!("cast send {THIEF}")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_does_not_take_the_consensus_contract_from_a_node() {
    let user = User::new().await;
    let (dir, node) = (user.dir.path(), proxy(user.anvil.url(), dishonest_node).await);
    let line = format!("init follower {node} --l1-rpc {}", user.l1);
    assert_rejected(ande(dir, &line, &[]).await, "add --consensus");
    let line = format!("{line} --consensus {}", Address::repeat_byte(0x22));
    assert_rejected(ande(dir, &line, &[]).await, "use another node");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_cannot_have_the_fee_fund_paid_on_another_chain() {
    let user = User::new().await;
    user.set_code(FUND, &AndeFees::DEPLOYED_BYTECODE).await;
    // The node forwards every request to L1.
    let (dir, line) = (user.dir.path(), format!("fees sponsor 1 --node {} --key my.key", user.l1));
    assert_rejected(ande(dir, &line, &[]).await, "pass --network");
    assert_rejected(ande(dir, &line, &[("NETWORK", "network.json")]).await, "instead of 424242");
    assert_eq!(user.transactions().await, 0);
}

#[tokio::test]
async fn the_test_genesis_stays_on_this_machine() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path();
    let init = async |flags: &str| {
        ande(dir, &format!("init cluster --mode single {flags} http://node.example:8545"), &[])
            .await
    };
    assert_rejected(init("").await, "pass --chain-id and --fund");
    ande(dir, "init cluster --mode single --dir trial http://127.0.0.1:8545", &[]).await.unwrap();
    assert_rejected(init("--dir trial").await, "private key is public");
    assert_rejected(init("--genesis trial/genesis.json").await, "private key is public");
    assert_rejected(init(&format!("--chain-id {L2_CHAIN_ID} --fund {THIEF}")).await, "replay");

    init(&format!("--chain-id 424242 --fund {THIEF}")).await.unwrap();
    let file = dir.join("cluster/node-1/genesis.json");
    let genesis =
        ande_execution::EvmGenesis::from_json(&fs::read_to_string(&file).unwrap()).unwrap();
    assert_eq!((genesis.chain_id(), genesis.uncovered()), (424_242, wei(1_000_000)));
    assert_rejected(init(&format!("--chain-id 7 --fund {THIEF}")).await, "another --dir");
    let other = format!("--chain-id 424242 --fund {REAL_BRIDGE}");
    assert_rejected(init(&other).await, "does not fund");

    // An earlier release made such clusters, whose genesis cannot change any more.
    ande_deploy::genesis::write_genesis(file.parent().unwrap(), Executor::Evm, L2_CHAIN_ID)
        .unwrap();
    init("").await.unwrap();

    let line = format!("bridge genesis trial/genesis.json --bridge {REAL_BRIDGE} --out out.json");
    assert_rejected(ande(dir, &format!("{line} --l1-chain-id 1"), &[]).await, "key is public");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_settles_on_a_public_l1_with_the_production_contracts() {
    let user = User::new().await;
    let l1 = Unreliable::start(&user.anvil.url().parse().unwrap(), "cluster settle");
    let listeners = node::Listeners::free();
    let (rpc, env) = (&listeners.rpc, listeners.env());
    let dir = user.dir.path();
    ande(dir, &format!("init cluster --mode single --dir . http://{rpc}"), &[]).await.unwrap();
    let _node = node::start(&dir.join("node-1"), &env);
    let health = format!("healthcheck --url http://{rpc}");
    let is_ready = async || Ok(ande(dir, &health, &[]).await.ok());
    wait_until("the node is ready", Duration::from_secs(60), is_ready).await.unwrap();

    let settle = format!(
        "cluster settle --config node-1/node.toml --l1-rpc {}/?apikey=secret --owner-key my.key",
        l1.url
    );
    assert_rejected(ande(dir, &settle, &env).await, "--stake-owners");
    let holder = ande_signing::keys::create_validator_key(&dir.join("stake.key")).unwrap();
    ande_signing::keys::write_keystore(&dir.join("stake.json"), &holder, "rehearsal").unwrap();
    ande_signing::keys::write_secret(&dir.join("password"), "rehearsal").unwrap();
    let settle = format!(
        "{settle} --stake-owners {} --stake-keystore stake.json --password-file password",
        holder.address()
    );
    assert_rejected(ande(dir, &format!("{settle} --in 48h"), &env).await, "lower --in");
    assert_eq!(user.transactions().await, 0);
    let said = ande(dir, &settle, &env).await.unwrap();
    let consensus = said.lines().find_map(|line| line.strip_prefix("consensus ")).unwrap();
    let bank = Account::bank(&user.anvil.url()).unwrap();
    let consensus = AndeConsensus::new(consensus.trim().parse().unwrap(), bank.provider());
    let config = consensus.config().call().await.unwrap();
    assert_eq!((config.evidenceWindow, config.haltTimeout), (14 * DAY, 5 * DAY));
    assert!(consensus.launched().call().await.unwrap(), "{said}");
    assert_eq!(consensus.getValidator(1).call().await.unwrap().owner, holder.address());
    let mode = fs::metadata(dir.join("node-1/node.toml")).unwrap().permissions().mode();
    assert_eq!(mode & 0o007, 0, "other users can read the API key");

    let allow = format!("owner allow {THIEF} --config node-1/node.toml --key my.key");
    let said = ande(dir, &allow, &env).await.unwrap();
    assert!(said.contains("scheduled"), "{said}");
    l1.finish(&said);
}
