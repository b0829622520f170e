//! The product's slashing protection on a disk in memory, in a node or in a remote signer.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use alloy_primitives::Address;
use ande_consensus_api::{ConsensusSigner, SignError};
use ande_primitives::{Checkpoint, Domain, Signature, Vote, VoteKind};
use ande_signing::{CLAIM_INTERVAL, Claim, LEASE_TIMEOUT, Position};
use ande_slashing_protection::{GuardedSigner, RecordStorage, StoredRecord};
use async_trait::async_trait;
use parking_lot::Mutex;

use crate::{
    Invariant,
    fault::Kind,
    key::Key,
    lease::{Lease, Verdict},
    process::Process,
    world::sleep,
};

/// Appends between two compactions. A real file holds 4,095, which no run would reach.
const CAPACITY: usize = 12;
/// Pause before a call to the remote signer is repeated, in milliseconds.
const RETRY_MS: u64 = 20;

/// A node's slashing protection file.
#[derive(Debug)]
struct NodeStorage {
    process: Arc<Process>,
    /// Appends until the next rewrite; 0 after a failed write.
    free: usize,
}

impl NodeStorage {
    fn write(&self, change: impl FnOnce(&mut Vec<StoredRecord>)) -> io::Result<()> {
        self.process.disk_step()?;
        // A write that fails may have reached the disk.
        let result = self.process.check_space();
        if result.is_ok() || self.process.world.random().percent(50) {
            change(&mut self.process.node.records.lock());
        }
        result.and_then(|()| self.process.disk_step())
    }
}

impl RecordStorage for NodeStorage {
    fn is_blocking(&self) -> bool {
        false
    }

    fn needs_rewrite(&self) -> bool {
        self.free == 0
    }

    fn append(&mut self, record: StoredRecord) -> io::Result<()> {
        let result = self.write(|records| records.push(record));
        self.free = if result.is_ok() { self.free - 1 } else { 0 };
        result
    }

    fn rewrite(&mut self, new: Vec<StoredRecord>) -> io::Result<()> {
        self.write(|records| *records = new).map(|()| self.free = CAPACITY)
    }
}

/// The remote signer never restarts, so nothing reads its records again.
#[derive(Debug)]
struct UnreadStorage;

impl RecordStorage for UnreadStorage {
    fn is_blocking(&self) -> bool {
        false
    }

    fn needs_rewrite(&self) -> bool {
        false
    }

    fn append(&mut self, _: StoredRecord) -> io::Result<()> {
        Ok(())
    }

    fn rewrite(&mut self, _: Vec<StoredRecord>) -> io::Result<()> {
        Ok(())
    }
}

/// The signer that a validator's node and its standby share.
pub(crate) struct RemoteSigner {
    guard: Arc<GuardedSigner>,
    lease: Mutex<Lease>,
    last_holder: Mutex<Option<usize>>,
}

impl RemoteSigner {
    pub(crate) fn new(key: &Key, domain: &Domain) -> Self {
        let guard = GuardedSigner::with_storage(key.clone(), domain.clone(), UnreadStorage, []);
        let guard = Arc::new(guard.recording_whole_votes());
        Self { guard, lease: Mutex::default(), last_holder: Mutex::default() }
    }

    pub(crate) fn on_closed(&self, process: u64) {
        self.lease.lock().on_closed(process);
    }
}

/// The signer of one process. It reports each released signature to the invariants.
pub(crate) struct Signer {
    process: Arc<Process>,
    pub(crate) guard: Arc<GuardedSigner>,
    remote: Option<&'static RemoteSigner>,
    is_active: AtomicBool,
}

impl Signer {
    pub(crate) fn open(process: &Arc<Process>) -> Arc<Self> {
        let (world, node) = (process.world, process.node);
        let remote = world.signers.get(&node.key);
        let guard = remote.map(|remote| remote.guard.clone()).unwrap_or_else(|| {
            let (key, domain) = (world.keys[node.key].clone(), world.domain.clone());
            let storage = NodeStorage { process: process.clone(), free: CAPACITY };
            Arc::new(GuardedSigner::with_storage(key, domain, storage, node.records.lock().clone()))
        });
        let is_active = AtomicBool::new(remote.is_none());
        Arc::new(Self { process: process.clone(), guard, remote, is_active })
    }

