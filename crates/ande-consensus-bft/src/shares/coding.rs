//! From a block to its shares and back, by a Reed-Solomon code whose first shares are the block itself.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, Bytes};
use ande_consensus::StartHeight;
use ande_primitives::{Height, Signature, inclusion_proofs};
use tokio::task::JoinHandle;

use super::{MANIFEST_TAG, Manifest, Share, digest, plan::Plan, share_bytes};
use crate::signing::EngineSigner;

/// Shares that another thread makes, while the proposer waits for its sign guard.
pub(crate) struct Coding(JoinHandle<(Option<Unsigned>, Plan)>);

impl Coding {
    /// For a proposer that reaches these other validators. None when the block goes out whole.
    pub(crate) fn begin(
        start: &StartHeight,
        peers: &[Address],
        block_hash: B256,
        block: bytes::Bytes,
    ) -> Option<Self> {
        let (height, plan) = (start.height, Plan::of(&start.set, block.len(), peers)?);
        let code = move || (Unsigned::of(height, block_hash, &block, &plan), plan);
        Some(Self(tokio::task::spawn_blocking(code)))
    }

    /// Each share with who passes it on; none when the signer refuses.
    pub(crate) async fn sign(self, signer: &EngineSigner) -> Option<Vec<(Address, Share)>> {
        let (unsigned, plan) = self.0.await.ok()?;
        Some(plan.relays.into_iter().zip(unsigned?.sign(signer).await?).collect())
    }
}

/// The shares of a block, before their manifest is signed.
pub(super) struct Unsigned {
    manifest: Manifest,
    shares: Vec<Vec<u8>>,
    proofs: Vec<Vec<B256>>,
}

impl Unsigned {
    /// Takes milliseconds.
    pub(super) fn of(height: Height, block_hash: B256, block: &[u8], plan: &Plan) -> Option<Self> {
        let (needed, total) = (plan.needed, plan.relays.len());
        let size = share_bytes(block.len(), needed);
        let mut shares: Vec<Vec<u8>> = block.chunks(size).map(<[u8]>::to_vec).collect();
        shares.resize(needed, Vec::new());
        shares.iter_mut().for_each(|share| share.resize(size, 0));
        shares.extend(reed_solomon_simd::encode(needed, total - needed, &shares).ok()?);
        let digests: Vec<B256> = shares.iter().map(|share| digest(share)).collect();
        let length = block.len().try_into().ok()?;
        let (root, proofs) = inclusion_proofs(&digests);
        let signature = Signature::from_bytes([0; 65]);
        let manifest = Manifest { height, block_hash, length, needed, total, root, signature };
        Some(Self { manifest, shares, proofs })
    }

    /// The shares in order; none when the signer refuses.
    pub(super) async fn sign(self, signer: &EngineSigner) -> Option<Vec<Share>> {
        let Self { mut manifest, shares, proofs } = self;
        manifest.signature = signer.sign_engine(MANIFEST_TAG, &manifest.message()).await?;
        let share = |(index, (bytes, proof)): (usize, (Vec<u8>, _))| Share {
            manifest: manifest.clone(),
            index,
            proof,
            bytes: bytes.into(),
        };
        Some(shares.into_iter().zip(proofs).enumerate().map(share).collect())
    }
}

/// As many proven shares as their block needs, by index.
#[derive(Debug)]
pub(crate) struct Enough {
    pub manifest: Manifest,
    pub(super) shares: BTreeMap<usize, Bytes>,
}

impl Enough {
    /// The bytes of the block. Takes milliseconds. Of shares that are of no block, others give other bytes, as when a
    /// proposer streams another block to each.
    pub(crate) fn join(&self) -> Result<Vec<u8>, reed_solomon_simd::Error> {
        let Manifest { length, needed, total, .. } = self.manifest;
        let plain = self.shares.range(..needed).map(|(index, bytes)| (*index, bytes));
        let coded = self.shares.range(needed..).map(|(index, bytes)| (index - needed, bytes));
        let restored = reed_solomon_simd::decode(needed, total - needed, plain, coded)?;
        let mut block = Vec::with_capacity(needed * share_bytes(length as usize, needed));
        for index in 0..needed {
            let came = self.shares.get(&index).map(|bytes| &bytes[..]);
            let share = came.or_else(|| restored.get(&index).map(Vec::as_slice));
            block.extend_from_slice(share.unwrap_or_default());
        }
        block.truncate(length as usize);
        Ok(block)
    }
}
