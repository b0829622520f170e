//! The consensus signer that enforces slashing protection.

use std::{io, path::Path, sync::Arc};

use alloy_primitives::{Address, B256, Bytes};
use ande_consensus_api::{ConsensusSigner, HighWater, SignError, SlashingProtection, VoteHistory};
use ande_primitives::{BatchHeader, Checkpoint, Domain, Era, Height, Signature, Vote};
use ande_util::failpoint::failpoint_blocking;
use async_trait::async_trait;
use parking_lot::Mutex;

use crate::slashing_protection::{
    DigestSigner, GuardError, RecordStorage, StoredRecord,
    file::{GuardFile, Owner},
    rules::{CheckpointRecord, Decision, Record, Rules, Signed, VoteContent, VoteRecord},
};

/// A validator key with slashing protection. It signs at most one digest for each era, height,
/// round and step, never signs below its high-water mark, and returns the same signature for a
/// repeated request, also after a restart. A signature is released only after its record is
/// durable. The file stays locked for the life of the signer.
#[derive(Debug)]
pub struct GuardedSigner {
    key: Arc<dyn DigestSigner>,
    domain: Domain,
    guard: Arc<Mutex<Guard>>,
    is_blocking: bool,
    is_new: bool,
    records_whole_votes: bool,
}

#[derive(Debug)]
struct Guard {
    rules: Rules,
    storage: Box<dyn RecordStorage>,
}

impl GuardedSigner {
    /// Opens or creates the slashing protection file of a key on a chain.
    ///
    /// A new file has no record of what the key signed elsewhere: see [`is_new`](Self::is_new).
    ///
    /// # Errors
    /// Another process has the file open, it belongs to another key or chain, other users may write
    /// it, or it is corrupt. Every message says what to do.
    pub fn open(
        key: impl DigestSigner,
        domain: Domain,
        guard_path: &Path,
    ) -> Result<Self, GuardError> {
        Self::open_or_close(key, domain, guard_path, None)
    }

    /// Works like [`open`](Self::open). In a new file, the votes up to `unknown` are
    /// [closed](SlashingProtection::close_votes) before the file gets its name, so no crash leaves a file that
    /// would allow them.
    ///
    /// # Errors
    /// Fails like [`open`](Self::open).
    pub fn open_or_close(
        key: impl DigestSigner,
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
        let records = records.into_iter().map(StoredRecord);
        Ok(Self { is_new, ..Self::with_storage(key, domain, file, records) })
    }

    /// Creates a signer on other storage than a file. `records` must be all that `storage` holds, in
    /// the order in which they were written.
    pub fn with_storage(
        key: impl DigestSigner,
        domain: Domain,
        storage: impl RecordStorage,
        records: impl IntoIterator<Item = StoredRecord>,
    ) -> Self {
        let rules = Rules::replay(&Vec::from_iter(records.into_iter().map(|stored| stored.0)));
        Self {
            key: Arc::new(key),
            domain,
            is_blocking: storage.is_blocking(),
            guard: Arc::new(Mutex::new(Guard { rules, storage: Box::new(storage) })),
            is_new: false,
            records_whole_votes: false,
        }
    }

    /// Records the block of each vote too, for [`ConsensusSigner::earlier_votes`]. A remote
    /// signer needs this, because a standby node lacks the consensus WAL that holds the lock.
    #[must_use]
    pub fn recording_whole_votes(self) -> Self {
        Self { records_whole_votes: true, ..self }
    }

    /// Whether the file was newly created. If the data directory already has a chain, the old file
    /// was lost, and the key may have signed votes that the new file does not record.
    #[must_use]
    pub const fn is_new(&self) -> bool {
        self.is_new
    }

    /// Encodes the records for [`import`](Self::import). The caller must stop signing first.
    #[must_use]
    pub fn export(&self) -> Bytes {
        let without_content = |record| match record {
            Record::Vote(vote) => Record::Vote(VoteRecord { content: None, ..vote }),
            other => other,
        };
        let records = self.guard.lock().rules.snapshot().into_iter().map(without_content);
        alloy_rlp::encode(Vec::from_iter(records)).into()
    }

    /// Adds the records of an [`export`](Self::export) of this key and domain. Durable on return.
    ///
    /// Forged records can replace real ones, so only a holder of the private key may supply them.
    ///
    /// # Errors
    /// The records are malformed, or the file cannot be written.
    pub async fn import(&self, exported: &[u8]) -> Result<(), SignError> {
        let records = alloy_rlp::decode_exact(exported)
            .map_err(|error| SignError::Guard(io::Error::other(error)))?;
        self.with_guard(move |guard| {
            guard.rules = guard.rules.merged(records);
            guard.rewrite()
        })
        .await
    }

    /// Makes the file ready for the next record, which repairs it after a failed write.
    ///
    /// # Errors
    /// The file cannot be written.
    pub async fn prepare(&self) -> Result<(), SignError> {
        self.with_guard(Guard::prepare).await
    }

    async fn with_guard<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Guard) -> Result<T, SignError> + Send + 'static,
    ) -> Result<T, SignError> {
        if !self.is_blocking {
            return work(&mut self.guard.lock());
        }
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
        self.prepare()?;
        self.storage.append(StoredRecord(record)).map_err(SignError::Guard)?;
        self.rules.apply(&record);
        Ok(())
    }

    /// A rewrite is safe after a failed write: the rules hold every released signature.
    fn prepare(&mut self) -> Result<(), SignError> {
        if self.storage.needs_rewrite() { self.rewrite() } else { Ok(()) }
    }

    fn rewrite(&mut self) -> Result<(), SignError> {
        let records = self.rules.snapshot().into_iter().map(StoredRecord);
        self.storage.rewrite(records.collect()).map_err(SignError::Guard)
    }
}

#[async_trait]
impl SlashingProtection for GuardedSigner {
    async fn history(&self) -> Result<VoteHistory, SignError> {
        self.with_guard(|guard| Ok(guard.rules.history())).await
    }

    async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError> {
        self.with_guard(move |guard| guard.record(Record::VoteFloor(era, height))).await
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

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        self.with_guard(|guard| Ok(guard.rules.whole_votes())).await
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        let vote = *vote;
        let digest = self.domain.vote_digest(&vote);
        let slot = HighWater::from(&vote);
        let content = VoteContent { epoch: vote.epoch, block_hash: vote.block_hash };
        let content = self.records_whole_votes.then_some(content);
        self.sign(
            slot.to_string(),
            digest,
            move |rules| rules.validate_vote(&vote, digest),
            move |signed| Record::Vote(VoteRecord { slot, signed, content }),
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
        self.key.sign_digest(self.domain.engine_digest(tag, message))
    }
}
