//! The consensus signer that enforces slashing protection.

use std::{io, path::Path, sync::Arc};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{ConsensusSigner, SignError};
use ande_failpoint::{corrupts, failpoint_blocking};
use ande_primitives::{
    BatchHeader, Checkpoint, Domain, Era, Height, Signature, ValidatorKey, Vote,
};
use async_trait::async_trait;
use parking_lot::Mutex;

use super::{
    GuardError, HighWater,
    file::{GuardFile, Owner},
    rules::{CheckpointRecord, Decision, Record, Rules, Signed, VoteRecord},
};

/// A validator key with slashing protection. It signs at most one digest for each era, height,
/// round and step, never signs below its high-water mark, and returns the same signature for a
/// repeated request, also after a restart. A signature is released only after its record is
/// durable. The file stays locked for the life of the signer.
#[derive(Debug)]
pub struct GuardedSigner {
    key: ValidatorKey,
    domain: Domain,
    guard: Arc<Mutex<Guard>>,
    is_new: bool,
}

#[derive(Debug)]
struct Guard {
    rules: Rules,
    file: GuardFile,
}

impl GuardedSigner {
    /// Opens or creates the slashing protection file of a key on a chain.
    ///
    /// A new file has no record of what the key signed elsewhere: see [`is_new`](Self::is_new).
    ///
    /// # Errors
    /// Another process has the file open, it belongs to another key or chain, other users may write
    /// it, or it is corrupt. Every message says what to do.
    pub fn open(key: ValidatorKey, domain: Domain, guard_path: &Path) -> Result<Self, GuardError> {
        Self::open_or_close(key, domain, guard_path, None)
    }

    /// Works like [`open`](Self::open). In a new file, the votes up to `unknown` are
    /// [closed](Self::close_votes) before the file gets its name, so no crash leaves a file that
    /// would allow them.
    ///
    /// # Errors
    /// Fails like [`open`](Self::open).
    pub fn open_or_close(
        key: ValidatorKey,
        domain: Domain,
        guard_path: &Path,
        unknown: Option<(Era, Height)>,
    ) -> Result<Self, GuardError> {
        let first = Vec::from_iter(unknown.map(|(era, height)| Record::VoteFloor(era, height)));
        let owner = Owner {
            key: key.address(),
            domain: domain.separator(),
            l2_chain_id: domain.l2_chain_id(),
        };
        let (file, records, is_new) = GuardFile::open(guard_path, owner, first)?;
        let rules = Rules::replay(&records);
        Ok(Self { key, domain, guard: Arc::new(Mutex::new(Guard { rules, file })), is_new })
    }

    /// Whether the file was newly created. If the data directory already has a chain, the old file
    /// was lost, and the key may have signed votes that the new file does not record.
    #[must_use]
    pub const fn is_new(&self) -> bool {
        self.is_new
    }

    /// Returns the highest recorded vote.
    #[must_use]
    pub fn high_water(&self) -> Option<HighWater> {
        self.guard.lock().rules.high_water()
    }

    /// Returns the height and signature of the highest recorded prevote or precommit.
    #[must_use]
    pub fn last_vote(&self) -> Option<(Height, Signature)> {
        self.guard.lock().rules.last_vote()
    }

    /// Permanently forbids new votes up to and including `height` of `era`. Durable on return.
    ///
    /// # Errors
    /// The file cannot be written.
    pub async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError> {
        self.with_guard(move |guard| guard.record(Record::VoteFloor(era, height))).await
    }

    async fn with_guard<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Guard) -> Result<T, SignError> + Send + 'static,
    ) -> Result<T, SignError> {
        let guard = Arc::clone(&self.guard);
        // The task completes even if the caller is cancelled, so a record is never half written.
        tokio::task::spawn_blocking(move || work(&mut guard.lock()))
            .await
            .map_err(|error| SignError::Guard(io::Error::other(error)))?
    }

    async fn sign(
        &self,
        what: String,
        digest: B256,
        decide: impl FnOnce(&Rules) -> Decision + Send + 'static,
        record: impl FnOnce(Signed) -> Record + Send + 'static,
    ) -> Result<Signature, SignError> {
        let key = self.key.clone();
        self.with_guard(move |guard| match decide(&guard.rules) {
            Decision::Release(signature) => Ok(signature),
            Decision::Reject(_) if corrupts("sign-twice") => Ok(key.sign_digest(digest)?),
            Decision::Reject(reason) => Err(SignError::Refused { what, reason }),
            Decision::Sign => {
                let signature = key.sign_digest(digest)?;
                failpoint_blocking("sign-before-guard");
                guard.record(record(Signed { digest, signature }))?;
                failpoint_blocking("sign-after-guard");
                Ok(signature)
            }
        })
        .await
    }
}

impl Guard {
    /// Makes a record durable, then applies it to the rules.
    fn record(&mut self, record: Record) -> Result<(), SignError> {
        if self.file.is_full() {
            self.file.rewrite(&self.rules.snapshot()).map_err(SignError::Guard)?;
        }
        self.file.append(&record).map_err(SignError::Guard)?;
        self.rules.apply(&record);
        Ok(())
    }
}

#[async_trait]
impl ConsensusSigner for GuardedSigner {
    fn address(&self) -> Address {
        self.key.address()
    }

    fn domain(&self) -> &Domain {
        &self.domain
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        let vote = *vote;
        let digest = self.domain.vote_digest(&vote);
        let slot = HighWater::from(&vote);
        self.sign(
            slot.to_string(),
            digest,
            move |rules| rules.validate_vote(&vote, digest),
            move |signed| Record::Vote(VoteRecord { slot, signed }),
        )
        .await
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        let checkpoint = *checkpoint;
        let digest = self.domain.checkpoint_digest(&checkpoint);
        let what = format!(
            "checkpoint of batch {} attempt {}",
            checkpoint.batch_index, checkpoint.attempt
        );
        self.sign(
            what,
            digest,
            move |rules| rules.validate_checkpoint(&checkpoint, digest),
            move |signed| Record::Checkpoint(CheckpointRecord { checkpoint, signed }),
        )
        .await
    }

    async fn signed_checkpoints(&self, batch: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        let key = (batch.batch_index, batch.era.0, batch.parent_batch_hash);
        self.with_guard(move |guard| Ok(guard.rules.checkpoints(key))).await
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        Ok(self.key.sign_digest(self.domain.engine_digest(tag, message))?)
    }
}
