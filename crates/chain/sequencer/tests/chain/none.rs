//! A chain that orders without executing.

use std::time::{Duration, Instant};

use alloy_primitives::{Address, Bytes, keccak256};
use alloy_rlp::Encodable as _;
use ande_consensus_api::{AppError, Application as _, BatchRoom, Turn, Verdict};
use ande_primitives::{Committee, Epoch, EpochSet, Height, Member, Round};

use crate::fixture::{Admit as _, DEADLINE, L2_CHAIN, Node, candidate, certify, set, wallet};

fn transaction(nonce: u64, chain_id: u64) -> Bytes {
    wallet(7).raw(|tx| (tx.nonce, tx.chain_id) = (nonce, chain_id))
}

async fn admit_with_data(node: &Node, sender: u8, count: u64, bytes: usize) {
    for nonce in 0..count {
        let raw = wallet(sender).raw(|tx| {
            (tx.nonce, tx.chain_id, tx.gas_limit) = (nonce, L2_CHAIN, 2_000_000);
            tx.input = vec![0; bytes].into();
        });
        node.pool.admit(raw).await.unwrap();
    }
}

#[tokio::test]
async fn transactions_go_through_blocks_once_and_in_order() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    let transactions: Vec<Bytes> = (0..5).map(|nonce| transaction(nonce, L2_CHAIN)).collect();
    for raw in &transactions {
        let (hash, new) = node.pool.admit(raw.clone()).await.unwrap();
        assert_eq!((hash, new), (keccak256(raw), true));
        assert_eq!(node.pool.admit(raw.clone()).await.unwrap(), (hash, false));
    }
    let first = node.decide().await;
    assert_eq!(first.block.transactions, transactions);
    assert_eq!(node.pool.status().pending, 0);
    // What is in the chain is known as such: taken as success, never ordered again.
    for raw in &transactions {
        assert_eq!(node.pool.admit(raw.clone()).await.unwrap(), (keccak256(raw), false));
    }
    let second = node.decide().await;
    assert!(second.block.transactions.is_empty());
    assert_eq!(second.block.header.parent_hash, first.block.hash());
}

#[tokio::test]
async fn with_slow_blocks_a_block_in_its_parents_second_gets_no_vote_but_is_imported_if_certified()
{
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (hasty, node) =
        (Node::with_sets(dirs[0].path()).await, Node::slow_with_sets(dirs[1].path()).await);
    let (mut second, mut shared) = (0, 0);
    // After the first there is no client left to protect.
    while shared < 2 {
        let (start, commit) = (node.chain.start_height().await.unwrap(), hasty.decide().await);
        let before = std::mem::replace(&mut second, commit.block.header.timestamp_ms / 1_000);
        let candidate = candidate(commit.block.clone(), Round(0));
        let verdict = node.chain.validate(&start, &candidate).await;
        assert_eq!(verdict == Verdict::Valid, second > before || shared > 0, "{verdict:?}");
        assert_eq!(node.chain.adopt(&start, &candidate).await, Verdict::Valid);
        node.chain.commit(commit).await.unwrap();
        shared += usize::from(second == before);
    }
}

#[tokio::test]
async fn the_same_turn_gives_the_same_block_also_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    node.decide().await;
    let (_, built) = node.build(Round(1)).await;
    node.pool.admit(transaction(0, L2_CHAIN)).await.unwrap();
    assert_eq!(node.build(Round(1)).await.1, built);
    node.close().await;

    let node = Node::open(dir.path()).await;
    assert_eq!(node.build(Round(1)).await.1, built);
    // The acknowledged transaction survived too and goes into the next round's block.
    assert_eq!(node.build(Round(2)).await.1.transactions, vec![transaction(0, L2_CHAIN)]);
}

#[tokio::test]
async fn another_node_validates_stores_and_commits_the_block() {
    let (dir_a, dir_b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let a = Node::with_sets(dir_a.path()).await;
    let b = Node::with_sets(dir_b.path()).await;
    a.pool.admit(transaction(0, L2_CHAIN)).await.unwrap();
    let (start, block) = a.build(Round(0)).await;
    let good = candidate(block.clone(), Round(0));
    assert_eq!(b.chain.validate(&start, &good).await, Verdict::Valid);
    assert_eq!(b.chain.candidates(start.height).await.unwrap(), vec![good]);

    let mut foreign = block.clone();
    foreign.transactions = vec![transaction(1, 1)].into();
    let verdict = b.chain.validate(&start, &candidate(foreign, Round(0))).await;
    std::assert_matches!(verdict, Verdict::Invalid(_));

    for node in [&a, &b] {
        node.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
    }
    assert_eq!(a.store.tip().await.unwrap(), b.store.tip().await.unwrap());
    // A certified block that comes twice is no fault; one that extends nothing is.
    b.chain.commit(certify(block.clone(), Round(0))).await.unwrap();
    let mut stranger = block;
    stranger.header.height = Height(9);
    let error = b.chain.commit(certify(stranger, Round(0))).await.unwrap_err();
    assert!(matches!(error, AppError::Fatal(_)), "{error}");
}

#[tokio::test]
async fn the_chain_waits_at_an_epoch_boundary_until_the_set_is_final() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    node.store.put_set(&set(0)).await.unwrap();
    for _ in 0..5 {
        node.decide().await;
    }
    let waiting = node.chain.start_height();
    tokio::pin!(waiting);
    assert!(
        tokio::time::timeout(Duration::from_millis(200), &mut waiting).await.is_err(),
        "height 6 is in epoch 1, whose set is unknown"
    );
    node.store.put_set(&set(1)).await.unwrap();
    node.l1.send_modify(|view| view.final_block += 1);
    let start = tokio::time::timeout(DEADLINE, waiting).await.unwrap().unwrap();
    assert_eq!((start.height, start.set.epoch), (Height(6), Epoch(1)));
}

