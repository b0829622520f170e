//! `ande pool` against the real contracts on anvil. The cluster tests cover rewards and slashes.

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_client::amount::wei;
use ande_contracts::{AndeConsensus, AndePool, AndeRewards, AndeToken};
use ande_l1::test_support::{Plan, TestL1, TestValidator};
use serde_json::Value;
use tempfile::TempDir;

use crate::{
    safe::Safe,
    validator::{PLAN, ande, json, key_file},
};

const ENDPOINT: &str = "http://127.0.0.1:1";
/// A chain on which one validator can be jailed.
const JAIL_PLAN: Plan = Plan { rotation: 5, windows: 12, min_validators: 4 };

struct Chain {
    l1: TestL1,
    dir: TempDir,
}

impl Chain {
    async fn start() -> Self {
        Self::start_with(PLAN).await
    }

    async fn start_with(plan: Plan) -> Self {
        Self { l1: TestL1::start(plan).await, dir: tempfile::tempdir().unwrap() }
    }

    /// Closes the current epoch in the coordinator's name. The validator `absent` misses all of its
    /// windows, and is jailed for that.
    async fn close_epoch(&self, absent: Option<u32>) {
        let (l1, coordinator) = (&self.l1, self.l1.coordinator);
        l1.fund(coordinator).await;
        l1.rpc("anvil_impersonateAccount", (coordinator,)).await;
        let bank = l1.bank();
        let consensus = AndeConsensus::new(l1.consensus, bank.root());
        let epoch = consensus.currentEpoch().call().await.unwrap();
        let (windows, mut skips) = (u64::from(JAIL_PLAN.windows), Vec::new());
        for window in epoch * windows..(epoch + 1) * windows {
            let height = window * u64::from(JAIL_PLAN.rotation) + 1;
            if absent == Some(consensus.proposerIndexAt(height, 0).call().await.unwrap().id) {
                skips.extend([&window.to_be_bytes()[..], &1_u32.to_be_bytes()].concat());
            }
        }
        let term = ((epoch + 1) * windows - 1) << 16;
        let batches = [(epoch, skips), (epoch + 1, Vec::new())];
        for (epoch, skips) in batches {
            let batch = consensus.onBatch(epoch, 0, term, skips.into()).from(coordinator);
            assert!(batch.send().await.unwrap().get_receipt().await.unwrap().status());
        }
        let settle = consensus.settleDowntime(epoch).from(coordinator);
        assert!(settle.send().await.unwrap().get_receipt().await.unwrap().status());
    }

    /// Returns the key file of a test account with ether and `tokens`.
    async fn account(&self, number: u8, tokens: u64) -> String {
        let account = TestValidator::new(number, ENDPOINT);
        self.l1.fund(account.key.address()).await;
        self.l1.give_tokens(account.key.address(), tokens).await;
        key_file(self.dir.path(), &account)
    }

    /// Runs `ande pool` with the words of `line`.
    fn pool(&self, line: &str) -> Value {
        json(&self.l1, &format!("pool {line} --json").split(' ').collect::<Vec<_>>())
    }

    fn rejects(&self, line: &str, reason: &str) {
        let (ok, _, err) = ande(&self.l1, &format!("pool {line}").split(' ').collect::<Vec<_>>());
        assert!(!ok && err.contains(reason), "{line}: {err}");
    }

    fn create(&self, line: &str) -> String {
        self.pool(&format!("create {line}"))["pool"].as_str().unwrap().to_owned()
    }

