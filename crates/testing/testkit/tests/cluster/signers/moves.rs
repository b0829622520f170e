//! A live validator moves to a signer and a posting key, and back, by the commands of the page.

use std::{collections::BTreeMap, fs};

use alloy::{eips::BlockId, primitives::utils::parse_ether, providers::Provider as _};
use ande_client::wait::wait_until;
use ande_devnet::Account;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use super::{LIMIT, PAGE, Signer, ande, free_address, wait_role, wait_vote};
use crate::{
    delay::{censored_wallet, censoring, wait_acceptances},
    documents::{fenced, path, read, run, run_despite_faults},
};

const MOVED: usize = 0;
const OBSERVER: usize = 1;

#[tokio::test]
async fn a_live_validator_moves_to_a_signer_and_back_without_missing_a_window() -> Result<()> {
    let plan = Plan { windows_per_epoch: 1_000, env: censoring(), ..Plan::brisk() };
    TestCluster::start(plan).await?.observed(async |cluster| scenario(cluster).await).await
}

async fn scenario(cluster: &TestCluster) -> Result<()> {
    let page = read(PAGE)?;
    let [prepare, check, move_in, move_back] = fenced(&page)[..] else {
        eyre::bail!("{PAGE} has other commands");
    };
    let (node, chain, l1) = (cluster.node(MOVED)?, cluster.chain(OBSERVER)?, cluster.l1()?);
    let (dir, validator, signer_dir) = (node.dir(), node.address(), cluster.dir().join("signer"));
    let mut variables =
        BTreeMap::from([("PATH".to_owned(), path()?), ("LISTEN".to_owned(), free_address()?)]);
    let first = chain.rpc().height().await?;

    let error = run(check, &variables, dir).await.err().wrap_err("no posting key")?;
    ensure!(error.to_string().contains("[signer] needs keys.poster"), "{error}");
    run(prepare, &variables, dir).await?;
    let error =
        run(check, &variables, dir).await.err().wrap_err("the key holds money")?.to_string();
    ensure!(error.contains("owns the stake") && error.contains("fee_recipient"), "{error}");

    let owner = ande_signing::keys::create_validator_key(&dir.join("owner.key"))?.address();
    Account::bank(&cluster.cluster().l1_url())?.send_ether(owner, parse_ether("1")?).await?;
    ande(cluster, MOVED, &format!("validator offer {owner}")).await?;
    ande(cluster, MOVED, &format!("validator accept --key owner.key {validator}")).await?;
    let signer = Signer::create(signer_dir, &run(check, &variables, dir).await?, &[]).await?;

    let before = fs::read_to_string(node.config_file())?;
    variables.insert("SIGNER_ID".into(), format!("0x{}", "11".repeat(32)));
    let error = run(move_in, &variables, dir).await.err().wrap_err("the ID is wrong")?;
    ensure!(error.to_string().contains(&format!("unknown ID {}", signer.id)), "{error}");
    ensure!(fs::read_to_string(node.config_file())? == before);

    variables.insert("SIGNER_ID".into(), signer.id.clone());
    let trial = signer.dir.join("trial");
    fs::create_dir(&trial)?;
    let error = run(move_in, &variables, dir).await.err().wrap_err("the signer cannot write")?;
    ensure!(error.to_string().contains("the signer cannot take the key"), "{error}");
    ensure!(fs::read_to_string(node.config_file())? == before);
    fs::remove_dir(trial)?;
    variables.insert("L1".into(), cluster.cluster().l1_url());
    let move_in = format!(r#"ANDE_L1__RPC_URLS="[\"$L1\"]" {}"#, move_in.trim_start());
    cluster.say(&run_despite_faults("signer move", &move_in, &variables, dir).await?);
    ensure!(!dir.join("validator.key").exists() && !dir.join("validator.key.guard").exists());
    wait_role(cluster, MOVED, "active").await?;
    wait_vote(&chain, validator).await?;
    let doctor = ande(cluster, MOVED, "doctor --min-free 0").await?;
    ensure!(!doctor.contains("[signer"), "{doctor}");

    // The receipts of all validators include the one that the remote signer signs.
    let pending = censored_wallet(cluster).await?.next_transfer()?;
    cluster.submit(chain.rpc(), &pending).await?;
    wait_acceptances(chain.rpc(), pending.hash, cluster.size()).await?;

    let l2 = Account::bank(&cluster.node(OBSERVER)?.rpc_url())?;
    wait_until("a block pays its tips to the owner", LIMIT, async || {
        let latest = l2.provider().get_block(BlockId::latest()).await?;
        Ok(latest.filter(|block| block.header.beneficiary == owner))
    })
    .await?;
    l2.send_ether(validator, parse_ether("1")?).await?;
    let sweep = format!("validator sweep --node {} --to", cluster.node(OBSERVER)?.rpc_url());
    let thief =
        ande(cluster, MOVED, &format!("{sweep} {}", cluster.node(OBSERVER)?.address())).await;
    ensure!(thief.is_err_and(|error| error.to_string().contains("set payout")));
    ande(cluster, MOVED, &format!("{sweep} {owner}")).await?;
    ensure!(l2.provider().get_balance(validator).await? < parse_ether("0.01")?);

    let poster = ande_signing::keys::read_validator_key(&dir.join("poster.key"))?.address();
    ensure!(l1.get_balance(validator).await? < parse_ether("0.01")?);
    wait_until("the posting key has sent a transaction", LIMIT, async || {
        Ok((l1.get_transaction_count(poster).await? > 0).then_some(()))
    })
    .await?;

    let error = ande(cluster, MOVED, "signer move-back").await.err().wrap_err("not allowed")?;
    ensure!(error.to_string().contains("allow-export"), "{error}");
    // An export would stop the signer, so a file in the way must be noticed before it.
    let guard = dir.join("validator.key.guard");
    ande_signing::keys::write_secret(&guard, "another file")?;
    let error = ande(cluster, MOVED, "signer move-back").await.err().wrap_err("not stored")?;
    ensure!(error.to_string().contains("nothing was changed"), "{error}");
    fs::remove_file(guard)?;
    let here = format!("ande-signer --dir {} ", signer.dir.display());
    cluster.say(&run(&move_back.replace("ande-signer ", &here), &variables, dir).await?);
    ensure!(!signer.dir.join("validator.key").exists());
    ensure!(fs::read_to_string(node.config_file())? == before);
    ensure!(cluster.status(MOVED).await?["remote_signer"].is_null());

    // The validator's next turn comes within four windows.
    let last = chain.rpc().height().await? + 40;
    cluster.wait_height(MOVED, last, LIMIT).await?;
    let missed = cluster.timeouts_between(first, last).await?;
    cluster.say(&format!("{missed} missed turns in blocks {first} to {last}"));
    ensure!(missed == 0);
    cluster.check_invariants(&[]).await.map(drop)
}
