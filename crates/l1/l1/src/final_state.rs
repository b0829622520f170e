//! Copies the final state of the contracts into the store: eras, the forced queue and validator
//! sets.

use std::time::{Duration, Instant};

use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::Address,
};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_primitives::{Epoch, EpochSet, Era, ForcedPosition, Height, ScheduleRules};
use ande_store::{EraStart, L1Cursor, Store, StoreError};
use tracing::{debug, info, warn};

use crate::{
    Coordinators, L1Block, L1Client, L1Error, L1View,
    beginning::read_beginning,
    endpoint::is_throttled,
    eras::{EraSearch, keep_consumed},
    forced::{FORCED_PAGE, read_forced},
    read_set, read_tip,
    view::ForcedView,
};

/// Number of stored validator sets that are read again at startup, to detect a replaced L1.
const SETS_CHECKED_AT_START: u64 = 3;
/// Maximum number of validator sets read in one poll. Reading all sets of an old chain takes hours,
/// which is longer than endpoints keep a block's state. Meanwhile the node needs the rest of the
/// view to get its first blocks.
const SETS_PER_POLL: u64 = 16;
/// Maximum number of forced transactions read in one poll.
const FORCED_PER_POLL: u64 = 128;
/// Time limit for reading forced transactions in one poll, which stalls the view and batch posting.
const FORCED_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a poll failed.
pub(crate) enum PollError {
    /// L1 cannot be read, and a retry may help.
    L1(L1Error),
    /// The store failed, or contradicts the final state of L1.
    Store(StoreError),
}

impl From<L1Error> for PollError {
    fn from(error: L1Error) -> Self {
        Self::L1(error)
    }
}

impl From<StoreError> for PollError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

/// Stores what became final, each thing once and in order.
pub(crate) struct FinalState {
    client: L1Client,
    consensus: Address,
    coordinators: Coordinators,
    store: Store,
    /// First block that the store has or will have, and whose validators the contract names.
    first: Height,
    /// Era of the first block that the store will have.
    first_era: Era,
    /// Whether the contract's first height and era have been read.
    is_beginning_known: bool,
    /// The most recent search for eras, which an error may have interrupted.
    era_search: Option<EraSearch>,
    /// First epoch whose set is not stored; none before the stored sets were checked.
    next_epoch: Option<Epoch>,
    /// Whether the endpoints failed to serve the validator sets of an ended era.
    lacks_ended_sets: bool,
    /// Whether the stored forced queue was compared with the contract's.
    forced_checked: bool,
    /// Whether the last poll left final forced transactions or validator sets unread.
    is_behind: bool,
}

impl FinalState {
    pub(crate) fn new(
        client: L1Client,
        (consensus, coordinators): (Address, Coordinators),
        store: Store,
        (first, first_era): (Height, Era),
    ) -> Self {
        Self {
            client,
            consensus,
            coordinators,
            store,
            first,
            first_era,
            is_beginning_known: false,
            era_search: None,
            next_epoch: None,
            lacks_ended_sets: false,
            forced_checked: false,
            is_behind: false,
        }
    }

    /// Whether the last poll left part of the final state unread.
    pub(crate) const fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Returns the highest final block ever seen, which is `now` unless the endpoints have fallen
    /// behind. Fails if a final block was reorged out, because no further read can then be trusted.
    pub(crate) async fn highest(&self, now: L1Block) -> Result<L1Block, PollError> {
        let Some(before) = self.store.l1_cursor().await? else {
            self.store.put_l1_cursor(cursor(&now)).await?;
            return Ok(now);
        };
        let there = match before.number == now.number {
            true => Some(now),
            false => self.client.block(BlockNumberOrTag::Number(before.number)).await?,
        };
        match there {
            Some(there) if there.hash == before.hash && now.number <= before.number => Ok(there),
            Some(there) if there.hash == before.hash => {
                self.store.put_l1_cursor(cursor(&now)).await?;
                Ok(now)
            }
            None if now.number < before.number => {
                Err(L1Error::UnknownBlock(format!("{} yet", before.number)).into())
            }
            there => {
                let (expected, got) = (before.hash, there.map(|block| block.hash));
                Err(L1Error::FinalReorg { number: before.number, expected, got }.into())
            }
        }
    }

