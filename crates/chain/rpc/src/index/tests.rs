//! Compares searches with a scan of a model chain that grows, is pruned and is rolled back.

use std::{collections::BTreeMap, fs, ops::Range, path::Path};

use alloy_primitives::B256;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use crate::index::{
    BlockSummary, Index, Order, Query, Step,
    block::IndexedBlock,
    postings::{GROUP_BLOCKS, Position},
    query::Term,
    writer::{GROUP_POSTINGS, Writer},
};

/// The terms of each transaction of a block.
type Terms = Vec<Vec<u64>>;

fn indexed(number: u64, hash: B256, transactions: &Terms) -> IndexedBlock {
    let all = transactions.iter().zip(0..).flat_map(|(terms, index)| {
        terms.iter().map(move |term| (Term(*term), Position::new(number, index)))
    });
    let mut postings: Vec<_> = all.collect();
    postings.sort_unstable();
    postings.dedup();
    IndexedBlock { number, hash, postings, summary: BlockSummary::new(number, &[(3, hash)]) }
}

fn query(clauses: &[Vec<u64>]) -> Query {
    let terms = |clause: &Vec<u64>| clause.iter().copied().map(Term).collect();
    Query { clauses: clauses.iter().map(terms).collect() }
}

fn steps(writer: &Writer, clauses: &[Vec<u64>], blocks: Range<u64>, order: Order) -> Vec<Step> {
    let index = Index::default();
    index.publish(Some(writer.view()));
    index.search(query(clauses), blocks, order).collect()
}

/// Low terms are common, and high terms are rare.
fn any_term(rng: &mut StdRng) -> u64 {
    let bits = rng.random_range(1..10);
    rng.random_range(0..1 << bits)
}

fn any_list<T>(rng: &mut StdRng, lengths: Range<usize>, one: impl Fn(&mut StdRng) -> T) -> Vec<T> {
    (0..rng.random_range(lengths)).map(|_| one(rng)).collect()
}

/// Opens the index and removes the groups that are not in the chain, as the indexer does.
fn reopen(dir: &Path, chain: &BTreeMap<u64, (B256, Terms)>) -> Writer {
    let mut writer = Writer::open(dir).unwrap();
    while let Some(newest) = writer.group(Order::Descending).unwrap()
        && chain.get(&newest.last).is_none_or(|(hash, _)| *hash != newest.hash)
    {
        writer.roll_back(newest).unwrap();
    }
    writer
}

fn check_random_query(
    rng: &mut StdRng,
    writer: &Writer,
    chain: &BTreeMap<u64, (B256, Terms)>,
    kept: Range<u64>,
) {
    let clauses = any_list(rng, 1..4, |rng| any_list(rng, 1..4, any_term));
    let start = rng.random_range(kept.clone());
    let blocks = if rng.random() { kept } else { start..rng.random_range(start..=kept.end) };
    let order = if rng.random() { Order::Ascending } else { Order::Descending };
    let scan = |block: u64| -> Vec<u16> {
        let has =
            |terms: &Vec<u64>| clauses.iter().all(|any| any.iter().any(|it| terms.contains(it)));
        chain[&block].1.iter().zip(0..).filter(|(terms, _)| has(terms)).map(|(_, at)| at).collect()
    };
    let mut visited = Vec::new();
    for step in steps(writer, &clauses, blocks.clone(), order) {
        match step {
            Step::Scan(mut unindexed) => {
                assert!(unindexed.start >= writer.next(), "{unindexed:?} are indexed");
                let each = std::iter::from_fn(|| order.next(&mut unindexed));
                visited.extend(each.map(|block| (block, scan(block))));
            }
            Step::Read { block, transactions, summary } => {
                assert_eq!(summary.timestamp_ms(), block);
                assert_eq!(summary.transaction_hash(3), Some(chain[&block].0));
                assert_eq!(summary.transaction_hash(2), None);
                visited.push((block, transactions));
            }
            Step::Skip(block) => visited.push((block, Vec::new())),
        }
    }
    if order == Order::Descending {
        visited.reverse();
    }
    assert!(visited.is_sorted_by(|one, next| one.0 < next.0), "{visited:?}");
    assert!(visited.iter().all(|(block, _)| blocks.contains(block)), "{visited:?}");
    visited.retain(|(_, transactions)| !transactions.is_empty());
    let expected = blocks.clone().map(|block| (block, scan(block))).filter(|it| !it.1.is_empty());
    assert_eq!(visited, expected.collect::<Vec<_>>(), "{clauses:?} in {blocks:?}, {order:?}");
}

