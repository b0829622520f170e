//! Networks made by `ande devnet`.

use std::{path::Path, process::Stdio, time::Duration};

use ande_client::{
    rpc::{Hex, Rpc},
    wait::wait_until,
};
use ande_deploy::genesis::genesis_file;
use ande_devnet::{Ports, REACHABLE_GAS_LIMIT, cli_binary};
use ande_testkit::cast;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
    time::timeout,
};

/// Limit of what a busy machine does late.
pub(crate) const BUSY: Duration = Duration::from_secs(120);
/// Exceeds the limits that `ande devnet --production` sets itself, so that its error is shown.
pub(crate) const LAUNCH: Duration = Duration::from_secs(300);

/// A running `ande devnet`.
pub(crate) struct Devnet {
    process: Child,
    /// What it says of its nodes and of the settlement chain.
    pub(crate) manifest: Value,
}

impl Devnet {
    /// Starts a network in a directory and waits until it is up.
    pub(crate) async fn start(dir: &Path, args: &[&str]) -> Result<Self> {
        let mut process = command(dir, args)?.stdout(Stdio::piped()).spawn()?;
        let mut lines = BufReader::new(process.stdout.take().wrap_err("no output")?).lines();
        let mut text = String::new();
        loop {
            let line = timeout(LAUNCH, lines.next_line()).await??.wrap_err("it ended")?;
            text.push_str(&line);
            if let Ok(manifest) = serde_json::from_str(&text) {
                return Ok(Self { process, manifest });
            }
        }
    }

    /// JSON-RPC of every node.
    pub(crate) fn nodes(&self) -> Result<Vec<Rpc>> {
        let nodes = self.manifest["validators"].as_array().wrap_err("no nodes")?;
        nodes
            .iter()
            .map(|node| Rpc::new(node["rpc"].as_str().wrap_err("no endpoint")?, BUSY))
            .collect()
    }

    /// Returns the names of the warnings of `ande doctor` for the node in `dir`.
    pub(crate) async fn warnings(dir: &Path) -> Result<Vec<String>> {
        let mut doctor = Command::new(cli_binary()?);
        doctor
            .args(["doctor", "--json", "--timeout", "60s", "--config"])
            .arg(dir.join("node.toml"));
        let report: Value = serde_json::from_slice(&doctor.output().await?.stdout)?;
        let findings = report["findings"].as_array().wrap_err("no findings")?;
        let warnings = findings.iter().filter(|finding| finding["severity"] == "warning");
        Ok(warnings.filter_map(|finding| finding["check"].as_str()).map(str::to_owned).collect())
    }

    async fn check_l1_chain_id(&self, expected: &str, dir: &Path) -> Result<()> {
        let settlement = self.manifest["l1_rpc"].as_str().wrap_err("no settlement chain")?;
        let chain_id = cast(&["chain-id", "--rpc-url", settlement], dir).await?;
        ensure!(chain_id == expected, "the settlement chain is {chain_id}");
        Ok(())
    }

    /// Stops it in order.
    pub(crate) async fn stop(mut self) -> Result<()> {
        let pid = self.process.id().wrap_err("it ended")?.to_string();
        ensure!(Command::new("kill").args(["-s", "TERM", &pid]).status().await?.success());
        let status = timeout(BUSY, self.process.wait()).await??;
        ensure!(status.success(), "{status}");
        Ok(())
    }
}

fn command(dir: &Path, args: &[&str]) -> Result<Command> {
    let mut command = Command::new(cli_binary()?);
    command.args(["devnet", "--json", "--dir"]).arg(dir).args(args).kill_on_drop(true);
    Ok(command)
}

/// Added to the documented ports, so that none is in use.
fn offset() -> Result<u16> {
    (1..15)
        .map(|hundreds| hundreds * 100)
        .find(|offset| {
            Ports::documented_with_attesters(1, 1, *offset)
                .is_ok_and(|ports| ports.check_free().is_ok())
        })
        .wrap_err("no free ports")
}

