//! `signer.toml`.

use std::{net::SocketAddr, path::PathBuf};

use alloy_primitives::Address;
use ande_primitives::{Domain, NodeId};
use ande_util::secrets::{toml_error, without_keys};
use eyre::{Result, ensure, eyre};
use serde::{Deserialize, Serialize};

/// The default of `l1.daily_fee_limit_gwei`: 0.05 ether.
pub(crate) const DAILY_FEE_LIMIT_GWEI: u64 = 50_000_000;

/// The configuration. Relative paths start at the signer's directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    /// The IDs of the nodes that may connect.
    pub(crate) nodes: Vec<NodeId>,
    /// The `signer.listen` addresses of the nodes, as `HOST:PORT`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) dial: Vec<String>,
    /// The address at which nodes dial the signer.
    pub(crate) listen: Option<SocketAddr>,
    pub(crate) l2_chain_id: u64,
    /// The only account to which the key may send its refunds and its ether on the rollup.
    pub(crate) payout: Option<Address>,
    /// Absent for a chain without L1.
    pub(crate) l1: Option<L1>,
    /// The file with the password of `validator.key`, if that is a keystore.
    pub(crate) password_file: Option<PathBuf>,
    /// The token that holds the key instead of a file.
    pub(crate) pkcs11: Option<Pkcs11>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct L1 {
    pub(crate) chain_id: u64,
    /// The `AndeConsensus` contract.
    pub(crate) consensus: Address,
    /// The most that the key's transactions may cost in 24 hours, on both chains together.
    #[serde(default = "daily_fee_limit_gwei", deserialize_with = "ande_util::amount::in_gwei")]
    pub(crate) daily_fee_limit_gwei: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Pkcs11 {
    /// The vendor's shared library.
    pub(crate) module: PathBuf,
    /// The label of the token.
    pub(crate) token: String,
    /// The label of the private key and of its public key.
    pub(crate) key: String,
    pub(crate) pin_file: PathBuf,
}

const fn daily_fee_limit_gwei() -> u64 {
    DAILY_FEE_LIMIT_GWEI
}

impl Config {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let config: Self = toml::from_str(text).map_err(|error| eyre!(toml_error(&error)))?;
        config.check()?;
        Ok(config)
    }

    pub(crate) fn check(&self) -> Result<()> {
        ensure!(!self.nodes.is_empty(), "nodes is empty: add the ID of the validator's node");
        ensure!(
            self.listen.is_some() || !self.dial.is_empty(),
            "the signer cannot reach any node: set dial or listen"
        );
        for address in &self.dial {
            let shown = without_keys(address);
            ensure!(
                ande_signing::remote_signer::is_host_and_port(address),
                "dial: {shown:?} is not HOST:PORT"
            );
        }
        ensure!(self.payout != Some(Address::ZERO), "payout is the zero address: name an account");
        ensure!(
            self.password_file.is_none() || self.pkcs11.is_none(),
            "password_file is for a keystore, and cannot be used with [pkcs11]"
        );
        Ok(())
    }

    /// Returns the signing domains of the chain, each with the name of its slashing protection
    /// file. The first is that of the current phase, unless a cluster runs the chain for now.
    pub(crate) fn domains(&self) -> Vec<(Domain, String)> {
        let of_contract = self.l1.map(|l1| {
            (Domain::new(l1.chain_id, l1.consensus, self.l2_chain_id), l1.consensus.to_string())
        });
        let of_cluster = (Domain::new(0, Address::ZERO, self.l2_chain_id), "cluster".to_owned());
        of_contract.into_iter().chain([of_cluster]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mistakes_are_named() {
        let base = format!("nodes = [\"0x{}\"]\nl2_chain_id = 7\n", "11".repeat(32));
        assert!(Config::parse(&format!("{base}dial = [\"node-1:26659\"]")).is_ok());
        let token = "[pkcs11]\nmodule = \"m\"\ntoken = \"t\"\nkey = \"k\"\npin_file = \"p\"";
        for (rest, expected) in [
            (String::new(), "set dial or listen"),
            ("dial = [\"http://node-1\"]".into(), "is not HOST:PORT"),
            ("dail = []".into(), "unknown field `dail`"),
            (format!("dial = [\"a:1\"]\npassword_file = \"p\"\n{token}"), "with [pkcs11]"),
        ] {
            let error = Config::parse(&format!("{base}{rest}")).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
