//! The JSON of geth's tracers. The expected values follow from geth's source.

use alloy_consensus::TxEip1559;
use alloy_primitives::{Address, B256, U256};
use ande_execution::{CallRequest, EvmGenesis, StateOverrides};
use serde_json::{Value, from_value, json};

use crate::{
    common::{CHAIN_ID, Node, set_code, tx, wallet},
    engine_api_common::genesis_with_forks,
};

const OUTER: Address = Address::repeat_byte(0xaa);
const INNER: Address = Address::repeat_byte(0xbb);
const EMPTY: Address = Address::repeat_byte(0xcc);

fn call(to: Address) -> String {
    format!("5f5f5f5f5f73{to:x}5af150")
}

fn word(number: u64) -> String {
    B256::from(U256::from(number)).to_string()
}

fn key(address: Address) -> String {
    format!("{address:#x}")
}

/// Traces a call of `OUTER`, whose slot 1 holds 5.
fn trace(node: &Node, outer: &str, inner: &str, options: Value) -> Value {
    let StateOverrides(overrides) = from_value(json!({
        key(OUTER): { "code": format!("0x{outer}"), "stateDiff": { word(1): word(5) } },
        key(INNER): { "code": format!("0x{inner}") },
    }))
    .unwrap();
    let request = CallRequest {
        tx: from_value(json!({ "to": OUTER, "gas": "0x100000" })).unwrap(),
        state_overrides: Some(overrides),
        ..CallRequest::default()
    };
    json!(node.reader().trace_call(request, &from_value(options).unwrap()).unwrap())
}

#[tokio::test]
async fn the_erc7562_tracer_reports_what_bundlers_check() {
    let node = Node::new();
    let rules =
        |outer: &str, inner: &str| trace(&node, outer, inner, json!({ "tracer": "erc7562Tracer" }));
    assert_eq!(rules(&call(INNER), "00")["usedOpcodes"], json!({ "0xf1": 1, "0x0": 1 }));
    assert_eq!(rules("5a50", "00")["usedOpcodes"]["0x5a"], 1);
    let sizes = json!({ key(EMPTY): { "contractSize": 0, "opcode": 0xf1 } });
    assert_eq!(rules(&call(EMPTY), "00")["contractSize"], sizes);
    assert_eq!(rules(&format!("73{INNER:x}3b1550"), "00")["extCodeAccessInfo"], json!([]));
    assert_eq!(
        rules(&format!("73{INNER:x}3f1550"), "00")["extCodeAccessInfo"],
        json!([key(INNER)])
    );
    assert_eq!(rules(&call(INNER), "60075f5260205f2050")["keccak"], json!([word(7)]));
    assert_eq!(rules(&call(INNER), "5f63ffffffff52")["calls"][0]["outOfGas"], true);
    // Reads slot 1, writes slot 2 before it reads it, and uses transient slot 3.
    let slots = json!({
        "reads": { word(1): [word(5)] }, "writes": { word(2): 1 },
        "transientReads": { word(3): 1 }, "transientWrites": { word(3): 1 },
    });
    assert_eq!(rules("60015460025560025460035d60035c", "00")["accessedSlots"], slots);
}

#[tokio::test]
async fn failed_calls_have_geths_errors() {
    let node = Node::new();
    for (code, geth, parity) in [
        ("01", "stack underflow (0 <=> 2)", "Stack underflow"),
        ("5b5f5f56", "stack limit reached 1024 (1023)", "Out of stack"),
        ("0c", "invalid opcode: opcode 0xc not defined", "Bad instruction"),
        ("5f63ffffffff52", "out of gas", "Out of gas"),
        ("5f5ffd", "execution reverted", "Reverted"),
    ] {
        let tracers =
            json!({ "callTracer": {}, "flatCallTracer": { "convertParityErrors": true } });
        let both = json!({ "tracer": "muxTracer", "tracerConfig": tracers });
        let both = trace(&node, &call(INNER), code, both);
        assert_eq!(both["callTracer"]["calls"][0]["error"], geth);
        assert_eq!(both["flatCallTracer"][1]["error"], parity);
        let flat = trace(&node, &call(INNER), code, json!({ "tracer": "flatCallTracer" }));
        assert_eq!(flat[1]["error"], geth);
    }
}