#[tokio::test]
async fn a_network_of_one_command_runs_stops_and_goes_on() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let offset = offset()?.to_string();
    let args = ["--validators", "1", "--attesters", "1", "--block-time", "200ms"];
    let args = [&args[..], &["--port-offset", &offset]].concat();
    let (mut last, mut first_block) = (0, None);
    for _ in 0..2 {
        let network = Devnet::start(dir.path(), &args).await?;
        network.check_l1_chain_id("31337", dir.path()).await?;
        let node = network.nodes()?.remove(0);
        last = wait_until("blocks come", BUSY, async || {
            Ok(node.height().await.ok().filter(|height| *height > last))
        })
        .await?;
        let block = node.block(1_u64).await?.wrap_err("no block 1")?.hash;
        ensure!(*first_block.get_or_insert(block) == block, "another chain has begun");
        fees_are_on(&network, &node).await?;
        let attester = network.manifest["attesters"][0]["rpc"].as_str().wrap_err("no attester")?;
        let attester = Rpc::new(attester, BUSY)?;
        let follows = async || Ok(attester.height().await.ok().filter(|height| *height >= last));
        wait_until("the attester follows", BUSY, follows).await?;
        network.stop().await?;
        ensure!(node.height().await.is_err(), "its node still runs");
        ensure!(attester.height().await.is_err(), "its attester still runs");
    }
    let args = [&args[..], &["--l1-chain-id", "900"]].concat();
    let refused = command(dir.path(), &args)?.output();
    let refused = timeout(BUSY, refused).await??;
    let said = String::from_utf8([refused.stdout, refused.stderr].concat())?;
    ensure!(!refused.status.success() && said.contains("is 31337, asked for 900"), "{said}");
    let dir = tempfile::tempdir()?;
    // The health check must pay a tip above its usual gas price.
    let network = Devnet::start(dir.path(), &[&args[..], &["--fees", "5gwei"]].concat()).await?;
    network.check_l1_chain_id("900", dir.path()).await?;
    let tip: Hex = network.nodes()?[0].call("eth_maxPriorityFeePerGas", json!([])).await?;
    ensure!(tip.0 >= 5_000_000_000, "the suggested tip is {}", tip.0);
    missing_fund_is_reported(dir.path()).await?;
    attester_is_checked_and_restarted(&network, dir.path()).await?;
    network.stop().await
}

/// The fund collects tips, its surplus has a recipient, and batches do not wait to be paid for.
async fn fees_are_on(network: &Devnet, node: &Rpc) -> Result<()> {
    let block: Value = node.call("eth_getBlockByNumber", json!(["latest", false])).await?;
    ensure!(block["gasLimit"] == format!("{REACHABLE_GAS_LIMIT:#x}"), "{block}");
    let l1 = Rpc::new(network.manifest["l1_rpc"].as_str().wrap_err("no L1")?, BUSY)?;
    let (surplus, sponsor) = (&network.manifest["surplus"], &network.manifest["sponsor"]);
    for (chain, address) in [(node, &block["miner"]), (&l1, surplus), (&l1, sponsor)] {
        let code: String = chain.call("eth_getCode", json!([address, "latest"])).await?;
        ensure!(code != "0x", "{address} has no code");
    }
    let head = node.height().await?;
    wait_until("a quiet chain is posted", BUSY, async || {
        Ok(node.block("safe").await?.filter(|safe| safe.number.0 >= head).map(drop))
    })
    .await
}

/// `ande doctor` warns when a chain without the fund schedules fees.
async fn missing_fund_is_reported(dir: &Path) -> Result<()> {
    let is_reported = async || {
        eyre::Ok(Devnet::warnings(&dir.join("node-1")).await?.contains(&"fund-missing".into()))
    };
    ensure!(!is_reported().await?);
    let before = std::fs::read(genesis_file(dir))?;
    let mut genesis: Value = serde_json::from_slice(&before)?;
    genesis["config"]["fees"] = json!([{ "time": 9_000_000_000_u64 }]);
    std::fs::write(genesis_file(dir), genesis.to_string())?;
    ensure!(is_reported().await?);
    Ok(std::fs::write(genesis_file(dir), before)?)
}

/// `ande doctor` notices a dead attester, and the devnet restarts it.
async fn attester_is_checked_and_restarted(network: &Devnet, dir: &Path) -> Result<()> {
    let warnings = async || {
        let mut warnings = Devnet::warnings(&dir.join("attester-1")).await?;
        warnings.retain(|check| check.contains("attester") || check.contains("bridge"));
        // The devnet's committee has one member.
        warnings.retain(|check| check != "attesters-no-spares");
        eyre::Ok(warnings)
    };
    let pid = network.manifest["attesters"][0]["pid"].to_string();
    let devnet = network.process.id().wrap_err("it ended")?.to_string();
    // While the devnet is suspended, it does not restart the attester.
    for (signal, pid) in [("STOP", &devnet), ("KILL", &pid)] {
        ensure!(Command::new("kill").args(["-s", signal, pid]).status().await?.success());
    }
    let found = warnings().await;
    ensure!(Command::new("kill").args(["-s", "CONT", &devnet]).status().await?.success());
    ensure!(found.as_ref().is_ok_and(|found| *found == ["attesters-too-few"]), "{found:?}");
    wait_until("the attester responds again", BUSY, async || {
        Ok(warnings().await?.is_empty().then_some(()))
    })
    .await
}
