//! `eth_simulateV1` and `trace_*`.

use alloy::rpc::types::{Block, simulate::SimulatedBlock};
use alloy_primitives::{Address, B256, Bytes, TxKind, U256, address};
use ande_rpc::{RpcApis, RpcLimits};
use serde_json::{Value, json};

use crate::fixture::{LOGGER, LOOP, Node, REVERTER, invoke, log, wallet};

async fn simulate(node: &Node, payload: Value) -> Result<Vec<SimulatedBlock<Block>>, Value> {
    let answer = node.call("eth_simulateV1", json!([payload, "latest"])).await?;
    Ok(serde_json::from_value(answer).unwrap())
}

#[tokio::test]
async fn blocks_are_simulated_one_on_the_other() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let (rich, heir) = (Address::repeat_byte(0x77), Address::repeat_byte(0x78));
    let word = B256::repeat_byte(7);
    // CALLER BALANCE, stored at 0 and returned: what a message finds of the ones before it.
    let balance = "0x33315f5260205ff3";
    let payload = json!({
        "blockStateCalls": [
            {
                "stateOverrides": { (rich.to_string()): { "balance": "0xa" } },
                "calls": [
                    { "from": rich, "to": LOGGER, "data": word },
                    { "from": rich, "to": heir, "value": "0x6" },
                    { "from": rich, "to": REVERTER, "value": "0x4" },
                    { "from": rich, "to": LOOP, "gas": "0x7530" },
                ],
            },
            {
                "blockOverrides": { "number": "0x5", "time": "0xffffffff" },
                "stateOverrides": { (LOGGER.to_string()): { "code": balance } },
                "calls": [{ "from": rich, "to": LOGGER }],
            },
        ],
        "traceTransfers": true,
        "returnFullTransactions": true,
    });
    let blocks = simulate(&node, payload).await.unwrap();
    let numbers: Vec<u64> = blocks.iter().map(|block| block.inner.header.number).collect();
    assert_eq!(numbers, [2, 3, 4, 5], "gaps are filled");
    let mut parent = node.commits[0].block.header.execution_hash;
    for block in &blocks {
        assert_eq!(block.inner.header.parent_hash, parent);
        parent = block.inner.header.hash;
        assert_eq!(parent, block.inner.header.inner.hash_slow());
    }
    let calls = &blocks[0].calls;
    assert_eq!(calls[0].return_data, Bytes::from(word.0));
    assert_eq!((calls[0].logs.len(), calls[0].logs[0].address()), (1, LOGGER));
    let transfer = &calls[1].logs[0];
    assert_eq!(transfer.address(), address!("eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee"));
    assert_eq!(transfer.topics()[1..], [rich.into_word(), heir.into_word()]);
    assert_eq!(transfer.data().data, Bytes::from(B256::from(U256::from(6)).0));
    assert_eq!((transfer.log_index, transfer.transaction_index), (Some(1), Some(1)));
    assert_eq!(transfer.block_hash, Some(blocks[0].inner.header.hash));
    let reverted = calls[2].error.as_ref().unwrap();
    assert_eq!((reverted.code, reverted.message.as_str()), (3, "execution reverted: nope"));
    assert!(!calls[2].status && calls[2].logs.is_empty(), "the transfer was undone");
    let endless = calls[3].error.as_ref().unwrap();
    assert_eq!((endless.code, endless.message.as_str()), (-32015, "out of gas"));
    assert_eq!((calls[3].gas_used, calls[3].max_used_gas), (30_000, Some(30_000)));
    let used: u64 = calls.iter().map(|call| call.gas_used).sum();
    assert_eq!(blocks[0].inner.header.gas_used, used);
    let transactions = blocks[0].inner.transactions.as_transactions().unwrap();
    assert!(transactions.iter().all(|tx| tx.inner.signer() == rich));
    assert_eq!(blocks[3].calls[0].return_data, Bytes::from(B256::with_last_byte(4).0));
    assert_eq!(blocks[3].inner.header.timestamp, 0xffff_ffff);
    // Nothing of it happened.
    assert_eq!(node.call("eth_getBalance", json!([heir, "latest"])).await.unwrap(), "0x0");
}

