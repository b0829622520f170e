//! The memory that a store holds, against its limits.

use alloy_primitives::{Address, Bytes, U256};

use super::{
    Account, AccountChange, BlockChanges, BlockMeta, StateOptions, StateRead as _, StateStore,
    eviction::NODE_BYTES, state_root,
};
use crate::Cancellation;

fn address(number: u64) -> Address {
    Address::from_word(U256::from(number).into())
}

fn set_nonces(accounts: impl Iterator<Item = u64>, nonce: u64) -> BlockChanges {
    let account = Some(Account { nonce, ..Account::default() });
    let change = |number| (address(number), AccountChange { account, ..<_>::default() });
    BlockChanges { accounts: accounts.map(change).collect(), ..BlockChanges::default() }
}

/// Opens a store with this many accounts, none of which is in memory.
fn open(dir: &tempfile::TempDir, accounts: u64, options: &StateOptions) -> StateStore {
    let state = set_nonces(0..accounts, 0);
    let state_root = state_root(&state).unwrap();
    let genesis = BlockMeta { number: 0, hash: <_>::default(), state_root, timestamp: 0 };
    StateStore::open(dir.path(), options.clone()).unwrap().initialise(genesis, state).unwrap();
    StateStore::open(dir.path(), options.clone()).unwrap()
}

fn apply(store: &StateStore, changes: BlockChanges) {
    let prepared = store.prepare(changes).unwrap();
    let head = prepared.base();
    let meta = BlockMeta { number: head.number + 1, state_root: prepared.root(), ..head };
    store.apply(meta, prepared, Bytes::new()).unwrap();
    store.flush().unwrap();
}

#[test]
fn the_trie_stays_within_its_budget_when_blocks_load_accounts_without_changing_them() {
    const BUDGET: usize = 1_500;
    let dir = tempfile::tempdir().unwrap();
    let options = StateOptions { state_bytes: BUDGET * NODE_BYTES, ..StateOptions::default() };
    let store = open(&dir, 4_000, &options);
    for block in 0..12 {
        let mut changes = set_nonces(block * 40..(block + 1) * 40, 0);
        // The first blocks change nothing at all, and leave the root a placeholder.
        changes.accounts.extend(set_nonces(3_999..4_000, block / 4).accounts);
        apply(&store, changes);
        let nodes = store.newest().unwrap().world.accounts().nodes();
        assert!(nodes <= BUDGET, "{nodes} nodes after block {block}");
    }
}

#[test]
fn large_blocks_shorten_the_window_of_snapshots_and_stay_provable() {
    let dir = tempfile::tempdir().unwrap();
    let options = StateOptions { recent_bytes: 100_000, ..StateOptions::default() };
    let store = open(&dir, 100, &options);
    (1..=8).for_each(|nonce| apply(&store, set_nonces(0..1, nonce)));
    assert_eq!(store.retention().unwrap().oldest_trie, 0, "small blocks all fit");
    (9..=16).for_each(|nonce| apply(&store, set_nonces(0..100, nonce)));
    let oldest = store.retention().unwrap().oldest_trie;
    assert!((12..15).contains(&oldest), "the oldest snapshot is of block {oldest}");
    for number in 0..=16 {
        let account = store.at(number).unwrap().account(&address(0)).unwrap();
        assert_eq!(account.unwrap().nonce, number);
        store.proof(number, address(0), &[], &Cancellation::NEVER).unwrap();
    }
}

#[test]
fn a_written_state_keeps_no_trie_nodes() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(&dir, 100, &StateOptions::default());
    apply(&store, set_nonces(0..100, 1));
    let root = store.newest().unwrap().world.accounts().root.clone().unwrap();
    (2..=5).for_each(|nonce| apply(&store, set_nonces(0..100, nonce)));
    assert_eq!(store.retention().unwrap().oldest_trie, 0);
    assert_eq!(std::sync::Arc::strong_count(&root), 1);
}
