//! State sync, snapshot files, and the dumps and state files of other chains.

use std::collections::BTreeSet;

use alloy::primitives::{Address, keccak256};
use ande_execution::{
    fuzzing::reencode_receipts,
    state::{StateChunk, StateWant},
};
use ande_sync::fuzzing::{
    chain_snapshot, convert_dump, read_snapshot, read_state_file, state_snapshot,
};
use serde_json::json;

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
    RUNTIME.block_on(read_snapshot(&file_of(content))).is_some()
}

pub(crate) fn seeds_snapshot() -> Vec<Vec<u8>> {
    let (identity, commits) = (SAMPLE.identity, &SAMPLE.commits);
    let state = state_snapshot(identity, commits[1].clone(), SAMPLE.state.clone());
    vec![content_of(chain_snapshot(identity, commits)), content_of(RUNTIME.block_on(state))]
}

fn file_of(content: &[u8]) -> Vec<u8> {
    compress(&[content, keccak256(content).as_slice()].concat())
}

fn content_of(file: Option<Vec<u8>>) -> Vec<u8> {
    let content = decompress(&file.unwrap());
    content[..content.len() - 32].to_vec()
}

/// The input is a dump. Every accepted dump must give a valid state file.
pub(crate) fn run_dump(dump: &[u8]) -> bool {
    convert_dump(dump).inspect(|file| assert!(read_state_file(file))).is_some()
}

/// An account of `geth dump`, of `geth snapshot dump`, of anvil, and of reth's tables.
pub(crate) fn seeds_dump() -> Vec<Vec<u8>> {
    let (address, key, code) = (Address::repeat_byte(1), keccak256("key"), keccak256([0x5f]));
    let analysed = json!({ "LegacyAnalyzed": { "bytecode": "0x5f00", "original_len": 1 } });
    let dumps = [
        json!({ "balance": "7", "code": "0x5f", "storage": { "0x01": "2a" }, "address": address }),
        json!({ "nonce": 1, "storage": { key.to_string(): "820100" }, "key": key }),
        json!({ "block": [{}], "accounts": { address.to_string(): { "balance": "0x7" } } }),
        json!([
            [key, { "nonce": 1, "balance": "0x7", "bytecode_hash": code }],
            [key, { "key": key, "value": "0x2a" }],
            [code, analysed],
        ]),
    ];
    dumps.iter().map(|dump| dump.to_string().into_bytes()).collect()
}

/// The input is the uncompressed content of a state file, without the checksum at its end.
pub(crate) fn run_file(content: &[u8]) -> bool {
    read_state_file(&file_of(content))
}

pub(crate) fn seeds_file() -> Vec<Vec<u8>> {
    seeds_dump().iter().map(|dump| content_of(convert_dump(dump))).collect()
}
