//! An endpoint of the settlement chain that does not tell the truth, or not all of it.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    primitives::{Bytes, U64},
};
use axum::{
    Json, Router,
    extract::State,
    http::StatusCode,
    response::{IntoResponse as _, Response},
    routing::post,
};
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use url::Url;

use crate::tx::decode;

/// What an endpoint does to its answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lie {
    /// Nothing.
    None,
    /// Every head is this block: the chain stands still.
    Older(u64),
    /// The latest block is this one, though later ones are final.
    LatestIs(u64),
    /// Another chain: every block has another hash, and there are many more of them.
    Fork,
    /// The right blocks with other state and without logs.
    State,
    /// Every tenth request fails, in two ways by turns.
    Errors,
    /// Transactions have another input.
    Data,
    /// Blob gas costs so much: transactions that offer less are refused.
    BlobFee(u64),
    /// Logs of so many blocks at once, as in the plans of providers.
    FewLogs(u64),
    /// Its gateway gives up on the logs of all events.
    SlowLogs,
    /// No logs of blocks below this one, as nodes whose history has expired.
    LogsFrom(u64),
    /// No state of blocks that are so far behind, and no transaction by its hash, as nodes that are no archive.
    Forgetful(u64),
    /// Every request is one too many.
    Throttled,
    /// The same as a gateway says it: with the status 429, a time to wait, and no JSON.
    Gateway,
    /// Transactions that wait are not shown, as in a private pool.
    Private,
    /// Blocks are shown before the receipts of their transactions.
    NoReceipts,
    /// It takes transactions, and its answers to them get lost.
    Mute,
    /// Blocks have numbers that are so much higher than what contracts see, as on Arbitrum's chains. No logs below those.
    OwnNumbers(u64),
    /// Only the first log of an answer, as if the others were in later blocks.
    OneLog,
    /// It knows neither final blocks nor blobs.
    Simple,
    /// It has no `debug` methods.
    NoTraces,
    /// It takes blobs only with proofs of cells.
    Osaka,
    /// It takes no transactions for now.
    Syncing,
    /// It finds no transaction or receipt by its hash and has no old nonces, as geth after a year.
    Unindexed,
    /// It rejects a transaction that may cost more than one ether, as geth and reth do.
    FeeCap,
    /// It rejects every transaction as underpriced, as geth with a full mempool does.
    Underpriced,
    /// It rejects request bodies above this many bytes, as nginx does.
    BodyLimit(usize),
}

/// Blocks that a fork is ahead.
const AHEAD: u64 = 1_000;

struct Shared {
    upstream: Url,
    http: reqwest::Client,
    lie: Mutex<Lie>,
    asked: AtomicU64,
    methods: Mutex<BTreeSet<String>>,
}

/// A proxy in front of an endpoint. Stopped when dropped.
#[derive(Debug)]
pub struct Liar {
    url: Url,
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

impl core::fmt::Debug for Shared {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Shared").field("lie", &self.lie).finish_non_exhaustive()
    }
}

impl Shared {
    async fn forward(&self, request: &Value) -> Option<Value> {
        let response = self.http.post(self.upstream.clone()).json(request).send().await.ok()?;
        response.json().await.ok()
    }

    /// Number of the block that upstream has for a question.
    async fn number(&self, method: &str, params: Value) -> Option<u64> {
        let request = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        number_in(&self.forward(&request).await?["result"]["number"])
    }
}

impl Liar {
    /// Starts a proxy that tells the truth for now.
    pub async fn start(upstream: Url) -> Self {
        let shared = Arc::new(Shared {
            upstream,
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            lie: Mutex::new(Lie::None),
            asked: AtomicU64::new(0),
            methods: Mutex::default(),
        });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        let app = Router::new().route("/", post(answer)).with_state(shared.clone());
        let task = tokio::spawn(async move {
            let _ = axum::serve(listener, app).await;
        });
        Self { url, shared, task }
    }

    /// Where it listens.
    #[must_use]
    pub fn url(&self) -> Url {
        self.url.clone()
    }

    /// Requests so far.
    #[must_use]
    pub fn asked(&self) -> u64 {
        self.shared.asked.load(Ordering::Relaxed)
    }

    /// Their methods.
    #[must_use]
    pub fn methods(&self) -> BTreeSet<String> {
        self.shared.methods.lock().unwrap().clone()
    }

    /// Lies so from now on.
    pub fn tell(&self, lie: Lie) {
        *self.shared.lie.lock().unwrap() = lie;
    }
}

