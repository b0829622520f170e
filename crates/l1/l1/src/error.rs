//! Errors of L1 requests and of the deployment check.

use alloy::{
    eips::BlockNumberOrTag,
    primitives::{Address, B256},
};
use ande_contracts::{ConvertError, Reverted};

/// Turns a JSON-RPC error response into `None`.
///
/// # Errors
/// Any other error is passed on.
pub fn unless_refused<T>(answer: Result<T, L1Error>) -> Result<Option<T>, L1Error> {
    match answer {
        Ok(answer) => Ok(Some(answer)),
        Err(L1Error::Rpc { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Why an L1 request has no usable response.
#[derive(Clone, Debug, thiserror::Error)]
pub enum L1Error {
    /// No endpoint is configured.
    #[error("no L1 endpoint is configured")]
    NoEndpoint,
    /// The system provides no randomness or no root certificates.
    #[error("cannot create an HTTP client: {0}; install ca-certificates, or set SSL_CERT_FILE")]
    NoClient(String),
    /// No endpoint responds.
    #[error("L1 cannot be reached ({tried} endpoints tried), last {url}: {reason}")]
    Unreachable {
        /// Endpoints tried.
        tried: usize,
        /// The last endpoint tried, without path and credentials.
        url: String,
        /// Why that endpoint failed.
        reason: String,
    },
    /// An endpoint serves another chain and is not used.
    #[error("{url} serves chain {got}, expected L1 chain {expected}")]
    WrongChainId {
        /// The endpoint, without path and credentials.
        url: String,
        /// Configured chain id.
        expected: u64,
        /// Chain id of the endpoint.
        got: u64,
    },
    /// The endpoints disagree, or too few respond.
    #[error(
        "{agreeing} of {configured} L1 endpoints agree on the response to {method}, but {needed} are required"
    )]
    NoMajority {
        /// JSON-RPC method.
        method: &'static str,
        /// Configured endpoints.
        configured: usize,
        /// Number of endpoints that must agree.
        needed: usize,
        /// Number of endpoints that agree.
        agreeing: usize,
    },
    /// The endpoint returned a JSON-RPC error.
    #[error("L1 rejected {method}: {message} (code {code})")]
    Rpc {
        /// JSON-RPC method.
        method: &'static str,
        /// JSON-RPC error code.
        code: i64,
        /// The error message, truncated.
        message: String,
    },
    /// A contract call reverted.
    #[error("the contract call reverted: {0}")]
    Reverted(Reverted),
    /// No contract at the address.
    #[error("there is no contract at {0}")]
    NoCode(Address),
    /// A contract returned an unexpected result.
    #[error("the contract at {address} returned an unexpected result for {call}: {reason}")]
    WrongAnswer {
        /// The contract.
        address: Address,
        /// The call.
        call: &'static str,
        /// Why the result is unexpected.
        reason: String,
    },
    /// The contract's values cannot be used by this software.
    #[error(transparent)]
    Convert(#[from] ConvertError),
    /// Blobs could not be fetched.
    #[error("blobs cannot be read: {0}")]
    Blobs(String),
    /// The endpoint does not know the requested block.
    #[error("L1 does not know block {0}; the endpoint may lag, so try again")]
    UnknownBlock(String),
    /// A block that counted as final was reorged out.
    #[error(
        "L1 block {number} was final as {expected} and is now {got:?}; the L1 chain was replaced or the finality setting is too weak"
    )]
    FinalReorg {
        /// Number of the block.
        number: u64,
        /// Hash of the block when it became final.
        expected: B256,
        /// Hash of the block with that number now, if there is one.
        got: Option<B256>,
    },
}

impl L1Error {
    /// Whether waiting may help.
    #[must_use]
    pub const fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. }
                | Self::NoMajority { .. }
                | Self::Rpc { .. }
                | Self::UnknownBlock(_)
                | Self::Blobs(_)
        )
    }
}

/// Why the configured contracts are not the deployment this node belongs to.
#[derive(Clone, Debug, thiserror::Error)]
pub enum DeploymentError {
    /// The endpoint serves another chain.
    #[error("L1 has chain id {got}, the configuration says {expected}")]
    WrongChainId {
        /// The configured chain id.
        expected: u64,
        /// The endpoint's chain id.
        got: u64,
    },
    /// The address has no code.
    #[error("there is no contract at {0} on L1")]
    NoCode(Address),
    /// Another contract is deployed at the address.
    #[error("the contract at {address} is not {expected}: {why}")]
    WrongContract {
        /// The address.
        address: Address,
        /// Name of the expected contract.
        expected: &'static str,
        /// The check that failed.
        why: String,
    },
    /// The bridge that the genesis names is not deployed.
    #[error(
        "the genesis names the bridge {0}, but no AndeBridge of this consensus contract is at that address; deploy it as docs/chain-owners/deploy-contracts.md#add-a-bridge describes"
    )]
    NoBridge(Address),
    /// The two contracts do not belong together.
    #[error(
        "the consensus contract works with coordinator {got}, the configuration says {expected}; call setCoordinator or correct the configuration"
    )]
    CoordinatorMismatch {
        /// The configured coordinator.
        expected: Address,
        /// The coordinator according to the consensus contract.
        got: Address,
    },
    /// The coordinator was built for another consensus contract.
    #[error(
        "the coordinator works with consensus contract {got}, the configuration says {expected}"
    )]
    ConsensusMismatch {
        /// The configured consensus contract.
        expected: Address,
        /// The consensus contract according to the coordinator.
        got: Address,
    },
    /// The contracts belong to another L2.
    #[error("the contracts govern L2 chain {got}, the configuration says {expected}")]
    L2ChainMismatch {
        /// The configured L2 chain id.
        expected: u64,
        /// The L2 chain id in the contract.
        got: u64,
    },
    /// The contracts belong to another L2 genesis.
    #[error(
        "the contracts were deployed for the genesis hash {got}, but this node's genesis has the hash {expected}"
    )]
    GenesisMismatch {
        /// Hash of this node's block 0.
        expected: B256,
        /// Hash of block 0 in the contract.
        got: B256,
    },
    /// Votes would be signed for another contract.
    #[error("the contract's EIP-712 domain is {got}, this node's is {expected}")]
    DomainMismatch {
        /// The domain separator that this node computes.
        expected: B256,
        /// The contract's domain separator.
        got: B256,
    },
    /// L1 does not support the configured finality tag, so no block would ever be final.
    #[error("L1 reports no {0} block; if it never does, set l1.finality = {{ depth = N }}")]
    NoFinalBlock(BlockNumberOrTag),
    /// L1 does not support blobs, so batches could not be posted.
    #[error(
        "L1 does not support blobs, which batches would need; set batcher.max_blobs = 0 on all validators"
    )]
    NoBlobs,
    /// The coordinator cannot stage blobs, so the largest batches could not be posted.
    #[error(
        "the coordinator accepts the blobs of one transaction only; set batcher.max_blobs = 6 on all validators"
    )]
    NoStaging,
    /// One lost batch would let anybody halt the chain.
    #[error(
        "batches can be {pause_secs} s apart, and after {halt_secs} s without one anybody can halt the chain, which reorgs out its unposted blocks; keep batcher.interval_ms and idle_interval_ms, plus takeover_ms and chain.heartbeat_ms, below half of that timeout"
    )]
    HaltTooSoon {
        /// Maximum time between two batches.
        pause_secs: u64,
        /// The contract's `haltTimeout`.
        halt_secs: u64,
    },
    /// An L1 request failed.
    #[error(transparent)]
    L1(L1Error),
}
