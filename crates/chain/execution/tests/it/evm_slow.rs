//! Blocks whose transactions would keep a core busy for minutes.

use std::{sync::Arc, time::Duration};

use alloy_consensus::TxEip1559;
use alloy_primitives::{Address, B256, Bytes, TxKind, hex, keccak256};
use ande_execution::{
    EvmGenesis, Executor as _, Listed, Payload, PayloadStatus, SenderSource, TimeLimit,
};
use ande_primitives::Transactions;
use tokio::sync::Notify;

use crate::common::*;

const LIMIT: Duration = Duration::from_secs(60);

fn with_much_gas() -> EvmGenesis {
    let text = genesis_json().replace(&format!("{GAS_LIMIT:#x}"), "0x10000000000");
    EvmGenesis::from_json(&text).unwrap()
}

/// Each jumps back to its beginning until its gas is gone.
fn loops() -> Vec<Bytes> {
    let (wallet, input) = (wallet(0), Bytes::from(hex!("5b5f56")));
    let one = |nonce| TxEip1559 {
        gas_limit: 1 << 26,
        to: TxKind::Create,
        input: input.clone(),
        ..tx(nonce)
    };
    (0..2_000).map(|nonce| wallet.raw(one(nonce))).collect()
}

#[tokio::test]
async fn a_proposer_begins_no_transaction_when_its_time_is_up() {
    let [proposer, node] = [(); 2].map(|()| Node::with(with_much_gas()));
    let (all, attributes) = (loops(), proposer.attributes().await);
    let time = Duration::from_millis(100).into();
    let building =
        proposer.executor.propose_within(time, attributes, Vec::new(), all.clone().into(), None);
    let built = tokio::time::timeout(LIMIT, building).await.expect("it goes on").unwrap();
    let count = built.transactions.len();
    assert!((1..all.len()).contains(&count) && built.transactions[..] == all[..count], "{count}");
    assert_eq!(node.validate(&built).await, PayloadStatus::Valid);
}

#[tokio::test]
async fn only_reserved_transactions_start_after_the_time_and_only_during_the_reserve() {
    let [proposer, node] = [(); 2].map(|()| Node::with(with_much_gas()));
    let create = TxEip1559 { gas_limit: 100_000, ..tx(0) };
    let all: Vec<Bytes> = (0..3).map(|who| wallet(who).raw(create.clone())).collect();
    for (reserve, expected) in [(Duration::MAX, &[0, 2][..]), (Duration::ZERO, &[0])] {
        let reserved = [keccak256(&all[2])].into_iter().collect();
        let limit = TimeLimit { time: Duration::ZERO, reserve, reserved, listed: None };
        let (attributes, all) = (proposer.attributes().await, Transactions::from(all.clone()));
        let building =
            proposer.executor.propose_within(limit, attributes, Vec::new(), all.clone(), None);
        let built = building.await.unwrap();
        assert!(built.transactions.iter().eq(expected.iter().map(|index| &all[*index])));
        assert_eq!(node.validate(&built).await, PayloadStatus::Valid);
    }
}

#[tokio::test]
async fn a_listed_transaction_starts_after_the_time_and_leaves_the_reserve_whole() {
    let proposer = Node::with(with_much_gas());
    let slow =
        TxEip1559 { gas_limit: 1 << 27, to: TxKind::Create, input: hex!("5b5f56").into(), ..tx(0) };
    let quick = |who| wallet(who).raw(TxEip1559 { gas_limit: 100_000, ..tx(0) });
    let all = vec![quick(0), quick(1), wallet(2).raw(slow), quick(3), quick(4)];
    let hashes = |indices: &[usize]| indices.iter().map(|index| keccak256(&all[*index])).collect();
    let listed =
        Listed { hashes: hashes(&[2, 3]), gas: 1 << 20, bytes: 1 << 20, max_bytes: 1 << 20 };
    let (reserve, reserved) = (Duration::from_millis(100), hashes(&[4]));
    let limit = TimeLimit { time: Duration::ZERO, reserve, reserved, listed: Some(listed) };
    let attributes = proposer.attributes().await;
    let building =
        proposer.executor.propose_within(limit, attributes, Vec::new(), all.clone().into(), None);
    // The slow transaction uses up the quota, so the second listed one is an ordinary one.
    assert!(building.await.unwrap().transactions.iter().eq([0, 2, 4].map(|index| &all[index])));
}

