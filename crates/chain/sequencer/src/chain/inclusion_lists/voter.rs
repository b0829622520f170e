//! Lists the transactions that blocks have left out, and objects to a proposal that omits them again.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, map::AddressSet};
use alloy_rlp::Encodable as _;
use ande_consensus_api::StartHeight;
use ande_execution::{Effects, Payload};
use ande_primitives::{Block, Height, Member, Round};
use ande_txpool::{InclusionRules, PooledTransaction, Space};
use ande_util::{clock::now_ms, telemetry::ProposerLabels};
use tracing::warn;

use crate::chain::{
    Chain, forced_entries::count_included, ordering::base_fee, selection::is_censored,
};

/// The time for which a transaction must have been pending. Gossip needs less to reach the proposer.
const MIN_AGE: Duration = Duration::from_millis(500);

impl Chain {
    /// Records that this node builds or validates a block of this height.
    pub(in crate::chain) fn note_block(&self, height: Height) {
        self.lists.own.lock().note_block(height, Instant::now());
    }

    /// Returns the effects of a block that is about to be committed, if this node keeps a list.
    pub(in crate::chain) fn effects_for_list(&self, block: &Block) -> Option<Effects> {
        let keeps_list = !self.parts.signer.is_zero() && self.parts.membership.is_none();
        keeps_list.then(|| self.parts.executor.effects(block.header.execution_hash, &[]))?
    }

    /// Updates the list after a block was committed (IL5).
    pub(in crate::chain) async fn update_list(&self, block: &Block, effects: &Effects) {
        let (pool, own, height) = (&self.parts.pool, &self.lists.own, block.height());
        if !pool.has_waited(MIN_AGE) && self.lists.view.borrow().listed.is_empty() {
            return;
        }
        if let Some((rules, start)) = self.next_rules(block).await
            && let Some(Usage { senders, excused }) = self.usage(block, effects, &rules).await
        {
            let is_omitted = |it: &PooledTransaction, of| rules.eligible_tip(it, of) > excused;
            let mut own = own.lock();
            own.forget_abandoned(|hash| pool.get(hash).is_some());
            let new = pool.waiting_next(MIN_AGE, |it, sender| {
                is_omitted(it, sender)
                    && !senders.contains(&it.sender())
                    && own.is_new(it.hash())
                    && !is_censored(it)
            });
            let stays = |it: &PooledTransaction| {
                pool.account(it.sender()).is_some_and(|sender| is_omitted(it, sender))
            };
            own.follow(height, stays, new);
            own.address_to(next_proposers(&start));
        } else {
            own.lock().follow(height, |_| false, Vec::new());
        }
        self.publish_list();
    }

    /// Returns the rules and the start of the height after `block`, unless this node must list nothing.
    async fn next_rules(&self, block: &Block) -> Option<(InclusionRules, StartHeight)> {
        let (store, parent) = (&self.parts.store, self.tip.lock().parent);
        let accepted = store.heads().borrow().safe;
        // Lists would defeat DA throttling (IL10).
        if self.unposted.lock().bytes(accepted) > self.parts.config.max_unposted_bytes / 2 {
            return None;
        }
        let rules = self.rules_at(now_ms().max(block.header.timestamp_ms)).ok()?;
        let rules = self.inclusion_rules(rules)?;
        let set = store.set_at(parent.height.next()).await.ok()??;
        set.committee.get(self.parts.signer)?;
        Some((rules, StartHeight::after(parent, set)))
    }

