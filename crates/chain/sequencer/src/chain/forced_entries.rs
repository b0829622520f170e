//! Forced inclusion: which transactions of the forced queue a block consumes, and which it must.

use std::time::{Duration, Instant};

use alloy_rlp::Encodable as _;
use ande_consensus_api::{AppError, Verdict};
use ande_execution::{COURIER_BYTES, COURIER_GAS, ForcedInput, Payload};
use ande_primitives::{
    ForcedOutcome, ForcedPosition, ForcedTransaction, Header, Height, MAX_FORCED_PER_BATCH,
    with_causes,
};
use ande_txpool::{BlockRoom, PoolError, PooledTransaction, check_type};
use ande_util::failpoint::corrupts;
use parking_lot::Mutex;

use super::{Chain, block_rules::BlockRules, pace::QUICK_GAS, stage::Stage, unavailable};

/// How long this node withholds its vote from blocks that omit a due forced transaction, at one
/// position in the queue. By then an honest proposer has had its turn. If that block was not
/// certified, too many validators have not read the transaction yet, and this disagreement must not
/// stall the chain. The contract's deadline still applies.
const INCLUSION_GRACE_TIMEOUT: Duration = Duration::from_secs(60);

/// The forced transactions that a block consumes.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForcedPlan {
    /// The inputs for the executor.
    pub(crate) inputs: Vec<ForcedInput>,
    /// The queue position after the block; `None` if the block consumes nothing.
    pub(crate) position: Option<ForcedPosition>,
    /// The maximum size and gas that the forced transactions use in the block.
    pub(crate) bytes: usize,
    pub(crate) gas: u64,
}

impl ForcedPlan {
    /// Adds a forced transaction, or returns `false` if it does not fit after the earlier ones. A
    /// transaction that no block could include is consumed without being executed.
    pub(crate) fn take(
        &mut self,
        entry: ForcedTransaction,
        transaction: Result<PooledTransaction, PoolError>,
        room: &BlockRoom,
    ) -> bool {
        let bytes = entry.raw.length();
        let skipped = match transaction {
            Err(error) => outcome_of(&error),
            Ok(_) if bytes > room.bytes => ForcedOutcome::TooLarge,
            Ok(transaction) if transaction.gas_limit() > room.gas => ForcedOutcome::GasLimit,
            Ok(transaction) => {
                let input = ForcedInput::Transaction(entry.raw.clone());
                return self.add(&entry, input, (bytes, transaction.gas_limit()), room);
            }
        };
        self.add(&entry, ForcedInput::Skipped(skipped), (0, 0), room)
    }

    /// Adds a bridge message, which is never skipped. By rule B5 it must fit into the EIP-1559 gas
    /// target, half of the block. Its sender pays no base fee, and could otherwise raise the base
    /// fee until the bridge system account runs out of funds.
    fn take_message(&mut self, entry: &ForcedTransaction, room: &BlockRoom) -> bool {
        let size = (entry.raw.len() + COURIER_BYTES, COURIER_GAS);
        let target = BlockRoom { gas: room.gas / 2, ..*room };
        self.add(entry, ForcedInput::Message(entry.raw.clone()), size, &target)
    }

    fn add(
        &mut self,
        entry: &ForcedTransaction,
        input: ForcedInput,
        (bytes, gas): (usize, u64),
        room: &BlockRoom,
    ) -> bool {
        let (bytes, gas) = (self.bytes.saturating_add(bytes), self.gas.saturating_add(gas));
        if self.inputs.len() as u64 >= MAX_FORCED_PER_BATCH || bytes > room.bytes || gas > room.gas
        {
            return false;
        }
        (self.bytes, self.gas) = (bytes, gas);
        self.inputs.push(input);
        self.position = Some(entry.end());
        true
    }
}

/// Maps the reason why the bytes are not a valid transaction to the outcome in the header.
fn outcome_of(error: &PoolError) -> ForcedOutcome {
    match error {
        PoolError::ChainId { .. } | PoolError::Unprotected => ForcedOutcome::WrongChain,
        PoolError::GasCap { .. } => ForcedOutcome::GasLimit,
        PoolError::TipAboveMaxFee { .. }
        | PoolError::NonceMax
        | PoolError::NoAuthorization
        | PoolError::Courier(_)
        | PoolError::FloorGas { .. }
        | PoolError::InitCodeSize { .. }
        | PoolError::IntrinsicGas { .. } => ForcedOutcome::Refused,
        _ => ForcedOutcome::Malformed,
    }
}

