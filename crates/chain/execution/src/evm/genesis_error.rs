//! The errors of a genesis file.

use alloy_primitives::Address;

/// Maximum size of a genesis file.
pub const MAX_GENESIS_BYTES: usize = 256 << 20;

/// A genesis file is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GenesisError {
    /// The file is too large.
    #[error("the genesis has {0} bytes, the maximum is {MAX_GENESIS_BYTES}")]
    TooLong(usize),
    /// The file is not JSON in geth's format.
    #[error("the genesis is not in geth's format: {0}")]
    Json(String),
    /// No chain id, or zero.
    #[error("config.chainId is missing or zero")]
    ChainId,
    /// A fork that must be active from the first block is not.
    #[error(
        "config.{0} must be 0: the chain has the rules of Cancun or later from its first block"
    )]
    ForkMissing(&'static str),
    /// A fork that this executor does not know.
    #[error("config.{0}: this version does not support that fork; remove the key")]
    ForkUnknown(&'static str),
    /// A fork without the one that it builds on.
    #[error("config.{later} needs config.{earlier}, with the same time or an earlier one")]
    ForkOrder {
        /// Key of the fork that must come first.
        earlier: &'static str,
        /// Key of the fork that builds on it.
        later: &'static str,
    },
    /// A mistyped name.
    #[error("{name} is not read, and so has no effect; write {right}, or leave it out")]
    Misspelt {
        /// The name in the file.
        name: String,
        /// The correct name.
        right: String,
    },
    /// A key that looks like a fork which this version does not know.
    #[error(
        "{0} looks like a fork, but this version does not read the key, so it has no effect; \
         check its name and the version, or remove it"
    )]
    UnreadFork(String),
    /// A key of `config` of which only the last value counts.
    #[error("config has {0} twice, and only the last value counts; remove one")]
    KeyTwice(String),
    /// More than one [doubt](super::EvmGenesis::doubt).
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join(". "))]
    Several(Vec<Self>),
    /// An account of which only one entry would count.
    #[error("alloc has {0} twice; merge the two entries")]
    NamedTwice(Address),
    /// A field of the header with a value that it cannot have.
    #[error("{field}: {problem}")]
    Field {
        /// Name in the file.
        field: &'static str,
        /// What is wrong.
        problem: String,
    },
    /// An account that cannot exist.
    #[error("alloc.{address}: {problem}")]
    Account {
        /// The address of the account.
        address: Address,
        /// What is wrong.
        problem: &'static str,
    },
}
