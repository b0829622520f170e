//! The resources that each client address holds. An IPv6 /64 counts as one address, because a
//! single host usually has all of it.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Weak, atomic::AtomicUsize},
};

use axum::http::HeaderMap;
use ipnet::IpNet;
use parking_lot::Mutex;

/// The header to which a proxy appends the address of its client.
const FORWARDED_FOR: &str = "x-forwarded-for";

type Table = Mutex<HashMap<IpAddr, Weak<Usage>>>;

/// The addresses that hold something. An address is forgotten when its last [`Usage`] is dropped.
#[derive(Debug)]
pub(crate) struct Addresses {
    trusted_proxies: Vec<IpNet>,
    table: Arc<Table>,
}

/// The resources that one address holds.
#[derive(Debug)]
pub(crate) struct Usage {
    pub(crate) connections: AtomicUsize,
    pub(crate) request_bytes: AtomicUsize,
    pub(crate) response_bytes: AtomicUsize,
    pub(crate) address: IpAddr,
    table: Arc<Table>,
}

impl Addresses {
    pub(crate) fn new(trusted_proxies: Vec<IpNet>) -> Self {
        Self { trusted_proxies, table: Arc::default() }
    }

    /// The usage of an address; none for a trusted proxy, which has no limits.
    pub(crate) fn usage(&self, address: IpAddr) -> Option<Arc<Usage>> {
        // A dual-stack listener reports IPv4 clients as mapped IPv6 addresses.
        let address = address.to_canonical();
        let is_trusted = self.trusted_proxies.iter().any(|network| network.contains(&address));
        (!is_trusted).then(|| self.client_usage(address))
    }

    fn client_usage(&self, address: IpAddr) -> Arc<Usage> {
        let address = ande_util::clock::network_of(address);
        let mut table = self.table.lock();
        let entry = table.entry(address).or_default();
        entry.upgrade().unwrap_or_else(|| {
            let (connections, request_bytes, response_bytes) = Default::default();
            let table = self.table.clone();
            let usage =
                Arc::new(Usage { connections, request_bytes, response_bytes, address, table });
            *entry = Arc::downgrade(&usage);
            usage
        })
    }

    /// The usage of the client that a trusted proxy names: the last address in the header. The
    /// client may have written the earlier ones. The last address has limits even if it is in a
    /// trusted network, because a cloud load balancer gives all its clients such an address.
    pub(crate) fn forwarded_usage(&self, headers: &HeaderMap) -> Option<Arc<Usage>> {
        let value = headers.get_all(FORWARDED_FOR).iter().next_back()?;
        let entry = value.as_bytes().rsplit(|byte| *byte == b',').next()?;
        let address: IpAddr = str::from_utf8(entry).ok()?.trim().parse().ok()?;
        Some(self.client_usage(address.to_canonical()))
    }
}

impl Drop for Usage {
    fn drop(&mut self) {
        let mut table = self.table.lock();
        // The address may have come back since the last reference was dropped.
        if table.get(&self.address).is_some_and(|entry| entry.strong_count() == 0) {
            table.remove(&self.address);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> Addresses {
        Addresses::new(["10.0.0.0/8", "fc00::/7"].map(|it| it.parse().unwrap()).into())
    }

    #[test]
    fn an_ipv6_network_is_one_address_and_trusted_proxies_are_none() {
        let addresses = addresses();
        let usage = |address: &str| addresses.usage(address.parse().unwrap());
        let is_same = |one, other| Arc::ptr_eq(&usage(one).unwrap(), &usage(other).unwrap());
        assert!(is_same("2001:db8:0:1::1", "2001:db8:0:1:ffff::2"));
        assert!(!is_same("2001:db8:0:1::1", "2001:db8:0:2::1"));
        assert!(is_same("192.0.2.1", "::ffff:192.0.2.1"));
        assert!(!is_same("::ffff:192.0.2.1", "::ffff:192.0.2.2"));
        for proxy in ["10.1.1.1", "::ffff:10.1.1.1", "fd00::1"] {
            assert!(usage(proxy).is_none(), "{proxy}");
        }
        assert!(addresses.table.lock().is_empty(), "unused addresses are forgotten");
    }

    #[test]
    fn a_client_cannot_choose_its_forwarded_address() {
        let addresses = addresses();
        let client_of = |values: &[&'static str]| {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(FORWARDED_FOR, value.parse().unwrap());
            }
            addresses.forwarded_usage(&headers).map(|usage| usage.address.to_string())
        };
        for values in [
            &["192.0.2.7"][..],
            &["198.51.100.1, 192.0.2.7"],
            &["junk", "198.51.100.1", "192.0.2.7"],
        ] {
            assert_eq!(client_of(values).as_deref(), Some("192.0.2.7"), "{values:?}");
        }
        let behind_cloud_balancer = client_of(&["198.51.100.1", "10.0.0.2"]);
        assert_eq!(behind_cloud_balancer.as_deref(), Some("10.0.0.2"));
        assert_eq!(client_of(&[]), None);
        assert_eq!(client_of(&["198.51.100.1, unknown"]), None);
    }
}
