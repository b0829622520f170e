//! KZG commitments and proofs for the blobs that carry batches to L1.
//!
//! * [`commit`] computes the commitment of a [`Blob`].
//! * [`commit_and_prove`] also computes the EIP-4844 blob proof and, on request, the EIP-7594
//!   (PeerDAS) cell proofs.
//! * [`verify`] checks the proofs of several blobs by batch verification.
//!
//! The prover is ANDE's own. It computes fixed-base multi-scalar multiplications by Pippenger's
//! bucket method, with batched affine additions in SIMD lanes. All cell proofs of a blob are
//! computed together with FFTs, as in FK20 (Feist and Khovratovich).
//!
//! Verifying, committing and proving cells each precompute lookup tables from Ethereum's trusted
//! setup on first use, which can take seconds. [`make_tables`] and [`make_tables_to_verify`] do
//! that ahead of time. Proving and verifying are CPU-heavy, so call them from a thread that may
//! block.
//!
//! # Invariants
//!
//! rust-eth-kzg is the reference implementation, and verifies every proof before the caller gets
//! it. After a mismatch, or when [`ande_simd`] is switched off, the reference also does the
//! proving.

mod buckets;
mod cells;
mod field;
mod pairs;
mod polynomial;
mod prover;
mod reference;
mod setup_table;

use std::sync::LazyLock;

use alloy_primitives::{FixedBytes, fixed_bytes, keccak256};
use ande_simd::{Backend, SelfTest};
use eip4844::{VerifierError, constants::BYTES_PER_BLOB};
use pulp::Arch;

use self::reference::BLOBS;

/// 4,096 elements of 32 bytes.
pub type Blob = FixedBytes<BYTES_PER_BLOB>;
/// A commitment or a proof.
pub type Point = FixedBytes<48>;

/// The name of this crate's primitive in logs.
const PRIMITIVE: &str = "kzg";
static SELF_TEST: SelfTest =
    SelfTest::new(PRIMITIVE, || prover::commit(Arch::new(), &known_blob()) == Ok(KNOWN_COMMITMENT));
/// The commitment of [`known_blob`] according to c-kzg.
const KNOWN_COMMITMENT: Point = fixed_bytes!(
    "0x8e41b60073e8bd45fb7a4023e9b788e696c6f24aca315679f2b36946756a8d2e1260e96993cb888173b3e6cef1597d06"
);

/// The data that is sent along with a blob.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proved {
    /// The hash of the commitment identifies the blob.
    pub commitment: Point,
    /// For [`verify`].
    pub proof: Point,
    /// The proofs of all cells, as transactions of EIP-7594 carry them.
    pub cells: Vec<Point>,
}

/// The reason why proving or verifying blobs failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KzgError {
    /// The caller cancelled the computation.
    #[error("the proof computation was cancelled")]
    Unwanted,
    /// A blob, commitment or proof is malformed.
    #[error("malformed blob, commitment or proof: {0}")]
    Malformed(String),
    /// The number of commitments or proofs differs from the number of blobs.
    #[error("{got} commitments and proofs for {blobs} blobs")]
    Count {
        /// The number of commitments or proofs.
        got: usize,
        /// The number of blobs.
        blobs: usize,
    },
    /// The proof does not hold.
    #[error("the commitments do not match the blobs")]
    WrongProof,
}

impl From<eip4844::Error> for KzgError {
    fn from(error: eip4844::Error) -> Self {
        match error {
            eip4844::Error::Verifier(VerifierError::InvalidProof) => Self::WrongProof,
            other => Self::Malformed(format!("{other:?}")),
        }
    }
}

/// The backend in use. Does not run the known-answer test, which needs the prover's tables and waits for their first use.
#[must_use]
pub fn backend() -> Backend {
    if ande_simd::is_enabled() { pairs::backend(Arch::new()) } else { Backend::Scalar }
}

/// Precomputes the lookup tables of [`commit_and_prove`], unless they exist.
pub fn make_tables(with_cells: bool) {
    if SELF_TEST.allows_simd() {
        prover::make_tables(with_cells);
        reference::make_verifier_tables(with_cells);
    } else {
        reference::make_prover_tables(with_cells);
    }
}

/// Commitment of a blob. It has no proof to verify, so only the known-answer test covers it.
///
/// # Errors
/// [`KzgError::Malformed`] if the blob has a non-canonical field element.
pub fn commit(blob: &Blob) -> Result<Point, KzgError> {
    if SELF_TEST.allows_simd() {
        prover::commit(Arch::new(), blob)
    } else {
        reference::commit(blob)
    }
}

/// Computes the commitment and the proof of a blob, and its cell proofs if `with_cells` is set. The
/// reference library has verified or computed all of them.
///
/// # Errors
/// Fails like [`commit`].
pub fn commit_and_prove(blob: &Blob, with_cells: bool) -> Result<Proved, KzgError> {
    if SELF_TEST.allows_simd() {
        let proved = prover::commit_and_prove(Arch::new(), blob, with_cells)?;
        if reference::accepts(blob, &proved) {
            return Ok(proved);
        }
        ande_simd::report_mismatch(PRIMITIVE);
    }
    reference::commit_and_prove(blob, with_cells)
}

/// A blob whose polynomial has coefficients of full size.
fn known_blob() -> Blob {
    let mut blob = Blob::ZERO;
    for (index, element) in (0_u16..).zip(blob.0.as_chunks_mut::<32>().0) {
        element[1..].copy_from_slice(&keccak256(index.to_be_bytes())[1..]);
    }
    blob
}

/// Precomputes the lookup tables of [`verify`], unless they exist.
pub fn make_tables_to_verify() {
    LazyLock::force(&BLOBS);
}

/// Checks the proofs of several blobs at once.
///
/// # Errors
/// A commitment does not match its blob, or the input is malformed.
pub fn verify(blobs: &[Blob], commitments: &[Point], proofs: &[Point]) -> Result<(), KzgError> {
    if commitments.len() != blobs.len() || proofs.len() != blobs.len() {
        let got = commitments.len().max(proofs.len());
        return Err(KzgError::Count { got, blobs: blobs.len() });
    }
    let blobs = blobs.iter().map(|blob| &blob.0).collect();
    let commitments = commitments.iter().map(|commitment| &commitment.0).collect();
    let proofs = proofs.iter().map(|proof| &proof.0).collect();
    Ok(BLOBS.verify_blob_kzg_proof_batch(blobs, commitments, proofs)?)
}
