//! The emergency fallback from a contract to a `[[cluster]]`.
//!
//! The owner of the contract and a quorum of its validators sign the cluster that takes over from a
//! given height. That needs neither L1 nor a running chain.

mod verify;

use std::{io, path::Path};

use alloy_primitives::{Address, B256, keccak256};
use ande_config::{ClusterConfig, ClusterMember, Fallback, Mode, NodeConfig, genesis_hash};
use ande_primitives::{Era, Height, ValidatorKey};
use ande_signing::remote_signer::{Statement, StatementSigner};
use ande_store::{ChainReader, end_contract};
use tracing::{info, warn};

pub use self::verify::{Agreement, FallbackFault, agreement, check_fallback};
use crate::{
    error::MembershipError,
    phases::{ERA_ROOM, chain_identity},
};

/// Creates a fallback in which `members` replace the contract's validators from height `first` on,
/// signed by the contract's owner.
///
/// # Errors
/// The data directory has no block of a contract's validators, or the key cannot sign.
pub async fn propose_fallback(
    config: &NodeConfig,
    first: Height,
    mode: Mode,
    members: Vec<ClusterMember>,
    owner: &ValidatorKey,
) -> Result<ClusterConfig, MembershipError> {
    let chain = ChainReader::find(&config.data_dir).await?;
    let tip = match chain {
        Some(chain) if config.settles() => chain.tip().await?,
        _ => None,
    };
    let header = tip
        .ok_or(MembershipError::NoFallback("this node has no block of the contract's validators"))?
        .block
        .header;
    let fallback = Fallback {
        contract_era: header.era,
        epoch: header.epoch,
        owner: owner.address(),
        signatures: Vec::new(),
    };
    let cluster = ClusterConfig {
        first,
        era: Era(header.era.0.saturating_add(ERA_ROOM)),
        mode,
        rotation_interval: None,
        members,
        fallback: Some(fallback),
    };
    // Sign the cluster exactly as other nodes will parse it.
    let cluster = ClusterConfig::parse(&cluster.section())?;
    sign_fallback(config, cluster, owner).await
}

/// Adds the signature of `key` to a fallback, unless the fallback already has it.
///
/// # Errors
/// The genesis cannot be read, or the key cannot sign.
pub async fn sign_fallback(
    config: &NodeConfig,
    mut cluster: ClusterConfig,
    key: &dyn StatementSigner,
) -> Result<ClusterConfig, MembershipError> {
    let statement = statement(config.l1.consensus, genesis_hash(config)?, &cluster);
    let signature = key.sign(&config.domain(), Statement::Fallback(statement)).await?;
    if let Some(fallback) = &mut cluster.fallback
        && !fallback.signatures.contains(&signature)
    {
        fallback.signatures.push(signature);
    }
    Ok(cluster)
}

/// The statement that the owner and the validators sign. It covers every setting that determines
/// the blocks.
fn statement(
    consensus: Address,
    genesis: B256,
    cluster: &ClusterConfig,
) -> ande_signing::remote_signer::Fallback {
    let mut said = consensus.to_vec();
    said.extend(cluster.first.0.to_be_bytes());
    said.extend(cluster.era.0.to_be_bytes());
    if let Some(Fallback { contract_era, epoch, owner, .. }) = &cluster.fallback {
        said.extend(contract_era.0.to_be_bytes());
        said.extend(epoch.0.to_be_bytes());
        said.extend(owner);
    }
    said.extend(keccak256(cluster.mode.name()));
    said.extend(cluster.rotation_interval.unwrap_or(0).to_be_bytes());
    for member in &cluster.members {
        said.extend(member.signer);
        said.extend(member.node_id.0);
    }
    ande_signing::remote_signer::Fallback { genesis, terms: said.into() }
}

/// Returns the last height for which this node knows the contract's validator set.
///
/// # Errors
/// The data directory cannot be read, or has no validator set.
pub async fn last_named_height(config: &NodeConfig) -> Result<Height, MembershipError> {
    let set = match ChainReader::find(&config.data_dir).await? {
        Some(chain) => chain.last_set().await?,
        None => None,
    };
    let set = set.ok_or(MembershipError::NoFallback("this node has no validator set"))?;
    Ok(Height(set.rules.epoch_start(set.epoch.next()).0.saturating_sub(1)))
}

/// Whether a configuration has a `[cluster.fallback]` beside its contract.
#[must_use]
pub fn has_fallback(config: &NodeConfig) -> bool {
    config.fallback().is_some() || verify::too_early(config).is_some()
}

/// Whether the chain has every block below `first`. Blocks that a new era has reorged out do not
/// count: they are still stored if the node stopped right after it read that era, and are dropped
/// later in this start.
async fn has_reached(chain: &ChainReader, first: Height) -> Result<bool, MembershipError> {
    let Some(tip) = chain.tip().await? else { return Ok(false) };
    let eras = chain.eras().await?;
    let is_reorged =
        eras.iter().any(|start| start.first < first && start.era > tip.block.header.era);
    Ok(tip.block.height().next() >= first && !is_reorged)
}

/// Hands the chain over to the fallback cluster if its first height is next, and returns the
/// configuration that then applies.
///
/// With `is_trusted` the operator vouches for whatever this node lacks the data to verify.
/// `remove_wal` must remove the consensus WAL from the data directory that it is given.
///
/// # Errors
/// The fallback is invalid, or is due and cannot be verified, or the data directory cannot be used.
pub async fn begin_fallback(
    config: NodeConfig,
    is_trusted: bool,
    remove_wal: impl FnOnce(&Path) -> io::Result<()>,
) -> Result<NodeConfig, MembershipError> {
    let unverified = verify::verify(&config).await?;
    let Some(cluster) = config.fallback().filter(|_| config.settles()) else {
        return Ok(config);
    };
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(config) };
    let (first, era) = (cluster.first, cluster.era);
    let is_due = has_reached(&chain, first).await?;
    match unverified {
        Some(fault) if is_due && !is_trusted => return Err(fault.into()),
        // The node follows the contract up to the first height, and verifies again with what it has
        // learned by then.
        Some(fault) => warn!(is_due, is_trusted, "{fault}"),
        None => {}
    }
    if !is_due {
        let signed_in = cluster.fallback.as_ref().map(|fallback| fallback.contract_era);
        if chain.eras().await?.iter().any(|start| Some(start.era) > signed_in) {
            warn!(
                "the contract began a new era after the fallback was signed, and reorged out \
                 blocks that lead to the fallback; if the other nodes have switched, sync their \
                 state with `ande snapshot fetch` or copy a data directory"
            );
        }
        info!(
            first = first.0,
            "the fallback [[cluster]] will replace the contract from this height on"
        );
        return Ok(config);
    }
    let genesis_hash = genesis_hash(&config)?;
    // The WAL may hold votes of the contract's era for the next height.
    remove_wal(&config.data_dir).map_err(MembershipError::RemoveWal)?;
    end_contract(&config.data_dir, &chain_identity(&config, genesis_hash), first, era).await?;
    warn!(
        height = first.0,
        era = era.0,
        "the fallback [[cluster]] has replaced the contract and produces the blocks from now on"
    );
    Ok(config.since_fallback())
}

#[cfg(test)]
mod tests;