    pub(crate) const fn is_remote(&self) -> bool {
        self.remote.is_some()
    }

    fn is_cut_off(&self) -> bool {
        self.process.has_fault(|kind| matches!(kind, Kind::SignerOutage))
    }

    /// Claims or renews the lease. Returns `None` if there is no remote signer within reach.
    pub(crate) fn claim(&self, position: Position) -> Option<bool> {
        let remote = self.remote.filter(|_| !self.is_cut_off())?;
        let (process, mut lease) = (&self.process, remote.lease.lock());
        let claim = Claim { node: String::new(), is_renewal: self.is_active(), position };
        let verdict = lease.claim((process.id, process.id), &claim, Instant::now());
        if let Verdict::Free(reason) = verdict {
            lease.grant((process.id, process.id), claim, Instant::now());
            process.log(format_args!("gets the lease: {reason}"));
            let previous = remote.last_holder.lock().replace(process.node.index);
            if previous.is_some_and(|node| node != process.node.index) {
                process.world.count("signer failover");
            }
        }
        self.is_active.store(verdict != Verdict::Denied, Ordering::Relaxed);
        Some(verdict != Verdict::Denied)
    }

    /// Renews the lease until it is lost.
    pub(crate) async fn hold_lease(&self, position: impl Fn() -> Position) {
        let mut renewed = Instant::now();
        while renewed.elapsed() <= LEASE_TIMEOUT {
            tokio::time::sleep(CLAIM_INTERVAL).await;
            match self.claim(position()) {
                Some(true) => renewed = Instant::now(),
                Some(false) => break,
                None => {}
            }
        }
        self.is_active.store(false, Ordering::Relaxed);
    }

    /// Waits until a request may reach the key.
    async fn connect(&self) -> Result<(), SignError> {
        while self.is_active() && !self.process.has_ended() {
            let Some(remote) = self.remote else { return Ok(()) };
            if !self.is_cut_off() && remote.lease.lock().is_held_by(self.process.id) {
                return Ok(());
            }
            sleep(RETRY_MS).await;
        }
        Err(SignError::Unavailable("the process has ended or does not hold the lease".into()))
    }
}

#[async_trait]
impl ConsensusSigner for Signer {
    fn address(&self) -> Address {
        self.guard.address()
    }

    fn domain(&self) -> &Domain {
        self.guard.domain()
    }

    fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Relaxed)
    }

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        let votes = self.guard.earlier_votes().await?;
        if votes.last().is_some_and(|vote| vote.height == self.process.node.store.lock().next()) {
            self.process.world.count("signer lease taken in the middle of a height");
        }
        Ok(votes)
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        self.process.sync_delay().await;
        self.connect().await?;
        let (process, signed) = (&self.process, self.guard.sign_vote(vote).await);
        let Vote { era, height, round, kind, block_hash, .. } = *vote;
        let verb = if signed.is_ok() { "signs" } else { "does not sign" };
        process.log(format_args!("{verb} {kind:?} {era}/{height}/{round} {block_hash:#}"));
        match &signed {
            Ok(_) => {
                if kind != VoteKind::Proposal && !process.node.wal.lock().is_synced() {
                    let detail = format!("{process:?} signed a {kind:?} before its WAL was synced");
                    process.world.fail(Invariant::Durability, detail);
                }
                process.node.note_vote(vote.into());
                process.world.on_vote(process.node.key, vote);
                if kind == VoteKind::Precommit && !block_hash.is_zero() {
                    process.on_lock();
                }
            }
            Err(SignError::Refused { .. }) => {
                process.world.count("slashing protection rejects a vote")
            }
            Err(_) => {}
        }
        signed
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        self.connect().await?;
        let signature = self.guard.sign_checkpoint(checkpoint).await?;
        self.process.world.on_checkpoint(self.process.node.key, checkpoint);
        Ok(signature)
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.connect().await?;
        self.guard.sign_engine(tag, message).await
    }
}
