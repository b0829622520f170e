//! Blocks whose first transaction uses up the proposer's time, beside senders with lower tips.

use std::time::{Duration, Instant};

use alloy_primitives::Bytes;
use ande_consensus_api::{Application as _, Turn, Verdict};
use ande_primitives::Round;

use crate::{
    client::{Answer, Pair},
    fixture::{Admit as _, GWEI, candidate, certify, wallet},
};

/// The accounts of the slow sender, and the pending transactions of each.
const BACKLOG: (u8, u64) = (7, 60);
/// The backlog outlasts this many blocks.
const MAX_BLOCKS: u64 = 24;

/// A block has one large transaction in place of the highest tips at multiples of this height.
const LARGE_TURN: u64 = 8;

/// Makes blocks until they have included one transaction for each of `gas_limits`, beside a backlog
/// that pays 1 wei more. Large turns run as `large_turn` says. Returns the size of the last block.
async fn get_in(backlog_gas_limit: u64, gas_limits: &[u64], large_turn: fn() -> Answer) -> usize {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Pair { proposer, validator, answer, .. } = Pair::open(dir_a.path(), dir_b.path()).await;
    let sign = |who, nonce, gas_limit, tip| {
        wallet(who).raw(|tx| {
            (tx.nonce, tx.gas_limit, tx.max_priority_fee_per_gas) = (nonce, gas_limit, tip)
        })
    };
    let (accounts, each) = BACKLOG;
    let backlog = (0..accounts).flat_map(|who| (0..each).map(move |nonce| (who, nonce)));
    let backlog = backlog.map(|(who, nonce)| sign(who, nonce, backlog_gas_limit, GWEI + 1));
    let mut waiting: Vec<Bytes> =
        (accounts..).zip(gas_limits).map(|(who, gas)| sign(who, 0, *gas, GWEI)).collect();
    let all = backlog.chain(waiting.clone()).map(|raw| proposer.pool.admit(raw));
    let mut pending = futures::future::try_join_all(all).await.unwrap().len();
    for height in 1..=MAX_BLOCKS {
        let turn = Turn { start: proposer.chain.start_height().await.unwrap(), round: Round(0) };
        let next = if height % LARGE_TURN == 0 { large_turn() } else { Answer::Crowded };
        let time = if matches!(next, Answer::Crowded) { 200 } else { 60_000 };
        *answer.lock().await = next;
        let deadline = Instant::now() + Duration::from_millis(time);
        let block = proposer.chain.build(&turn, deadline).await.unwrap();
        let proposal = candidate(block.clone(), Round(0));
        assert_eq!(validator.chain.validate(&turn.start, &proposal).await, Verdict::Valid);
        for node in [&proposer, &validator] {
            node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
        }
        pending -= block.transactions.len();
        assert_eq!(proposer.pool.status().pending, pending, "skipped transactions must stay");
        waiting.retain(|raw| !block.transactions.contains(raw));
        if waiting.is_empty() {
            return block.transactions.len();
        }
    }
    panic!("{} transactions are in none of {MAX_BLOCKS} blocks", waiting.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transfer_and_a_swap_get_in_beside_large_slow_transactions() {
    get_in(1 << 24, &[21_000, 300_000], || Answer::Crowded).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transfer_and_a_swap_get_in_beside_smaller_slow_transactions() {
    get_in(120_000, &[21_000, 300_000], || Answer::Crowded).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_is_too_large_for_the_reserve_gets_its_turn() {
    get_in(120_000, &[1 << 24], || Answer::Crowded).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_transaction_that_is_quick_does_not_displace_the_highest_tips() {
    let transactions = get_in(120_000, &[1 << 24], || Answer::Nothing).await;
    assert!(transactions > 100, "{transactions}");
}
