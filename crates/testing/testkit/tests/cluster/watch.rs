//! What operators see with `ande status`, `ande why-stalled` and `ande doctor`.

use std::{
    os::unix::fs::PermissionsExt,
    process::Command,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use alloy::primitives::B256;
use ande_client::wait::wait_until;
use ande_devnet::{BANK_KEY, cli_binary};
use ande_testkit::{Plan, TestCluster, WrongClock, cast};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde_json::Value;

use crate::eras::{HOUR, send};

/// Limit of what a busy machine does late.
const BUSY: Duration = Duration::from_secs(120);
/// All nodes.
const ALL: [usize; 4] = [0, 1, 2, 3];
/// How late a block may be: less than a proposer is waited for.
const PATIENCE: &str = "500ms";
/// How far the clocks run ahead. Nobody votes for blocks that are more than 10 s ahead of its own.
const AHEAD_SECS: u32 = 17;

/// Runs `ande` over the nodes at `indexes`; its exit code and what it printed.
pub(crate) async fn ande(
    cluster: &TestCluster,
    words: &[&str],
    indexes: &[usize],
) -> Result<(i32, String)> {
    let mut command = Command::new(cli_binary()?);
    command.args(words).env_remove("ANDE_CONFIG").env_remove("CONSENSUS_RPC_URL");
    for index in indexes {
        let node = &cluster.cluster().nodes()[*index];
        command.args(["--node", &node.ops_url()]);
        // Each node has its own token, so an admin command works for only one node at a time.
        command.env("ANDE_ADMIN_TOKEN_FILE", node.dir().join("data/admin.token"));
    }
    let output = tokio::task::spawn_blocking(move || command.output()).await??;
    let code = output.status.code().wrap_err("ended by a signal")?;
    Ok((code, String::from_utf8_lossy(&output.stdout).into_owned()))
}

/// Waits until `ande why-stalled` gives a cause in one line that has all these words; its answer.
async fn wait_cause(cluster: &TestCluster, cause: &str, words: &[&str]) -> Result<Value> {
    let what = format!("why-stalled says {cause}");
    let last = Mutex::new(String::new());
    let answer = wait_until(&what, BUSY, async || {
        let (code, text) =
            ande(cluster, &["why-stalled", "--json", "--after", PATIENCE], &ALL).await?;
        let answer: Value = serde_json::from_str(&text)?;
        ensure!(code == if answer["stalled"] == true { 3 } else { 0 }, "code {code}: {answer}");
        let line = answer["reason"].as_str().wrap_err("no reason")?;
        ensure!(line.lines().count() == 1, "{line}");
        let is_said = answer["cause"] == cause && words.iter().all(|word| line.contains(word));
        line.clone_into(&mut last.lock().unwrap_or_else(PoisonError::into_inner));
        Ok(is_said.then_some(answer))
    })
    .await;
    let last = last.into_inner().unwrap_or_else(PoisonError::into_inner);
    cluster.say(&last);
    answer.wrap_err_with(|| format!("it says: {last}"))
}

#[tokio::test]
async fn the_chain_and_each_of_its_stalls_are_shown() -> Result<()> {
    let clock = WrongClock::new()?;
    let plan = Plan {
        // One skipped window is more than a third of an epoch, so nobody is jailed.
        rotation: 16,
        windows_per_epoch: 2,
        propose_timeout: Duration::from_secs(3),
        env: clock.as_ref().map_or_else(Vec::new, WrongClock::env),
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            shows_a_healthy_chain(cluster).await?;
            let load = cluster.load(5).await?;
            names_missing_validators(cluster).await?;
            match &clock {
                Some(clock) => names_clocks_that_went_back(cluster, clock).await?,
                None => cluster.say("faketime is not installed: wrong clocks are left out"),
            }
            names_empty_posting_accounts(cluster).await?;
            names_what_the_contracts_do(cluster).await?;
            load.finish().await.map(|_| ())
        })
        .await
}

