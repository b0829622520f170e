//! L1 in memory, with a stand-in for the contracts: batches, validator sets, eras and parameters.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use alloy_primitives::keccak256;
use ande_batch_codec::{BatchTip, Built, Claim};
use ande_primitives::{
    Block, Checkpoint, Committee, Epoch, EpochSet, Era, Height, Member, QuorumCertificate,
};

use crate::{
    Invariant, Scenario,
    key::Key,
    store::GENESIS,
    world::{CHAIN_ID, START_MS, World, now},
};

pub(crate) const BLOCK_MS: u64 = 700;
/// The interval at which nodes read the contracts.
pub(crate) const POLL_MS: u64 = 400;
/// The number of blocks that a reorg can drop.
pub(crate) const FINALITY_DEPTH: usize = 2;

/// A transaction to the contracts.
#[derive(Clone)]
pub(crate) enum Call {
    Post(Arc<Built>, Checkpoint, QuorumCertificate),
    SetStakes(Vec<u64>),
    BeginEra,
    /// Locks in a block time in milliseconds. The announcement and the signals are omitted.
    LockIn(u64),
}

/// The contracts' storage after one L1 block.
#[derive(Clone)]
pub(crate) struct Contract {
    pub(crate) tip: BatchTip,
    /// The first height of each era, from era 0.
    era_starts: Vec<Height>,
    pub(crate) sets: BTreeMap<(Era, Epoch), Arc<EpochSet>>,
    stakes: Vec<u64>,
    /// The block times in milliseconds that are locked in, by the Unix time from which each applies.
    pub(crate) block_times: BTreeMap<u64, u64>,
}

impl Contract {
    pub(crate) fn era(&self) -> Era {
        Era(self.era_starts.len() as u32 - 1)
    }

    /// The era in which the blocks of a height count.
    pub(crate) fn era_of(&self, height: Height) -> Era {
        Era(self.era_starts.iter().rposition(|first| *first <= height).unwrap_or(0) as u32)
    }

    pub(crate) fn set_at(&self, height: Height) -> Option<Arc<EpochSet>> {
        let rules = self.sets.values().next()?.rules;
        self.sets.get(&(self.era_of(height), rules.epoch_of(height))).cloned()
    }

    /// Begins an era after the last batch, with the sets of its first two epochs.
    fn begin_era(&mut self, scenario: &Scenario, keys: &[Key]) {
        let first = self.tip.end_height.next();
        self.era_starts.push(first);
        let epoch = scenario.rules.epoch_of(first);
        self.freeze(epoch, scenario, keys);
        self.freeze(epoch.next(), scenario, keys);
    }

    /// Fixes the validator set of an epoch, unless it is fixed already.
    fn freeze(&mut self, epoch: Epoch, scenario: &Scenario, keys: &[Key]) {
        let era = self.era();
        let staked = (1..).zip(keys).zip(&self.stakes).filter(|(_, stake)| **stake > 0);
        let members =
            staked.map(|((id, key), weight)| Member { signer: key.address, weight: *weight, id });
        self.sets.entry((era, epoch)).or_insert_with(|| {
            Arc::new(EpochSet {
                era,
                epoch,
                set_id: 0,
                seed: keccak256(
                    [scenario.seed, era.0.into(), epoch.0].map(u64::to_be_bytes).concat(),
                ),
                rules: scenario.rules,
                quorum: scenario.quorum,
                committee: Committee::new(members.collect()).expect("four keys have a stake"),
                l1_block: 0,
            })
        });
    }

    /// Executes a call in an L1 block with this timestamp. Returns the L2 blocks that it adds.
    fn execute(&mut self, world: &World, call: &Call, time: u64) -> Vec<Block> {
        match call {
            Call::SetStakes(stakes) => self.stakes.clone_from(stakes),
            Call::BeginEra => self.begin_era(&world.scenario, &world.keys),
            Call::LockIn(ms) => {
                let notice = world.scenario.notice.expect("a scenario with changes has a notice");
                let earliest = self.block_times.last_key_value().map_or(0, |(last, _)| last + 1);
                let from = earliest.max(time + notice);
                world.log(format_args!("L1 locks in a block time of {ms} ms from {from}"));
                self.block_times.insert(from, *ms);
            }
            Call::Post(batch, checkpoint, certificate) => {
                let header = &batch.header;
                if (header.era, header.parent_batch_hash) != (self.era(), self.tip.hash) {
                    world.count("L1 rejects a repeated or outdated batch");
                    return Vec::new();
                }
                match self.accept(world, batch, checkpoint, certificate) {
                    Ok(blocks) => return blocks,
                    Err(error) => {
                        world.fail(Invariant::Certified, format!("invalid batch: {error}"))
                    }
                }
            }
        }
        Vec::new()
    }

