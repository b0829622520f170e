//! The trie against the reference implementation.

use std::collections::BTreeMap;

use alloy_primitives::{B256, keccak256};
use alloy_trie::{EMPTY_ROOT_HASH, HashBuilder, Nibbles, proof::verify_proof};
use ande_util::failpoint::test_support::Random;

use super::{
    Damage, StateError,
    node::{Leaf, Subtrie},
    subtrie_diff::changed_subtries,
    subtries::{Prefix, Source},
    trie::Trie,
};

impl Leaf for Vec<u8> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }
}

/// Keys of all kinds of company: alone, together for long, apart only at the end.
fn mixed_keys(random: &mut Random, count: usize) -> Vec<B256> {
    let mut keys: Vec<B256> = Vec::new();
    while keys.len() < count {
        let mut key = B256::from_slice(&random.bytes(32));
        match random.next(4) {
            0 => {}
            1 => {
                key = B256::ZERO;
                key.0[0] = random.next(3) as u8;
                key.0[31] = random.next(256) as u8;
            }
            2 => {
                key = B256::repeat_byte(0x11);
                key.0[random.next(32) as usize] = random.next(256) as u8;
            }
            _ => {
                if let Some(other) = keys.get(random.next(count as u64) as usize) {
                    let cut = random.next(32) as usize;
                    key.0[..cut].copy_from_slice(&other.0[..cut]);
                }
            }
        }
        keys.push(key);
    }
    keys
}

type Model = BTreeMap<B256, Vec<u8>>;

/// What is on disk of a trie.
#[derive(Clone, Debug, Default, PartialEq)]
struct Tables {
    entries: Model,
    subtries: BTreeMap<Prefix, Subtrie>,
}

impl Tables {
    /// Writes what is different between two tries.
    fn write(&mut self, before: &Trie<Vec<u8>>, after: &Trie<Vec<u8>>, keys: &[B256], now: &Model) {
        changed_subtries(before, after, keys, &mut |prefix, subtrie| match subtrie {
            Some(subtrie) => drop(self.subtries.insert(prefix, subtrie)),
            None => drop(self.subtries.remove(&prefix)),
        });
        self.entries.clone_from(now);
    }
}

impl Source<Vec<u8>> for Tables {
    fn entries(&self, prefix: Prefix) -> Result<Vec<(B256, Vec<u8>)>, StateError> {
        let (first, last) = prefix.keys();
        let entries = self.entries.range(first..=last);
        Ok(entries.map(|(key, value)| (*key, value.clone())).collect())
    }

    fn subtries(&self, prefix: Prefix) -> Result<Vec<(Prefix, Subtrie)>, StateError> {
        let (first, last) = prefix.keys();
        let at = |depth| {
            let range = Prefix { depth, path: first }..=Prefix { depth, path: last };
            self.subtries
                .range(range)
                .map(|(prefix, subtrie)| (*prefix, *subtrie))
                .collect::<Vec<_>>()
        };
        Ok((prefix.depth + 1..=64).map(at).find(|found| !found.is_empty()).unwrap_or_default())
    }

    fn damage(&self, prefix: Prefix) -> StateError {
        let key = prefix.path.to_vec().into();
        Damage::Entry { table: "test", key, reason: "another hash" }.into()
    }
}

fn reference_root(model: &Model) -> B256 {
    let mut builder = HashBuilder::default();
    for (key, value) in model {
        builder.add_leaf(Nibbles::unpack(key), value);
    }
    builder.root()
}

fn check_proofs(
    trie: &Trie<Vec<u8>>,
    tables: &Tables,
    model: &Model,
    keys: &[B256],
    context: &str,
) {
    let root = trie.root();
    for key in keys {
        let (found, proof) = trie.prove(tables, key).unwrap();
        let value = model.get(key).cloned();
        assert_eq!(found, value);
        verify_proof(root, Nibbles::unpack(key), value.clone(), &proof)
            .unwrap_or_else(|error| panic!("{context} key {key}: {error}"));
        // It proves nothing else.
        let mut wrong = value.clone().unwrap_or_default();
        wrong.push(1);
        assert!(verify_proof(root, Nibbles::unpack(key), Some(wrong), &proof).is_err());
        if value.is_some() {
            assert!(verify_proof(root, Nibbles::unpack(key), None, &proof).is_err(), "{context}");
        }
    }
}

