//! Signatures of the messages that ANDE adds to Malachite's: stream headers, wake calls, passes and share manifests.
//!
//! A new era decides the same heights again, so each signature covers the era.

use ande_primitives::{Era, Height, Signature};

/// Fills the signature field of a part until the part is signed.
pub(crate) const UNSIGNED: Signature = Signature::from_bytes([0; 65]);

/// A message that a member of the validator set signs.
pub(crate) trait SignedPart: Sync {
    /// Domain separation tag under [`Domain::engine_digest`](ande_primitives::Domain::engine_digest).
    const TAG: &str;

    fn height(&self) -> Height;

    /// The encoding of all fields except the signature.
    fn message(&self) -> Vec<u8>;

    fn signature(&self) -> &Signature;

    /// The bytes that the signature covers.
    fn preimage(&self, era: Era) -> Vec<u8> {
        [alloy_rlp::encode(era), self.message()].concat()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use alloy_primitives::B256;
    use ande_primitives::{EpochSet, Round};

    use super::*;
    use crate::{
        height_sets::HeightSets,
        shares::Manifest,
        signing::EngineVerifier,
        test_support::{domain, key, set},
        wire::{Init, Pass, Wake},
    };

    const HEIGHT: Height = Height(7);

    fn verifier(era: u32) -> EngineVerifier {
        let height_sets = HeightSets::default();
        height_sets.insert(HEIGHT, Arc::new(EpochSet { era: Era(era), ..set() }));
        EngineVerifier::new(domain(), height_sets)
    }

    fn is_bound_to_its_era<P: SignedPart>(part: impl Fn(Signature) -> P) {
        let digest = domain().engine_digest(P::TAG, &part(UNSIGNED).preimage(Era(3)));
        let signed = part(key(0).sign_digest(digest).unwrap());
        assert_eq!(verifier(3).part_signer(&signed), Some(key(0).address()));
        assert_eq!(verifier(4).part_signer(&signed), None);
    }

    #[test]
    fn no_part_can_be_replayed_in_another_era() {
        let (height, block_hash, length) = (HEIGHT, B256::repeat_byte(1), 9);
        is_bound_to_its_era(|signature| Wake { height, signature });
        is_bound_to_its_era(|signature| Pass { height, rounds: 1, signature });
        let (needed, total, root) = (2, 3, B256::ZERO);
        is_bound_to_its_era(|signature| Manifest {
            height,
            block_hash,
            length,
            needed,
            total,
            root,
            signature,
        });
        is_bound_to_its_era(|signature| Init {
            height,
            round: Round(0),
            pol_round: None,
            proposer: key(0).address(),
            block_hash,
            length,
            signature,
        });
    }
}
