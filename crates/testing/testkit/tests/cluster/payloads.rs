//! An external sequencer that has its payloads ordered and stored by the nodes (`ande payloads`).

use std::{ffi::OsString, path::Path, time::Duration};

use ande_client::wait::wait_until;
use ande_deploy::genesis::{FUNDED_ACCOUNTS, account_key};
use ande_devnet::{Launch, Mode, OnOrphan, Process, cli_binary};
use ande_primitives::ValidatorKey;
use ande_signing::keys::{write_secret, write_validator_key};
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

const LIMIT: Duration = Duration::from_secs(30);
/// Maximum size of a payload that fits into one transaction, as JSON.
const PART_BYTES: usize = 130_560;

/// The adapter beside one node.
struct Adapter {
    url: String,
    http: reqwest::Client,
    process: Process,
}

impl Adapter {
    async fn start(
        cluster: &TestCluster,
        index: usize,
        key: &Path,
        token: Option<&Path>,
    ) -> Result<Self> {
        let listen = format!("127.0.0.1:{}", ande_test_ports::reserve()?);
        let rpc = cluster.node(index)?.rpc_url();
        let mut args =
            ["payloads", "--listen", &listen, "--rpc", &rpc, "--key"].map(OsString::from).to_vec();
        args.push(key.into());
        args.extend(token.iter().flat_map(|file| ["--token-file".into(), file.into()]));
        let process = Process::spawn(&Launch {
            name: "ande payloads".into(),
            program: cli_binary()?,
            args,
            dir: cluster.dir().into(),
            env: Vec::new(),
            log: cluster.dir().join("payloads.log"),
            on_orphan: OnOrphan::Kill,
        })?;
        let http = reqwest::Client::builder().no_proxy().build()?;
        let adapter = Self { url: format!("http://{listen}"), http, process };
        wait_until("the adapter answers", LIMIT, async || {
            Ok(adapter.get("/health").await.ok().filter(|(code, _)| *code == 200))
        })
        .await?;
        Ok(adapter)
    }

    async fn ask(&self, method: Method, path: &str, body: Option<&Value>) -> Result<(u16, Value)> {
        let mut request = self.http.request(method, format!("{}{path}", self.url));
        if let Some(body) = body {
            request = request.json(body);
        }
        let answer = request.send().await?;
        let code = answer.status();
        let text = answer.text().await?;
        Ok((code.as_u16(), serde_json::from_str(&text).unwrap_or(Value::String(text))))
    }

    async fn get(&self, path: &str) -> Result<(u16, Value)> {
        self.ask(Method::GET, path, None).await
    }

    async fn commit(&self, payload: &Value) -> Result<(u16, Value)> {
        self.ask(Method::POST, "/commit", Some(&json!({ "payload": payload }))).await
    }
}

/// The adapters of all nodes. The members pass over a leader that is slow for a tenth of a second,
/// so the leader can change at any time, and a client must follow it.
struct Adapters(Vec<Adapter>);

impl Adapters {
    /// Returns the index and the epoch of the adapter whose node leads.
    async fn leader(&self) -> Result<(usize, u64)> {
        wait_until("a node leads", LIMIT, async || {
            for (index, adapter) in self.0.iter().enumerate() {
                if let Ok((200, leader)) = adapter.get("/leader").await
                    && leader["is_leader"] == true
                {
                    return Ok(leader["epoch"].as_u64().map(|epoch| (index, epoch)));
                }
            }
            Ok(None)
        })
        .await
    }

    /// Commits a payload at the leader, and returns that adapter with its response. Only a new
    /// epoch may make the leader reject the payload as not its own.
    async fn commit(&self, payload: &Value) -> Result<(&Adapter, (u16, Value))> {
        let mut rejected_in = None;
        loop {
            let (index, epoch) = self.leader().await?;
            ensure!(rejected_in != Some(epoch), "the leader of epoch {epoch} rejects payloads");
            let answer = self.0[index].commit(payload).await?;
            if answer != not_sequencer() {
                return Ok((&self.0[index], answer));
            }
            rejected_in = Some(epoch);
        }
    }

