//! Validators with the settings of a new network, connected through the emulator.

use std::{path::Path, time::Duration};

use alloy::primitives::Address;
use ande_client::{rpc::Hex, wait::wait_until};
use ande_config::NetworkSettings;
use ande_deploy::{
    genesis::L2_CHAIN_ID,
    network::{DEFAULT_GAS_LIMIT, default_schedule},
};
use ande_devnet::{Cluster, ClusterConfig, Mode, Observation, SignedTransaction};
use eyre::{ContextCompat as _, Result};
use serde::Deserialize;
use serde_json::json;

use super::{TIMEOUT, emulator::Emulator, links::Links};
use crate::{
    options::Options,
    signed::{Work, sign_all},
    target::{self, DEFAULT_L1_PACE, Target},
};

/// The number of accounts that send. No account has two pending transactions at the measured rates.
const SENDERS: usize = 420;

/// A certified block.
pub(super) struct Certified {
    /// The index of the proposer's node.
    pub(super) proposer: usize,
    pub(super) timestamp_ms: u64,
    pub(super) bytes: u64,
}

pub(super) struct Network {
    pub(super) target: Target,
    pub(super) emulator: Emulator,
}

impl Network {
    /// Starts one validator for each end of the links, and waits until all are connected. `change` can
    /// depart from the settings of a new network.
    pub(super) async fn start(
        options: &Options,
        dir: &Path,
        emulator: &Emulator,
        links: Links,
        change: impl FnOnce(&mut ClusterConfig),
    ) -> Result<Self> {
        let block_time_ms = options.block_time_ms.unwrap_or(NetworkSettings::BLOCK_TIME_MS);
        let (rotation, windows_per_epoch) = default_schedule(block_time_ms.max(1));
        let usual =
            target::config(dir, Mode::Contract, links.validators(), options, &DEFAULT_L1_PACE)?;
        let mut config = ClusterConfig {
            block_time: Duration::from_millis(block_time_ms),
            rotation,
            windows_per_epoch,
            gas_limit: DEFAULT_GAS_LIMIT,
            ..target::with_fees(usual)?
        };
        config.nodes.propose_timeout = None;
        change(&mut config);
        let ports: Vec<_> = config.ports.nodes.iter().map(|it| vec![it.p2p, it.rpc]).collect();
        emulator.connect(links, &ports)?;
        let target = Target::Cluster(Box::new(Cluster::start(config, &|_| ()).await?));
        let mut network = Self { target, emulator: emulator.clone() };
        network.connected().await?;
        Ok(network)
    }

    /// Tells the emulator of new processes, and waits until every node has all its peers and the head.
    pub(super) async fn connected(&mut self) -> Result<()> {
        self.emulator.set_pids(self.target.pids());
        let (urls, http) = (self.target.ops_urls(), reqwest::Client::builder().no_proxy().build()?);
        let mut head = 1;
        for url in &urls {
            head = wait_until("all validators are connected", TIMEOUT, async || {
                self.target.cluster_mut()?.check_alive()?;
                let seen = Observation::fetch(&http, url).await.ok();
                let seen = seen.filter(|seen| seen.peers() + 1 == urls.len() as u64);
                Ok(seen.map(|seen| seen.height()).filter(|height| *height >= head))
            })
            .await?;
        }
        Ok(())
    }

    pub(super) async fn sign(&self, work: Work, count: usize) -> Result<Vec<SignedTransaction>> {
        let mut senders = self.target.senders(SENDERS.min(count)).await?;
        sign_all(&mut senders, L2_CHAIN_ID, work, count, 0)
    }

    /// Returns the height of the first node.
    pub(super) async fn height(&self) -> Result<u64> {
        Ok(self.target.rpc()?.height().await?)
    }

    /// Reads a block from the first node.
    pub(super) async fn block(&self, height: u64) -> Result<Certified> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Header {
            proposer: Address,
            timestamp_ms: u64,
        }
        #[derive(Deserialize)]
        struct Certificate {
            header: Header,
        }
        #[derive(Deserialize)]
        struct Block {
            size: Hex,
        }
        let (rpc, number) = (self.target.rpc()?, format!("{height:#x}"));
        let Certificate { header } = rpc.call("ande_getCertificate", json!([number])).await?;
        let Block { size } = rpc.call("eth_getBlockByNumber", json!([number, false])).await?;
        let mut nodes = self.target.cluster()?.nodes().iter();
        let proposer = nodes.position(|node| node.address() == header.proposer);
        let proposer = proposer.wrap_err("a block has an unknown proposer")?;
        Ok(Certified { proposer, timestamp_ms: header.timestamp_ms, bytes: size.0 })
    }
}
