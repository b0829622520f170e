//! Signatures of the messages that ANDE adds to Malachite's: stream headers, wake calls, passes and share manifests.
//!
//! A new era decides the same heights again, so each signature covers the era. Versions up to v0.2.0 sign and verify
//! without the era. While such a node is connected, this node also signs in the legacy format. It accepts the legacy
//! format only from a validator that runs such a version, so a third party can neither force a downgrade nor replay an
//! upgraded validator's messages.

use std::{collections::HashSet, sync::Arc};

use alloy_primitives::Address;
use ande_primitives::{Era, Height, Signature};
use parking_lot::RwLock;

/// Fills the signature field of a part until the part is signed.
pub(crate) const UNSIGNED: Signature = Signature::from_bytes([0; 65]);

/// A message that a member of the validator set signs.
pub(crate) trait SignedPart: Sync {
    /// Domain separation tag under [`Domain::engine_digest`](ande_primitives::Domain::engine_digest).
    const TAG: &str;
    /// Whether a copy from an earlier era is harmless, so that the legacy format is accepted from every member.
    const IS_SAFE_TO_REPLAY: bool = false;

    fn height(&self) -> Height;

    /// The encoding of all fields except the signature.
    fn message(&self) -> Vec<u8>;

    fn signature(&self) -> &Signature;
}

/// The data that the signature of a part covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// The era and the message.
    Current,
    /// Only the message.
    Legacy,
}

impl Format {
    /// The tag and the bytes to sign.
    pub(super) fn preimage<P: SignedPart>(self, part: &P, era: Era) -> (String, Vec<u8>) {
        match self {
            Self::Current => {
                (format!("{}/2", P::TAG), [alloy_rlp::encode(era), part.message()].concat())
            }
            Self::Legacy => (P::TAG.to_owned(), part.message()),
        }
    }
}

/// Why the signature of a part is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PartSignatureError {
    #[error("no member of the validator set has signed it in this era")]
    Invalid,
    /// Honest validators send such copies while a legacy node is connected to them.
    #[error("its signature does not cover the era")]
    WithoutEra,
}

/// The validator keys of the connected nodes that know only the legacy format. The network keeps the set current.
#[derive(Clone, Debug, Default)]
pub(crate) struct LegacySigners(Arc<RwLock<HashSet<Address>>>);

impl LegacySigners {
    pub(crate) fn replace(&self, signers: HashSet<Address>) {
        *self.0.write() = signers;
    }

    pub(crate) fn contains(&self, signer: Address) -> bool {
        self.0.read().contains(&signer)
    }

    pub(crate) fn any(&self) -> bool {
        !self.0.read().is_empty()
    }
}

#[cfg(test)]
mod tests {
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

    /// The part as validator 0 signs it in era 3.
    fn signed<P: SignedPart>(part: impl Fn(Signature) -> P, format: Format) -> P {
        let (tag, message) = format.preimage(&part(UNSIGNED), Era(3));
        part(key(0).sign_digest(domain().engine_digest(&tag, &message)).unwrap())
    }

    fn is_bound_to_its_era<P: SignedPart>(part: impl Fn(Signature) -> P) {
        let signer = key(0).address();
        let current = signed(&part, Format::Current);
        assert_eq!(verifier(3).part_signer(&current), Ok(signer));
        assert_eq!(verifier(4).part_signer(&current), Err(PartSignatureError::Invalid));

        let (legacy, verifier) = (signed(&part, Format::Legacy), verifier(4));
        verifier.legacy.replace([key(1).address()].into());
        let expected =
            if P::IS_SAFE_TO_REPLAY { Ok(signer) } else { Err(PartSignatureError::WithoutEra) };
        assert_eq!(verifier.part_signer(&legacy), expected, "only another validator is old");
        verifier.legacy.replace([signer].into());
        assert_eq!(verifier.part_signer(&legacy), Ok(signer));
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

    #[test]
    fn the_legacy_format_is_that_of_the_released_versions() {
        let pass = Pass { height: HEIGHT, rounds: 2, signature: UNSIGNED };
        assert_eq!(Format::Legacy.preimage(&pass, Era(3)), ("pass".to_owned(), vec![7, 2]));
    }
}
