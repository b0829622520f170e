//! `[p2p]`: the consensus network.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[p2p]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawP2p {
    /// Listen address of the consensus network.
    pub listen: String,
    /// Address at which other nodes reach this node's consensus port, as `host:port`. The default
    /// is the value of `listen`, so a validator that listens on `0.0.0.0` must set this key.
    pub advertise: Option<String>,
}

impl Default for RawP2p {
    fn default() -> Self {
        Self { listen: "0.0.0.0:30303".into(), advertise: None }
    }
}

/// The node's addresses on the consensus network.
#[derive(Clone, Debug)]
pub struct P2pConfig {
    /// Listener.
    pub listen: SocketAddr,
    /// The `host:port` that is announced to other nodes.
    pub advertise: String,
}

impl Checker {
    /// Validates `[p2p]`. A follower does not join the consensus network, so it need not be
    /// reachable.
    pub(super) fn p2p(&mut self, raw: RawP2p, follows: bool) -> P2pConfig {
        let listen = self.listen("p2p.listen", &raw.listen);
        let advertise = raw.advertise.unwrap_or(raw.listen);
        if !follows && !is_host_port(&advertise) {
            self.problem(format!(
                "p2p.advertise = \"{advertise}\" is not a host:port that other nodes can reach"
            ));
        }
        // Peers dial host names over IPv4, and an IPv6 listener accepts only IPv6.
        if !follows && listen.is_ipv6() != advertise.starts_with('[') {
            self.remarks.push(format!(
                "p2p.listen = \"{listen}\" and p2p.advertise = \"{advertise}\" use different IP \
                 versions (a host name counts as IPv4): peers cannot connect unless a proxy or NAT \
                 translates between them"
            ));
        }
        P2pConfig { listen, advertise }
    }
}

/// Whether text is `host:port` with a port above 0 and a host that can be dialled.
fn is_host_port(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let port_ok = port.parse::<u16>().is_ok_and(|port| port > 0);
    let dialable = !host.is_empty() && host != "0.0.0.0" && host != "[::]";
    let plain = host
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'[' | b']' | b':'));
    port_ok && dialable && plain
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::checked;

    #[test]
    fn a_listener_that_the_advertised_address_does_not_reach_is_remarked_on() {
        for (listen, advertise, remarks) in [
            ("0.0.0.0:1", "node.example:1", 0),
            ("[::]:1", "[2001:db8::1]:1", 0),
            ("0.0.0.0:1", "[2001:db8::1]:1", 1),
            ("[::]:1", "node.example:1", 1),
        ] {
            let raw = RawP2p { listen: listen.into(), advertise: Some(advertise.into()) };
            let said = checked(None, |checker| {
                checker.p2p(raw, false);
                checker.remarks.len()
            });
            assert_eq!(said.unwrap(), remarks, "{listen} {advertise}");
        }
    }
}
