//! Three delegation pools live through their terms on one cluster, by the commands of their page.

use std::{
    collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _, path::PathBuf, time::Duration,
};

use alloy::{
    hex,
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
    signers::local::PrivateKeySigner,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{
    AndePool,
    AndeRewards::{self, AndeRewardsInstance},
    AndeToken,
};
use ande_devnet::Account;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use futures::future::try_join_all;

use crate::documents::{can_run, fenced, path, read, run};

const PAGE: &str = "docs/validators/pools.md";
const LIMIT: Duration = Duration::from_secs(120);
const DAY: Duration = Duration::from_secs(86_400);
/// The page's bond, and deposits that fill its pool, in whole tokens.
const BOND: u64 = 100;
const DEPOSITS: [u64; 3] = [500, 270, 130];
/// The base slash of the test network, in whole tokens of a full pool.
const SLASH: u64 = 50;
/// `ValidatorStatus` of the contract.
const TOMBSTONED: u8 = 4;

/// The page's shell blocks, in order.
#[derive(Clone, Copy)]
enum Block {
    Create,
    Launch,
    Deposit,
    Collect,
    Exit,
    Redeem,
}

/// An account with the directory and the variables with which it follows the page.
struct User {
    address: Address,
    dir: PathBuf,
    variables: BTreeMap<String, String>,
}

impl User {
    /// Creates an account with ether and `tokens`. Its key has both names that the page uses.
    async fn new(cluster: &TestCluster, dir: PathBuf, tokens: u64) -> Result<Self> {
        let (key, l1) = (PrivateKeySigner::random(), cluster.l1()?);
        fs::create_dir_all(&dir)?;
        for file in ["my.key", "operator.key"].map(|name| dir.join(name)) {
            fs::write(&file, hex::encode(key.to_bytes()))?;
            fs::set_permissions(file, fs::Permissions::from_mode(0o600))?;
        }
        let () = l1.raw_request("anvil_setBalance".into(), (key.address(), wei(10))).await?;
        let contracts = cluster.cluster().contracts();
        // The caller waits once for all accounts.
        let _ = AndeToken::new(contracts.token, l1).mint(key.address(), wei(tokens)).send().await?;
        let variables = [
            ("PATH", path()?),
            ("L1", cluster.cluster().l1_url()),
            ("CONSENSUS", contracts.consensus.to_string()),
            ("AMOUNT", tokens.to_string()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value)).into();
        Ok(Self { address: key.address(), dir, variables })
    }

    /// Runs a block with `more` variables. The variable `FLAGS` is appended to its last command.
    async fn run(&self, block: Block, more: &[(&str, String)]) -> Result<String> {
        let page = read(PAGE)?;
        let blocks = fenced(&page);
        ensure!(blocks.len() == Block::Redeem as usize + 1, "{PAGE} has {} blocks", blocks.len());
        let mut variables = self.variables.clone();
        variables.extend(more.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        let script = format!("{} ${{FLAGS:-}}", blocks[block as usize].trim_end());
        run(&script, &variables, &self.dir).await
    }
}

/// A pool's people and its node, before the pool exists.
struct Founders {
    node: usize,
    operator: User,
    delegators: Vec<User>,
}

impl Founders {
    async fn new(cluster: &mut TestCluster) -> Result<Self> {
        let node = cluster.processes().add_node()?;
        let dir = cluster.node(node)?.dir().to_owned();
        let mut delegators = Vec::new();
        for tokens in DEPOSITS {
            delegators
                .push(User::new(cluster, dir.join(format!("holder-{tokens}")), tokens).await?);
        }
        Ok(Self { node, operator: User::new(cluster, dir, BOND).await?, delegators })
    }

    async fn create(self) -> Result<Pool> {
        let said = self.operator.run(Block::Create, &[]).await?;
        let address = said.lines().find_map(|line| line.strip_prefix("pool "));
        Ok(Pool { address: address.wrap_err_with(|| said.clone())?.parse()?, people: self })
    }
}

struct Pool {
    address: Address,
    people: Founders,
}

impl Pool {
    async fn run(&self, user: &User, block: Block, more: &[(&str, String)]) -> Result<String> {
        user.run(block, &[more, &[("POOL", self.address.to_string())]].concat()).await
    }

    async fn as_delegator(&self, block: Block) -> Result<String> {
        self.run(&self.people.delegators[0], block, &[]).await
    }

    /// Requires that the page's command fails with `reason`.
    async fn rejects(&self, block: Block, reason: &str) -> Result<()> {
        let error = self.as_delegator(block).await.err().wrap_err("the command succeeded")?;
        ensure!(error.to_string().contains(reason), "{error}");
        Ok(())
    }

    async fn fill_and_launch(&self, cluster: &TestCluster) -> Result<()> {
        let Founders { node, operator, delegators } = &self.people;
        try_join_all(delegators.iter().map(|user| self.run(user, Block::Deposit, &[]))).await?;
        let endpoint = ("ENDPOINT", cluster.node(*node)?.rpc_url());
        self.run(operator, Block::Launch, &[endpoint]).await.map(drop)
    }

    async fn id(&self, cluster: &TestCluster) -> Result<u32> {
        Ok(AndePool::new(self.address, cluster.l1()?).validatorId().call().await?)
    }

    /// Collects rewards once the validator has earned some, and returns what `AndeRewards` paid.
    async fn collect(&self, cluster: &TestCluster, rewards: &Rewards) -> Result<U256> {
        let (id, consensus) = (self.id(cluster).await?, cluster.consensus()?);
        wait_until("the pool's validator has earned a reward", LIMIT, async || {
            // While anvil makes a block, its latest state is not consistent between calls.
            let block = cluster.l1()?.get_block_number().await?.saturating_sub(1).into();
            let closed = consensus.currentEpoch().block(block).call().await?.saturating_sub(1);
            let members = consensus.getValidatorSet(closed).call().await?;
            let Some((place, _)) = (0..).zip(members).find(|(_, it)| it.id == id) else {
                return Ok(None);
            };
            let earned = rewards.earned(U256::ONE, id, closed, place).call().await?;
            Ok((!earned.is_zero()).then_some(()))
        })
        .await?;
        let contract = ("REWARDS", rewards.address().to_string());
        self.run(&self.people.delegators[1], Block::Collect, &[contract]).await?;
        paid(rewards, 1, id).await
    }

    /// Has a delegator that has already redeemed collect and redeem rewards in a second token.
    async fn redeem_late(
        &self,
        cluster: &TestCluster,
        rewards: &Rewards,
        token: Address,
    ) -> Result<()> {
        let user = &self.people.delegators[0];
        let more =
            [("REWARDS", rewards.address().to_string()), ("FLAGS", format!("--token {token}"))];
        self.run(user, Block::Collect, &more).await?;
        self.run(user, Block::Redeem, &more).await?;
        let due =
            part(for_delegators(paid(rewards, 2, self.id(cluster).await?).await?), DEPOSITS[0]);
        let balance = AndeToken::new(token, cluster.l1()?).balanceOf(user.address).call().await?;
        ensure!(balance == due, "{balance} wei of the second token, not {due}");
        cluster.say(&format!("late rewards in a second token: redeemed {due}"));
        Ok(())
    }

    /// Has the delegators and then the operator redeem, and compares each balance with the rules.
    async fn redeem(
        &self,
        cluster: &TestCluster,
        name: &str,
        rewards: U256,
        loss: u64,
    ) -> Result<()> {
        let token = AndeToken::new(cluster.cluster().contracts().token, cluster.l1()?);
        let Founders { operator, delegators, .. } = &self.people;
        let theirs = wei(DEPOSITS.iter().sum()) + for_delegators(rewards);
        let mut due = DEPOSITS.map(|tokens| part(theirs, tokens)).to_vec();
        due.push(wei(BOND - loss) + rewards - for_delegators(rewards));
        for (user, due) in delegators.iter().chain([operator]).zip(&due) {
            self.run(user, Block::Redeem, &[]).await?;
            let balance = token.balanceOf(user.address).call().await?;
            ensure!(balance == *due, "{name}: {} has {balance} wei, not {due}", user.address);
        }
        let left = token.balanceOf(self.address).call().await?;
        ensure!(left < U256::from(DEPOSITS.len()), "{name}: {left} wei stay in the pool");
        cluster.say(&format!("{name}: rewards {rewards}, redeemed {due:?}, {left} wei left"));
        Ok(())
    }
}

type Rewards = AndeRewardsInstance<DynProvider>;

/// Deploys `AndeRewards` and a second token. Program 1 pays in the stake token, and program 2 in the
/// second token.
async fn fund_rewards(cluster: &TestCluster) -> Result<(Rewards, Address)> {
    let (bank, consensus) = (Account::bank(&cluster.cluster().l1_url())?, cluster.consensus()?);
    let l1 = bank.provider();
    let rewards = AndeRewards::deploy(l1.clone(), *consensus.address()).await?;
    let second = *AndeToken::deploy(l1, bank.address(), wei(1_000_000)).await?.address();
    for token in [cluster.cluster().contracts().token, second] {
        let approve = AndeToken::new(token, l1)
            .approve(*rewards.address(), U256::MAX)
            .into_transaction_request();
        bank.send("approve", approve).await?;
        // The current epoch can close before the transaction is included.
        let first = consensus.currentEpoch().call().await? + 2;
        let fund = rewards.fundTimed(token, first, 100, wei(100).to(), U256::ONE);
        bank.send("fund rewards", fund.into_transaction_request()).await?;
    }
    Ok((rewards, second))
}

/// Returns the sum that a program has paid for a validator, which must be positive.
async fn paid(rewards: &Rewards, program: u8, validator: u32) -> Result<U256> {
    let filter = rewards.Paid_filter().topic1(U256::from(program)).topic2(U256::from(validator));
    let paid: U256 = filter.from_block(0).query().await?.iter().map(|(it, _)| it.amount).sum();
    ensure!(!paid.is_zero(), "program {program} has paid nothing");
    Ok(paid)
}

/// The delegators hold nine tenths of the stake, and pay a commission of one tenth.
fn for_delegators(rewards: U256) -> U256 {
    rewards * U256::from(81) / U256::from(100)
}

/// Returns the part of the delegators' `total` that belongs to a deposit of `tokens`.
fn part(total: U256, tokens: u64) -> U256 {
    total * U256::from(tokens) / U256::from(DEPOSITS.iter().sum::<u64>())
}

/// Makes the pool's node equivocate until the other nodes have had it slashed.
async fn equivocate(cluster: &mut TestCluster, pool: &Pool) -> Result<()> {
    let (id, consensus) = (pool.id(cluster).await?, cluster.consensus()?);
    cluster.kill(pool.people.node).await?;
    let fault = [("ANDE_FAILPOINT".to_owned(), "sign-twice:corrupt".to_owned())];
    cluster.processes().start_node_with(pool.people.node, &fault)?;
    wait_until("the pool's validator is slashed", LIMIT, async || {
        Ok((consensus.getValidator(id).call().await?.status == TOMBSTONED).then_some(()))
    })
    .await
}

#[tokio::test]
async fn pools_redeem_to_the_wei_after_the_term_a_slash_and_a_vanished_operator() -> Result<()> {
    // Seven validators have two windows each, which is as many as one must miss to be jailed.
    let plan = Plan {
        rotation: 1,
        windows_per_epoch: 14,
        propose_timeout: Duration::from_secs(1),
        batch_interval: Duration::from_secs(1),
        ..Plan::brisk()
    };
    TestCluster::start(plan).await?.observed(live_through_the_terms).await
}

async fn live_through_the_terms(cluster: &mut TestCluster) -> Result<()> {
    if !can_run(cluster) {
        return Ok(());
    }
    let first = Founders::new(cluster).await?;
    let (second, third) = (Founders::new(cluster).await?, Founders::new(cluster).await?);
    let token = AndeToken::new(cluster.cluster().contracts().token, cluster.l1()?);
    wait_until("the last account has its tokens", LIMIT, async || {
        Ok((!token.balanceOf(third.operator.address).call().await?.is_zero()).then_some(()))
    })
    .await?;
    // The first pool deploys the factory.
    let abandoned = first.create().await?;
    let launch = async |founders: Founders| {
        let pool = founders.create().await?;
        pool.fill_and_launch(cluster).await.map(|()| pool)
    };
    let ((), honest, slashed) =
        tokio::try_join!(abandoned.fill_and_launch(cluster), launch(second), launch(third))?;
    for pool in [&honest, &slashed] {
        cluster.processes().start_node(pool.people.node)?;
    }
    cluster.say("three pools launched; the operator of one never starts its node");

    let (rewards, second_token) = fund_rewards(cluster).await?;
    let (honest_rewards, slashed_rewards) =
        tokio::try_join!(honest.collect(cluster, &rewards), slashed.collect(cluster, &rewards))?;
    cluster.say("two pools collected rewards");
    equivocate(cluster, &slashed).await?;
    // The record keeps the payments exact although a stranger claims the stake below.
    let contract = AndePool::new(slashed.address, cluster.l1()?);
    wait_until("a node records the slash", LIMIT, async || {
        Ok(contract.slashRecorded().call().await?.then_some(()))
    })
    .await?;
    cluster.say("one validator was slashed, and a node recorded the slash");

    let contract = AndePool::new(abandoned.address, cluster.l1()?);
    wait_until("the absent validator could have left jail", LIMIT, async || {
        let term_end = U256::from(contract.termEnd().call().await?);
        Ok((contract.exitTime().call().await? < term_end).then_some(()))
    })
    .await?;
    abandoned.rejects(Block::Exit, "anyone can end it with `ande pool exit` from").await?;
    cluster.pass_on_l1(7 * DAY).await?;
    abandoned.as_delegator(Block::Exit).await?;
    honest.rejects(Block::Exit, "anyone can end it with `ande pool exit` from").await?;
    cluster.say("a delegator ended the abandoned pool after seven days of jail");

    cluster.pass_on_l1(173 * DAY).await?;
    honest.as_delegator(Block::Exit).await?;
    honest.rejects(Block::Redeem, "the pool is unbonding").await?;
    cluster.say("a delegator ended the honest pool after its term");
    // Duty ends after 30 days at the latest (R63), and unbonding takes two days.
    cluster.pass_on_l1(33 * DAY).await?;
    let claim =
        cluster.consensus()?.claimExit(slashed.id(cluster).await?).into_transaction_request();
    Account::bank(&cluster.cluster().l1_url())?.send("claimExit", claim).await?;
    tokio::try_join!(
        honest.redeem(cluster, "honest", honest_rewards, 0),
        slashed.redeem(cluster, "slashed", slashed_rewards, SLASH),
        abandoned.redeem(cluster, "abandoned", U256::ZERO, 0),
    )?;
    honest.redeem_late(cluster, &rewards, second_token).await
}