#[tokio::test]
async fn simulated_blocks_follow_the_block_time_and_may_share_a_second() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let start = node.commits[0].block.header.timestamp_ms / 1_000;
    let at = |seconds: u64| json!({ "blockOverrides": { "time": U256::from(start + seconds) } });
    let mut after_gap = at(3);
    after_gap["blockOverrides"]["number"] = "0x5".into();
    // The block time of the node is two seconds.
    for (blocks, expected) in [
        (json!([{}, {}]), vec![2, 4]),
        (json!([at(0), at(0), {}]), vec![0, 0, 2]),
        (json!([{}, {}, at(1)]), vec![1, 1, 1]),
        (json!([after_gap]), vec![2, 3, 3, 3]),
    ] {
        let blocks = simulate(&node, json!({ "blockStateCalls": blocks })).await.unwrap();
        let seconds = blocks.iter().map(|block| block.inner.header.timestamp - start);
        assert_eq!(Vec::from_iter(seconds), expected);
    }
    let backwards = json!({ "blockStateCalls": [at(1), {}, at(0)] });
    assert_eq!(simulate(&node, backwards).await.unwrap_err()["code"], -38021);
}

#[tokio::test]
async fn a_simulated_block_has_the_receipts_of_the_real_one() {
    let mut node = Node::start_evm().await;
    let data = Bytes::from(B256::repeat_byte(7).0);
    let call = json!({ "from": wallet(11).address(), "to": LOGGER, "data": data });
    let blocks =
        simulate(&node, json!({ "blockStateCalls": [{ "calls": [call] }] })).await.unwrap();
    node.block(vec![invoke(11, 0, TxKind::Call(LOGGER), data, 1)]).await;
    let real = node.call("eth_getBlockByNumber", json!(["0x1", false])).await.unwrap();
    let simulated = &blocks[0].inner.header;
    assert!(!simulated.logs_bloom.is_zero());
    assert_eq!(json!(simulated.logs_bloom), real["logsBloom"]);
    assert_eq!(json!(simulated.receipts_root), real["receiptsRoot"]);
}

#[tokio::test]
async fn a_simulation_stops_when_its_results_outgrow_the_response() {
    let limits = RpcLimits { answer_bytes: 50_000, ..RpcLimits::default() };
    let node = Node::start_evm_with(limits, RpcApis::default()).await;
    // The node rejects the last call with another code, if it gets that far.
    let code_after = async |code: &str, count: usize| {
        let mut calls = vec![json!({ "to": LOGGER }); count];
        calls.push(json!({ "to": LOGGER, "gas": "0x1" }));
        let overrides = json!({ (LOGGER.to_string()): { "code": code } });
        let block = json!({ "stateOverrides": overrides, "calls": calls });
        simulate(&node, json!({ "blockStateCalls": [block] })).await.unwrap_err()["code"].clone()
    };
    // RETURN, REVERT and LOG0, each with 10,000 bytes.
    for code in ["0x6127105ff3", "0x6127105ffd", "0x6127105fa0"] {
        assert_eq!(code_after(code, 2).await, -38013, "{code}");
        assert_eq!(code_after(code, 3).await, -32008, "{code}");
    }
}

#[tokio::test]
async fn what_no_chain_could_have_is_refused_with_its_code() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let sender = wallet(11).address();
    let blocks = |blocks: Value| json!({ "blockStateCalls": blocks, "validation": true });
    let call = |call: Value| blocks(json!([{ "calls": [call] }]));
    let over = |overrides: Value| blocks(json!([{ "blockOverrides": overrides }]));
    let fee = "0x174876e800";
    for (payload, code) in [
        (
            call(json!({ "from": sender, "to": sender, "nonce": "0x0", "maxFeePerGas": fee })),
            -38010,
        ),
        (
            call(json!({ "from": sender, "to": sender, "nonce": "0x2", "maxFeePerGas": fee })),
            -38011,
        ),
        (call(json!({ "from": sender, "to": sender })), -38012),
        (call(json!({ "from": sender, "to": sender, "maxFeePerGas": "0x1" })), -38012),
        (
            call(json!({ "from": sender, "to": sender, "maxFeePerGas": U256::from(1) << 100 })),
            -38014,
        ),
        (
            call(json!({ "from": sender, "to": sender, "gas": "0x5207", "maxFeePerGas": fee })),
            -38013,
        ),
        (call(json!({ "to": sender, "maxFeePerGas": fee, "value": "0x1" })), -38014),
        (call(json!({ "to": sender, "gas": "0xffffffff" })), -38015),
        (over(json!({ "number": "0x1" })), -38020),
        (over(json!({ "time": "0x0" })), -38021),
        (over(json!({ "number": "0x102" })), -38026),
        (blocks(json!([])), -32602),
        (call(json!({ "to": sender, "chainId": "0x1" })), -32602),
        (
            blocks(
                json!([{ "stateOverrides": { (sender.to_string()): { "movePrecompileToAddress": LOOP } } }]),
            ),
            -32000,
        ),
    ] {
        let error = simulate(&node, payload.clone()).await.unwrap_err();
        assert_eq!(error["code"], code, "{payload}: {error}");
    }
    // The same nonces and prices are no matter without validation.
    let free = json!({ "blockStateCalls": [{ "calls": [{ "from": sender, "to": sender, "nonce": "0x9" }] }] });
    assert!(simulate(&node, free).await.unwrap()[0].calls[0].status);
}

