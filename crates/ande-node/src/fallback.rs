//! From a contract back to `[[cluster]]`, in an emergency.
//!
//! The owner of the contract and a quorum of its validators sign who makes the chain from a height on. That needs
//! neither the settlement chain nor a chain that runs.

use std::collections::BTreeSet;

use alloy_primitives::{Address, B256, keccak256};
use ande_primitives::{EpochSet, Era, Height, ValidatorKey};
use ande_store::{ChainReader, end_contract};
use tracing::{info, warn};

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

/// How much of the validators' weight agrees to a fallback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Agreement {
    /// Weight of those who signed.
    pub signed: u64,
    /// Of all.
    pub total: u64,
    /// Whether the nodes go over with it.
    pub is_enough: bool,
}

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

/// Who agrees to a fallback from the contract that names the validators now. None when the validators of that epoch are
/// not known here.
///
/// # Errors
/// The owner did not sign.
pub async fn agreement(
    config: &NodeConfig,
    cluster: &ClusterConfig,
) -> Result<Option<Agreement>, NodeError> {
    let fallback =
        cluster.fallback.as_ref().ok_or(NodeError::NoFallback("[cluster.fallback] is missing"))?;
    let set = match ChainReader::find(&config.data_dir).await? {
        Some(chain) => chain.set_in(fallback.contract_era, fallback.epoch).await?,
        None => None,
    };
    let Some(set) = set else { return Ok(None) };
    let digest = digest(config.l1.consensus, genesis_hash(config)?, cluster);
    let agreed = count(&set, fallback, digest);
    agreed.ok_or(NodeError::NoFallback("the owner has not signed this [[cluster]]")).map(Some)
}

/// None without the owner.
fn count(set: &EpochSet, fallback: &Fallback, digest: B256) -> Option<Agreement> {
    let signers = fallback.signatures.iter().filter_map(|signature| signature.recover(digest).ok());
    let signers: BTreeSet<Address> = signers.collect();
    let members = set.committee.members().iter();
    let signed = members.filter(|it| signers.contains(&it.signer)).map(|it| it.weight).sum();
    let total = set.committee.total_weight();
    let is_enough = set.quorum.is_reached(signed, total);
    signers.contains(&fallback.owner).then_some(Agreement { signed, total, is_enough })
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

/// Whether the data directory is of the time after the contract.
pub(crate) async fn has_begun(config: &NodeConfig, chain: &ChainReader) -> Result<bool, NodeError> {
    let Some(cluster) = config.fallback() else { return Ok(false) };
    let is_free = chain.identity().consensus.is_zero();
    Ok(is_free && chain.eras().await?.iter().any(|start| start.era == cluster.era))
}

/// Lets a cluster have the chain of a contract when its first height is next.
///
/// # Errors
/// Too few agree to it, or the data directory cannot be used.
pub(crate) async fn begin(config: NodeConfig) -> Result<NodeConfig, NodeError> {
    let Some(cluster) = config.fallback().filter(|_| config.settles()) else {
        return Ok(config);
    };
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(config) };
    match agreement(&config, cluster).await? {
        Some(Agreement { signed, total, is_enough: false }) => {
            return Err(NodeError::FallbackRefused { signed, total });
        }
        Some(_) => {}
        None => warn!(
            "not known here who had to agree to [cluster.fallback]; the configuration is believed"
        ),
    }
    let (first, era) = (cluster.first, cluster.era);
    if next_height(Some(&chain)).await? < first {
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
mod tests {
    use ande_primitives::Epoch;

    use super::*;
    use crate::{
        cluster::tests::cluster,
        snapshot::sample::{keys, set},
    };

    #[test]
    fn the_owner_and_a_quorum_agree_to_one_cluster() {
        let (consensus, genesis) = (Address::repeat_byte(1), B256::repeat_byte(2));
        let owner = ValidatorKey::from_bytes(&[9; 32]).unwrap();
        let fallback = Fallback {
            contract_era: Era(0),
            epoch: Epoch(0),
            owner: owner.address(),
            signatures: Vec::new(),
        };
        let proposed =
            ClusterConfig { fallback: Some(fallback), ..cluster(50, Mode::Raft, &[1, 2]) };
        let said = digest(consensus, genesis, &proposed);
        let agreed = |signers: &[&ValidatorKey], digest| {
            let signatures = signers.iter().map(|key| key.sign_digest(said).unwrap()).collect();
            let fallback = Fallback { signatures, ..proposed.fallback.clone().unwrap() };
            count(&set(), &fallback, digest).map(|found| (found.signed, found.is_enough))
        };
        let keys = keys();
        let [a, b, c, _] = &keys[..] else { panic!() };
        assert_eq!(agreed(&[a, b, c], said), None, "without the owner");
        assert_eq!(agreed(&[&owner, a, a, b], said), Some((2, false)));
        assert_eq!(agreed(&[&owner, a, b, c], said), Some((3, true)));
        let others = [
            digest(Address::ZERO, genesis, &proposed),
            digest(consensus, B256::ZERO, &proposed),
            digest(consensus, genesis, &ClusterConfig { first: Height(51), ..proposed.clone() }),
            digest(consensus, genesis, &ClusterConfig { era: Era(7), ..proposed.clone() }),
            digest(consensus, genesis, &ClusterConfig { mode: Mode::Single, ..proposed.clone() }),
            digest(consensus, genesis, &ClusterConfig { members: Vec::new(), ..proposed.clone() }),
        ];
        for other in others {
            assert_eq!(agreed(&[&owner, a, b, c], other), None, "signed for something else");
        }
    }
}