#[tokio::test]
async fn a_transaction_or_the_heartbeat_starts_a_height() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    let parent = node.chain.start_height().await.unwrap().parent;
    let work = node.chain.work(&parent);
    tokio::pin!(work);
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut work).await.is_err());
    node.pool.admit(transaction(0, L2_CHAIN)).await.unwrap();
    tokio::time::timeout(DEADLINE, work).await.unwrap();
}

#[tokio::test]
async fn a_restart_continues_from_the_tip() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    for _ in 0..7 {
        node.decide().await;
    }
    let tip = node.decide().await;
    node.close().await;
    let node = Node::open(dir.path()).await;
    let start = node.chain.start_height().await.unwrap();
    assert_eq!((start.height, start.parent.hash), (Height(9), tip.block.hash()));
    node.decide().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_is_not_acknowledged_before_the_first_copy_is_durable() {
    for nonce in 0..20 {
        let dir = tempfile::tempdir().unwrap();
        let node = Node::with_sets(dir.path()).await;
        let raw = transaction(nonce, L2_CHAIN);
        let copies = (0..8).map(|_| {
            let (pool, store, raw) = (node.pool.clone(), node.store.clone(), raw.clone());
            tokio::spawn(async move {
                let (_, new) = pool.admit(raw.clone()).await.unwrap();
                assert_eq!(store.journal_load().await.unwrap(), vec![raw]);
                new
            })
        });
        let outcomes = futures::future::join_all(copies).await;
        let first = outcomes.into_iter().filter(|new| *new.as_ref().unwrap()).count();
        assert_eq!(first, 1);
        node.close().await;
    }
}

#[tokio::test]
async fn one_block_of_a_batch_ends_where_the_batch_is_full() {
    const BYTES: usize = 300_000;
    let dir = tempfile::tempdir().unwrap();
    let node = Node::with_sets(dir.path()).await;
    let block_of = async |sender: u8, count: u64, bytes: usize| {
        admit_with_data(&node, sender, count, bytes).await;
        node.decide().await.block
    };
    node.batch_room.send_replace(Some(BatchRoom { after: Height(0), bytes: BYTES }));
    let (first, second) = (block_of(1, 5, 56_000).await, block_of(2, 40, 900).await);
    assert_eq!(first.transactions.len(), 5);
    assert!((BYTES * 99 / 100..=BYTES).contains(&(first.length() + second.length())));
    assert_eq!(second.transactions.len() + node.decide().await.block.transactions.len(), 40);

    // What is larger than the room that is left waits for one block, not for the end of the batch.
    node.batch_room.send_replace(Some(BatchRoom { after: Height(3), bytes: BYTES }));
    assert_eq!(block_of(3, 6, 56_000).await.transactions.len(), 5);
    assert_eq!(node.decide().await.block.transactions.len(), 1);
}

#[tokio::test]
async fn a_block_that_goes_whole_to_many_validators_is_small() {
    for (members, is_first_round, taken) in [(20u8, false, 5), (200, true, 5), (200, false, 2)] {
        let dir = tempfile::tempdir().unwrap();
        let node = Node::with_sets(dir.path()).await;
        admit_with_data(&node, 1, 5, 56_000).await;
        let member =
            |id: u8| Member { signer: Address::with_last_byte(id), weight: 1, id: id.into() };
        let committee = Committee::new((1..=members).map(member).collect()).unwrap();
        let mut start = node.chain.start_height().await.unwrap();
        start.set = EpochSet { committee, ..set(0) }.into();
        let turn = Turn { start, round: Round(u32::from(!is_first_round)) };
        let block = node.chain.build(&turn, Instant::now() + DEADLINE).await.unwrap();
        assert_eq!(block.transactions.len(), taken, "{members}");
    }
}

#[tokio::test]
async fn after_a_large_block_has_lost_its_round_the_next_proposer_takes_half() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (first, next) =
        (Node::with_sets(dirs[0].path()).await, Node::with_sets(dirs[1].path()).await);
    for node in [&first, &next] {
        admit_with_data(node, 1, 7, 56_000).await;
    }
    let (start, lost) = first.build(Round(0)).await;
    assert_eq!(lost.transactions.len(), 7);
    assert_eq!(next.chain.validate(&start, &candidate(lost, Round(0))).await, Verdict::Valid);
    assert_eq!(next.build(Round(1)).await.1.transactions.len(), 3);
    let shown = [first, next].map(|node| node.metrics.block_limit.get() / 56_000);
    assert!(shown[0] >= 7 && shown[1] == 3, "room for {shown:?}");
}

#[tokio::test]
async fn a_certified_block_is_stored_even_if_competing_proposals_fill_its_round() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (builder, node) =
        (Node::with_sets(dirs[0].path()).await, Node::with_sets(dirs[1].path()).await);
    let (start, block) = builder.build(Round(0)).await;
    let mut rival = candidate(block.clone(), Round(0));
    for _ in 0..16 {
        rival.block.header.timestamp_ms += 1;
        node.store.put_candidate(&rival, false).await.unwrap();
    }
    let certified = candidate(block.clone(), Round(0));
    assert!(matches!(node.chain.validate(&start, &certified).await, Verdict::Unknown(_)));
    assert_eq!(node.chain.adopt(&start, &certified).await, Verdict::Valid);
    let stored = node.store.candidates(Height(1)).await.unwrap();
    assert!(stored.len() == 16 && stored.contains(&certified));
    node.chain.commit(certify(block, Round(0))).await.unwrap();
}
