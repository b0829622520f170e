//! Blocks that are proposed again after a polka. Validators may be locked on them, so a check that
//! depends on what one node knows must not withhold that node's vote.

use ande_consensus_api::{Application as _, Candidate, StartHeight, Verdict};
use ande_execution::ForcedInput::Transaction;
use ande_primitives::{Block, Round};

use crate::{
    fixture::{Node, candidate, certify, wallet},
    forced::{built, final_on, now, queue, reason, verdict_on},
};

pub async fn verdict_after_polka(node: &Node, start: &StartHeight, block: Block) -> Verdict {
    let again = Candidate { valid_round: Some(Round(0)), ..candidate(block, Round(1)) };
    node.chain.validate(start, &again).await
}

/// Consensus remembers an invalid block, so the first verdict must be `Unknown`.
pub async fn assert_needs_polka(node: &Node, start: &StartHeight, block: Block, why: &str) {
    let (is_invalid, reason) = reason(verdict_on(node, start, block.clone()).await);
    assert!(!is_invalid && reason.contains(why), "invalid: {is_invalid}, {reason}");
    assert_eq!(verdict_after_polka(node, start, block).await, Verdict::Valid);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_polka_replaces_forced_transactions_that_a_node_has_not_read() {
    let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let proposer = Node::evm_with_sets(dirs[0].path()).await;
    let behind = Node::evm_with_sets(dirs[1].path()).await;
    let entries = queue(&[wallet(1).tip(0, 1)], now());
    final_on(&proposer, &entries).await;
    let (start, block) = proposer.build(Round(0)).await;
    assert_needs_polka(&behind, &start, block.clone(), "not final on L1 for this node").await;
    behind.chain.commit(certify(block, Round(0))).await.unwrap();

    let informed = Node::evm_with_sets(dirs[2].path()).await;
    final_on(&informed, &entries).await;
    let (_, forged) = built(&proposer, 1, &entries, vec![Transaction(wallet(2).tip(0, 1))]).await;
    let verdict = verdict_after_polka(&informed, &start, forged).await;
    assert!(reason(verdict).0, "a node that has read the queue still compares the block with it");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_polka_excuses_the_omission_of_a_due_forced_transaction() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (proposer, node) =
        (Node::with_sets(dirs[0].path()).await, Node::with_sets(dirs[1].path()).await);
    final_on(&node, &queue(&[wallet(1).tip(0, 1)], now() - 1_801)).await;
    let (start, block) = proposer.build(Round(0)).await;
    assert_needs_polka(&node, &start, block, "is due and left out").await;
}

#[tokio::test]
async fn a_polka_overrides_the_block_time_of_one_node() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (hasty, slow) =
        (Node::with_sets(dirs[0].path()).await, Node::slow_with_sets(dirs[1].path()).await);
    loop {
        let (start, commit) = (slow.chain.start_height().await.unwrap(), hasty.decide().await);
        if commit.block.header.timestamp_ms / 1_000 == start.parent.timestamp_ms / 1_000 {
            return assert_needs_polka(&slow, &start, commit.block, "parent's second").await;
        }
        slow.chain.commit(commit).await.unwrap();
    }
}
