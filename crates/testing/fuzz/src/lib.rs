//! Fuzz targets for the decoders of this repository. Not shipped.
//!
//! A target is a plain function that panics when it finds a bug. `cargo xtask fuzz` runs the targets under libFuzzer,
//! and the tests of this crate replay their seeds and the inputs in `corpus/`. Where a format has compression, a
//! checksum or a signature, the target adds it to the input, so that mutations reach the decoder behind it.

// A panic is how a target reports a bug.
#![allow(clippy::unwrap_used)]

mod batches;
mod blocks;
mod delay;
mod peers;
mod sample;
mod state;
mod transactions;

use ande_consensus_bft::fuzzing as consensus;

/// A decoder to fuzz.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The target's name on the command line and in `corpus/`.
    pub name: &'static str,
    /// Runs one input. Returns whether the decoder accepted it.
    pub run: fn(&[u8]) -> bool,
    /// Inputs made by the product's encoders.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

const fn target(name: &'static str, run: fn(&[u8]) -> bool, seeds: fn() -> Vec<Vec<u8>>) -> Target {
    Target { name, run, seeds }
}

/// All targets.
pub const TARGETS: &[Target] = &[
    target("consensus-message", consensus::decode_message, consensus::seeds),
    target("consensus-wal", consensus::recover_log, consensus::seeds),
    target("block", blocks::run, blocks::seeds),
    target("batch-v1", batches::run_v1, batches::seeds_v1),
    target("batch-v2", batches::run_v2, batches::seeds_v2),
    target("batch-data", batches::run_data, batches::seeds_data),
    target("batch-submission", batches::run_submission, batches::seeds_submission),
    target("blob", batches::run_blob, batches::seeds_data),
    target("state-chunk", state::run_chunk, state::seeds_chunk),
    target("state-request", state::run_request, state::seeds_request),
    target("state-receipts", state::run_receipts, state::seeds_receipts),
    target("snapshot", state::run_snapshot, state::seeds_snapshot),
    target("state-dump", state::run_dump, state::seeds_dump),
    target("state-file", state::run_file, state::seeds_file),
    target("peer-request", peers::run_request, peers::seeds_request),
    target("transaction", transactions::run, transactions::seeds),
    target("rpc-batch", transactions::run_rpc_batch, transactions::seeds_rpc_batch),
    target("delay-proof", delay::run, delay::seeds),
    target("sign-guard", ande_signing::slashing_protection::fuzzing::read_guard, || {
        vec![ande_signing::slashing_protection::fuzzing::guard_seed()]
    }),
];

/// Joins two byte strings into one input. The first must be shorter than 64 KiB.
fn join(first: &[u8], second: &[u8]) -> Vec<u8> {
    [&u16::try_from(first.len()).unwrap().to_le_bytes(), first, second].concat()
}

/// The inverse of [`join`]. Any input gives two byte strings.
fn split(input: &[u8]) -> (&[u8], &[u8]) {
    let Some((length, rest)) = input.split_first_chunk() else { return (&[], &[]) };
    rest.split_at(usize::from(u16::from_le_bytes(*length)).min(rest.len()))
}

/// A Zstandard frame that states the size of its content.
fn compress(content: &[u8]) -> Vec<u8> {
    zstd::bulk::compress(content, 1).unwrap()
}

fn decompress(frame: &[u8]) -> Vec<u8> {
    zstd::decode_all(frame).unwrap()
}
