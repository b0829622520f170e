//! Collects the accounts of `network.toml`, and rejects those that must not have their role.

use std::ops::RangeInclusive;

use alloy::primitives::Address;

use super::{source::Source, spec::Spec, steps::Addresses};

/// The accounts that the file names, each with its key.
pub(super) struct Roles<'a> {
    source: &'a Source,
    accounts: Vec<(String, Address)>,
}

impl<'a> Roles<'a> {
    pub(super) const fn new(source: &'a Source) -> Self {
        Self { source, accounts: Vec::new() }
    }

    pub(super) fn list(
        &mut self,
        key: &str,
        list: &[String],
        count: RangeInclusive<usize>,
        what: &str,
    ) -> Vec<Address> {
        let list = self.source.list(key, list, count, what);
        list.iter().map(|(key, text)| self.read(key, text)).collect()
    }

    pub(super) fn read(&mut self, key: &str, text: &str) -> Address {
        let address = self.source.address(key, text);
        if !address.is_zero() {
            self.accounts.push((key.to_owned(), address));
        }
        address
    }

    /// Rejects accounts that must not have their role.
    pub(super) fn check(&self, spec: &Spec) {
        fn role(key: &str) -> &str {
            key.split('[').next().unwrap_or(key)
        }
        let planned = Addresses::new(spec);
        for (index, (key, address)) in self.accounts.iter().enumerate() {
            let reject = |text: &str| self.source.problem(key, text);
            let only_receives = role(key) == "stake_token.recipients";
            if *address == spec.deployer {
                reject("must not be the deployer, who keeps no role; name another account");
            }
            if [planned.core.token, planned.core.consensus].contains(address)
                || (*address == planned.core.timelock && !only_receives)
            {
                reject("must not be one of the network's own contracts; name another account");
            }
            for (other, _) in self.accounts[..index].iter().filter(|it| it.1 == *address) {
                if role(other) == role(key) {
                    reject(&format!("repeats {other}; list each account once"));
                } else if role(key) == "bridge.attesters"
                    && matches!(
                        role(other),
                        "validators.owners" | "owner.proposers" | "owner.guardian"
                    )
                {
                    reject(&format!("is also {other}; an attester must be an independent party"));
                }
            }
        }
    }
}
