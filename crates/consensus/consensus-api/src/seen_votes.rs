//! The latest vote of each validator that a node has seen.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use alloy_primitives::Address;
use ande_primitives::{Certificate, MAX_COMMITTEE};

use crate::{HighWater, SignedVote};

/// Maximum number of validators that are remembered. The one with the oldest vote is evicted.
const CAPACITY: usize = 4 * MAX_COMMITTEE;

/// The highest vote or proposal of each validator. Nodes report these votes to their signers, which
/// learn from them that their slashing protection is behind. Clones share the votes.
#[derive(Clone, Debug, Default)]
pub struct SeenVotes(Arc<Mutex<BTreeMap<Address, SignedVote>>>);

impl SeenVotes {
    /// Records a vote whose signature the caller has verified.
    pub fn note(&self, signer: Address, new: SignedVote) {
        let slot = |signed: &SignedVote| HighWater::from(&signed.vote);
        let mut votes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = votes.entry(signer).or_insert(new);
        if slot(known) < slot(&new) {
            *known = new;
        }
        if votes.len() > CAPACITY
            && let Some((&oldest, _)) = votes.iter().min_by_key(|(_, vote)| slot(vote))
        {
            votes.remove(&oldest);
        }
    }

    /// Records the precommits of a verified certificate.
    pub fn note_certificate(&self, certificate: &Certificate) {
        for it in &certificate.signatures {
            self.note(it.signer, SignedVote { vote: certificate.vote(), signature: it.signature });
        }
    }

    /// Returns the highest recorded vote of a validator.
    #[must_use]
    pub fn latest(&self, signer: Address) -> Option<SignedVote> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&signer).copied()
    }
}
