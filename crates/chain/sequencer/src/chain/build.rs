//! Builds a block: forced transactions first, then transactions from the mempool.

use std::time::Instant;

use alloy_primitives::{B256, map::B256Set};
use alloy_rlp::Encodable as _;
use ande_consensus_api::{AppError, Candidate, Turn};
use ande_execution::{Payload, TimeLimit, is_full};
use ande_primitives::{Block, Header, Round, Transactions, forks::Fork};
use ande_util::{clock::now_ms, failpoint::failpoint};
use scopeguard::ScopeGuard;
use tracing::{debug, warn};

use super::{
    Chain, Ordering,
    client_block::Material,
    fatal,
    forced_entries::count_included,
    frame::Frame,
    ordering::{reorder, validate_order},
    pace::{LITTLE_GAS, Pace},
    reserve::{self, Built},
    selection::Reserved,
    tip::{Tip, earliest_after},
    unavailable,
    unposted::room,
};

/// Maximum number of build attempts in one turn before the block gets no mempool transactions.
const MAX_PROPOSALS: usize = 3;

impl Chain {
    /// Returns the block that was already built for this turn, or builds one. A new block is stored
    /// before it is returned, so a restart cannot lead to a second proposal.
    pub(super) async fn build_once(
        &self,
        turn: &Turn,
        deadline: Instant,
    ) -> Result<Block, AppError> {
        let store = &self.parts.store;
        let height = turn.start.height;
        self.note_block(height);
        if let Some(built) = store
            .built_candidate(height, turn.round)
            .await
            .map_err(fatal("reading this node's own proposal"))?
        {
            return Ok(built.block);
        }
        let block = self.build_until(turn, deadline).await?;
        failpoint("build-after-execute").await;
        let candidate =
            Candidate { block, round: turn.round, valid_round: None, proposer: self.parts.signer };
        store
            .put_candidate(&candidate, true)
            .await
            .map_err(fatal("storing this node's own proposal"))?;
        failpoint("build-after-store").await;
        Ok(candidate.block)
    }

    /// Builds a new block, and adjusts the size limit of the next blocks, even if the consensus
    /// engine cancels the build.
    async fn build_until(&self, turn: &Turn, deadline: Instant) -> Result<Block, AppError> {
        self.timely_bytes.lock().begin_turn(turn.start.height, turn.round);
        let mut pace = Pace::new(turn, deadline, &self.timely_bytes.lock());
        if turn.round == Round(0) && turn.start.set.committee.size() == 1 {
            pace = pace.of_sole_validator(&mut self.sole_budget.lock());
        }
        self.parts.metrics.block_limit.set(self.room(pace) as u64);
        let note = |bytes| self.timely_bytes.lock().note(turn.round, bytes, pace.took());
        let unfinished = scopeguard::guard((), |()| {
            if Instant::now() >= deadline {
                note(self.room(pace).min(self.parts.pool.status().bytes));
            }
        });
        let block = self.build_new(turn, pace).await?;
        ScopeGuard::into_inner(unfinished);
        note(block.transactions.length());
        Ok(block)
    }

