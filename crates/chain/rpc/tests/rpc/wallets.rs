//! The methods that wallets and bundlers rely on: estimates, overrides and filled transactions.

use alloy_primitives::{Address, B256, U256, keccak256};
use serde_json::{Value, json};

use crate::fixture::{LOGGER, Node, REVERTER, log, wallet};

fn word(number: u64) -> B256 {
    U256::from(number).into()
}

#[tokio::test]
async fn estimates_and_access_lists_run_in_the_next_block() {
    let mut node = Node::start_evm().await;
    node.block(vec![]).await;
    let head = node.call("eth_getBlockByNumber", json!(["latest", false])).await.unwrap();
    let time: U256 = serde_json::from_value(head["timestamp"].clone()).unwrap();
    // Reverts unless the time is above its input.
    let lock = json!({ LOGGER.to_string(): { "code": "0x5f354211600a575f5ffd5b00" } });
    let call = json!({ "to": LOGGER, "data": B256::from(time) });
    let ask = async |method, block: Value| node.call(method, json!([call, block, lock])).await;
    assert_eq!(ask("eth_estimateGas", json!("latest")).await.unwrap_err()["code"], 3);
    assert_eq!(ask("eth_call", Value::Null).await.unwrap_err()["code"], 3);
    ask("eth_estimateGas", Value::Null).await.unwrap();
    assert_eq!(ask("eth_createAccessList", Value::Null).await.unwrap().get("error"), None);
}

#[tokio::test]
async fn every_override_has_an_effect_or_is_rejected() {
    let node = Node::start_evm().await;
    let (identity, elsewhere) = (Address::with_last_byte(4), Address::repeat_byte(0x44));
    let call = async |to: Address, state: Value, block: Value| {
        node.call("eth_call", json!([{ "To": to, "DATA": "0x1234" }, "latest", state, block])).await
    };
    let replaced = json!({ identity.to_string(): { "code": "0x60015ff3" } });
    assert_eq!(call(identity, replaced, Value::Null).await.unwrap(), "0x00");
    let moved = json!({ identity.to_string(): { "MovePrecompileToAddress": elsewhere } });
    assert_eq!(call(elsewhere, moved.clone(), Value::Null).await.unwrap(), "0x1234");
    assert_eq!(call(identity, moved, Value::Null).await.unwrap(), "0x");
    let withdrawals =
        json!([{ "index": "0x0", "validatorIndex": "0x0", "address": elsewhere, "amount": "0x2" }]);
    for (name, value) in
        [("beaconRoot", json!(word(1))), ("withdrawals", withdrawals.clone()), ("slot", json!(1))]
    {
        let error = call(identity, Value::Null, json!({ name: value })).await.unwrap_err();
        assert!(error["message"].as_str().unwrap().contains(name), "{error}");
    }

    // Returns its own balance.
    let code = json!({ elsewhere.to_string(): { "code": "0x475f5260205ff3" } });
    let blocks = json!([
        { "blockOverrides": { "withdrawals": withdrawals } },
        { "stateOverrides": code, "calls": [{ "to": elsewhere }] },
    ]);
    let blocks = node.call("eth_simulateV1", json!([{ "blockStateCalls": blocks }])).await.unwrap();
    assert_eq!(blocks[0]["withdrawals"], withdrawals);
    assert_eq!(blocks[1]["calls"][0]["returnData"], json!(word(2_000_000_000)));
}

#[tokio::test]
async fn a_filled_transaction_has_the_nodes_nonce_fees_and_estimate() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let call = json!({ "from": wallet(11).address(), "to": LOGGER, "data": word(2) });
    let filled = node.call("eth_fillTransaction", json!([call])).await.unwrap();
    let number = async |method| {
        serde_json::from_value::<U256>(node.call(method, json!([])).await.unwrap()).unwrap()
    };
    let (tip, base_fee) = (number("eth_maxPriorityFeePerGas").await, number("eth_baseFee").await);
    let history = node.call("eth_feeHistory", json!(["0x1", "latest"])).await.unwrap();
    assert_eq!(history["baseFeePerGas"][1], json!(base_fee));
    let tx = &filled["tx"];
    assert_eq!(
        (&tx["type"], &tx["nonce"], &tx["input"]),
        (&json!("0x2"), &json!("0x1"), &call["data"])
    );
    assert_eq!(tx["maxFeePerGas"], json!(tip + base_fee + base_fee));
    assert_eq!(tx["gas"], node.call("eth_estimateGas", json!([call])).await.unwrap());
    assert!(filled["raw"].as_str().unwrap().starts_with("0x02"));

    let given = json!({ "from": call["from"], "to": LOGGER, "nonce": "0x7", "gas": "0x9000", "type": "0x0" });
    let tx = &node.call("eth_fillTransaction", json!([given])).await.unwrap()["tx"];
    assert_eq!(json!([tx["type"], tx["nonce"], tx["gas"]]), json!(["0x0", "0x7", "0x9000"]));
    let reverting = json!({ "from": call["from"], "to": REVERTER });
    assert_eq!(node.call("eth_fillTransaction", json!([reverting])).await.unwrap_err()["code"], 3);
}

