//! Time for commitment and proof of a blob, without and with the proofs of its cells, beside the library's.
//!
//!     cargo run --release --package ande-kzg --example blobs

use std::time::{Duration, Instant};

use alloy_primitives::keccak256;
use ande_kzg::{Blob, KzgError, commit_and_prove};
use rust_eth_kzg::{DASContext, TrustedSetup, UsePrecomp};

/// The fastest of so many runs counts.
const RUNS: usize = 9;

fn main() -> Result<(), KzgError> {
    let (mut blob, library) = (Blob::ZERO, eip4844::Context::default());
    for (place, element) in blob.chunks_mut(32).enumerate() {
        element[1..].copy_from_slice(&keccak256(place.to_be_bytes())[1..]);
    }
    let by_library =
        || Ok(library.compute_blob_kzg_proof(&blob.0, &library.blob_to_kzg_commitment(&blob.0)?)?);
    measure("commitment and proof", || commit_and_prove(&blob, false))?;
    measure("the same by the library", by_library)?;
    measure("with proofs of cells", || commit_and_prove(&blob, true))?;
    // Tables of 24 MiB, about as ours.
    let cells = DASContext::new(&TrustedSetup::default(), UsePrecomp::Yes { width: 6 });
    measure("the same by the library", || {
        by_library()?;
        let proved = cells.compute_cells_and_kzg_proofs(&blob.0);
        proved.map_err(|error| KzgError::Malformed(format!("{error:?}")))
    })
}

fn measure<T>(name: &str, work: impl Fn() -> Result<T, KzgError>) -> Result<(), KzgError> {
    let run = || {
        let start = Instant::now();
        work().map(|_| start.elapsed())
    };
    let (first, mut least) = (run()?, Duration::MAX);
    for _ in 0..RUNS {
        least = least.min(run()?);
    }
    println!("{name:24} {:4} ms, the first time {:4} ms", least.as_millis(), first.as_millis());
    Ok(())
}
