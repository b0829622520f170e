//! Wallets and libraries with their default settings, through a spike of L1's prices.

use alloy::{
    primitives::{Address, U256, hex, utils::parse_ether},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::genesis::account_key;
use ande_devnet::{in_path, repository_root};
use ande_testkit::{Plan, TestCluster, cast, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use futures::future::try_join_all;
use serde_json::json;

use super::{
    GWEI, fund,
    l1_price::L1Price,
    plan,
    users::{self, Action, SENDERS, User, named_floor},
};
use crate::devnet::BUSY;

const TOOLS: [&str; 4] = ["viem", "ethers", "cast", "hardhat"];
/// Seconds for which a suggested tip stays valid. A tool must get its transfer into a block by then.
const NOTICE: u64 = 6;

#[tokio::test]
async fn tools_send_with_their_defaults_through_a_hundredfold_spike() -> Result<()> {
    let fees = json!({ "notice": NOTICE, "idleIntervalMs": 3_000 });
    TestCluster::start(Plan { stakes: vec![1_000], ..plan(fees) })
        .await?
        .observed(async |cluster| {
            // At 2 gwei the floor follows L1, and not `minFee`.
            let (price, rpc) =
                (L1Price::hold(cluster, 2 * GWEI).await?, users::client(cluster, 0)?);
            let mut floors = Vec::new();
            for base_fee in [2 * GWEI, 200 * GWEI, 2 * GWEI] {
                price.set(base_fee).await?;
                // The tools send while the floor follows, and once more when it has.
                let mut rounds = 0;
                wait_until("the floor has followed L1", BUSY, async || {
                    let has_followed = fund::is_priced_at(&rpc, base_fee).await?;
                    let sends = SENDERS.zip(TOOLS).map(|it| use_tool(cluster, &rpc, it));
                    try_join_all(sends).await?;
                    rounds += 1;
                    Ok(has_followed.then_some(()))
                })
                .await?;
                let floor = rejects_one_wei_below_the_floor(&rpc).await?;
                cluster.say(&format!(
                    "L1 at {} gwei, floor {floor} wei: {TOOLS:?} each sent {rounds} transfers and \
                     whole balances",
                    base_fee / GWEI
                ));
                floors.push(floor);
            }
            ensure!(floors[1] >= 99 * floors[0] && floors[2] == floors[0], "{floors:?}");
            Ok(())
        })
        .await
}

/// Has a tool fund a new account, which then sends its whole balance back.
async fn use_tool(cluster: &TestCluster, rpc: &Rpc, (account, tool): (usize, &str)) -> Result<()> {
    let (rich, new) = (account_key(account)?, PrivateKeySigner::random());
    let secret = |key: &PrivateKeySigner| hex::encode_prefixed(key.to_bytes());
    let (url, dir) = (rpc.url(), cluster.dir());
    let hashes = if tool == "cast" {
        let send = async |from, to: Address, words: &[&str]| {
            let (key, to) = (secret(from), to.to_string());
            let common = ["send", &to, "--async", "--private-key", &key, "--rpc-url", url];
            let hash = cast(&[&common, words].concat(), dir).await?;
            users::receipt(rpc, hash.parse()?).await.map(|_| hash)
        };
        let first = send(&rich, new.address(), &["--value", "1ether"]).await?;
        let price = cast(&["gas-price", "--rpc-url", url], dir).await?;
        let rest = (parse_ether("1")? - U256::from(21_000) * price.parse::<U256>()?).to_string();
        let words = ["--value", &rest, "--legacy", "--gas-price", &price];
        format!("{first} {}", send(&new, rich.address(), &words).await?)
    } else {
        let node = in_path("node").wrap_err("node is not installed")?;
        let program = repository_root().join("crates/testing/testkit/l2/transfers.mjs");
        let program = program.to_string_lossy();
        run_program(&node, &[&program, tool, url, &secret(&rich), &secret(&new)], dir).await?
    };
    let hashes: Vec<_> = hashes.split_whitespace().collect();
    ensure!(hashes.len() == 2, "{tool} printed {hashes:?}");
    for hash in hashes {
        let receipt: TransactionReceipt = users::receipt(rpc, hash.parse()?).await?;
        ensure!(receipt.gas_used == 21_000, "{tool}: {receipt:?}");
    }
    let left: U256 = rpc.call("eth_getBalance", json!([new.address(), "latest"])).await?;
    ensure!(left.is_zero(), "{tool} left {left} wei");
    Ok(())
}

/// Returns the floor, once the tools' transfers no longer raise it.
async fn rejects_one_wei_below_the_floor(rpc: &Rpc) -> Result<u128> {
    let sent = rpc.block("latest").await?.wrap_err("no block")?.timestamp;
    let is_later = async || Ok(rpc.block("latest").await?.filter(|block| block.timestamp > sent));
    wait_until("a second has passed", BUSY, is_later).await?;
    let (floor, user) = (users::floor(rpc).await?, User::new(rpc, SENDERS.end - 1).await?);
    let short = rpc.send_raw(&user.sign(Action::Transfer, floor - 1)?.raw).await;
    ensure!(short.as_ref().err().and_then(named_floor) == Some(floor), "{short:?}");
    users::receipt(rpc, rpc.send_raw(&user.sign(Action::Transfer, floor)?.raw).await?).await?;
    Ok(floor)
}