/// The queue position at which this node first saw a due forced transaction omitted, and when. All
/// proposals at one position share the timer, so no proposer can restart it.
#[derive(Debug, Default)]
pub(crate) struct InclusionGrace(Mutex<Option<(u64, Instant)>>);

impl InclusionGrace {
    /// Whether this node still withholds its vote at `now` from a block on `position` that omits a
    /// due forced transaction.
    pub(crate) fn withholds_vote(&self, position: u64, now: Instant) -> bool {
        let mut started = self.0.lock();
        match *started {
            Some((known, since)) if known == position => {
                now.saturating_duration_since(since) < INCLUSION_GRACE_TIMEOUT
            }
            _ => {
                *started = Some((position, now));
                true
            }
        }
    }
}

impl Chain {
    /// Returns the forced transactions that a proposed block consumes. `Err` is the verdict if they
    /// are not the next ones in the queue, or if the block omits one that is due.
    ///
    /// This node can check only the part of the queue that it has read from L1. It can neither
    /// verify an unread transaction nor notice its omission. The node keeps reading, so a block
    /// that it cannot check yet is `Unknown`, never `Invalid`, and is validated again in a later
    /// round. A certified block may omit transactions, as long as it does not consume them.
    pub(super) async fn validate_forced(
        &self,
        before: ForcedPosition,
        header: &Header,
        rules: BlockRules,
        stage: Stage,
    ) -> Result<Vec<ForcedInput>, Verdict> {
        let from = before.up_to;
        // A chain without contracts consumes nothing, even if earlier contracts left a queue
        // behind.
        if self.parts.membership.is_some() {
            let takes_none = header.forced_up_to == from;
            let wrong = || Verdict::Invalid("a chain without contracts has no forced queue".into());
            return takes_none.then(Vec::new).ok_or_else(wrong);
        }
        let count = usize::try_from(header.forced_up_to.saturating_sub(from)).unwrap_or(usize::MAX);
        // In an era that an escape batch began, every validator knows what that batch consumed.
        let owed = match stage {
            Stage::Candidate => self.parts.store.escaped_up_to(header.height).saturating_sub(from),
            Stage::Certified => 0,
        } as usize;
        let entries = self
            .parts
            .store
            .forced(from, count.saturating_add(1).max(owed))
            .await
            .map_err(|error| Verdict::Unknown(with_causes(&error)))?;
        if entries.len() < count.max(owed) {
            let first = from + entries.len() as u64;
            return Err(Verdict::Unknown(format!(
                "forced transaction {first} is not final on L1 for this node yet"
            )));
        }
        let acc = count.checked_sub(1).and_then(|last| entries.get(last)).map(|entry| entry.acc);
        if let Some(acc) = acc.filter(|acc| *acc != header.forced_acc) {
            return Err(Verdict::Invalid(format!(
                "the accumulator of the forced queue is {}, expected {acc}",
                header.forced_acc
            )));
        }
        let next = entries.get(count).map(|entry| (entry.index, entry.due_at_ms()));
        let mut forced =
            self.plan_forced(entries, count, rules).await.map_err(Verdict::Unknown)?.inputs;
        if forced.len() < count {
            return Err(Verdict::Invalid(format!(
                "{count} forced transactions do not fit into one block"
            )));
        }
        if count < owed.min(forced.len()) {
            return Err(Verdict::Invalid(format!(
                "forced transaction {} is in an escape batch and left out",
                from + count as u64
            )));
        }
        if let Some((index, due_at_ms)) = next
            && stage == Stage::Candidate
            && forced.len() > count
            && header.timestamp_ms >= due_at_ms
            && self.inclusion_grace.withholds_vote(from, Instant::now())
        {
            return Err(Verdict::Unknown(format!(
                "forced transaction {index} is due and left out"
            )));
        }
        forced.truncate(count);
        Ok(forced)
    }

    /// Returns how far into the queue the other validators can vote: they report having read that
    /// far, or have had enough time to do so.
    fn proposable(&self) -> u64 {
        let settled = self.parts.l1.borrow().forced.settled(self.parts.config.forced_settling);
        settled.max(*self.parts.shared_forced.borrow())
    }

