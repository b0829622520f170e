//! Forced transactions: consumed first and in order, and blocks that get it wrong.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U256};
use ande_consensus_api::{Application as _, StartHeight, Verdict};
use ande_execution::{
    Attributes,
    ForcedInput::{self, Skipped, Transaction},
    Payload,
};
use ande_primitives::{
    Block, Era, ForcedOutcome, ForcedTransaction, MAX_FORCED_PER_BATCH, Round, forced_accumulator,
};
use ande_store::EraStart;

use crate::fixture::{Admit as _, DEADLINE, GWEI, L2_CHAIN, Node, candidate, certify, wallet};

pub fn now() -> u64 {
    ande_util::clock::now_ms() / 1_000
}

/// Entries with these bytes, queued at `enqueued_at`.
pub fn queue(raws: &[Bytes], enqueued_at: u64) -> Vec<ForcedTransaction> {
    queue_of(raws.iter().map(|raw| (Address::repeat_byte(5), raw)), enqueued_at)
}

/// The same with who queued each.
pub fn queue_of<'a>(
    raws: impl IntoIterator<Item = (Address, &'a Bytes)>,
    enqueued_at: u64,
) -> Vec<ForcedTransaction> {
    let mut acc = B256::ZERO;
    (0u64..)
        .zip(raws)
        .map(|(index, (sender, raw))| {
            acc = forced_accumulator(acc, sender, index, 9, enqueued_at, raw);
            ForcedTransaction {
                index,
                sender,
                l1_block: 9,
                enqueued_at,
                deadline: enqueued_at + 3_600,
                acc,
                raw: raw.clone(),
            }
        })
        .collect()
}

/// As the reader does: stored, then shown.
pub async fn final_on(node: &Node, entries: &[ForcedTransaction]) {
    node.store.put_forced(entries).await.unwrap();
    let tail = node.store.forced_end().await.unwrap().up_to;
    node.l1.send_modify(|view| view.forced.tail = tail);
}

pub fn outcomes(block: &Block) -> Vec<ForcedOutcome> {
    Payload::of_block(block).forced_outcomes().unwrap()
}

pub async fn verdict_on(node: &Node, start: &StartHeight, block: Block) -> Verdict {
    node.chain.validate(start, &candidate(block, Round(0))).await
}

pub fn reason(verdict: Verdict) -> (bool, String) {
    match verdict {
        Verdict::Invalid(reason) => (true, reason),
        Verdict::Unknown(reason) => (false, reason),
        Verdict::Valid => panic!("the block was found valid"),
        Verdict::Damaged(reason) => panic!("the state is damaged: {reason}"),
    }
}

