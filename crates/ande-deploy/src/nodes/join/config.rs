//! Renders a `node.toml` that refers to the network file and repeats none of its values.

use std::time::Duration;

use ande_config::NetworkFile;
use ande_http_client::is_loopback;
use ande_keys::{ATTESTER_KEY_FILE, NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use ande_node::MIN_PROPOSE_TIMEOUT;
use eyre::{ContextCompat as _, Result};
use toml_edit::{Array, DocumentMut, Item, table, value};
use url::Url;

use super::{Endpoints, POSTER_KEY_FILE, Role, options::Validator};

const HEADER: &str = "# The network file supplies the genesis, the contracts and the settings that all nodes share.\n\
    # `ande config show --config node.toml` lists every value with its source.\n";
const P2P_PORT: u16 = 30_303;

#[derive(Default)]
struct Toml(DocumentMut);

impl Toml {
    fn set(&mut self, section: &str, key: &str, item: Item) {
        self.0.entry(section).or_insert_with(table)[key] = item;
    }

    /// Opens the JSON-RPC port that `endpoint` names. Without plain HTTP on an explicit port, a
    /// proxy forwards to the default listener.
    fn listen_at(&mut self, endpoint: &Url) {
        if let Some(port) = endpoint.port().filter(|_| endpoint.scheme() == "http") {
            let host = endpoint.host_str().unwrap_or_default();
            self.set("rpc", "listen", value(listener(host, port)));
        }
    }

    fn validator(&mut self, validator: &Validator, block_time: Duration) -> Result<()> {
        let host = validator.endpoint.host_str().unwrap_or_default();
        // An IPv6 address is not a valid name.
        let name = if host.starts_with('[') || host.len() > 64 { "validator" } else { host };
        self.0["name"] = value(validator.name.as_deref().unwrap_or(name));
        self.set("keys", "validator", value(VALIDATOR_KEY_FILE));
        self.set("keys", "node", value(NODE_KEY_FILE));
        self.set("keys", "poster", value(POSTER_KEY_FILE));
        let advertise = validator.p2p.clone().unwrap_or_else(|| format!("{host}:{P2P_PORT}"));
        let (host, port) = advertise
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host, port.parse().ok()?)))
            .wrap_err("--p2p must be a host and a port, such as node.example:30303")?;
        self.set("p2p", "listen", value(listener(host, port)));
        self.set("p2p", "advertise", value(&advertise));
        self.listen_at(&validator.endpoint);
        // The default, twice the block time, is too short for a public network with fast blocks.
        if block_time.saturating_mul(2) < MIN_PROPOSE_TIMEOUT {
            let timeout = i64::try_from(MIN_PROPOSE_TIMEOUT.as_millis())?;
            self.set("consensus", "propose_timeout_ms", value(timeout));
        }
        if let Some(recipient) = validator.fee_recipient {
            self.set("consensus", "fee_recipient", value(recipient.to_string()));
        }
        Ok(())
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

/// Returns a TOML list of URLs.
pub(crate) fn urls(urls: &[Url]) -> Item {
    value(urls.iter().map(Url::as_str).collect::<Array>())
}

pub(super) fn node_toml(
    network: &NetworkFile,
    role: &Role,
    endpoints: &Endpoints,
) -> Result<String> {
    let mut toml = Toml::default();
    toml.0["network"] = value(NetworkFile::NAME);
    toml.0["data_dir"] = value("data");
    toml.set("l1", "rpc_urls", urls(&endpoints.l1_rpc));
    if !endpoints.beacon_url.is_empty() {
        toml.set("l1", "beacon_urls", urls(&endpoints.beacon_url));
    }
    if let Some(url) = &endpoints.celestia_url {
        toml.set("celestia", "url", value(url.as_str()));
    }
    if let Some(token) = &endpoints.celestia_token {
        // The node resolves a relative path against another directory.
        let token = std::path::absolute(token)?;
        toml.set("celestia", "token", value(token.to_string_lossy().as_ref()));
    }
    match role {
        Role::Validator(validator) => {
            toml.validator(validator, Duration::from_millis(network.settings.block_time_ms))?;
        }
        Role::Follower => toml.0["name"] = value("follower"),
        Role::Attester { endpoint } => {
            toml.0["name"] = value("attester");
            toml.set("attester", "key", value(ATTESTER_KEY_FILE));
            endpoint.iter().for_each(|endpoint| toml.listen_at(endpoint));
        }
    }
    Ok(format!("{HEADER}{}", toml.0))
}
