//! A stand-in for the sequencer. It applies the product's rules for headers and
//! timestamps, and replaces execution by a hash.

use std::{ops::RangeInclusive, sync::Arc, time::Instant};

use alloy_primitives::{Address, B256, Bytes, keccak256};
use alloy_rlp::Encodable;
use ande_consensus_api::{
    AppError, Application, Candidate, Evidence, Parent, StartHeight, Turn, Verdict,
};
use ande_consensus_bft::forge_proposal;
use ande_primitives::{Block, Commit, ForcedPosition, Header, Height, Round, Transactions};
use ande_sequencer::{SequencerConfig, check_candidate, check_time};
use async_trait::async_trait;
use tokio::sync::watch;

use crate::{
    Invariant,
    fault::Kind,
    parameters,
    process::Process,
    signer::Signer,
    store::Store,
    world::{CHAIN_ID, now, sleep},
};

/// The maximum time without a block on an idle chain, in milliseconds.
const HEARTBEAT_MS: u64 = 1_500;

/// The first five fields of an Ethereum header, which are all that consensus and batches read.
fn execute(parent: B256, beneficiary: Address, transactions: &Transactions) -> Bytes {
    let root = transactions.root();
    let state = keccak256([parent, root].concat());
    let fields: [&dyn Encodable; 5] = [&parent, &B256::ZERO, &beneficiary, &state, &root];
    let mut header = Vec::new();
    alloy_rlp::encode_list::<_, dyn Encodable>(&fields, &mut header);
    header.into()
}

pub(crate) struct Chain {
    process: Arc<Process>,
    signer: Arc<Signer>,
    paused: watch::Sender<bool>,
}

impl Chain {
    pub(crate) fn new(process: &Arc<Process>, signer: &Arc<Signer>) -> Arc<Self> {
        Arc::new(Self {
            process: process.clone(),
            signer: signer.clone(),
            paused: watch::Sender::new(false),
        })
    }

    fn store(&self) -> parking_lot::MutexGuard<'_, Store> {
        self.process.node.store.lock()
    }

    async fn write<T>(&self, change: impl FnOnce(&mut Store) -> T) -> Result<T, AppError> {
        let written = self.process.transact(|| self.process.node.change(change)).await;
        written.map_err(|error| AppError::Fatal(error.to_string()))
    }

    /// Waits until `find` returns a value.
    async fn wait_for<T>(&self, find: impl Fn(&Store) -> Option<T>) -> T {
        let mut changes = self.process.node.changes.subscribe();
        loop {
            if let Some(found) = find(&self.store()) {
                return found;
            }
            changes.changed().await.expect("the node outlives its processes");
        }
    }

    /// Checks a block and stores it. Only a block that is not certified yet must be timely.
    async fn check(
        &self,
        start: &StartHeight,
        candidate: &Candidate,
        is_certified: bool,
    ) -> Result<(), Verdict> {
        let (world, moved) = (self.process.world, || Verdict::Unknown("the tip moved".into()));
        if self.store().parent() != start.parent {
            return Err(moved());
        }
        check_candidate(CHAIN_ID, start, ForcedPosition::default(), candidate)?;
        if !is_certified {
            let clock = world.wall_clock(self.process.node.index);
            let tolerance = SequencerConfig::new(CHAIN_ID).clock_tolerance;
            check_time(candidate, clock, start.parent.timestamp_ms, tolerance)
                .inspect_err(|_| world.count("abstention because of a timestamp"))?;
        }
        parameters::admit(&self.process, &candidate.block).map_err(Verdict::Unknown)?;
        self.note_valid(&candidate.block);
        let stored = self.write(|store| {
            let is_next = store.next() == start.height;
            if is_next && !store.candidates.contains(candidate) {
                store.candidates.push(candidate.clone());
            }
            is_next
        });
        match stored.await {
            Ok(is_next) => is_next.ok_or_else(moved),
            Err(error) => Err(Verdict::Unknown(error.to_string())),
        }
    }

    fn note_valid(&self, block: &Block) {
        self.process.world.history.lock().validated.insert((self.process.node.index, block.hash()));
    }

    /// Proposes the block of this key's next turn in round 0, and a block of round 0 later on.
    async fn propose_false_round(&self, Turn { start, round }: &Turn) {
        let (world, next_turn) = (self.process.world, start.set.committee.size() as u32);
        let (claimed, counter) = match round {
            Round(0) => (Round(next_turn), "forged proposal of a later round"),
            _ => (Round(0), "forged lock round"),
        };
        let block = self.new_block(&Turn { start: start.clone(), round: claimed });
        let forged = forge_proposal(self.signer.clone(), start, *round, &block).await;
        for (channel, data) in forged.inspect(|_| world.count(counter)).into_iter().flatten() {
            world.network.publish(world, self.process.node.index, channel, data);
        }
    }

    fn new_block(&self, turn: &Turn) -> Block {
        let (Turn { start, round }, node) = (turn, self.process.node.index);
        let transactions = {
            let store = self.store();
            Transactions::from(Vec::from_iter(store.journal.union(&store.gossiped).cloned()))
        };
        // The beneficiary makes the blocks of twins differ.
        let execution =
            execute(start.parent.hash, Address::with_last_byte(node as u8), &transactions);
        let header = Header {
            l2_chain_id: CHAIN_ID,
            era: start.set.era,
            epoch: start.set.epoch,
            height: start.height,
            skip: turn.skip(),
            parent_hash: start.parent.hash,
            proposer: start.proposer(*round),
            timestamp_ms: self.process.world.wall_clock(node).max(start.parent.timestamp_ms),
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: keccak256(&execution),
        };
        Block { header, execution, transactions }
    }
}

