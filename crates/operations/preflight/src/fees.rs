//! Warnings about settings with which validators pay more on L1 than they get back. A node runs in
//! spite of them, also on a new chain.

use ande_batcher::DataChoice;
use ande_config::{Genesis, NodeConfig};
use ande_contracts::AndeConsensus;
use ande_l1::{L1Client, L1Error, is_development_chain_id};
use ande_primitives::fees::{FeeParams, FeeSchedule};

use crate::risks::is_public_validator;

/// The highest `batchGas` per byte of `batcher.max_data_bytes` at which a full batch has paid its
/// cost (invariant J3).
const MAX_BATCH_GAS_PER_BYTE: u64 = 20;

/// Returns the fee parameters that apply now, followed by those that are scheduled for later.
pub fn coming_fees(schedule: &FeeSchedule) -> impl Iterator<Item = &FeeParams> {
    let now = ande_util::clock::now_ms() / 1_000;
    let later = schedule.enabled().filter(move |(time, _)| *time > now).map(|(_, params)| params);
    schedule.at(now).into_iter().chain(later)
}

/// Returns the warnings about a validator's `[batcher]` section on a chain with fees.
pub(crate) fn config_warnings(config: &NodeConfig) -> Vec<String> {
    let mut warnings = Vec::new();
    let batcher = &config.batcher;
    // The nodes of the Docker testnet advertise container names, and so count as public.
    if !is_public_validator(config)
        || is_development_chain_id(config.l1.chain_id)
        || !batcher.enabled
    {
        return warnings;
    }
    let Ok(Genesis::Evm(genesis, _)) = Genesis::read(config) else { return warnings };
    let Some(batch_gas) = coming_fees(genesis.fees()).map(|it| it.batch_gas).max() else {
        return warnings;
    };
    let cheaper = "the fee fund refunds only the cheaper of calldata and blobs";
    warnings.extend(match batcher.data {
        DataChoice::Celestia => Some(
            "the fee fund does not refund Celestia's fees: set batcher.data = \"auto\", unless you \
             pay them by other means"
                .to_owned(),
        ),
        DataChoice::Calldata | DataChoice::Blobs => {
            Some(format!("{cheaper}: set batcher.data = \"auto\""))
        }
        DataChoice::BySize(_) => Some(format!("{cheaper}: remove batcher.max_calldata_bytes")),
        DataChoice::Auto => (batcher.max_blobs == 0)
            .then(|| format!("{cheaper}: raise batcher.max_blobs, unless L1 has no blobs")),
    });
    let most = MAX_BATCH_GAS_PER_BYTE * batcher.max_data_bytes as u64;
    if batch_gas > most {
        warnings.push(format!(
            "batches of {} bytes can be full before they have paid for their posting: raise \
             batcher.max_data_bytes on all validators, or lower batchGas in config.fees from \
             {batch_gas} to at most {most}",
            batcher.max_data_bytes
        ));
    }
    warnings
}

/// Returns a warning if anybody may become a validator of a chain that has no fees (rule F13).
///
/// # Errors
/// L1 cannot be read.
pub(crate) async fn contract_warning(
    client: &L1Client,
    config: &NodeConfig,
) -> Result<Option<String>, L1Error> {
    if !is_public_validator(config) {
        return Ok(None);
    }
    let Ok(Genesis::Evm(genesis, _)) = Genesis::read(config) else { return Ok(None) };
    if coming_fees(genesis.fees()).next().is_some() {
        return Ok(None);
    }
    let remedy = match genesis.bridge() {
        Some(_) => "schedule config.fees in the genesis file",
        None => "fees need a bridge, so set pool.min_tip and reward validators by other means",
    };
    let latest = alloy::eips::BlockId::latest();
    let contract = client.call(config.l1.consensus, &AndeConsensus::configCall {}, latest).await?;
    Ok((!contract.permissioned).then(|| {
        format!(
            "registration is open and the chain has no fees, so nobody refunds what validators \
             spend on L1: {remedy} (docs/chain-owners/fees.md)"
        )
    }))
}
