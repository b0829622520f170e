//! Finds listen addresses that a node could not bind. The node may be running.

use std::{
    io::ErrorKind,
    net::{SocketAddr, TcpListener},
};

use ande_config::NodeConfig;
use ande_signing::remote_signer::Endpoint;

use crate::error::PreflightError;

/// Returns the node's listen addresses with their keys, except the one for a remote signer.
#[must_use]
pub fn listen_addresses(config: &NodeConfig) -> Vec<(&'static str, SocketAddr)> {
    // Only validators join the consensus network.
    let consensus = config.keys.validator.is_some().then_some(("p2p.listen", config.p2p.listen));
    let others = [
        ("rpc.listen", config.rpc.listen),
        ("rpc.ws_listen", config.rpc.ws_listen),
        ("ops.listen", config.ops_listen),
    ];
    consensus.into_iter().chain(others).collect()
}

/// Checks that no two listeners have the same port on the same address.
///
/// # Errors
/// [`PreflightError::SharedPort`].
pub fn check_ports(config: &NodeConfig) -> Result<(), PreflightError> {
    let mut all = listen_addresses(config);
    if let Some(Endpoint::Listen(address)) = config.keys.signer().map(|signer| &signer.endpoint) {
        all.push(("signer.listen", *address));
    }
    // The unspecified IPv6 address also covers IPv4.
    let covers = |one: SocketAddr, other: SocketAddr| {
        one.ip() == other.ip() || (one.ip().is_unspecified() && (one.is_ipv6() || other.is_ipv4()))
    };
    for (index, &(second, address)) in all.iter().enumerate().filter(|(_, it)| it.1.port() != 0) {
        for &(first, other) in all[..index].iter().filter(|it| it.1.port() == address.port()) {
            if covers(address, other) || covers(other, address) {
                return Err(PreflightError::SharedPort { first, second, port: address.port() });
            }
        }
    }
    Ok(())
}

/// Checks that this machine has the IP address of every listener.
///
/// # Errors
/// [`PreflightError::ForeignAddress`].
pub fn check_own_addresses(config: &NodeConfig) -> Result<(), PreflightError> {
    for (key, address) in listen_addresses(config) {
        let mut any_port = address;
        any_port.set_port(0);
        if TcpListener::bind(any_port).is_err_and(|it| it.kind() == ErrorKind::AddrNotAvailable) {
            return Err(PreflightError::ForeignAddress { key, address });
        }
    }
    Ok(())
}