#[test]
fn searches_equal_a_scan_after_restarts_pruning_and_reorgs() {
    for seed in 0..3 {
        let (rng, dir) = (&mut StdRng::seed_from_u64(seed), tempfile::tempdir().unwrap());
        let (mut chain, mut kept) = (BTreeMap::new(), 1..1);
        let mut writer = reopen(dir.path(), &chain);
        for _ in 0..25 {
            for _ in 0..rng.random_range(1..3 * GROUP_BLOCKS) {
                let terms = any_list(rng, 0..4, |rng| any_list(rng, 1..5, any_term));
                chain.insert(kept.end, (B256::from(rng.random::<[u8; 32]>()), terms));
                kept.end += 1;
            }
            match rng.random_range(0..6) {
                0 => kept.start = rng.random_range(kept.clone()),
                event @ (1 | 2) => {
                    if event == 1 {
                        kept.end = rng.random_range(kept.clone()) + 1;
                    }
                    chain.retain(|block, _| kept.contains(block));
                    writer.close();
                    writer = reopen(dir.path(), &chain);
                }
                _ => {}
            }
            while writer.prune(kept.start).unwrap() {}
            assert!(writer.written().start + GROUP_BLOCKS > kept.start, "pruning follows");
            // The index may lag behind the chain.
            for number in writer.next()..kept.end.saturating_sub(rng.random_range(0..20)) {
                let (hash, terms) = &chain[&number];
                writer.append(indexed(number, *hash, terms)).unwrap();
            }
            (0..15).for_each(|_| check_random_query(rng, &writer, &chain, kept.clone()));
        }
    }
}

/// Indexes `groups` full groups. Every block has term 0, and block 100 also has term 1.
fn filled(dir: &Path, groups: u64) -> Writer {
    let mut writer = Writer::open(dir).unwrap();
    for number in 1..=groups * GROUP_BLOCKS {
        let terms = vec![vec![0], vec![0, if number == 100 { 1 } else { 2 }]];
        writer.append(indexed(number, B256::ZERO, &terms)).unwrap();
    }
    writer
}

#[test]
fn the_rarest_term_decides_the_number_of_steps() {
    let dir = tempfile::tempdir().unwrap();
    let writer = filled(dir.path(), 50);
    for clauses in [[vec![0], vec![1]], [vec![1], vec![0]]] {
        for order in [Order::Ascending, Order::Descending] {
            let steps = steps(&writer, &clauses, 1..writer.next(), order);
            let reads = steps.iter().filter(|step| !matches!(step, Step::Skip(_)));
            assert!(matches!(reads.collect::<Vec<_>>()[..], [Step::Read { block: 100, .. }]));
            assert!(steps.len() <= 3, "{steps:?}");
        }
    }
}

#[test]
fn pruning_deletes_every_entry_of_a_group() {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = filled(dir.path(), 3);
    while writer.prune(2 * GROUP_BLOCKS + 9).unwrap() {}
    let first_group = |term| {
        let found = writer.view().disk.postings(Term(term), &(0..u64::MAX), Order::Ascending);
        found.unwrap().map(|(group, _)| group)
    };
    assert_eq!([0, 1].map(first_group), [Some(3 * GROUP_BLOCKS), None]);
    assert!(writer.prune(1).unwrap_err().needs_rebuild(), "older receipts have come back");
}

#[test]
fn large_blocks_end_a_group_early() {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = Writer::open(dir.path()).unwrap();
    let terms = vec![vec![0]; GROUP_POSTINGS / 4];
    (1..=5).for_each(|number| writer.append(indexed(number, B256::ZERO, &terms)).unwrap());
    assert_eq!((writer.written(), writer.next()), (1..5, 6));
    let whole = |step: &Step| matches!(step, Step::Read { transactions, .. } if transactions.len() == terms.len());
    assert_eq!(
        steps(&writer, &[vec![0]], 2..6, Order::Ascending).iter().filter(|it| whole(it)).count(),
        4
    );
}

#[test]
fn a_search_scans_what_a_corrupt_file_hides_and_requests_a_rebuild() {
    let dir = tempfile::tempdir().unwrap();
    let writer = filled(dir.path(), 2);
    for file in writer.view().disk.disk.flush_postings() {
        let mut bytes = fs::read(&file).unwrap();
        bytes[60] ^= 1;
        fs::write(file, bytes).unwrap();
    }
    writer.check().unwrap();
    let steps = steps(&writer, &[vec![0]], 5..90, Order::Ascending);
    assert!(matches!(&steps[..], [Step::Scan(blocks)] if *blocks == (5..90)), "{steps:?}");
    assert!(writer.check().unwrap_err().needs_rebuild());
}
