//! The fixed parameters of a testnet, stored in its directory.

use std::{path::Path, time::Duration};

use alloy::primitives::{Address, B256};
use ande_config::Mode;
use ande_deploy::{
    development::Addresses,
    fees::Fees,
    genesis::{Executor, L2_CHAIN_ID},
    nodes::node_config::{ChainConfig, Validators},
};
use ande_haproxy::{TESTNET_NODES, TESTNET_RPC};
use ande_primitives::NodeId;
use eyre::{Context as _, Result, bail};
use serde::{Deserialize, Serialize};

use crate::{
    anvil::{L1_CHAIN_ID, bank_key},
    files::write_json,
    names::node_name,
    staking::STAKE,
};

/// Directory of the files that other users must not read.
pub(super) const SECRETS_DIR: &str = "secrets";
pub(super) const FILE: &str = "testnet.json";
/// Time between L1 blocks in seconds; the compose file starts anvil with it.
pub const L1_BLOCK_TIME_SECS: u64 = 1;

/// Options of `ande init testnet`.
#[derive(Clone, Copy, Debug, Default)]
pub struct TestnetOptions {
    /// Time between blocks under load in milliseconds; 2000 unless given.
    pub block_time_ms: Option<u64>,
    /// Heights per window; 10 unless given.
    pub rotation: Option<u32>,
    /// Windows per epoch; 6 unless given.
    pub windows_per_epoch: Option<u32>,
    /// Fee policy; [`Fees::L1`] unless given.
    pub fees: Option<Fees>,
    /// Whether load balancer and monitoring know of a node without a vote.
    pub follower: bool,
}

/// The fixed parameters of a testnet, set when its directory is created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Testnet {
    /// Chain id of the L1.
    pub l1_chain_id: u64,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Hash of block 0.
    pub genesis_hash: B256,
    /// `AndeConsensus`: the address that it will get.
    pub consensus: Address,
    /// `AndeSequencerCoordinator`: the address that it will get.
    pub coordinator: Address,
    /// Time between blocks under load in milliseconds.
    pub block_time_ms: u64,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// The fee policy that the chain was created with, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<Fees>,
    /// Whole tokens that each validator stakes.
    pub stake: u64,
    /// The validators in the order of their containers.
    pub validators: Vec<TestnetValidator>,
    /// The bridge's attesters. A stored testnet may have none.
    #[serde(default)]
    pub attesters: Vec<TestnetAttester>,
}

/// One attester of a testnet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestnetAttester {
    /// Name of node and container.
    pub name: String,
    /// Endpoint that the committee lists.
    pub endpoint: String,
    /// Address of the attester key.
    pub address: Address,
}

/// One validator of a testnet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestnetValidator {
    /// Name of node and container.
    pub name: String,
    /// Endpoint that it registers.
    pub endpoint: String,
    /// Owner and signer.
    pub address: Address,
    /// Network identity.
    pub node_id: NodeId,
}

impl Testnet {
    /// The testnet of these keys; what is not asked for is as it was `before`, or the default.
    pub(super) fn new(
        options: TestnetOptions,
        before: Option<&Self>,
        genesis_hash: B256,
        validators: Vec<TestnetValidator>,
        attesters: Vec<TestnetAttester>,
    ) -> Result<Self> {
        let Addresses { consensus, coordinator, .. } = Addresses::new(bank_key()?.address());
        Ok(Self {
            l1_chain_id: L1_CHAIN_ID,
            l2_chain_id: L2_CHAIN_ID,
            genesis_hash,
            consensus,
            coordinator,
            block_time_ms: options
                .block_time_ms
                .or(before.map(|it| it.block_time_ms))
                .unwrap_or(2_000),
            rotation: options.rotation.or(before.map(|it| it.rotation)).unwrap_or(10),
            windows_per_epoch: options
                .windows_per_epoch
                .or(before.map(|it| it.windows_per_epoch))
                .unwrap_or(6),
            fees: match before {
                Some(before) => Fees::kept(before.fees, options.fees)?,
                None => Some(options.fees.unwrap_or(Fees::L1)),
            },
            stake: STAKE,
            validators,
            attesters,
        })
    }

    /// Blocks per epoch, and the time between two of them.
    pub(super) fn epochs(&self) -> (u64, Duration) {
        let blocks = u64::from(self.rotation) * u64::from(self.windows_per_epoch);
        (blocks, Duration::from_millis(self.block_time_ms))
    }

    /// Reads the testnet of a directory.
    ///
    /// # Errors
    /// A file that is there and cannot be read.
    pub fn load(dir: &Path) -> Result<Option<Self>> {
        let path = dir.join(FILE);
        if !path.exists() {
            return Ok(None);
        }
        let text = ande_util::text_file::read_text(&path)?;
        let testnet = serde_json::from_str(&text);
        testnet.map(Some).wrap_err_with(|| format!("{} is corrupt", path.display()))
    }

    pub(super) fn save(&self, dir: &Path) -> Result<()> {
        write_json(&dir.join(FILE), self)
    }

    /// Returns the chain settings for the nodes' configuration.
    pub(super) fn chain(&self) -> ChainConfig {
        ChainConfig {
            validators: Validators::Contract {
                mode: Mode::Contract,
                l1_url: "http://settlement:8545".to_owned(),
                l1_chain_id: self.l1_chain_id,
                consensus: self.consensus,
                coordinator: self.coordinator,
            },
            l2_chain_id: self.l2_chain_id,
            executor: Executor::Evm,
            fees: self.fees,
            block_time_ms: self.block_time_ms,
        }
    }

    /// A chain cannot change its rules once its contracts may be deployed.
    pub(super) fn check_unchanged(&self, before: &Self, dir: &Path) -> Result<()> {
        if self == before {
            return Ok(());
        }
        let mut differences = Vec::new();
        let mut compare = |what: &str, have: String, want: String| {
            if have != want {
                differences.push(format!("{what}: {have}, now {want}"));
            }
        };
        let text = |number: u32| number.to_string();
        compare(
            "block time",
            format!("{} ms", before.block_time_ms),
            format!("{} ms", self.block_time_ms),
        );
        compare("rotation", text(before.rotation), text(self.rotation));
        compare("windows per epoch", text(before.windows_per_epoch), text(self.windows_per_epoch));
        compare("genesis", before.genesis_hash.to_string(), self.genesis_hash.to_string());
        if differences.is_empty() {
            differences.push("the keys or contracts differ".to_owned());
        }
        bail!(
            "the testnet in {dir} was created with different settings ({}). Use the same options, \
             or remove its chain with `docker compose down -v` and choose another directory",
            differences.join("; "),
            dir = dir.display()
        )
    }
}

/// Names of the nodes.
pub(super) fn names() -> impl Iterator<Item = String> {
    (0..TESTNET_NODES).map(node_name)
}

/// Returns the endpoint that a node registers.
pub(super) fn endpoint(name: &str) -> String {
    format!("http://{name}:{TESTNET_RPC}")
}