    /// Plans the forced transactions of the next block: see [`plan_forced`](Self::plan_forced).
    pub(super) async fn next_forced(
        &self,
        before: ForcedPosition,
        height: Height,
        at_least: usize,
        rules: BlockRules,
    ) -> Result<ForcedPlan, AppError> {
        let escaped = self.parts.store.escaped_up_to(height);
        let waiting =
            self.proposable().max(escaped).saturating_sub(before.up_to).min(MAX_FORCED_PER_BATCH);
        if waiting == 0 || corrupts("build-without-forced") {
            return Ok(ForcedPlan::default());
        }
        let entries =
            self.parts.store.forced(before.up_to, waiting as usize).await.map_err(unavailable)?;
        let next = before.up_to + entries.len() as u64;
        if next < escaped.min(before.up_to + waiting) {
            let reason =
                format!("forced transaction {next} is in an escape batch and not read from L1 yet");
            return Err(AppError::Unavailable(reason));
        }
        self.plan_forced(entries, at_least, rules).await.map_err(AppError::Unavailable)
    }

    /// Selects forced transactions without executing them: the longest prefix that fits into one
    /// block. Beyond the first one and beyond `at_least`, they must also stay within [`QUICK_GAS`],
    /// so that nobody can queue a block that takes too long. All validators have the same limits
    /// and get the same plan.
    async fn plan_forced(
        &self,
        entries: Vec<ForcedTransaction>,
        at_least: usize,
        rules: BlockRules,
    ) -> Result<ForcedPlan, String> {
        let (pool, BlockRules { fork, room, .. }) = (&self.parts.pool, rules);
        let raws = entries.iter().map(|entry| entry.raw.clone()).collect();
        let recovered = pool.recover_exempt(raws).await?;
        let mut forced = ForcedPlan::default();
        for (entry, transaction) in entries.into_iter().zip(recovered) {
            let before = forced.clone();
            // A type that the fork does not have is malformed, whatever else is wrong with it.
            let transaction = check_type(&entry.raw, fork)
                .and(transaction)
                .and_then(|transaction| transaction.check_fork(fork).map(|()| transaction));
            let fits = if Some(entry.sender) == self.parts.config.bridge
                || corrupts("forced-as-messages")
            {
                forced.take_message(&entry, &room)
            } else {
                forced.take(entry, transaction, &room)
            };
            if !fits || (forced.inputs.len() > at_least.max(1) && forced.gas > QUICK_GAS) {
                return Ok(before);
            }
        }
        Ok(forced)
    }

    /// Resolves when a block could consume forced transactions after position `consumed`.
    pub(crate) async fn wait_for_forced(&self, consumed: u64) {
        let mut l1 = self.parts.l1.clone();
        let mut shared = self.parts.shared_forced.clone();
        loop {
            if l1.wait_for(|view| view.forced.tail > consumed).await.is_err() {
                return std::future::pending().await;
            }
            if self.proposable() > consumed {
                return;
            }
            tokio::select! {
                () = tokio::time::sleep(self.parts.config.forced_settling) => {}
                Ok(()) = shared.changed() => {}
            }
        }
    }
}

/// Checks that the block has an outcome for each forced transaction that it consumes. Returns how
/// many of them it includes.
pub(crate) fn check_outcomes(
    before: ForcedPosition,
    header: &Header,
    payload: &Payload,
) -> Result<usize, String> {
    let outcomes = payload.forced_outcomes().map_err(|error| error.to_string())?;
    let consumed = header.forced_up_to.saturating_sub(before.up_to);
    if outcomes.len() as u64 != consumed {
        let known = outcomes.len();
        return Err(format!(
            "{consumed} forced transactions are consumed, {known} have an outcome"
        ));
    }
    let included = count_included(&outcomes);
    if included > payload.transactions.len() {
        return Err(format!("{included} forced transactions are not in the block"));
    }
    Ok(included)
}

