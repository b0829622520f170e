//! Validates the blocks that other validators propose or have certified.

use alloy_rlp::Encodable as _;
use ande_consensus_api::{Candidate, StartHeight, Verdict};
use ande_execution::{ExecutionError, ForcedInput, Payload, PayloadStatus};
use ande_primitives::{Header, fees::ClosingCall, forks::Fork, with_causes};
use ande_store::StoreError;
use ande_txpool::check_type;
use ande_util::{clock::now_ms, failpoint::failpoint};

use super::{
    Chain, Ordering,
    block_rules::BlockRules,
    candidate_rules::{check_candidate, check_time},
    fee_reports::check_payee,
    forced_entries::check_outcomes,
    ordering::{base_fee, validate_order},
    stage::Stage,
    tip::{Tip, earliest_after},
};

impl Chain {
    /// Validates a block on the tip, executes it and stores it. `Err` is the verdict to return.
    pub(super) async fn validate_block(
        &self,
        start: &StartHeight,
        candidate: &Candidate,
        stage: Stage,
    ) -> Result<(), Verdict> {
        let tip = *self.tip.lock();
        if tip.parent != start.parent {
            return Err(Verdict::Unknown(format!("the tip moved to {}", tip.parent.height)));
        }
        self.note_block(start.height);
        let config = &self.parts.config;
        check_candidate(config.l2_chain_id, start, tip.forced, candidate)?;
        // Consensus passes on a block with a `valid_round` only after a polka. Honest validators have
        // then checked it against their clocks, settings and L1 endpoints, and some may be locked on
        // it. Repeating those checks here would let one faulty validator stall the chain.
        let is_new = stage == Stage::Candidate && candidate.valid_round.is_none();
        let bytes = candidate.block.transactions.length();
        if is_new {
            self.check_locally(&tip, candidate, bytes)?;
        }
        if stage == Stage::Candidate {
            // Record the size first: the verdict may come after this node's own turn has begun.
            self.timely_bytes.lock().note_proposed(start.height, candidate.round, bytes);
        }
        let header = &candidate.block.header;
        let rules @ BlockRules { fork, .. } =
            self.rules_at(header.timestamp_ms).map_err(Verdict::Unknown)?;
        let types = candidate.block.transactions.iter().try_for_each(|raw| check_type(raw, fork));
        types.map_err(|error| Verdict::Invalid(error.to_string()))?;
        let payload = Payload::of_block(&candidate.block);
        // Versions that support only Cancun accept no other beneficiary.
        if fork < Fork::Prague
            && tip.attributes_of(header, &payload).fee_recipient != header.proposer
        {
            return Err(Verdict::Invalid(
                "before Prague the beneficiary must be the proposer".into(),
            ));
        }
        let included = check_outcomes(tip.forced, header, &payload).map_err(Verdict::Invalid)?;
        if stage == Stage::Candidate
            && rules.has_fees()
            && let Some(ClosingCall { settlement: Some(settlement), .. }) = payload.closing_call()
        {
            check_payee(&settlement, header.proposer)?;
            if is_new {
                self.validate_report(&settlement.report)?;
            }
        }
        let check = |forced| self.check_body(&tip, header, &payload, (rules, included), forced);
        match stage {
            _ if is_new => check(Some(stage)).await?,
            _ if config.audits_forced => self.audit(header, check).await?,
            Stage::Candidate if self.has_read_forced(&tip, header).await? => {
                check(Some(Stage::Certified)).await?;
            }
            _ => check(None).await?,
        }
        failpoint("validate-after-execute").await;
        self.store_candidate(candidate, stage)
            .await
            .map_err(|error| Verdict::Unknown(with_causes(&error)))?;
        failpoint("validate-after-store").await;
        Ok(())
    }

    /// Compares a new block with this node's clock and settings. The verdict is never `Invalid`, which
    /// consensus would remember even if a quorum with other settings prevotes for the block.
    fn check_locally(&self, tip: &Tip, candidate: &Candidate, bytes: usize) -> Result<(), Verdict> {
        let (config, time) = (&self.parts.config, candidate.block.header.timestamp_ms);
        let (own_second, max_bytes) =
            (config.own_second.at_ms(time), config.max_block_bytes.at_ms(time));
        let earliest = earliest_after(tip.time_before(time), own_second);
        check_time(candidate, now_ms(), earliest, config.clock_tolerance)?;
        // If certified, such a block would permanently stop every execution client at this height.
        if own_second && !tip.shares_seconds && time < earliest {
            let reason = "the block is in its parent's second, but chain.block_time_ms is a second or \
                 more on this node; set the same value on all validators";
            return Err(Verdict::Unknown(reason.into()));
        }
        if bytes > max_bytes {
            return Err(Verdict::Unknown(format!(
                "{bytes} bytes of transactions exceed the limit of {max_bytes}"
            )));
        }
        Ok(())
    }