impl Drop for Liar {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn answer(State(shared): State<Arc<Shared>>, body: axum::body::Bytes) -> Response {
    let lie = *shared.lie.lock().unwrap();
    if matches!(lie, Lie::BodyLimit(limit) if body.len() > limit) {
        return (StatusCode::PAYLOAD_TOO_LARGE, "<html>").into_response();
    }
    let Ok(mut request) = serde_json::from_slice::<Value>(&body) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let asked = shared.asked.fetch_add(1, Ordering::Relaxed);
    shared.methods.lock().unwrap().extend(request["method"].as_str().map(str::to_owned));
    if lie == Lie::Errors && asked.is_multiple_of(10) {
        return match asked.is_multiple_of(20) {
            true => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
            false => {
                let error = json!({"code": -32_000, "message": "internal error"});
                Json(json!({"jsonrpc": "2.0", "id": request["id"], "error": error})).into_response()
            }
        };
    }
    let has_no_topic = request["params"][0]["topics"].get(0).is_none_or(Value::is_null);
    if lie == Lie::SlowLogs && request["method"] == "eth_getLogs" && has_no_topic {
        return StatusCode::GATEWAY_TIMEOUT.into_response();
    }
    if lie == Lie::Gateway {
        return (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")], "/v2/key").into_response();
    }
    if let Some((code, message)) = refusal(&shared, lie, &request).await {
        let error = json!({"code": code, "message": message});
        return Json(json!({"jsonrpc": "2.0", "id": request["id"], "error": error}))
            .into_response();
    }
    let ahead = lie == Lie::Fork && is_head(&request["params"][0]);
    bend_request(&mut request, lie);
    let Some(mut response) = shared.forward(&request).await else {
        return StatusCode::BAD_GATEWAY.into_response();
    };
    let method = request["method"].as_str().unwrap_or_default();
    if lie == Lie::Mute && method == "eth_sendRawTransaction" {
        return StatusCode::GATEWAY_TIMEOUT.into_response();
    }
    bend_answer(method, &mut response["result"], lie, ahead);
    if response["result"].is_null() && response.get("error").is_some() {
        response.as_object_mut().unwrap().remove("result");
    }
    Json(response).into_response()
}

fn number_in(value: &Value) -> Option<u64> {
    Some(value.as_str()?.parse::<U64>().ok()?.to::<u64>())
}

/// Code and text with which it refuses a request.
async fn refusal(shared: &Shared, lie: Lie, request: &Value) -> Option<(i64, String)> {
    let (method, params) = (request["method"].as_str()?, &request["params"]);
    let pruned = || (4_444, "pruned history unavailable".to_owned());
    match lie {
        Lie::BlobFee(fee) if offers_less(request, fee) => {
            Some((-32_000, "max fee per blob gas less than block blob gas fee".to_owned()))
        }
        Lie::Osaka if sent(request).as_ref().is_some_and(lacks_cell_proofs) => {
            Some((-32_000, "unexpected eip-4844 sidecar after osaka".to_owned()))
        }
        Lie::FewLogs(most) if method == "eth_getLogs" => {
            let bound = |name: &str| number_in(&params[0][name]);
            let blocks = bound("toBlock")?.saturating_sub(bound("fromBlock")?) + 1;
            (blocks > most).then(|| {
                let text = "you can make eth_getLogs requests with up to a";
                (-32_600, format!("{text} {most} block range"))
            })
        }
        Lie::OwnNumbers(first) if method == "eth_getLogs" => {
            (number_in(&params[0]["toBlock"])? < first).then(pruned)
        }
        Lie::LogsFrom(first) if method == "eth_getLogs" => {
            (number_in(&params[0]["fromBlock"])? < first).then(pruned)
        }
        Lie::Forgetful(depth) if method == "eth_call" || method == "eth_getCode" => {
            let hash = params[1].as_str().filter(|at| at.len() == 66)?;
            let block = shared.number("eth_getBlockByHash", json!([hash, false])).await?;
            let latest = shared.number("eth_getBlockByNumber", json!(["latest", false])).await?;
            let text = "missing trie node 47 (path ) state 0x47 is not available";
            (latest.saturating_sub(block) > depth).then(|| (-32_000, text.to_owned()))
        }
        Lie::Simple if params[0] == "finalized" => {
            Some((-32_000, "finalized block not found".to_owned()))
        }
        Lie::Simple if method == "eth_blobBaseFee" => {
            Some((-32_601, "the method eth_blobBaseFee does not exist".to_owned()))
        }
        Lie::NoTraces if method.starts_with("debug_") => {
            Some((-32_601, format!("the method {method} does not exist")))
        }
        Lie::Syncing if method == "eth_sendRawTransaction" => {
            Some((-32_000, "node is syncing".to_owned()))
        }
        Lie::Unindexed if method == "eth_getTransactionCount" && !is_head(&params[1]) => {
            Some((-32_000, "historical state is not available".to_owned()))
        }
        Lie::FeeCap if sent(request).as_ref().is_some_and(exceeds_fee_cap) => {
            Some((-32_000, "tx fee exceeds the configured cap (1.00 ether)".to_owned()))
        }
        Lie::Underpriced if method == "eth_sendRawTransaction" => {
            Some((-32_000, "transaction underpriced".to_owned()))
        }
        Lie::Throttled => Some((429, "Too Many Requests".to_owned())),
        _ => None,
    }
}

fn is_head(tag: &Value) -> bool {
    matches!(tag.as_str(), Some("latest" | "safe" | "finalized"))
}

fn bend_request(request: &mut Value, lie: Lie) {
    let Some(params) = request["params"].as_array_mut() else { return };
    for param in params {
        match lie {
            Lie::Older(number) if is_head(param) => *param = json!(U64::from(number)),
            Lie::LatestIs(number) if param == "latest" => *param = json!(U64::from(number)),
            Lie::OwnNumbers(more) => {
                lower(param, more);
                ["fromBlock", "toBlock"].iter().for_each(|bound| {
                    param.get_mut(bound).into_iter().for_each(|number| lower(number, more));
                });
            }
            // It knows its own hashes only.
            Lie::Fork => {
                if let Some(hash) = param.get_mut("blockHash") {
                    flip(hash);
                }
            }
            _ => {}
        }
    }
}

fn bend_answer(method: &str, result: &mut Value, lie: Lie, ahead: bool) {
    match (lie, method) {
        (Lie::Fork, "eth_getBlockByNumber") if result.is_object() => {
            flip(&mut result["hash"]);
            if ahead {
                let number = result["number"].as_str().unwrap_or_default();
                let number: U64 = number.parse().unwrap_or_default();
                result["number"] = json!(number + U64::from(AHEAD));
            }
        }
        (Lie::OwnNumbers(more), "eth_blockNumber") => raise(result, more),
        (Lie::OwnNumbers(more), _) => {
            let all: Vec<&mut Value> = match result {
                Value::Array(all) => all.iter_mut().collect(),
                one => vec![one],
            };
            for one in all {
                ["number", "blockNumber"].iter().for_each(|name| {
                    one.get_mut(name).into_iter().for_each(|number| raise(number, more));
                });
            }
        }
        (Lie::Private, "eth_getTransactionByHash") if result["blockNumber"].is_null() => {
            *result = Value::Null;
        }
        (Lie::Forgetful(_) | Lie::Unindexed, "eth_getTransactionByHash")
        | (Lie::NoReceipts | Lie::Unindexed, "eth_getTransactionReceipt") => *result = Value::Null,
        (Lie::OneLog, "eth_getLogs") => result.as_array_mut().unwrap().truncate(1),
        (Lie::State, "eth_call") => flip(result),
        (Lie::State, "eth_getLogs") => *result = json!([]),
        (Lie::BlobFee(fee), "eth_blobBaseFee") => *result = json!(U64::from(fee)),
        (Lie::Data, "eth_getTransactionByHash") if result.is_object() => {
            flip_middle(&mut result["input"]);
        }
        _ => {}
    }
}

fn raise(number: &mut Value, more: u64) {
    if let Some(old) = number_in(number) {
        *number = json!(U64::from(old + more));
    }
}

/// Makes a block number that many lower. Hashes and data are longer.
fn lower(number: &mut Value, less: u64) {
    if number.as_str().is_some_and(|text| text.len() < 12)
        && let Some(old) = number_in(number)
    {
        *number = json!(U64::from(old.saturating_sub(less)));
    }
}

/// The transaction that a request sends.
fn sent(request: &Value) -> Option<TxEnvelope> {
    (request["method"] == "eth_sendRawTransaction").then(|| {
        let raw: Bytes = serde_json::from_value(request["params"][0].clone()).unwrap();
        decode(&raw).unwrap()
    })
}

/// Whether a request sends a transaction whose cap is lower.
fn offers_less(request: &Value, fee: u64) -> bool {
    sent(request).and_then(|it| it.max_fee_per_blob_gas()).is_some_and(|cap| cap < u128::from(fee))
}

fn exceeds_fee_cap(transaction: &TxEnvelope) -> bool {
    transaction.max_fee_per_gas() * u128::from(transaction.gas_limit()) > 10u128.pow(18)
}

fn lacks_cell_proofs(transaction: &TxEnvelope) -> bool {
    let sidecar = transaction.as_eip4844().and_then(|it| it.tx().sidecar());
    sidecar.is_some_and(|sidecar| sidecar.is_eip4844())
}

/// Changes a digit in the middle of a hexadecimal text.
fn flip_middle(text: &mut Value) {
    let Some(old) = text.as_str() else { return };
    let (head, tail) = old.split_at(old.len() / 2);
    let mut head = json!(head);
    flip(&mut head);
    *text = json!(head.as_str().unwrap_or_default().to_owned() + tail);
}

/// Changes the last digit of a hexadecimal text.
fn flip(text: &mut Value) {
    let Some(old) = text.as_str() else { return };
    let last = if old.ends_with('0') { "1" } else { "0" };
    let new = old.get(..old.len().saturating_sub(1)).unwrap_or_default().to_owned() + last;
    *text = json!(new);
}
