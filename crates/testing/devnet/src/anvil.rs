//! The L1 of a local cluster: anvil, with its state in a file.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::signers::local::PrivateKeySigner;
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_util::clock::now_ms;
use eyre::{Result, bail};
use serde_json::{Value, json};

use crate::{
    process::{Launch, OnOrphan, Process},
    tools,
};

/// Chain id of the L1, unless another is asked for: the one that tools expect of anvil.
///
/// `cast call`, `cast run` and `forge script` ask a chain with this id for `anvil_nodeInfo`. anvil
/// 1.7.1 takes two locks for that in the opposite order of its miner, and never responds again if a
/// block is stored at that moment.
pub const L1_CHAIN_ID: u64 = 31337;
/// The first account of anvil's public test mnemonic: owner and bank of a local cluster. Worth
/// nothing anywhere else.
pub const BANK_KEY: &str = "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";

/// The fewest blocks after which anvil calls one final, and the usual number here.
pub const L1_FINAL_AFTER: u16 = 2;
const STATE_FILE: &str = "anvil-state.json";
const START_LIMIT: Duration = Duration::from_secs(30);
const STOP_GRACE: Duration = Duration::from_secs(20);

/// Parses [`BANK_KEY`].
pub(crate) fn bank_key() -> Result<PrivateKeySigner> {
    Ok(BANK_KEY.parse()?)
}

/// An L1: stopped, running or frozen.
#[derive(Debug)]
pub struct Anvil {
    dir: PathBuf,
    port: u16,
    chain_id: u64,
    block_time_secs: u64,
    /// Blocks that are not final: two epochs.
    final_after: u16,
    /// How far the clock of a new chain is behind this machine's.
    behind: Duration,
    /// Whether its state goes into a file, from which it can be continued.
    is_kept: bool,
    on_orphan: OnOrphan,
    process: Option<Process>,
}

impl Anvil {
    /// A chain with its state in `dir`, not started yet.
    #[must_use]
    pub fn new(dir: &Path, port: u16, block_time_secs: u64, on_orphan: OnOrphan) -> Self {
        Self {
            dir: dir.to_path_buf(),
            port,
            chain_id: L1_CHAIN_ID,
            block_time_secs,
            final_after: L1_FINAL_AFTER,
            behind: Duration::ZERO,
            is_kept: true,
            on_orphan,
            process: None,
        }
    }

    /// Sets the chain id. A chain that is continued must get the one that it had.
    #[must_use]
    pub const fn chain_id(mut self, chain_id: u64) -> Self {
        self.chain_id = chain_id;
        self
    }

    /// Has a block become final after so many others, rounded up to an even number.
    #[must_use]
    pub const fn final_after(mut self, blocks: u16) -> Self {
        self.final_after = blocks.next_multiple_of(2);
        self
    }

    /// Sets the clock of a new chain back by whole seconds, so that what happens on it is old at
    /// once. A chain that is continued has the machine's clock.
    #[must_use]
    pub const fn behind(mut self, behind: Duration) -> Self {
        self.behind = behind;
        self
    }

    /// Whether it writes all that it has every five seconds.
    #[must_use]
    pub const fn kept(mut self, is_kept: bool) -> Self {
        self.is_kept = is_kept;
        self
    }

    /// JSON-RPC endpoint.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Whether a state file of an earlier run exists.
    #[must_use]
    pub fn has_state(&self) -> bool {
        self.dir.join(STATE_FILE).exists()
    }

