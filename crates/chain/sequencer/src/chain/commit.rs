//! Making a certified block part of the chain.

use std::time::Instant;

use alloy_rlp::Encodable as _;
use ande_consensus_api::AppError;
use ande_execution::Payload;
use ande_primitives::{Commit, with_causes};
use ande_txpool::is_set_code;
use ande_util::failpoint::failpoint;
use tracing::info;

use super::{Chain, fatal, forced_entries::count_included, tip::Tip};

impl Chain {
    /// Executes, stores and applies the next block, in this order: what was stored and not applied is
    /// replayed at the next start. The tip again is a no-op.
    pub(super) async fn append(&self, commit: &Commit) -> Result<(), AppError> {
        let header = &commit.block.header;
        let tip = *self.tip.lock();
        if tip.parent.hash == header.hash() {
            return Ok(());
        }
        if header.parent_hash != tip.parent.hash || header.height != tip.parent.height.next() {
            return Err(AppError::Fatal(format!(
                "block {} ({}) does not extend the tip {} ({})",
                header.height,
                header.hash(),
                tip.parent.height,
                tip.parent.hash
            )));
        }
        // The lookup caches the senders, which the executor needs next.
        let pool = &self.parts.pool;
        let transactions =
            pool.look_up(&commit.block.transactions).await.map_err(AppError::Fatal)?;
        let payload = Payload::of_block(&commit.block);
        failpoint("commit-before-execute").await;
        self.execute(&tip, header, &payload, None).await.map_err(|verdict| {
            AppError::Fatal(format!(
                "block {} is certified but does not execute here: {verdict:?}",
                header.height
            ))
        })?;
        failpoint("commit-after-execute").await;
        let effects = self.effects_for_list(&commit.block);
        self.parts.store.commit(commit).await.map_err(fatal("committing a block"))?;
        failpoint("commit-after-store").await;
        self.parts
            .executor
            .commit(header.execution_hash)
            .await
            .map_err(|error| AppError::Fatal(with_causes(&error)))?;
        failpoint("commit-after-apply").await;
        if let Some(membership) = &self.parts.membership {
            membership.follow(&commit.block).await?;
        }
        if let Some(settlement) = payload.closing_call().and_then(|call| call.settlement) {
            self.note_report(&settlement.report);
        }
        self.tip.lock().advance(header);
        let accepted = self.parts.store.heads().borrow().safe;
        {
            let mut unposted = self.unposted.lock();
            unposted.push(header.height, commit.block.length());
            unposted.forget(accepted);
        }
        let sets_code = commit.block.transactions.iter().any(|raw| is_set_code(raw));
        pool.committed(&transactions, sets_code);
        failpoint("commit-after-pool").await;
        if let Some(effects) = effects {
            self.update_list(&commit.block, &effects).await;
        }
        self.sole_budget.lock().note_commit(Instant::now());
        self.observe(&tip, commit, &payload);
        Ok(())
    }

    fn observe(&self, before: &Tip, commit: &Commit, payload: &Payload) {
        let header = &commit.block.header;
        info!(
            height = header.height.0,
            round = commit.certificate.round.0,
            skip = header.skip.0,
            transactions = commit.block.transactions.len(),
            proposer = %header.proposer,
            hash = %header.hash(),
            "block certified"
        );
        let metrics = &self.parts.metrics;
        metrics.chain_block_height.set(header.height.0);
        metrics.evm_transactions.inc_by(commit.block.transactions.len() as u64);
        if let Ok(outcomes) = payload.forced_outcomes() {
            let included = count_included(&outcomes) as u64;
            metrics.forced_included.inc_by(included);
            metrics.forced_skipped.inc_by(outcomes.len() as u64 - included);
        }
        if let Ok(executed) = payload.decode_header() {
            metrics.evm_gas_used.inc_by(executed.gas_used);
        }
        if before.parent.height.0 > 0 {
            let apart = header.timestamp_ms.saturating_sub(before.parent.timestamp_ms);
            metrics.consensus_block_time.set(apart as f64 / 1_000.0);
        }
    }
}
