//! Verifies a fallback against what the node has stored, so that no L1 endpoint is needed.

use std::collections::BTreeSet;

use alloy_primitives::Address;
use ande_config::{ClusterConfig, Fallback, NodeConfig, genesis_hash};
use ande_l1::stored_owner;
use ande_primitives::{Epoch, EpochSet, Era, Height};
use ande_store::ChainReader;

use super::statement;
use crate::{error::MembershipError, phases::present};

/// How much of the validators' weight agrees to a fallback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Agreement {
    /// The weight of the validators that have signed.
    pub signed: u64,
    /// The weight of the whole validator set.
    pub total: u64,
    /// Whether the signers are a quorum, so that nodes accept the fallback.
    pub is_enough: bool,
}

/// The reason why a node rejects a `[cluster.fallback]`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FallbackFault {
    /// The fallback would replace all blocks of the contract.
    #[error(
        "[cluster.fallback] begins at height {0}, before the contract's first block; remove the section"
    )]
    TooEarly(Height),
    /// The fallback would reorg finalized blocks.
    #[error(
        "[cluster.fallback] begins at height {first}, but the chain is finalized up to block {finalized}; remove the \
         section, and make a new file with `ande cluster fallback`"
    )]
    Finalized {
        /// The first height of the fallback.
        first: Height,
        /// The last finalized block.
        finalized: Height,
    },
    /// The fallback names a validator set that this node does not have.
    #[error(
        "[cluster.fallback] names epoch {epoch} of era {era}, which this node does not know; remove the section, and add \
         it again only if the node has that epoch after catching up"
    )]
    UnknownEpoch {
        /// The era that it names.
        era: Era,
        /// The epoch that it names.
        epoch: Epoch,
    },
    /// The fallback names another owner than the contract has.
    #[error(
        "[cluster.fallback] names the owner {named}, but the contract's owner is {owner}; remove the section, and ask \
         the owner for a new file"
    )]
    WrongOwner {
        /// The owner in the file.
        named: Address,
        /// The owner when this node last read L1.
        owner: Address,
    },
    /// The node lacks the data to verify the fallback.
    #[error(
        "cannot verify [cluster.fallback]: {0}. Confirm the configuration with the contract's owner and the validators, \
         then pass --trust-fallback"
    )]
    Unverified(&'static str),
}

/// Rejects a configured fallback if the configuration or the data directory already shows that it
/// is invalid. Tools call this.
///
/// # Errors
/// The reason why a node would not start with the fallback.
pub async fn check_fallback(config: &NodeConfig) -> Result<(), MembershipError> {
    match async { verify(&present(config.clone()).await?).await }.await {
        // The user who runs the tool may lack permission to read the data directory.
        Ok(_) | Err(MembershipError::Store(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Verifies a fallback that has not begun yet. Returns [`FallbackFault::Unverified`] if a check
/// could not be made.
///
/// # Errors
/// A check fails, or the data directory cannot be read.
pub(super) async fn verify(config: &NodeConfig) -> Result<Option<FallbackFault>, MembershipError> {
    if let Some(first) = too_early(config) {
        return Err(FallbackFault::TooEarly(first).into());
    }
    let Some(cluster) = config.fallback() else { return Ok(None) };
    let agreed = agreement(config, cluster).await?;
    if let Some(Agreement { signed, total, is_enough: false }) = agreed {
        return Err(MembershipError::FallbackRefused { signed, total });
    }
    let owner = match ChainReader::find(&config.data_dir).await? {
        Some(chain) => stored_owner(&chain).await?,
        None => None,
    };
    let named = fallback_of(cluster)?.owner;
    let sections = config.after_contract.iter().skip_while(|cluster| cluster.fallback.is_none());
    let unverified = match owner {
        Some(owner) if owner != named => {
            return Err(FallbackFault::WrongOwner { named, owner }.into());
        }
        _ if agreed.is_none() => "this node has no validator set of the contract",
        None => "this node has never read the contract's owner from L1",
        // Such a section could replace the members that were signed for.
        _ if sections.count() > 1 => {
            "the signatures do not cover every [[cluster]] after the contract"
        }
        Some(_) => return Ok(None),
    };
    Ok(Some(FallbackFault::Unverified(unverified)))
}

/// The first height of a fallback that does not come after the contract's first height. The
/// configuration treats it as an ordinary `[[cluster]]`, which needs no signature.
pub(super) fn too_early(config: &NodeConfig) -> Option<Height> {
    let has_contract = config.later_contract.is_some() || !config.l1.consensus.is_zero();
    let early = config.clusters.iter().find(|cluster| has_contract && cluster.fallback.is_some());
    early.map(|cluster| cluster.first)
}

/// Counts how much of the current validator set has signed a fallback. Returns `None` if this node
/// has no validator set of the contract.
///
/// # Errors
/// The named owner has not signed, or the fallback would reorg a finalized block or names an
/// unknown epoch.
pub async fn agreement(
    config: &NodeConfig,
    cluster: &ClusterConfig,
) -> Result<Option<Agreement>, MembershipError> {
    let fallback = fallback_of(cluster)?;
    let consensus = config.contracts().unwrap_or(&config.l1).consensus;
    let digest = statement(consensus, genesis_hash(config)?, cluster).digest();
    let signers = fallback.signatures.iter().filter_map(|signature| signature.recover(digest).ok());
    let signers: BTreeSet<Address> = signers.collect();
    if !signers.contains(&fallback.owner) {
        return Err(MembershipError::NoFallback("the owner has not signed this [[cluster]]"));
    }
    let chain = ChainReader::find(&config.data_dir).await?;
    let Some(chain) = chain.filter(|_| config.settles()) else { return Ok(None) };
    let (first, finalized) = (cluster.first, chain.finalized().await?);
    if first <= finalized {
        return Err(FallbackFault::Finalized { first, finalized }.into());
    }
    Ok(deciding_set(&chain, first, fallback).await?.map(|set| {
        let members = set.committee.members().iter();
        let signed = members.filter(|it| signers.contains(&it.signer)).map(|it| it.weight).sum();
        let total = set.committee.total_weight();
        Agreement { signed, total, is_enough: set.quorum.is_reached(signed, total) }
    }))
}

/// The set whose quorum counts: that of the last block before `first`, or a later one that the file
/// names. An earlier set may have withdrawn its stake.
async fn deciding_set(
    chain: &ChainReader,
    first: Height,
    fallback: &Fallback,
) -> Result<Option<EpochSet>, MembershipError> {
    let parent = Height(first.0.saturating_sub(1));
    let last = match chain.commits(parent..=parent, usize::MAX).await?.pop() {
        Some(commit) => Some(commit),
        None => chain.tip().await?,
    };
    let named = (fallback.contract_era, fallback.epoch);
    let (era, epoch) = last
        .map_or(named, |commit| named.max((commit.block.header.era, commit.block.header.epoch)));
    match chain.set_in(era, epoch).await? {
        None if chain.last_set().await?.is_some() => {
            Err(FallbackFault::UnknownEpoch { era, epoch }.into())
        }
        set => Ok(set),
    }
}

fn fallback_of(cluster: &ClusterConfig) -> Result<&Fallback, MembershipError> {
    cluster.fallback.as_ref().ok_or(MembershipError::NoFallback("[cluster.fallback] is missing"))
}
