//! The reader on a bridge behind its proxies: strikes, proposals, attesters and faulty upgrades.

use alloy::primitives::{Address, Bytes, U256};
use ande_contracts::{
    ADMIN_SLOT, AndeAdmin, AndeAttesters, AndeBridge,
    AndeBridgeProxy::{self, BridgeCode, BridgeTerms, Committee},
    AndeConsensus, AndeExit,
};
use ande_l1::{
    BridgeView, Finality, L1Reader, L1View,
    test_support::{GENESIS, L2_CHAIN_ID, TestL1, eventually},
    watch_proposals,
};
use ande_util::telemetry::Metrics;

use crate::reader::{Reader, launched};

/// Returns the bridge's address and its implementations. The owner is the only attester.
async fn deploy(l1: &TestL1) -> (Address, BridgeCode) {
    let code = BridgeCode {
        bridge: *AndeBridge::deploy(l1.bank()).await.unwrap().address(),
        attesters: *AndeAttesters::deploy(l1.bank()).await.unwrap().address(),
        exit: *AndeExit::deploy(l1.bank()).await.unwrap().address(),
    };
    let terms = BridgeTerms { consensus: l1.consensus, delay: 60, ..BridgeTerms::default() };
    let committee = Committee {
        keys: vec![owner(l1).await],
        endpoints: vec!["http://first.invalid".to_owned()],
        threshold: U256::ONE,
    };
    let proxy = AndeBridgeProxy::deploy(l1.bank(), code.clone(), terms, committee).await.unwrap();
    (*proxy.address(), code)
}

async fn owner(l1: &TestL1) -> Address {
    AndeConsensus::new(l1.consensus, l1.bank()).owner().call().await.unwrap()
}

fn reader(l1: &TestL1, bridge: Address) -> L1Reader {
    L1Reader::connect(l1.config(Finality::Finalized)).unwrap().with_bridge(Some(bridge))
}

async fn until(reader: &Reader, what: &str, condition: impl Fn(&BridgeView) -> bool) -> L1View {
    reader.until(what, |view| view.bridge.as_ref().is_some_and(&condition)).await
}

async fn propose(l1: &TestL1, admin: Address) {
    let admin = AndeAdmin::new(admin, l1.bank());
    let propose = admin.propose(vec![AndeAdmin::Call::default()]);
    assert!(propose.send().await.unwrap().get_receipt().await.unwrap().status());
}

#[tokio::test]
async fn the_view_follows_strikes_proposals_and_rotations() {
    let (l1, store, _dir) = launched().await;
    let (address, _) = deploy(&l1).await;
    let running = Reader::of(reader(&l1, address), &store);
    let view = until(&running, "the bridge is read", |bridge| bridge.admin.is_some()).await;
    let first = view.open_bridge().expect("a new bridge is open");
    let (admin, verifier) = (first.admin.unwrap(), first.committee().unwrap().0);

    let consensus = AndeConsensus::new(l1.consensus, l1.bank());
    let guard = consensus.setGuardian(owner(&l1).await);
    guard.send().await.unwrap().get_receipt().await.unwrap();
    let bridge = AndeBridge::new(address, l1.bank());
    bridge.strike(0).send().await.unwrap().get_receipt().await.unwrap();
    let view = until(&running, "the strike holds", |bridge| bridge.struck_at.is_some()).await;
    assert!(view.open_bridge().is_none());
    bridge.lift().send().await.unwrap().get_receipt().await.unwrap();
    running.until("the strike is lifted", |view| view.open_bridge().is_some()).await;

    let (attesters, next) = (AndeAttesters::new(verifier, l1.bank()), Address::repeat_byte(7));
    let rotate = attesters.rotate(next, "http://next.invalid".to_owned());
    rotate.send().await.unwrap().get_receipt().await.unwrap();
    let has_rotated = |it: &BridgeView| it.committee().is_some_and(|(_, it)| it.keys == [next]);
    until(&running, "the key has rotated", has_rotated).await;

    propose(&l1, admin).await;
    let view = until(&running, "a proposal is open", |bridge| bridge.proposal.is_some()).await;
    let proposal = view.bridge.unwrap().proposal.unwrap();
    assert_eq!((proposal.id, proposal.due_at), (1, None));
    l1.rpc("evm_setNextBlockTimestamp", (proposal.lapses_at,)).await;
    l1.mine(1).await;
    until(&running, "the proposal has lapsed", |bridge| bridge.proposal.is_none()).await;
    running.stop().await;
}

#[tokio::test]
async fn a_node_starts_with_broken_implementations_and_sees_their_repair() {
    let (l1, store, _dir) = launched().await;
    let (address, code) = deploy(&l1).await;
    // The first code reverts, and the second is an invalid opcode.
    for (broken, id) in [(&[0x5f, 0x5f, 0xfd][..], 1), (&[0xfe][..], 2)] {
        for implementation in [code.bridge, code.attesters] {
            l1.rpc("anvil_setCode", (implementation, Bytes::copy_from_slice(broken))).await;
        }
        l1.mine(1).await;
        reader(&l1, address).check_deployment(L2_CHAIN_ID, GENESIS).await.unwrap();
        let running = Reader::of(reader(&l1, address), &store);
        let view = until(&running, "the fault is seen", |bridge| bridge.error.is_some()).await;
        assert!(view.is_up() && view.launched && view.open_bridge().is_none());

        propose(&l1, view.bridge.unwrap().admin.unwrap()).await;
        let is_open = |bridge: &BridgeView| bridge.proposal.is_some_and(|it| it.id == id);
        until(&running, "the proposal is seen", is_open).await;
        l1.rpc("anvil_setCode", (code.attesters, AndeAttesters::DEPLOYED_BYTECODE.clone())).await;
        l1.rpc("anvil_setCode", (code.bridge, AndeBridge::DEPLOYED_BYTECODE.clone())).await;
        l1.mine(1).await;
        running.until("the bridge is repaired", |view| view.open_bridge().is_some()).await;
        running.stop().await;
    }
}

#[tokio::test]
async fn a_chain_without_a_bridge_publishes_its_open_proposal() {
    let (l1, _store, _dir) = launched().await;
    let nobody = AndeAdmin::Committee::default();
    let admin = AndeAdmin::deploy(l1.bank(), l1.consensus, Address::ZERO, nobody).await.unwrap();
    l1.rpc("anvil_setStorageAt", (l1.consensus, ADMIN_SLOT, admin.address().into_word())).await;
    propose(&l1, *admin.address()).await;
    let metrics = Metrics::new();
    let watch = tokio::spawn(watch_proposals(l1.client(), l1.consensus, metrics.clone()));
    let is_published = async || (metrics.bridge_proposal.get() == 1).then_some(());
    eventually("the proposal is published", is_published).await;
    watch.abort();
}
