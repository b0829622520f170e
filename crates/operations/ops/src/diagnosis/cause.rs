//! The reasons why no blocks come.

use serde::Serialize;

/// The most important cause of a stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// Blocks come, or there is nothing to order.
    NotStalled,
    /// Operators paused so many nodes that the others decide nothing.
    Paused,
    /// No node responds.
    NoAnswer,
    /// No responding node knows whether there are newer blocks.
    HeadUnknown,
    /// Blocks come, but the node rejects every transaction.
    TransactionsRejected,
    /// L1 cannot be read and the next set is needed.
    SettlementDown,
    /// The chain has no first validator set yet.
    NotLaunched,
    /// The next set is not final.
    WaitingForSet,
    /// The contract takes no batches, and freezes no set without them.
    BatchesRefused,
    /// No posting account can pay for the batch that would freeze the next set.
    PosterUnfunded,
    /// The contract ended the era and has no sets before it is relaunched.
    ContractHalted,
    /// Consensus engines have halted.
    Halted,
    /// Execution clients do not validate blocks.
    ExecutionClientDown,
    /// Signers or slashing protection do not sign votes.
    SignerDown,
    /// No quorum has the same rules.
    ForkNotReady,
    /// Validators do not vote for what is proposed.
    BlocksRefused,
    /// Too little weight takes part.
    QuorumMissing,
    /// All validators run, but no node is connected to a quorum.
    Partitioned,
    /// The proposer of the round is missing.
    ProposerDown,
    /// Clocks differ, or went back behind the chain.
    ClockSkew,
    /// The cause is not known.
    Unknown,
}
