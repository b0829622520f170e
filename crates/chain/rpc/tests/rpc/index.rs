//! Log queries and Otterscan's search by address, with and without the index.

use std::{path::Path, time::Duration};

use alloy_primitives::{Address, B256, Bytes, TxKind, U64, bytes};
use ande_execution::state::StateOptions;
use ande_primitives::Height;
use ande_rpc::{RpcApis, RpcLimits, index::Indexer};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde_json::{Value, json};
use tokio_util::sync::DropGuard;

use crate::fixture::{LOGGER, Node, REVERTER, invoke, log, wallet};

/// Creates a contract that emits two logs: one with the three words of its input as topics, and one
/// with only the third word.
const EMITTER: Bytes = bytes!("706040356020355f355f5fa36040355f5fa15f526011600ff3");
/// Creation code that calls [`LOGGER`], so that the logger is not the transaction's recipient.
const CALLS_LOGGER: Bytes = bytes!("5f5f5f5f5f73a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a15af1");
/// More than two groups of the index.
const BLOCKS: u64 = 135;

/// Runs an indexer until the returned guard is dropped.
fn start_indexer(node: &Node, dir: &Path) -> DropGuard {
    let indexer = Indexer {
        index: node.index.clone(),
        dir: dir.join("index"),
        store: node.store.clone(),
        evm: node.evm.as_ref().unwrap().reader(),
        metrics: node.metrics.clone(),
    };
    let stop = node.stop.child_token();
    tokio::spawn(indexer.run(stop.clone()));
    stop.drop_guard()
}