#[async_trait]
impl Application for Chain {
    async fn start_height(&self) -> Result<StartHeight, AppError> {
        let start = |store: &Store| {
            // After a new era no height starts until the process has restarted.
            let l1 = store.l1.as_ref().filter(|l1| l1.era() == self.process.era)?;
            Some(StartHeight::after(store.parent(), l1.set_at(store.next())?))
        };
        let must_wait = {
            let store = self.store();
            start(&store).is_none()
                && store.next() > Height(1)
                && store.l1_era() == self.process.era
        };
        if must_wait {
            self.process.world.count("wait for a validator set");
        }
        Ok(self.wait_for(start).await)
    }

    async fn work(&self, parent: &Parent) {
        let heartbeat = (self.store().committed_at + HEARTBEAT_MS).saturating_sub(now());
        let has_work = |store: &Store| {
            let is_idle = store.journal.is_empty() && store.gossiped.is_empty();
            (!is_idle || store.next() != parent.height.next()).then_some(())
        };
        tokio::select! {
            () = sleep(heartbeat) => {}
            () = self.wait_for(has_work) => {}
        }
    }

    fn paused(&self) -> watch::Receiver<bool> {
        self.paused.subscribe()
    }

    async fn build(&self, turn: &Turn, _: Instant) -> Result<Block, AppError> {
        if self.process.has_fault(|kind| matches!(kind, Kind::FalseRounds)) {
            self.propose_false_round(turn).await;
            return Err(AppError::Unavailable("the proposal is forged".into()));
        }
        let (block, round) = (self.new_block(turn), turn.round);
        parameters::admit(&self.process, &block).map_err(AppError::Unavailable)?;
        self.note_valid(&block);
        let built = self.write(|store| {
            if store.parent() != turn.start.parent {
                return Err(AppError::Unavailable("the tip moved".into()));
            }
            let block = store.built.entry(round).or_insert_with(|| {
                let proposer = block.header.proposer;
                let candidate =
                    Candidate { block: block.clone(), round, valid_round: None, proposer };
                store.candidates.push(candidate);
                block
            });
            Ok(block.clone())
        });
        built.await?
    }

    async fn validate(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        if candidate.valid_round.is_some() {
            self.process.world.on_proposed_again(
                self.process.node.index,
                &start.set,
                &candidate.block,
            );
        }
        self.check(start, candidate, false).await.err().unwrap_or(Verdict::Valid)
    }

    async fn objects(&self, _: &StartHeight, _: &Candidate) -> bool {
        let objects = self.process.has_fault(|kind| matches!(kind, Kind::Objections));
        if objects {
            self.process.world.count("objection");
        }
        objects
    }

    async fn adopt(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        self.process.world.count("catch-up");
        self.check(start, candidate, true).await.err().unwrap_or(Verdict::Valid)
    }

    async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, AppError> {
        let store = self.store();
        Ok(if height == store.next() { store.candidates.clone() } else { Vec::new() })
    }

    async fn commit(&self, commit: Commit) -> Result<(), AppError> {
        let (process, hash) = (&self.process, commit.block.hash());
        let committed = self.write(|store| {
            let (Header { era, height, parent_hash, .. }, tip) =
                (&commit.block.header, store.parent());
            if tip.hash == hash {
                return Ok(());
            }
            if *parent_hash != tip.hash {
                return Err(AppError::Fatal(format!("block {height} does not extend the tip")));
            }
            process
                .log(format_args!("commits {era}/{height}/{} {hash:#}", commit.certificate.round));
            process.world.on_commit(process.node.index, &commit.block);
            let set =
                store.l1.as_ref().and_then(|l1| l1.sets.get(&(*era, commit.block.header.epoch)));
            let round = set
                .map(|set| StartHeight::after(tip, set.clone()).round_of(commit.block.header.skip));
            if round > Some(commit.certificate.round) {
                let detail = format!("block {height} is certified before its round");
                process.world.fail(Invariant::Certified, detail);
            }
            store.append(commit);
            Ok(())
        });
        committed.await?
    }

    async fn commits(
        &self,
        range: RangeInclusive<Height>,
        _: usize,
    ) -> Result<Vec<Commit>, AppError> {
        let store = self.store();
        let wanted = store.commits.iter().filter(|commit| range.contains(&commit.block.height()));
        Ok(wanted.cloned().collect())
    }

    async fn oldest_commit(&self) -> Result<Height, AppError> {
        Ok(Height(1))
    }

    async fn misbehaviour(&self, evidence: Evidence) {
        let world = self.process.world;
        if world.scenario.twin.is_some_and(|key| world.keys[key].address == evidence.signer) {
            world.count("evidence of equivocation");
        } else {
            let detail = format!("{:?} accuses an honest key: {evidence:?}", self.process);
            world.fail(Invariant::NoEquivocation, detail);
        }
    }
}
