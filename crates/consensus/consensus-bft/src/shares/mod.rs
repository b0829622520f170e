//! Erasure-coded broadcast: a large block for many validators travels as Reed-Solomon shares.
//!
//! The proposer sends each validator some shares, and that validator publishes them. The proposer
//! uploads about one and a half times the block size instead of one copy per peer, at the cost of a
//! second network hop. The shares of any two thirds of the stake reconstruct the block. Rounds
//! after the first stream the whole block.

mod coding;
mod collector;
mod plan;
#[cfg(test)]
mod tests;

use alloy_primitives::{B256, Bytes};
use alloy_rlp::{Encodable as _, RlpDecodable, RlpEncodable};
use ande_primitives::{Height, MAX_BLOCK_BYTES, NodeId, Signature, verify_inclusion};
use async_trait::async_trait;

pub(crate) use self::{
    coding::{Coding, Enough},
    collector::{Collector, Way},
};
use crate::signed_part::SignedPart;

/// Maximum size of a share. With its manifest and proof, a share is no larger than any other part.
const MAX_SHARE_BYTES: usize = 120 << 10;
/// Maximum number of shares per block.
const MAX_SHARES: usize = 1 << 10;

/// Sends shares directly to single nodes, which the consensus network cannot do.
#[async_trait]
pub trait ShareLinks: Send + Sync + 'static {
    /// Whether a node has announced that it accepts shares.
    fn takes_shares(&self, node: NodeId) -> bool;

    /// Sends a share to a node's engine. Returns false unless the node confirms receipt.
    async fn hand_over(&self, node: NodeId, share: bytes::Bytes) -> bool;
}

/// Describes the block that a set of shares encodes. Signed by the proposer of round 0.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Manifest {
    pub height: Height,
    pub block_hash: B256,
    /// Bytes of the block.
    pub length: u32,
    /// Number of shares that reconstruct the block.
    pub needed: usize,
    pub total: usize,
    /// The [inclusion root](ande_primitives::inclusion_root) of the [digests](digest) of all
    /// shares.
    pub root: B256,
    pub signature: Signature,
}

impl SignedPart for Manifest {
    const TAG: &str = "proposal-shares/2";

    fn height(&self) -> Height {
        self.height
    }

    fn message(&self) -> Vec<u8> {
        let mut message = Vec::with_capacity(128);
        self.height.encode(&mut message);
        self.block_hash.encode(&mut message);
        self.length.encode(&mut message);
        self.needed.encode(&mut message);
        self.total.encode(&mut message);
        self.root.encode(&mut message);
        message
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }
}

/// One share, with its manifest and Merkle proof.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Share {
    pub manifest: Manifest,
    pub index: usize,
    pub proof: Vec<B256>,
    pub bytes: Bytes,
}

impl Share {
    /// Whether the share's parameters are consistent and within the limits.
    pub(crate) fn is_in_bounds(&self) -> bool {
        let Manifest { length, needed, total, .. } = self.manifest;
        (1..=MAX_BLOCK_BYTES).contains(&(length as usize))
            && is_code(needed, total)
            && self.index < total
            && self.proof.len() == total.next_power_of_two().ilog2() as usize
            && self.bytes.len() == share_bytes(length as usize, needed)
            && self.bytes.len() <= MAX_SHARE_BYTES
    }

    /// Whether its Merkle proof leads to the root in the manifest.
    pub(crate) fn is_in_manifest(&self) -> bool {
        let Manifest { root, total, .. } = self.manifest;
        verify_inclusion(root, total as u32, digest(&self.bytes), self.index as u32, &self.proof)
    }
}

/// Hashes a share with BLAKE3. Speed matters, because all shares are hashed before the first is
/// sent.
fn digest(share: &[u8]) -> B256 {
    B256::new(blake3::hash(share).into())
}

/// Whether the code tolerates missing shares and expands the block at most 2.5 times.
const fn is_code(needed: usize, total: usize) -> bool {
    needed < total && total <= MAX_SHARES && 2 * total <= 5 * needed
}

/// The code works on pairs of bytes.
const fn share_bytes(length: usize, needed: usize) -> usize {
    length.div_ceil(needed).next_multiple_of(2)
}