    /// Stores the new data at a final block, and only then publishes it in the view.
    pub(crate) async fn read(
        &mut self,
        next: &mut L1View,
        block: &L1Block,
    ) -> Result<(), PollError> {
        let (client, consensus) = (self.client.clone(), self.consensus);
        let at = BlockId::hash(block.hash);
        (self.is_behind, next.lacks_sets) = (false, false);
        if next.final_tip.is_none() && !self.are_deployed(at).await? {
            // The deployment is not final yet, so no validator set is frozen at this block.
            debug!(block = block.number, "the contracts are not in a final L1 block yet");
            return Ok(());
        }
        let coordinators = self.coordinators.at(&client, consensus, block).await?;
        if coordinators != self.coordinators {
            coordinators.store(&self.store).await?;
            self.coordinators = coordinators;
        }
        self.store_beginning(at).await?;
        next.launched = client.call(consensus, &AndeConsensus::launchedCall {}, at).await?;
        next.era = Era(client.call(consensus, &AndeConsensus::eraCall {}, at).await?);
        self.skip_eras(next.era, at).await?;
        self.store_eras(next.era, block).await?;
        next.final_tip = Some(read_tip(&client, self.coordinators.present(), block.hash).await?);
        // Validator sets that a halt invalidated are never used again.
        next.last_frozen_epoch = None;
        let rules = next.config.map(|config| config.rules);
        if let Some(rules) = rules.filter(|_| self.next_epoch.is_none() || self.lacks_ended_sets) {
            self.try_ended_sets(&rules).await?;
        }
        if let Some(rules) = rules.filter(|_| next.launched) {
            let last = client.call(consensus, &AndeConsensus::lastFrozenEpochCall {}, at).await?;
            next.lacks_sets = !self.store_sets(Epoch(last), &rules, block).await?;
            next.last_frozen_epoch = Some(Epoch(last));
        }
        // A forced transaction whose event the endpoints have pruned must not block the rest.
        let failed = match self.store_forced(&mut next.forced, block).await {
            Ok(()) => None,
            Err(PollError::L1(error))
                if is_throttled(&error) || !matches!(error, L1Error::Unreachable { .. }) =>
            {
                Some(error.to_string())
            }
            Err(error) => return Err(error),
        };
        if let Some(reason) = failed.as_ref().filter(|_| next.forced_error.is_none()) {
            warn!(
                reason,
                "the forced queue cannot be read; this node does not vote for blocks that include the next forced transaction"
            );
        }
        next.forced_error = failed;
        self.is_behind |= next.lacks_sets;
        Ok(())
    }

    /// Updates the stored forced queue to the final block, and then the view.
    async fn store_forced(
        &mut self,
        view: &mut ForcedView,
        block: &L1Block,
    ) -> Result<(), PollError> {
        let (client, coordinator) = (self.client.clone(), self.coordinators.present());
        let at = BlockId::hash(block.hash);
        let tail = client.call(coordinator, &Coordinator::forcedStateCall {}, at).await?.tail;
        let ForcedPosition { up_to: mut next, mut acc } = self.store.forced_end().await?;
        if tail < next {
            // Stored entries are final and stay. An endpoint that is behind reports fewer.
            debug!(
                tail,
                stored = next,
                "the forced queue at this final block is shorter than the stored queue"
            );
            return Ok(());
        }
        if !self.forced_checked {
            if let Some(last) = next.checked_sub(1) {
                let call = Coordinator::forcedEntryCall { index: last };
                let there = client.call(coordinator, &call, at).await?;
                if there.acc != acc {
                    return Err(StoreError::ForcedQueue { expected: next, got: last }.into());
                }
            }
            self.forced_checked = true;
        }
        let until = tail.min(next.saturating_add(FORCED_PER_POLL));
        let deadline = Instant::now() + FORCED_READ_TIMEOUT;
        while next < until && Instant::now() < deadline {
            let page = next..until.min(next + FORCED_PAGE);
            let page = read_forced(&client, &self.coordinators, page, acc, block, deadline).await?;
            self.store.put_forced(&page).await?;
            acc = page.last().map_or(acc, |entry| entry.acc);
            next += page.len() as u64;
        }
        if next > view.tail {
            info!(from = view.tail, to = next, "forced transactions are final and stored");
        }
        view.grow(next);
        self.is_behind = next < tail;
        Ok(())
    }