    async fn build_new(&self, turn: &Turn, pace: Pace) -> Result<Block, AppError> {
        let tip = *self.tip.lock();
        if tip.parent != turn.start.parent {
            return Err(AppError::Unavailable(format!("the tip moved to {}", tip.parent.height)));
        }
        let config = &self.parts.config;
        let now = now_ms();
        let parent_ms = tip.time_before(now);
        let own_second = config.own_second.at_ms(now.max(parent_ms));
        let timestamp_ms = block_timestamp(now, parent_ms, own_second);
        // The limit at the block's time applies, whatever the clock says while it is built.
        let pace = pace.within(config.max_block_bytes.at_ms(timestamp_ms));
        let rules = self.rules_at(timestamp_ms).map_err(AppError::Unavailable)?;
        let chosen = config.fee_recipient.borrow().filter(|_| rules.fork >= Fork::Prague);
        let attributes = tip.attributes(timestamp_ms, chosen.unwrap_or(self.parts.signer));
        let (forced, owed) = Default::default();
        let mut frame = Frame { attributes, rules, forced, report: None, owed };
        let of_forced_only = self.begin_block(turn, &tip, &mut frame, pace).await?;
        if turn.round == Round(0) {
            frame.owed = self.owed(&frame);
        }
        let of_forced_only = of_forced_only.filter(|_| frame.owed.is_empty());
        let position = frame.forced.position.unwrap_or(tip.forced);
        if of_forced_only.is_none() && frame.fits_report() {
            frame.report = self.take_report(turn);
        }
        let has_forced = !frame.forced.inputs.is_empty();
        let pace = if has_forced { pace } else { pace.without_forced(config.block_time.now()) };
        failpoint("build-before-execute").await;
        let payload = match (of_forced_only, config.ordering) {
            (Some(payload), _) => payload,
            (None, Ordering::Arrival) => self.propose_by_arrival(&frame, pace).await?,
            (None, Ordering::TipDescending) => self.propose_by_tip(&frame, pace).await?,
        };
        let header = Header {
            l2_chain_id: config.l2_chain_id,
            era: turn.start.set.era,
            epoch: turn.start.set.epoch,
            height: turn.start.height,
            skip: turn.skip(),
            parent_hash: tip.parent.hash,
            proposer: self.parts.signer,
            timestamp_ms,
            forced_up_to: position.up_to,
            forced_acc: position.acc,
            execution_hash: payload.hash(),
        };
        Ok(Block { header, execution: payload.header, transactions: payload.transactions })
    }

    /// Selects the forced transactions and executes them alone, so that those whose senders cannot
    /// pay take no block space. Also returns that payload if there may be no time to execute them
    /// again.
    async fn begin_block(
        &self,
        turn: &Turn,
        tip: &Tip,
        frame: &mut Frame,
        pace: Pace,
    ) -> Result<Option<Payload>, AppError> {
        let rules = frame.rules;
        let plan = |at_least| self.next_forced(tip.forced, turn.start.height, at_least, rules);
        frame.forced = plan(0).await?;
        let grows_until = Instant::now() + pace.time() / 2;
        while !frame.forced.inputs.is_empty() {
            let begun = Instant::now();
            let (payload, _) =
                self.propose(frame, Transactions::default(), pace.time().into()).await?;
            let forced = &mut frame.forced;
            forced.gas = payload.decode_header().map_err(unavailable)?.gas_used;
            forced.bytes = payload.transactions.length();
            if begun.elapsed() >= pace.time() {
                return Ok(Some(payload));
            }
            if forced.gas >= LITTLE_GAS || Instant::now() >= grows_until {
                break;
            }
            // Without this, forced transactions with a high gas limit and little gas use would hold
            // up the queue for one block each.
            let longer = plan(forced.inputs.len() + 1).await?;
            if longer.inputs.len() <= forced.inputs.len() {
                break;
            }
            *forced = longer;
        }
        Ok(None)
    }

    /// Bytes of transactions that a block built now may have.
    pub(super) fn room(&self, pace: Pace) -> usize {
        let config = &self.parts.config;
        let accepted = self.parts.store.heads().borrow().safe;
        let limit = config.max_unposted_bytes;
        let unposted = self.unposted.lock().bytes(accepted);
        let max_bytes = config.max_block_bytes.now();
        let room = room(max_bytes, unposted, limit);
        if self.unposted.lock().has_newly_passed(limit) {
            warn!(
                unposted,
                limit,
                "posting is behind by more than batcher.max_unposted_bytes, so DA throttling \
                 shrinks blocks until posting catches up; check L1, the fee limits and the CPU \
                 load"
            );
        }
        if room < max_bytes {
            debug!(unposted, room, "DA throttling shrinks the block: batches are waiting for L1");
        }
        room.min(pace.bytes)
    }

    /// Fewer bytes than `wanted`, when batches wait for the settlement chain and one would end with unused room.
    pub(super) fn room_to_fill_batch(&self, wanted: usize) -> Option<usize> {
        let batch = (*self.parts.batch_room.borrow())?;
        let accepted = self.parts.store.heads().borrow().safe;
        let parent = self.tip.lock().parent.height;
        let mut unposted = self.unposted.lock();
        let config = &self.parts.config;
        // Blocks that are full could not make up for a short one.
        let is_full = wanted > config.max_block_bytes.now() / 10 * 9;
        if is_full || unposted.bytes(accepted) < config.fill_from_bytes {
            return None;
        }
        unposted.fill(batch, parent, wanted)
    }

