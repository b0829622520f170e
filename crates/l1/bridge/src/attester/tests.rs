use ande_config::{AttesterConfig, KeyConfig};
use ande_membership::test_support::{chain, identity, set};
use ande_primitives::{Era, Term};
use ande_store::{ChainReader, Store};

use super::*;

#[tokio::test]
async fn blocks_that_no_attester_imported_need_the_operators_trust() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), identity()).await.unwrap();
    store.put_set(&set()).await.unwrap();
    let start = async |trusted_block| {
        let key = KeyConfig { file: "attester.key".into(), password: None };
        let config = AttesterConfig { key, trusted_block };
        let reader = ChainReader::find(dir.path()).await.unwrap().unwrap();
        let predicted = AttesterHistory::inspect(&reader, Some(&config)).await;
        let started = AttesterHistory(&store).check(Some(&config)).await;
        assert_eq!(predicted.is_ok(), started.is_ok(), "a tool predicts the start");
        started
    };
    let commits = chain(2);
    let [first, second] = [0, 1].map(|it| commits[it].block.header.execution_hash);
    start(None).await.unwrap();
    store.commit(&commits[0]).await.unwrap();
    start(None).await.unwrap();

    AttesterHistory(&store).check(None).await.unwrap();
    store.commit(&commits[1]).await.unwrap();
    for trusted in [None, Some(first)] {
        let error = start(trusted).await.unwrap_err();
        assert!(error.to_string().contains(&format!("trusted_block = \"{second}\"")), "{error}");
        assert!(matches!(error, crate::HistoryError::Untrusted { .. }));
    }
    start(Some(second)).await.unwrap();
    start(None).await.unwrap();
}

#[tokio::test]
async fn the_wait_for_a_message_survives_a_restart_and_ends_when_it_arrives() {
    let dir = tempfile::tempdir().unwrap();
    let steps = [
        ((2, 2, 100), 0, "nothing is missing"),
        ((4, 2, 200), 0, "two messages are new"),
        ((9, 3, 500), 300, "one of them is still missing"),
        ((9, 4, 600), 0, "both have arrived"),
        ((9, 4, 700), 100, "the later ones count from then"),
        ((4, 4, 900), 0, "an L1 reorg has removed the later ones"),
    ];
    for ((sent, arrived, now), expected, case) in steps {
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let waited = AttesterHistory(&store).wait_for_messages(sent, arrived, now).await.unwrap();
        assert_eq!(waited, expected, "{case}");
        store.close().await;
    }
}

#[tokio::test]
async fn the_last_checked_batch_survives_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    for (stored, next) in [(0, 7), (7, 8)] {
        let store = Store::open(dir.path(), identity()).await.unwrap();
        assert_eq!(AttesterHistory(&store).checked().await.unwrap(), stored);
        AttesterHistory(&store).note_checked(next).await.unwrap();
        store.close().await;
    }
}

#[test]
fn a_batch_must_describe_the_attesters_own_block_and_queue_position() {
    let last = chain(2).remove(1).block;
    let state_root = Payload::of_block(&last).decode_header().unwrap().state_root;
    let honest = BatchHeader {
        era: last.header.era,
        epoch: last.header.epoch,
        batch_index: 1,
        start_height: Height(1),
        end_height: Height(2),
        term: Term(0),
        forced_up_to: 0,
        tx_count: 0,
        parent_batch_hash: B256::ZERO,
        last_block_hash: last.hash(),
        state_root,
        tx_root: B256::ZERO,
        forced_acc: B256::ZERO,
        skips_hash: B256::ZERO,
        fee_recipient: Address::ZERO,
    };
    assert_eq!(own_claim(&honest, &last, 0).unwrap().unwrap().batch_hash, honest.content_hash());
    let censoring = BatchHeader { forced_up_to: 1, ..honest };
    for forged in [
        censoring,
        BatchHeader { last_block_hash: B256::ZERO, ..honest },
        BatchHeader { state_root: !state_root, ..honest },
        BatchHeader { end_height: Height(3), ..honest },
        BatchHeader { era: Era(9), ..honest },
    ] {
        assert!(own_claim(&forged, &last, 0).is_err(), "{forged:?}");
    }
    assert_eq!(own_claim(&censoring, &last, 1), Ok(None), "an escape batch consumed the entry");
}
