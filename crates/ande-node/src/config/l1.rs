//! `[l1]`: the settlement chain.

use ande_l1::{FeePolicy, Finality, L1Config, MIN_BLOB_FEE};
use ande_primitives::{Era, Height, Term};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{checker::Checker, cluster::ClusterConfig};

/// `[l1]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawL1 {
    /// JSON-RPC endpoints of different providers. The node believes what more than half of them say
    /// and asks the first that works for the rest.
    pub rpc_urls: Vec<String>,
    /// Chain id the endpoints must have.
    pub chain_id: Option<u64>,
    /// `AndeConsensus`.
    pub consensus: Option<String>,
    /// `AndeSequencerCoordinator`.
    /// It stays the chain's first one: the node finds those that replaced it.
    pub coordinator: Option<String>,
    /// First height whose validators the contract names, on a chain that `[[cluster]]` makes until then: that of
    /// contracts for a running chain.
    pub first_height: Option<u64>,
    /// Finality rule.
    pub finality: Finality,
    /// Shortest time between two looks at the settlement chain, milliseconds.
    pub poll_interval_ms: u64,
    /// Time between two looks while no batch, forced transaction or validator set is waited for,
    /// milliseconds.
    pub idle_interval_ms: u64,
    /// Longest wait for one answer, milliseconds.
    pub timeout_ms: u64,
    /// Smallest tip for transactions to the settlement chain, wei per gas. The node pays what was usual
    /// in the last blocks, and at least this.
    pub min_tip_wei: u64,
    /// Most that transactions to the settlement chain offer, wei per gas. They offer twice the base fee and the tip, and more when they
    /// are late. While base fee and tip are above this the node posts nothing.
    pub max_fee_wei: u64,
    /// The same as `max_fee_wei` for blob gas. The offer starts at a gwei or more, and doubles with each
    /// replacement, even when only the fee for gas was too low.
    pub max_blob_fee_wei: u64,
    /// Beacon nodes that blobs of batches are read from, tried in order; without any the endpoints
    /// themselves are asked, which only development chains answer.
    pub beacon_urls: Vec<String>,
}

impl Default for RawL1 {
    fn default() -> Self {
        let fees = FeePolicy::default();
        Self {
            rpc_urls: Vec::new(),
            chain_id: None,
            consensus: None,
            coordinator: None,
            first_height: None,
            finality: Finality::Finalized,
            poll_interval_ms: 2_000,
            idle_interval_ms: 30_000,
            timeout_ms: 5_000,
            min_tip_wei: fees.min_tip as u64,
            max_fee_wei: fees.max_fee as u64,
            max_blob_fee_wei: fees.max_blob_fee as u64,
            beacon_urls: Vec::new(),
        }
    }
}

impl RawL1 {
    /// Whether it names a settlement chain.
    pub(super) const fn is_given(&self) -> bool {
        !self.rpc_urls.is_empty()
            || self.chain_id.is_some()
            || self.consensus.is_some()
            || self.coordinator.is_some()
            || self.first_height.is_some()
    }
}

/// The settlement chain whose contract names the validators from a later height on.
#[derive(Clone, Debug)]
pub struct LaterContract {
    /// That height.
    pub first: Height,
    /// The settlement chain.
    pub l1: L1Config,
    /// What the contracts say of their beginning, once they were asked.
    pub(crate) beginning: Option<(Era, Term)>,
}

/// The settlement chain as long as others than the contract name the validators: none.
pub(super) fn without_contract(l1: &L1Config) -> L1Config {
    L1Config {
        rpc_urls: Vec::new(),
        chain_id: 0,
        consensus: Default::default(),
        coordinator: Default::default(),
        ..l1.clone()
    }
}

impl Checker {
    /// The clusters that make a chain again after the contract of `[l1]`, with all before them; none where none
    /// does. What is left are those before the contract.
    pub(super) fn after_contract(
        first_height: Option<u64>,
        clusters: &mut Vec<ClusterConfig>,
    ) -> Vec<ClusterConfig> {
        let begins = Height(first_height.unwrap_or(1));
        let is_after = |it: &ClusterConfig| it.fallback.is_some() && it.first > begins;
        let Some(fallback) = clusters.iter().position(is_after) else { return Vec::new() };
        let after = clusters.split_off(fallback);
        let before = clusters.iter().filter(|cluster| cluster.first < begins).cloned();
        before.chain(after).collect()
    }