    /// Builds a payload; also says how many forced transactions it begins with.
    async fn propose(
        &self,
        frame: &Frame,
        transactions: Transactions,
        limit: TimeLimit,
    ) -> Result<(Payload, usize), AppError> {
        let (forced, report) = (frame.forced.inputs.clone(), frame.report.clone());
        let payload = self
            .parts
            .executor
            .propose_within(limit, frame.attributes, forced, transactions, report)
            .await
            .map_err(unavailable)?;
        let outcomes = payload.forced_outcomes().map_err(unavailable)?;
        Ok((payload, count_included(&outcomes)))
    }

    async fn propose_by_arrival(&self, frame: &Frame, pace: Pace) -> Result<Payload, AppError> {
        let (chosen, _) =
            self.next_transactions(frame, self.parts.pool.base_fee(), pace, &B256Set::default());
        let (payload, first) = self.propose(frame, chosen.clone(), pace.time().into()).await?;
        if payload.transactions.len() - first < chosen.len() {
            self.drop_included(chosen.hashes()).await?;
        }
        Ok(payload)
    }

    /// Builds a block by tips. While the execution leaves half of it empty, the pool chooses again without those that were
    /// left out: else high tips that are never paid could keep all others out.
    async fn propose_by_tip(&self, frame: &Frame, pace: Pace) -> Result<Payload, AppError> {
        let pace = pace.with_reserve(*self.reserve_gas.lock());
        let (ordered_at, mut passed) = (self.parts.pool.base_fee(), B256Set::default());
        let waiting = self.parts.pool.status().pending;
        let (mut ordered, mut reserved) = self.next_transactions(frame, ordered_at, pace, &passed);
        // No client knows of forced transactions, reports or inclusion lists.
        let material = match frame.forced.inputs.as_slice() {
            [] if frame.report.is_none() && frame.owed.is_empty() => {
                self.ask_client(&frame.attributes, ordered.clone(), self.room(pace)).await
            }
            _ => Material::Transactions(ordered.clone()),
        };
        let mut chosen = match material {
            Material::Block(payload) => return Ok(payload),
            Material::Transactions(chosen) => chosen,
        };
        // Where the pool has nothing else, or a client has chosen, once is enough.
        let is_final = ordered.len() >= waiting || chosen != ordered;
        let until = Instant::now() + pace.time() / 2;
        loop {
            let (begun, allowed) = (Instant::now(), pace.time());
            let (payload, first) = self
                .propose_in_order(frame, chosen, (&ordered, ordered_at), &reserved, pace)
                .await?;
            let header = payload.decode_header().map_err(unavailable)?;
            // A large turn leaves out the highest tips, so it does not show whether they are still slow.
            if let Some(large) = reserved.large_turn {
                if is_final || begun.elapsed() >= allowed.min(pace.reserve_time()) / 2 {
                    return Ok(payload);
                }
                // The large transaction was quick, so it need not take their place.
                let pace = pace.with_quick(large);
                let (ordered, reserved) = self.next_transactions(frame, ordered_at, pace, &passed);
                let (fuller, _) = self
                    .propose_in_order(
                        frame,
                        ordered.clone(),
                        (&ordered, ordered_at),
                        &reserved,
                        pace,
                    )
                    .await?;
                let has_large = |it: &Payload| it.transactions.hashes().contains(&large);
                return Ok(if has_large(&payload) && !has_large(&fuller) {
                    payload
                } else {
                    fuller
                });
            }
            let hashes = payload.transactions.hashes().iter();
            let included = hashes.filter(|hash| reserved.hashes.contains(*hash)).count();
            let has_all =
                frame.rules.of_mempool(&payload.transactions, first).len() >= ordered.len();
            let built = Built {
                is_full: is_full(&header),
                ended_early: begun.elapsed() >= allowed || !has_all,
                reserved_gas: reserved.gas,
                has_all_reserved: included == reserved.hashes.len(),
            };
            *self.reserve_gas.lock() =
                reserve::next_gas(pace.reserve_gas, pace.reserve_time(), built);
            if is_final
                || has_all
                || header.gas_used > header.gas_limit / 2
                || payload.transactions.length() > self.room(pace) / 2
                || Instant::now() >= until
            {
                return Ok(payload);
            }
            let included: B256Set = payload.transactions.hashes().iter().copied().collect();
            passed.extend(ordered.hashes().iter().filter(|hash| !included.contains(*hash)));
            (ordered, reserved) = self.next_transactions(frame, ordered_at, pace, &passed);
            if ordered.hashes().iter().all(|hash| included.contains(hash) || passed.contains(hash))
            {
                return Ok(payload);
            }
            chosen = ordered.clone();
        }
    }

