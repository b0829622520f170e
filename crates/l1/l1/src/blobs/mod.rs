//! EIP-4844 blobs: commitments and proofs, sending them ahead of their batch, and reading them back.

mod beacon;
mod bundle;
mod kzg;
mod source;
mod staging;

pub use alloy::eips::eip4844::Blob;
pub use bundle::{BlobBundle, BlobForm, CommitmentAndProof, versioned_hash};
pub use kzg::KzgError;
pub use source::BlobSource;
pub use staging::{can_stage, find_staging, staged_until};
