//! A validator with its key in SoftHSM loses its signer for long enough to be jailed.

use std::fs;

use alloy::{primitives::U256, providers::Provider as _};
use ande_client::wait::wait_until;
use ande_devnet::in_path;
use ande_l1::ValidatorStatus;
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{ContextCompat as _, Result, ensure};

use super::{LIMIT, Signer, add_poster, ande, free_address, wait_role, wait_vote};

const NODE: usize = 0;

#[tokio::test]
async fn a_node_without_its_signer_follows_says_why_and_leaves_jail_by_itself() -> Result<()> {
    let plan = Plan { rotation: 5, windows_per_epoch: 8, ..Plan::brisk() };
    TestCluster::start(plan).await?.observed(scenario).await
}

async fn scenario(cluster: &mut TestCluster) -> Result<()> {
    let mut signer = move_into_token(cluster).await?;
    let (validator, id) = (cluster.node(NODE)?.address(), cluster.node(NODE)?.id());
    let (chain, l1, consensus) = (cluster.chain(1)?, cluster.l1()?, cluster.consensus()?);
    let () = l1.raw_request("anvil_setBalance".into(), (validator, U256::ZERO)).await?;
    wait_vote(&chain, validator).await?;
    let has_status = async |wanted: ValidatorStatus| {
        let status = consensus.getValidator(id).call().await?.status;
        eyre::Ok((status == wanted as u8).then_some(()))
    };

    signer.process()?.kill().await?;
    wait_until("the node reports that it has no connection", LIMIT, async || {
        let state = wait_role(cluster, NODE, "unavailable").await?;
        Ok(state["error"].to_string().contains("no connection to the signer").then_some(()))
    })
    .await?;
    // A node also starts without its signer.
    cluster.stop(NODE).await?;
    cluster.restart(NODE)?;
    cluster.wait_height(NODE, chain.rpc().height().await? + 5, LIMIT).await?;
    let status = cluster.status(NODE).await?;
    ensure!(status["warnings"].to_string().contains("this node does not vote"), "{status}");
    ensure!(cluster.counter(NODE, "ande_signer_down").await? == 1);
    let doctor = ande(cluster, NODE, "doctor").await.err().wrap_err("no fault")?.to_string();
    ensure!(doctor.contains("fault [signer]") && doctor.contains("owns the stake"), "{doctor}");
    wait_until("the validator is jailed", LIMIT, async || {
        has_status(ValidatorStatus::Jailed).await
    })
    .await?;

    signer.start()?;
    wait_role(cluster, NODE, "active").await?;
    wait_vote(&chain, validator).await?;
    wait_until("the validator has left jail", 3 * LIMIT, async || {
        has_status(ValidatorStatus::Active).await
    })
    .await?;
    ensure!(cluster.counter(NODE, "ande_signer_down").await? == 0);
    ensure!(cluster.counter(NODE, "ande_signer_signatures_total").await? > 0);
    cluster.check_invariants(&[]).await.map(drop)
}

/// Moves the key to a signer that listens.
async fn move_into_token(cluster: &TestCluster) -> Result<Signer> {
    let (dir, pin) = (cluster.dir().join("signer"), cluster.dir().join("pin"));
    let (settings, tokens) = (dir.with_extension("conf"), cluster.dir().join("tokens"));
    fs::create_dir(&tokens)?;
    fs::write(&settings, format!("directories.tokendir = {}\n", tokens.display()))?;
    ande_signing::keys::write_secret(&pin, "1234")?;
    let create = format!(
        "SOFTHSM2_CONF={} softhsm2-util --init-token --free --label ande --pin 1234 --so-pin 5678",
        settings.display()
    );
    let env = in_path("env").wrap_err("no env")?;
    run_program(&env, &Vec::from_iter(create.split(' ')), cluster.dir()).await?;

    add_poster(cluster, NODE).await?;
    let command = format!("signer move --force --address {}", free_address()?);
    let printed = ande(cluster, NODE, &format!("{command} --dry-run")).await?;
    let module = "/usr/lib/softhsm/libsofthsm2.so";
    let options =
        ["--pkcs11-module", module, "--token", "ande", "--pin-file", &pin.to_string_lossy()];
    let mut signer =
        Signer::create(dir, &printed.replace("0.0.0.0", "127.0.0.1"), &options).await?;
    wait_until("the signer listens", LIMIT, async || {
        Ok(signer.process()?.log_since_start().contains("listening").then_some(()))
    })
    .await?;
    ande(cluster, NODE, &format!("{command} --id {}", signer.id)).await?;
    Ok(signer)
}
