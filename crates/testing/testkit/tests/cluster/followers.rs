//! Nodes without a validator key, one behind the other.

use std::{ffi::OsStr, fs, os::unix::fs::MetadataExt as _, time::Duration};

use ande_client::wait::wait_until;
use ande_devnet::cli_binary;
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

const BUSY: Duration = Duration::from_secs(60);
/// Code of answers after which the client sends again.
const UNAVAILABLE: i64 = -32_002;

/// Makes a follower as a newcomer does and starts it. It takes blocks from `source` or, without one, from
/// the validators.
pub(crate) async fn follow(cluster: &mut TestCluster, source: Option<&str>) -> Result<usize> {
    let (validator, l1) = (cluster.cluster().nodes()[0].rpc_url(), cluster.cluster().l1_url());
    let follower = cluster.processes().add_node()?;
    let dir = cluster.cluster().nodes()[follower].dir().to_owned();
    let made = dir.join("made");
    let words = ["init", "follower", &validator, "--l1-rpc", &l1, "--dir"].map(OsStr::new);
    run_program(&cli_binary()?, &[&words[..], &[made.as_os_str()]].concat(), &dir).await?;
    let mode = fs::metadata(made.join("node.toml"))?.mode();
    ensure!(mode & 0o077 == 0, "others can read the L1 endpoint's API key: mode {mode:o}");
    fs::copy(made.join("genesis.json"), dir.join("genesis.json"))?;
    // The ports that are free here.
    let file = dir.join("node.toml");
    let config = fs::read_to_string(&file)?;
    let ports = config.split_once("[rpc]").wrap_err("no ports")?.1;
    let made = fs::read_to_string(made.join("node.toml"))?;
    let sources =
        source.map_or_else(String::new, |url| format!("[follow]\nsources = [\"{url}\"]\n"));
    fs::write(&file, format!("{made}\n{sources}[rpc]{ports}"))?;
    cluster.processes().start_node(follower)?;
    Ok(follower)
}

#[tokio::test]
async fn followers_have_the_chain_and_acknowledge_what_validators_have() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            let validators = 0..cluster.size();
            let first = follow(cluster, None).await?;
            let source = cluster.cluster().nodes()[first].rpc_url();
            let last = follow(cluster, Some(&source)).await?;
            cluster.wait_height(last, cluster.height().await, BUSY).await?;
            let report = load.finish().await?;

            // Ready, with the same logs and heads, and a way to the validators.
            let rpc = cluster.rpc(last)?;
            let mut wallet = cluster.wallet().await?;
            let mut sent = Vec::new();
            for _ in 0..5 {
                let signed = wallet.next_transfer()?;
                cluster.submit(&rpc, &signed).await?;
                sent.push(signed.hash);
            }
            for hash in sent {
                wait_until("the receipt is on the follower", BUSY, async || {
                    let receipt: Value =
                        rpc.call("eth_getTransactionReceipt", json!([hash])).await?;
                    Ok((receipt["status"] == "0x1").then_some(()))
                })
                .await?;
            }
            wait_until("the followers are ready", BUSY, async || {
                for follower in [first, last] {
                    let url = format!("{}/readyz", cluster.cluster().nodes()[follower].rpc_url());
                    if !cluster.get(url).await.is_ok_and(|answer| answer.status().is_success()) {
                        return Ok(None);
                    }
                }
                Ok(Some(()))
            })
            .await?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await?;

            // The follower knows the validators' stake, so their rejection is final.
            let rejected = rpc.send_raw(&vec![2, 0xc0].into()).await.err().wrap_err("accepted")?;
            ensure!(!rejected.to_string().contains(&UNAVAILABLE.to_string()), "{rejected}");

            // `ande init follower` does not know the validators' batcher settings.
            let process = cluster.processes().node_mut(first)?.process().wrap_err("not started")?;
            let has_adopted = async || {
                Ok(process.log_since_start().contains("batch adopted from L1").then_some(()))
            };
            wait_until("the follower adopts a batch", BUSY, has_adopted).await?;
            ensure!(!process.log_since_start().contains("batcher settings differ"));

            // Nothing is acknowledged that nobody has.
            for validator in validators.clone() {
                cluster.kill(validator).await?;
            }
            let signed = wallet.next_transfer()?;
            let refused =
                rpc.send_raw(&signed.raw).await.err().wrap_err("acknowledged by nobody")?;
            ensure!(refused.to_string().contains(&UNAVAILABLE.to_string()), "{refused}");
            for validator in validators {
                cluster.restart(validator)?;
            }
            cluster.submit(&rpc, &signed).await?;
            wait_until("the chain goes on for the follower", BUSY, async || {
                let receipt: Value =
                    rpc.call("eth_getTransactionReceipt", json!([signed.hash])).await?;
                Ok((receipt["status"] == "0x1").then_some(()))
            })
            .await
        })
        .await
}
