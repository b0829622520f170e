//! The content of a new node's `node.toml`: the chain's values, then the operator's.

use std::time::Duration;

use ande_config::{MIN_PROPOSE_TIMEOUT, Mode, NetworkFile};
use ande_net::http_client::is_loopback;
use ande_signing::keys::ATTESTER_KEY_FILE;
use eyre::{ContextCompat as _, Result};
use toml_edit::InlineTable;
use url::Url;

use super::{
    role::{Endpoints, POSTER_KEY_FILE, Role, Validator},
    running_node::Supplied,
};
use crate::{
    genesis::GENESIS_FILE,
    nodes::{node_toml::NodeToml, ports::NodePorts},
};

/// Renders a configuration that refers to the network file and repeats none of its values.
pub(super) fn with_network_file(
    network: &NetworkFile,
    role: &Role,
    endpoints: &Endpoints,
) -> Result<String> {
    let mut toml = NodeToml::new(
        "The network file supplies the genesis, the contracts and the settings that all nodes share.\n\
         `ande config show --config node.toml` lists every value with its source.",
    );
    toml.set("network", NetworkFile::NAME);
    set_own(&mut toml, role, endpoints, network.settings.block_time_ms)?;
    Ok(toml.to_string())
}

/// Renders a follower's configuration with the values that a running node has supplied.
pub(super) fn with_supplied(
    Supplied { chain, l1, .. }: &Supplied,
    finality_depth: Option<u64>,
    endpoints: &Endpoints,
) -> Result<String> {
    let mut toml =
        NodeToml::new("A follower (RPC node), which does not vote. See docs/tutorials/rpc-node.md");
    toml.set("mode", Mode::Contract.name());
    toml.set_chain(chain.l2_chain_id, chain.block_time_ms, chain.heartbeat_ms.into());
    toml.set("chain.genesis", GENESIS_FILE);
    set_own(&mut toml, &Role::Follower, endpoints, chain.block_time_ms)?;
    toml.set_contracts(l1.chain_id, l1.consensus, l1.coordinator);
    if let Some(depth) = finality_depth {
        toml.set("l1.finality", InlineTable::from_iter([("depth", i64::try_from(depth)?)]));
    }
    Ok(toml.to_string())
}

/// Sets the values that differ between the nodes of a chain.
fn set_own(
    toml: &mut NodeToml,
    role: &Role,
    endpoints: &Endpoints,
    block_time_ms: u64,
) -> Result<()> {
    toml.set("data_dir", "data");
    toml.set_list("l1.rpc_urls", &endpoints.l1_rpc);
    if !endpoints.beacon_url.is_empty() {
        toml.set_list("l1.beacon_urls", &endpoints.beacon_url);
    }
    if let Some(url) = &endpoints.celestia_url {
        toml.set("celestia.url", url.as_str());
    }
    if let Some(token) = &endpoints.celestia_token {
        // The node resolves a relative path against another directory.
        toml.set("celestia.token", std::path::absolute(token)?.to_string_lossy().as_ref());
    }
    match role {
        Role::Validator(validator) => {
            set_validator(toml, validator, Duration::from_millis(block_time_ms))?;
        }
        Role::Follower => toml.set("name", "follower"),
        Role::Attester { endpoint } => {
            toml.set("name", "attester");
            toml.set("attester.key", ATTESTER_KEY_FILE);
            endpoint.iter().for_each(|endpoint| listen_at(toml, endpoint));
        }
    }
    Ok(())
}

fn set_validator(toml: &mut NodeToml, validator: &Validator, block_time: Duration) -> Result<()> {
    let host = validator.endpoint.host_str().unwrap_or_default();
    // An IPv6 address is not a valid name.
    let name = if host.starts_with('[') || host.len() > 64 { "validator" } else { host };
    toml.set("name", validator.name.as_deref().unwrap_or(name));
    toml.set_keys("");
    toml.set("keys.poster", POSTER_KEY_FILE);
    let usual = || format!("{host}:{}", NodePorts::documented(0).p2p);
    let advertise = validator.p2p.clone().unwrap_or_else(usual);
    let (host, port) = advertise
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host, port.parse().ok()?)))
        .wrap_err("--p2p must be a host and a port, such as node.example:30303")?;
    toml.set("p2p.listen", listener(host, port));
    toml.set("p2p.advertise", &advertise);
    listen_at(toml, &validator.endpoint);
    // Outside mode `contract`, the default is too short for a public network.
    if block_time.saturating_mul(2) < MIN_PROPOSE_TIMEOUT {
        toml.set_number("consensus.propose_timeout_ms", MIN_PROPOSE_TIMEOUT.as_millis());
    }
    if let Some(recipient) = validator.fee_recipient {
        toml.set("consensus.fee_recipient", recipient.to_string());
    }
    Ok(())
}

/// Opens the JSON-RPC port that `endpoint` names. Without plain HTTP on an explicit port, a proxy
/// forwards to the default listener.
fn listen_at(toml: &mut NodeToml, endpoint: &Url) {
    if let Some(port) = endpoint.port().filter(|_| endpoint.scheme() == "http") {
        toml.set("rpc.listen", listener(endpoint.host_str().unwrap_or_default(), port));
    }
}

/// Returns the listen address for clients that connect to `host` and `port`.
fn listener(host: &str, port: u16) -> String {
    let ip = match host {
        "localhost" => "127.0.0.1",
        _ if is_loopback(host) => host,
        _ if host.starts_with('[') => "[::]",
        _ => "0.0.0.0",
    };
    format!("{ip}:{port}")
}
