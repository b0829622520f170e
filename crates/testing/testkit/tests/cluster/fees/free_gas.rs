//! A chain with free gas switches fees on, and leaves its base fee of zero.

use alloy::rpc::types::Header;
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::genesis::account_key;
use ande_devnet::cli_binary;
use ande_primitives::ValidatorKey;
use ande_signing::keys::write_validator_key;
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{Result, ensure};
use serde_json::json;

use super::{
    entry,
    switch::schedule,
    users::{self, Action, Tip},
};
use crate::{devnet::BUSY, forks::now};

#[tokio::test]
async fn a_free_chain_gets_a_base_fee_once_its_fees_are_on() -> Result<()> {
    let plan = Plan { stakes: vec![1000], bridge: true, free_gas: true, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let (rpc, dir) = (users::client(cluster, 0)?, cluster.dir().to_owned());
            let key = ValidatorKey::from_bytes(&account_key(0)?.to_bytes().0)?;
            write_validator_key(&dir.join("my.key"), &key)?;
            let fees = async |command: &str| {
                let words = ["fees", command, "--node", rpc.url(), "--key", "my.key"];
                run_program(&cli_binary()?, &words, &dir).await
            };
            fees("deploy").await?;
            let early = fees("raise-base-fee").await;
            ensure!(format!("{early:?}").contains("fees are off"), "{early:?}");

            cluster.stop(0).await?;
            cluster.stop_attester(0).await?;
            schedule(&dir, &[("fees", entry(now() + 2, json!({})))])?;
            cluster.restart(0)?;
            cluster.restart_attester(0)?;
            wait_until("the status names the remedy", BUSY, async || {
                let delays = cluster.status(0).await.unwrap_or_default()["fees"]["delays"].take();
                Ok(delays.to_string().contains("raise-base-fee").then_some(()))
            })
            .await?;
            ensure!(base_fee_of_a_transfer(&rpc).await? == Some(0));

            fees("raise-base-fee").await?;
            for _ in 0..2 {
                ensure!(base_fee_of_a_transfer(&rpc).await? == Some(1));
            }
            ensure!(fees("raise-base-fee").await?.contains("already above zero"));
            Ok(())
        })
        .await
}

async fn base_fee_of_a_transfer(rpc: &Rpc) -> Result<Option<u64>> {
    let receipts = users::send(rpc, &[Action::Transfer], Tip::Suggested).await?;
    let request = json!([receipts[0].block_hash, false]);
    Ok(rpc.call::<Header>("eth_getBlockByHash", request).await?.base_fee_per_gas)
}
