//! Starts anvil and nodes with the contracts in their genesis.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use ande_deploy::genesis::{Executor, L2_CHAIN_ID, add_accounts, genesis_file, write_genesis};
use ande_devnet::{ClusterConfig, Mode};
use eyre::Result;
use serde_json::Value;

use super::{options::Subject, world::World};
use crate::{
    options::Options,
    target::{self, NODE_LIMITS, Target},
};

/// The time after which an idle chain makes a block. Only a later block completes a batch, so a
/// short heartbeat shortens the waits between measurements.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// Makes anvil as fast as it can be: it keeps no earlier states and does not look for `console.log`.
const FAST_ANVIL: [&str; 2] = ["--prune-history", "--disable-console-log"];

/// Starts one chain at a time, always from the same genesis.
pub(super) struct Chains<'a> {
    options: &'a Options,
    accounts: Value,
    /// The directory of the running chain.
    dir: PathBuf,
}

impl<'a> Chains<'a> {
    pub(super) fn new(options: &'a Options, world: &World, dir: &Path) -> Result<Self> {
        Ok(Self { options, accounts: world.allocation()?, dir: dir.join("chain") })
    }

    pub(super) async fn anvil(&self) -> Result<Target> {
        fs::create_dir_all(&self.dir)?;
        write_genesis(&self.dir, Executor::Evm, L2_CHAIN_ID)?;
        add_accounts(&self.dir, &self.accounts)?;
        let block_time = Duration::from_millis(self.options.contracts.anvil_block_time_ms);
        Target::anvil(&self.dir, &genesis_file(&self.dir), block_time, &FAST_ANVIL).await
    }

    /// Starts the nodes of a subject, with an L1.
    pub(super) async fn nodes(&self, subject: Subject, block_time: Duration) -> Result<Target> {
        let config = self.config(subject, Mode::Contract, block_time)?;
        let has_fees = self.options.contracts.fees;
        Target::healthy(if has_fees { target::with_fees(config)? } else { config }).await
    }

    pub(super) fn config(
        &self,
        subject: Subject,
        mode: Mode,
        block_time: Duration,
    ) -> Result<ClusterConfig> {
        let count = if subject == Subject::Validators { self.options.validators } else { 1 };
        // With the nodes' default, the size of a block would limit every load. --max-blobs overrides this.
        let max_blobs = ande_batch_codec::MAX_BLOBS.to_string();
        let largest_blocks = [("ANDE_BATCHER__MAX_BLOBS", max_blobs.as_str())];
        let env = [&NODE_LIMITS[..], &largest_blocks, settings(subject)].concat();
        let mut usual = target::config(&self.dir, mode, count, self.options, &env)?;
        usual.nodes.heartbeat = HEARTBEAT.max(block_time);
        let (gas_limit, accounts) = (self.options.contracts.gas_limit, Some(self.accounts.clone()));
        Ok(ClusterConfig { block_time, gas_limit, accounts, ..usual })
    }

    /// Stops the running chain and deletes its files.
    pub(super) async fn remove(&self, target: Target) -> Result<()> {
        target.stop().await?;
        Ok(fs::remove_dir_all(&self.dir)?)
    }
}

/// Returns the environment variables in which a subject's nodes differ from the default.
pub(super) fn settings(subject: Subject) -> &'static [(&'static str, &'static str)] {
    if subject == Subject::NodeNoIndex { &[("ANDE_EVM__INDEX", "false")] } else { &[] }
}
