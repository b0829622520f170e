//! Listeners, addresses, other services.

use std::{collections::BTreeMap, io::ErrorKind, net::IpAddr};

use ande_node::config::NodeConfig;
use tokio::net::{TcpListener, lookup_host};
use url::Url;

use super::{
    files::Identities,
    finding::{Findings, whole},
};
use crate::{
    config_file::local_url,
    nodes::{NodeStatus, ask_one},
};

/// What this node says of itself if it runs already: its ops listener answers with its key, or with none as a follower.
pub(super) async fn running(
    http: &reqwest::Client,
    config: &NodeConfig,
    keys: &Identities,
) -> Option<NodeStatus> {
    let answer = ask_one(http, &local_url(config.ops_listen)).await;
    // Whose key cannot be read here would else be told to stop its only node.
    let is_unknown = config.keys.validator.is_some() && keys.validator.is_none();
    answer.ok().filter(|status| is_unknown || keys.are_of(status))
}

/// Ports that are taken, doubled, or open to everybody.
pub(super) async fn listeners(config: &NodeConfig, running: bool, findings: &mut Findings) {
    // Only who votes takes part in the consensus network.
    let consensus = config.keys.validator.is_some().then_some(("p2p.listen", config.p2p.listen));
    let others = [
        ("rpc.listen", config.rpc.listen),
        ("rpc.ws_listen", config.rpc.ws_listen),
        ("ops.listen", config.ops_listen),
    ];
    let mut ports: BTreeMap<u16, &str> = BTreeMap::new();
    for (key, address) in consensus.into_iter().chain(others) {
        if address.port() != 0
            && let Some(other) = ports.insert(address.port(), key)
        {
            findings.fault(
                "port-twice",
                format!("{other} and {key} both use port {}", address.port()),
                "give each listener a port of its own",
            );
            continue;
        }
        if running {
            continue;
        }
        if let Err(error) = TcpListener::bind(address).await {
            let remedy = match error.kind() {
                ErrorKind::AddrInUse => "stop the process that uses it (`ss -ltnp`) or change it",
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
            format!("ops.listen = {}: metrics and admin methods for everybody", config.ops_listen),
            "listen on 127.0.0.1 or a private address, or close the port in the firewall",
        );
    }
}

/// Whether an address is of this machine or of a private network.
fn is_inside(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_loopback() || ip.is_private() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// The address that other nodes are told.
pub(super) async fn advertised(config: &NodeConfig, findings: &mut Findings) {
    if let Err(error) = lookup_host(&config.p2p.advertise).await {
        findings.fault(
            "advertise-unknown",
            format!("p2p.advertise = \"{}\" has no address: {error}", config.p2p.advertise),
            "write a host name that resolves, or the public address of this machine",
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
                "the execution client at {} does not answer: {}",
                host(&client.url),
                whole(&error.without_url())
            ),
            "start it, or correct execution_client.url: the port of its Engine API, not of its RPC",
        );
    } else if let Err(error) = ande_node::check_client(config).await {
        findings.fault(
            "execution-client",
            whole(&error),
            "give it the file of execution_client.jwt_secret, and let execution_client.url name its Engine API",
        );
    }
    if let Err(error) = ande_node::check_celestia(config).await {
        findings.fault(
            "celestia",
            format!("the Celestia node cannot be asked: {}", whole(&error)),
            "start it, or correct celestia.url and celestia.token; without it this validator \
             neither puts batches there nor signs those of others",
        );
    }
}

/// The nodes that have the blobs of the settlement chain.
pub(super) async fn beacons(http: &reqwest::Client, config: &NodeConfig, findings: &mut Findings) {
    for url in &config.beacon_urls {
        // Providers have their key in the path, or after it.
        let mut asked = url.clone();
        asked.set_path(&format!("{}/eth/v1/node/version", url.path().trim_end_matches('/')));
        let answer = http.get(asked).send().await.and_then(|it| it.error_for_status());
        if let Err(error) = answer {
            findings.fault(
                "beacon-node",
                format!(
                    "the beacon node at {} does not answer: {}",
                    host(url),
                    whole(&error.without_url())
                ),
                "correct l1.beacon_urls; without one the blobs of others cannot be read back",
            );
        }
    }
}

/// Host and port: paths and credentials of endpoints are secrets.
pub(super) fn host(url: &Url) -> String {
    let port = url.port_or_known_default().map_or_else(String::new, |port| format!(":{port}"));
    format!("{}{port}", url.host_str().unwrap_or("?"))
}