    /// Builds a payload whose order every validator accepts, as [`propose`](Self::propose). `ordered` is known to be in order at
    /// a base fee. What has another order in the end is built again.
    async fn propose_in_order(
        &self,
        frame: &Frame,
        mut chosen: Transactions,
        (ordered, ordered_at): (&Transactions, u128),
        reserved: &Reserved,
        pace: Pace,
    ) -> Result<(Payload, usize), AppError> {
        let pool = &self.parts.pool;
        for _ in 0..MAX_PROPOSALS {
            let listed = frame.listed(pool.room_within(self.room(pace)));
            let limit = pace.limit(&reserved.hashes, listed);
            let (payload, first) = self.propose(frame, chosen.clone(), limit).await?;
            let header = payload.decode_header().map_err(unavailable)?;
            let built = frame.rules.of_mempool(&payload.transactions, first);
            // Listed transactions take time and space from others, which are not at fault then.
            if built.len() < chosen.len() && frame.owed.is_empty() {
                let hashes = frame.rules.of_mempool(payload.transactions.hashes(), first);
                let gas_left = frame.gas().saturating_sub(header.gas_used);
                pool.left_out(&reserved.refused(chosen.hashes(), hashes), gas_left);
            }
            let base_fee = u128::from(header.base_fee_per_gas.unwrap_or_default());
            if base_fee == ordered_at && *ordered == *built {
                return Ok((payload, first));
            }
            let known = pool
                .check_transactions(&payload.transactions)
                .await
                .map_err(AppError::Unavailable)?;
            let known = frame.rules.of_mempool(&known, first);
            match validate_order(known, base_fee) {
                Ok(()) => return Ok((payload, first)),
                Err(reason) => debug!(reason, "rebuilding the block in tip order"),
            }
            chosen = reorder(known, built, base_fee).cloned().collect();
        }
        warn!("found no valid order for the mempool transactions; the block includes none of them");
        self.propose(frame, Transactions::default(), pace.time().into()).await
    }

    /// Takes transactions that are already in the chain out of the pool: they came back by gossip
    /// after their block was committed.
    async fn drop_included(&self, chosen: &[B256]) -> Result<(), AppError> {
        let included = self.parts.store.included(chosen).await.map_err(unavailable)?;
        let gone = chosen.iter().zip(included).filter_map(|(hash, gone)| gone.then_some(*hash));
        self.parts.pool.remove(gone.collect());
        Ok(())
    }
}

/// Timestamp of a block built now: never before its parent's, and in a later second when each block
/// has one of its own. With blocks a second or more apart that is at most a few milliseconds ahead
/// of the clock.
fn block_timestamp(now_ms: u64, parent_ms: u64, own_second: bool) -> u64 {
    now_ms.max(earliest_after(parent_ms, own_second))
}

#[cfg(test)]
mod tests {
    use ande_execution::NoneGenesis;

    use super::*;

    #[test]
    fn the_first_block_is_not_in_the_second_of_the_genesis() {
        let genesis = Tip::genesis(&NoneGenesis { timestamp: 5, ..NoneGenesis::new(1) }.payload());
        let first = |now| block_timestamp(now, genesis.time_before(now), true);
        assert_eq!([4_999, 5_000, 5_999, 6_400].map(first), [4_999, 6_000, 6_000, 6_400]);
    }

    #[test]
    fn blocks_get_a_second_of_their_own_where_it_is_asked_for() {
        assert_eq!(block_timestamp(5_400, 5_300, false), 5_400);
        assert_eq!(block_timestamp(5_400, 5_700, false), 5_700);
        assert_eq!(block_timestamp(5_999, 5_001, true), 6_000);
        assert_eq!(block_timestamp(6_001, 5_001, true), 6_001);
        assert_eq!(block_timestamp(4_000, 5_000, true), 6_000);
        assert_eq!(block_timestamp(6_000, 5_999, true), 6_000);
    }
}
