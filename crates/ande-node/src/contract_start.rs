//! From `[[cluster]]` to a contract, on a chain that runs.
//!
//! The members make the chain up to the height before `l1.first_height`. Then every node binds its data
//! directory to the contract, and starts again as a node of a chain that has one.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy_primitives::{Address, B256};
use ande_l1::{DeploymentError, L1Reader, read_beginning};
use ande_primitives::{Era, Height, Skip, Term};
use ande_store::{ChainReader, Store, StoreError, begin_contract};
use serde_json::json;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    config::{LaterContract, NodeConfig},
    data_dir::identity,
    error::NodeError,
    execution::Genesis,
    phases::{is_bound, next_height, present},
};

/// Pause between attempts while the settlement chain cannot be reached.
const RETRY: Duration = Duration::from_millis(500);
/// Under which name the database has what the contracts said, so that nobody waits for them when their height comes.
const KEPT: &str = "contract_beginning";

/// As [`present`], for a node that starts: the chain goes to the contract when its first height is next.
///
/// # Errors
/// The contracts are not for this chain from that height on, or the chain is beyond it.
pub(crate) async fn begin(
    config: NodeConfig,
    stop: &CancellationToken,
) -> Result<NodeConfig, NodeError> {
    let mut config = present(config).await?;
    let Some(contract) = config.later_contract.clone() else { return Ok(config) };
    let chain = ChainReader::find(&config.data_dir).await?;
    let next = next_height(chain.as_ref()).await?;
    let kept = match &chain {
        Some(chain) => chain.meta(KEPT).await?,
        None => None,
    };
    let known = kept.and_then(|kept| read(&kept, &contract));
    if next > contract.first {
        return Err(NodeError::ContractTooLate { first: contract.first, next });
    }
    let genesis_hash = Genesis::read(&config)?.payload().hash();
    let is_due = next == contract.first;
    let (era, term) = loop {
        if let Some(known) = known.filter(|_| is_due) {
            break known;
        }
        match check(&config, &contract, genesis_hash).await {
            Err(NodeError::Deployment(DeploymentError::L1(error))) if error.is_transient() => {
                warn!(%error, "the settlement chain cannot be reached");
                if !is_due {
                    return Ok(config);
                }
            }
            checked => break checked?,
        }
        if stop.run_until_cancelled(tokio::time::sleep(RETRY)).await.is_none() {
            return Ok(config);
        }
    };
    if !is_due {
        info!(first = contract.first.0, "a contract is to name the validators from this height on");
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
) -> Result<(), NodeError> {
    let (old, new) = (identity(before, genesis_hash), identity(after, genesis_hash));
    Ok(begin_contract(&before.data_dir, &old, &new, era, term).await?)
}

/// As [`begin`], for a data directory whose node has not run. It must have all blocks that were made without the
/// contract, and no others.
///
/// # Errors
/// They are not there, or the contracts cannot be asked.
pub(crate) async fn begin_unguarded(config: NodeConfig) -> Result<NodeConfig, NodeError> {
    let Some(contract) = &config.later_contract else { return Ok(config) };
    let chain = ChainReader::find(&config.data_dir).await?;
    if next_height(chain.as_ref()).await? != contract.first {
        return Err(NodeError::NeedsBlocks { first: contract.first });
    }
    if chain.is_some_and(|chain| is_bound(&chain, contract)) {
        return Ok(config.since_contract());
    }
    let genesis_hash = Genesis::read(&config)?.payload().hash();
    let beginning = check(&config, contract, genesis_hash).await?;
    let settled = config.clone().since_contract();
    bind(&config, &settled, genesis_hash, beginning).await?;
    Ok(settled)
}

/// Stores what the contracts said of their beginning.
///
/// # Errors
/// The database cannot be written.
pub(crate) async fn keep(config: &NodeConfig, store: &Store) -> Result<(), NodeError> {
    let Some(contract) = &config.later_contract else { return Ok(()) };
    let Some((era, term)) = contract.beginning else { return Ok(()) };
    let said = (contract.l1.coordinator, contract.first.0, era.0, term.0);
    Ok(store.put_meta(KEPT, json!(said).to_string().as_bytes()).await?)
}

fn read(kept: &[u8], contract: &LaterContract) -> Option<(Era, Term)> {
    let (coordinator, first, era, term): (Address, u64, u32, u64) =
        serde_json::from_slice(kept).ok()?;
    let is_same = (coordinator, first) == (contract.l1.coordinator, contract.first.0);
    is_same.then_some((Era(era), Term(term)))
}

/// Whether the contracts are for this chain from that height on. Gives its era, and the term of the block
/// before.
async fn check(
    config: &NodeConfig,
    contract: &LaterContract,
    genesis_hash: B256,
) -> Result<(Era, Term), NodeError> {
    let reader = L1Reader::connect(contract.l1.clone())?;
    let checked = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    let client = reader.client().by_majority();
    let begins = read_beginning(&client, contract.l1.coordinator, BlockId::latest()).await;
    let begins = begins.map_err(DeploymentError::L1)?;
    let (first, era) = begins.unwrap_or((Height(1), Era(0)));
    if first != contract.first {
        return Err(NodeError::OtherFirstHeight { configured: contract.first, contract: first });
    }
    let last = config.clusters.last().map_or(Era(0), |cluster| cluster.era);
    if era <= last {
        return Err(StoreError::EraInUse { last, got: era }.into());
    }
    let last = Height(first.0.saturating_sub(1));
    Ok((era, Term::new(checked.rules.window_of(last), Skip(0))))
}