#[tokio::test]
async fn logs_do_not_crowd_out_reserved_transactions() {
    let [proposer, node] = [(); 2].map(|()| Node::with(with_much_gas()));
    // PUSH0 PUSH0 LOG0, until less than 30,000 gas is left: 3.3 MiB of logs.
    let code = [&[0x5b][..], &hex!("5f5fa0").repeat(20), &hex!("620075305a115f5700")].concat();
    let logger = |nonce| TxEip1559 {
        gas_limit: 1 << 24,
        to: TxKind::Create,
        input: code.clone().into(),
        ..tx(nonce)
    };
    let transfer = wallet(1).transfer(0, Address::repeat_byte(3), 1);
    let all: Vec<_> =
        (0..4).map(|it| wallet(0).raw(logger(it))).chain([transfer.clone()]).collect();
    for is_reserved in [false, true] {
        let reserved = is_reserved.then(|| keccak256(&transfer)).into_iter().collect();
        let limit =
            TimeLimit { time: Duration::MAX, reserve: Duration::MAX, reserved, listed: None };
        let (attributes, all) = (proposer.attributes().await, Transactions::from(all.clone()));
        let building = proposer.executor.propose_within(limit, attributes, Vec::new(), all, None);
        let built = building.await.unwrap();
        assert_eq!(built.transactions.contains(&transfer), is_reserved);
        assert_eq!(node.validate(&built).await, PayloadStatus::Valid);
    }
}

#[tokio::test]
async fn a_high_gas_limit_alone_does_not_begin_the_reserve() {
    let proposer = Node::with(with_much_gas());
    let sign = |(who, gas_limit)| wallet(who).raw(TxEip1559 { gas_limit, ..tx(0) });
    let all = [(0, 100_000), (1, 1 << 26), (2, 100_000)].map(sign).to_vec();
    let reserved = [keccak256(&all[2])].into_iter().collect();
    let limit = TimeLimit { time: Duration::MAX, reserve: Duration::MAX, reserved, listed: None };
    let attributes = proposer.attributes().await;
    let building =
        proposer.executor.propose_within(limit, attributes, Vec::new(), all.clone().into(), None);
    assert_eq!(building.await.unwrap().transactions[..], all[..]);
}

/// Tells that a block is about to be executed.
#[derive(Default)]
struct Begun(Notify);

impl SenderSource for Begun {
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>> {
        if !hashes.is_empty() {
            self.0.notify_one();
        }
        vec![Some(wallet(0).address); hashes.len()]
    }
}

#[tokio::test]
async fn a_validator_gives_a_block_up_when_another_is_decided() {
    let (dir, begun) = (tempfile::tempdir().unwrap(), Arc::new(Begun::default()));
    let executor = open(dir.path(), with_much_gas(), begun.clone());
    let attributes = after(&executor.head().await);
    let empty = executor.propose(attributes, Vec::new()).await.unwrap();
    let transactions = Transactions::from(loops());
    let slow = with_header(&empty, |header| header.transactions_root = transactions.root());
    let slow = Payload { transactions, ..slow };
    let decide = async {
        begun.0.notified().await;
        executor.commit(empty.hash()).await.unwrap();
    };
    let both = async { tokio::join!(executor.validate(&attributes, &slow), decide) };
    let (status, ()) = tokio::time::timeout(LIMIT, both).await.expect("it goes on");
    std::assert_matches!(status, Ok(PayloadStatus::Syncing(_)));
}
