//! A process's access to the product's slashing protection, on its node's disk or in a remote signer.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use alloy_primitives::Address;
use ande_consensus_api::{ConsensusSigner, SignError, SlashingProtection, VoteHistory};
use ande_primitives::{Checkpoint, Domain, Era, Height, Signature, Vote, VoteKind};
use ande_signing::{
    remote_signer::{CLAIM_INTERVAL, Claim, LEASE_TIMEOUT, Position},
    slashing_protection::{GuardedSigner, RecordStorage, StoredRecord},
};
use async_trait::async_trait;

use crate::{
    Invariant, fault::Kind, lease::Verdict, process::Process, remote_signer::RemoteSigner,
    world::sleep,
};

/// Appends between two compactions. A real file holds 4,095, which no run would reach.
pub(crate) const CAPACITY: usize = 12;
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

/// The signer of one process. It reports each released signature to the invariants.
pub(crate) struct Signer {
    process: Arc<Process>,
    place: Place,
    is_active: AtomicBool,
}

enum Place {
    Local(Arc<GuardedSigner>),
    Remote(&'static RemoteSigner),
}

impl Signer {
    pub(crate) fn open(process: &Arc<Process>) -> Arc<Self> {
        let (world, node) = (process.world, process.node);
        let place = world.signers.get(&node.key).map(Place::Remote).unwrap_or_else(|| {
            let (key, domain) = (world.keys[node.key].clone(), world.domain.clone());
            let storage = NodeStorage { process: process.clone(), free: CAPACITY };
            let records = node.records.lock().clone();
            Place::Local(Arc::new(GuardedSigner::with_storage(key, domain, storage, records)))
        });
        let is_active = AtomicBool::new(matches!(place, Place::Local(_)));
        Arc::new(Self { process: process.clone(), place, is_active })
    }

    const fn remote(&self) -> Option<&'static RemoteSigner> {
        match self.place {
            Place::Local(_) => None,
            Place::Remote(remote) => Some(remote),
        }
    }

    pub(crate) const fn is_remote(&self) -> bool {
        self.remote().is_some()
    }

    fn guard(&self) -> Arc<GuardedSigner> {
        match &self.place {
            Place::Local(guard) => guard.clone(),
            Place::Remote(remote) => remote.guard(),
        }
    }

    fn is_cut_off(&self) -> bool {
        let (world, node) = (self.process.world, self.process.node);
        let mut of_key = world.scenario.nodes_of(node.key).flat_map(|node| world.faults_of(node));
        self.process.has_fault(|kind| matches!(kind, Kind::SignerOutage))
            || of_key.any(|kind| matches!(kind, Kind::SignerRestart))
    }

    /// Claims or renews the lease. Returns `None` if there is no remote signer within reach.
    pub(crate) fn claim(&self, position: Position) -> Option<bool> {
        let remote = self.remote().filter(|_| !self.is_cut_off())?;
        let (process, mut lease) = (&self.process, remote.lease.lock());
        let claim = Claim { node: String::new(), is_renewal: self.is_active(), position };
        let verdict = lease.claim((process.id, process.id), &claim, Instant::now());
        if let Verdict::Free(reason) = verdict {
            lease.grant((process.id, process.id), claim, Instant::now());
            process.log(format_args!("gets the lease: {reason}"));
            let previous = remote.last_holder.lock().replace((process.node.index, process.id));
            if previous.is_some_and(|(node, _)| node != process.node.index) {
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
            let Some(remote) = self.remote() else { return Ok(()) };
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
        self.process.world.keys[self.process.node.key].address
    }

    fn domain(&self) -> &Domain {
        &self.process.world.domain
    }

    fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Relaxed)
    }

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        let votes = self.guard().earlier_votes().await?;
        if votes.last().is_some_and(|vote| vote.height == self.process.node.store.lock().next()) {
            self.process.world.count("signer lease taken in the middle of a height");
        }
        Ok(votes)
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        self.process.sync_delay().await;
        self.connect().await?;
        let (process, signed) = (&self.process, self.guard().sign_vote(vote).await);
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
        let signature = self.guard().sign_checkpoint(checkpoint).await?;
        self.process.world.on_checkpoint(self.process.node.key, checkpoint);
        Ok(signature)
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.connect().await?;
        self.guard().sign_engine(tag, message).await
    }
}

#[async_trait]
impl SlashingProtection for Signer {
    async fn history(&self) -> Result<VoteHistory, SignError> {
        let (process, history) = (&self.process, self.guard().history().await?);
        if let Some(vote) = process.node.highest_vote().filter(|it| Some(*it) > history.high_water)
        {
            let detail = format!("the slashing protection of {process:?} has forgotten its {vote}");
            process.world.fail(Invariant::Durability, detail);
        }
        Ok(history)
    }

    async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError> {
        self.connect().await?;
        self.guard().close_votes(era, height).await
    }
}
