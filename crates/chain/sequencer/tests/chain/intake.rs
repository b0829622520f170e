//! The work that clients and peers can cause is bounded, and blocks do not wait for it.

use std::{
    sync::{Arc, Barrier, mpsc},
    task::{Context, Wake, Waker},
};

use alloy::{
    consensus::{SignableTransaction as _, TxEip7702, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
};
use alloy_primitives::{Bytes, Signature, U256, keccak256};
use ande_consensus_api::{Application as _, SubmitError, Verdict};
use ande_primitives::{ForcedOutcome, Round, forks::Fork};
use futures::FutureExt as _;
use tempfile::TempDir;

use crate::{
    fixture::{Admit as _, DEADLINE, GWEI, L2_CHAIN, Node, certify, courier, wallet},
    forced::{final_on, now, outcomes, queue, verdict_on},
};

const UNFUNDED: u8 = 200;

async fn bridged() -> (Node, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    (Node::bridged(dir.path(), |evm| Arc::new(evm)).await.with_fork(Fork::Prague), dir)
}

/// An unsigned transaction with `count` copies of an authorization, and enough gas for them.
fn delegating(count: usize) -> TxEip7702 {
    TxEip7702 {
        chain_id: L2_CHAIN,
        gas_limit: 21_000 + 25_000 * count as u64,
        max_fee_per_gas: 100 * GWEI,
        authorization_list: vec![wallet(201).authorization(); count],
        ..Default::default()
    }
}

/// Each transaction breaks a cheap rule and one that only a signature recovery reveals. The error shows which was
/// checked first.
#[tokio::test(flavor = "multi_thread")]
async fn cheap_checks_come_before_the_sender_and_the_balance_before_authorizations() {
    let (node, _dir) = bridged().await;
    let rejection = async |raw| node.pool.admit(raw).await.unwrap_err().to_string();
    let of_courier = |count| {
        let mut tx = delegating(count);
        tx.authorization_list[0] = courier().authorization();
        tx
    };
    let without_sender = |tx: TxEip7702| {
        let signed = tx.into_signed(Signature::new(U256::ZERO, U256::ONE, false));
        Bytes::from(TxEnvelope::from(signed).encoded_2718())
    };
    let with_gas = |gas_limit| TxEip7702 { gas_limit, ..of_courier(1) };
    for (raw, expected) in [
        (without_sender(of_courier(65)), "too many authorizations: 65, limit 64"),
        (without_sender(with_gas((1 << 24) + 1)), "transaction gas limit too high"),
        (without_sender(with_gas(30_000_001)), "exceeds block gas limit"),
        (without_sender(with_gas(21_000)), "intrinsic gas too low"),
        (without_sender(of_courier(64)), "invalid sender"),
        (wallet(UNFUNDED).sign(of_courier(64)), "insufficient funds"),
        (wallet(1).sign(TxEip7702 { max_fee_per_gas: 0, ..of_courier(64) }), "block base fee"),
        (wallet(1).sign(of_courier(64)), "may sign only deposit transactions"),
    ] {
        let rejection = rejection(raw).await;
        assert!(rejection.contains(expected), "expected `{expected}`, got `{rejection}`");
    }
    node.pool.admit(wallet(1).sign(delegating(64))).await.unwrap();
    let replacement = rejection(wallet(1).sign(of_courier(64))).await;
    assert!(replacement.contains("replacement transaction underpriced"), "{replacement}");
}

/// Otherwise a block with this transaction would be valid only on the nodes that had rejected it before.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_whose_authorizations_were_not_checked_is_not_cached() {
    use ande_execution::SenderSource as _;
    let (node, _dir) = bridged().await;
    let raw = wallet(UNFUNDED).delegate(&courier(), L2_CHAIN);
    node.pool.admit(raw.clone()).await.unwrap_err();
    assert_eq!(node.senders.senders(&[keccak256(&raw)]), [None]);
}

#[tokio::test(flavor = "multi_thread")]
async fn mempool_policy_applies_neither_to_forced_transactions_nor_to_blocks() {
    let [(a, _a), (b, _b), (c, _c)] = [bridged().await, bridged().await, bridged().await];
    for raw in [wallet(1).sign(delegating(65)), wallet(2).raw(|tx| tx.gas_limit = 20_000_000)] {
        assert!(matches!(b.pool.admit(raw).await, Err(SubmitError::Rejected(_))));
    }
    let raw = wallet(1).sign(TxEip7702 { gas_limit: 20_000_000, ..delegating(65) });
    let entries = queue(std::slice::from_ref(&raw), now());
    final_on(&a, &entries).await;
    final_on(&b, &entries).await;
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(outcomes(&block), [ForcedOutcome::Included]);
    assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
    c.chain.commit(certify(block, Round(0))).await.unwrap();
    assert_eq!(c.pool.admit(raw.clone()).await, Ok((keccak256(&raw), false)), "already included");
}

/// A waker that blocks the thread that calls it until the test releases it.
struct Stall {
    stalled: mpsc::Sender<()>,
    release: Arc<Barrier>,
}

impl Wake for Stall {
    fn wake(self: Arc<Self>) {
        self.stalled.send(()).unwrap();
        self.release.wait();
    }
}

/// Stalls every recovery thread of the node and fills their queue. Waiting on the barrier releases the threads.
fn fill_intake_queue(node: &Node) -> Arc<Barrier> {
    let threads = rayon::current_num_threads();
    let (release, (stalled, has_stalled)) = (Arc::new(Barrier::new(threads + 1)), mpsc::channel());
    let stall = Waker::from(Arc::new(Stall { stalled, release: release.clone() }));
    let take = |count| {
        let junk = vec![Bytes::from_static(&[2]); count];
        Box::pin(tokio::task::unconstrained(node.pool.take(junk)))
    };
    let mut running = threads;
    while running > 0 {
        // A recovery thread calls the waker when it delivers the result, unless the result is there at once.
        let mut request = take(1);
        if request.poll_unpin(&mut Context::from_waker(&stall)).is_pending() {
            has_stalled.recv_timeout(DEADLINE).unwrap();
            running -= 1;
        }
    }
    assert!(take(1 << 14).now_or_never().is_none());
    release
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_with_forced_transactions_go_on_while_the_intake_queue_is_full() {
    let [(a, _a), (b, _b)] = [bridged().await, bridged().await];
    let releases = [&a, &b].map(fill_intake_queue);
    let raws = [wallet(1).tip(0, 1), wallet(2).sign(delegating(3)), wallet(1).tip(1, 1)];
    for entry in queue(&raws, now()) {
        for node in [&a, &b] {
            final_on(node, std::slice::from_ref(&entry)).await;
        }
        let (start, block) = a.build(Round(0)).await;
        assert_eq!(block.transactions, [entry.raw]);
        assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
        for node in [&a, &b] {
            node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
        }
    }
    for (node, release) in [&a, &b].into_iter().zip(releases) {
        let busy = SubmitError::Unavailable("too many transactions at the same time".into());
        assert_eq!(node.pool.admit(wallet(3).tip(0, 1)).await, Err(busy), "the queue was full");
        release.wait();
    }
}
