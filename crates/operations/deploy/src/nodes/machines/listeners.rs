//! Assigns listen addresses to the nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use ande_net::http_client::is_loopback;
use eyre::{ContextCompat as _, Result, ensure};
use url::Url;

use crate::nodes::ports::NodePorts;

/// Listen addresses of one node.
pub(super) struct Listeners {
    /// Host name or address at which the other nodes reach this one.
    pub(super) host: String,
    /// Address that it binds.
    pub(super) bind: &'static str,
    pub(super) rpc: u16,
    pub(super) ws: u16,
    pub(super) ops: u16,
    pub(super) p2p: u16,
}

/// Assigns ports to each node. A listener whose usual port is taken on its host gets the next free
/// port. The usual WebSocket port is the one after the endpoint's.
pub(super) fn listeners(endpoints: &[Url]) -> Result<Vec<Listeners>> {
    let mut taken = BTreeSet::new();
    let mut nodes = Vec::new();
    for endpoint in endpoints {
        ensure!(
            endpoint.scheme() == "http" && endpoint.path() == "/",
            "{endpoint}: a node serves http://HOST:PORT; put TLS in front of it later"
        );
        let host = endpoint.host_str().wrap_err_with(|| format!("{endpoint} has no host"))?;
        let machine = if host == "localhost" { "127.0.0.1" } else { host };
        let rpc = endpoint.port_or_known_default().unwrap_or(80);
        ensure!(
            taken.insert((machine, rpc)),
            "{endpoint}: port {rpc} of {host} would be used twice"
        );
        nodes.push((host, machine, rpc));
    }
    let mut on_machine: BTreeMap<&str, usize> = BTreeMap::new();
    let mut all = Vec::new();
    for (host, machine, rpc) in nodes {
        let before = on_machine.entry(machine).or_default();
        let usual = NodePorts::documented(u8::try_from(*before)?);
        *before += 1;
        let mut free = |first: u16, purpose: &str| {
            let port = (first..=u16::MAX).find(|port| taken.insert((machine, *port)));
            port.wrap_err_with(|| format!("{host} has no free port for {purpose} above {first}"))
        };
        let (ops, p2p) = (free(usual.ops, "metrics")?, free(usual.p2p, "consensus")?);
        let ws = free(rpc, "WebSocket")?;
        all.push(Listeners {
            host: host.to_owned(),
            bind: match (host.starts_with('['), is_loopback(host)) {
                (false, true) => "127.0.0.1",
                (false, false) => "0.0.0.0",
                (true, true) => "[::1]",
                (true, false) => "[::]",
            },
            rpc,
            ws,
            ops,
            p2p,
        });
    }
    Ok(all)
}
