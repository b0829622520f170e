//! A stand-in for a node's database.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use alloy_primitives::{B256, Bytes};
use ande_consensus_api::{Candidate, Parent};
use ande_primitives::{Block, Commit, EpochSet, Era, Height, Round};

use crate::{l1::Contract, parameters::Parameters, world::now};

pub(crate) const GENESIS: B256 = B256::repeat_byte(0x11);

#[derive(Clone, Default)]
pub(crate) struct Store {
    pub(crate) commits: Vec<Commit>,
    /// The blocks for the next height that the node has validated or built.
    pub(crate) candidates: Vec<Candidate>,
    pub(crate) built: BTreeMap<Round, Block>,
    /// The transactions that the node has acknowledged and that are in none of its blocks.
    pub(crate) journal: BTreeSet<Bytes>,
    /// The transactions from peers. They are lost in a restart.
    pub(crate) gossiped: BTreeSet<Bytes>,
    pub(crate) included: BTreeSet<Bytes>,
    /// The last final state of the contracts that the node has stored.
    pub(crate) l1: Option<Arc<Contract>>,
    pub(crate) parameters: Parameters,
    pub(crate) committed_at: u64,
}

impl Store {
    pub(crate) fn parent(&self) -> Parent {
        self.commits
            .last()
            .map_or(Parent::genesis(GENESIS), |last| Parent::from_header(&last.block.header))
    }

    pub(crate) fn next(&self) -> Height {
        Height(self.commits.len() as u64 + 1)
    }

    pub(crate) fn commit_at(&self, height: Height) -> Option<&Commit> {
        self.commits.get((height.0 as usize).checked_sub(1)?)
    }

    pub(crate) fn l1_era(&self) -> Era {
        self.l1.as_ref().map_or(Era(0), |l1| l1.era())
    }

    pub(crate) fn era_of(&self, height: Height) -> Era {
        self.l1.as_ref().map_or(Era(0), |l1| l1.era_of(height))
    }

    pub(crate) fn set_at(&self, height: Height) -> Option<Arc<EpochSet>> {
        self.l1.as_ref()?.set_at(height)
    }

    pub(crate) fn drop_candidates(&mut self) {
        self.candidates.clear();
        self.built.clear();
    }

    /// Removes and returns the blocks of eras that had ended at their height. Their transactions
    /// return to the journal.
    pub(crate) fn drop_reorged(&mut self) -> Vec<Commit> {
        let counts = |it: &Commit| it.block.header.era >= self.era_of(it.block.height());
        let dropped =
            self.commits.split_off(self.commits.iter().take_while(|it| counts(it)).count());
        for transaction in dropped.iter().flat_map(|commit| commit.block.transactions.iter()) {
            self.included.remove(transaction);
            self.journal.insert(transaction.clone());
        }
        if !dropped.is_empty() {
            self.drop_candidates();
        }
        dropped
    }

    pub(crate) fn append(&mut self, commit: Commit) {
        for transaction in commit.block.transactions.iter() {
            self.journal.remove(transaction);
            self.gossiped.remove(transaction);
            self.included.insert(transaction.clone());
        }
        self.commits.push(commit);
        self.drop_candidates();
        self.committed_at = now();
    }
}
