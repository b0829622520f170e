//! Checks of listeners, advertised addresses and external services.

use std::{io::ErrorKind, net::IpAddr};

use ande_client::provider::local_url;
use ande_config::NodeConfig;
use tokio::net::{TcpListener, lookup_host};
use url::Url;

use super::{
    files::Identities,
    finding::{Findings, whole},
};
use crate::nodes::{NodeStatus, ask_one};

/// Returns the status of this node if it is running: its ops listener responds with the configured
/// key, or with no key for a follower.
pub(super) async fn running(
    http: &reqwest::Client,
    config: &NodeConfig,
    keys: &Identities,
) -> Option<NodeStatus> {
    let answer = ask_one(http, &local_url(config.ops_listen)).await;
    // Otherwise a user who cannot read the key would be told to stop the only node.
    let is_unknown = config.keys.validator.is_some() && keys.validator.is_none();
    answer.ok().filter(|status| is_unknown || keys.are_of(status))
}

/// Reports ports that are in use, configured twice, or exposed publicly.
pub(super) async fn listeners(config: &NodeConfig, running: bool, findings: &mut Findings) {
    if let Err(error) = ande_preflight::check_ports(config) {
        findings.fault("port-twice", whole(&error), "give each listener its own port");
    }
    for (key, address) in ande_preflight::listen_addresses(config).into_iter().filter(|_| !running)
    {
        if let Err(error) = TcpListener::bind(address).await {
            let remedy = match error.kind() {
                ErrorKind::AddrInUse => {
                    "stop the process that uses the port (`ss -ltnp`), or choose another port"
                }
                ErrorKind::AddrNotAvailable => "use an address that this machine has",
                ErrorKind::PermissionDenied => "use a port above 1023",
                _ => "use another address",
            };
            findings.fault("port-taken", format!("{key} = {address}: {}", whole(&error)), remedy);
        }
    }
    if !is_inside(config.ops_listen.ip()) {
        findings.warning(
            "ops-public",
            format!(
                "ops.listen = {} exposes metrics and admin methods publicly",
                config.ops_listen
            ),
            "listen on 127.0.0.1 or a private address, or close the port in the firewall",
        );
    }
}

/// Returns whether an address is loopback, private or link-local.
fn is_inside(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_loopback() || ip.is_private() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// Checks that `p2p.advertise` resolves.
pub(super) async fn advertised(config: &NodeConfig, findings: &mut Findings) {
    if let Err(error) = lookup_host(&config.p2p.advertise).await {
        findings.fault(
            "advertise-unknown",
            format!("p2p.advertise = \"{}\" does not resolve: {error}", config.p2p.advertise),
            "use a host name that resolves, or the public address of this machine",
        );
    }
}

/// Execution client and Celestia node.
pub(super) async fn services(http: &reqwest::Client, config: &NodeConfig, findings: &mut Findings) {
    if let Some(client) = &config.execution_client
        && let Err(error) = http.post(client.url.clone()).body("{}").send().await
    {
        findings.fault(
            "execution-client",
            format!(
                "the execution client at {} does not respond: {}",
                host(&client.url),
                whole(&error.without_url())
            ),
            "start the client, or correct execution_client.url: it must be the Engine API port, \
             not the JSON-RPC port",
        );
    } else if let Err(error) = ande_preflight::check_client(config).await {
        findings.fault(
            "execution-client",
            whole(&error),
            "give the client the file in execution_client.jwt_secret, and set \
             execution_client.url to its Engine API",
        );
    }
    if let Err(error) = ande_preflight::check_celestia(config).await {
        findings.fault(
            "celestia",
            format!("the request to the Celestia node failed: {}", whole(&error)),
            "start the Celestia node, or correct celestia.url and celestia.token; without it this \
             validator can neither post batches to Celestia nor sign such batches of other \
             validators",
        );
    }
}

/// Checks the beacon nodes that serve L1 blobs.
pub(super) async fn beacons(http: &reqwest::Client, config: &NodeConfig, findings: &mut Findings) {
    for url in &config.beacon_urls {
        // Providers put the API key in the path or in the query.
        let mut asked = url.clone();
        asked.set_path(&format!("{}/eth/v1/node/version", url.path().trim_end_matches('/')));
        let answer = http.get(asked).send().await.and_then(|it| it.error_for_status());
        if let Err(error) = answer {
            findings.fault(
                "beacon-node",
                format!(
                    "the beacon node at {} does not respond: {}",
                    host(url),
                    whole(&error.without_url())
                ),
                "correct l1.beacon_urls; without a beacon node, blobs posted by other validators \
                 cannot be read",
            );
        }
    }
}

/// Returns only host and port, because an endpoint's path and credentials may be secret.
pub(super) fn host(url: &Url) -> String {
    let port = url.port_or_known_default().map_or_else(String::new, |port| format!(":{port}"));
    format!("{}{port}", url.host_str().unwrap_or("?"))
}
