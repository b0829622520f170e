//! EIP-4844 blobs: commitments and proofs, sending them ahead of their batch, and reading them back.

mod beacon;
mod bundle;
mod source;
mod staging;

pub use alloy::eips::eip4844::Blob;
pub use ande_kzg::KzgError;
pub use bundle::{BlobBundle, BlobForm, CommitmentAndProof, versioned_hash};
pub use source::BlobSource;
pub use staging::{can_stage, find_staging, staged_until};
