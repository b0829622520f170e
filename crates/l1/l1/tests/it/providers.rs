//! The reader behind endpoints that answer as providers and ordinary nodes do.

use alloy::{
    primitives::{B256, U256},
    providers::Provider as _,
};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator};
use ande_l1::{
    Finality, L1Reader, L1View,
    test_support::{GENESIS, L2_CHAIN_ID, Liar, Lie},
};

use crate::reader::{Reader, launched};

/// Blocks up to the final one.
const DEPTH: u64 = 20;

#[tokio::test]
async fn a_plan_with_few_logs_is_enough_even_after_a_long_outage() {
    let (l1, store, _dir) = launched().await;
    let provider = Liar::start(l1.anvil.url()).await;
    provider.tell(Lie::FewLogs(5));
    let mut config = l1.config(Finality::Depth(DEPTH));
    config.rpc_urls = vec![provider.url()];
    l1.mine(DEPTH).await;
    let reader = Reader::with(config, &store);
    reader.until("launched", |view| view.launched).await;
    l1.force(b"one").await;
    l1.mine(DEPTH).await;
    reader.until("the forced transaction is final", |view| view.forced.tail == 1).await;

    provider.tell(Lie::Throttled);
    reader.until("refusals are shown", |view| !view.is_up()).await;
    provider.tell(Lie::Gateway);
    let is_status = |error: &str| error.contains("HTTP status 429");
    reader.until("a gateway's too", |view| view.error.as_deref().is_some_and(is_status)).await;
    l1.force(b"two").await;
    for _ in 0..5 {
        l1.mine(100).await;
    }
    provider.tell(Lie::FewLogs(400));
    reader.until("read again", |view| view.is_up() && view.forced.tail == 2).await;

    provider.tell(Lie::SlowLogs);
    l1.force(b"three").await;
    l1.mine(DEPTH).await;
    reader.until("read without events", |view| view.is_up() && view.forced.tail == 3).await;
    reader.stop().await;
}

#[tokio::test]
async fn what_is_latest_is_read_while_the_final_state_is_gone() {
    let (l1, store, _dir) = launched().await;
    let node = Liar::start(l1.anvil.url()).await;
    let mut config = l1.config(Finality::Depth(DEPTH));
    config.rpc_urls = vec![node.url()];
    l1.mine(DEPTH).await;
    let reader = Reader::with(config, &store);
    let before = reader.until("launched", |view| view.launched).await;

    node.tell(Lie::Forgetful(DEPTH / 2));
    let validator = &crate::common::validators(2)[1];
    l1.register(validator).await;
    l1.mine(DEPTH).await;
    let view = reader
        .until("only the final part is old", |view| {
            view.validators.len() == 2 && view.final_error.is_some()
        })
        .await;
    assert!(view.is_up() && view.launched, "{view:?}");
    assert!(view.final_error.unwrap().contains("missing trie node"));
    assert!(view.final_block < view.latest - DEPTH && view.final_block >= before.final_block);

    node.tell(Lie::None);
    l1.mine(1).await;
    let current =
        |view: &L1View| view.final_error.is_none() && view.final_block + DEPTH == view.latest;
    reader.until("the final part is read again", current).await;
    reader.stop().await;
}

#[tokio::test]
async fn forced_transactions_are_found_where_contracts_see_other_block_numbers() {
    let (l1, store, _dir) = launched().await;
    let chain = Liar::start(l1.anvil.url()).await;
    chain.tell(Lie::OwnNumbers(1_000));
    let mut config = l1.config(Finality::Depth(2));
    config.rpc_urls = vec![chain.url()];
    let reader = Reader::with(config, &store);
    reader.until("launched", |view| view.launched && view.latest > 1_000).await;
    // The blocks below its own numbers all have the time of the genesis.
    l1.rpc("evm_increaseTime", [10]).await;
    for raw in [b"one", b"two"] {
        l1.force(raw).await;
        l1.mine(3).await;
    }
    reader.until("both are final", |view| view.forced.tail == 2).await;
    let entries = store.forced(0, 2).await.unwrap();
    assert!(entries.iter().all(|entry| entry.l1_block < 1_000), "{entries:?}");
    reader.stop().await;
}

/// On Arbitrum's chains contracts see one number in many blocks.
#[tokio::test]
async fn forced_transactions_of_one_block_number_need_not_be_in_one_answer() {
    let (l1, store, _dir) = launched().await;
    let coordinator = AndeSequencerCoordinator::new(l1.coordinator, l1.bank());
    let fee = coordinator.forcedState().call().await.unwrap().fee;
    l1.automine(false).await;
    for raw in ["one", "two"] {
        let enqueue = coordinator.enqueueForced(raw.into()).value(fee + fee).gas(500_000);
        drop(enqueue.send().await.unwrap());
    }
    l1.mine(3).await;
    let chain = Liar::start(l1.anvil.url()).await;
    chain.tell(Lie::OneLog);
    let mut config = l1.config(Finality::Depth(2));
    config.rpc_urls = vec![chain.url()];
    let reader = Reader::with(config, &store);
    reader.until("both are final", |view| view.forced.tail == 2).await;
    let entries = store.forced(0, 2).await.unwrap();
    assert_eq!(entries[0].l1_block, entries[1].l1_block);
    reader.stop().await;
}

