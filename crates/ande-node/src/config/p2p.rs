//! `[p2p]`: the consensus network.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[p2p]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawP2p {
    /// Address the consensus network listens on.
    pub listen: String,
    /// `host:port` under which other nodes reach it; `listen` when absent.
    pub advertise: Option<String>,
}

impl Default for RawP2p {
    fn default() -> Self {
        Self { listen: "0.0.0.0:30303".into(), advertise: None }
    }
}

/// Where the consensus network finds this node.
#[derive(Clone, Debug)]
pub struct P2pConfig {
    /// Listener.
    pub listen: SocketAddr,
    /// `host:port` told to other nodes.
    pub advertise: String,
}

impl Checker {
    /// Followers have no consensus network, so nobody has to reach them there.
    pub(super) fn p2p(&mut self, raw: RawP2p, follows: bool) -> P2pConfig {
        let listen = self.listen("p2p.listen", &raw.listen);
        let advertise = raw.advertise.unwrap_or(raw.listen);
        if !follows && !is_host_port(&advertise) {
            self.problem(format!(
                "p2p.advertise = \"{advertise}\" is not host:port that other nodes can reach"
            ));
        }
        // Names are dialled over IPv4, and a listener of IPv6 takes nothing else.
        if !follows && listen.is_ipv6() != advertise.starts_with('[') {
            self.remarks.push(format!(
                "p2p.listen = \"{listen}\" and p2p.advertise = \"{advertise}\" are not of one IP version, and a name \
                 counts as IPv4: no node can connect, unless something between them translates"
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
    use crate::config::checker::checked;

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
