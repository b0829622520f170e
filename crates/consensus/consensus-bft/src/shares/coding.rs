//! From a block to its shares and back, by a Reed-Solomon code whose first shares are the block itself.

use std::{collections::BTreeMap, ops::Range};

use alloy_primitives::{Address, B256, Bytes};
use ande_consensus_api::StartHeight;
use ande_primitives::{Height, inclusion_proofs};
use ande_util::parallel::on_all_cores;
use reed_solomon_simd::{Error, ReedSolomonDecoder, ReedSolomonEncoder};
use tokio::task::JoinHandle;

use super::{Manifest, Share, digest, plan::Plan, share_bytes};
use crate::{signed_part::UNSIGNED, signing::EngineSigner};

/// Shares are made and joined in so many stripes. Cores take one each, and that of a full block stays in their cache.
const STRIPES: usize = 4;
/// The code treats each piece of so many bytes by itself.
const PIECE: usize = 64;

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
        let (height, plan) = (start.height, Plan::new(&start.set, block.len(), peers)?);
        let code = move || (Unsigned::new(height, block_hash, &block.into(), &plan), plan);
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
    shares: Vec<Bytes>,
    proofs: Vec<Vec<B256>>,
}

impl Unsigned {
    /// Takes milliseconds.
    pub(super) fn new(
        height: Height,
        block_hash: B256,
        block: &Bytes,
        plan: &Plan,
    ) -> Option<Self> {
        let (needed, total) = (plan.needed, plan.relays.len());
        let size = share_bytes(block.len(), needed);
        let mut shares: Vec<Bytes> = block.chunks(size).map(|it| block.slice_ref(it)).collect();
        shares.resize(needed, Bytes::new());
        for short in shares.iter_mut().filter(|share| share.len() < size) {
            *short = [&short[..], &vec![0; size - short.len()]].concat().into();
        }
        let coded = encode(&shares, total - needed, size).ok()?;
        let hashed = on_all_cores(0..total, |index| {
            let joined = || coded.parts(index - needed).collect::<Vec<_>>().concat().into();
            let share = shares.get(index).cloned().unwrap_or_else(joined);
            (digest(&share), share)
        });
        let (digests, shares): (Vec<_>, _) = hashed.into_iter().unzip();
        let length = block.len().try_into().ok()?;
        let (root, proofs) = inclusion_proofs(&digests);
        let manifest =
            Manifest { height, block_hash, length, needed, total, root, signature: UNSIGNED };
        Some(Self { manifest, shares, proofs })
    }

    /// The shares in order; none when the signer refuses.
    pub(super) async fn sign(self, signer: &EngineSigner) -> Option<Vec<Share>> {
        let Self { mut manifest, shares, proofs } = self;
        manifest.signature = signer.sign_part(&manifest).await?;
        let share =
            |(index, (bytes, proof))| Share { manifest: manifest.clone(), index, proof, bytes };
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
    pub(crate) fn join(&self) -> Result<Vec<u8>, Error> {
        let Manifest { length, needed, total, .. } = self.manifest;
        let (coded, size) = (total - needed, share_bytes(length as usize, needed));
        let restored = Striped::make(size, |stripe| {
            let mut decoder = ReedSolomonDecoder::new(needed, coded, stripe.len())?;
            for (&index, share) in &self.shares {
                let bytes = &share[stripe.clone()];
                if index < needed {
                    decoder.add_original_shard(index, bytes)?;
                } else {
                    decoder.add_recovery_shard(index - needed, bytes)?;
                }
            }
            Ok(decoder.decode()?.restored_original_iter().map(|(_, it)| it.to_vec()).collect())
        })?;
        let (mut block, mut missing) = (Vec::with_capacity(needed * size), 0);
        for index in 0..needed {
            if let Some(share) = self.shares.get(&index) {
                block.extend_from_slice(share);
            } else {
                restored.parts(missing).for_each(|part| block.extend_from_slice(part));
                missing += 1;
            }
        }
        block.truncate(length as usize);
        Ok(block)
    }
}

/// So many further shares to those that are the block itself.
fn encode(block: &[Bytes], count: usize, size: usize) -> Result<Striped, Error> {
    Striped::make(size, |stripe| {
        let mut encoder = ReedSolomonEncoder::new(block.len(), count, stripe.len())?;
        block.iter().try_for_each(|share| encoder.add_original_shard(&share[stripe.clone()]))?;
        Ok(encoder.encode()?.recovery_iter().map(Vec::from).collect())
    })
}

/// For each stripe, its bytes of each share.
///
/// Cores could write into one zeroed buffer. But jemalloc zeroes a large one by giving its pages back to the system, and
/// getting them again takes longer than a copy.
struct Striped(Vec<Vec<Vec<u8>>>);

impl Striped {
    /// Shares of so many bytes. `parts` gets a range, and gives these bytes of each.
    fn make(
        size: usize,
        parts: impl Fn(Range<usize>) -> Result<Vec<Vec<u8>>, Error> + Sync,
    ) -> Result<Self, Error> {
        let width = size.div_ceil(STRIPES).next_multiple_of(PIECE);
        let stripes = (0..size).step_by(width).map(|start| start..size.min(start + width));
        on_all_cores(stripes, parts).into_iter().collect::<Result<_, _>>().map(Self)
    }

    fn parts(&self, share: usize) -> impl Iterator<Item = &[u8]> {
        self.0.iter().map(move |stripe| &stripe[share][..])
    }
}

#[cfg(test)]
mod tests {
    use ande_util::failpoint::test_support::Random;

    use super::*;
    use crate::shares::{MAX_SHARES, is_code};

    #[test]
    fn shares_chosen_by_chance_give_the_block_with_codes_of_all_shapes() {
        let mut random = Random(1);
        let small = (1..40).flat_map(|needed| (2..40).map(move |total| (needed, total)));
        let large = [410, 511, 512, 513, 700, 1_023].map(|needed| (needed, MAX_SHARES));
        let codes = small.chain([(64, 99), (500, 800)]).chain(large);
        for (needed, total) in codes.filter(|(needed, total)| is_code(*needed, *total)) {
            let length = 1 + random.next(400 * needed as u64);
            let block: Bytes = (0..length).map(|_| random.next(256) as u8).collect();
            let plan = Plan { needed, relays: vec![Address::ZERO; total] };
            let Unsigned { manifest, shares, .. } =
                Unsigned::new(Height(1), B256::ZERO, &block, &plan).unwrap();
            let (own, coded) = shares.split_at(needed);
            assert!(
                reed_solomon_simd::encode(needed, coded.len(), own).unwrap() == coded,
                "stripes change the code"
            );
            let mut shares: BTreeMap<_, _> = shares.into_iter().enumerate().collect();
            while shares.len() > needed {
                shares.remove(&(random.next(total as u64) as usize));
            }
            let joined = Enough { manifest, shares }.join().unwrap();
            assert!(joined == block, "{needed} of {total}, {length} bytes");
        }
    }
}
