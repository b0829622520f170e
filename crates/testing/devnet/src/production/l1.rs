//! The rehearsal's L1: anvil with Sepolia's chain ID, a base fee of 1 gwei and the rehearsal's clock.
//!
//! This process mines the blocks. anvil's own miner would let the base fee fall to almost zero, and
//! would return to the machine's clock after a restart.

use std::time::Duration;

use alloy::primitives::{Address, U256};
use ande_client::{amount::wei, rpc::Rpc, wait::wait_until};
use eyre::{Result, ensure};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::{
    clock::Clock,
    layout::{L1_CHAIN_ID, L1_DIR, Layout, TIMEOUT},
};
use crate::{L1_FINAL_AFTER, Launch, OnOrphan, Process, tools::foundry_binary};

const BLOCK_TIME: Duration = Duration::from_secs(1);
const BASE_FEE: u64 = 1_000_000_000;
const FUNDED_ETHER: u64 = 100;

/// A running anvil. Until [`Self::start_mining`], each transaction gets a block at once.
pub(super) struct L1 {
    pub(super) process: Process,
    rpc: Rpc,
    clock: Clock,
    miner: Option<JoinHandle<()>>,
}

impl L1 {
    /// Starts a new chain, or continues the one in the state file.
    pub(super) fn spawn(layout: &Layout, clock: &Clock) -> Result<Self> {
        let dir = layout.dir.join(L1_DIR);
        let args = format!(
            "--host 127.0.0.1 --port {} --chain-id {L1_CHAIN_ID} --slots-in-an-epoch {} --order fifo \
             --cache-path cache --state state.json --state-interval 5 --quiet",
            layout.l1_port,
            L1_FINAL_AFTER / 2
        );
        let process = Process::spawn(&Launch {
            name: "anvil".into(),
            program: foundry_binary("anvil")?,
            args: args.split(' ').map(Into::into).collect(),
            log: dir.join("anvil.log"),
            dir,
            env: Vec::new(),
            on_orphan: OnOrphan::Terminate,
        })?;
        let rpc = Rpc::new(&layout.l1_rpc, TIMEOUT)?;
        Ok(Self { process, rpc, clock: clock.clone(), miner: None })
    }

    pub(super) async fn wait_for_rpc(&mut self) -> Result<()> {
        wait_until("anvil responds", TIMEOUT, async || {
            ensure!(self.process.is_running(), "anvil exited:\n{}", self.process.log_tail(10));
            Ok(self.rpc.height().await.ok().map(drop))
        })
        .await
    }

    pub(super) async fn fund(&self, account: Address) -> Result<()> {
        self.rpc.call::<Value>("anvil_setBalance", json!([account, wei(FUNDED_ETHER)])).await?;
        Ok(())
    }

    /// Mines blocks until the first of them is final. After a restart, anvil has no state of older
    /// blocks, and nodes read the state of the final block.
    pub(super) async fn finalize(&self) -> Result<()> {
        for _ in 0..=L1_FINAL_AFTER {
            mine(&self.rpc, &self.clock).await?;
        }
        Ok(())
    }

    /// Mines one block each second from now on.
    pub(super) async fn start_mining(&mut self) -> Result<()> {
        self.rpc.call::<Value>("evm_setAutomine", json!([false])).await?;
        self.finalize().await?;
        let (rpc, clock) = (self.rpc.clone(), self.clock.clone());
        self.miner = Some(tokio::spawn(async move {
            loop {
                tokio::time::sleep(BLOCK_TIME).await;
                if let Err(error) = mine(&rpc, &clock).await {
                    ande_client::text::note(&format!("cannot mine an L1 block: {error:#}"));
                }
            }
        }));
        Ok(())
    }

    /// Stops anvil, which saves its state first.
    pub(super) async fn stop(&mut self) -> Result<()> {
        self.miner.iter().for_each(JoinHandle::abort);
        self.process.stop(TIMEOUT).await.map(drop)
    }
}

async fn mine(rpc: &Rpc, clock: &Clock) -> Result<()> {
    rpc.call::<Value>("anvil_setNextBlockBaseFeePerGas", json!([U256::from(BASE_FEE)])).await?;
    rpc.call::<Value>("evm_mine", json!([clock.now()?])).await?;
    Ok(())
}