/// Waits until the index covers exactly the blocks from `first` to the head.
async fn wait_indexed(node: &Node, first: u64) {
    let expected = first..node.store.latest().0 + 1;
    let covered = tokio::time::timeout(Duration::from_secs(60), async {
        while node.index.blocks() != expected {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    assert!(covered.await.is_ok(), "{:?}, not {expected:?}", node.index);
}

fn emitters() -> [Address; 2] {
    [11, 12].map(|sender| wallet(sender).address().create(0))
}

/// Low topics are common, and high topics are rare.
fn any_topic(rng: &mut StdRng) -> B256 {
    let bits = rng.random_range(1..6);
    B256::repeat_byte(rng.random_range(0..1 << bits))
}

/// Grows a random chain to `height`. Two nodes that get equal generators have equal chains.
async fn grow(node: &mut Node, rng: &mut StdRng, height: u64) {
    if node.commits.is_empty() {
        node.block([11, 12].map(|sender| invoke(sender, 0, TxKind::Create, EMITTER, 1)).into())
            .await;
    }
    while node.store.latest().0 < height {
        let (evm, mut transactions) = (node.evm.as_ref().unwrap().reader(), Vec::new());
        for sender in 11..11 + rng.random_range(0..4) {
            let nonce = evm.account(evm.head().number, wallet(sender).address()).unwrap().nonce;
            let recipients = [emitters()[0], emitters()[1], LOGGER, REVERTER, wallet(13).address()];
            let topics = [(); 3].map(|()| any_topic(rng)).concat();
            transactions.push(match rng.random_ratio(1, 10) {
                true => invoke(sender, nonce, TxKind::Create, CALLS_LOGGER, 1),
                false => invoke(
                    sender,
                    nonce,
                    (*recipients.choose(rng).unwrap()).into(),
                    topics.into(),
                    1,
                ),
            });
        }
        node.block(transactions).await;
    }
}

fn any_filter(rng: &mut StdRng, first: u64, last: u64) -> Value {
    let count = rng.random_range(0..3);
    let addresses: Vec<_> =
        [emitters()[0], emitters()[1], LOGGER].sample(rng, count).copied().collect();
    let mut topics = Vec::new();
    for _ in 0..rng.random_range(0..4) {
        topics.push((0..rng.random_range(0..3)).map(|_| any_topic(rng)).collect::<Vec<_>>());
    }
    let from = if rng.random() { first } else { rng.random_range(first..=last) };
    let to = if rng.random() { last } else { rng.random_range(from..=last) };
    json!({ "fromBlock": U64::from(from), "toBlock": U64::from(to), "address": addresses, "topics": topics })
}

fn number(value: &Value) -> u64 {
    serde_json::from_value::<U64>(value.clone()).unwrap().to()
}

/// Returns the receipts from block `first` on, which the node reads without the index.
async fn receipts(node: &Node, first: u64) -> Vec<Value> {
    let mut all = Vec::new();
    for block in first..=node.store.latest().0 {
        let receipts = node.call("eth_getBlockReceipts", json!([U64::from(block)])).await.unwrap();
        all.extend_from_slice(receipts.as_array().unwrap());
    }
    all
}

fn logs_in(receipt: &Value) -> &[Value] {
    receipt["logs"].as_array().unwrap()
}

/// Compares the responses to random filters with the logs of all receipts from block `first` on.
async fn check_filters(node: &Node, rng: &mut StdRng, first: u64) {
    let (receipts, mut found) = (receipts(node, first).await, 0);
    let allows = |any: &Value, value: &Value| {
        let any = any.as_array().unwrap();
        !value.is_null() && (any.is_empty() || any.contains(value))
    };
    for _ in 0..40 {
        let filter = any_filter(rng, first, node.store.latest().0);
        let blocks = number(&filter["fromBlock"])..=number(&filter["toBlock"]);
        let matching = receipts.iter().flat_map(logs_in).filter(|log| {
            let mut topics = filter["topics"].as_array().unwrap().iter().enumerate();
            blocks.contains(&number(&log["blockNumber"]))
                && allows(&filter["address"], &log["address"])
                && topics.all(|(position, any)| allows(any, &log["topics"][position]))
        });
        let expected: Vec<_> = matching.collect();
        assert_eq!(
            node.call("eth_getLogs", json!([filter])).await,
            Ok(json!(expected)),
            "{filter}"
        );
        found += usize::from(!expected.is_empty());
    }
    assert!(found >= 10, "only {found} filters match a log");
}

#[tokio::test]
async fn random_filters_find_the_same_logs_whatever_the_index_covers() {
    let (rng, dir) = (&mut StdRng::seed_from_u64(1), tempfile::tempdir().unwrap());
    let mut node = Node::start_evm().await;
    grow(&mut node, rng, 70).await;
    check_filters(&node, rng, 0).await;
    let indexer = start_indexer(&node, dir.path());
    wait_indexed(&node, 1).await;
    grow(&mut node, rng, BLOCKS).await;
    wait_indexed(&node, 1).await;
    check_filters(&node, rng, 0).await;
    assert!(node.metrics.index_size.get() > 0);
    drop(indexer);

    // This chain shares only its first 70 blocks with the one that the index was built from.
    let mut other = Node::start_evm().await;
    grow(&mut other, &mut StdRng::seed_from_u64(1), 70).await;
    grow(&mut other, rng, BLOCKS).await;
    let _indexer = start_indexer(&other, dir.path());
    wait_indexed(&other, 1).await;
    check_filters(&other, rng, 0).await;
    assert_eq!(other.metrics.index_rebuilds.get(), 0, "only the second group is replaced");
}

#[tokio::test]
async fn a_damaged_index_is_rebuilt_and_follows_pruning() {
    let (rng, dir) = (&mut StdRng::seed_from_u64(2), tempfile::tempdir().unwrap());
    let kept =
        StateOptions { history_blocks: 3, receipt_blocks: Some(65), ..StateOptions::default() };
    let mut node = Node::start_evm_keeping(kept).await;
    std::fs::create_dir(dir.path().join("index")).unwrap();
    std::fs::write(dir.path().join("index/version"), "damaged").unwrap();
    let _indexer = start_indexer(&node, dir.path());
    grow(&mut node, rng, 64).await;
    wait_indexed(&node, 1).await;
    assert_eq!(node.metrics.index_rebuilds.get(), 1);
    grow(&mut node, rng, BLOCKS - 1).await;
    node.evm.as_ref().unwrap().flush().await.unwrap();
    grow(&mut node, rng, BLOCKS).await;
    node.evm.as_ref().unwrap().flush().await.unwrap();
    wait_indexed(&node, 65).await;
    check_filters(&node, rng, 70).await;

    // The index still has these blocks, but must not hide that they are pruned.
    let from = |block| json!([{ "fromBlock": U64::from(block), "address": LOGGER }]);
    node.store.set_settled(Height(BLOCKS), Height(BLOCKS)).await.unwrap();
    while node.store.prune(Height(120)).await.unwrap() {}
    assert_eq!(node.call("eth_getLogs", from(80)).await.unwrap_err()["code"], 4444);
    let page = json!([wallet(11).address(), 0, 1_000]);
    let page = node.call_ops("ots_searchTransactionsAfter", page).await.unwrap();
    let oldest = page["txs"].as_array().unwrap().last().unwrap();
    assert!((120..130).contains(&number(&oldest["blockNumber"])), "{oldest}");
}

#[tokio::test]
async fn the_block_limit_counts_the_blocks_that_a_query_reads() {
    let dir = tempfile::tempdir().unwrap();
    let limits = RpcLimits { log_blocks: 3, ..RpcLimits::default() };
    let mut node = Node::start_evm_with(limits, RpcApis::default()).await;
    for nonce in 0..70 {
        node.block(vec![log(11, nonce, if nonce % 30 == 9 { 2 } else { 1 })]).await;
    }
    let filter = |topic| json!([{ "fromBlock": "0x1", "address": LOGGER, "topics": [B256::repeat_byte(topic)] }]);
    let rejection =
        async |topic| node.call("eth_getLogs", filter(topic)).await.unwrap_err()["message"].clone();
    assert_eq!(rejection(2).await, "query exceeds max block range 3, retry with the range 1-4");
    let nobody = json!([Address::ZERO, 0, 25]);
    let error = node.call_ops("ots_searchTransactionsBefore", nobody.clone()).await.unwrap_err();
    assert!(error["message"].as_str().unwrap().contains("evm.index is off"), "{error}");

    let _indexer = start_indexer(&node, dir.path());
    wait_indexed(&node, 1).await;
    let logs = node.call("eth_getLogs", filter(2)).await.unwrap();
    let blocks = logs.as_array().unwrap().iter().map(|log| number(&log["blockNumber"]));
    assert_eq!(blocks.collect::<Vec<_>>(), [10, 40, 70]);
    let installed = node.call("eth_newFilter", filter(2)).await.unwrap();
    assert_eq!(node.call("eth_getFilterLogs", json!([installed])).await, Ok(logs));
    assert_eq!(rejection(1).await, "query exceeds max block range 3, retry with the range 1-4");
    let empty = json!({ "txs": [], "receipts": [], "firstPage": true, "lastPage": true });
    assert_eq!(node.call_ops("ots_searchTransactionsBefore", nobody).await, Ok(empty));
}

/// Pages through the transactions of an address as Otterscan does. Returns the receipts, oldest
/// first.
async fn paged(node: &Node, address: Address, is_newest_first: bool) -> Vec<Value> {
    const SIZE: usize = 7;
    let (method, start, end) = match is_newest_first {
        true => ("ots_searchTransactionsBefore", "firstPage", "lastPage"),
        false => ("ots_searchTransactionsAfter", "lastPage", "firstPage"),
    };
    let (mut pages, mut block) = (Vec::new(), 0);
    loop {
        let page = node.call_ops(method, json!([address, block, SIZE])).await.unwrap();
        assert_eq!(page[start], block == 0);
        let (txs, receipts) =
            (page["txs"].as_array().unwrap(), page["receipts"].as_array().unwrap());
        assert!(
            txs.iter().map(|tx| &tx["hash"]).eq(receipts.iter().map(|it| &it["transactionHash"]))
        );
        pages.insert(if is_newest_first { pages.len() } else { 0 }, receipts.clone());
        let edge = if is_newest_first { txs.last() } else { txs.first() };
        block = number(&edge.unwrap()["blockNumber"]);
        let before_edge = txs.iter().filter(|tx| number(&tx["blockNumber"]) != block).count();
        assert!(before_edge < SIZE, "only the block that fills a page may overfill it");
        if page[end] == true {
            return pages.into_iter().flatten().rev().collect();
        }
        assert!(txs.len() >= SIZE);
    }
}

#[tokio::test]
async fn otterscan_pages_through_the_transactions_of_an_address() {
    let (rng, dir) = (&mut StdRng::seed_from_u64(3), tempfile::tempdir().unwrap());
    let mut node = Node::start_evm().await;
    grow(&mut node, rng, 80).await;
    let mut all = receipts(&node, 1).await;
    for receipt in &mut all {
        // The search shows the block's time in seconds instead.
        receipt["timestamp"] = json!(node.time + number(&receipt["blockNumber"]));
        let without_ms =
            |it: &mut Value| drop(it.as_object_mut().unwrap().remove("blockTimestampMs"));
        receipt["logs"].as_array_mut().unwrap().iter_mut().for_each(without_ms);
        without_ms(receipt);
    }
    let check = async || {
        for address in [wallet(13).address(), emitters()[0], LOGGER, REVERTER] {
            let is_it = |value: &Value| *value == json!(address);
            let involved = all.iter().filter(|receipt| {
                ["from", "to", "contractAddress"].iter().any(|field| is_it(&receipt[field]))
                    || logs_in(receipt).iter().any(|log| is_it(&log["address"]))
            });
            let expected: Vec<_> = involved.cloned().collect();
            assert_eq!(paged(&node, address, true).await, expected, "{address}");
            assert_eq!(paged(&node, address, false).await, expected, "{address}");
        }
    };
    check().await;
    let _indexer = start_indexer(&node, dir.path());
    wait_indexed(&node, 1).await;
    check().await;
    for size in [0, 1_001] {
        let rejected = node.call_ops("ots_searchTransactionsAfter", json!([LOGGER, 0, size])).await;
        assert_eq!(rejected.unwrap_err()["code"], -32602);
    }
}