    /// Whether this node has read from L1 all forced transactions that a block consumes.
    async fn has_read_forced(&self, tip: &Tip, header: &Header) -> Result<bool, Verdict> {
        let read = self.parts.store.forced_end().await;
        let read = read.map_err(|error| Verdict::Unknown(with_causes(&error)))?;
        Ok(header.forced_up_to <= read.up_to.max(tip.forced.up_to))
    }

    /// Validates a certified block against the forced queue. If the block is valid only as long as
    /// its header is believed, the quorum has forged it, and this reports the fault.
    async fn audit<F: Future<Output = Result<(), Verdict>>>(
        &self,
        header: &Header,
        check: impl Fn(Option<Stage>) -> F,
    ) -> Result<(), Verdict> {
        // The executor remembers the forged block as valid, so it must not be checked again.
        if let Some(finding) = self.forced_fault.borrow().clone() {
            return Err(Verdict::Unknown(finding));
        }
        let reason = match check(Some(Stage::Certified)).await {
            Err(Verdict::Invalid(reason)) => reason,
            verdict => return verdict,
        };
        if let Err(invalid @ Verdict::Invalid(_)) = check(None).await {
            return Err(invalid);
        }
        let finding = format!("forged forced transactions in block {}: {reason}", header.height);
        self.forced_fault.send_replace(Some(finding.clone()));
        Err(Verdict::Unknown(finding))
    }

    /// The checks whose result depends on who signed the transactions. `included` counts the forced transactions at the
    /// start of the block. They are validated for the stage `forced`, or believed if that is `None`.
    async fn check_body(
        &self,
        tip: &Tip,
        header: &Header,
        payload: &Payload,
        (rules, included): (BlockRules, usize),
        forced: Option<Stage>,
    ) -> Result<(), Verdict> {
        let forced = match forced {
            Some(stage) => Some(self.validate_forced(tip.forced, header, rules, stage).await?),
            None => None,
        };
        let transactions = self.parts.pool.check_transactions(&payload.transactions).await;
        let transactions = transactions.map_err(Verdict::Invalid)?;
        if self.parts.config.ordering == Ordering::TipDescending {
            let base_fee =
                base_fee(payload).map_err(|error| Verdict::Invalid(error.to_string()))?;
            validate_order(rules.of_mempool(&transactions, included), base_fee)
                .map_err(Verdict::Invalid)?;
        }
        failpoint("validate-before-execute").await;
        self.execute(tip, header, payload, forced).await
    }

    /// Stores the block. If its round is full of competing proposals, a certified block displaces
    /// one.
    async fn store_candidate(&self, candidate: &Candidate, stage: Stage) -> Result<(), StoreError> {
        let store = &self.parts.store;
        loop {
            match store.put_candidate(candidate, false).await {
                Err(StoreError::TooManyCandidates { height, round, .. })
                    if stage == Stage::Certified =>
                {
                    store.drop_last_candidate(height, round).await?;
                }
                stored => return stored,
            }
        }
    }

    /// Executes the payload of a block on the tip. `Err` is the verdict to return. `forced` is
    /// `None` if a quorum vouches for the forced transaction outcomes in the header.
    pub(super) async fn execute(
        &self,
        tip: &Tip,
        header: &Header,
        payload: &Payload,
        forced: Option<Vec<ForcedInput>>,
    ) -> Result<(), Verdict> {
        let attributes = tip.attributes_of(header, payload);
        let (executor, is_certified) = (&self.parts.executor, forced.is_none());
        let status = match forced {
            Some(forced) => executor.validate_forced(&attributes, forced, payload).await,
            None => executor.adopt(&attributes, payload).await,
        };
        match status {
            Ok(PayloadStatus::Valid) => Ok(()),
            Ok(PayloadStatus::Invalid(reason)) => Err(Verdict::Invalid(reason)),
            Ok(PayloadStatus::Syncing(reason)) => Err(Verdict::Unknown(reason)),
            // State corruption is permanent, and the node cannot continue without this block.
            Err(error @ ExecutionError::State(_)) if is_certified => {
                Err(Verdict::Damaged(with_causes(&error)))
            }
            Err(error) => Err(Verdict::Unknown(with_causes(&error))),
        }
    }
}
