//! Proofs of EIP-1186.

use std::{cell::RefCell, collections::BTreeMap};

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_trie::EMPTY_ROOT_HASH;

use super::{
    Account, StateError,
    node::Subtrie,
    subtries::{Prefix, Source},
    trie::Trie,
    world::World,
};
use crate::Cancellation;

/// That an account, or its absence, belongs to a state root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountProof {
    /// The account asked for.
    pub address: Address,
    /// The account, if it exists.
    pub account: Option<Account>,
    /// Root of its storage; of nothing if it has none.
    pub storage_root: B256,
    /// Nodes from the state root to the account, or to where its path ends.
    pub proof: Vec<Bytes>,
    /// The slots, in the order they were asked for.
    pub storage: Vec<StorageProof>,
}

/// That a slot, or its absence, belongs to a storage root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageProof {
    /// The slot asked for.
    pub slot: B256,
    /// Its value.
    pub value: U256,
    /// Nodes from the storage root to the slot, or to where its path ends; none if there is no
    /// storage.
    pub proof: Vec<Bytes>,
}

/// Reads each branch from the database only once for all slots of a proof. Their paths share the top
/// branches, which are also the slowest to read, because every block leaves an old version of them.
struct CachedBranches<S> {
    source: S,
    branches: RefCell<BTreeMap<(B256, usize), Children>>,
}

type Children = Vec<(Prefix, Subtrie)>;

impl<V, S: Source<V>> Source<V> for CachedBranches<S> {
    fn entries(&self, prefix: Prefix) -> Result<Vec<(B256, V)>, StateError> {
        self.source.entries(prefix)
    }

    fn subtries(&self, prefix: Prefix) -> Result<Children, StateError> {
        // The path of a prefix may go on below its depth.
        let (mut branches, key) = (self.branches.borrow_mut(), (prefix.keys().0, prefix.depth));
        if let Some(children) = branches.get(&key) {
            return Ok(children.clone());
        }
        Ok(branches.entry(key).or_insert(self.source.subtries(prefix)?).clone())
    }

    fn damage(&self, prefix: Prefix) -> StateError {
        self.source.damage(prefix)
    }
}

pub(super) fn prove(
    world: &World,
    address: Address,
    slots: &[B256],
    cancellation: &Cancellation,
) -> Result<AccountProof, StateError> {
    let key = keccak256(address);
    let (leaf, proof) = world.accounts().prove(world.tables(), &key)?;
    let storage = leaf.as_ref().map(|leaf| &leaf.storage);
    let source =
        CachedBranches { source: world.tables().slots(&key), branches: RefCell::default() };
    let prove_slot = |slot: &B256| {
        cancellation.check(StateError::Cancelled)?;
        let hashed = keccak256(slot);
        let proven = storage.map(|trie| trie.prove(&source, &hashed));
        let (value, proof) = proven.transpose()?.unwrap_or_default();
        Ok(StorageProof { slot: *slot, value: value.map_or(U256::ZERO, |slot| slot.0), proof })
    };
    Ok(AccountProof {
        address,
        account: leaf.as_ref().map(|leaf| leaf.account),
        storage_root: storage.map_or(EMPTY_ROOT_HASH, Trie::root),
        proof,
        storage: slots.iter().map(prove_slot).collect::<Result<_, StateError>>()?,
    })
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// Counts its reads of branches.
    impl Source<()> for Cell<usize> {
        fn entries(&self, _: Prefix) -> Result<Vec<(B256, ())>, StateError> {
            Ok(Vec::new())
        }

        fn subtries(&self, _: Prefix) -> Result<Children, StateError> {
            self.update(|reads| reads + 1);
            Ok(Vec::new())
        }

        fn damage(&self, _: Prefix) -> StateError {
            StateError::NoGenesis
        }
    }

    #[test]
    fn paths_with_a_common_prefix_read_its_branch_once() {
        let cached = CachedBranches { source: Cell::new(0), branches: RefCell::default() };
        for (depth, byte) in [(0, 0x12), (1, 0x12), (0, 0x34), (1, 0x13), (1, 0x34)] {
            cached.subtries(Prefix { depth, path: B256::repeat_byte(byte) }).unwrap();
        }
        assert_eq!(cached.source.get(), 3);
    }
}
