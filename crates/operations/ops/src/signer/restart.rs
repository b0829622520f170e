//! Restarts a node between its turns, and waits until it votes again.

use std::time::{Duration, Instant};

use alloy::primitives::Address;
use ande_client::text::{note, printable};
use ande_config::NodeConfig;
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use serde::Deserialize;
use serde_json::json;

use crate::nodes::{NodeStatus, OpsEndpoint, Phase, ask_one};

/// Time before the node's next turn that a restart needs, apart from draining.
const RESTART_TIME: Duration = Duration::from_secs(5);
/// A chain without a block for this long is idle, so its next turn may never begin.
const IDLE_TIME: Duration = Duration::from_secs(5);
/// Timeout for a good moment, after which the node restarts anyway.
const TURN_TIMEOUT: Duration = Duration::from_secs(300);
/// Timeout for a node to stop, and for the next process to vote.
pub(super) const RESTART_TIMEOUT: Duration = Duration::from_secs(60);
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A node that responds on its ops endpoint.
pub(super) struct RunningNode {
    ops: OpsEndpoint,
    validator: Address,
    command: Option<Vec<String>>,
    /// The time that a restart takes.
    time: Duration,
}

#[derive(Deserialize)]
struct Turn {
    height: u64,
    proposer: Address,
}

impl RunningNode {
    /// Finds the node of `validator`, and checks that this command can restart it: with the
    /// shell command `restart_with`, or else through the ops endpoint.
    pub(super) async fn find(
        restart_with: Option<&str>,
        config: &NodeConfig,
        validator: Address,
    ) -> Result<Option<Self>> {
        let split = |line| shlex::split(line).filter(|words| !words.is_empty());
        let command = restart_with.map(split);
        let command =
            command.map(|words| words.wrap_err("--restart-with is no command")).transpose()?;
        let time = RESTART_TIME + if command.is_some() { config.drain } else { Duration::ZERO };
        let node = Self { ops: OpsEndpoint::from_config(config)?, validator, command, time };
        if node.status().await.is_none() {
            return Ok(None);
        }
        if node.command.is_none() {
            let allowed = node.ops.call::<serde_json::Value>("admin_nodeInfo", json!([])).await;
            allowed.wrap_err("cannot restart the node: pass --restart-with")?;
        }
        Ok(Some(node))
    }

    pub(super) async fn status(&self) -> Option<NodeStatus> {
        let status = ask_one(&self.ops.http, self.ops.url.as_str()).await.ok();
        status.filter(|status| status.node.signer == Some(self.validator))
    }

    /// Waits until the node's next turn is far away, or its last turn has just ended.
    pub(super) async fn wait_for_gap(&self) -> Result<()> {
        let status = self.status().await.filter(|status| status.consensus.rotation.is_some());
        let Some(status) = status else { return Ok(()) };
        let restart_blocks =
            (self.time.as_millis() as u64).div_ceil(status.chain.block_time_ms.max(1));
        note("waiting for a gap between this validator's turns");
        let (began, mut was_own_turn) = (Instant::now(), false);
        let mut last_block = (0, began);
        while began.elapsed() < TURN_TIMEOUT && last_block.1.elapsed() < IDLE_TIME {
            let params = json!([null, restart_blocks]);
            let turns: Vec<Turn> = self.ops.call("ande_getSchedule", params).await?;
            let own = turns.iter().position(|turn| turn.proposer == self.validator);
            if own.is_none() || (was_own_turn && own != Some(0)) {
                break;
            }
            was_own_turn = own == Some(0);
            if let Some(next) = turns.first().filter(|next| next.height != last_block.0) {
                last_block = (next.height, Instant::now());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    pub(super) async fn restart(&self) -> Result<()> {
        note("restarting the node");
        let Some([program, arguments @ ..]) = self.command.as_deref() else {
            return self.ops.call::<bool>("admin_restart", json!([])).await.map(drop);
        };
        let mut command = tokio::process::Command::new(program);
        let status = command.args(arguments).stdout(std::io::stderr()).status().await;
        let status = status.wrap_err_with(|| format!("cannot run {program}"))?;
        ensure!(status.success(), "{program} failed ({status})");
        Ok(())
    }

    /// Restarts a supervised node after its key file is deleted. systemd copies that file into the
    /// service's credentials at every start, where the node could read it until the next start.
    pub(super) async fn discard_key_copy(&self) -> Result<()> {
        if self.command.is_none() {
            return Ok(());
        }
        self.wait_for_gap().await?;
        let remedy = "the key has moved; restart the node to discard its copy of the key";
        self.restart().await.wrap_err(remedy)?;
        self.wait_until_voting(true).await
    }

    /// Waits until the node runs with or without a signer, and has started its engine.
    pub(super) async fn wait_until_voting(&self, has_signer: bool) -> Result<()> {
        let began = Instant::now();
        loop {
            let status = self.status().await;
            let signer = status.as_ref().and_then(|status| status.remote_signer.as_ref());
            let is_voting = |status: &NodeStatus| {
                signer.is_some() == has_signer
                    && signer.is_none_or(|signer| signer.error.is_none())
                    && status.consensus.phase != Phase::Starting
            };
            if status.as_ref().is_some_and(is_voting) {
                return Ok(());
            }
            if began.elapsed() > RESTART_TIMEOUT {
                let cause = signer.and_then(|signer| signer.error.as_deref());
                let cause = printable(cause.unwrap_or("run `ande doctor`"));
                bail!("the key has moved, but the node does not vote: {cause}");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