/// A block of `node` that consumes the first `count` entries as `inputs` say.
pub async fn built(
    node: &Node,
    count: usize,
    entries: &[ForcedTransaction],
    inputs: Vec<ForcedInput>,
) -> (StartHeight, Block) {
    let start = node.chain.start_height().await.unwrap();
    let tip = node.store.tip().await.unwrap();
    let parent_execution_hash =
        tip.map_or(node.executor.genesis().hash(), |tip| tip.block.header.execution_hash);
    let (start, mut block) = {
        let turn = ande_consensus_api::Turn { start: start.clone(), round: Round(7) };
        let block = node.chain.build(&turn, std::time::Instant::now() + DEADLINE).await.unwrap();
        (start, block)
    };
    block.header.skip = start.skip_base;
    block.header.proposer = start.proposer(Round(0));
    let attributes = Attributes {
        number: block.header.height.0,
        timestamp_ms: block.header.timestamp_ms,
        fee_recipient: block.header.proposer,
        parent_execution_hash,
        parent_consensus_hash: start.parent.hash,
    };
    let payload = node.executor.propose_forced(attributes, inputs, Vec::new()).await.unwrap();
    block.header.execution_hash = payload.hash();
    block.header.forced_up_to = count as u64;
    block.header.forced_acc = match count {
        0 => B256::ZERO,
        count => entries[count - 1].acc,
    };
    block.execution = payload.header;
    block.transactions = payload.transactions;
    (start, block)
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_transactions_come_first_in_queue_order_and_invalid_ones_are_skipped_with_a_reason()
{
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::evm_with_sets(dir_a.path()).await, Node::evm_with_sets(dir_b.path()).await);
    let cheap = |tx: &mut alloy::consensus::TxEip1559| {
        (tx.max_fee_per_gas, tx.max_priority_fee_per_gas) = (1, 0);
    };
    let raws = [
        wallet(1).tip(0, 1),
        Bytes::from_static(b"nonsense"),
        wallet(1).tip(0, 1),
        wallet(1).tip(2, 1),
        wallet(2).raw(|tx| tx.chain_id = L2_CHAIN + 1),
        wallet(200).tip(0, 1),
        wallet(2).raw(cheap),
        wallet(2).raw(|tx| tx.gas_limit = 30_000_001),
        wallet(2).raw(|tx| tx.gas_limit = 20_999),
        wallet(2)
            .raw(|tx| (tx.to, tx.value) = (TxKind::Call(wallet(200).address()), U256::from(7))),
    ];
    use ForcedOutcome::{
        FeeTooLow, GasLimit, Included, InsufficientFunds, Malformed, NonceTooHigh, NonceTooLow,
        Refused, WrongChain,
    };
    let expected = [
        Included,
        Malformed,
        NonceTooLow,
        NonceTooHigh,
        WrongChain,
        InsufficientFunds,
        FeeTooLow,
        GasLimit,
        Refused,
        Included,
    ];
    let entries = queue(&raws, now());
    for node in [&a, &b] {
        final_on(node, &entries).await;
    }
    // The pool knows one of them, its successor, and something dearer.
    for raw in [&raws[0], &wallet(1).tip(1, 1), &wallet(3).tip(0, 50)] {
        a.pool.admit(raw.clone()).await.unwrap();
    }
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(outcomes(&block), expected);
    let order = [raws[0].clone(), raws[9].clone(), wallet(3).tip(0, 50), wallet(1).tip(1, 1)];
    assert_eq!(block.transactions, order);
    assert_eq!((block.header.forced_up_to, block.header.forced_acc), (10, entries[9].acc));
    assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
    for node in [&a, &b] {
        node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
        assert_eq!(node.account(wallet(200).address()).1, U256::from(7));
        assert_eq!((node.metrics.forced_included.get(), node.metrics.forced_skipped.get()), (2, 8));
        assert_eq!(node.pool.status().pending, 0);
    }
    let next = a.decide().await.block;
    assert_eq!((next.header.forced_up_to, next.header.forced_acc), (10, entries[9].acc));
    assert!(outcomes(&next).is_empty() && next.transactions.is_empty());

    // Replayed without the queue: the block says it all.
    a.close().await;
    std::fs::remove_dir_all(dir_a.path().join("state")).unwrap();
    let a = Node::open_evm(dir_a.path()).await;
    assert_eq!(a.account(wallet(200).address()).1, U256::from(7));
    a.close().await;
}

