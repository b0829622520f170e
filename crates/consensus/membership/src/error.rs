//! The error type of this crate.

use std::{io, path::PathBuf};

use ande_config::{ConfigError, GenesisFileError};
use ande_l1::{DeploymentError, L1Error};
use ande_primitives::{Height, NodeId};
use ande_signing::slashing_protection::GuardError;
use ande_store::StoreError;

use crate::FallbackFault;

/// The validators of the chain cannot be determined or changed.
#[derive(Debug, thiserror::Error)]
pub enum MembershipError {
    /// A `[[cluster]]` section is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The genesis file cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisFileError),
    /// A request to L1 failed, or its endpoints are invalid.
    #[error("L1 cannot be used")]
    L1(#[from] L1Error),
    /// The contracts on L1 do not belong to this chain, or lack something that it needs.
    #[error("the L1 deployment does not match this node")]
    Deployment(#[from] DeploymentError),
    /// The database failed.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// The slashing protection file is locked, damaged, or belongs to another key or chain.
    #[error("slashing protection (keys.guard) rejects this process")]
    Guard(#[from] GuardError),
    /// The key did not sign a fallback.
    #[error(transparent)]
    Sign(#[from] ande_consensus_api::SignError),
    /// The slashing protection file of another phase cannot be moved aside.
    #[error("cannot rename the slashing protection file {guard}")]
    MoveGuard {
        /// The file.
        guard: PathBuf,
        /// The error of the file system.
        source: io::Error,
    },
    /// The consensus WAL of the previous phase cannot be removed.
    #[error("cannot remove the consensus WAL")]
    RemoveWal(#[source] io::Error),
    /// The stored blocks were produced by other members than the configuration lists.
    #[error(
        "the chain in the data directory was made with another [[cluster]] {number}: a cluster \
         that has produced blocks must keep its members and its mode. To change them, add a \
         further [[cluster]] with its first_height"
    )]
    ClusterChanged {
        /// The position of the section in the file, counted from 1.
        number: u32,
    },
    /// The other members have moved to a cluster that this node cannot learn from its blocks.
    #[error(
        "node {member} has blocks of a later [[cluster]] than this node knows: copy the \
         [[cluster]] sections of its node.toml, and restart this node"
    )]
    UnknownCluster {
        /// The member that reports the later cluster.
        member: NodeId,
    },
    /// The chain has passed the height at which the contract was to take over.
    #[error(
        "l1.first_height = {first}, but the next block of this node is {next}: a contract can \
         take over only at a height that is still to come"
    )]
    ContractTooLate {
        /// The value of `l1.first_height`.
        first: Height,
        /// The height of the node's next block.
        next: Height,
    },
    /// The data directory lacks the blocks from before the contracts, which L1 does not have.
    #[error(
        "the contracts name the validators from height {first} on, and the earlier blocks are not \
         on L1. Import them with `ande snapshot import`, from a file of any node, and try again"
    )]
    NeedsBlocks {
        /// The first height of the contracts.
        first: Height,
    },
    /// The contracts were deployed for another first height.
    #[error(
        "l1.first_height = {configured}, but the contracts of [l1] name the validators from \
         height {contract} on"
    )]
    OtherFirstHeight {
        /// The value of `l1.first_height`.
        configured: Height,
        /// The first height according to the coordinator contract.
        contract: Height,
    },
    /// A fallback cannot be proposed, signed or counted.
    #[error("no fallback from the contract: {0}")]
    NoFallback(&'static str),
    /// The configured fallback is invalid, or cannot be verified.
    #[error(transparent)]
    Fallback(#[from] FallbackFault),
    /// Too few validators have signed the fallback.
    #[error(
        "[cluster.fallback]: validators with {signed} of {total} of the weight have signed, which \
         is no quorum; more must sign with `ande cluster agree`"
    )]
    FallbackRefused {
        /// The weight of the validators that have signed.
        signed: u64,
        /// The weight of the whole validator set.
        total: u64,
    },
}
