//! Executes blocks on the head: builds them, and checks those of others.

use std::sync::Arc;

use alloy_consensus::Header;
use alloy_primitives::{Bytes, U256, map::B256Set};
use ande_primitives::Transactions;
use ande_util::failpoint::{corrupts, failpoint_blocking};

use super::{
    ReadError, SenderSource,
    block::{Outcome, Progress, RunError, Step, Unfit, run},
    bridge_deposits::COURIER,
    build_timer::BuildTimer,
    chain::{Chain, fault},
    forced::Forced,
    new_block::NewBlock,
    pending_blocks::PendingBlocks,
    senders::{RecoveredTx, all_of, decode_and_recover},
};
use crate::{
    Attributes, ExecutionError, FeeReport, ForcedInput, Payload, PayloadStatus, TimeLimit,
    forced_included,
    header::{
        before_parent, cannot_validate, check_clock, difference, is_on, moved, not_on_head,
        requests_hash,
    },
    state::{BlockChanges, Prepared},
};

/// A block ends with the transaction whose logs bring it to so many bytes: a billion gas could make 120 MB of them. One that
/// goes on gets no vote, and is taken if others certify it.
pub(super) const MAX_LOG_BYTES: usize = 8 << 20;

/// Most changed accounts that a log entry about a wrong root names.
const MAX_LOGGED_ACCOUNTS: usize = 64;

/// Builds and validates blocks on the head, and keeps the results until one of them is committed.
pub(super) struct BlockProcessor {
    pub(super) chain: Arc<Chain>,
    senders: Arc<dyn SenderSource>,
    pub(super) pending_blocks: PendingBlocks,
}

impl std::fmt::Debug for BlockProcessor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BlockProcessor").field("chain", &self.chain).finish_non_exhaustive()
    }
}

impl BlockProcessor {
    pub(super) fn new(chain: Arc<Chain>, senders: Arc<dyn SenderSource>) -> Self {
        Self { pending_blocks: PendingBlocks::on(chain.clone()), chain, senders }
    }

    /// See [`Executor::propose_within`](crate::Executor::propose_within).
    pub(super) fn propose(
        &self,
        limit: &TimeLimit,
        attributes: &Attributes,
        forced: Vec<ForcedInput>,
        offered: Transactions,
        report: Option<FeeReport>,
    ) -> Result<Payload, ExecutionError> {
        let mut block = self.begin(attributes)?;
        // The parent may have brought this report already.
        if let Some(Ok(fees)) = report.and_then(|it| Some(block.fees.clone()?.with_report(it))) {
            block.fees = Some(fees);
        }
        let deposit_signer = block.deposit_signer;
        let given = offered.len();
        let mut seen = B256Set::with_capacity_and_hasher(given, <_>::default());
        let forced = Forced::new(forced, &*self.senders, deposit_signer)?;
        seen.extend(forced.transactions.iter().map(|it| it.hash));
        let decoded = decode_and_recover(&offered, &*self.senders);
        let is_deposit = |it: &RecoveredTx| deposit_signer.is_some() && it.tx.signer() == COURIER;
        let fit = decoded.iter().flatten().filter(|it| !is_deposit(it) && seen.insert(it.hash));
        let fit: Vec<&RecoveredTx> = forced.transactions.iter().chain(fit).collect();
        let first = forced.transactions.len();
        // Mostly the block is what was offered: then hashes and root are ready.
        let outcome = rayon::in_place_scope(|scope| {
            if block.fees.is_none() {
                scope.spawn(|_| _ = offered.root());
            }
            let mut timer = BuildTimer::start(limit);
            let mut step = |transaction: &RecoveredTx, progress| timer.step(transaction, progress);
            run(block.environment(), &fit, first, Unfit::LeaveOut, &mut step)
        });
        let outcome = outcome.map_err(|error| ExecutionError::State(error.to_string()))?;
        let is_whole = first == 0 && outcome.included.len() == given;
        let transactions = if is_whole && outcome.closing.is_none() {
            offered
        } else {
            let all = outcome.included.iter().map(|index| fit[*index]).chain(&outcome.closing);
            Transactions::with_hashes(all.map(|it| (it.raw.clone(), it.hash)))
        };
        let mut header = block.header;
        header.extra_data = forced.extra_data(&outcome.forced);
        let included = outcome.included.iter().filter(|index| **index >= first).count();
        if included < given {
            tracing::debug!(
                number = header.number,
                given,
                included,
                "left transactions out of the block"
            );
        }
        self.seal(attributes, header, outcome, transactions)
    }