    /// Whether this node objects to a valid block of round 0 (IL9).
    pub(in crate::chain) async fn objects_to(&self, start: &StartHeight, block: &Block) -> bool {
        let committee = &start.set.committee;
        let Some(&Member { id, .. }) = committee.get(block.header.proposer) else { return false };
        let omitted = self.omitted(block, id).await.unwrap_or_default();
        let metrics = &self.parts.metrics;
        // The series must exist before the first objection, or Prometheus would see no increase.
        let objections = u64::from(!omitted.is_empty());
        metrics.inclusion_objections.inc_by(&ProposerLabels { proposer: id }, objections);
        let Some(first) = omitted.first() else { return false };
        let is_enforced = self.parts.config.enforces_lists.at_ms(block.header.timestamp_ms);
        warn!(
            height = start.height.0, proposer = id, omitted = omitted.len(), %first, is_enforced,
            "the proposed block omits transactions of this validator's inclusion list"
        );
        for hash in self.lists.own.lock().note_omitted(&omitted, id, committee) {
            warn!(
                %hash,
                "more than a third of the stake has omitted a transaction; taking it off the \
                 inclusion list"
            );
            metrics.inclusion_abandoned.inc();
        }
        self.lists.view.send_modify(|view| view.record(id, omitted));
        self.publish_list();
        is_enforced
    }

    /// Returns the due entries that an executed block on the tip omits without an excuse (IL4).
    async fn omitted(&self, block: &Block, proposer: u32) -> Option<Vec<B256>> {
        let due = Some(self.lists.own.lock().due(proposer)).filter(|due| !due.is_empty())?;
        let rules = self.inclusion_rules(self.rules_at(block.header.timestamp_ms).ok()?)?;
        let senders = Vec::from_iter(due.iter().map(|it| it.sender()));
        let effects = self.parts.executor.effects(block.header.execution_hash, &senders)?;
        let Usage { excused, .. } = self.usage(block, &effects, &rules).await?;
        let omitted = due.iter().filter(|it| {
            let tip =
                self.parts.pool.account(it.sender()).and_then(|of| rules.eligible_tip(it, of));
            tip > excused && !effects.changed_nonces.contains(&it.sender())
        });
        Some(omitted.map(|it| it.hash()).collect())
    }

    async fn usage(
        &self,
        block: &Block,
        effects: &Effects,
        rules: &InclusionRules,
    ) -> Option<Usage> {
        let payload = Payload::of_block(block);
        let forced = count_included(&payload.forced_outcomes().ok()?);
        let base_fee = base_fee(&payload).ok()?;
        let known = self.parts.pool.check_transactions(&block.transactions).await.ok()?;
        // The closing call, which is the last transaction, excuses nothing.
        let used = known.iter().zip(&block.transactions).zip(&effects.gas).enumerate();
        let used =
            used.take(known.len().saturating_sub(1)).map(|(index, (((_, it), raw), gas))| {
                let tip = if index < forced {
                    u128::MAX
                } else {
                    it.effective_tip(base_fee).unwrap_or(0)
                };
                (tip, Space { gas: *gas, bytes: raw.length() })
            });
        let senders = known.iter().map(|(_, it)| it.sender).collect();
        Some(Usage { senders, excused: rules.excused_tip(used) })
    }

    fn publish_list(&self) {
        let listed = self.lists.own.lock().hashes();
        self.parts.metrics.inclusion_listed.set(listed.len() as u64);
        if !listed.is_empty() {
            self.lists.has_entries.notify_one();
        }
        self.lists.view.send_modify(|view| view.listed = listed);
    }
}

/// How a block has used its space.
struct Usage {
    senders: AddressSet,
    /// The highest tip that the block may omit.
    excused: Option<u128>,
}

/// Returns the proposer of a height, its successor after a lost round, and the proposer of the next
/// window. An entry is then already due when a second censor takes over.
fn next_proposers(start: &StartHeight) -> Vec<Member> {
    let (set, height) = (&start.set, start.height);
    let later = Height(height.0 + u64::from(set.rules.rotation_interval()));
    let turns = [
        (height, start.skip_base),
        (height, start.skip_of(Round(1))),
        (later, set.rules.skip_base(height, start.skip_base, later)),
    ];
    let mut proposers = Vec::from(turns.map(|(height, skip)| *set.proposer(height, skip)));
    proposers.sort_by_key(|member| member.id);
    proposers.dedup();
    proposers
}
