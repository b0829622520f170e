//! One node whose state has millions of accounts besides the contracts.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use alloy_primitives::U256;
use ande_devnet::Mode;
use eyre::{Result, ensure};
use serde_json::json;

use super::{
    chains::{Chains, settings},
    options::Subject,
    world::{World, balance_slot},
};
use crate::{
    large_state::{Contract, Size, account, fill},
    target::{Target, start_alone},
};

/// Returns how many of the accounts hold the token.
pub(super) const fn holders(accounts: u64) -> u64 {
    accounts / 10
}

/// The node, and a copy of its directory from before any load.
pub(super) struct LargeNode {
    target: Target,
    copy: PathBuf,
}

impl LargeNode {
    /// Writes the state, and adds the token's holders to the state of the bound.
    pub(super) async fn create(
        chains: &Chains<'_>,
        world: &mut World,
        accounts: u64,
        block_time: Duration,
    ) -> Result<Self> {
        let config = chains.config(Subject::Node, Mode::Single, block_time)?;
        let mut target = Target::healthy(config).await?;
        let address = world.contracts.token;
        let code = target.rpc()?.call("eth_getCode", json!([address, "latest"])).await?;
        let slots: Vec<U256> = (0..holders(accounts)).map(|it| balance_slot(account(it))).collect();
        for slot in &slots {
            world.chain.set_slot(address, *slot, U256::from(1));
        }
        let node = target.cluster_mut()?.node_mut(0)?;
        node.stop().await?;
        let size = Size { accounts, slots: 0, blocks: 0 };
        fill(&node.config_file(), size, Some(Contract { address, code, slots })).await?;
        let copy = node.dir().with_extension("copy");
        copy_directory(node.dir(), &copy)?;
        Ok(Self { target, copy })
    }

    /// Starts the node from the copy, so that it accepts the same transactions again.
    pub(super) async fn restart(&mut self, subject: Subject) -> Result<&Target> {
        let cluster = self.target.cluster_mut()?;
        let node = cluster.node_mut(0)?;
        node.stop().await?;
        fs::remove_dir_all(node.dir())?;
        copy_directory(&self.copy, node.dir())?;
        start_alone(cluster, settings(subject)).await?;
        cluster.wait_healthy(&|_| ()).await?;
        Ok(&self.target)
    }
}

/// Copies a directory and flushes the copy, so that no write to disk overlaps a measurement.
fn copy_directory(from: &Path, to: &Path) -> Result<()> {
    let is_copied = Command::new("cp").arg("-a").args([from, to]).status()?.success()
        && Command::new("sync").arg("--file-system").arg(to).status()?.success();
    ensure!(is_copied, "cannot copy {}; set TMPDIR to a disk with more space", from.display());
    Ok(())
}
