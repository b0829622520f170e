//! A large block for many validators travels as erasure-coded shares.
//!
//! The proposer hands each validator some shares, and that one publishes them. So the proposer sends about one and a
//! half blocks in place of one for each peer, and the block takes two ways over a link in place of one. The shares of
//! any two thirds of the weight give the block. Rounds after the first stream it whole.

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
use crate::signing::SignedPart;

/// Most bytes of a share: with manifest and proof it is no longer than another part.
const MAX_SHARE_BYTES: usize = 120 << 10;
/// Most shares of a block.
const MAX_SHARES: usize = 1 << 10;

/// The way of shares to single nodes, which the engine's own network does not have.
#[async_trait]
pub trait ShareLinks: Send + Sync + 'static {
    /// Whether a node has said that it understands shares. The first release does not.
    fn takes_shares(&self, node: NodeId) -> bool;

    /// Brings a share to the engine of a node; false when that is not known to have it.
    async fn hand_over(&self, node: NodeId, share: bytes::Bytes) -> bool;
}

/// Which block the shares are of. Signed by the proposer of the first round.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Manifest {
    pub height: Height,
    pub block_hash: B256,
    /// Bytes of the block.
    pub length: u32,
    /// Any so many shares give it.
    pub needed: usize,
    pub total: usize,
    /// The [inclusion root](ande_primitives::inclusion_root) of the [digests](digest) of all shares.
    pub root: B256,
    pub signature: Signature,
}

impl SignedPart for Manifest {
    const TAG: &str = "proposal-shares";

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

/// One share, which proves itself.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Share {
    pub manifest: Manifest,
    pub index: usize,
    pub proof: Vec<B256>,
    pub bytes: Bytes,
}

impl Share {
    /// Whether its numbers fit each other and the limits.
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

/// BLAKE3: no share leaves the proposer before all are hashed.
fn digest(share: &[u8]) -> B256 {
    B256::new(blake3::hash(share).into())
}

/// Whether some shares may be missing, and all of them are at most two and a half blocks.
const fn is_code(needed: usize, total: usize) -> bool {
    needed < total && total <= MAX_SHARES && 2 * total <= 5 * needed
}

/// The code works on pairs of bytes.
const fn share_bytes(length: usize, needed: usize) -> usize {
    length.div_ceil(needed).next_multiple_of(2)
}
