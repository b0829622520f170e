//! Responses that are too large, or that would take much memory to parse.

use std::time::Duration;

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Bloom, Bytes, U256},
    providers::Provider as _,
    rpc::types::Filter,
    sol,
    sol_types::SolValue as _,
};
use ande_l1::{ANY_CHAIN, BlobSource, L1Client, L1Error, LogSpan, is_oversized};
use ande_net::http_client::{for_rpc, parsed_size, response_limit};
use axum::{Json, Router, body::Bytes as Body, routing::post};
use serde_json::{Value, json};
use url::Url;

const TIMEOUT: Duration = Duration::from_secs(120);
const ZEROS: &str = "0,";
/// The most expensive padding to parse, because each object needs an allocation of its own.
const OBJECTS: &str = r#"{"":{"":{"":{"":{"":{"":{"":{"":0}}}}}}}},"#;

sol! {
    function names() returns (bytes[] memory);
}

/// Starts an endpoint of chain 1. `respond` gets all requests except those for the chain id.
async fn endpoint(respond: impl Fn(&Value) -> Body + Clone + Send + Sync + 'static) -> Url {
    let of_call = respond.clone();
    let call = post(async move |Json(request): Json<Value>| match request["method"].as_str() {
        Some("eth_chainId") => result(&json!("0x1")).into(),
        _ => of_call(&request),
    });
    let router = Router::new().route("/key", call).fallback(async move || respond(&Value::Null));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/key", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router).into_future());
    url.parse().unwrap()
}

async fn always(response: String) -> Url {
    let response = Body::from(response);
    endpoint(move |_| response.clone()).await
}

fn client(urls: &[Url]) -> L1Client {
    L1Client::new(urls, 1, TIMEOUT).unwrap()
}

