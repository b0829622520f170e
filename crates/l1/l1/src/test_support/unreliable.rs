//! An endpoint in front of anvil that randomly limits, lags, drops, reorgs and raises the base fee.
//!
//! The tests of the commands send every transaction through it, so their assertions on the state of
//! L1 also show that a command survives these faults. `L1_FAULT_SEED` selects other faults.

use std::{
    collections::BTreeMap,
    process::{Command, Output},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use alloy::{
    consensus::{Transaction as _, TxEnvelope, transaction::SignerRecoverable as _},
    eips::eip2718::Decodable2718 as _,
    primitives::{Address, Bytes, U64, U128, U256, keccak256},
};
use axum::{
    Json, Router,
    http::StatusCode,
    response::{IntoResponse as _, Response},
    routing::post,
};
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    runtime::{Builder, Runtime},
    sync::Mutex,
};
use url::Url;

const GWEI: u128 = 1_000_000_000;

/// The sender, the recipient, the value and the input of a transaction.
type Call = (Address, Option<Address>, U256, Bytes);

#[derive(Debug)]
struct Endpoint {
    upstream: Url,
    http: reqwest::Client,
    random: U256,
    /// The head when the command started. No node lags behind it, and no reorg reaches it.
    start: u64,
    /// The endpoint rejects a lower tip.
    min_tip: u128,
    /// The blocks that the newest transaction still needs on top of its own.
    blocks_due: u32,
    /// Two faults never follow each other, so that every request succeeds in the end.
    has_failed: bool,
    nonces: BTreeMap<Call, u64>,
    signed_twice: Vec<Call>,
}

/// Runs a command that `make` builds for an L1 URL. A command that sends transactions gets an
/// unreliable endpoint, and must sign no call with two nonces.
pub fn run(upstream: &Url, words: &[&str], make: impl FnOnce(&str) -> Command) -> Output {
    let has = |flags: &[&str]| words.iter().any(|word| flags.contains(word));
    if !has(&["--key", "--keystore", "apply"]) || has(&["--dry-run", "--safe-batch"]) {
        return make(upstream.as_str()).output().unwrap();
    }
    let endpoint = Unreliable::start(upstream, &words[..2].join(" "));
    let output = make(&endpoint.url).output().unwrap();
    endpoint.finish(&String::from_utf8_lossy(&output.stderr));
    output
}

/// An unreliable endpoint for one run of a command.
#[derive(Debug)]
pub struct Unreliable {
    /// The URL to give to the command.
    pub url: String,
    name: String,
    endpoint: Arc<Mutex<Endpoint>>,
    /// The callers may block their thread, so the server has a runtime of its own.
    runtime: Option<Runtime>,
}

impl Unreliable {
    /// Starts the endpoint. The command's `name` is part of the seed.
    pub fn start(upstream: &Url, name: &str) -> Self {
        // Each test is a process of its own, so the count repeats from run to run.
        static RUNS: AtomicU64 = AtomicU64::new(0);
        let seed = std::env::var("L1_FAULT_SEED").unwrap_or_default();
        let seed = format!("{seed} {} {name}", RUNS.fetch_add(1, Ordering::Relaxed));
        let endpoint = Arc::new(Mutex::new(Endpoint {
            upstream: upstream.clone(),
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            random: keccak256(seed).into(),
            start: 0,
            min_tip: 0,
            blocks_due: 0,
            has_failed: false,
            nonces: BTreeMap::new(),
            signed_twice: Vec::new(),
        }));
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let (runtime, (ready, url)) = (runtime.unwrap(), std::sync::mpsc::channel());
        runtime.spawn(serve(endpoint.clone(), ready));
        Self { url: url.recv().unwrap(), name: name.to_owned(), endpoint, runtime: Some(runtime) }
    }

    /// Requires that the command, which printed `output`, has signed no call with two nonces.
    pub fn finish(self, output: &str) {
        let (endpoint, (done, counted)) = (self.endpoint.clone(), std::sync::mpsc::channel());
        self.runtime.as_ref().unwrap().spawn(async move {
            let endpoint = endpoint.lock().await;
            done.send((endpoint.nonces.len(), endpoint.signed_twice.clone()))
        });
        let (calls, twice) = counted.recv().unwrap();
        assert_eq!(twice, [], "{}: {output}", self.name);
        eprintln!("`{}` sent {calls} calls through an unreliable endpoint", self.name);
    }
}

impl Drop for Unreliable {
    fn drop(&mut self) {
        // Dropping a runtime blocks, which an asynchronous test must not do.
        self.runtime.take().unwrap().shutdown_background();
    }
}