async fn shows_a_healthy_chain(cluster: &TestCluster) -> Result<()> {
    wait_until("the screen shows the chain", BUSY, async || {
        let (code, screen) = ande(cluster, &["status"], &ALL).await?;
        ensure!(code == 0, "code {code}");
        let parts = ["chain 6174", "proposer validator", "rotation in", "L1 block"];
        let names = ["node-1", "node-4"];
        let mut wanted = parts.iter().chain(&names);
        Ok(wanted.all(|part| screen.contains(part)).then_some(()))
    })
    .await?;
    wait_until("the document has validators and signers", BUSY, async || {
        let (_, text) = ande(cluster, &["status", "--json"], &ALL).await?;
        let answer: Value = serde_json::from_str(&text)?;
        let status = &answer["nodes"][0]["status"];
        let many = |pointer: &str| status.pointer(pointer).and_then(Value::as_array);
        let validators = many("/validators").is_some_and(|all| all.len() == 4);
        let signers = many("/blocks/0/signers").is_some_and(|all| all.len() >= 3);
        Ok((validators && signers).then_some(()))
    })
    .await?;

    // Nothing is wrong with a node that runs; disk and open files are the machine's, and
    // answers that come late are too.
    let config = cluster.cluster().nodes()[0].config_file();
    let config = config.to_str().wrap_err("path")?;
    let words = ["doctor", "--json", "--min-free", "1", "--timeout", "60s", "--config"];
    wait_until("doctor finds nothing", BUSY, async || {
        let (code, text) = ande(cluster, &[&words[..], &[config]].concat(), &[]).await?;
        let answer: Value = serde_json::from_str(&text)?;
        let findings = answer["findings"].as_array().wrap_err("no findings")?;
        let ours = |finding: &&Value| finding["check"] != "open-files";
        let ours: Vec<&Value> = findings.iter().filter(ours).collect();
        if !ours.is_empty() {
            cluster.say(&format!("doctor: {ours:?}"));
        }
        Ok((code == 0 && ours.is_empty()).then_some(()))
    })
    .await?;

    // A node that is not ready is a fault.
    ande(cluster, &["drain", "--config", config], &[]).await?;
    let (code, text) = ande(cluster, &[&words[..], &[config]].concat(), &[]).await?;
    ande(cluster, &["drain", "--undo", "--config", config], &[]).await?;
    ensure!(code == 3 && text.contains("an operator has drained the node"), "{text}");

    // A key that it cannot read does not make the running node a stranger.
    let key = cluster.cluster().nodes()[0].dir().join("validator.key");
    std::fs::set_permissions(&key, PermissionsExt::from_mode(0o640))?;
    let (_, text) = ande(cluster, &[&words[..], &[config]].concat(), &[]).await?;
    std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600))?;
    ensure!(text.contains("key-permissions") && !text.contains("guard-held"), "{text}");

    // A transaction is found wherever it is.
    let (mut wallet, rpc) = (cluster.wallet().await?, cluster.rpc(0)?);
    let sent = wallet.next_transfer()?;
    cluster.submit(&rpc, &sent).await?;
    let (hash, node) = (sent.hash.to_string(), rpc.url().to_owned());
    let words = ["tx", &hash, "--json", "--timeout", "30s", "--node", &node];
    let found = wait_until("the transaction is included", BUSY, async || {
        let (code, text) = ande(cluster, &words, &[]).await?;
        // Between the pool and the store it is nowhere for a moment.
        let found: Value = serde_json::from_str(&text).unwrap_or_default();
        Ok((code == 0 && found["status"] == "included").then_some(found))
    })
    .await?;
    ensure!(found["tx_hash"] == hash && found["block_number"].is_u64(), "{found}");
    let unknown = B256::repeat_byte(1).to_string();
    let (code, _) = ande(cluster, &["tx", &unknown, "--node", &node], &[]).await?;
    ensure!(code == 1, "an unknown transaction: code {code}");
    Ok(())
}

/// Kills the proposer, freezes another one, and lets both come back.
async fn names_missing_validators(cluster: &mut TestCluster) -> Result<()> {
    let dead = cluster.proposer().await?;
    cluster.kill(dead).await?;
    let name = |index: usize| format!("(node-{})", index + 1);
    // The next in the schedule proposes, and nobody waited for the dead one.
    wait_cause(cluster, "not_stalled", &[&name(dead)]).await?;

    // Its connections are open.
    let frozen = (dead + 1) % ALL.len();
    cluster.freeze(frozen, true)?;
    let words = [&name(dead), &name(frozen), "round", " timeout ", "weight"];
    wait_cause(cluster, "quorum_missing", &words).await?;
    cluster.freeze(frozen, false)?;
    cluster.restart(dead)?;
    cluster.wait_in_sync(BUSY).await.map(|_| ())
}

/// All clocks run ahead for some blocks, then they are put right.
async fn names_clocks_that_went_back(cluster: &TestCluster, clock: &WrongClock) -> Result<()> {
    clock.set(AHEAD_SECS)?;
    let height = cluster.height().await;
    cluster.wait_height(0, height + 3, BUSY).await?;
    clock.set(0)?;
    wait_cause(cluster, "clock_skew", &["clocks went back", "round"]).await?;
    wait_cause(cluster, "not_stalled", &[]).await.map(|_| ())
}

/// The posting accounts run out of ether, on a chain without fees.
async fn names_empty_posting_accounts(cluster: &TestCluster) -> Result<()> {
    let poster = cluster.node(0)?.address().to_string();
    let (code, text) = ande(cluster, &["fees"], &ALL).await?;
    ensure!(code == 0 && text.contains("off:") && text.contains(&poster), "{text}");
    cluster.fund_nodes(0).await?;
    let account = format!("the posting account {poster} of node-1 has 0 ether and needs 0.");
    wait_cause(cluster, "poster_unfunded", &["for the validator set of epoch", &account]).await?;
    cluster.fund_nodes(100).await?;
    wait_cause(cluster, "not_stalled", &[]).await.map(|_| ())
}

/// The guardian pauses batches, the settlement chain is down, the contract ends the era.
async fn names_what_the_contracts_do(cluster: &mut TestCluster) -> Result<()> {
    let consensus = cluster.cluster().contracts().consensus.to_string();
    let bank = cast(&["wallet", "address", BANK_KEY], cluster.dir()).await?;
    send(cluster, &consensus, &["setGuardian(address)", &bank]).await?;
    send(cluster, &consensus, &["pause(uint8)", "2"]).await?;
    // Blocks go on until a set is needed that a batch would have frozen.
    let words = ["for the validator set of epoch", "the guardian paused this"];
    wait_cause(cluster, "batches_refused", &words).await?;
    cluster.processes().anvil().stop().await?;
    wait_cause(
        cluster,
        "settlement_down",
        &["for the validator set of epoch", "waiting indefinitely"],
    )
    .await?;
    cluster.processes().anvil().start().await?;

    // A pause is no reason for a halt, but that nobody posts for a day after it is.
    cluster.fund_nodes(0).await?;
    cluster.pass_on_l1(HOUR * 97).await?;
    send(cluster, &consensus, &["declareHalt()"]).await?;
    wait_cause(cluster, "contract_halted", &["era 1", &consensus, "ande recover relaunch"]).await?;
    cluster.fund_nodes(100).await?;
    cluster.relaunch(BUSY).await?;
    wait_cause(cluster, "not_stalled", &[]).await.map(|_| ())
}