#[tokio::test]
async fn the_unpaid_calls_before_a_block_run_no_code_of_the_client() {
    let node = Node::start_evm().await;
    let roots = alloy::eips::eip4788::BEACON_ROOTS_ADDRESS;
    // Counts its calls, and returns how many there were before.
    let counter = "0x5f54806001015f555f5260205ff3";
    let block = json!({
        "stateOverrides": { (roots.to_string()): { "code": counter, "state": {} } },
        "calls": [{ "to": roots }],
    });
    let blocks = simulate(&node, json!({ "blockStateCalls": [block] })).await.unwrap();
    assert_eq!(blocks[0].calls[0].return_data, Bytes::from(B256::ZERO.0));
}

#[tokio::test]
async fn transactions_are_traced_in_paritys_form() {
    let mut node = Node::start_evm().await;
    node.block(vec![]).await;
    let failing = invoke(12, 0, TxKind::Call(REVERTER), Bytes::new(), 2);
    node.block(vec![log(11, 0, 1), failing.clone()]).await;
    let whole = node.call_ops("trace_block", json!(["0x2"])).await.unwrap();
    let traces = whole.as_array().unwrap();
    assert_eq!(traces.len(), 2, "{whole}");
    assert_eq!(traces[0]["action"]["callType"], "call");
    assert_eq!(traces[0]["action"]["to"], json!(LOGGER));
    assert_eq!(traces[0]["blockNumber"], 2);
    let receipt =
        node.call("eth_getTransactionReceipt", json!([traces[0]["transactionHash"]])).await;
    assert_eq!(traces[0]["result"]["gasUsed"], receipt.unwrap()["gasUsed"]);
    assert_eq!(traces[1]["error"], "Reverted");
    let hash = alloy_primitives::keccak256(&failing);
    let one = node.call_ops("trace_transaction", json!([hash])).await.unwrap();
    assert_eq!(one, json!([traces[1]]));
    let find = |filter: Value| node.call_ops("trace_filter", json!([filter]));
    let range = |more: Value| {
        let mut filter = json!({ "fromBlock": "0x0", "toBlock": "0x2" });
        filter.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        filter
    };
    assert_eq!(find(range(json!({}))).await.unwrap(), whole);
    assert_eq!(find(range(json!({ "toAddress": [REVERTER] }))).await.unwrap(), one);
    assert_eq!(find(range(json!({ "after": 1, "count": 5 }))).await.unwrap(), one);
    assert_eq!(find(range(json!({ "count": 1 }))).await.unwrap(), json!([traces[0]]));
    assert_eq!(find(json!({ "toBlock": "0x3" })).await.unwrap_err()["code"], -32602);
    assert_eq!(node.call_ops("trace_block", json!(["0x0"])).await.unwrap(), json!([]));
    assert!(node.call_ops("trace_transaction", json!([B256::ZERO])).await.unwrap().is_null());
}

#[tokio::test]
async fn a_filter_ends_when_its_traces_outgrow_an_answer() {
    let limits = RpcLimits { answer_bytes: 2_000, ..RpcLimits::default() };
    let mut node = Node::start_evm_with(limits, RpcApis::default()).await;
    node.block((0..10).map(|nonce| log(11, nonce, 1)).collect()).await;
    let find =
        |count: u64| node.call_ops("trace_filter", json!([{ "fromBlock": "0x0", "count": count }]));
    assert_eq!(find(1).await.unwrap().as_array().unwrap().len(), 1);
    let error = find(10).await.unwrap_err().to_string();
    assert!(error.contains("retry with fewer blocks"), "{error}");
}