/// Where blocks are final at once, one may come between the two questions.
#[tokio::test]
async fn the_latest_block_is_never_below_the_final_one() {
    let (l1, store, _dir) = launched().await;
    let chain = Liar::start(l1.anvil.url()).await;
    chain.tell(Lie::LatestIs(l1.client().latest_number().await.unwrap()));
    l1.mine(DEPTH).await;
    let mut config = l1.config(Finality::Finalized);
    config.rpc_urls = vec![chain.url()];
    let reader = Reader::with(config, &store);
    let view = reader.until("launched", |view| view.launched).await;
    assert_eq!((view.latest, view.latest_hash), (view.final_block, view.final_hash));
    reader.stop().await;
}

#[tokio::test]
async fn a_replaced_coordinator_is_found_without_old_logs() {
    let (l1, store, _dir) = launched().await;
    l1.mine(DEPTH).await;
    let provider = Liar::start(l1.anvil.url()).await;
    let mut config = l1.config(Finality::Depth(2));
    config.rpc_urls = vec![provider.url()];
    let running = Reader::with(config.clone(), &store);
    let view = running.until("the final state is read", |view| view.launched).await;
    provider.tell(Lie::LogsFrom(view.latest - DEPTH / 2));
    // One node sees it happen, and one is stopped meanwhile.
    let dir = tempfile::tempdir().unwrap();
    let store = crate::common::store(&l1, dir.path()).await;
    let stopped = Reader::with(config.clone(), &store);
    stopped.until("the final state is read", |view| view.launched).await;
    stopped.stop().await;

    let next = *AndeSequencerCoordinator::deploy(l1.bank(), l1.consensus).await.unwrap().address();
    let consensus = AndeConsensus::new(l1.consensus, l1.bank());
    // Only the contracts of earlier releases replace a coordinator. Without one in its storage, this
    // contract accepts the next, and emits the same event.
    let slot = U256::from(2);
    let others = l1.bank().get_storage_at(l1.consensus, slot).await.unwrap() >> 160 << 160;
    l1.rpc("anvil_setStorageAt", (l1.consensus, slot, B256::from(others))).await;
    consensus.setCoordinator(next).send().await.unwrap().get_receipt().await.unwrap();
    l1.mine(DEPTH).await;
    running.until("the successor is seen", |view| view.coordinators.present() == next).await;
    running.stop().await;
    for _start in 0..2 {
        let reader = L1Reader::connect(config.clone()).unwrap().remembering(&store).await.unwrap();
        reader.check_deployment(L2_CHAIN_ID, GENESIS).await.unwrap();
        let chain = ande_store::ChainReader::find(dir.path()).await.unwrap().unwrap();
        let tool = L1Reader::connect(config.clone()).unwrap().beside(&chain).await.unwrap();
        tool.check_deployment(L2_CHAIN_ID, GENESIS).await.unwrap();
        let reader = Reader::of(reader, &store);
        let view = reader.until("the final state is read", |view| view.launched).await;
        assert_eq!(view.coordinators.all(), [l1.coordinator, next]);
        reader.stop().await;
        provider.tell(Lie::LogsFrom(view.latest - DEPTH / 2));
    }
}

#[tokio::test]
async fn a_forced_entry_without_its_event_holds_up_nothing_else() {
    let (l1, store, _dir) = launched().await;
    l1.force(b"old").await;
    l1.mine(DEPTH).await;
    let provider = Liar::start(l1.anvil.url()).await;
    provider.tell(Lie::LogsFrom(l1.client().latest_number().await.unwrap() - DEPTH / 2));
    let mut config = l1.config(Finality::Depth(2));
    config.rpc_urls = vec![provider.url()];
    let reader = Reader::with(config, &store);
    let view = reader.until("the rest is read", |view| view.last_frozen_epoch.is_some()).await;
    assert!(view.forced_error.is_some() && view.forced.tail == 0, "{view:?}");
    provider.tell(Lie::None);
    l1.mine(1).await;
    let view = reader.until("the entry is read", |view| view.forced.tail == 1).await;
    assert_eq!(view.forced_error, None);
    reader.stop().await;
}

#[tokio::test]
async fn what_was_final_before_a_restart_stays_final() {
    let (l1, store, _dir) = launched().await;
    l1.mine(DEPTH).await;
    let reader = Reader::with(l1.config(Finality::Depth(1)), &store);
    let before = reader.until("launched", |view| view.launched).await;
    reader.stop().await;
    let reader = Reader::with(l1.config(Finality::Depth(DEPTH)), &store);
    let after = reader.until("read again", |view| view.launched).await;
    assert_eq!(after.final_block, before.final_block);
    reader.stop().await;
}
