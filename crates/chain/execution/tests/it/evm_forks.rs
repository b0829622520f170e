//! Forks by time: what the genesis may say, and what each changes for blocks and questions.

use std::{sync::Arc, time::Duration};

use alloy_consensus::TxEip1559;
use alloy_eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;
use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_rpc_types_eth::TransactionRequest;
use ande_execution::{
    CallRequest, EvmGenesis, ExecutionError, Executor as _, NoSenders, PayloadStatus,
};
use ande_primitives::forks::Fork;

use crate::{
    common::*,
    engine_api_common::{
        COUNTER,
        fork_workload::{P256_SIGNED, P256_VERIFY},
        genesis_with_forks,
    },
};

/// Blocks are two seconds apart: the first is of Cancun, the second of Prague, the third of Osaka.
const FORKS: [(&str, u64); 2] = [("prague", 4), ("osaka", 5)];

fn forked(forks: &[(&str, u64)]) -> EvmGenesis {
    EvmGenesis::from_json(&genesis_with_forks(forks)).unwrap()
}

fn question(at: u64, to: Address, input: impl Into<Bytes>) -> CallRequest {
    let tx = TransactionRequest::default().to(to).input(input.into().into());
    CallRequest { tx, at, ..CallRequest::default() }
}

#[test]
fn times_leave_block_0_as_it_is_and_wrong_ones_are_named() {
    assert_eq!(forked(&FORKS).hash(), forked(&[]).hash());
    assert!(forked(&[("prague", 0), ("osaka", 0), ("bpo1", 0)]).header().requests_hash.is_some());
    for (forks, words) in [
        (&[("prague", 5), ("osaka", 4)][..], "config.osakaTime needs config.pragueTime"),
        (&[("prague", 5), ("bpo1", 6)], "config.bpo1Time needs config.osakaTime"),
        (&[("prague", 1_800_000_000_000)], "write seconds: 1800000000"),
        (&[("prague", 0), ("osaka", 0), ("amsterdam", 0)], "amsterdamTime: this version does not"),
    ] {
        let error = EvmGenesis::from_json(&genesis_with_forks(forks)).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_rule_begins_with_its_block() {
    let node = Node::with(forked(&FORKS));
    let (to, data) = (Address::repeat_byte(7), Bytes::from(vec![1; 1_000]));
    let with = |gas_limit| TxEip1559 { to: to.into(), input: data.clone(), gas_limit, ..tx(0) };
    let given = [
        wallet(1).raw(set_code(0, to, vec![wallet(50).authorize(CHAIN_ID, 0, COUNTER)])),
        wallet(2).raw(with(60_999)),
        wallet(3).raw(with(MAX_TX_GAS_LIMIT_OSAKA + 1)),
    ];
    for (at, taken) in (1..).zip([[false, true, true], [true, false, true], [true, false, false]]) {
        let built = node.build(given.to_vec()).await;
        assert_eq!(given.each_ref().map(|raw| built.transactions.contains(raw)), taken, "{at}");
        node.grow(Vec::new()).await;
        let gas = node.reader().estimate_gas(question(at, to, data.clone())).unwrap();
        assert_eq!(gas >= 61_000, at >= 2, "{gas}");
        let verified = node.reader().call(question(at, P256_VERIFY, P256_SIGNED)).unwrap();
        assert_eq!(verified.last(), (at == 3).then_some(&1));
    }
    let probe = node.deploy(0, probe_code()).await;
    let fill = fillCall { from: U256::ZERO, count: U256::from(900), value: U256::ONE };
    let large = question(4, probe, alloy_sol_types::SolCall::abi_encode(&fill));
    assert!(node.reader().call(large.clone()).is_ok(), "a question has no cap");
    let error = node.reader().estimate_gas(large).unwrap_err();
    assert_eq!(error.to_string(), "gas required exceeds allowance (16777216)");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pending_call_finds_the_head_in_the_history_contract() {
    let node = Node::with(forked(&[("prague", 0)]));
    node.grow(Vec::new()).await;
    let asked = question(1, alloy_eips::eip2935::HISTORY_STORAGE_ADDRESS, B256::with_last_byte(1));
    let hash = node.reader().call(CallRequest { pending: true, ..asked }).unwrap();
    assert_eq!(hash[..], node.reader().head().hash[..]);
}

/// An authorization is cheaper for an account that exists.
#[tokio::test(flavor = "multi_thread")]
async fn an_account_that_got_nothing_does_not_exist_in_a_trace() {
    let (node, fresh) = (Node::with(forked(&[("prague", 0)])), wallet(50));
    let delegate =
        set_code(1, Address::repeat_byte(7), vec![fresh.authorize(CHAIN_ID, 0, COUNTER)]);
    let block =
        node.grow(vec![wallet(1).transfer(0, fresh.address, 0), wallet(1).raw(delegate)]).await;
    let header = block.decode_header().unwrap();
    for only in [None, Some(1)] {
        let traces =
            node.reader().trace_block(&header, &block.transactions, only, &Default::default());
        let last = serde_json::to_value(traces.unwrap().pop()).unwrap();
        assert_eq!(last["result"]["gas"], header.gas_used - 21_000);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn delegations_and_requests_are_there_after_a_restart() {
    let genesis = forked(&[("prague", 0)]);
    let (node, account) = (Node::with(genesis.clone()), wallet(50));
    let delegate = set_code(0, account.address, vec![account.authorize(CHAIN_ID, 0, COUNTER)]);
    let request = TxEip1559 {
        to: alloy_eips::eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS.into(),
        input: vec![1; 56].into(),
        value: U256::ONE,
        gas_limit: 300_000,
        ..tx(0)
    };
    node.grow(vec![wallet(1).raw(delegate), wallet(2).raw(request)]).await;
    let receipts = node.receipts(1);
    assert_eq!(receipts.requests.len(), 1);
    let Node { dir, executor } = node;
    executor.flush().await.unwrap();
    drop(executor);

    let node = Node { executor: open(dir.path(), genesis, Arc::new(NoSenders)), dir };
    assert_eq!(node.receipts(1), receipts);
    node.grow(vec![wallet(1).call(1, account.address, &valueCall {})]).await;
    let counted = node.reader().storage(2, account.address, U256::ZERO).unwrap();
    assert_eq!(counted, B256::with_last_byte(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_system_contract_that_cannot_be_read_says_nothing_against_a_block() {
    let genesis = forked(&[("prague", 0)]);
    let node = Node::with(genesis.clone());
    let block = node.build(Vec::new()).await;
    let Node { dir, executor } = node;
    executor.flush().await.unwrap();
    drop(executor);
    {
        let database = fjall::Database::builder(dir.path()).open().unwrap();
        let codes = database.keyspace("code", Default::default).unwrap();
        let hash = keccak256(&alloy_eips::eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_CODE);
        assert!(codes.contains_key(hash.as_slice()).unwrap());
        codes.insert(hash.as_slice(), b"damaged".as_slice()).unwrap();
    }

    let node = Node { executor: open(dir.path(), genesis, Arc::new(NoSenders)), dir };
    let judged = node.executor.validate(&node.attributes().await, &block).await;
    std::assert_matches!(judged, Err(ExecutionError::State(_)));
}

#[tokio::test(flavor = "multi_thread")]
async fn simulated_blocks_call_the_system_contracts_that_a_chain_has() {
    use alloy_eips::{eip2935::HISTORY_STORAGE_ADDRESS, eip4788::BEACON_ROOTS_ADDRESS};
    let elsewhere = Address::repeat_byte(9).to_string();
    let genesis = genesis_with_forks(&[("prague", 1)]);
    let genesis = genesis.replace(&HISTORY_STORAGE_ADDRESS.to_string(), &elsewhere);
    let node = Node::with(EvmGenesis::from_json(&genesis).unwrap());
    let blocks = [10, 20].map(|time| {
        let call =
            serde_json::json!({ "to": BEACON_ROOTS_ADDRESS, "input": B256::with_last_byte(time) });
        serde_json::json!({ "blockOverrides": { "time": U256::from(time) }, "calls": [call] })
    });
    let payload = serde_json::from_value(serde_json::json!({ "blockStateCalls": blocks })).unwrap();
    let simulated = node.reader().simulate(0, payload, Duration::ZERO, 0, u32::MAX).unwrap();
    assert_eq!(simulated.iter().map(|it| it.calls[0].status).collect::<Vec<_>>(), [true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn simulated_blocks_of_a_fast_chain_are_a_second_apart() {
    let payload = serde_json::json!({ "blockStateCalls": [{}, {}] });
    let (payload, block_time) =
        (serde_json::from_value(payload).unwrap(), Duration::from_millis(250));
    let node = Node::with(forked(&[]));
    let blocks = node.reader().simulate(0, payload, block_time, 0, u32::MAX).unwrap();
    assert_eq!(blocks[1].header.timestamp, blocks[0].header.timestamp + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_of_other_rules_are_not_taken() {
    let osaka = [("prague", 1), ("osaka", 1)];
    let block = Node::with(forked(&osaka)).build(Vec::new()).await;
    let status = Node::with(forked(&[])).validate(&block).await;
    assert!(matches!(&status, PayloadStatus::Invalid(why) if why.contains("pragueTime")));
    let other = with_header(&block, |header| header.requests_hash = Some(B256::ZERO));
    let status = Node::with(forked(&osaka)).validate(&other).await;
    assert!(matches!(&status, PayloadStatus::Invalid(why) if why.contains("requests_hash")));

    let later = Node::with(forked(&[osaka[0], osaka[1], ("amsterdam", 2)]));
    let status = later.validate(&block).await;
    assert!(matches!(&status, PayloadStatus::Syncing(why) if why.contains("amsterdam")));
    assert!(later.executor.propose(later.attributes().await, Vec::new()).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn other_programs_are_told_the_rules_and_what_they_lack() {
    let genesis = forked(&[FORKS[0], FORKS[1], ("bpo1", 6)]);
    let node = Node::with(genesis.clone());
    let first = node.reader().config();
    let (next, last) = (first.next.unwrap(), first.last.unwrap());
    let told = [&first.current, &next, &last]
        .map(|it| (it.activation_time, it.precompiles.len(), it.system_contracts.len()));
    assert_eq!(told, [(0, 10, 1), (4, 17, 5), (6, 18, 5)]);
    let id = crc32fast::hash(&[genesis.hash().as_slice(), &4_u64.to_be_bytes()].concat());
    assert_eq!(next.fork_id[..], id.to_be_bytes());
    for _ in 0..3 {
        node.grow(Vec::new()).await;
    }
    let then = node.reader().config();
    assert_eq!((then.current, then.next, then.last), (last, None, None));
    assert_eq!(node.reader().missing_for_clients(Fork::Osaka), [""; 0]);
    assert_eq!(Node::new().reader().missing_for_clients(Fork::Osaka).len(), 6);
}
