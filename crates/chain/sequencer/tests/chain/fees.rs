//! Fees in building and voting: the order beside a closing call, and which reports get a vote.

use alloy_primitives::{Address, TxKind, U256, aliases::U96};
use ande_consensus_api::{Application as _, Verdict};
use ande_execution::{FeeReport, Payload};
use ande_primitives::{
    Block, Round,
    fees::{FUND, Refund, Report},
};
use ande_sequencer::NextReports;
use futures::FutureExt as _;
use tempfile::TempDir;

use crate::{
    fixture::{Admit as _, GWEI, Node, TIPS, candidate, certify, key, wallet},
    forced::{final_on, now, queue_of, reason, verdict_on},
    locked::{assert_needs_polka, verdict_after_polka},
};

async fn node() -> (Node, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    (Node::with_fees(dir.path()).await, dir)
}

fn report(amount: u64) -> Report {
    let refunds = vec![Refund { to: key().address(), amount: U96::from(amount) }];
    Report { firstBlock: 32, nextBlock: 64, refunds, ..Report::default() }
}

fn confirm(node: &Node, report: Report, payee: Address) {
    let (known, confirmed) =
        (vec![report.clone()], Some(FeeReport { report, payee, pay_to: TIPS }));
    node.reports.send_replace(NextReports { known, confirmed });
}

fn report_in(block: &Block) -> Option<Report> {
    Some(Payload::of_block(block).closing_call()?.settlement?.report)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_has_forced_transactions_then_those_by_tip_then_the_closing_call() {
    let ((a, _a), (b, _b)) = (node().await, node().await);
    let free = wallet(3).tip(0, 0);
    let rejection = a.pool.admit(free.clone()).await.unwrap_err().to_string();
    assert!(rejection.contains("minimum needed 10000000"), "{rejection}");
    let entries = queue_of([(Address::repeat_byte(7), &free)], now());
    final_on(&a, &entries).await;
    final_on(&b, &entries).await;
    let (low, high) = (wallet(1).tip(0, 1), wallet(2).tip(0, 2));
    for raw in [&low, &high] {
        a.pool.admit(raw.clone()).await.unwrap();
    }
    let (start, block) = a.build(Round(0)).await;
    assert_eq!((&block.transactions[..3], block.transactions.len()), (&[free, high, low][..], 4));
    assert_eq!(verdict_on(&b, &start, block.clone()).await, Verdict::Valid);
    b.chain.commit(certify(block, Round(0))).await.unwrap();
    assert_eq!(
        b.account(FUND).1,
        U256::from(21_000 * 3 * GWEI),
        "the first closing call keeps all"
    );
    b.pool.admit(wallet(1).tip(1, 1)).await.unwrap();
    b.decide().await;
    // Within one second the first block's gas raises the floor a little.
    let tips = b.account(TIPS).1.to::<u128>() / 21_000;
    assert!((989_999_000..=990_000_000).contains(&tips), "{tips}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_votes_only_for_a_report_that_it_has_read_or_that_has_a_polka() {
    let ((a, _a), (b, _b)) = (node().await, node().await);
    confirm(&a, report(9), key().address());
    let (start, block) = a.build(Round(0)).await;
    assert_eq!(report_in(&block), Some(report(9)));
    // The range is not final for the validator, or the proposer has forged a refund.
    for known in [vec![], vec![report(1)]] {
        b.reports.send_replace(NextReports { known, confirmed: None });
        assert_needs_polka(&b, &start, block.clone(), "report for L1 blocks 32 to 63").await;
    }
    assert_eq!(b.chain.adopt(&start, &candidate(block.clone(), Round(0))).await, Verdict::Valid);
    confirm(&b, report(9), Address::ZERO);
    assert_eq!(verdict_on(&b, &start, block).await, Verdict::Valid);

    let (thief, _dir) = node().await;
    confirm(&thief, report(9), TIPS);
    let (start, block) = thief.build(Round(0)).await;
    let new = verdict_on(&b, &start, block.clone()).await;
    for verdict in [new, verdict_after_polka(&b, &start, block).await] {
        let (is_invalid, reason) = reason(verdict);
        assert!(is_invalid && reason.contains("not the proposer"), "{reason}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_starts_a_block_and_cannot_stall_the_chain() {
    let (node, _dir) = node().await;
    let has_work = async || {
        let parent = node.chain.start_height().await.unwrap().parent;
        node.chain.work(&parent).now_or_never().is_some()
    };
    assert!(!has_work().await);
    confirm(&node, report(9), Address::ZERO);
    assert!(has_work().await);
    assert_eq!(report_in(&node.build(Round(1)).await.1), None, "only round 0 has a report");
    assert!(report_in(&node.build(Round(0)).await.1).is_some());
    // The others have rejected that block, and certify a later round's.
    let (_, plain) = node.build(Round(2)).await;
    node.chain.commit(certify(plain, Round(2))).await.unwrap();
    assert!(!has_work().await);
    assert_eq!(report_in(&node.decide().await.block), None, "the next try waits");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmed_report_starts_no_block_while_fees_are_off() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    confirm(&node, report(9), Address::ZERO);
    let parent = node.chain.start_height().await.unwrap().parent;
    assert!(node.chain.work(&parent).now_or_never().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn free_gas_stays_free_under_load() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_free_gas(dir.path()).await;
    for nonce in 0..6 {
        // An invalid opcode uses all 4 million gas, and the account has no ether.
        let raw = wallet(50).raw(|tx| {
            (tx.nonce, tx.gas_limit, tx.value) = (nonce, 4_000_000, U256::ZERO);
            (tx.max_fee_per_gas, tx.max_priority_fee_per_gas) = (0, 0);
            (tx.to, tx.input) = (TxKind::Create, vec![0xfe].into());
        });
        node.pool.admit(raw).await.unwrap();
    }
    for _ in 0..2 {
        assert_eq!(node.decide().await.block.transactions.len(), 3);
    }
    assert_eq!(node.evm.as_ref().unwrap().next_base_fee(), 0);
}
