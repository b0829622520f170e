//! Errors of the transaction manager.

use alloy::primitives::{Address, B256, U256};
use ande_contracts::Reverted;
use ande_store::StoreError;

use crate::{L1Error, MinedTransaction};

/// Why an L1 transaction was not sent or not mined.
#[derive(Debug, thiserror::Error)]
pub enum TxError {
    /// The call would revert, so nothing was signed.
    #[error("the transaction would revert: {0}")]
    WouldRevert(Reverted),
    /// The key cannot pay.
    #[error("{address} cannot pay for the transaction: {message}")]
    InsufficientFunds {
        /// The paying account.
        address: Address,
        /// The endpoint's error message.
        message: String,
    },
    /// The fee needed is above the limit.
    #[error("L1 requires {needed} wei per gas, the limit is {limit} (l1.max_fee_wei)")]
    FeeLimit {
        /// Required fee in wei per gas.
        needed: u128,
        /// Configured limit.
        limit: u128,
    },
    /// The blob fee needed is above the limit.
    #[error("L1 requires {needed} wei per blob gas, the limit is {limit} (l1.max_blob_fee_wei)")]
    BlobFeeLimit {
        /// Required fee in wei per blob gas.
        needed: u128,
        /// Configured limit.
        limit: u128,
    },
    /// The transaction was not mined in time. It stays in the journal, and the next call resumes
    /// it.
    #[error("transaction {purpose} is not in a block after {seconds} s; it will be resumed")]
    Timeout {
        /// The purpose under which the transaction is journaled.
        purpose: String,
        /// Time waited.
        seconds: u64,
    },
    /// The fate of a command's transaction is unknown.
    #[error(
        "transaction {hash} may still take effect, but {reason}; before you run the command again, check that the account has not used nonce {nonce}"
    )]
    Unconfirmed {
        /// The newest transaction that was sent.
        hash: B256,
        /// The nonce of that transaction.
        nonce: u64,
        /// The reason why the command stopped waiting.
        reason: String,
    },
    /// The endpoint keeps responding with an error that does not say whether it has the transaction.
    #[error("the endpoint does not accept it: {0}")]
    NotAccepted(String),
    /// A command does not replace a pending transaction that it has not sent.
    #[error(
        "another transaction from {address} is pending with nonce {nonce}; if it is stuck, cancel it with `cast send {address} --nonce {nonce} --gas-price PRICE --priority-gas-price TIP` and higher fees"
    )]
    Blocked {
        /// The account.
        address: Address,
        /// The nonce of the pending transaction.
        nonce: u64,
    },
    /// An interrupted run of a command may have made its call.
    #[error(
        "this call was not sent, because {hash} has just made a similar one with {value} wei in block {block}; run the command again only if it has further steps, or if you want a second call"
    )]
    Repeated {
        /// The earlier transaction.
        hash: B256,
        /// The wei that it transferred.
        value: U256,
        /// The block of that transaction.
        block: u64,
    },
    /// The user has cancelled a command's transaction with an empty one.
    #[error("the empty transaction {0} has cancelled the call")]
    Cancelled(B256),
    /// A transaction that an earlier run saw in a block is gone.
    #[error("a reorg has removed the transaction with nonce {nonce}")]
    NonceGap {
        /// The lowest unused nonce.
        nonce: u64,
    },
    /// A command could not record a transaction, so it was not sent.
    #[error("the transaction cannot be recorded: {0}")]
    Record(std::io::Error),
    /// The endpoint rejected the transaction for a reason that waiting does not change.
    #[error("L1 rejected the transaction: {0}")]
    Refused(String),
    /// Another sender used the same key.
    #[error(
        "nonce {nonce} of {address} was used by a transaction that this node did not send; give every node its own key"
    )]
    ForeignTransaction {
        /// The account.
        address: Address,
        /// The nonce.
        nonce: u64,
    },
    /// The key could not sign.
    #[error("the transaction could not be signed: {0}")]
    Signing(String),
    /// The journal could not be written, so nothing was sent.
    #[error("the journal of L1 transactions failed")]
    Journal(#[from] StoreError),
    /// An L1 request failed.
    #[error(transparent)]
    L1(#[from] L1Error),
}

impl TxError {
    pub(super) fn repeated(earlier: &MinedTransaction) -> Self {
        Self::Repeated { hash: earlier.hash, value: earlier.value, block: earlier.block() }
    }
}