#[tokio::test]
async fn a_creation_without_funds_and_a_self_destruction_have_frames() {
    let trace = trace(&Node::new(), "5f5f6001f030ff", "00", json!({ "tracer": "callTracer" }));
    let calls = trace["calls"].as_array().unwrap().iter();
    let calls: Vec<_> = calls
        .map(|call| json!([call["type"], call["to"], call["gasUsed"], call["error"]]))
        .collect();
    let creation = json!(["CREATE", null, "0x0", "insufficient balance for transfer"]);
    assert_eq!(calls, [creation, json!(["SELFDESTRUCT", key(OUTER), "0x0", null])]);
    // The init code is `PUSH0 SELFDESTRUCT`.
    let trace = self::trace(
        &Node::new(),
        "615fff5f526002601e5ff0",
        "00",
        json!({ "tracer": "callTracer" }),
    );
    assert_eq!(trace["calls"][0]["calls"][0]["type"], "SELFDESTRUCT");
}

#[tokio::test]
async fn struct_logs_have_geths_refunds_storage_and_errors() {
    // Clears slot 1, creates an empty contract and reverts.
    let trace = trace(&Node::new(), "5f6001555f5f5ff05f5ffd", "00", json!({}));
    let step = |op: &str| {
        trace["structLogs"].as_array().unwrap().iter().find(|it| it["op"] == op).unwrap()
    };
    assert_eq!(step("PUSH0").get("refund"), None);
    assert_eq!(step("SSTORE")["refund"], 4_800);
    assert_eq!(step("SSTORE")["storage"], json!({ word(1): word(0) }));
    assert_eq!((&step("CREATE")["gasCost"], step("CREATE").get("storage")), (&json!(32_000), None));
    assert_eq!((step("REVERT").get("error"), &trace["failed"]), (None, &json!(true)));
}

fn trace_block(
    node: &Node,
    block: &ande_execution::Payload,
    only: Option<usize>,
    options: Value,
) -> Value {
    let (header, options) = (block.decode_header().unwrap(), from_value(options).unwrap());
    json!(node.reader().trace_block(&header, &block.transactions, only, &options).unwrap())
}

fn node_with(accounts: &[(Address, &str)]) -> Node {
    let mut genesis: Value = serde_json::from_str(&genesis_with_forks(&[("prague", 0)])).unwrap();
    for (address, code) in accounts {
        genesis["alloc"][key(*address)] = json!({ "balance": "0x0", "code": format!("0x{code}") });
    }
    Node::with(EvmGenesis::from_json(&genesis.to_string()).unwrap())
}

#[tokio::test]
async fn log_indices_count_through_the_block_without_reverted_logs() {
    let node =
        node_with(&[(OUTER, &format!("5f5fa0{}5f5fa0", call(INNER))), (INNER, "5f5fa05f5ffd")]);
    let send = |nonce, to: Address| {
        wallet(1).raw(TxEip1559 { to: to.into(), gas_limit: 100_000, ..tx(nonce) })
    };
    let block = node.grow(vec![send(0, OUTER), send(1, INNER), send(2, OUTER)]).await;
    for (only, last) in [(None, 2), (Some(2), 0)] {
        let options = json!({ "tracer": "callTracer", "tracerConfig": { "withLog": true } });
        let frame = &trace_block(&node, &block, only, options)[last]["result"];
        let logs = frame["logs"].as_array().unwrap().iter();
        let logs: Vec<_> = logs.map(|log| json!([log["index"], log["position"]])).collect();
        assert_eq!(json!(logs), json!([["0x2", "0x0"], ["0x3", "0x1"]]));
        assert_eq!(frame["calls"][0].get("logs"), None);
    }
}

#[tokio::test]
async fn the_prestate_diff_shows_a_cleared_delegation() {
    let (node, user) = (node_with(&[(INNER, "00")]), wallet(9_000));
    let options = json!({ "tracer": "prestateTracer", "tracerConfig": { "diffMode": true } });
    for (nonce, target, code) in
        [(0, INNER, format!("0xef0100{INNER:x}")), (1, Address::ZERO, "0x".into())]
    {
        let delegate = set_code(nonce, INNER, vec![user.authorize(CHAIN_ID, nonce, target)]);
        let block = node.grow(vec![wallet(1).raw(delegate)]).await;
        let post = &trace_block(&node, &block, None, options.clone())[0]["result"]["post"]
            [key(user.address)];
        let hash = alloy_primitives::keccak256(code.parse::<alloy_primitives::Bytes>().unwrap());
        assert_eq!(post, &json!({ "code": code, "codeHash": hash, "nonce": nonce + 1 }));
    }
}