    /// Commits a payload, waits until it is certified, and returns the adapter that took it.
    async fn certify(&self, height: u64, first: &Value) -> Result<&Adapter> {
        let (leader, answer) = self.commit(first).await?;
        ensure!(answer == (200, json!({ "success": true })), "payload {height}: {answer:?}");
        let (code, answer) = leader.commit(&payload(height, "b")).await?;
        ensure!(code == 400 && answer["success"] == false, "two payloads {height}: {answer}");
        let certified = json!({ "certified": true, "height": height });
        wait_until("the payload is certified", LIMIT, async || {
            let (code, answer) = leader.ask(Method::POST, "/acknowledge", None).await?;
            ensure!(code == 200, "{answer}");
            ensure!(answer == certified || answer == json!({ "certified": false }), "{answer}");
            Ok((answer == certified).then_some(leader))
        })
        .await
    }
}

fn not_sequencer() -> (u16, Value) {
    (400, json!({ "success": false, "error": "not the current sequencer" }))
}

/// An execution payload of version 1, of which there may be several for a height.
fn payload(height: u64, version: &str) -> Value {
    let hash = |height: u64| format!("0x{height:064x}");
    json!({
        "inner": {
            "parentHash": hash(height),
            "feeRecipient": format!("0x{:040x}", 0),
            "stateRoot": hash(0),
            "receiptsRoot": hash(0),
            "logsBloom": format!("0x{:0512x}", 0),
            "prevRandao": hash(0),
            "blockNumber": format!("{height:#x}"),
            "gasLimit": "0x1c9c380",
            "gasUsed": "0x0",
            "timestamp": "0x1",
            "extraData": format!("0x0{version}"),
            "baseFeePerGas": "0x7",
            "blockHash": hash(height + 1),
            "transactions": [],
        },
        "parent": hash(height),
    })
}

/// A payload with a transaction that fills it up to this size.
fn filled(mut payload: Value, bytes: usize) -> Value {
    let quotes = 2;
    let room = bytes - payload.to_string().len() - quotes;
    payload["inner"]["transactions"] = json!(["0".repeat(room)]);
    payload
}

/// What cannot be taken, with the texts that clients know.
async fn refuses(adapters: &Adapters, next: u64) -> Result<()> {
    let (mut parent, mut named) = (payload(next, "a"), payload(next, "a"));
    parent["inner"]["parentHash"] = json!(format!("0x{:064x}", 99));
    parent["parent"] = Value::Null;
    named["parent"] = json!(format!("0x{:064x}", 99));
    let mismatch = "payload validation failed: parent digest mismatch";
    for (payload, error) in [
        (payload(next + 3, "a"), format!("invalid height: expected {next}, got {}", next + 3)),
        (payload(next - 1, "b"), format!("invalid height: expected {next}, got {}", next - 1)),
        (parent, mismatch.to_owned()),
        (named, mismatch.to_owned()),
        (
            filled(payload(next + 1, "a"), PART_BYTES + 1),
            format!("invalid height: expected {next}, got {}", next + 1),
        ),
    ] {
        let (_, answer) = adapters.commit(&payload).await?;
        ensure!(answer == (400, json!({ "success": false, "error": error })), "{answer:?}");
    }
    let (_, (code, answer)) = adapters.commit(&json!({ "inner": {} })).await?;
    ensure!(code == StatusCode::UNPROCESSABLE_ENTITY.as_u16(), "{code}: {answer}");
    Ok(())
}

/// Idle connections lock nobody out, and the token's holder keeps its own.
async fn serves_beside_idle_connections(guarded: &Adapter) -> Result<()> {
    let address = guarded.url.trim_start_matches("http://");
    let mut idle = Vec::new();
    for _ in 0..300 {
        idle.push(TcpStream::connect(address).await?);
    }
    for (token, is_kept) in [("other", false), ("secret", true)] {
        let http = reqwest::Client::builder().no_proxy().build()?;
        let response =
            http.get(format!("{}/leader", guarded.url)).bearer_auth(token).send().await?;
        ensure!(response.status() == 200, "{response:?}");
        ensure!(response.headers().contains_key("connection") != is_kept, "{response:?}");
    }
    Ok(())
}

