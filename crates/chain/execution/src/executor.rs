//! The trait that every executor implements.

use std::time::Duration;

use alloy_primitives::{
    Address, B256, Bytes,
    map::{AddressSet, B256Set},
};
use ande_primitives::{ForcedOutcome, Transactions, fees::Report};
use async_trait::async_trait;

use crate::{ExecutionError, Payload};

/// Everything a block gets from consensus. Equal on every node, so that every node computes the
/// same header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attributes {
    /// Number of the block, equal to its consensus height.
    pub number: u64,
    /// Timestamp of the consensus header, milliseconds since the Unix epoch. The Ethereum header
    /// has its whole seconds.
    pub timestamp_ms: u64,
    /// Receives the proposer's tips. It is the beneficiary while fees are off.
    pub fee_recipient: Address,
    /// Hash of the parent's Ethereum header.
    pub parent_execution_hash: B256,
    /// Hash of the parent's consensus header: becomes `parentBeaconBlockRoot`.
    pub parent_consensus_hash: B256,
}

/// The block that the next one is built on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExecHead {
    /// Its number.
    pub number: u64,
    /// Hash of its Ethereum header.
    pub hash: B256,
    /// State root after it.
    pub state_root: B256,
    /// Timestamp in its Ethereum header, in seconds.
    pub timestamp: u64,
}

/// An entry of the forced queue that a block consumes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ForcedInput {
    /// A signed transaction.
    Transaction(Bytes),
    /// A message that the bridge queued: the input of a deposit transaction.
    Message(Bytes),
    /// A forced transaction that is skipped without execution, with the reason.
    Skipped(ForcedOutcome),
}

/// A report that a proposer puts into its block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeeReport {
    /// The L1 prices and refunds.
    pub report: Report,
    /// The proposer, if it wants its earnings sent to L1, or the zero address.
    pub payee: Address,
    /// The L1 account that receives those earnings.
    pub pay_to: Address,
}

/// The gas and the floor that the next block has for transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockTerms {
    /// The gas limit, less that of a closing call without a report.
    pub gas: u64,
    /// The lowest effective tip of a mempool transaction, or `None` while fees are off.
    pub floor: Option<u128>,
}

/// Whether a block has used 90 % of its gas. Prices then rise, whatever else has limited the block.
#[must_use]
pub const fn is_full(header: &alloy_consensus::Header) -> bool {
    header.gas_used >= header.gas_limit / 100 * 90
}

/// The time for which a proposer starts mempool transactions. Nothing interrupts a running one.
#[derive(Clone, Debug, Default)]
pub struct TimeLimit {
    /// The time in which any transaction may start.
    pub time: Duration,
    /// The further time in which the `reserved` transactions may start. It begins when `time` is up
    /// and the running transaction has ended, so no slow transaction can use it up. It also begins
    /// when another transaction could fill the block with logs.
    pub reserve: Duration,
    /// The hashes of the transactions that may use the reserve.
    pub reserved: B256Set,
    /// The transactions that may start at any time.
    pub listed: Option<Listed>,
}

/// Transactions of inclusion lists, which a proposer has added to a selection that may fill the block.
#[derive(Clone, Debug)]
pub struct Listed {
    /// Each of these runs if the block so far is below both quotas, and is an ordinary one otherwise.
    pub hashes: B256Set,
    /// The quota of used gas.
    pub gas: u64,
    /// The quota of RLP-encoded bytes.
    pub bytes: usize,
    /// No ordinary transaction takes the block above this many bytes.
    pub max_bytes: usize,
}

/// The results of an executed block that its header does not show.
#[derive(Clone, Debug, Default)]
pub struct Effects {
    /// The gas that each transaction used.
    pub gas: Vec<u64>,
    /// Those of the requested accounts whose nonce the block changes.
    pub changed_nonces: AddressSet,
}

impl From<Duration> for TimeLimit {
    fn from(time: Duration) -> Self {
        Self { time, ..Self::default() }
    }
}

/// An executor's verdict on a payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PayloadStatus {
    /// Executed with equal results; can be committed by its hash.
    Valid,
    /// The payload is permanently invalid, for this reason.
    Invalid(String),
    /// The payload cannot be validated at the moment, for example because its parent is not the
    /// head. The node abstains.
    Syncing(String),
}

