//! What forks change for forced entries, pools and votes.

use std::time::Instant;

use ande_consensus_api::{Application as _, Turn, Verdict};
use ande_primitives::{
    ForcedOutcome, Round,
    forks::{Fork, Stop},
};
use tempfile::TempDir;

use crate::{
    fixture::{Admit as _, DEADLINE, L2_CHAIN, Node, candidate, wallet},
    forced::{final_on, now, outcomes, queue, verdict_on},
};

async fn node(fork: Fork) -> (Node, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    (Node::evm_with_sets(dir.path()).await.with_fork(fork), dir)
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_entries_end_by_the_rules_of_their_block() {
    use ForcedOutcome::{GasLimit, Included, Malformed, Refused, WrongChain};
    let raws = [
        wallet(1).delegate(&wallet(200), L2_CHAIN),
        wallet(2).delegate(&wallet(200), L2_CHAIN + 1),
        wallet(3).raw(|tx| (tx.input, tx.gas_limit) = (vec![1; 100].into(), 23_000)),
        wallet(4).raw(|tx| tx.gas_limit = 20_000_000),
    ];
    for (fork, expected) in [
        // As programs without forks have it.
        (Fork::Cancun, [Malformed, Malformed, Included, Included]),
        (Fork::Prague, [Included, WrongChain, Refused, Included]),
        (Fork::Osaka, [Included, WrongChain, Refused, GasLimit]),
    ] {
        let ((a, _a), (b, _b), entries) = (node(fork).await, node(fork).await, queue(&raws, now()));
        final_on(&a, &entries).await;
        final_on(&b, &entries).await;
        let (start, block) = a.build(Round(0)).await;
        assert_eq!(outcomes(&block), expected, "{fork}");
        assert_eq!(verdict_on(&b, &start, block).await, Verdict::Valid, "{fork}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_authorization_in_a_block_uses_up_a_nonce_in_every_pool() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    let given =
        [wallet(3).tip(0, 3), wallet(1).delegate(&wallet(2), L2_CHAIN), wallet(4).tip(0, 1)];
    for raw in given.iter().rev() {
        a.pool.admit(raw.clone()).await.unwrap();
    }
    b.pool.admit(wallet(2).tip(0, 1)).await.unwrap();
    let commit = a.decide().await;
    assert_eq!(commit.block.transactions[..], given, "by tip, as all types");
    b.chain.commit(commit).await.unwrap();
    assert_eq!(b.pool.status().pending, 0);
    b.pool.admit(wallet(2).tip(1, 1)).await.unwrap();
    let refusal = b.pool.admit(wallet(2).tip(2, 1)).await.unwrap_err().to_string();
    assert!(refusal.contains("delegated accounts"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn authorizations_that_repeatedly_break_the_order_do_not_block_other_senders() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Osaka).await);
    // Each uses up the first nonce of the next sender, whose second transaction then belongs further ahead.
    let upset =
        |who: u8, nonce, tip| wallet(who).delegate_with(&wallet(who + 1), L2_CHAIN, nonce, tip);
    let honest = wallet(9).tip(0, 1);
    let seconds = [wallet(3).tip(1, 85), upset(2, 1, 70), upset(1, 1, 80), upset(0, 0, 90)];
    let firsts = [1, 2, 3].map(|who| wallet(who).tip(0, 10 * u128::from(who)));
    for raw in seconds.into_iter().chain(firsts).chain([honest.clone()]) {
        a.pool.admit(raw).await.unwrap();
    }
    let (start, block) = a.build(Round(0)).await;
    assert!(block.transactions.contains(&honest));
    assert_eq!(verdict_on(&b, &start, block).await, Verdict::Valid);
}

#[tokio::test(flavor = "multi_thread")]
async fn from_its_stop_on_a_node_neither_builds_nor_votes_nor_follows() {
    let ((a, _a), (b, _b)) = (node(Fork::Osaka).await, node(Fork::Prague).await);
    let (start, block) = a.build(Round(0)).await;
    let time = block.header.timestamp_ms / 1_000;
    let stop_at =
        |time| b.forks.send_modify(|it| it.stop = Some(Stop { time, reason: "why".into() }));
    let block = candidate(block, Round(0));
    stop_at(time);
    for verdict in [b.chain.validate(&start, &block).await, b.chain.adopt(&start, &block).await] {
        std::assert_matches!(&verdict, Verdict::Unknown(text) if text.ends_with("why"));
    }
    let turn = Turn { start: start.clone(), round: Round(0) };
    assert!(b.chain.build(&turn, Instant::now() + DEADLINE).await.is_err());
    stop_at(time + 1);
    assert_eq!(b.chain.validate(&start, &block).await, Verdict::Valid);
}