    /// As [`Executor::complete`](crate::Executor::complete).
    pub(super) fn complete(
        &self,
        attributes: &Attributes,
        outcomes: Bytes,
        transactions: Transactions,
    ) -> Result<Payload, ExecutionError> {
        let mut block = self.begin(attributes)?;
        let refused = |reason: String| {
            ExecutionError::State(format!("block {}: {reason}", attributes.number))
        };
        let forced = forced_included(&outcomes);
        block.header.extra_data = outcomes;
        let before_closing = block.follow_closing(&transactions).map_err(refused)?;
        let decoded = decode_and_recover(&transactions, &*self.senders);
        let all = all_of(&decoded).map_err(refused)?;
        let (all, closing) = all.split_at(before_closing);
        let outcome = run(block.environment(), all, 0, Unfit::Refuse, &mut |_, _| Step::Run)
            .map_err(|error| refused(error.to_string()))?;
        block.check_system_calls((all, closing), forced, &outcome).map_err(refused)?;
        self.seal(attributes, block.header, outcome, transactions)
    }

    /// State, rules and header that a new block begins with.
    fn begin(&self, attributes: &Attributes) -> Result<NewBlock, ExecutionError> {
        let parent = self.chain.at_head().map_err(read_fault)?;
        if !is_on(&parent.head.into(), attributes) {
            return Err(not_on_head(&parent.head.into(), attributes));
        }
        let spec = self.chain.known_spec(attributes.timestamp_ms / 1000);
        let spec = spec.map_err(ExecutionError::Unavailable)?;
        let block = NewBlock::on(&self.chain, parent, spec, attributes).map_err(read_fault)?;
        check_clock(block.parent.header.timestamp, &block.header)?;
        Ok(block)
    }

    /// Puts the results into the header of a new block, and keeps it.
    fn seal(
        &self,
        attributes: &Attributes,
        mut header: Header,
        mut outcome: Outcome,
        transactions: Transactions,
    ) -> Result<Payload, ExecutionError> {
        let changes = std::mem::take(&mut outcome.changes);
        let prepared = rayon::in_place_scope(|scope| {
            scope.spawn(|_| _ = transactions.root());
            self.fill(&mut header, &outcome, changes)
        })?;
        header.transactions_root = transactions.root();
        let payload = Payload::new(&header, transactions);
        if self.pending_blocks.insert(header, outcome.receipts, prepared) {
            Ok(payload)
        } else {
            Err(not_on_head(&self.chain.head().into(), attributes))
        }
    }

    /// See [`Executor::validate_forced`](crate::Executor::validate_forced). `forced` are the entries
    /// that the block consumes; none believes what the header says of them.
    pub(super) fn validate(
        &self,
        attributes: &Attributes,
        forced: Option<Vec<ForcedInput>>,
        payload: Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        let header = match payload.checked_header() {
            Ok(header) => header,
            Err(error) => return Ok(PayloadStatus::Invalid(error.to_string())),
        };
        let parent = self.chain.at_head().map_err(read_fault)?;
        if !is_on(&parent.head.into(), attributes) {
            return Ok(cannot_validate(&parent.head.into(), attributes));
        }
        let spec = match self.chain.known_spec(attributes.timestamp_ms / 1000) {
            Ok(spec) => spec,
            Err(reason) => return Ok(PayloadStatus::Syncing(reason)),
        };
        let mut block = NewBlock::on(&self.chain, parent, spec, attributes).map_err(read_fault)?;
        let expected = &mut block.header;
        expected.transactions_root = payload.transactions.root();
        expected.extra_data = match &forced {
            Some(forced) if forced.is_empty() => Bytes::new(),
            _ => header.extra_data.clone(),
        };
        if expected.requests_hash.is_some() != header.requests_hash.is_some() {
            return Ok(PayloadStatus::Invalid(format!(
                "the header does not have the format of {}: its proposer has another pragueTime",
                spec.fork
            )));
        }
        // What is known without running anything comes first.
        let known = Header {
            state_root: header.state_root,
            receipts_root: header.receipts_root,
            logs_bloom: header.logs_bloom,
            gas_used: header.gas_used,
            requests_hash: header.requests_hash,
            ..expected.clone()
        };
        if let Some(difference) = difference(&known, &header) {
            return Ok(PayloadStatus::Invalid(difference));
        }
        if let Some(reason) = before_parent(block.parent.header.timestamp, &header) {
            return Ok(PayloadStatus::Invalid(reason));
        }
        if self.pending_blocks.has(&payload.hash()) {
            return Ok(PayloadStatus::Valid);
        }
        let forced = forced.map(|it| Forced::new(it, &*self.senders, block.deposit_signer));
        self.execute(block, forced.transpose()?, header, payload.transactions)
    }