fn result(result: &impl std::fmt::Display) -> String {
    format!(r#"{{"jsonrpc":"2.0","id":0,"result":{result}}}"#)
}

/// Adds an unknown member to an object, which raises its parsed size by nearly `size`.
fn padded(object: &Value, element: &str, size: usize) -> String {
    let padding = element.repeat(size / parsed_size(element.as_bytes()));
    format!(r#"{{"x":[{padding}0],{}"#, &object.to_string()[1..])
}

/// Repeats an item in the place of the string `"ITEMS"`.
fn repeated(outer: &Value, item: &Value, count: usize) -> String {
    outer.to_string().replace(r#""ITEMS""#, &vec![item.to_string(); count].join(","))
}

fn block() -> Value {
    let mut block = json!(alloy::rpc::types::Block::<B256>::default());
    block["transactions"] = json!([]);
    block
}

fn log() -> Value {
    json!({
        "address": Address::ZERO, "topics": [], "data": "0x", "blockNumber": "0x1500000",
        "blockHash": B256::ZERO, "blockTimestamp": "0x70000000", "transactionHash": B256::ZERO,
        "transactionIndex": "0x100", "logIndex": "0x1000", "removed": false,
    })
}

fn receipt() -> Value {
    json!({
        "type": "0x2", "status": "0x1", "cumulativeGasUsed": "0x1", "logs": [],
        "logsBloom": Bloom::ZERO, "transactionHash": B256::ZERO, "gasUsed": "0x1",
        "effectiveGasPrice": "0x1", "from": Address::ZERO, "to": null, "contractAddress": null,
    })
}

#[tokio::test]
async fn the_largest_honest_responses_fit() {
    let (mut block, mut receipt) = (block(), receipt());
    (block["transactions"], receipt["logs"]) = (json!(["ITEMS"]), json!(["ITEMS"]));
    let url = always(result(&repeated(&block, &json!(B256::ZERO), 1 << 16))).await;
    client(&[url]).latest_block().await.unwrap();
    // A transaction has at most 2^24 gas, and a log costs at least 375.
    let logs = (1 << 24) / 375;
    let url = always(result(&repeated(&receipt, &log(), logs))).await;
    assert_eq!(client(&[url]).receipt(B256::ZERO).await.unwrap().unwrap().logs().len(), logs);
}

#[tokio::test]
async fn a_padded_block_is_rejected_and_the_honest_majority_continues() {
    let faulty = always(result(&padded(&block(), ZEROS, 17 << 20))).await;
    let error = client(std::slice::from_ref(&faulty)).latest_block().await.unwrap_err().to_string();
    for words in [faulty.authority(), "16777216 bytes", "eth_getBlockByNumber", "use another"] {
        assert!(error.contains(words) && !error.contains("key"), "{error}");
    }
    let client = client(&[faulty, always(result(&block())).await, always(result(&block())).await]);
    assert_eq!(client.latest_block().await.unwrap().number, 0);
    assert_eq!(client.by_majority().latest_block().await.unwrap().number, 0);
    assert!(client.by_majority().block(0.into()).await.unwrap().is_some());
}

#[tokio::test]
async fn a_provider_limits_results_errors_and_batches_by_method() {
    let error = json!({ "code": 3, "message": "execution reverted", "data": vec![0; 4096] });
    for response in [
        result(&json!("0x1")) + &" ".repeat(64 << 10),
        json!({ "id": 0, "error": error }).to_string(),
        repeated(&json!(["ITEMS"]), &json!({ "id": 0, "result": "0x1" }), 1024),
    ] {
        let url = always(response).await;
        let client = L1Client::for_command(for_rpc(&url).unwrap(), &url, ANY_CHAIN, |_| {});
        let error = client.provider().get_block_number().await.unwrap_err();
        assert!(is_oversized(&error) && error.to_string().contains("65536 bytes"), "{error}");
        let error = error.to_string();
        assert!(error.contains(url.authority()) && !error.contains("key"), "{error}");
    }
}

#[tokio::test]
async fn too_many_logs_are_requested_in_smaller_ranges() {
    let too_many = Body::from(result(&padded(&log(), OBJECTS, 65 << 20)));
    let url = endpoint(move |request| match request["params"][0]["fromBlock"].as_str() {
        Some("0x0") => too_many.clone(),
        _ => result(&"[]").into(),
    });
    let (client, mut end) = (client(&[url.await]), Some(9_999));
    LogSpan::default().back(&client, &Filter::new(), &mut end).await.unwrap();
    assert_eq!(end, Some(7_499));
}

#[tokio::test]
async fn return_data_cannot_repeat_a_string_through_its_offsets() {
    let call = async |data: Vec<u8>| {
        let url = always(result(&json!(Bytes::from(data)))).await;
        client(&[url]).call(Address::ZERO, &namesCall {}, BlockId::latest()).await
    };
    let (count, length) = (64, 4096);
    for size in [0, 1, length] {
        let honest = vec![Bytes::from(vec![7; size]); count];
        assert_eq!(call(honest.abi_encode()).await.unwrap(), honest);
    }
    let words = [vec![32, count], vec![32 * count; count], vec![length]].concat();
    let words = words.into_iter().flat_map(|word| U256::from(word).to_be_bytes::<32>());
    let shared = call(words.chain(vec![7; length]).collect()).await;
    std::assert_matches!(shared, Err(L1Error::WrongAnswer { .. }));
}

#[tokio::test]
async fn a_beacon_node_has_a_limit_for_each_route() {
    let l1 = client(&[always(result(&block())).await]);
    let genesis = json!({ "data": { "genesis_time": "0" } });
    let empty_blobs = repeated(&json!({ "data": ["ITEMS"] }), &json!("0x"), 500_000);
    let (padded, clock) = (padded(&genesis, ZEROS, 65 << 10), genesis.to_string());
    for (sources, limit) in [
        (vec![always(padded).await], 64 << 10),
        (vec![always(empty_blobs).await, always(clock).await], 16 << 20),
    ] {
        let source = BlobSource::new(l1.clone(), sources, TIMEOUT).unwrap();
        let error = source.read(B256::ZERO, 0, &[B256::ZERO]).await.unwrap_err().to_string();
        assert!(error.contains(&format!("within {limit} bytes")), "{error}");
    }
}

/// Reads a figure of this process from `/proc`, in bytes.
#[cfg(target_os = "linux")]
fn memory(name: &str) -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with(name)).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap() << 10
}

/// Pads the response to `method` up to its limit, and checks the peak memory of `read`. nextest
/// runs each test in a process of its own.
#[cfg(target_os = "linux")]
async fn check_peak(method: &str, respond: impl Fn(usize) -> String, read: impl AsyncFn(L1Client)) {
    let limit = response_limit(method, &());
    let client = client(&[always(respond(limit - (16 << 10))).await]);
    let before = memory("VmRSS");
    read(client).await;
    let peak = memory("VmHWM") - before;
    println!("{method}: {} MiB at a limit of {} MiB", peak >> 20, limit >> 20);
    assert!(peak < 8 * limit);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_receipt_takes_a_small_multiple_of_its_limit() {
    let respond = |size| result(&padded(&receipt(), OBJECTS, size));
    let read = async |client: L1Client| drop(client.receipt(B256::ZERO).await.unwrap());
    check_peak("eth_getTransactionReceipt", respond, read).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn revert_data_takes_a_small_multiple_of_its_limit() {
    let respond = |size| {
        let data = padded(&json!({ "data": "0x" }), OBJECTS, size);
        format!(r#"{{"id":0,"error":{{"code":3,"message":"execution reverted","data":{data}}}}}"#)
    };
    let read = async |client: L1Client| {
        let result = client.call(Address::ZERO, &namesCall {}, BlockId::latest()).await;
        std::assert_matches!(result, Err(L1Error::Reverted(_)));
    };
    check_peak("eth_call", respond, read).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_block_takes_a_small_multiple_of_its_limit() {
    let respond = |size| result(&padded(&block(), OBJECTS, size));
    let read = async |client: L1Client| assert_eq!(client.latest_block().await.unwrap().number, 0);
    check_peak("eth_getBlockByNumber", respond, read).await;
}
