//! The commands that need both chains, behind an unreliable L1 endpoint.

use std::process::Command;

use alloy::{
    eips::eip2718::Encodable2718 as _,
    hex,
    network::{EthereumWallet, NetworkTransactionBuilder as _},
    primitives::{U256, utils::parse_ether},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
};
use ande_client::amount::wei;
use ande_contracts::AndeToken;
use ande_devnet::{Account, BANK_KEY, cli_binary, fund};
use ande_l1::test_support::unreliable;
use ande_signing::keys::write_secret;
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};

use super::{INSIDE, addresses, bridge};

/// Runs a command that must succeed.
async fn ande(cluster: &TestCluster, line: &str) -> Result<()> {
    let (l1, dir) = (cluster.cluster().l1_url().parse()?, cluster.dir().to_owned());
    let contract = match line.starts_with("bridge") {
        true => format!("--bridge {}", addresses(cluster)?.bridge),
        false => format!("--consensus {}", cluster.cluster().contracts().consensus),
    };
    let (program, node) = (cli_binary()?, cluster.node(0)?.rpc_url());
    let line = format!("{line} {contract} --node {node}");
    cluster.say(&line);
    let run = move || {
        let words: Vec<_> = line.split(' ').collect();
        unreliable::run(&l1, &words, |url| {
            let mut command = Command::new(program);
            command.args(&words).args(["--l1-rpc", url]).current_dir(dir).env_clear();
            command
        })
    };
    let output = tokio::task::spawn_blocking(run).await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[tokio::test]
async fn transfers_take_effect_once_behind_an_unreliable_endpoint() -> Result<()> {
    TestCluster::start(Plan { bridge: true, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let (token, key) = (cluster.cluster().contracts().token, PrivateKeySigner::random());
            let bank = Account::bank(&cluster.cluster().l1_url())?;
            fund(&bank, token, key.address(), 100).await?;
            write_secret(&cluster.dir().join("my.key"), &key.to_bytes().to_string())?;
            write_secret(&cluster.dir().join("guardian.key"), BANK_KEY)?;
            let rollup = Account::bank(&cluster.node(0)?.rpc_url())?.provider().clone();

            ande(cluster, "bridge deposit 2 --key my.key --wait").await?;
            ensure!(rollup.get_balance(key.address()).await? == wei(2));
            let forced = TransactionRequest::default().to(INSIDE).value(U256::from(7)).nonce(0);
            let forced = forced.gas_limit(21_000).max_fee_per_gas(10u128.pow(11));
            let chain_id = Some(rollup.get_chain_id().await?);
            let forced = TransactionRequest { chain_id, ..forced.max_priority_fee_per_gas(1) };
            let forced = forced.build(&EthereumWallet::from(key.clone())).await?.encoded_2718();
            let forced = hex::encode_prefixed(forced);
            ande(cluster, &format!("tx force {forced} --key my.key --wait")).await?;
            ensure!(rollup.get_balance(INSIDE).await? == U256::from(7));

            ande(cluster, "bridge withdraw 0.5 --key my.key").await?;
            ande(cluster, &format!("bridge add-token {token} --key my.key")).await?;
            ande(cluster, &format!("bridge deposit 40 --token {token} --key my.key")).await?;
            let token = AndeToken::new(token, bank.provider());
            ensure!(token.balanceOf(key.address()).call().await? == wei(60));
            ande(cluster, "bridge claim 0 --key my.key --wait").await?;
            let held = bank.provider().get_balance(addresses(cluster)?.bridge).await?;
            ensure!(held == parse_ether("1.5")?, "{held}");

            for (command, is_struck) in [("strike", true), ("lift", false)] {
                ande(cluster, &format!("bridge {command} --key guardian.key")).await?;
                ensure!((bridge(cluster)?.struckAt().call().await? > 0) == is_struck);
            }
            Ok(())
        })
        .await
}
