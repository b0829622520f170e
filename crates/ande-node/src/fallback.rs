//! From a contract back to `[[cluster]]`, in an emergency.
//!
//! The owner of the contract and a quorum of its validators sign who makes the chain from a height on. That needs
//! neither the settlement chain nor a chain that runs.

mod verify;

use alloy_primitives::{Address, B256, keccak256};
use ande_primitives::{Era, Height, ValidatorKey};
use ande_store::{ChainReader, end_contract};
use tracing::{info, warn};

pub use self::verify::{Agreement, FallbackFault, agreement, check_fallback};
use crate::{
    config::{ClusterConfig, ClusterMember, Fallback, Mode, NodeConfig},
    data_dir::{ENGINE_DIR, identity, remove_dir},
    error::NodeError,
    execution::Genesis,
    phases::{ERA_ROOM, next_height},
    probe::genesis_hash,
};

/// What else these keys sign begins otherwise.
const TAG: &[u8] = b"ande fallback v1";

/// Names who makes the chain from a height on, instead of the validators of the contract. The owner signs.
///
/// # Errors
/// There is no chain with a contract here, or the key cannot sign.
pub async fn propose_fallback(
    config: &NodeConfig,
    first: Height,
    mode: Mode,
    members: Vec<ClusterMember>,
    owner: &ValidatorKey,
) -> Result<ClusterConfig, NodeError> {
    let chain = ChainReader::find(&config.data_dir).await?;
    let tip = match chain {
        Some(chain) if config.settles() => chain.tip().await?,
        _ => None,
    };
    let header = tip
        .ok_or(NodeError::NoFallback("there is no block that its validators made"))?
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
    // As its readers have it.
    let cluster = ClusterConfig::parse(&cluster.section())?;
    sign_fallback(config, cluster, owner)
}

/// Adds a signature, unless it is there.
///
/// # Errors
/// The genesis cannot be read, or the key cannot sign.
pub fn sign_fallback(
    config: &NodeConfig,
    mut cluster: ClusterConfig,
    key: &ValidatorKey,
) -> Result<ClusterConfig, NodeError> {
    let digest = digest(config.l1.consensus, genesis_hash(config)?, &cluster);
    let signature =
        key.sign_digest(digest).map_err(|_| NodeError::NoFallback("the key cannot sign"))?;
    if let Some(fallback) = &mut cluster.fallback
        && !fallback.signatures.contains(&signature)
    {
        fallback.signatures.push(signature);
    }
    Ok(cluster)
}

/// What is signed: everything that decides which blocks there are.
fn digest(consensus: Address, genesis: B256, cluster: &ClusterConfig) -> B256 {
    let mut said = [TAG, genesis.as_slice(), consensus.as_slice()].concat();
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
    keccak256(said)
}

/// The last height whose validators the contract has named, as far as it is known here.
///
/// # Errors
/// The data directory cannot be read.
pub async fn last_named_height(config: &NodeConfig) -> Result<Height, NodeError> {
    let set = match ChainReader::find(&config.data_dir).await? {
        Some(chain) => chain.last_set().await?,
        None => None,
    };
    let set = set.ok_or(NodeError::NoFallback("no validators are known here"))?;
    Ok(Height(set.rules.epoch_start(set.epoch.next()).0.saturating_sub(1)))
}

/// Whether a configuration has a `[cluster.fallback]` beside its contract.
#[must_use]
pub fn has_fallback(config: &NodeConfig) -> bool {
    config.fallback().is_some() || verify::too_early(config).is_some()
}

/// Whether the data directory is of the time after the contract.
pub(crate) async fn has_begun(config: &NodeConfig, chain: &ChainReader) -> Result<bool, NodeError> {
    let Some(cluster) = config.fallback() else { return Ok(false) };
    let is_free = chain.identity().consensus.is_zero();
    Ok(is_free && chain.eras().await?.iter().any(|start| start.era == cluster.era))
}

/// Lets a cluster have the chain of a contract when its first height is next. With `is_trusted` the operator vouches for
/// what this node has no data to verify.
///
/// # Errors
/// The fallback is invalid, or is due and cannot be verified; the data directory cannot be used.
pub(crate) async fn begin(config: NodeConfig, is_trusted: bool) -> Result<NodeConfig, NodeError> {
    let unverified = verify::verify(&config).await?;
    let Some(cluster) = config.fallback().filter(|_| config.settles()) else {
        return Ok(config);
    };
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(config) };
    let (first, era) = (cluster.first, cluster.era);
    let is_due = next_height(Some(&chain)).await? >= first;
    match unverified {
        Some(fault) if is_due && !is_trusted => return Err(fault.into()),
        // The node follows the contract up to the first height, and verifies again with what it has learned by then.
        Some(fault) => warn!(is_due, is_trusted, "{fault}"),
        None => {}
    }
    if !is_due {
        let signed_in = cluster.fallback.as_ref().map(|fallback| fallback.contract_era);
        if chain.eras().await?.iter().any(|start| Some(start.era) > signed_in) {
            warn!(
                "the contract began a new era after the fallback was signed, and gave up blocks that lead to it; if \
                 the others have gone over, begin with their state: `ande snapshot fetch`, or a copy of a data directory"
            );
        }
        info!(
            first = first.0,
            "a [[cluster]] is to make the chain from this height on, without the contract"
        );
        return Ok(config);
    }
    let genesis_hash = Genesis::read(&config)?.payload().hash();
    // The next height may have begun, with votes that count no more.
    remove_dir(&config.data_dir.join(ENGINE_DIR)).map_err(|source| NodeError::Rewind { source })?;
    end_contract(&config.data_dir, &identity(&config, genesis_hash), first, era).await?;
    warn!(
        height = first.0,
        era = era.0,
        "the contract counts no more; a [[cluster]] makes the chain from now on"
    );
    Ok(config.since_fallback())
}

#[cfg(test)]
mod tests;
