//! Decides whether a node can run with changed parameters. A validator signals for an announced
//! change only if it can, so a change that would stall the chain never reaches a quorum.

use ande_config::NodeConfig;
use ande_execution::{EvmReader, check_client_block_time};
use ande_l1::{ContractConfig, L1Reader};
use ande_primitives::{
    forks::{Fork, Parameter, ParameterChange, ParameterValues},
    with_causes,
};

use crate::{
    deployment::check_pace,
    remarks::lacks_beacon,
    risks::{REACHABLE_GAS_LIMIT, UNCAPPED_GAS_LIMIT, is_public_validator},
};

/// Names a service that the configuration lacks under these values of the parameters, with the remedy.
#[must_use]
pub fn lacks_for_parameters(launch: &NodeConfig, values: &ParameterValues) -> Option<String> {
    if *values == ParameterValues::default() {
        return None;
    }
    let config = launch.overlaid(values);
    let checks_batches = config.keys.validator.is_some() || config.attester.is_some();
    let uses_celestia = config.batcher.data == ande_batcher::DataChoice::Celestia;
    let lack = if checks_batches && uses_celestia && config.celestia.is_none() {
        "batches go to Celestia: add the section [celestia]"
    } else if lacks_beacon(&config) && !lacks_beacon(launch) {
        "batches can use blobs: set l1.beacon_urls"
    } else if config.execution_client.is_some()
        && check_client_block_time(config.chain.block_time).is_err()
    {
        "blocks are too fast for an execution client: remove the section [execution_client]"
    } else {
        return None;
    };
    Some(format!("with the scheduled parameters {lack}, and restart the node"))
}

/// Checks an announced change. `earlier` has the values of all changes that are locked in.
///
/// # Errors
/// The reason why this validator is not ready. That includes an L1 that cannot be read.
pub async fn check_parameter_change(
    launch: &NodeConfig,
    (reader, contract): (&L1Reader, &ContractConfig),
    evm: &EvmReader,
    earlier: ParameterValues,
    change: &ParameterChange,
) -> Result<(), String> {
    let named = change.values()?;
    let values = earlier.overlaid(&named);
    if let Some(limit) = named.number(Parameter::GasLimit).filter(|_| is_public_validator(launch)) {
        let has_price = evm.fee_schedule().at(change.time).is_some() || launch.pool.min_tip > 0;
        check_gas_limit(limit, evm.forks().at(change.time), has_price)?;
    }
    if named.iter().all(|(parameter, _)| parameter.is_of_fees() || parameter == Parameter::GasLimit)
    {
        return Ok(());
    }
    lacks_for_parameters(launch, &values).map_or(Ok(()), Err)?;
    check_pace(reader, &launch.overlaid(&values), contract).await.map_err(|it| with_causes(&it))
}

fn check_gas_limit(limit: u64, fork: Fork, has_price: bool) -> Result<(), String> {
    if fork < Fork::Osaka && limit > UNCAPPED_GAS_LIMIT {
        return Err(format!(
            "a gasLimit above {UNCAPPED_GAS_LIMIT} needs Osaka's cap per transaction"
        ));
    }
    if !has_price && limit > REACHABLE_GAS_LIMIT {
        return Err(format!(
            "above a gasLimit of {REACHABLE_GAS_LIMIT} the base fee falls to almost nothing: set \
             pool.min_tip"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_validator_lacks_the_services_of_a_new_place_for_the_data() {
        let mut raw = ande_config::usable();
        (raw.l1.chain_id, raw.batcher.max_blobs) = (Some(1), 0);
        let config = NodeConfig::check(raw, Path::new("/"), None).unwrap();
        let lacks = [0, 1, 2, 3].map(|place| {
            let mut values = ParameterValues::default();
            values.set(Parameter::BatchData, place);
            lacks_for_parameters(&config, &values).unwrap_or_default()
        });
        assert!(lacks[0].contains("l1.beacon_urls") && lacks[2] == lacks[0], "{lacks:?}");
        assert!(lacks[1].is_empty() && lacks[3].contains("[celestia]"), "{lacks:?}");
    }

    #[test]
    fn a_high_gas_limit_needs_osaka_and_a_price() {
        assert_eq!(check_gas_limit(1_000_000_000, Fork::Osaka, true), Ok(()));
        assert_eq!(check_gas_limit(60_000_000, Fork::Prague, false), Ok(()));
        assert!(check_gas_limit(60_000_001, Fork::Prague, true).unwrap_err().contains("Osaka"));
        assert!(check_gas_limit(100_000_001, Fork::Osaka, false).unwrap_err().contains("min_tip"));
    }
}
