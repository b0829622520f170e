//! Checks a node's configuration, keys, ports, contracts, bridge, clock, disk and data, and reports
//! why the node is not ready or failed.

mod bridge;
mod chain;
mod clock;
mod data;
mod fees;
mod files;
mod finding;
mod forks;
mod l1_endpoints;
mod machine;
mod members;
mod network;
mod readiness;
mod settings;
mod signer;

use std::{path::Path, time::Duration};

use alloy::primitives::U256;
use ande_config::{ConfigError, NodeConfig, Overrides};
use ande_membership::MembershipError;

pub use self::finding::{Findings, Severity};
use self::{finding::whole, members::members};
use crate::{config::present_with_members, nodes::direct_client};

/// The limits of the checks.
#[derive(Debug)]
pub struct Doctor {
    /// Minimum free disk space for the data directory, in MiB.
    pub min_free: u64,
    /// Minimum L1 balance of the batch poster, in wei.
    pub min_balance: U256,
    /// Timeout for each request.
    pub timeout: Duration,
}

impl Doctor {
    /// Checks the node with this configuration file. The most severe findings come first.
    pub async fn run(&self, file: &Path) -> Findings {
        let mut findings = Findings::default();
        if let Some(config) = load(file, &mut findings) {
            if let Err(
                error @ (MembershipError::Fallback(_)
                | MembershipError::NoFallback(_)
                | MembershipError::FallbackRefused { .. }),
            ) = ande_membership::check_fallback(&config).await
            {
                findings.fault(
                    "config-value",
                    whole(&error),
                    "correct or remove the fallback's [[cluster]] section",
                );
            }
            let now = present_with_members(config.clone()).await;
            self.examine(&config, now.as_ref().unwrap_or(&config), &mut findings).await;
        }
        findings.0.sort_by_key(|finding| finding.severity);
        findings
    }

    /// `configured` has all phases of the chain, and `config` is the phase of the next block.
    async fn examine(&self, configured: &NodeConfig, config: &NodeConfig, findings: &mut Findings) {
        let keys = files::keys(config, findings);
        let genesis = files::genesis(config, findings);
        if let Some(genesis) = genesis {
            data::stored_chain(config, genesis, findings).await;
        }
        // Use a proxy only for the endpoints for which the node uses one.
        let client_for =
            |urls| ande_net::http_client::within(urls, self.timeout).build().unwrap_or_default();
        let direct = direct_client(self.timeout).unwrap_or_default();
        let status = network::running(&direct, config, &keys).await;
        let running = status.is_some();
        signer::check(config, findings).await;
        if let Some(status) = &status {
            forks::forks(status, findings);
            fees::fund(&direct, config, findings).await;
            readiness::readiness(status, findings);
        } else {
            data::silent_node(config, findings);
        }
        files::guard(configured, &keys, running, findings);
        if let Err(error) = ande_preflight::check_libraries(config).await {
            findings.fault(
                "libraries",
                whole(&error),
                "install a binary with the bundled libraries",
            );
        }
        machine::disk(config, self.min_free, findings);
        machine::open_files(config, findings);
        network::listeners(config, running, findings).await;
        network::advertised(config, findings).await;
        network::services(&direct, config, findings).await;
        network::beacons(&client_for(&config.beacon_urls), config, findings).await;
        if !config.settles() {
            self.compare_settings(config, &keys, findings).await;
            return members(&direct, config, &keys, findings).await;
        }
        if let Some(genesis) = genesis
            && chain::settlement(&client_for(&config.l1.rpc_urls), config, genesis, findings).await
        {
            chain::validator(&direct, config, &keys, running, findings).await;
            self.compare_settings(config, &keys, findings).await;
            signer::funds(config, findings).await;
            chain::poster(config, &keys, self.min_balance, findings).await;
            l1_endpoints::check(config, keys.poster, findings).await;
            bridge::check(&direct, config, keys.attester, findings).await;
        }
    }

    async fn compare_settings(
        &self,
        config: &NodeConfig,
        keys: &files::Identities,
        findings: &mut Findings,
    ) {
        if let Some(signer) = keys.validator {
            settings::check(config, signer, self.timeout, findings).await;
        }
    }
}

fn load(file: &Path, findings: &mut Findings) -> Option<NodeConfig> {
    let name = file.display();
    match ande_config::load(file, &Overrides::default()) {
        Ok(config) => {
            for remark in ande_preflight::remarks(&config) {
                findings.warning(
                    "config-doubtful",
                    remark,
                    "correct the setting, unless it is intended",
                );
            }
            return Some(config);
        }
        Err(error @ (ConfigError::Missing(_) | ConfigError::Read { .. })) => findings.fault(
            "config-missing",
            whole(&error),
            "pass the file with --config, or generate one with `ande init`",
        ),
        Err(ConfigError::Parse(error)) => findings.fault(
            "config-unreadable",
            error,
            format!(
                "correct {name} or the environment variable: unknown keys and wrong types are \
                 rejected"
            ),
        ),
        Err(ConfigError::Problems(problems)) => {
            for problem in problems.0 {
                findings.fault("config-value", problem, format!("correct the value in {name}"));
            }
        }
    }
    None
}
