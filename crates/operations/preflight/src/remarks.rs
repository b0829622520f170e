//! Collects the warnings that a node prints when it starts.

use ande_config::{ExecutorConfig, Genesis, NodeConfig};
use ande_execution::EvmGenesis;
use ande_util::secrets::{without_keys, without_secrets};

use crate::{admin_token::missing_admin_token, fees, risks};

/// Returns warnings about probable mistakes in the configuration, the environment and the genesis
/// file. A node runs in spite of them.
#[must_use]
pub fn remarks(config: &NodeConfig) -> Vec<String> {
    let mut remarks =
        [ande_config::remarks(), config.remarks.clone(), risks::config_risks(config)].concat();
    remarks.extend(fees::config_warnings(config));
    if let ExecutorConfig::Evm { genesis, .. } = &config.chain.executor
        && let Some(doubt) = Genesis::text(genesis).ok().and_then(|text| EvmGenesis::doubt(&text))
    {
        remarks.push(format!(
            "{}: {doubt}. A chain that has already started must keep its block 0",
            genesis.display()
        ));
    }
    // A local network runs on anvil, whatever its chain ID.
    let is_local = config.keys.validator.is_some() && !risks::is_public_validator(config);
    if lacks_beacon(config) && !is_local {
        let effect = match config.attester {
            Some(_) => "this attester signs nothing after a batch in blobs",
            None => "this node cannot read a batch that it did not cut itself",
        };
        remarks.push(format!(
            "l1.beacon_urls is empty although batches can use blobs, so {effect}, and `ande \
             restore` fails: add a beacon node"
        ));
    }
    if let Some(file) = missing_admin_token(config) {
        remarks.push(format!(
            "{} does not exist, so the node rejects all admin_* calls: copy the token file from \
             another node, or remove ops.admin_token_file",
            without_keys(&file.to_string_lossy())
        ));
    }
    remarks.iter().map(|remark| without_secrets(remark)).collect()
}

/// Returns whether a validator or attester has no source for the blobs that batches can use. Only
/// anvil serves blobs over JSON-RPC.
#[must_use]
pub fn lacks_beacon(config: &NodeConfig) -> bool {
    (config.keys.validator.is_some() || config.attester.is_some())
        && config.contracts().is_some_and(|l1| !ande_l1::is_development_chain_id(l1.chain_id))
        && config.batcher.allows_blobs()
        && config.beacon_urls.is_empty()
}