    async fn are_deployed(&self, at: BlockId) -> Result<bool, L1Error> {
        for address in [self.consensus, self.coordinators.present()] {
            if self.client.code_at(address, at).await?.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Contracts for an already running chain begin at a later height and era.
    async fn store_beginning(&mut self, at: BlockId) -> Result<(), PollError> {
        if self.is_beginning_known {
            return Ok(());
        }
        if let Some((first, era)) =
            read_beginning(&self.client, self.coordinators.present(), at).await?
        {
            if self.store.era() < era {
                self.store.put_eras_up_to(first, era).await?;
            }
            self.first = self.first.max(first);
        }
        self.is_beginning_known = true;
        Ok(())
    }

    /// After state sync, all eras up to that of the store's first block are recorded as beginning
    /// at that block, so their events are not needed.
    async fn skip_eras(&self, now: Era, at: BlockId) -> Result<(), PollError> {
        let (known, first) = (self.store.era(), self.first);
        if self.first_era <= known || self.first_era > now {
            return Ok(());
        }
        // Forced transactions that the contract counts as consumed, but that are in no block, were
        // consumed by an escape batch.
        let call = Coordinator::forcedStateCall {};
        let forced_up_to = self.client.call(self.coordinators.present(), &call, at).await?.head;
        let start = |era| EraStart { era: Era(era), first, forced_up_to, l1_block: 0 };
        let starts: Vec<_> = (known.0 + 1..=self.first_era.0).map(start).collect();
        Ok(self.store.put_eras(&starts).await?)
    }

    /// Stores where the eras up to `now` began, before any other data of those eras is stored or
    /// published.
    async fn store_eras(&mut self, now: Era, block: &L1Block) -> Result<(), PollError> {
        let known = self.store.era();
        if now <= known {
            return Ok(());
        }
        self.era_search.take_if(|search| search.wanted != (known, now) || search.is_exhausted());
        let search = self.era_search.get_or_insert_with(|| EraSearch::new((known, now), block));
        let mut starts = search.run(&self.client, (self.consensus, &self.coordinators)).await?;
        keep_consumed(self.store.eras().last(), &mut starts);
        self.store.put_eras(&starts).await?;
        for start in starts {
            warn!(
                era = start.era.0,
                first = start.first.0,
                l1_block = start.l1_block,
                "a new era is final on L1; blocks of the old era from this height on are reorged out"
            );
        }
        self.next_epoch = None;
        Ok(())
    }

    /// Stores the next validator sets. Returns whether all sets up to `last` are stored.
    async fn store_sets(
        &mut self,
        last: Epoch,
        rules: &ScheduleRules,
        block: &L1Block,
    ) -> Result<bool, PollError> {
        let first = match self.next_epoch {
            Some(epoch) => epoch,
            None => self.check_stored_sets(rules, block).await?,
        };
        let until = last.0.min(first.0 + SETS_PER_POLL - 1);
        for epoch in first.0..=until {
            let set = self.read_set(Epoch(epoch), block).await?;
            self.store.put_set(&set).await?;
            info!(
                epoch,
                set = set.set_id,
                validators = set.committee.size(),
                l1_block = block.number,
                "validator set of the epoch is final and stored"
            );
            self.next_epoch = Some(Epoch(epoch).next());
        }
        Ok(until == last.0)
    }

    /// Compares the last stored sets with the chain, once; returns the first epoch not stored.
    async fn check_stored_sets(
        &mut self,
        rules: &ScheduleRules,
        block: &L1Block,
    ) -> Result<Epoch, PollError> {
        let era = self.store.era();
        let begin = self.store.eras().last().map_or(Height(0), |era| era.first);
        let begin = rules.epoch_of(begin.max(self.first));
        let last = self.store.last_set().await?.filter(|last| last.era == era);
        let Some(last) = last else { return Ok(begin) };
        let from = (last.epoch.0 + 1).saturating_sub(SETS_CHECKED_AT_START).max(begin.0);
        for epoch in from..=last.epoch.0 {
            let now = self.read_set(Epoch(epoch), block).await?;
            self.store.put_set(&now).await?;
        }
        let next = last.epoch.next();
        self.next_epoch = Some(next);
        Ok(next)
    }

    /// A failure is not fatal: endpoints without historical state must still serve the current
    /// validator sets to a node that needs no older ones.
    async fn try_ended_sets(&mut self, rules: &ScheduleRules) -> Result<(), PollError> {
        let lacked = self.lacks_ended_sets;
        self.lacks_ended_sets = match self.store_ended_sets(rules).await {
            Ok(()) => false,
            Err(PollError::L1(error @ L1Error::Rpc { .. })) => {
                if !lacked {
                    warn!(
                        %error,
                        "validator sets of an ended era cannot be read: to sync through that era, list archive nodes in l1.rpc_urls, or use state sync (`ande snapshot fetch`)"
                    );
                }
                true
            }
            Err(error) => return Err(error),
        };
        Ok(())
    }

    /// Stores the missing validator sets of ended eras, which a node needs to sync through those
    /// eras. The contract had them until the next era began.
    async fn store_ended_sets(&self, rules: &ScheduleRules) -> Result<(), PollError> {
        let oldest = self.store.oldest().await?.max(self.first);
        let (mut era, mut first) = (Era(0), Height(0));
        for next in self.store.eras() {
            first = first.max(oldest);
            if let Some(last) = (first.0..next.first.0).last() {
                for epoch in rules.epoch_of(first).0..=rules.epoch_of(Height(last)).0 {
                    if self.store.set_in(era, Epoch(epoch)).await?.is_some() {
                        continue;
                    }
                    let number = next.l1_block.saturating_sub(1);
                    let block = self.client.block(number.into()).await?;
                    let block = block.ok_or_else(|| L1Error::UnknownBlock(number.to_string()))?;
                    self.store.put_set(&self.read_set(Epoch(epoch), &block).await?).await?;
                    info!(era = era.0, epoch, "validator set of an ended era stored");
                }
            }
            (era, first) = (next.era, next.first);
        }
        Ok(())
    }

    async fn read_set(&self, epoch: Epoch, block: &L1Block) -> Result<EpochSet, L1Error> {
        read_set(&self.client, self.consensus, epoch, block).await
    }
}

const fn cursor(block: &L1Block) -> L1Cursor {
    L1Cursor { number: block.number, hash: block.hash }
}
