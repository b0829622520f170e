//! Moves a running chain from `[[cluster]]` to contracts on L1.
//!
//! The members produce blocks up to the height before `l1.first_height`. Every node then binds its
//! data directory to the contracts and restarts as a node of a chain with contracts.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy_primitives::{Address, B256};
use ande_config::{LaterContract, NodeConfig, genesis_hash};
use ande_l1::{DeploymentError, L1Reader, read_beginning};
use ande_primitives::{Era, Height, Skip, Term};
use ande_store::{ChainReader, Store, StoreError, begin_contract};
use serde_json::json;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    error::MembershipError,
    phases::{chain_identity, is_bound, next_height, present},
};

/// Delay between attempts while L1 is unreachable.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// Database key of the contracts' first era and term. They are stored in advance so that the switch
/// does not wait for L1.
const BEGINNING_KEY: &str = "contract_beginning";

/// Like [`present`], for a node that is starting: also binds the data directory to the contracts if
/// their first height is next.
///
/// # Errors
/// The contracts were not deployed for this chain and height, or the chain has passed that height.
pub async fn begin_contract_phase(
    config: NodeConfig,
    stop: &CancellationToken,
) -> Result<NodeConfig, MembershipError> {
    let mut config = present(config).await?;
    let Some(contract) = config.later_contract.clone() else { return Ok(config) };
    let chain = ChainReader::find(&config.data_dir).await?;
    let next = next_height(chain.as_ref()).await?;
    let kept = match &chain {
        Some(chain) => chain.meta(BEGINNING_KEY).await?,
        None => None,
    };
    let known = kept.and_then(|kept| read(&kept, &contract));
    if next > contract.first {
        return Err(MembershipError::ContractTooLate { first: contract.first, next });
    }
    let genesis_hash = genesis_hash(&config)?;
    let is_due = next == contract.first;
    let (era, term) = loop {
        if let Some(known) = known.filter(|_| is_due) {
            break known;
        }
        match check(&config, &contract, genesis_hash).await {
            Err(MembershipError::Deployment(DeploymentError::L1(error)))
                if error.is_transient() =>
            {
                warn!(%error, "L1 cannot be reached");
                if !is_due {
                    return Ok(config);
                }
            }
            checked => break checked?,
        }
        if stop.run_until_cancelled(tokio::time::sleep(RETRY_DELAY)).await.is_none() {
            return Ok(config);
        }
    };
    if !is_due {
        info!(first = contract.first.0, "a contract will name the validators from this height on");
        config.later_contract = Some(LaterContract { beginning: Some((era, term)), ..contract });
        return Ok(config);
    }
    let settled = config.clone().since_contract();
    bind(&config, &settled, genesis_hash, (era, term)).await?;
    info!(height = next.0, era = era.0, consensus = %settled.l1.consensus, "the contract names the validators from now on");
    Ok(settled)
}

async fn bind(
    before: &NodeConfig,
    after: &NodeConfig,
    genesis_hash: B256,
    (era, term): (Era, Term),
) -> Result<(), MembershipError> {
    let (old, new) = (chain_identity(before, genesis_hash), chain_identity(after, genesis_hash));
    Ok(begin_contract(&before.data_dir, &old, &new, era, term).await?)
}

/// Like [`begin_contract_phase`], for a data directory on which no node has run. The directory must
/// have exactly the blocks from before the contracts.
///
/// # Errors
/// Those blocks are missing, or the contracts cannot be read.
pub async fn begin_contract_phase_offline(
    config: NodeConfig,
) -> Result<NodeConfig, MembershipError> {
    let Some(contract) = &config.later_contract else { return Ok(config) };
    let chain = ChainReader::find(&config.data_dir).await?;
    if next_height(chain.as_ref()).await? != contract.first {
        return Err(MembershipError::NeedsBlocks { first: contract.first });
    }
    if chain.is_some_and(|chain| is_bound(&chain, contract)) {
        return Ok(config.since_contract());
    }
    let genesis_hash = genesis_hash(&config)?;
    let beginning = check(&config, contract, genesis_hash).await?;
    let settled = config.clone().since_contract();
    bind(&config, &settled, genesis_hash, beginning).await?;
    Ok(settled)
}

/// Stores the first era and term of the contracts, if they have been read.
///
/// # Errors
/// The database cannot be written.
pub(crate) async fn keep(config: &NodeConfig, store: &Store) -> Result<(), MembershipError> {
    let Some(contract) = &config.later_contract else { return Ok(()) };
    let Some((era, term)) = contract.beginning else { return Ok(()) };
    let said = (contract.l1.coordinator, contract.first.0, era.0, term.0);
    Ok(store.put_meta(BEGINNING_KEY, json!(said).to_string().as_bytes()).await?)
}

fn read(kept: &[u8], contract: &LaterContract) -> Option<(Era, Term)> {
    let (coordinator, first, era, term): (Address, u64, u32, u64) =
        serde_json::from_slice(kept).ok()?;
    let is_same = (coordinator, first) == (contract.l1.coordinator, contract.first.0);
    is_same.then_some((Era(era), Term(term)))
}

/// Checks that the contracts were deployed for this chain and first height. Returns their first
/// era, and the term of the block before that height.
async fn check(
    config: &NodeConfig,
    contract: &LaterContract,
    genesis_hash: B256,
) -> Result<(Era, Term), MembershipError> {
    let reader = L1Reader::connect(contract.l1.clone())?;
    let checked = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    let client = reader.client().by_majority();
    let begins = read_beginning(&client, contract.l1.coordinator, BlockId::latest()).await;
    let begins = begins.map_err(DeploymentError::L1)?;
    let (first, era) = begins.unwrap_or((Height(1), Era(0)));
    if first != contract.first {
        return Err(MembershipError::OtherFirstHeight {
            configured: contract.first,
            contract: first,
        });
    }
    let last = config.clusters.last().map_or(Era(0), |cluster| cluster.era);
    if era <= last {
        return Err(StoreError::EraInUse { last, got: era }.into());
    }
    let last = Height(first.0.saturating_sub(1));
    Ok((era, Term::new(checked.rules.window_of(last), Skip(0))))
}