    /// Runs somebody else's block and compares the results with its `header`.
    fn execute(
        &self,
        mut block: NewBlock,
        forced: Option<Forced>,
        header: Header,
        mut transactions: Transactions,
    ) -> Result<PayloadStatus, ExecutionError> {
        if let Some(forced) = &forced {
            // The block has those that were executed; here all are tried.
            let included = forced_included(&header.extra_data).min(transactions.len());
            let (claimed, rest) = transactions.split_at(included);
            if forced.claimed(&header.extra_data) != claimed.iter().collect::<Vec<_>>() {
                let reason = "the block does not begin with its forced transactions";
                return Ok(PayloadStatus::Invalid(reason.into()));
            }
            if included > 0 {
                transactions = rest.iter().cloned().collect();
            }
        }
        let decoded = decode_and_recover(&transactions, &*self.senders);
        let parts = block.follow_closing(&transactions).and_then(|it| Ok((all_of(&decoded)?, it)));
        let (closing, mut all) = match parts {
            Ok((mut all, before_closing)) => (all.split_off(before_closing), all),
            Err(reason) => return Ok(PayloadStatus::Invalid(reason)),
        };
        let tried = forced.as_ref().map_or(&[][..], |forced| &forced.transactions);
        let first = tried.len();
        all.splice(..0, tried);
        // Else a proposer could keep the cores of all busy with slow blocks that it never has decided.
        let has_moved = || self.chain.head() != block.parent.head;
        let is_certified = forced.is_none();
        let goes_on = |logged| (is_certified || logged < MAX_LOG_BYTES) && !has_moved();
        let run = || {
            let mut step = |_: &RecoveredTx, so_far: Progress| {
                if goes_on(so_far.logged) { Step::Run } else { Step::Stop }
            };
            run(block.environment(), &all, first, Unfit::Refuse, &mut step)
        };
        let mut outcome = match run() {
            Ok(outcome) => outcome,
            Err(RunError::Stopped) if has_moved() => return Ok(moved()),
            Err(RunError::Stopped) => {
                let reason =
                    format!("the block has more transactions after {MAX_LOG_BYTES} bytes of logs");
                return Ok(PayloadStatus::Syncing(reason));
            }
            Err(RunError::Fault(reason)) => return Err(ExecutionError::State(reason)),
            Err(error) => return Ok(PayloadStatus::Invalid(error.to_string())),
        };
        failpoint_blocking("execute-after-run");
        let ahead = first.max(forced_included(&header.extra_data));
        if let Err(reason) = block.check_system_calls((&all, &closing), ahead, &outcome) {
            return Ok(PayloadStatus::Invalid(reason));
        }
        let mut expected = block.header.clone();
        if let Some(forced) = &forced {
            expected.extra_data = forced.extra_data(&outcome.forced);
            if expected.extra_data != header.extra_data {
                return Ok(PayloadStatus::Invalid(format!(
                    "the outcomes of the forced transactions are {} in the header and {} here",
                    header.extra_data, expected.extra_data
                )));
            }
        }
        let mut changes = std::mem::take(&mut outcome.changes);
        if corrupts("execute-balance")
            && let Some(account) = changes.accounts.values_mut().find_map(|it| it.account.as_mut())
        {
            account.balance = account.balance.saturating_add(U256::ONE);
        }
        let prepared = self.fill(&mut expected, &outcome, changes)?;
        failpoint_blocking("execute-after-prepare");
        if has_moved() {
            return Ok(moved());
        }
        if let Some(difference) = difference(&expected, &header) {
            // Either this node or the proposer went wrong: say what to compare.
            let again = run();
            tracing::error!(
                number = header.number,
                hash = %header.hash_slow(),
                fork = %block.spec.fork,
                difference,
                accounts = again.map(|again| changed_accounts(&again.changes)).unwrap_or_default(),
                "the result of executing a block differs from its header"
            );
            return Ok(PayloadStatus::Invalid(difference));
        }
        if self.pending_blocks.insert(header, outcome.receipts, prepared) {
            Ok(PayloadStatus::Valid)
        } else {
            Ok(moved())
        }
    }

    /// Makes the state after a block, and writes into its header what came out of running it.
    fn fill(
        &self,
        header: &mut Header,
        outcome: &Outcome,
        changes: BlockChanges,
    ) -> Result<Prepared, ExecutionError> {
        let Outcome { receipts, gas_used, .. } = outcome;
        let prepared = rayon::in_place_scope(|scope| {
            scope.spawn(|_| (header.receipts_root, header.logs_bloom) = receipts.root_and_bloom());
            self.chain.store.prepare(changes).map_err(fault)
        })?;
        header.state_root = prepared.root();
        header.gas_used = *gas_used;
        header.requests_hash = header.requests_hash.map(|_| requests_hash(&receipts.requests));
        Ok(prepared)
    }
}

fn read_fault(error: ReadError) -> ExecutionError {
    ExecutionError::State(error.to_string())
}

/// The accounts that a block changed, for finding the one that differs between two nodes.
fn changed_accounts(changes: &BlockChanges) -> String {
    use std::fmt::Write as _;
    let mut text = String::new();
    for (address, change) in changes.accounts.iter().take(MAX_LOGGED_ACCOUNTS) {
        let _ = match change.account {
            Some(account) => write!(
                text,
                "{address} nonce {} balance {} slots {}; ",
                account.nonce,
                account.balance,
                change.slots.len()
            ),
            None => write!(text, "{address} deleted; "),
        };
    }
    if changes.accounts.len() > MAX_LOGGED_ACCOUNTS {
        let _ = write!(text, "and {} more", changes.accounts.len() - MAX_LOGGED_ACCOUNTS);
    }
    text
}