    /// The contract that takes the chain over from these clusters. Those that would begin after it are left out:
    /// the chain wrote them when this node did not know of the contract.
    pub(super) fn later_contract(
        &mut self,
        first_height: Option<u64>,
        l1: &L1Config,
        clusters: &mut Vec<ClusterConfig>,
    ) -> Option<LaterContract> {
        let (first, beginning) = (Height(first_height?), clusters.first()?.first);
        if first <= beginning {
            self.problem(format!(
                "l1.first_height = {first} is not above that of the first [[cluster]]"
            ));
        }
        clusters.retain(|cluster| cluster.first < first.max(beginning.next()));
        Some(LaterContract { first, l1: l1.clone(), beginning: None })
    }

    /// The settlement chain. For a chain without one the names are zero and there are no endpoints.
    pub(super) fn l1(&mut self, raw: RawL1, settles: bool) -> L1Config {
        let rpc_urls = self.urls("l1.rpc_urls", &raw.rpc_urls);
        if rpc_urls.iter().enumerate().any(|(index, url)| rpc_urls[..index].contains(url)) {
            self.problem("l1.rpc_urls names an endpoint twice; each counts once".into());
        }
        if let Finality::Depth(depth) = raw.finality
            && depth > 10_000
        {
            self.problem(format!("l1.finality depth {depth} is above 10000"));
        }
        let mut config = L1Config {
            rpc_urls,
            chain_id: 0,
            consensus: Default::default(),
            coordinator: Default::default(),
            finality: raw.finality,
            poll_interval: self.millis("l1.poll_interval_ms", raw.poll_interval_ms, 50, 600_000),
            idle_interval: self.millis("l1.idle_interval_ms", raw.idle_interval_ms, 50, 600_000),
            timeout: self.millis("l1.timeout_ms", raw.timeout_ms, 100, 120_000),
            fees: self.fees(&raw),
        };
        if settles {
            if raw.rpc_urls.is_empty() {
                self.problem("l1.rpc_urls needs at least one endpoint".into());
            }
            config.chain_id = self.required("l1.chain_id", raw.chain_id);
            config.consensus = self.contract("l1.consensus", raw.consensus);
            config.coordinator = self.contract("l1.coordinator", raw.coordinator);
        }
        config
    }

    fn fees(&mut self, raw: &RawL1) -> FeePolicy {
        let fees = FeePolicy {
            min_tip: raw.min_tip_wei.into(),
            max_fee: raw.max_fee_wei.into(),
            max_blob_fee: raw.max_blob_fee_wei.into(),
        };
        self.not_above(
            ("l1.min_tip_wei", raw.min_tip_wei),
            ("l1.max_fee_wei", raw.max_fee_wei),
            "the node could send nothing",
        );
        if fees.max_blob_fee < MIN_BLOB_FEE {
            self.problem(format!(
                "l1.max_blob_fee_wei is below the {MIN_BLOB_FEE} wei that the node offers at least: it could post no blobs"
            ));
        } else if fees.max_blob_fee < 16 * MIN_BLOB_FEE {
            self.remarks.push(
                "l1.max_blob_fee_wei is below 16 gwei: a batch in blobs can be replaced at most three times, and then \
                 waits until gas is cheap again"
                    .to_owned(),
            );
        }
        fees
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::checker::checked;

    #[test]
    fn limits_of_fees_leave_room_for_a_transaction() {
        let fees = |text: &str| {
            checked(None, |checker| checker.l1(toml::from_str(text).unwrap(), false).fees)
        };
        assert_eq!(fees(""), Ok(FeePolicy::default()));
        assert_eq!(
            fees("min_tip_wei = 1\nmax_fee_wei = 2\nmax_blob_fee_wei = 3000000000"),
            Ok(FeePolicy { min_tip: 1, max_fee: 2, max_blob_fee: 3_000_000_000 })
        );
        // Meant as gwei.
        for key in ["max_fee_wei", "max_blob_fee_wei"] {
            let problems = fees(&format!("{key} = 500")).unwrap_err().to_string();
            assert!(problems.contains(key), "{problems}");
        }
    }

    #[test]
    fn an_endpoint_counts_once() {
        let text = "rpc_urls = [\"http://a:1/\", \"http://b:1\", \"http://a:1\"]";
        let check = |checker: &mut Checker| checker.l1(toml::from_str(text).unwrap(), true);
        let problems = checked(None, check).unwrap_err().to_string();
        assert!(problems.contains("l1.rpc_urls names an endpoint twice"), "{problems}");
    }
}