#[tokio::test]
async fn without_execution_only_bytes_and_the_chain_are_looked_at() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::with_sets(dir_a.path()).await, Node::with_sets(dir_b.path()).await);
    let known = wallet(7).tip(0, 1);
    a.pool.admit(known.clone()).await.unwrap();
    let commit = a.decide().await;
    b.chain.commit(commit).await.unwrap();
    let raws = [
        wallet(7).tip(9, 1),
        wallet(7).tip(9, 1),
        known,
        Bytes::from_static(&[0xc0]),
        wallet(7).raw(|tx| tx.chain_id = 1),
        wallet(8).tip(0, 0),
    ];
    let entries = queue(&raws, now());
    for node in [&a, &b] {
        final_on(node, &entries).await;
    }
    a.pool.admit(raws[0].clone()).await.unwrap();
    a.pool.admit(wallet(9).tip(0, 1)).await.unwrap();
    let (start, block) = a.build(Round(0)).await;
    use ForcedOutcome::{AlreadyIncluded, Included, Malformed, WrongChain};
    let expected = [Included, AlreadyIncluded, AlreadyIncluded, Malformed, WrongChain, Included];
    assert_eq!(outcomes(&block), expected);
    assert_eq!(block.transactions, [raws[0].clone(), raws[5].clone(), wallet(9).tip(0, 1)]);
    assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
    // Another order of the forced ones, and another opinion of one.
    for (inputs, what) in [
        (vec![Transaction(raws[5].clone()), Transaction(raws[0].clone())], "does not begin"),
        (vec![Transaction(raws[0].clone()), Skipped(Malformed)], "extra_data"),
    ] {
        let (start, block) = built(&a, 2, &entries, inputs).await;
        let (invalid, reason) = reason(verdict_on(&b, &start, block).await);
        assert!(invalid && reason.contains(what), "{reason}");
    }
    for node in [&a, &b] {
        node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
    }
    assert!(a.decide().await.block.transactions.is_empty());
    a.close().await;
    let a = Node::open(dir_a.path()).await;
    a.decide().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_abstains_on_forced_transactions_that_it_has_not_read_yet() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::evm_with_sets(dir_a.path()).await, Node::evm_with_sets(dir_b.path()).await);
    let raws: Vec<Bytes> = (0..3).map(|who| wallet(who).tip(0, 1)).collect();
    let entries = queue(&raws, now());
    final_on(&a, &entries).await;
    final_on(&b, &entries[..2]).await;
    let (start, block) = a.build(Round(0)).await;
    let (invalid, text) = reason(verdict_on(&b, &start, block.clone()).await);
    assert!(!invalid && text.contains("forced transaction 2 is not final"), "{text}");
    // The others certified it: it is followed, also without the entry.
    let adopted = b.chain.adopt(&start, &candidate(block.clone(), Round(0))).await;
    assert_eq!(adopted, Verdict::Valid);
    b.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
    a.chain.commit(certify(block, Round(0))).await.unwrap();
    assert_eq!(a.store.tip().await.unwrap(), b.store.tip().await.unwrap());
    // Later the entry is known there too, and consumed already.
    final_on(&b, &entries[2..]).await;
    assert!(b.decide().await.block.transactions.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_due_entry_must_not_be_left_out() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::evm_with_sets(dir_a.path()).await, Node::evm_with_sets(dir_b.path()).await);
    let raws = [wallet(1).tip(0, 1), wallet(2).tip(0, 1)];
    // One is due since a second ago, the other has some minutes.
    let mut entries = queue(&raws[..1], now() - 1_801);
    let young = now() - 1_500;
    let acc = forced_accumulator(entries[0].acc, Address::repeat_byte(5), 1, 9, young, &raws[1]);
    let second = ForcedTransaction {
        index: 1,
        enqueued_at: young,
        deadline: young + 3_600,
        acc,
        raw: raws[1].clone(),
        ..entries[0].clone()
    };
    entries.push(second);
    let (start, without) = a.build(Round(0)).await;
    final_on(&a, &entries).await;
    let (_, with_first) = built(&a, 1, &entries, vec![Transaction(raws[0].clone())]).await;
    // Who does not know the entry cannot miss it.
    assert_eq!(verdict_on(&b, &start, without.clone()).await, Verdict::Valid);
    final_on(&b, &entries).await;
    let (invalid, text) = reason(verdict_on(&b, &start, without).await);
    assert!(!invalid && text.contains("forced transaction 0 is due and left out"), "{text}");
    assert_eq!(verdict_on(&b, &start, with_first.clone()).await, Verdict::Valid);
    for node in [&a, &b] {
        node.chain.commit(certify(with_first.clone(), Round(0))).await.unwrap();
    }
    assert_eq!(a.decide().await.block.transactions, raws[1..]);
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_with_another_queue_are_invalid() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::evm_with_sets(dir_a.path()).await, Node::evm_with_sets(dir_b.path()).await);
    let raws: Vec<Bytes> = (0..4).map(|who| wallet(who).tip(0, 1)).collect();
    let entries = queue(&raws, now());
    final_on(&b, &entries).await;
    let ok =
        |which: &[usize]| which.iter().map(|index| Transaction(raws[*index].clone())).collect();
    let stranger = wallet(9).tip(0, 1);
    let cases: [(&str, usize, Vec<ForcedInput>); 5] = [
        ("another order", 2, ok(&[1, 0])),
        ("one passed over", 2, ok(&[0, 2])),
        (
            "one that is not in the queue",
            2,
            vec![Transaction(raws[0].clone()), Transaction(stranger)],
        ),
        (
            "one skipped that can be executed",
            2,
            vec![Transaction(raws[0].clone()), Skipped(ForcedOutcome::NonceTooLow)],
        ),
        ("fewer than it says", 3, ok(&[0, 1])),
    ];
    for (what, count, inputs) in cases {
        let (start, block) = built(&a, count, &entries, inputs).await;
        let (invalid, text) = reason(verdict_on(&b, &start, block).await);
        assert!(invalid, "{what}: {text}");
    }
    let (start, good) = built(&a, 2, &entries, ok(&[0, 1])).await;
    let mut wrong = good.clone();
    wrong.header.forced_acc = entries[2].acc;
    let (invalid, text) = reason(verdict_on(&b, &start, wrong).await);
    assert!(invalid && text.contains("accumulator"), "{text}");
    let mut wrong = good.clone();
    let mut raws = wrong.transactions.to_vec();
    raws.swap(0, 1);
    wrong.transactions = raws.into();
    assert!(reason(verdict_on(&b, &start, wrong).await).0);
    let mut wrong = good.clone();
    wrong.header.forced_up_to = 0;
    assert!(reason(verdict_on(&b, &start, wrong).await).0);
    assert_eq!(verdict_on(&b, &start, good).await, Verdict::Valid);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_forced_queue_is_consumed_one_batch_limit_per_block() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let raws: Vec<Bytes> = (0..70).map(|nonce| wallet(1).tip(nonce, 1)).collect();
    // Due long ago, all of them.
    let entries = queue(&raws, now() - 3_000);
    final_on(&node, &entries).await;
    node.pool.admit(wallet(2).tip(0, 1)).await.unwrap();
    let mut served = Vec::new();
    for expected in [MAX_FORCED_PER_BATCH, 2 * MAX_FORCED_PER_BATCH, 70] {
        let (start, block) = node.build(Round(0)).await;
        assert_eq!(verdict_on(&node, &start, block.clone()).await, Verdict::Valid);
        node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
        assert_eq!(block.header.forced_up_to, expected);
        served.extend(block.transactions.iter().cloned());
    }
    assert_eq!(served.len(), 71);
    served.retain(|raw| *raw != wallet(2).tip(0, 1));
    assert_eq!(served, raws);
    // Two that ask for most of a block's gas go into two blocks.
    let raws = [0, 1].map(|nonce| {
        wallet(4).raw(|tx| {
            (tx.nonce, tx.gas_limit) = (nonce, 29_000_000);
            tx.max_fee_per_gas = 100 * GWEI;
        })
    });
    let mut acc = entries[69].acc;
    let more = (70u64..).zip(&raws).map(|(index, raw)| {
        let last = entries[69].clone();
        acc = forced_accumulator(acc, last.sender, index, 9, last.enqueued_at, raw);
        ForcedTransaction { index, acc, raw: raw.clone(), ..last }
    });
    final_on(&node, &more.collect::<Vec<_>>()).await;
    for (raw, up_to) in raws.iter().zip(71..) {
        let (start, block) = node.build(Round(0)).await;
        assert_eq!(verdict_on(&node, &start, block.clone()).await, Verdict::Valid);
        assert_eq!(
            (&block.transactions[..], block.header.forced_up_to),
            (std::slice::from_ref(raw), up_to)
        );
        node.chain.commit(certify(block, Round(0))).await.unwrap();
    }
}

