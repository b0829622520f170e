//! Validators that pay for L1 with separate posting keys.

use std::fs;

use alloy::primitives::{Address, U256};
use ande_client::amount::wei;
use ande_devnet::{Node, cli_binary};
use ande_signing::keys::VALIDATOR_KEY_FILE;
use ande_testkit::{TestCluster, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::accounts::l1_client;
use crate::{devnet::BUSY, invalid_config::BAD_KEY};

const POSTER_KEY_FILE: &str = "poster.key";

/// Returns the account that pays for a node's L1 transactions.
pub(super) fn payer(node: &Node) -> Result<Address> {
    let file = node.dir().join(POSTER_KEY_FILE);
    Ok(if file.exists() {
        ande_signing::keys::read_validator_key(&file)?.address()
    } else {
        node.address()
    })
}

/// Moves the running validators to posting keys, one at a time, and empties their voting keys.
pub(super) async fn switch_all(cluster: &mut TestCluster) -> Result<()> {
    let l1 = l1_client(cluster)?;
    for index in 0..cluster.size() {
        let node = cluster.node(index)?;
        let (voting, config) = (node.address(), node.config_file());
        run_program(&cli_binary()?, &["keys", "new", "--poster", POSTER_KEY_FILE], node.dir())
            .await?;
        l1.call::<Value>("anvil_setBalance", json!([payer(node)?, wei(10)])).await?;
        let setting = format!("[keys]\nposter = \"{POSTER_KEY_FILE}\"");
        fs::write(&config, fs::read_to_string(&config)?.replace("[keys]", &setting))?;
        cluster.stop(index).await?;
        l1.call::<Value>("anvil_setBalance", json!([voting, U256::ZERO])).await?;
        if index == 0 {
            reject_the_voting_key_of_another_validator(cluster).await?;
        }
        cluster.restart(index)?;
        cluster.wait_in_sync(BUSY).await?;
    }
    cluster.say("all validators have posting keys, and their voting keys have no ether");
    Ok(())
}

/// Starts the stopped node 0 with the voting key of node 1 as its posting key.
async fn reject_the_voting_key_of_another_validator(cluster: &mut TestCluster) -> Result<()> {
    let key = cluster.node(1)?.dir().join(VALIDATOR_KEY_FILE).display().to_string();
    cluster.processes().start_node_with(0, &[("ANDE_KEYS__POSTER".to_owned(), key)])?;
    let process = cluster.processes().node_mut(0)?.process().wrap_err("not started")?;
    let (end, log) = (process.wait(BUSY).await?, process.log_since_start());
    ensure!(end.code() == Some(BAD_KEY) && log.contains("voting key of validator"), "{end}: {log}");
    Ok(())
}
