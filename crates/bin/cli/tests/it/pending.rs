//! Commands whose key already has a pending transaction.

use std::process::Stdio;

use alloy::providers::Provider as _;
use ande_contracts::AndeConsensus;
use ande_l1::test_support::{TestL1, TestValidator, eventually};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};

use crate::validator::{PLAN, key_file};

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
    let update = |endpoint: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        command.args(["validator", "update", "--l1-rpc", l1.anvil.url().as_str(), "--key", &key]);
        command.args(["--consensus", &l1.consensus.to_string(), "--endpoint", endpoint]);
        command.args(["--node-id", &mine.node.id().to_string()]).env_remove("ANDE_CONFIG");
        command.stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap()
    };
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
        assert!(again.wait_with_output().await.unwrap().status.success());
        assert_eq!(bank.get_transaction_count(address).await.unwrap(), nonce + transactions);
        let validator = AndeConsensus::new(l1.consensus, &bank).getValidator(1).call().await;
        assert_eq!(validator.unwrap().rpcEndpoint, second);
    }
}
