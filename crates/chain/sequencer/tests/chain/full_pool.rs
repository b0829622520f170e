//! What a full pool has acknowledged is there after a restart, and after a failure of its journal.

use std::{path::Path, time::Duration};

use alloy_primitives::{Bytes, keccak256};
use ande_consensus_api::Application as _;
use ande_primitives::Round;
use ande_sequencer::Refusal;
use ande_txpool::PoolLimits;

use crate::fixture::{Admit as _, Node, certify, wallet};

async fn with_room_for(max_transactions: usize, dir: &Path) -> Node {
    Node::limited_with_sets(dir, PoolLimits { max_transactions, ..PoolLimits::default() }).await
}

fn has<const N: usize>(node: &Node, raws: &[Bytes; N]) -> [bool; N] {
    raws.each_ref().map(|raw| node.pool.get(keccak256(raw)).is_some())
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_evicted_does_not_take_its_place_back() {
    let dir = tempfile::tempdir().unwrap();
    let node = with_room_for(2, dir.path()).await;
    let raws = [wallet(0).tip(0, 1), wallet(1).tip(0, 2), wallet(2).tip(0, 3)];
    assert!(node.pool.take(raws[..2].to_vec()).await.iter().all(Result::is_ok));
    node.pool.admit(raws[2].clone()).await.unwrap();
    assert_eq!(has(&node, &raws), [false, true, true]);
    node.close().await;
    assert_eq!(has(&with_room_for(2, dir.path()).await, &raws), [false, true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_evicted_and_came_again_stays_in_the_journal() {
    let dir = tempfile::tempdir().unwrap();
    let node = with_room_for(3, dir.path()).await;
    let (_, empty) = node.build(Round(0)).await;
    // Behind a gap it is the first to go.
    let raws @ [again, cheapest] = &[wallet(0).tip(1, 9), wallet(1).tip(0, 1)];
    for raw in [again, cheapest, &wallet(2).tip(0, 2), &wallet(3).tip(0, 3), &wallet(0).tip(0, 9)] {
        node.pool.admit(raw.clone()).await.unwrap();
    }
    assert_eq!(has(&node, raws), [false, false]);
    node.pool.admit(again.clone()).await.unwrap();

    // The journal hears of both with the next block.
    node.chain.commit(certify(empty, Round(0))).await.unwrap();
    let journal = async || node.store.journal_load().await.unwrap();
    let pruned = async {
        while journal().await.contains(cheapest) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), pruned).await.unwrap();
    assert!(journal().await.contains(again));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_journaled_displaces_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let node = with_room_for(3, dir.path()).await;
    let old = [wallet(0).tip(0, 5), wallet(1).tip(0, 1), wallet(1).tip(1, 1)];
    assert!(node.pool.take(old.to_vec()).await.iter().all(Result::is_ok));
    node.store.close().await;
    let dearer = |times: u128| {
        wallet(0).raw(|tx| {
            tx.max_fee_per_gas *= times;
            tx.max_priority_fee_per_gas *= 5 * times;
        })
    };
    // They replace the first, evict the others, and replace each other.
    let new = [dearer(2), wallet(2).tip(0, 7), wallet(3).tip(0, 7), dearer(3)];
    for taken in node.pool.take(new.to_vec()).await {
        std::assert_matches!(&taken, Err(Refusal::Node(why)) if why.contains("journal"));
    }
    assert_eq!((has(&node, &old), has(&node, &new)), ([true; 3], [false; 4]));
}