async fn serve(endpoint: Arc<Mutex<Endpoint>>, ready: std::sync::mpsc::Sender<String>) {
    {
        let mut endpoint = endpoint.lock().await;
        endpoint.start = endpoint.head().await;
        endpoint.min_tip = if endpoint.chance(20) { 2 * GWEI } else { 0 };
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    ready.send(format!("http://{}", listener.local_addr().unwrap())).unwrap();
    let answer = move |Json(request)| async move { endpoint.lock().await.answer(request).await };
    axum::serve(listener, Router::new().route("/", post(answer))).await.unwrap();
}

impl Endpoint {
    fn chance(&mut self, percent: u64) -> bool {
        self.random = keccak256(self.random.to_be_bytes::<32>()).into();
        self.random % U256::from(100) < U256::from(percent)
    }

    async fn ask(&self, method: &str, params: Value) -> Value {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let response = self.http.post(self.upstream.clone()).json(&request).send().await;
        response.unwrap().json().await.unwrap()
    }

    async fn head(&self) -> u64 {
        number(&self.ask("eth_blockNumber", json!([])).await["result"]).unwrap()
    }

    async fn answer(&mut self, request: Value) -> Response {
        let (method, params) = (request["method"].as_str().unwrap(), request["params"].clone());
        let may_fail = !std::mem::take(&mut self.has_failed);
        let (status, mut body) = if may_fail && self.chance(1) {
            self.has_failed = true;
            match self.chance(50) {
                true => (StatusCode::TOO_MANY_REQUESTS, error(-32_000, "slow down")),
                false => (StatusCode::OK, error(-32_007, "15/second reached")),
            }
        } else {
            (StatusCode::OK, self.result(method, params).await)
        };
        // The request has had its effect, but the response gets lost.
        if may_fail && self.chance(if method == "eth_sendRawTransaction" { 20 } else { 2 }) {
            self.has_failed = true;
            return StatusCode::BAD_GATEWAY.into_response();
        }
        (body["jsonrpc"], body["id"]) = (json!("2.0"), request["id"].clone());
        (status, Json(body)).into_response()
    }

    async fn result(&mut self, method: &str, params: Value) -> Value {
        match method {
            // Commands wait for confirmations only on a chain that is not a simulator.
            "web3_clientVersion" => return json!({ "result": "Geth/v1" }),
            "eth_maxPriorityFeePerGas" => return json!({ "result": U128::from(self.min_tip) }),
            "eth_sendRawTransaction" => return self.submit(params).await,
            "eth_blockNumber" => self.advance().await,
            _ => {}
        }
        match self.chance(10) {
            true => self.lagging(method, params).await,
            false => self.ask(method, params).await,
        }
    }

    /// Mines a confirmation, or replaces the block of the newest transaction with an empty one.
    async fn advance(&mut self) {
        if self.blocks_due == 0 {
            return;
        }
        if self.blocks_due == 2 && self.head().await > self.start && self.chance(20) {
            self.ask("anvil_rollback", json!([1])).await;
        }
        self.ask("evm_mine", json!([])).await;
        self.blocks_due -= 1;
    }

    /// Responds as a node that is up to three blocks behind.
    async fn lagging(&self, method: &str, mut params: Value) -> Value {
        let own = self.head().await.saturating_sub(3).max(self.start);
        if method == "eth_blockNumber" {
            return json!({ "result": U64::from(own) });
        }
        for param in params.as_array_mut().into_iter().flatten() {
            if *param == "latest" || *param == "pending" && method == "eth_getTransactionCount" {
                *param = json!(U64::from(own));
            }
        }
        let lacks = |block: &Value| number(block).is_some_and(|block| block > own);
        match method {
            "eth_getBlockByNumber" | "eth_getBlockReceipts" if lacks(&params[0]) => {
                json!({ "result": null })
            }
            "eth_call"
            | "eth_estimateGas"
            | "eth_getBalance"
            | "eth_getCode"
            | "eth_getTransactionCount"
                if lacks(&params[1]) =>
            {
                error(-32_000, "header not found")
            }
            _ => {
                let response = self.ask(method, params).await;
                let is_newer = lacks(&response["result"]["blockNumber"]);
                if is_newer { json!({ "result": null }) } else { response }
            }
        }
    }

    async fn submit(&mut self, params: Value) -> Value {
        let raw: Bytes = params[0].as_str().unwrap().parse().unwrap();
        let sent = TxEnvelope::decode_2718_exact(&raw).unwrap();
        let (from, nonce) = (sent.recover_signer().unwrap(), sent.nonce());
        let call = (from, sent.to(), sent.value(), sent.input().clone());
        let earlier = self.nonces.insert(call.clone(), nonce);
        // A deployment uses up several nonces with the same empty transaction.
        if earlier.is_some_and(|earlier| earlier != nonce) && sent.to() != Some(from) {
            self.signed_twice.push(call);
        }
        if sent.max_priority_fee_per_gas().unwrap() < self.min_tip {
            return error(-32_000, "transaction underpriced");
        }
        let cap = sent.max_fee_per_gas();
        if earlier.is_none() && cap < 10 * GWEI && self.chance(10) {
            self.ask("anvil_setNextBlockBaseFeePerGas", json!([U128::from(2 * cap + GWEI)])).await;
            self.ask("evm_mine", json!([])).await;
        }
        // A mempool accepts a fee cap below the base fee, and may drop any transaction.
        let latest = self.ask("eth_getBlockByNumber", json!(["latest", false])).await;
        let base_fee = number(&latest["result"]["baseFeePerGas"]).unwrap();
        if cap < u128::from(base_fee) || earlier.is_none() && self.chance(5) {
            return json!({ "result": sent.tx_hash() });
        }
        let used = self.ask("eth_getTransactionCount", json!([from, "latest"])).await;
        if number(&used["result"]) < Some(nonce) {
            // Behind a gap, the transaction waits until its sender repeats it.
            return json!({ "result": sent.tx_hash() });
        }
        let mined = self.ask("eth_sendRawTransactionSync", params).await;
        if mined.get("error").is_some() {
            return mined;
        }
        self.blocks_due = 2;
        json!({ "result": sent.tx_hash() })
    }
}

fn number(value: &Value) -> Option<u64> {
    let text = value.as_str().filter(|text| text.len() <= 18)?;
    u64::from_str_radix(text.strip_prefix("0x")?, 16).ok()
}

fn error(code: i64, message: &str) -> Value {
    json!({ "error": { "code": code, "message": message } })
}
