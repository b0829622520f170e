//! All validators acknowledge one sender's transactions and leave them out. The sender follows the
//! commands of the page on forced inclusion.

mod rejections;

use std::{collections::BTreeMap, fs, path::PathBuf, time::Duration};

use alloy::{
    primitives::{Address, B256, U256, utils::parse_ether},
    providers::Provider as _,
    signers::local::PrivateKeySigner,
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_contracts::AndeSponsor;
use ande_deploy::{development::local_sponsor, genesis::L2_CHAIN_ID};
use ande_devnet::{Account, SignedTransaction, Wallet};
use ande_primitives::SignedAcceptance;
use ande_rpc::delay::DelayProof;
use ande_testkit::{Plan, TestCluster, json_in};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::{
    documents::{fenced, path, read, run, run_despite_faults},
    followers::follow,
    forced::consumed,
};

const PAGE: &str = "docs/developers/forced-inclusion.md";
const LIMIT: Duration = Duration::from_secs(60);
const VALIDATORS: usize = 3;
/// The flags that select the chain.
const CHAIN: &str = "--sponsor $SPONSOR --l1-rpc $L1";

/// The environment with which a node leaves out the transactions of a [`censored_wallet`].
pub(crate) fn censoring() -> Vec<(String, String)> {
    vec![("ANDE_FAILPOINT".into(), "censor-senders:corrupt".into())]
}

/// Funds an account on the rollup whose address begins with `0xce`.
pub(crate) async fn censored_wallet(cluster: &TestCluster) -> Result<Wallet> {
    let mut keys =
        (1..u64::MAX).flat_map(|it| PrivateKeySigner::from_bytes(&U256::from(it).into()));
    let key = keys.find(|key| key.address()[0] == 0xce).wrap_err("no key")?;
    let bank = Account::bank(&cluster.node(0)?.rpc_url())?;
    bank.send_ether(key.address(), parse_ether("1")?).await?;
    cluster.wait_in_sync(LIMIT).await?;
    Ok(Wallet::new(key, L2_CHAIN_ID, 0))
}

/// Waits until an endpoint returns `count` acceptances.
pub(crate) async fn wait_acceptances(
    rpc: &Rpc,
    hash: B256,
    count: usize,
) -> Result<Vec<SignedAcceptance>> {
    wait_until(&format!("{} has {count} acceptances", rpc.url()), LIMIT, async || {
        let found = rpc.call::<Vec<_>>("ande_getAcceptances", json!([hash])).await;
        Ok(found.ok().filter(|found| found.len() == count))
    })
    .await
}

/// The reader of the page, who has ether on L1.
struct User {
    address: Address,
    dir: PathBuf,
    variables: BTreeMap<String, String>,
}

impl User {
    async fn new(cluster: &TestCluster, node: usize) -> Result<Self> {
        let (l1, dir) = (cluster.cluster().l1_url(), cluster.dir().join("user"));
        let key = PrivateKeySigner::random();
        Account::bank(&l1)?.send_ether(key.address(), parse_ether("1")?).await?;
        fs::create_dir(&dir)?;
        ande_signing::keys::write_secret(&dir.join("my.key"), &key.to_bytes().to_string())?;
        let variables = [
            ("L1", l1),
            ("L2", cluster.node(node)?.rpc_url()),
            ("SPONSOR", local_sponsor()?.to_string()),
            ("CONSENSUS", cluster.cluster().contracts().consensus.to_string()),
            ("KEY", key.to_bytes().to_string()),
            ("FEE", "100000000000000".into()),
            ("PATH", path()?),
        ];
        let variables = variables.into_iter().map(|(name, value)| (name.into(), value)).collect();
        Ok(Self { address: key.address(), dir, variables })
    }

    fn choose(&mut self, transaction: &SignedTransaction) {
        self.variables.insert("RAW_TX".into(), transaction.raw.to_string());
    }

    async fn run(&self, block: &str) -> Result<String> {
        run(block, &self.variables, &self.dir).await
    }

    /// Runs `ande tx`, which must exit with `code` and say `words`.
    async fn fails(&self, arguments: &str, code: u8, words: &str) -> Result<String> {
        let said = self.run(&format!("ande tx {arguments} {CHAIN} || echo \"exit $?\"")).await?;
        ensure!(said.contains(words) && said.ends_with(&format!("exit {code}\n")), "{said}");
        Ok(said)
    }
}

#[tokio::test]
async fn a_censored_sender_proves_the_delay_and_the_sponsor_pays_the_fee() -> Result<()> {
    let stakes = vec![1000; VALIDATORS];
    let plan = Plan { stakes, load_balancer: true, env: censoring(), ..Plan::default() };
    TestCluster::start(plan).await?.observed(scenario).await
}

async fn scenario(cluster: &mut TestCluster) -> Result<()> {
    let page = read(PAGE)?;
    let [receipts, prove, verify, force, pay, pay_by_cast] = fenced(&page)[..] else {
        eyre::bail!("{PAGE} has other commands");
    };
    let follower = follow(cluster, None).await?;
    cluster.wait_height(follower, cluster.height().await, LIMIT).await?;
    let (mut user, mut wallet) =
        (User::new(cluster, follower).await?, censored_wallet(cluster).await?);
    let (first, second) = (wallet.next_transfer()?, wallet.next_transfer()?);
    for transaction in [&first, &second] {
        cluster.submit(&cluster.rpc(follower)?, transaction).await?;
    }
    every_endpoint_serves_the_receipts(cluster, &first, &second).await?;

    user.choose(&first);
    for block in [receipts, prove, verify] {
        cluster.say(&format!("{}\n{}", block.trim(), user.run(block).await?));
    }
    // Nothing listens at this node, so the command needs the registered endpoints for every step.
    let dead = format!("http://127.0.0.1:{}", ande_test_ports::reserve()?);
    user.run(&format!("ande tx prove {} --out direct.json --node {dead} {CHAIN}", first.hash))
        .await?;
    user.fails(&format!("receipts {} --direct", second.raw), 3, "weight 0 of 3000").await?;
    let proof = DelayProof::parse(&fs::read(user.dir.join("proof.json"))?)?;
    rejections::invalid_proofs(cluster, &user, &proof).await?;
    ensure!(cluster.rpc(0)?.transaction_height(first.hash).await?.is_none(), "not censored");

    with_dear_gas_the_user_would_pay_the_fee(cluster, &user).await?;
    the_sponsor_pays(cluster, &user, force).await?;
    ensure!(cluster.rpc(follower)?.transaction_height(first.hash).await?.is_some());
    rejections::used_proof(cluster, &user, proof).await?;
    let status = user.run(&format!("ande tx {} --node $L2 --json", first.hash)).await?;
    ensure!(json_in(&status)?.to_string().contains(&first.hash.to_string()), "{status}");

    let third = wallet.next_transfer()?;
    for (block, transaction) in [(pay, &second), (pay_by_cast, &third)] {
        user.choose(transaction);
        user.run(block).await?;
    }
    consumed(cluster, follower, 2).await?;
    cluster.wait_in_sync(LIMIT).await?;
    ensure!(cluster.rpc(0)?.transaction_height(third.hash).await?.is_some());
    wait_acceptances(&cluster.rpc(0)?, first.hash, 0).await.map(drop)
}

/// Validators sign once, and only for the transaction with the sender's next nonce.
async fn every_endpoint_serves_the_receipts(
    cluster: &TestCluster,
    next: &SignedTransaction,
    later: &SignedTransaction,
) -> Result<()> {
    let mut rpcs = cluster.rpcs()?;
    rpcs.extend(cluster.cluster().lb_rpc().map(|url| Rpc::new(url, LIMIT)).transpose()?);
    let expected = wait_acceptances(&rpcs[0], next.hash, VALIDATORS).await?;
    for rpc in &rpcs {
        ensure!(wait_acceptances(rpc, next.hash, VALIDATORS).await? == expected);
    }
    for (index, rpc) in rpcs.iter().enumerate().take(VALIDATORS) {
        cluster.submit(rpc, later).await?;
        for (hash, count) in [(next.hash, 1), (later.hash, 0), (B256::ZERO, 0)] {
            let own: Vec<SignedAcceptance> =
                rpc.call("ande_getAcceptances", json!([hash, true])).await?;
            ensure!(own.len() == count, "{hash}: {own:?}");
        }
        ensure!(cluster.counter(index, "ande_acceptances_total{outcome=\"signed\"}").await? == 1);
    }
    Ok(())
}

async fn with_dear_gas_the_user_would_pay_the_fee(
    cluster: &TestCluster,
    user: &User,
) -> Result<()> {
    let l1 = Rpc::new(cluster.cluster().l1_url(), LIMIT)?;
    let mine_with = async |base_fee: u64| {
        l1.call::<Value>("anvil_setNextBlockBaseFeePerGas", json!([U256::from(base_fee)])).await?;
        l1.call::<Value>("evm_mine", json!([])).await
    };
    // The base fee falls by an eighth each second, and stays above 0.4 gwei for half a minute.
    mine_with(20_000_000_000).await?;
    let command = format!("ande tx force --proof proof.json --key my.key --dry-run --json {CHAIN}");
    let said = user.run(&command).await?;
    mine_with(1_000_000).await?;
    ensure!(said.contains("not using the sponsor") && said.contains("enqueueForced"), "{said}");
    Ok(())
}

/// The user's L1 balance falls by exactly the gas, and the pot by exactly the queue's fee.
async fn the_sponsor_pays(cluster: &TestCluster, user: &User, force: &str) -> Result<()> {
    let (l1, pot) = (cluster.l1()?, local_sponsor()?);
    let fee = cluster.coordinator()?.forcedState().call().await?.fee;
    let before = (l1.get_balance(user.address).await?, l1.get_balance(pot).await?);
    let said = run_despite_faults("tx force --proof", force, &user.variables, &user.dir).await?;
    cluster.say(&format!("{}\n{said}", force.trim()));
    ensure!(said.contains("included in block"), "{said}");
    let hash = said.lines().find_map(|line| line.split(' ').next()?.parse().ok());
    let receipt =
        l1.get_transaction_receipt(hash.wrap_err("no hash")?).await?.wrap_err("not sent")?;
    ensure!(receipt.decoded_log::<AndeSponsor::Sponsored>().is_some());
    let gas = U256::from(receipt.gas_used) * U256::from(receipt.effective_gas_price);
    let paid =
        (before.0 - l1.get_balance(user.address).await?, before.1 - l1.get_balance(pot).await?);
    cluster.say(&format!(
        "the user paid {} wei (gas: {gas}), the pot {} wei (fee: {fee})",
        paid.0, paid.1
    ));
    ensure!(paid == (gas, fee) && !fee.is_zero());
    Ok(())
}
