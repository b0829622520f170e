//! `[l1]`: the settlement chain (L1).

use ande_l1::{FeePolicy, Finality, L1Config, MIN_BLOB_FEE};
use ande_primitives::{Era, Height, Term};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{checker::Checker, cluster::ClusterConfig};

/// `[l1]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawL1 {
    /// L1 JSON-RPC endpoints, preferably from different providers. The node accepts contract state
    /// and finality only if more than half of the endpoints agree. For other reads it uses the
    /// first endpoint that works.
    pub rpc_urls: Vec<String>,
    /// Chain ID of L1. Every endpoint must report this ID.
    pub chain_id: Option<u64>,
    /// Address of the `AndeConsensus` contract.
    pub consensus: Option<String>,
    /// Address of the chain's original `AndeSequencerCoordinator` contract. Do not change it when
    /// the coordinator is replaced: the node finds the successors itself.
    pub coordinator: Option<String>,
    /// Block height from which the contract defines the validator set. Set it when you add L1
    /// settlement to a running chain, whose earlier blocks come from `[[cluster]]`.
    pub first_height: Option<u64>,
    /// Which L1 block the node treats as final.
    pub finality: Finality,
    /// Minimum interval between two polls of L1, in milliseconds.
    pub poll_interval_ms: u64,
    /// Interval between polls of L1 while the node is not waiting for a batch, a forced transaction
    /// or a validator set, in milliseconds.
    pub idle_interval_ms: u64,
    /// Timeout for one L1 request, in milliseconds. Large uploads and blob downloads get more time.
    pub timeout_ms: u64,
    /// Minimum priority fee of the node's L1 transactions, in wei per gas. The node pays the
    /// typical priority fee of recent blocks if that is higher.
    #[serde(deserialize_with = "ande_util::amount::in_wei")]
    pub min_tip_wei: u64,
    /// Fee cap of the node's L1 transactions, in wei per gas. A transaction offers twice the base
    /// fee plus the priority fee, and more when it is replaced. While base fee and priority fee
    /// together exceed the cap, the node posts nothing.
    #[serde(deserialize_with = "ande_util::amount::in_wei")]
    pub max_fee_wei: u64,
    /// Blob fee cap of the node's L1 transactions, in wei per blob gas. The first offer is at least
    /// 1 gwei. It doubles with each replacement, even if only the ordinary gas fee was too low.
    #[serde(deserialize_with = "ande_util::amount::in_wei")]
    pub max_blob_fee_wei: u64,
    /// Beacon node or blob archive URLs from which the node downloads the blobs of batches, tried in order. If the
    /// list is empty, the node requests blobs from `rpc_urls`, which works only on development
    /// chains.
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
    /// Returns whether the section sets any key that identifies an L1 or its contracts.
    pub(super) const fn is_given(&self) -> bool {
        !self.rpc_urls.is_empty()
            || self.chain_id.is_some()
            || self.consensus.is_some()
            || self.coordinator.is_some()
            || self.first_height.is_some()
    }
}

/// L1 contracts that define the validator set from a later height on.
#[derive(Clone, Debug)]
pub struct LaterContract {
    /// The first height whose validator set comes from the contract.
    pub first: Height,
    /// The L1 settings that apply from that height on.
    pub l1: L1Config,
    /// The era and term in which the contracts start, once the node has read them from L1.
    pub beginning: Option<(Era, Term)>,
}

/// Returns `l1` without endpoints, chain ID and addresses, for heights that a cluster produces.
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
    /// Splits off the clusters that follow the contract, starting with the fallback cluster, and
    /// returns them after the clusters that precede the contract. Returns nothing if there is no
    /// fallback.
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

    /// Returns the contract that takes over from `clusters`, and drops clusters that would start at
    /// or after its first height. The chain recorded those while this node did not know of the
    /// contract.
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

    /// Validates `[l1]`. Unless the chain `settles`, the chain ID and the addresses are zero.
    pub(super) fn l1(&mut self, raw: RawL1, settles: bool) -> L1Config {
        let rpc_urls = self.urls("l1.rpc_urls", &raw.rpc_urls);
        if rpc_urls.iter().enumerate().any(|(index, url)| rpc_urls[..index].contains(url)) {
            self.problem(
                "l1.rpc_urls lists an endpoint twice; each endpoint counts only once toward the \
                 majority"
                    .into(),
            );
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
            "the node could not send any L1 transaction",
        );
        if fees.max_blob_fee < MIN_BLOB_FEE {
            self.problem(format!(
                "l1.max_blob_fee_wei is below the node's minimum offer of {MIN_BLOB_FEE} wei, so \
                 the node could not post blobs"
            ));
        } else if fees.max_blob_fee < 16 * MIN_BLOB_FEE {
            self.remarks.push(
                "l1.max_blob_fee_wei is below 16 gwei: the node can replace a blob transaction at \
                 most three times, and the batch then waits until L1 fees fall"
                    .to_owned(),
            );
        }
        fees
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::checked;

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
        assert_eq!(
            fees("min_tip_wei = '1wei'\nmax_fee_wei = '0.5gwei'\nmax_blob_fee_wei = '3 gwei'"),
            Ok(FeePolicy { min_tip: 1, max_fee: 500_000_000, max_blob_fee: 3_000_000_000 })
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
        assert!(problems.contains("l1.rpc_urls lists an endpoint twice"), "{problems}");
    }
}
