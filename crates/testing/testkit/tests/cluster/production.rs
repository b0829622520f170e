//! `ande devnet --production`, used as `docs/chain-owners/rehearse.md` describes.

use std::{fs, path::Path};

use alloy::{
    primitives::{Address, U256},
    signers::local::PrivateKeySigner,
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_devnet::{Account, Ports, cli_binary, repository_root};
use ande_testkit::{WrongClock, json_in, run_program, run_program_within};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;
use tokio::time::timeout;

use crate::devnet::{BUSY, Devnet, LAUNCH};

const TIMELOCK_SECONDS: u64 = 48 * 3_600;

/// Runs `ande` beside the rehearsal's directory, and returns its result.
async fn ande(dir: &Path, line: &str) -> Result<Value> {
    let args: Vec<_> = line.split(' ').chain(["--json"]).collect();
    json_in(&run_program_within(LAUNCH, &cli_binary()?, &args, dir).await?)
}

/// Runs a command that must fail with these words.
async fn fails(dir: &Path, line: &str, words: &str) -> Result<()> {
    let result = ande(dir, line).await;
    let has_words = result.as_ref().is_err_and(|error| error.to_string().contains(words));
    ensure!(has_words, "`ande {line}` must fail with {words:?}: {result:?}");
    Ok(())
}

/// Returns a free port offset. The test of the ordinary devnet searches from the other end.
fn free_offset() -> Result<u16> {
    let is_free = |offset: &u16| {
        Ports::documented_with_attesters(4, 5, *offset)
            .is_ok_and(|ports| ports.check_free().is_ok())
    };
    (1..15).rev().map(|hundreds| hundreds * 100).find(is_free).wrap_err("no free ports")
}

/// Sends the user's ether on the rollup, and waits for a successful receipt.
async fn transfer(rehearsal: &Path, node: &Rpc) -> Result<()> {
    let key = ande_signing::keys::read_validator_key(&rehearsal.join("keys/user.key"))?;
    let key = PrivateKeySigner::from_signing_key(key.signing_key().clone());
    let user = Account::new(node.url(), key)?;
    timeout(BUSY, user.send_ether(Address::repeat_byte(0x11), U256::from(1))).await?
}

/// Waits until the latest block of a chain has at least this timestamp.
async fn reaches(chain: &Rpc, time: u64) -> Result<()> {
    wait_until(&format!("{} has the advanced time", chain.url()), BUSY, async || {
        Ok(chain.block("latest").await?.filter(|block| block.timestamp.0 >= time).map(drop))
    })
    .await
}

/// Returns the commands of the page about parameters, without `ande` and the network file.
fn parameter_commands(safe: &str) -> Result<[String; 2]> {
    let page = fs::read_to_string(repository_root().join("docs/chain-owners/parameters.md"))?;
    let lines = page.lines().filter_map(|line| line.trim().strip_prefix("ande "));
    let lines =
        lines.map(|line| line.replace(" --network network.json", "").replace("$SAFE", safe));
    lines.collect::<Vec<_>>().try_into().ok().wrap_err("the page has other commands")
}

async fn floor(node: &Rpc) -> Result<u64> {
    let fees: Value = node.call("ande_getFees", serde_json::json!([])).await?;
    Ok(serde_json::from_value::<U256>(fees["pricing"]["floor"].clone())?.to())
}

/// Waits until the validators have locked the documented change in, and lets its notice pass.
async fn activate_parameters(dir: &Path, show: &str, node: &Rpc) -> Result<()> {
    wait_until("the change is locked in", LAUNCH, async || {
        Ok(ande(dir, show).await?["locked_in"].get(0).map(drop))
    })
    .await?;
    ensure!(floor(node).await? < 20_000_000, "the change applies before its notice has passed");
    ande(dir, "devnet --production --advance 7d").await?;
    let has_changed = async || Ok((floor(node).await? >= 20_000_000).then_some(()));
    wait_until("the new minimum fee applies", BUSY, has_changed).await
}

#[tokio::test]
async fn an_owner_rehearses_a_launch_and_a_timelocked_change() -> Result<()> {
    let root = tempfile::tempdir()?;
    let (dir, rehearsal) = (root.path(), root.path().join("rehearsal"));
    let advance = "devnet --production --advance 48h";
    fails(dir, advance, "there is no rehearsal").await?;
    fails(dir, "devnet --production --validators 7", "cannot be used with").await?;

    fs::write(dir.join("notes.txt"), "the user's own")?;
    fails(dir, "devnet --production --dir .", "choose an empty --dir").await?;

    let offset = free_offset()?.to_string();
    let devnet = Devnet::start(&rehearsal, &["--production", "--port-offset", &offset]).await?;
    let l1 = devnet.manifest["l1_rpc"].as_str().wrap_err("no L1")?.to_owned();
    let safe = devnet.manifest["safe"]["address"].as_str().wrap_err("no Safe")?;
    let node = devnet.nodes()?.remove(0);
    transfer(&rehearsal, &node).await?;
    let first_block = node.block(1_u64).await?.wrap_err("no block 1")?;

    let chain = format!("--network rehearsal/team/network.json --l1-rpc {l1}");
    let set = format!("owner set minStake=2000 {chain} --from {safe} --safe-batch set.json");
    let scheduled = ande(dir, &set).await?;
    let operation = scheduled["operation"].as_str().wrap_err("no operation")?;
    let execute_batch = "devnet --production --execute-batch set.json";
    ande(dir, execute_batch).await?;
    let execute = format!("owner execute {operation} {chain} --key rehearsal/keys/user.key");
    fails(dir, &execute, "the operation is not ready").await?;

    let [set, show] = parameter_commands(safe)?.map(|line| format!("{line} {chain}"));
    fs::remove_file(dir.join("set.json"))?;
    let scheduled = ande(dir, &set).await?;
    let announce = execute.replace(operation, scheduled["operation"].as_str().wrap_err("no ID")?);
    ande(dir, execute_batch).await?;

    let mut time = ande_util::clock::now_ms() / 1_000;
    if WrongClock::new()?.is_some() {
        ensure!(ande(dir, advance).await?["ahead_seconds"] == TIMELOCK_SECONDS);
        time += TIMELOCK_SECONDS;
        let executed = ande(dir, &execute).await?;
        ensure!(executed["state"] == "done", "{executed}");
        reaches(&node, time).await?;
        ande(dir, &announce).await?;
        activate_parameters(dir, &show, &node).await?;
        transfer(&rehearsal, &node).await?;
        ande(dir, &format!("network verify --file rehearsal/team/network.toml --l1-rpc {l1}"))
            .await?;
    } else {
        println!("faketime is not installed: advancing the clocks is left out");
        fails(dir, advance, "needs libfaketime").await?;
    }
    devnet.stop().await?;
    let l1 = Rpc::new(l1, BUSY)?;
    ensure!(node.height().await.is_err() && l1.height().await.is_err(), "a child still runs");
    fails(dir, execute_batch, "is stopped").await?;
    fails(dir, "devnet --production --port-offset 1", "are registered with").await?;

    let devnet = Devnet::start(&rehearsal, &["--production"]).await?;
    ensure!(node.block(1_u64).await? == Some(first_block), "another chain has begun");
    reaches(&l1, time).await?;
    transfer(&rehearsal, &node).await?;

    // The chain outlives one validator.
    let holder = ande_store::lock_holder(&rehearsal.join("nodes/validator-4/data"));
    let pid = holder.as_deref().and_then(|it| it.strip_prefix("process ")).wrap_err("no node")?;
    run_program(Path::new("kill"), &["-s", "KILL", pid], dir).await?;
    let height = node.height().await?;
    wait_until("the other validators make blocks", BUSY, async || {
        transfer(&rehearsal, &node).await?;
        Ok((node.height().await? > height + 1).then_some(()))
    })
    .await?;
    devnet.stop().await
}
