//! Peer identities and network addresses.

use std::net::IpAddr;

use alloy_primitives::B256;
use ande_primitives::{NodeId, NodeKey};
use libp2p::identity::Keypair;
use malachitebft_sync::PeerId;

/// Identity multihash of a protobuf-encoded ed25519 public key, up to the 32 key bytes.
const PEER_ID_PREFIX: [u8; 6] = [0x00, 0x24, 0x08, 0x01, 0x12, 0x20];
/// Longest host name.
const MAX_HOST_BYTES: usize = 253;

/// A peer that cannot be dialled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// Not `host:port`.
    #[error("{0:?} is not of the form host:port")]
    Form(String),
    /// Not an IP address and not a host name.
    #[error("{0:?} is neither an IP address nor a host name")]
    Host(String),
    /// Bytes that no ed25519 key has.
    #[error("{0} is not an ed25519 public key")]
    NodeId(NodeId),
}

/// The transport's peer id of a node: a pure function of its public key.
pub(crate) fn peer_id(node: NodeId) -> Result<PeerId, AddressError> {
    let mut bytes = PEER_ID_PREFIX.to_vec();
    bytes.extend_from_slice(node.0.as_slice());
    PeerId::from_bytes(&bytes).map_err(|_| AddressError::NodeId(node))
}

/// The node behind a peer id, if it is of an ed25519 key.
pub(crate) fn node_id(peer: &PeerId) -> Option<NodeId> {
    let bytes = peer.to_bytes();
    let key: [u8; 32] = bytes.strip_prefix(&PEER_ID_PREFIX)?.try_into().ok()?;
    Some(NodeId(B256::from(key)))
}

/// The two parts of a peer's address.
pub(crate) fn host_and_port(address: &str) -> Result<(String, u16), AddressError> {
    let malformed = || AddressError::Form(address.to_owned());
    let (host, port) = address.rsplit_once(':').ok_or_else(malformed)?;
    let host = host.strip_circumfix('[', ']').unwrap_or(host);
    let port: u16 = port.parse().map_err(|_| malformed())?;
    if host.is_empty() || port == 0 {
        return Err(malformed());
    }
    if host.parse::<IpAddr>().is_err() && !is_host_name(host) {
        return Err(AddressError::Host(host.to_owned()));
    }
    Ok((host.to_owned(), port))
}

fn is_host_name(host: &str) -> bool {
    host.len() <= MAX_HOST_BYTES
        && host.split('.').all(|label| {
            !label.is_empty()
                && label
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
        })
}

/// The transport's key pair of a node key.
pub(crate) fn keypair(key: &NodeKey) -> Result<Keypair, AddressError> {
    let mut seed = *key.seed();
    // `ed25519_from_bytes` zeroes its input.
    Keypair::ed25519_from_bytes(&mut seed).map_err(|_| AddressError::NodeId(key.id()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peer_ids_are_those_of_the_transport() {
        let key = NodeKey::from_seed(&[3; 32]);
        let expected = keypair(&key).unwrap().public().to_peer_id();
        let got = peer_id(key.id()).unwrap();
        assert_eq!(got.to_bytes(), expected.to_bytes());
        assert_eq!(got.to_string(), expected.to_string());
        assert_eq!(node_id(&got), Some(key.id()));
    }

    #[test]
    fn an_address_has_a_name_or_a_number() {
        for (address, host, port) in [
            ("10.1.2.3:30303", "10.1.2.3", 30303),
            ("[::1]:1", "::1", 1),
            ("node-1.example:65535", "node-1.example", 65535),
            ("ande_node1:30303", "ande_node1", 30303),
        ] {
            assert_eq!(host_and_port(address), Ok((host.to_owned(), port)));
        }
    }

    #[test]
    fn wrong_addresses_are_refused() {
        for address in
            ["", "host", "host:", ":1", "host:0", "host:65536", "a b:1", "a/tcp/1:2", "..:1", "é:1"]
        {
            assert!(host_and_port(address).is_err(), "{address}");
        }
    }
}
