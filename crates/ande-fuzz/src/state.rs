//! State sync and snapshot files.

use std::collections::BTreeSet;

use alloy::primitives::keccak256;
use ande_execution::{
    fuzzing::reencode_receipts,
    state::{StateChunk, StateWant},
};
use ande_sync::fuzzing::{chain_snapshot, read_snapshot, state_snapshot};

use crate::{
    compress, decompress, join,
    sample::{RUNTIME, SAMPLE},
    split,
};

/// Every request of a state sync of the sample, with its response. An overstated number of accounts adds the responses
/// that list subtries.
fn exchanges() -> Vec<(StateWant, StateChunk)> {
    let state = &SAMPLE.state;
    let root = |accounts| StateWant::root(state.block().state_root, accounts);
    let mut wanted: BTreeSet<_> =
        [state.accounts().unwrap(), u32::MAX].into_iter().filter_map(root).collect();
    let mut exchanges = Vec::new();
    while let Some(want) = wanted.pop_first() {
        let chunk = state.read(&want).unwrap().unwrap();
        wanted.extend(want.below(&chunk).unwrap_or_default());
        exchanges.push((want, chunk));
    }
    exchanges
}

/// The input is a request and the chunk that a peer returns for it.
pub(crate) fn run_chunk(input: &[u8]) -> bool {
    let (want, bytes) = split(input);
    let Ok(chunk) = StateChunk::from_bytes(bytes) else { return false };
    assert_eq!(chunk.to_bytes(), bytes);
    StateWant::from_bytes(want).is_ok_and(|want| want.below(&chunk).is_ok())
}

pub(crate) fn seeds_chunk() -> Vec<Vec<u8>> {
    exchanges().iter().map(|(want, chunk)| join(&want.to_bytes(), &chunk.to_bytes())).collect()
}

/// The input is a request to a node that serves its state.
pub(crate) fn run_request(input: &[u8]) -> bool {
    // A read error means a damaged state. No request may cause one.
    StateWant::from_bytes(input).is_ok_and(|want| SAMPLE.state.read(&want).unwrap().is_some())
}

pub(crate) fn seeds_request() -> Vec<Vec<u8>> {
    exchanges().iter().map(|(want, _)| want.to_bytes()).collect()
}

pub(crate) fn run_receipts(input: &[u8]) -> bool {
    let Some(encoded) = reencode_receipts(input) else { return false };
    assert_eq!(reencode_receipts(&encoded), Some(encoded));
    true
}

pub(crate) fn seeds_receipts() -> Vec<Vec<u8>> {
    vec![SAMPLE.state.receipts().unwrap().to_vec()]
}

/// The input is the uncompressed content of a snapshot file, without the checksum at its end.
pub(crate) fn run_snapshot(content: &[u8]) -> bool {
    let file = compress(&[content, keccak256(content).as_slice()].concat());
    RUNTIME.block_on(read_snapshot(&file)).is_some()
}

pub(crate) fn seeds_snapshot() -> Vec<Vec<u8>> {
    let (identity, commits) = (SAMPLE.identity, &SAMPLE.commits);
    let state = state_snapshot(identity, commits[1].clone(), SAMPLE.state.clone());
    let content = |file: Option<Vec<u8>>| {
        let content = decompress(&file.unwrap());
        content[..content.len() - 32].to_vec()
    };
    vec![content(chain_snapshot(identity, commits)), content(RUNTIME.block_on(state))]
}
