//! Lists of transactions that another validator passes on, and those made of what many clients send.

use std::{num::NonZeroUsize, sync::Arc, time::Duration};

use alloy_primitives::{B256, Bytes, keccak256};
use ande_consensus_api::{IngressClosed, SubmitError, TransactionIngress as _};
use ande_execution::SenderSource as _;
use ande_primitives::{NodeId, NodeKey};
use ande_sequencer::{SenderCache, SequencerConfig, TransactionPool};
use ande_txpool::{BlockRoom, Pool, PoolLimits, UnknownAccounts};

use crate::fixture::{Admit as _, L2_CHAIN, Node, ingress_of, wallet};

fn peer(number: u8) -> NodeId {
    NodeKey::from_seed(&[number; 32]).id()
}

fn bytes_of(raws: &[&Bytes]) -> Vec<bytes::Bytes> {
    raws.iter().map(|raw| raw.0.clone()).collect()
}

fn refused(outcome: &Result<B256, SubmitError>) -> bool {
    matches!(outcome, Err(SubmitError::Rejected(_)))
}

#[tokio::test(flavor = "multi_thread")]
async fn every_transaction_of_a_list_has_its_own_outcome_in_order() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let included = wallet(0).tip(0, 1);
    node.pool.admit(included.clone()).await.unwrap();
    node.decide().await;
    let (first, second, later) = (wallet(1).tip(0, 1), wallet(2).tip(0, 1), wallet(1).tip(1, 1));
    node.pool.admit(second.clone()).await.unwrap();
    let other_with_used_nonce = wallet(0).tip(0, 2);
    let garbage = Bytes::from_static(&[2, 1, 0]);

    let list =
        [&first, &garbage, &first, &included, &second, &other_with_used_nonce, &later, &garbage];
    let outcomes = ingress.submit_from(peer(2), bytes_of(&list)).await;
    assert_eq!(outcomes.len(), list.len());
    for (place, (raw, outcome)) in list.iter().zip(&outcomes).enumerate() {
        match place {
            1 | 5 | 7 => assert!(refused(outcome), "{place}: {outcome:?}"),
            _ => assert_eq!(outcome, &Ok(keccak256(raw)), "{place}"),
        }
    }
    let status = node.pool.status();
    assert_eq!((status.pending, status.queued), (3, 0), "first, later and second, once each");
    assert_eq!(ingress.submit_from(peer(2), Vec::new()).await, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_gets_into_the_journal_when_a_client_brings_it_too_or_when_it_stays() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let (repeated, staying) = (wallet(1).tip(0, 1), wallet(2).tip(0, 1));
    let journal = async || node.store.journal_load().await.unwrap();
    ingress.submit_from(peer(2), bytes_of(&[&staying, &repeated])).await;
    assert_eq!(ingress.submit(repeated.0.clone()).await, Ok(keccak256(&repeated)));
    assert!(journal().await.contains(&repeated));

    let written = async {
        while journal().await.len() < 2 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), written).await.unwrap();
    drop(ingress);
    node.close().await;
    let node = Node::evm_with_sets(dir.path()).await;
    assert_eq!([&repeated, &staying].map(|raw| node.pool.get(keccak256(raw)).is_some()), [true; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_written_is_not_acknowledged_when_it_is_twice_in_a_list() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    node.store.close().await;
    assert_eq!(ingress_of(&node).closed(), None);
    let raw = wallet(1).tip(0, 1);
    let outcomes = node.pool.take(vec![raw.clone(), raw]).await;
    assert!(outcomes.iter().all(Result::is_err), "{outcomes:?}");
    assert_eq!(node.pool.status().pending, 0);
    assert_eq!(ingress_of(&node).closed(), Some(IngressClosed::JournalUnwritable));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_that_comes_from_all_peers_at_once_is_taken_once() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let raws: Vec<Bytes> =
        (0..4).flat_map(|sender| (0..8).map(move |nonce| wallet(sender).tip(nonce, 1))).collect();
    let list = bytes_of(&raws.iter().collect::<Vec<_>>());
    let hashes: Vec<_> = raws.iter().map(|raw| Ok(keccak256(raw))).collect();
    let mut arrivals = node.pool.arrivals();
    let outcomes = futures::future::join_all(
        (1..=3).map(|number| ingress.submit_from(peer(number), list.clone())),
    );
    assert!(outcomes.await.iter().all(|outcomes| *outcomes == hashes));
    assert_eq!(node.pool.status().pending, raws.len());
    let told = std::iter::from_fn(|| arrivals.try_recv().ok()).count();
    assert_eq!(told, raws.len(), "each is told of once");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_sends_rubbish_is_cut_off_and_others_are_not() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let rubbish: Vec<bytes::Bytes> =
        (0..3_000_u32).map(|number| number.to_be_bytes().to_vec().into()).collect();
    let outcomes = ingress.submit_from(peer(2), rubbish).await;
    let cut_off = outcomes.iter().skip_while(|outcome| refused(outcome));
    assert!(cut_off.clone().count() > 2_000, "one handful is judged");
    for outcome in cut_off {
        std::assert_matches!(outcome, Err(SubmitError::Unavailable(_)));
    }
    let good = wallet(1).tip(0, 1);
    assert_eq!(ingress.submit_from(peer(3), bytes_of(&[&good])).await, [Ok(keccak256(&good))]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_of_many_clients_learns_what_became_of_its_own_transaction() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let raws: Vec<Bytes> = (0..600_u64)
        .map(|number| match number % 3 {
            0 => Bytes::from(number.to_be_bytes()),
            // Two clients each with the same one.
            _ => wallet((number / 3 % 4) as u8).tip(number / 12, 1),
        })
        .collect();
    let outcomes =
        futures::future::join_all(raws.iter().map(|raw| ingress.submit(raw.0.clone()))).await;
    for (place, (raw, outcome)) in raws.iter().zip(outcomes).enumerate() {
        match place % 3 {
            0 => assert!(refused(&outcome), "{place}: {outcome:?}"),
            _ => assert_eq!(outcome, Ok(keccak256(raw)), "{place}"),
        }
    }
    assert_eq!(node.pool.status().pending, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_of_clients_have_their_own_outcomes_and_are_in_the_journal() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    // The last is longer than the queue.
    let lists = [(0, 3), (1, 0), (2, 40), (3, 1_100)].map(|(sender, length)| {
        let raw = |place: u64| match place % 20 {
            1 => wallet(sender).tip(place / 20, 1).0,
            _ => place.to_be_bytes().to_vec().into(),
        };
        (0..length).map(raw).collect::<Vec<_>>()
    });
    let submitted = lists.iter().map(|list| ingress.lists().unwrap().submit_all(list.clone()));
    for (list, outcomes) in lists.iter().zip(futures::future::join_all(submitted).await) {
        assert_eq!(outcomes.len(), list.len());
        for (place, (raw, outcome)) in list.iter().zip(outcomes).enumerate() {
            match place % 20 {
                1 => assert_eq!(outcome, Ok(keccak256(raw)), "{place}"),
                _ => assert!(refused(&outcome), "{place}: {outcome:?}"),
            }
        }
    }
    assert_eq!(node.store.journal_load().await.unwrap().len(), 1 + 2 + 55);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_is_taken_also_when_its_client_leaves() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::evm_with_sets(dir.path()).await;
    let ingress = ingress_of(&node);
    let raw = wallet(1).tip(0, 1);
    let mut arrivals = node.pool.arrivals();
    assert!(futures::poll!(Box::pin(ingress.submit(raw.0.clone()))).is_pending());
    let arrived = tokio::time::timeout(Duration::from_secs(10), arrivals.recv()).await;
    assert_eq!(arrived.unwrap().unwrap(), keccak256(&raw));
    assert_eq!(node.pool.get(keccak256(&raw)), Some(raw));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_executor_knows_who_signed_what_is_chosen_however_much_came_since() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    let senders = Arc::new(SenderCache::with_capacity(NonZeroUsize::MIN));
    let (pool, config) = (
        Pool::new(PoolLimits::default(), Arc::new(UnknownAccounts)),
        SequencerConfig::new(L2_CHAIN),
    );
    let pool = TransactionPool::open(
        pool,
        node.store.clone(),
        &config,
        senders.clone(),
        node.metrics.clone(),
    );
    let (pool, first) = (pool.await.unwrap(), wallet(0).tip(0, 2));
    pool.admit(first.clone()).await.unwrap();
    for later in 1..3 {
        pool.admit(wallet(later).tip(0, 1)).await.unwrap();
    }
    let hashes = [keccak256(&first)];
    assert_eq!(senders.senders(&hashes), [None]);
    let chosen =
        pool.best_for(BlockRoom { transactions: 1, ..pool.room_within(usize::MAX) }, |_| true);
    assert_eq!(pool.offer(chosen.iter()), [first]);
    assert_eq!(senders.senders(&hashes), [Some(wallet(0).address())]);
}