#[tokio::test]
async fn a_conditional_transaction_is_rejected_because_no_proposer_would_check_it() {
    let node = Node::start_evm().await;
    let params = json!([log(11, 1, 1), { "blockNumberMax": "0x8" }]);
    let response = node.call("eth_sendRawTransactionConditional", params).await;
    assert_eq!(response.unwrap_err()["code"], -32601);
    assert!(node.pool.order.lock().unwrap().is_empty());
}

#[tokio::test]
async fn one_call_reads_several_storage_slots() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let logger = LOGGER.to_string();
    let values =
        node.call("eth_getStorageValues", json!([{ &logger: ["0x0", "0x1"] }])).await.unwrap();
    assert_eq!(values, json!({ logger.to_lowercase(): [B256::repeat_byte(1), B256::ZERO] }));
}

#[tokio::test]
async fn blocks_and_their_contents_have_the_time_in_milliseconds() {
    let mut node = Node::start_evm().await;
    let time = node.block(vec![log(11, 0, 1)]).await.block.header.timestamp_ms;
    let hash = keccak256(log(11, 0, 1));
    for (method, params, pointer) in [
        ("eth_getBlockByNumber", json!(["0x1", true]), "/timestampMs"),
        ("eth_getBlockByNumber", json!(["0x1", true]), "/transactions/0/blockTimestampMs"),
        ("eth_getTransactionByHash", json!([hash]), "/blockTimestampMs"),
        ("eth_getTransactionReceipt", json!([hash]), "/blockTimestampMs"),
        ("eth_getBlockReceipts", json!(["0x1"]), "/0/logs/0/blockTimestampMs"),
        ("eth_getLogs", json!([{}]), "/0/blockTimestampMs"),
    ] {
        let response = node.call(method, params).await.unwrap();
        assert_eq!(response.pointer(pointer), Some(&json!(U256::from(time))), "{method}");
    }
}

#[tokio::test]
async fn parity_traces_take_block_tags_and_replay_calls_and_blocks() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1), log(12, 0, 2)]).await;
    let ask = async |method, params| node.call_ops(method, params).await.unwrap();
    let calls = ask("trace_block", json!(["0x1"])).await;
    assert_eq!(
        ask("trace_filter", json!([{ "fromBlock": "earliest", "toBlock": "latest" }])).await,
        calls
    );
    assert_eq!(
        ask("trace_filter", json!([{ "fromBlock": "finalized", "toBlock": "finalized" }])).await,
        json!([])
    );

    let types = json!(["trace", "stateDiff", "vmTrace"]);
    let mut block = ask("trace_replayBlockTransactions", json!(["0x1", types])).await;
    let hash = block[1].as_object_mut().unwrap().remove("transactionHash").unwrap();
    assert_eq!(ask("trace_replayTransaction", json!([hash, types])).await, block[1]);
    assert_eq!(block[1]["trace"][0]["action"], calls[1]["action"]);
    assert!(block[1]["vmTrace"]["ops"].as_array().is_some_and(|ops| !ops.is_empty()));
    let traced = ask("trace_call", json!([{ "to": LOGGER, "data": word(3) }, ["stateDiff"]])).await;
    let slot = &traced["stateDiff"][format!("{LOGGER:#x}")]["storage"][word(0).to_string()];
    assert_eq!(slot, &json!({ "*": { "from": B256::repeat_byte(2), "to": word(3) } }));
    assert_eq!(
        ask("debug_executionWitness", json!(["0x1"])).await["codes"].as_array().unwrap().len(),
        1
    );
}