    /// Removes the state of an earlier run.
    ///
    /// # Errors
    /// When the file cannot be removed.
    pub fn forget_state(&self) -> Result<()> {
        match std::fs::remove_file(self.dir.join(STATE_FILE)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// The running process.
    pub fn process(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    /// Starts the chain, or continues it from its state file, and waits until it responds.
    ///
    /// # Errors
    /// When anvil is missing, ends at once or does not respond.
    pub async fn start(&mut self) -> Result<()> {
        std::fs::create_dir_all(&self.dir)?;
        let continues = self.has_state();
        let mut args = [
            "--host".into(),
            "127.0.0.1".into(),
            "--port".into(),
            self.port.to_string(),
            "--chain-id".into(),
            self.chain_id.to_string(),
            "--block-time".into(),
            self.block_time_secs.to_string(),
            "--slots-in-an-epoch".into(),
            (self.final_after / 2).to_string(),
            "--order".into(),
            "fifo".into(),
            "--cache-path".into(),
            "anvil-cache".into(),
            "--quiet".into(),
        ]
        .map(|arg: String| OsString::from(arg))
        .to_vec();
        if self.is_kept {
            args.extend(["--state", STATE_FILE, "--state-interval", "5"].map(OsString::from));
        }
        if !continues && !self.behind.is_zero() {
            let seconds = (now_ms() / 1_000).saturating_sub(self.behind.as_secs());
            args.extend(["--timestamp".into(), seconds.to_string().into()]);
        }
        let mut process = Process::spawn(&Launch {
            name: "anvil".into(),
            program: tools::foundry_binary("anvil")?,
            args,
            dir: self.dir.clone(),
            env: Vec::new(),
            log: self.dir.join("anvil.log"),
            on_orphan: self.on_orphan,
        })?;
        let rpc = Rpc::new(self.url(), Duration::from_secs(2))?;
        let answered = wait_until("anvil responds", START_LIMIT, async || {
            if let Some(status) = process.try_wait() {
                bail!("anvil ended with {status}:\n{}", process.log_tail(10));
            }
            Ok(rpc.height().await.ok())
        })
        .await;
        answered?;
        if continues {
            // anvil keeps only the state of its last block. Blocks of this run take the place of
            // the final ones, whose state the nodes read.
            self.mine_until_final().await?;
        }
        self.process = Some(process);
        Ok(())
    }

    /// Mines blocks at once until the first of them is final.
    pub(crate) async fn mine_until_final(&self) -> Result<()> {
        let blocks = u32::from(self.final_after) + 1;
        Rpc::new(self.url(), START_LIMIT)?.call::<Value>("anvil_mine", json!([blocks])).await?;
        Ok(())
    }

    /// Mines a block for every transaction as it comes, for set-up.
    ///
    /// # Errors
    /// When anvil does not respond.
    pub async fn mine_instantly(&self) -> Result<()> {
        mine_instantly(&self.url()).await
    }

    /// Goes back to one block per block time.
    ///
    /// # Errors
    /// When anvil does not respond.
    pub async fn mine_in_intervals(&self) -> Result<()> {
        mine_in_intervals(&self.url(), self.block_time_secs).await
    }

    /// Stops the chain; it writes its state first.
    ///
    /// # Errors
    /// When it does not stop.
    pub async fn stop(&mut self) -> Result<()> {
        if let Some(mut process) = self.process.take() {
            process.stop(STOP_GRACE).await?;
        }
        Ok(())
    }
}

/// Has anvil mine a block for every transaction as it comes, for set-up.
///
/// # Errors
/// When anvil does not respond.
pub(crate) async fn mine_instantly(url: &str) -> Result<()> {
    let rpc = Rpc::new(url, Duration::from_secs(5))?;
    rpc.call::<()>("evm_setIntervalMining", json!([0])).await?;
    rpc.call::<()>("evm_setAutomine", json!([true])).await?;
    Ok(())
}

/// Has anvil mine a block every so many seconds.
///
/// # Errors
/// When anvil does not respond.
pub(crate) async fn mine_in_intervals(url: &str, seconds: u64) -> Result<()> {
    let rpc = Rpc::new(url, Duration::from_secs(5))?;
    rpc.call::<()>("evm_setAutomine", json!([false])).await?;
    rpc.call::<()>("evm_setIntervalMining", json!([seconds])).await?;
    Ok(())
}