    /// Returns the arguments of `launch` for the node and the voting key of a test validator.
    fn node(&self, number: u8) -> String {
        let node = TestValidator::new(number, ENDPOINT);
        let key = key_file(self.dir.path(), &node);
        format!("--endpoint {ENDPOINT} --node-id {} --signer-key {key}", node.node.id())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tips_default_only_to_an_account_with_a_private_key() {
    let chain = Chain::start().await;
    let (key, client) = (chain.account(1, 100).await, chain.l1.client());
    let operator = TestValidator::new(1, ENDPOINT).key.address();
    let pool = chain.create(&format!("--key {key} --bond 100")).parse().unwrap();
    let safe = *Safe::deploy(&chain.l1).await.contract.address();
    for (owner, expected) in [(operator, Some(operator)), (pool, Some(operator)), (safe, None)] {
        assert_eq!(client.tip_recipient(owner).await.unwrap(), expected);
    }
    chain.l1.rpc("anvil_setCode", (operator, format!("0xef0100{safe:x}"))).await;
    assert_eq!(client.tip_recipient(operator).await.unwrap(), Some(operator), "EIP-7702");
    chain.l1.rpc("anvil_setCode", (operator, "0x00")).await;
    assert_eq!(client.tip_recipient(pool).await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_remedy_and_a_cancelled_pool_refunds() {
    let chain = Chain::start().await;
    let (operator, alice) = (chain.account(1, 200).await, chain.account(2, 1_000).await);
    chain.rejects(&format!("create --key {operator} --bond 99"), "--bond of at least 100");
    chain.rejects(&format!("create --key {operator} --bond 201"), "has 200 tokens");
    let create = format!("--key {operator} --bond 100 --commission 7.5");
    let planned = chain.create(&format!("{create} --dry-run"));
    chain.rejects(&format!("show {planned}"), "not a genuine pool");
    let pool = chain.create(&create);
    assert_eq!(pool, planned);
    assert_ne!(chain.create(&format!("{create} --dry-run")), pool);

    let (as_alice, as_operator) =
        (format!("{pool} --key {alice}"), format!("{pool} --key {operator}"));
    chain.rejects(&format!("deposit {as_alice} --amount 901"), "backs only 900 more tokens");
    chain.pool(&format!("deposit {as_alice} --amount 400"));
    let node = chain.node(3);
    chain.rejects(&format!("launch {as_alice} {node}"), "only the operator");
    chain.rejects(&format!("launch {as_operator} {node}"), "500 of the minimum stake");
    chain.rejects(&format!("unjail {as_operator}"), "`ande pool launch`");
    chain.rejects(&format!("redeem {as_alice}"), "the pool is open for 500 more tokens");
    chain.rejects(&format!("exit {as_alice}"), "the pool is open");

    chain.pool(&format!("exit {as_operator}"));
    let account = TestValidator::new(2, ENDPOINT).key.address();
    let shown = chain.pool(&format!("show {pool} --account {account}"));
    assert_eq!(
        (&shown["stage"], &shown["commission_percent"]),
        (&"redeemable".into(), &"7.5".into())
    );
    assert_eq!(shown["account"]["redeemable"], "400");
    assert_eq!(chain.pool(&format!("redeem {as_alice}"))["paid"][0]["tokens"], "400");
    chain.rejects(&format!("redeem {as_alice}"), "nothing; for rewards in another token");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imitation_and_a_pool_of_another_chain_get_no_deposit() {
    let chain = Chain::start().await;
    let (l1, key) = (&chain.l1, chain.account(1, 1_000).await);
    let genuine = chain.create(&format!("--key {key} --bond 100"));
    let operator = TestValidator::new(1, ENDPOINT).key.address();
    let copy = AndePool::deploy(l1.bank(), l1.consensus, operator, wei(100), U256::ONE, U256::ZERO);
    let copy = *copy.await.unwrap().address();
    chain.rejects(&format!("deposit {copy} --key {key} --amount 1"), "not a genuine pool");

    let other = *AndeConsensus::deploy(l1.bank()).await.unwrap().address();
    let line = format!("deposit {genuine} --key {key} --amount 1 --consensus {other}");
    chain.rejects(&line, "stakes in the consensus contract");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pool_collects_rewards_and_it_and_a_validator_leave_jail_and_change_their_endpoints() {
    let chain = Chain::start_with(JAIL_PLAN).await;
    let (l1, key) = (&chain.l1, chain.account(9, 1_000).await);
    let pool = chain.create(&format!("--key {key} --bond 100"));
    let operator = format!("{pool} --key {key}");
    chain.pool(&format!("deposit {operator} --amount 900"));
    chain.pool(&format!("launch {operator} {}", chain.node(1)));
    let others = [2, 3, 4].map(|number| TestValidator::new(number, ENDPOINT));
    for validator in &others {
        l1.register(validator).await;
    }
    let bank = l1.bank();
    let consensus = AndeConsensus::new(l1.consensus, &bank);
    l1.give_tokens(consensus.owner().call().await.unwrap(), 400).await;
    let rewards = AndeRewards::deploy(&bank, l1.consensus).await.unwrap();
    let token = AndeToken::new(l1.token, &bank);
    token.approve(*rewards.address(), wei(400)).send().await.unwrap().watch().await.unwrap();
    let fund = rewards.fundTimed(l1.token, 1, 1, wei(400).to(), U256::ONE);
    fund.send().await.unwrap().watch().await.unwrap();
    chain.close_epoch(None).await;
    l1.rpc("evm_increaseTime", (10,)).await;
    chain.close_epoch(None).await;
    chain.pool(&format!("collect {operator} --rewards {}", rewards.address()));
    assert_eq!(token.balanceOf(*rewards.address()).call().await.unwrap(), wei(300));

    let second = key_file(chain.dir.path(), &others[0]);
    let status = |id| json(l1, &["validator", "show", &format!("{id}"), "--json"])["status"].take();
    let unjails = [format!("pool unjail {operator}"), format!("validator unjail --key {second}")];
    for (id, unjail) in (1..).zip(unjails) {
        chain.close_epoch(Some(id)).await;
        for _ in 0..4 {
            chain.close_epoch(None).await;
        }
        assert_eq!(status(id), "jailed");
        json(l1, &format!("{unjail} --json").split(' ').collect::<Vec<_>>());
        assert_eq!(status(id), "active");
        for _ in 0..3 {
            chain.close_epoch(None).await;
        }
    }

    let next = TestValidator::new(5, ENDPOINT);
    chain
        .pool(&format!("rotate-signer {operator} --new-key {}", key_file(chain.dir.path(), &next)));
    let node = next.node.id();
    chain.pool(&format!("update {operator} --endpoint http://127.0.0.1:2 --node-id {node}"));
    let validator = &chain.pool(&format!("show {pool}"))["validator"];
    assert_eq!(validator["signer"], format!("{:#x}", next.key.address()));
    assert_eq!(validator["endpoint"], "http://127.0.0.1:2");
    let node = others[0].node.id();
    let update = format!("validator update --key {second} --node-id {node} --endpoint {ENDPOINT}0");
    json(l1, &format!("{update} --json").split(' ').collect::<Vec<_>>());
    assert_eq!(consensus.getValidator(2).call().await.unwrap().rpcEndpoint, "http://127.0.0.1:10");

    l1.rpc("evm_increaseTime", (400 * 86_400,)).await;
    l1.mine(1).await;
    consensus.declareHalt().send().await.unwrap().watch().await.unwrap();
    chain.pool(&format!("confirm-presence {operator}"));
    let confirmed = consensus.PresenceConfirmed_filter().from_block(0).query().await.unwrap();
    assert_eq!(Vec::from_iter(confirmed.iter().map(|(event, _)| event.id)), [1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_operates_a_pool_from_its_creation_to_its_redemption() {
    let chain = Chain::start().await;
    let safe = Safe::deploy(&chain.l1).await;
    let from: Address = *safe.contract.address();
    chain.l1.give_tokens(from, 1_000).await;
    let execute = async |line: String| {
        let file = chain.dir.path().join(line.split(' ').next().unwrap()).display().to_string();
        let done = chain.pool(&format!("{line} --from {from} --safe-batch {file}"));
        safe.execute(&file).await;
        done
    };
    let created = execute("create --bond 100".to_owned()).await;
    let pool = created["pool"].as_str().unwrap();
    execute(format!("deposit {pool} --amount 900")).await;
    execute(format!("launch {pool} {}", chain.node(1))).await;
    let next = TestValidator::new(2, ENDPOINT);
    execute(format!("rotate-signer {pool} --new-key {}", key_file(chain.dir.path(), &next))).await;
    execute(format!("update {pool} --endpoint http://127.0.0.1:2 --node-id {}", next.node.id()))
        .await;
    let validator = &chain.pool(&format!("show {pool}"))["validator"];
    assert_eq!(validator["signer"], format!("{:#x}", next.key.address()));
    assert_eq!(validator["endpoint"], "http://127.0.0.1:2");

    // The consensus contract receives these calls, for which the validator has no need.
    for (command, reason) in [("unjail", "is active"), ("confirm-presence", "after a halt")] {
        let words = ["pool", command, pool, "--from", &from.to_string(), "--dry-run"];
        let (_, _, err) = ande(&chain.l1, &words);
        assert!(err.contains(reason), "{command}: {err}");
    }

    // The chain is not launched, so the stake is free at once.
    execute(format!("exit {pool}")).await;
    execute(format!("redeem {pool}")).await;
    let shown = chain.pool(&format!("show {pool} --account {from}"));
    assert_eq!(
        (&shown["balance"], &shown["account"]["redeemed_shares"]),
        (&"0".into(), &"900".into())
    );
}