pub(crate) fn count_included(outcomes: &[ForcedOutcome]) -> usize {
    outcomes.iter().filter(|outcome| **outcome == ForcedOutcome::Included).count()
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256, Bytes, keccak256};
    use ande_txpool::UnrecoveredTransaction;
    use proptest::prelude::*;

    use super::*;

    const ROOM: BlockRoom = BlockRoom { transactions: 10, bytes: 1_000, gas: 100_000 };

    fn entry(index: u64, bytes: usize) -> ForcedTransaction {
        ForcedTransaction {
            index,
            sender: Address::ZERO,
            l1_block: 1,
            enqueued_at: 1,
            deadline: 2,
            acc: B256::with_last_byte(index as u8),
            raw: vec![1; bytes].into(),
        }
    }

    /// A legacy transaction with this gas limit; only that is looked at.
    fn transaction(gas: u64) -> PooledTransaction {
        use alloy::{
            consensus::{SignableTransaction as _, TxEnvelope, TxLegacy},
            eips::eip2718::Encodable2718 as _,
        };
        let signature = alloy::primitives::Signature::new(
            alloy_primitives::U256::from(1),
            alloy_primitives::U256::from(1),
            false,
        );
        let tx = TxLegacy {
            chain_id: Some(1),
            gas_limit: gas,
            to: alloy_primitives::TxKind::Call(Address::ZERO),
            ..Default::default()
        };
        let raw: Bytes = TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into();
        let hash = keccak256(&raw);
        let unrecovered = UnrecoveredTransaction::decode(raw, hash, 1).unwrap();
        unrecovered.with_sender(Some(Address::ZERO)).unwrap()
    }

    #[test]
    fn oversized_forced_transactions_are_skipped_and_those_beyond_a_full_block_wait() {
        let mut forced = ForcedPlan::default();
        assert!(forced.take(entry(0, 100), Err(PoolError::Unprotected), &ROOM));
        assert!(forced.take(entry(1, 2_000), Ok(transaction(21_000)), &ROOM));
        assert!(forced.take(entry(2, 100), Ok(transaction(100_001)), &ROOM));
        assert!(forced.take(entry(3, 100), Ok(transaction(60_000)), &ROOM));
        assert!(!forced.take(entry(4, 100), Ok(transaction(60_000)), &ROOM), "no gas left");
        assert!(!forced.take(entry(4, 950), Ok(transaction(21_000)), &ROOM), "no bytes left");
        assert!(forced.take(entry(4, 950), Err(PoolError::InvalidSender), &ROOM));
        use ForcedOutcome::{GasLimit, Malformed, TooLarge, WrongChain};
        let mut expected =
            [WrongChain, TooLarge, GasLimit, Malformed].map(ForcedInput::Skipped).to_vec();
        expected.insert(3, ForcedInput::Transaction(entry(3, 100).raw));
        assert_eq!(forced.inputs, expected);
        let position = ForcedPosition { up_to: 5, acc: B256::with_last_byte(4) };
        assert_eq!(forced.position, Some(position));
        assert_eq!(forced.gas, 60_000);
    }

    #[test]
    fn the_inclusion_grace_expires_and_restarts_at_each_queue_position() {
        let inclusion_grace = InclusionGrace::default();
        let start = Instant::now();
        assert!(inclusion_grace.withholds_vote(3, start));
        assert!(inclusion_grace.withholds_vote(3, start + INCLUSION_GRACE_TIMEOUT / 2));
        assert!(!inclusion_grace.withholds_vote(3, start + INCLUSION_GRACE_TIMEOUT));
        assert!(!inclusion_grace.withholds_vote(3, start + 2 * INCLUSION_GRACE_TIMEOUT));
        assert!(inclusion_grace.withholds_vote(4, start + 2 * INCLUSION_GRACE_TIMEOUT));
    }

    proptest! {
        /// A longer queue never changes the outcome of its first items, the first item is always
        /// consumed, and the limits hold.
        #[test]
        fn the_plan_is_the_longest_prefix_that_fits(
            sizes in proptest::collection::vec((1usize..1_200, 21_000u64..120_000, any::<bool>()), 1..40),
        ) {
            let plan = |count: usize| {
                let mut forced = ForcedPlan::default();
                for (index, (bytes, gas, good)) in sizes.iter().take(count).enumerate() {
                    let outcome =
                        if *good { Ok(transaction(*gas)) } else { Err(PoolError::InvalidSender) };
                    if !forced.take(entry(index as u64, *bytes), outcome, &ROOM) {
                        break;
                    }
                }
                forced
            };
            let all = plan(sizes.len());
            prop_assert!(!all.inputs.is_empty() && all.inputs.len() as u64 <= MAX_FORCED_PER_BATCH);
            prop_assert!(all.bytes <= ROOM.bytes && all.gas <= ROOM.gas);
            let mut before = 0;
            for count in 1..=sizes.len() {
                let some = plan(count);
                prop_assert_eq!(some.inputs.len(), all.inputs.len().min(count));
                prop_assert_eq!(&some.inputs[..], &all.inputs[..some.inputs.len()]);
                prop_assert!(some.inputs.len() >= before);
                before = some.inputs.len();
            }
        }
    }
}
