//! The trie nodes that a stateless client needs to read some keys and to apply a block's changes.

use std::collections::BTreeSet;

use alloy_primitives::{B256, Bytes, keccak256};

use super::{
    BlockChanges, StateError,
    historic_trie::AccessedKeys,
    nibbles::{bounds, with_nibble},
    node::{Kind, Leaf, Link},
    subtries::{Prefix, Source},
    trie::{Trie, fetched},
    world::World,
};

/// Returns the RLP of the nodes of `world`, each once, in ascending order.
pub(super) fn nodes(
    world: &World,
    keys: &AccessedKeys,
    changes: &BlockChanges,
) -> Result<Vec<Bytes>, StateError> {
    let mut removed = AccessedKeys::default();
    let mut removed_accounts = BTreeSet::new();
    for (address, change) in &changes.accounts {
        removed_accounts.extend(change.account.is_none().then(|| keccak256(address)));
        for (slot, _) in change.slots.iter().filter(|(_, value)| value.is_zero()) {
            removed.add_slot(*address, (*slot).into());
        }
    }
    let (mut nodes, stored) = (BTreeSet::new(), world.tables());
    for (key, slots) in &keys.0 {
        let (leaf, proof) = world.accounts().prove(stored, key)?;
        nodes.extend(proof);
        let Some(leaf) = leaf else { continue };
        let source = stored.slots(key);
        for slot in slots {
            nodes.extend(leaf.storage.prove(&source, slot)?.1);
        }
        if let Some(removed) = removed.0.get(key) {
            add_siblings(&leaf.storage, &source, removed, &mut nodes)?;
        }
    }
    add_siblings(world.accounts(), stored, &removed_accounts, &mut nodes)?;
    Ok(nodes.into_iter().collect())
}

/// Adds the nodes that removals can move up: when a branch is left with one child, the two merge,
/// and no proof of a removed key contains that child.
fn add_siblings<V: Leaf>(
    trie: &Trie<V>,
    source: &impl Source<V>,
    removed: &BTreeSet<B256>,
    nodes: &mut BTreeSet<Bytes>,
) -> Result<(), StateError> {
    let has_removed = |prefix: &Prefix| {
        let (first, last) = bounds(&prefix.path, prefix.depth);
        removed.range(first..=last).next().is_some()
    };
    let root = trie.root.clone().map(|root| (root, Prefix { depth: 0, path: B256::ZERO }));
    let mut open: Vec<(Link<V>, Prefix)> = root.into_iter().collect();
    while let Some((link, prefix)) = open.pop() {
        if !has_removed(&prefix) {
            continue;
        }
        match &fetched(&link, source, prefix)?.kind {
            Kind::Extension { key, len, child } => {
                let depth = prefix.depth + usize::from(*len);
                open.push((Link::clone(child), Prefix { depth, path: *key }));
            }
            Kind::Branch { children, .. } => {
                let depth = prefix.depth + 1;
                let children = children.iter().enumerate().filter_map(|(index, child)| {
                    let path = with_nibble(prefix.path, prefix.depth, index);
                    Some((child.clone()?, Prefix { depth, path }))
                });
                let (touched, others): (Vec<_>, Vec<_>) =
                    children.partition(|(_, prefix)| has_removed(prefix));
                if let [(only, prefix)] = &others[..] {
                    nodes.insert(fetched(only, source, *prefix)?.rlp(depth).into());
                }
                open.extend(touched);
            }
            Kind::Leaf { .. } | Kind::Stored { .. } => {}
        }
    }
    Ok(())
}