#[test]
fn every_sequence_of_changes_leads_to_the_reference_root() {
    for seed in 0..250 {
        let mut random = Random(seed);
        let count = if seed % 4 == 0 { 250 } else { 60 };
        let keys = mixed_keys(&mut random, count);
        let strangers = mixed_keys(&mut random, 20);
        let (mut trie, mut model) = (Trie::default(), Model::new());
        // What a node has on disk, the trie as it was written there, and what changed since.
        let (mut tables, mut written, mut changed) = (Tables::default(), Trie::default(), vec![]);
        // Older states, which later changes must not touch.
        let mut old: Vec<(Trie<Vec<u8>>, Tables, Model)> = Vec::new();
        // Some runs hash rarely, so that nodes without references are changed too.
        let every = 1 + random.next(20);
        let growing = 3 + random.next(5);
        for step in 0..5 * count as u64 {
            let context = format!("seed {seed} step {step}");
            let key = keys[random.next(count as u64) as usize];
            changed.push(key);
            if random.next(10) < growing {
                // Values of any length, also such that nodes fit into their parents.
                let length = if random.next(2) == 0 { 1 + random.next(3) } else { random.next(90) };
                let mut value = random.bytes(length);
                value.push(1 + random.next(255) as u8);
                trie.insert(&tables, key, value.clone()).unwrap();
                model.insert(key, value);
            } else {
                assert_eq!(trie.remove(&tables, &key).unwrap(), model.remove(&key).is_some());
            }
            assert_eq!(trie.find(&key).unwrap(), model.get(&key), "{context}");
            if step % every == 0 {
                assert_eq!(trie.root(), reference_root(&model), "{context}");
            }
            if random.next(30) == 0 {
                changed.sort_unstable();
                tables.write(&written, &trie, &changed, &model);
                changed.clear();
                // As if all had been written at once.
                let (mut whole, mut fresh) = (Trie::default(), Tables::default());
                for (key, value) in &model {
                    whole.insert(&fresh, *key, value.clone()).unwrap();
                }
                let all: Vec<_> = model.keys().copied().collect();
                fresh.write(&Trie::default(), &whole, &all, &model);
                assert_eq!(tables, fresh, "{context}");
                // What is on disk may leave the memory.
                let on_disk = trie.clone();
                match random.next(3) {
                    0 => trie.evict(&on_disk),
                    1 => trie.evict_shard(&on_disk, random.next(2) as u8 * 0x11),
                    _ => {}
                }
                written = trie.clone();
                let asked = strangers[random.next(20) as usize];
                assert_eq!(trie.get(&tables, &asked).unwrap(), model.get(&asked));
                if random.next(3) == 0 {
                    old.push((trie.clone(), tables.clone(), model.clone()));
                }
            }
        }
        let context = format!("seed {seed}");
        old.push((trie.clone(), tables.clone(), model.clone()));
        for (trie, tables, model) in &old {
            assert_eq!(trie.root(), reference_root(model), "{context}: a copy was changed");
            check_proofs(trie, tables, model, &keys, &context);
            check_proofs(trie, tables, model, &strangers, &context);
            let mut entries = Vec::new();
            trie.for_each(tables, &mut |key, value| entries.push((*key, value.clone()))).unwrap();
            assert_eq!(entries, model.clone().into_iter().collect::<Vec<_>>());
        }
        // Down to nothing, in another order.
        let mut left: Vec<B256> = model.keys().copied().collect();
        while !left.is_empty() {
            let key = left.swap_remove(random.next(left.len() as u64) as usize);
            assert!(trie.remove(&tables, &key).unwrap() && !trie.remove(&tables, &key).unwrap());
            model.remove(&key);
            if left.len() % 5 < 2 {
                assert_eq!(trie.root(), reference_root(&model), "{context}");
            }
        }
        assert!(trie.is_empty());
        assert_eq!(trie.root(), EMPTY_ROOT_HASH);
    }
}

