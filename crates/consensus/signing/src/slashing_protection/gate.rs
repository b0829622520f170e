//! The signer that signs only while the key's records are known to be complete.

use std::{sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_consensus_api::{
    ConsensusSigner, HighWater, SeenVotes, SignError, SignedVote, SlashingProtection,
};
use ande_primitives::{BatchHeader, Checkpoint, Domain, Era, Height, Signature, Vote};
use async_trait::async_trait;
use tokio::sync::watch;

/// How long a request for a checkpoint waits for the end of an ordinary start-up.
const OPEN_TIMEOUT: Duration = Duration::from_secs(2);

/// A height in an era. Earlier eras come first.
pub(crate) type Position = (Era, Height);

pub(crate) const fn position(slot: HighWater) -> Position {
    (slot.era, slot.height)
}

/// The findings of the start-up, and the process's highest vote since.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The others had decided the heights up to this one when the process started.
    pub(crate) decided: Position,
    /// The key may have signed votes and batches up to this height that its records lack.
    pub(crate) closed: Option<Position>,
    /// The highest vote that the records have, or that this process has requested.
    pub(crate) signed: Option<HighWater>,
}

/// Signs no vote and no checkpoint until [`start_up`](crate::slashing_protection::start_up) has opened it, and none
/// after it has seen a vote of its key from another process.
pub struct GatedSigner {
    pub(crate) inner: Arc<dyn SlashingProtection>,
    seen: SeenVotes,
    /// None until the gate opens.
    limits: watch::Sender<Option<Limits>>,
}

impl std::fmt::Debug for GatedSigner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("GatedSigner").field("limits", &self.limits).finish_non_exhaustive()
    }
}

impl GatedSigner {
    /// Puts a closed gate in front of a signer.
    #[must_use]
    pub fn new(inner: Arc<dyn SlashingProtection>) -> Self {
        Self { inner, seen: SeenVotes::default(), limits: watch::Sender::new(None) }
    }

    /// The votes that the node has seen. The consensus engine must add those that it verifies.
    #[must_use]
    pub const fn seen(&self) -> &SeenVotes {
        &self.seen
    }

    pub(crate) fn open(&self, limits: Limits) {
        self.limits.send_replace(Some(limits));
    }

    /// Records a vote that a peer attributes to this key, if the key has signed it.
    pub(crate) fn note_own(&self, signed: SignedVote) {
        if self.seen.latest(self.address()) != Some(signed) && self.is_own(&signed) {
            self.seen.note(self.address(), signed);
        }
    }

    fn is_own(&self, signed: &SignedVote) -> bool {
        signed.signature.recover(self.domain().vote_digest(&signed.vote)) == Ok(self.address())
    }

    /// Returns the key's highest known vote if it is above `signed`. A stored certificate may belong
    /// to another signing domain, whose votes do not count.
    pub(crate) fn vote_above(&self, signed: Option<HighWater>) -> Option<HighWater> {
        let latest = self.seen.latest(self.address())?;
        let slot = HighWater::from(&latest.vote);
        (Some(slot) > signed && self.is_own(&latest)).then_some(slot)
    }

    /// Returns a vote of the key that the start-up did not know and this process did not request.
    pub(crate) fn foreign_vote(&self) -> Option<HighWater> {
        // The borrow keeps `signed` from changing until the votes have been read.
        let limits = self.limits.borrow();
        let Limits { closed, signed, .. } = (*limits)?;
        self.vote_above(signed).filter(|vote| Some(position(*vote)) > closed)
    }

    fn limits(&self) -> Result<Limits, SignError> {
        if let Some(vote) = self.foreign_vote() {
            return Err(SignError::Unavailable(format!("another process has signed the {vote}")));
        }
        let unchecked = || "the node has not yet compared its records with the other validators";
        self.limits.borrow().ok_or_else(|| SignError::Unavailable(unchecked().into()))
    }
}

#[async_trait]
impl ConsensusSigner for GatedSigner {
    fn address(&self) -> Address {
        self.inner.address()
    }

    fn domain(&self) -> &Domain {
        self.inner.domain()
    }

    fn is_active(&self) -> bool {
        self.inner.is_active()
    }

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        self.inner.earlier_votes().await
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        let (Limits { decided, signed, .. }, slot) = (self.limits()?, HighWater::from(vote));
        // Slashing protection repeats or rejects the votes up to its highest one.
        if Some(slot) > signed && position(slot) <= decided {
            let reason = format!("height {} was decided before the node started", slot.height);
            return Err(SignError::Unavailable(reason));
        }
        self.limits.send_modify(|limits| {
            limits.iter_mut().for_each(|it| it.signed = it.signed.max(Some(slot)));
        });
        self.inner.sign_vote(vote).await
    }

    async fn may_have_signed(&self, batch: &BatchHeader) -> Result<bool, SignError> {
        let mut limits = self.limits.subscribe();
        drop(tokio::time::timeout(OPEN_TIMEOUT, limits.wait_for(Option::is_some)).await);
        Ok(Some((batch.era, batch.end_height)) <= self.limits()?.closed)
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        self.limits()?;
        self.inner.sign_checkpoint(checkpoint).await
    }

    async fn signed_checkpoints(&self, batch: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        self.inner.signed_checkpoints(batch).await
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.inner.sign_engine(tag, message).await
    }
}
