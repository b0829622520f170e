//! Groups IP addresses for per-client limits.

use std::net::{IpAddr, Ipv6Addr};

/// Returns the key under which an address is rate limited.
///
/// An IPv4 address is its own key, also when a dual-stack listener reports it as IPv4-mapped. An
/// IPv6 address maps to its /64 network, which one party usually controls as a whole.
#[must_use]
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}