#[tokio::test]
async fn a_forced_transaction_starts_a_height() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    let parent = node.chain.start_height().await.unwrap().parent;
    let work = node.chain.work(&parent);
    tokio::pin!(work);
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut work).await.is_err());
    let raw = wallet(7).tip(0, 1);
    final_on(&node, &queue(std::slice::from_ref(&raw), now())).await;
    tokio::time::timeout(DEADLINE, work).await.unwrap();
    assert_eq!(node.decide().await.block.transactions, [raw]);
}

/// Whoever queued it paid for bytes, not for a block.
#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_nobody_can_pay_for_takes_no_room_from_others() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let raw = wallet(200).raw(|tx| tx.gas_limit = 30_000_000);
    final_on(&node, &queue(&[raw], now())).await;
    let paid = wallet(1).tip(0, 1);
    node.pool.admit(paid.clone()).await.unwrap();
    let block = node.decide().await.block;
    assert_eq!(outcomes(&block), [ForcedOutcome::InsufficientFunds]);
    assert_eq!(block.transactions, [paid]);
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_transactions_beyond_the_quick_gas_limit_are_optional() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (Node::evm_with_sets(dir_a.path()).await, Node::evm_with_sets(dir_b.path()).await);
    // The code INVALID uses all of its gas.
    let burn = |tx: &mut alloy::consensus::TxEip1559| {
        (tx.to, tx.input, tx.gas_limit) =
            (alloy_primitives::TxKind::Create, vec![0xfe].into(), 8_000_000);
    };
    let raws = [0, 1, 2].map(|who| wallet(who).raw(burn));
    let due = queue(&raws, now() - 3_000);
    final_on(&a, &due).await;
    final_on(&b, &due).await;
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(block.header.forced_up_to, 2);
    assert_eq!(verdict_on(&b, &start, block).await, Verdict::Valid);
    // As proposers of the first release do.
    let (start, all) = built(&a, 3, &due, raws.map(ForcedInput::Transaction).into()).await;
    assert_eq!(verdict_on(&b, &start, all).await, Verdict::Valid);
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_built_before_the_entries_of_an_escape_batch_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    let start = node.chain.start_height().await.unwrap();
    let escape = EraStart { era: Era(1), first: start.height, forced_up_to: 1, l1_block: 9 };
    node.store.put_eras(&[escape]).await.unwrap();
    let turn = ande_consensus_api::Turn { start, round: Round(0) };
    let refused = node.chain.build(&turn, std::time::Instant::now() + DEADLINE).await.unwrap_err();
    assert!(refused.to_string().contains("not read from L1 yet"), "{refused}");
}