/// Answer to [`Executor::recover`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// The head is the stored tip.
    Ready,
    /// The executor is behind: give it the stored blocks after `number` by
    /// [`adopt`](Executor::adopt) and [`commit`](Executor::commit), in order.
    Behind {
        /// Number of the executor's head.
        number: u64,
    },
}

/// Turns ordered transactions into blocks.
///
/// # What the implementer owes
/// * `propose` and `validate` are functions of the head, the attributes and the transactions alone:
///   every node gets the same bytes. Nothing depends on clocks, "latest" or local health.
/// * `validate` executes and keeps the result by hash until a block of that number is committed, so
///   that `commit` is cheap. Only blocks on the head are validated.
/// * `commit` is called once per number, in order, **after** the block and its certificate are
///   durable elsewhere; a crash in between is repaired by `recover`. Committing the head again is
///   a no-op.
///
/// # How the executors fit
/// | here | embedded EVM | Engine API client |
/// |---|---|---|
/// | `propose` | executes the given transactions on the head's state, drops those that fail | as embedded, then as `validate` |
/// | `client_block` | none | the client's, if it is to build |
/// | `validate` | executes, compares every header field | as embedded, then `engine_newPayload`: `VALID` is `Valid`, every other answer is `Syncing`: no vote, but the block is followed if the others certify it |
/// | `adopt` | as `validate` | as embedded |
/// | `commit` | writes the kept state changes | as embedded, then `engine_forkchoiceUpdatedV3(head = safe = finalized = hash)` if the client answers |
/// | `recover` | state is behind the tip by the blocks whose changes were not written | as embedded; the client has to be on the chain and gets the stored blocks after its own head |
///
/// A [`Payload`] converts to `ExecutionPayloadV3` and back without loss: decode the header, copy
/// its fields, `transactions` as they are, `withdrawals = []`, `blockHash = payload.hash()`.
/// `prevRandao` (`mixHash`) is zero: an L2 with one proposer at a time has no randomness to offer.
///
/// # Forced transactions
/// A block may begin with entries of the forced queue. Those that can be executed are its first
/// transactions, in order; the others are left out. `extraData` has one byte per entry, its
/// [`ForcedOutcome`], so that the header says what became of them; without entries it is empty.
#[async_trait]
pub trait Executor: Send + Sync + 'static {
    /// The genesis block: a pure function of the chain's configuration. Its hash is the L2's
    /// genesis hash.
    fn genesis(&self) -> Payload;

    /// Of the time that all blocks have taken so far, what more cores could have saved.
    fn parallel_time(&self) -> Duration {
        Duration::ZERO
    }

    /// The block that the next one is built on.
    async fn head(&self) -> ExecHead;

    /// Returns the terms of a block on the head with this time, or `None` without an EVM.
    ///
    /// # Errors
    /// The state cannot be read.
    fn terms(&self, _timestamp_ms: u64) -> Result<Option<BlockTerms>, ExecutionError> {
        Ok(None)
    }

    /// Returns the effects of a block that was built or validated and is not committed yet. Returns
    /// `None` for any other block, and without an EVM.
    fn effects(&self, _block: B256, _accounts: &[Address]) -> Option<Effects> {
        None
    }

    /// Builds a block on the head out of the forced entries, then of `transactions`, in the given
    /// order, leaving out what cannot be in it: what is in the chain already, duplicates, what is
    /// above a limit, and with the EVM what follows a refused one of the same sender. The forced
    /// entries must fit into a block. The result is kept as if it had been validated.
    ///
    /// Once one of `transactions` is in the block, the EVM starts only those that `limit` allows,
    /// because gas is a poor bound on time. With fees on, it also leaves out those below the floor,
    /// and ends the block with a closing call, which brings `report` if that is the next one.
    ///
    /// # Errors
    /// [`ExecutionError::NotOnHead`] when the attributes name another parent than the head;
    /// otherwise the executor or its index did not answer.
    async fn propose_within(
        &self,
        limit: TimeLimit,
        attributes: Attributes,
        forced: Vec<ForcedInput>,
        transactions: Transactions,
        report: Option<FeeReport>,
    ) -> Result<Payload, ExecutionError>;

    /// As [`propose_within`](Self::propose_within) without a limit of time.
    ///
    /// # Errors
    /// Fails like the method that it calls.
    async fn propose_forced(
        &self,
        attributes: Attributes,
        forced: Vec<ForcedInput>,
        transactions: Vec<Bytes>,
    ) -> Result<Payload, ExecutionError> {
        let limit = Duration::MAX.into();
        self.propose_within(limit, attributes, forced, transactions.into(), None).await
    }

    /// As [`propose_forced`](Self::propose_forced) without forced entries.
    ///
    /// # Errors
    /// Fails like the method that it calls.
    async fn propose(
        &self,
        attributes: Attributes,
        transactions: Vec<Bytes>,
    ) -> Result<Payload, ExecutionError> {
        self.propose_forced(attributes, Vec::new(), transactions).await
    }

    /// A block on the head by a builder beside [`propose`](Self::propose), where this executor has
    /// one. It is not checked: that is for [`validate`](Self::validate) and for whoever knows
    /// further rules. `transactions` are those that the caller would put into it.
    ///
    /// # Errors
    /// There is such a builder and it gave no block.
    async fn client_block(
        &self,
        _attributes: &Attributes,
        _transactions: &[Bytes],
    ) -> Result<Option<Payload>, ExecutionError> {
        Ok(None)
    }

    /// Executes a payload on the head and compares every result. `attributes` are those of the
    /// consensus header around it, `forced` the entries that the block consumes.
    ///
    /// # Errors
    /// The executor or its index did not answer; nothing is said about the payload.
    async fn validate_forced(
        &self,
        attributes: &Attributes,
        forced: Vec<ForcedInput>,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError>;

    /// As [`validate_forced`](Self::validate_forced) for a block without forced entries.
    ///
    /// # Errors
    /// Fails like the method that it calls.
    async fn validate(
        &self,
        attributes: &Attributes,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        self.validate_forced(attributes, Vec::new(), payload).await
    }

    /// Validates a block that is already certified. The forced transaction outcomes are taken from
    /// its header, so the forced queue is not needed. Does not wait for an unavailable external
    /// execution client, which only affects voting.
    ///
    /// # Errors
    /// As `validate`.
    async fn adopt(
        &self,
        attributes: &Attributes,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError>;

    /// Rebuilds the block on the head from its inputs: exactly these transactions and forced
    /// transaction outcomes. The result is kept as if it had been adopted.
    ///
    /// # Errors
    /// There is no such block, or this is not the embedded EVM.
    async fn complete(
        &self,
        _attributes: Attributes,
        _outcomes: Bytes,
        _transactions: Transactions,
    ) -> Result<Payload, ExecutionError> {
        Err(ExecutionError::Unavailable(
            "only the embedded EVM can rebuild a block from its inputs".into(),
        ))
    }

    /// Makes a validated or adopted block the new head, and discards the competing blocks.
    ///
    /// # Errors
    /// [`ExecutionError::NotValidated`] when there is no such result; otherwise the executor did
    /// not answer.
    async fn commit(&self, hash: B256) -> Result<(), ExecutionError>;

    /// Called once at the start with the payload of the stored tip, none before block 1.
    ///
    /// # Errors
    /// [`ExecutionError::Recover`] when the tip is no block of this executor: wrong data directory
    /// or damaged data, the node must not go on.
    async fn recover(&self, tip: Option<&Payload>) -> Result<Recovery, ExecutionError>;
}

/// Knows which transactions are in the chain. Implemented by the caller over its store.
#[async_trait]
pub trait InclusionIndex: Send + Sync + 'static {
    /// For each hash, whether it is in a committed block with a number of at most `up_to`, in the
    /// order of `hashes`. The bound keeps the answer the same while the chain grows.
    ///
    /// # Errors
    /// [`ExecutionError::Index`] when the index cannot be read.
    async fn included(&self, up_to: u64, hashes: &[B256]) -> Result<Vec<bool>, ExecutionError>;
}
