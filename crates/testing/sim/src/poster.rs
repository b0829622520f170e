//! A stand-in for the batcher's loop. It uses the product's rules to cut batches, to order posters,
//! to number attempts and to assemble certificates.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_batch_codec::{BatchTip, Built};
use ande_batcher::{CutRules, OpenBatch, attempt, posting_rank};
use ande_consensus_api::{ConsensusSigner as _, SignError};
use ande_primitives::{Checkpoint, EpochSet, QuorumCertificate};
use ande_signing::slashing_protection::GatedSigner;
use parking_lot::Mutex;

use crate::{
    Invariant,
    fault::{Group, Kind},
    l1::{BLOCK_MS, Call},
    process::Process,
    world::{now, sleep},
};

const RULES: CutRules =
    CutRules { interval_ms: 2_500, idle_interval_ms: 2_500, max_data_bytes: 100_000 };
const POLL_MS: u64 = 300;
/// The time that each poster gives the one before it, and its own transaction.
const TAKEOVER_MS: u64 = 2 * BLOCK_MS;

#[derive(Clone)]
struct Batch {
    built: Arc<Built>,
    set: Arc<EpochSet>,
    cut_at: u64,
}

/// Cuts, signs and posts the batches of one process.
pub(crate) struct Poster {
    process: Arc<Process>,
    pub(crate) signer: Arc<GatedSigner>,
    last_cut: Mutex<Option<Batch>>,
}

impl Poster {
    pub(crate) fn new(process: &Arc<Process>, signer: &Arc<GatedSigner>) -> Arc<Self> {
        Arc::new(Self {
            process: process.clone(),
            signer: signer.clone(),
            last_cut: Mutex::default(),
        })
    }

    /// Posts the batch after L1's latest one whenever this node's turn has come.
    pub(crate) async fn run(&self) {
        let (world, address) = (self.process.world, self.signer.address());
        // The parent of the last batch that this node tried to post, with the next attempt's number
        // and time.
        let mut retry: Option<(B256, u32, u64)> = None;
        loop {
            sleep(POLL_MS).await;
            if self.process.has_fault(|kind| matches!(kind, Kind::L1Outage)) {
                continue;
            }
            let tip = world.l1.lock().latest().tip;
            let Some(batch) = self.cut(&tip).filter(|_| self.signer.is_active()) else { continue };
            let Some(rank) = posting_rank(&batch.set, batch.built.header.term, address) else {
                continue;
            };
            let first = match self.signer.may_have_signed(&batch.built.header).await {
                Ok(false) => Some(attempt::first(&batch.set.committee, address)),
                Ok(true) => attempt::first_after_loss(&batch.set.committee, address),
                Err(_) => None,
            };
            let Some(first) = first else { continue };
            let (_, mut number, due) = retry
                .filter(|(parent, ..)| *parent == tip.hash)
                .unwrap_or((tip.hash, first, batch.cut_at + u64::from(rank) * TAKEOVER_MS));
            if now() < due {
                continue;
            }
            if rank > 0 {
                world.count("batch taken over by a later poster");
            }
            if self.post(&tip, &batch, number).await.is_err() {
                world.count("slashing protection rejects a checkpoint");
                number = attempt::next(&batch.set.committee, number).unwrap_or(number);
            }
            retry = Some((tip.hash, number, now() + TAKEOVER_MS));
        }
    }

    /// Returns the batch after `tip`, if this node's chain completes it.
    fn cut(&self, tip: &BatchTip) -> Option<Batch> {
        let mut last_cut = self.last_cut.lock();
        last_cut.take_if(|batch| batch.built.header.parent_batch_hash != tip.hash);
        if last_cut.is_none() {
            let store = self.process.node.store.lock();
            let first = &store.commit_at(tip.end_height.next())?.block.header;
            let set = store.l1.as_ref()?.set_at(first.height)?;
            if (first.parent_hash, first.era) != (tip.last_block_hash, set.era) {
                return None;
            }
            let previous = store.commit_at(tip.end_height);
            let mut open = OpenBatch::after(*tip, previous.map(|it| it.block.header.timestamp_ms));
            open.commits = store.commits[tip.end_height.0 as usize..].to_vec();
            let built = open.close(&RULES, &set).unwrap_or_else(|error| {
                let detail = format!("{:?} cannot cut a batch: {error}", self.process);
                self.process.world.fail(Invariant::NoFailure, detail);
                None
            });
            *last_cut = Some(Batch { built: Arc::new(built?), set, cut_at: now() });
        }
        last_cut.clone()
    }

    /// Collects signatures from the nodes that cut the same batch, and posts it if they are a
    /// quorum. Fails if slashing protection has other data for the attempt.
    async fn post(&self, tip: &BatchTip, batch: &Batch, attempt: u32) -> Result<(), SignError> {
        let (world, Batch { built, set, .. }) = (self.process.world, batch);
        let header = &built.header;
        let peers = world.reachable(self.process.node.index).filter_map(|node| node.poster());
        let agreeing = Vec::from_iter(peers.filter(|peer| {
            set.committee.get(peer.signer.address()).is_some()
                && peer.signer.is_active()
                && peer.cut(tip).is_some_and(|theirs| theirs.built.header == *header)
        }));
        if !world.is_quorum(set, agreeing.iter().map(|peer| peer.process.node.key).collect()) {
            return Ok(());
        }
        let checkpoint = Checkpoint {
            era: header.era,
            epoch: header.epoch,
            batch_index: header.batch_index,
            attempt,
            parent_batch_hash: header.parent_batch_hash,
            content_hash: header.content_hash(),
            da_hash: built.da.da_hash(),
        };
        let (mut signatures, mut signed, mut conflict) = (Vec::new(), Group::default(), Ok(()));
        for peer in agreeing {
            let is_poster = peer.process.node.index == self.process.node.index;
            if !is_poster && peer.signer.may_have_signed(header).await.unwrap_or(true) {
                continue;
            }
            match peer.signer.sign_checkpoint(&checkpoint).await {
                Ok(signature) => {
                    signatures.push((peer.signer.address(), signature));
                    signed.add(peer.process.node.key);
                }
                Err(error @ SignError::Refused { .. }) => conflict = Err(error),
                Err(_) => {}
            }
            if world.is_quorum(set, signed) && !self.process.has_ended() {
                let digest = world.domain.checkpoint_digest(&checkpoint);
                let certificate =
                    QuorumCertificate::assemble(attempt, digest, &set.committee, &signatures)
                        .expect("members have signed the digest");
                self.process
                    .log(format_args!("posts batch {} attempt {attempt}", header.batch_index));
                world.l1.lock().mempool.push(Call::Post(built.clone(), checkpoint, certificate));
                return Ok(());
            }
        }
        conflict
    }
}
