//! Commands whose key already has a pending transaction.

use std::process::Stdio;

use alloy::{providers::Provider as _, rpc::types::TransactionRequest};
use ande_client::amount::wei;
use ande_contracts::{AndeConsensus, AndeToken};
use ande_l1::test_support::{Liar, Lie, TestL1, TestValidator, eventually, unreliable};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};

use crate::validator::{PLAN, key_file};

/// Starts `ande validator update` for the first test validator.
fn update(url: &str, l1: &TestL1, key: &str, endpoint: &str) -> Child {
    let node = TestValidator::new(1, "").node.id().to_string();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
    command.args(["validator", "update", "--l1-rpc", url, "--key", key, "--node-id", &node]);
    command.args(["--consensus", &l1.consensus.to_string(), "--endpoint", endpoint]);
    command.env_remove("ANDE_CONFIG").stdout(Stdio::null()).stderr(Stdio::piped());
    command.kill_on_drop(true).spawn().unwrap()
}

/// Waits until a command says that it waits for a pending transaction.
async fn until_it_waits(command: &mut Child) {
    let mut lines = BufReader::new(command.stderr.as_mut().unwrap()).lines();
    while !lines.next_line().await.unwrap().unwrap().contains("is pending with nonce") {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pending_transaction_is_neither_repeated_nor_replaced() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let mine = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&mine).await;
    let (key, address, bank) = (key_file(dir.path(), &mine), mine.key.address(), l1.bank());
    let update = |endpoint| update(l1.anvil.url().as_str(), &l1, &key, endpoint);
    for (first, second, transactions) in
        [("http://a:1", "http://a:1", 1), ("http://b:1", "http://c:1", 2)]
    {
        let nonce = bank.get_transaction_count(address).await.unwrap();
        l1.automine(false).await;
        let mut killed = update(first);
        eventually("a transaction is pending", async || {
            (bank.get_transaction_count(address).pending().await.unwrap() > nonce).then_some(())
        })
        .await;
        killed.kill().await.unwrap();
        let mut again = update(second);
        until_it_waits(&mut again).await;
        l1.mine(1).await;
        l1.automine(true).await;
        let output = again.wait_with_output().await.unwrap();
        let notes = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.success(), first != second, "{notes}");
        assert_eq!(notes.contains("has just made a similar one"), first == second, "{notes}");
        assert_eq!(bank.get_transaction_count(address).await.unwrap(), nonce + transactions);
        let validator = AndeConsensus::new(l1.consensus, &bank).getValidator(1).call().await;
        assert_eq!(validator.unwrap().rpcEndpoint, second);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_outbids_neither_a_cancellation_nor_an_empty_mempool() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let mine = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&mine).await;
    let (key, address, wallet) =
        (key_file(dir.path(), &mine), mine.key.address(), l1.provider(&mine.key));
    let nonce = wallet.get_transaction_count(address).await.unwrap();
    let error_of = async |command: Child| {
        let output = command.wait_with_output().await.unwrap();
        assert_eq!(output.status.code(), Some(1));
        String::from_utf8(output.stderr).unwrap()
    };

    let full = Liar::start(l1.anvil.url()).await;
    full.tell(Lie::Underpriced);
    let error = error_of(update(full.url().as_str(), &l1, &key, "http://a:1")).await;
    assert!(error.contains("too low for its own mempool"), "{error}");

    l1.automine(false).await;
    let mut command = update(l1.anvil.url().as_str(), &l1, &key, "http://a:1");
    eventually("a transaction is pending", async || {
        (wallet.get_transaction_count(address).pending().await.unwrap() > nonce).then_some(())
    })
    .await;
    let cancel = TransactionRequest::default().to(address).nonce(nonce).gas_limit(21_000);
    let cancel = cancel.max_fee_per_gas(10u128.pow(10)).max_priority_fee_per_gas(10u128.pow(9));
    let _cancel = wallet.send_transaction(cancel).await.unwrap();
    until_it_waits(&mut command).await;
    l1.mine(1).await;
    let error = error_of(command).await;
    assert!(error.contains("has cancelled the call"), "{error}");
    assert_eq!(wallet.get_transaction_count(address).pending().await.unwrap(), nonce + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unconfirmed_call_is_found_behind_the_approval_that_a_second_run_sends() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let mine = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&mine).await;
    l1.give_tokens(mine.key.address(), 10).await;
    let (key, wallet) = (key_file(dir.path(), &mine), l1.provider(&mine.key));
    let (token, consensus) =
        (AndeToken::new(l1.token, &wallet), AndeConsensus::new(l1.consensus, &wallet));
    // The first run's top-up is in the newest block, and has used up the allowance.
    token.approve(l1.consensus, wei(5)).send().await.unwrap().get_receipt().await.unwrap();
    l1.mine(2).await;
    consensus.topUp(1, wei(5)).send().await.unwrap().get_receipt().await.unwrap();

    let address = l1.consensus.to_string();
    let words = ["validator", "top-up", "--stake", "5", "--key", &key, "--consensus", &address];
    let output = unreliable::run(&l1.anvil.url(), &words, |url| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_ande"));
        command.args(words).args(["--l1-rpc", url]).env_remove("ANDE_CONFIG");
        command
    });
    let notes = String::from_utf8_lossy(&output.stderr);
    assert!(notes.contains("has just made a similar one"), "{notes}");
    assert_eq!(token.balanceOf(mine.key.address()).call().await.unwrap(), wei(5));
}