#[test]
fn a_database_that_does_not_match_the_trie_is_rejected() {
    let mut random = Random(7);
    for _ in 0..200 {
        let (mut trie, mut model, mut tables) = (Trie::default(), Model::new(), Tables::default());
        for index in 0..400_u64 {
            let key = keccak256(index.to_be_bytes());
            trie.insert(&tables, key, vec![1; 33]).unwrap();
            model.insert(key, vec![1; 33]);
        }
        let keys: Vec<_> = model.keys().copied().collect();
        trie.root();
        tables.write(&Trie::default(), &trie, &keys, &model);
        let key = keys[random.next(400) as usize];
        match random.next(3) {
            0 => drop(tables.entries.remove(&key)),
            1 => drop(tables.entries.insert(key, vec![2; 33])),
            _ => {
                let subtries = tables.subtries.len() as u64;
                let prefix = *tables.subtries.keys().nth(random.next(subtries) as usize).unwrap();
                tables.subtries.remove(&prefix);
            }
        }
        let on_disk = trie.clone();
        trie.evict(&on_disk);
        assert!(matches!(trie.find(&key), Err(super::trie::OnDisk)));
        let refused = keys.iter().find_map(|key| trie.get(&tables, key).err());
        assert!(refused.unwrap().to_string().contains("another hash"));
    }
}

#[test]
fn competing_tries_share_their_unchanged_nodes() {
    let none = Tables::default();
    let mut base = Trie::default();
    let mut model = Model::new();
    for index in 0..2_000_u64 {
        let key = keccak256(index.to_be_bytes());
        base.insert(&none, key, index.to_be_bytes().to_vec()).unwrap();
        model.insert(key, index.to_be_bytes().to_vec());
    }
    base.hash_in_parallel();
    let root = base.root();
    assert_eq!(root, reference_root(&model));
    let rivals = (0..8_u64).map(|rival| {
        let (mut trie, mut model) = (base.clone(), model.clone());
        for index in 0..50 {
            let key = keccak256((rival * 40 + index).to_be_bytes());
            if index % 3 == 0 {
                trie.remove(&none, &key).unwrap();
                model.remove(&key);
            } else {
                trie.insert(&none, key, vec![rival as u8 + 1; 40]).unwrap();
                model.insert(key, vec![rival as u8 + 1; 40]);
            }
        }
        (trie, model)
    });
    // All of them prepared before any is hashed, then hashed at the same time.
    let rivals: Vec<_> = rivals.collect();
    std::thread::scope(|scope| {
        for (trie, model) in &rivals {
            scope.spawn(move || assert_eq!(trie.root(), reference_root(model)));
        }
    });
    assert_eq!(base.root(), root);
}

#[test]
fn paths_of_full_length_are_built_and_dropped_on_a_small_stack() {
    let work = || {
        // Keys that part at every depth: the deepest trie there is.
        let none = Tables::default();
        let mut trie = Trie::default();
        let mut model = Model::new();
        for depth in 0..64 {
            let mut key = B256::ZERO;
            key.0[depth / 2] = if depth % 2 == 0 { 0x10 } else { 0x01 };
            trie.insert(&none, key, vec![depth as u8; 33]).unwrap();
            model.insert(key, vec![depth as u8; 33]);
        }
        assert_eq!(trie.root(), reference_root(&model));
        let copy = trie.clone();
        for key in model.keys() {
            trie.remove(&none, key).unwrap();
        }
        drop(trie);
        assert_eq!(copy.root(), reference_root(&model));
    };
    std::thread::Builder::new().stack_size(256 << 10).spawn(work).unwrap().join().unwrap();
}
