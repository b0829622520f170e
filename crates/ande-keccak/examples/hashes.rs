//! Time for the hashes and the root of a block of transfers, beside alloy's.
//!
//!     cargo run --release --package ande-keccak --example hashes

use std::{hint::black_box, time::Instant};

use alloy_primitives::keccak256;
use alloy_trie::root::ordered_trie_root_encoded;
use ande_keccak::{hash_all, ordered_root};

const ITEMS: usize = 6_000;
const RUNS: usize = 30;

fn main() {
    // A transfer, and its receipt.
    for bytes in [115, 267] {
        let items = vec![vec![1_u8; bytes]; ITEMS];
        println!(
            "{bytes} bytes, ns each: hash {:.0} (alloy {:.0}), root {:.0} (alloy {:.0})",
            fastest(|| hash_all(items.iter().map(Vec::as_slice))),
            fastest(|| items.iter().map(keccak256).collect::<Vec<_>>()),
            fastest(|| ordered_root(&items, |item, out| out.extend_from_slice(item))),
            fastest(|| ordered_trie_root_encoded(&items)),
        );
    }
}

fn fastest<T>(work: impl Fn() -> T) -> f64 {
    let run = |_| {
        let start = Instant::now();
        black_box(work());
        start.elapsed().as_secs_f64() * 1e9 / ITEMS as f64
    };
    (0..RUNS).map(run).fold(f64::INFINITY, f64::min)
}