/// An adapter that takes payloads only from those who have its token.
async fn asks_for_the_token(guarded: &Adapter) -> Result<()> {
    for (token, expected) in [("", 401), ("other", 401), ("secret", 422)] {
        let request = guarded.http.post(format!("{}/commit", guarded.url)).bearer_auth(token);
        let code = request.json(&json!({})).send().await?.status();
        ensure!(code.as_u16() == expected, "{code} with token {token:?}");
    }
    ensure!(guarded.commit(&payload(4, "a")).await?.0 == 401, "no token is needed");
    ensure!(guarded.get("/latest").await?.0 == 200, "reads need a token");
    Ok(())
}

#[tokio::test]
async fn payloads_of_an_external_sequencer_outlive_the_leader() -> Result<()> {
    let plan = Plan {
        mode: Mode::Raft,
        stakes: vec![1; 3],
        propose_timeout: Duration::from_secs(1),
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let key = cluster.dir().join("payloads.key");
            let account = account_key(FUNDED_ACCOUNTS - 1)?;
            write_validator_key(&key, &ValidatorKey::from_bytes(&account.to_bytes().0)?)?;
            let mut adapters = Vec::new();
            for index in 0..cluster.size() {
                adapters.push(Adapter::start(cluster, index, &key, None).await?);
            }
            let mut slow =
                TcpStream::connect(adapters[0].url.trim_start_matches("http://")).await?;
            slow.write_all(b"GET /health HTTP/1.1\r\nhost:").await?;
            let adapters = Adapters(adapters);
            let (first, _) = adapters.leader().await?;
            let (leading, following) = (&adapters.0[first], &adapters.0[(first + 1) % 3]);

            let (_, before) = leading.get("/leader").await?;
            ensure!(before["next_height"] == 0, "{before}");
            let none = (404, json!({ "error": "no certified payloads" }));
            ensure!(following.get("/latest").await? == none);
            let none = (404, json!({ "error": "payload at height 0 not found" }));
            ensure!(following.get("/payload/0").await? == none);
            for height in 0..=2 {
                adapters.certify(height, &payload(height, "a")).await?;
            }
            // A block of 100 kB, which takes two transactions.
            let large = filled(payload(3, "a"), 200_000);
            adapters.certify(3, &large).await?;
            refuses(&adapters, 4).await?;
            let (first, epoch) = adapters.leader().await?;
            let answer = adapters.0[(first + 1) % 3].commit(&payload(9, "a")).await?;
            ensure!(answer == not_sequencer() || adapters.leader().await?.1 > epoch, "{answer:?}");

            let token = cluster.dir().join("token");
            write_secret(&token, "secret\n")?;
            let mut guarded = Adapter::start(cluster, first, &key, Some(&token)).await?;
            asks_for_the_token(&guarded).await?;
            serves_beside_idle_connections(&guarded).await?;
            let end = guarded.process.stop(LIMIT).await?;
            ensure!(end.success(), "SIGTERM gave {end}");

            let (first, epoch) = adapters.leader().await?;
            cluster.kill(first).await?;
            let leading = &adapters.0[adapters.leader().await?.0];
            ensure!(leading.get("/latest").await? == (200, large));
            ensure!(leading.get("/payload/1").await? == (200, payload(1, "a")));
            let (_, after) = leading.get("/leader").await?;
            ensure!(after["next_height"] == 4, "{after}");
            ensure!(after["epoch"].as_u64() > Some(epoch), "{epoch} {after}");
            adapters.certify(4, &filled(payload(4, "a"), PART_BYTES)).await?;
            // A block of 1 MB, which is close to the limit of a request.
            let largest = filled(payload(5, "a"), 2_000_000);
            let leading = adapters.certify(5, &largest).await?;
            ensure!(leading.get("/latest").await? == (200, largest));
            let cut_off =
                tokio::time::timeout(LIMIT, slow.read_to_end(&mut Vec::new())).await.is_ok();
            ensure!(cut_off, "a request that never ends keeps its connection");
            Ok(())
        })
        .await
}