    fn accept(
        &mut self,
        world: &World,
        Built { header, da, skips, data }: &Built,
        checkpoint: &Checkpoint,
        certificate: &QuorumCertificate,
    ) -> eyre::Result<Vec<Block>> {
        let set = &self.sets[&(header.era, header.epoch)];
        certificate.verify(
            world.domain.checkpoint_digest(checkpoint),
            &set.committee,
            set.quorum,
        )?;
        let claim = Claim { header, da, skips, data };
        let content = ande_batch_codec::verify(&claim, &self.tip, set, &world.domain)?;
        world.log(format_args!(
            "L1 accepts batch {} up to {}",
            header.batch_index, header.end_height
        ));
        self.tip = header.into();
        self.freeze(header.epoch.next().next(), &world.scenario, &world.keys);
        Ok(content.blocks)
    }
}

struct L1Block {
    time: u64,
    contract: Arc<Contract>,
    calls: Vec<Call>,
    l2_blocks: Vec<Block>,
}

pub(crate) struct L1 {
    pub(crate) finalized: Arc<Contract>,
    /// The timestamp of the last final block, in Unix seconds.
    pub(crate) final_time: u64,
    /// The blocks that are not final, oldest first.
    recent: VecDeque<L1Block>,
    pub(crate) mempool: Vec<Call>,
}

impl L1 {
    pub(crate) fn new(scenario: &Scenario, keys: &[Key]) -> Self {
        let mut contract = Contract {
            tip: BatchTip::genesis(CHAIN_ID, GENESIS),
            era_starts: Vec::new(),
            sets: BTreeMap::new(),
            stakes: scenario.stakes.clone(),
            block_times: BTreeMap::new(),
        };
        contract.begin_era(scenario, keys);
        Self {
            finalized: Arc::new(contract),
            final_time: START_MS / 1_000,
            recent: VecDeque::new(),
            mempool: Vec::new(),
        }
    }

    pub(crate) fn latest(&self) -> &Arc<Contract> {
        self.recent.back().map_or(&self.finalized, |block| &block.contract)
    }

    /// Whether an era is about to begin, or has begun and is not final.
    pub(crate) fn has_pending_era(&self) -> bool {
        let recent = self.recent.iter().flat_map(|block| &block.calls);
        recent.chain(&self.mempool).any(|call| matches!(call, Call::BeginEra))
    }

    pub(crate) fn mine(&mut self, world: &World) {
        let (mut contract, calls) = (self.latest().clone(), std::mem::take(&mut self.mempool));
        let time = (START_MS + now()) / 1_000;
        let added =
            calls.iter().flat_map(|call| Arc::make_mut(&mut contract).execute(world, call, time));
        let l2_blocks = added.collect();
        self.recent.push_back(L1Block { time, contract, calls, l2_blocks });
        if self.recent.len() > FINALITY_DEPTH
            && let Some(L1Block { time, contract, l2_blocks, .. }) = self.recent.pop_front()
        {
            l2_blocks.iter().for_each(|block| world.on_final(block));
            if contract.era() > self.finalized.era() {
                world.log(format_args!("L1 finalizes era {}", contract.era()));
                world.count("new era");
            }
            if contract.block_times != self.finalized.block_times {
                world.on_final_schedule(&contract.block_times);
            }
            (self.finalized, self.final_time) = (contract, time);
        }
    }

    /// Drops the latest blocks. Each of their calls is lost or returns to the mempool.
    pub(crate) fn reorg(&mut self, world: &World, depth: usize) {
        for block in self.recent.split_off(self.recent.len().saturating_sub(depth)) {
            if !block.l2_blocks.is_empty() {
                world.count("batch reorged out of L1");
            }
            if block.calls.iter().any(|call| matches!(call, Call::LockIn(_))) {
                world.count("parameter change reorged out of L1");
            }
            self.mempool.extend(block.calls.into_iter().filter(|_| world.random().percent(50)));
        }
    }
}
