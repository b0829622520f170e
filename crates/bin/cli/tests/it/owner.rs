//! `ande owner` on anvil, with OpenZeppelin's timelock and Safe's own contracts.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, B256, Bytes, U256, utils::parse_ether},
    providers::Provider as _,
    rpc::types::TransactionRequest,
    sol,
    sol_types::{SolCall as _, SolValue as _},
};
use ande_config::{NetworkContracts, NetworkFile, NetworkSettings};
use ande_contracts::{AndeConsensus, AndeForks};
use ande_deploy::genesis::{Executor, genesis_file, write_genesis};
use ande_devnet::repository_root;
use ande_l1::test_support::{L1_CHAIN_ID, L2_CHAIN_ID, TestL1, TestValidator};
use serde_json::{Value, json, value::RawValue};
use tempfile::TempDir;

use crate::{
    safe::{Safe, run_cast},
    validator::{PLAN, key_file},
};

const TIMELOCK: &str =
    "node_modules/@openzeppelin/contracts/build/contracts/TimelockController.json";
const DELAY: u64 = 48 * 3_600;
const NEWCOMER: Address = Address::repeat_byte(0x11);

sol! {
    #[sol(rpc)]
    interface ITimelock {
        function scheduleBatch(
            address[] targets, uint256[] values, bytes[] payloads, bytes32 predecessor,
            bytes32 salt, uint256 delay
        );
        function updateDelay(uint256 delay);
    }
}

/// A permissioned chain, and a directory with its `network.json`, `owner.key` and `any.key`.
pub struct Chain {
    pub l1: TestL1,
    pub dir: TempDir,
    pub key: TestValidator,
}

impl Chain {
    pub async fn start() -> Self {
        let (l1, dir) = (TestL1::start(PLAN).await, tempfile::tempdir().unwrap());
        let consensus = AndeConsensus::new(l1.consensus, l1.bank());
        let mut config = consensus.config().call().await.unwrap();
        config.permissioned = true;
        consensus.configure(config).send().await.unwrap().get_receipt().await.unwrap();
        let key = TestValidator::new(7, "");
        for (name, account) in [("owner.key", &key), ("any.key", &TestValidator::new(8, ""))] {
            l1.fund(account.key.address()).await;
            std::fs::rename(key_file(dir.path(), account), dir.path().join(name)).unwrap();
        }
        let forks = AndeForks::deploy(l1.bank(), l1.consensus, 604_800).await.unwrap();
        write_network(dir.path(), l1.consensus, *forks.address());
        Self { l1, dir, key }
    }

    /// Registers the two validators that launch the chain. The bank must still be the owner.
    pub async fn launch(&self) {
        for validator in [1, 2].map(|number| TestValidator::new(number, "http://127.0.0.1:1")) {
            let consensus = AndeConsensus::new(self.l1.consensus, self.l1.bank());
            let allow = consensus.setAllowed(validator.key.address(), true);
            allow.send().await.unwrap().get_receipt().await.unwrap();
            self.l1.register(&validator).await;
        }
    }

    pub async fn hand_over(&self, owner: Address) {
        let (consensus, bank) = (self.l1.consensus, self.l1.bank());
        let before = AndeConsensus::new(consensus, &bank).owner().call().await.unwrap();
        let transfer = AndeConsensus::transferOwnershipCall::from((owner,)).abi_encode();
        let accept = AndeConsensus::acceptOwnershipCall {}.abi_encode();
        for (from, input) in [(before, transfer), (owner, accept)] {
            self.l1.fund(from).await;
            self.l1.rpc("anvil_impersonateAccount", (from,)).await;
            let call = TransactionRequest::default().from(from).to(consensus);
            let sent = bank.root().send_transaction(call.input(input.into())).await.unwrap();
            assert!(sent.get_receipt().await.unwrap().status());
        }
    }

    pub async fn give_to_timelock(&self, proposer: Address, executor: Address) -> Address {
        let artifact = std::fs::read(repository_root().join(TIMELOCK)).unwrap();
        let artifact: Value = serde_json::from_slice(&artifact).unwrap();
        let code: Bytes = artifact["bytecode"].as_str().unwrap().parse().unwrap();
        let arguments = (DELAY, vec![proposer], vec![executor], Address::ZERO).abi_encode_params();
        let input = [code.as_ref(), &arguments].concat().into();
        let timelock =
            RawCallBuilder::new_raw_deploy(self.l1.bank(), input).deploy().await.unwrap();
        self.hand_over(timelock).await;
        timelock
    }

    pub async fn wait(&self) {
        self.pass(DELAY).await;
    }

    pub async fn pass(&self, seconds: u64) {
        self.l1.rpc("evm_increaseTime", (seconds,)).await;
        self.l1.mine(1).await;
    }

    pub fn run(&self, line: &str) -> (bool, String, String) {
        let words: Vec<_> = line.split_whitespace().collect();
        let output = ande_l1::test_support::unreliable::run(&self.l1.anvil.url(), &words, |url| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
            command.args(&words).current_dir(self.dir.path());
            command.env("CONSENSUS_RPC_URL", url).env_remove("ANDE_CONFIG");
            command
        });
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (output.status.success(), text(&output.stdout), text(&output.stderr))
    }

    #[track_caller]
    pub fn text(&self, line: &str) -> String {
        let (ok, out, err) = self.run(line);
        assert!(ok, "{line}: {err}");
        out
    }

    #[track_caller]
    pub fn owner(&self, words: &str) -> Value {
        let out = self.text(&format!("owner {words} --network network.json --json"));
        serde_json::from_str(&out).unwrap()
    }

    /// Checks the state that a command reports, and the number of its transactions.
    #[track_caller]
    pub fn expect(&self, words: &str, state: &str, steps: usize) -> Value {
        let done = self.owner(words);
        let found = (done["state"].as_str().unwrap(), done["steps"].as_array().unwrap().len());
        assert_eq!(found, (state, steps), "{words}: {done}");
        done
    }

    #[track_caller]
    pub fn rejects(&self, words: &str, reason: &str) {
        let (ok, out, err) = self.run(&format!("owner {words} --network network.json"));
        assert!(!ok && err.contains(reason), "{words}: {out}{err}");
    }

    /// Returns the value that a parameter will have in the next frozen set, if it changes.
    fn next(&self, name: &str) -> Value {
        let shown = self.owner("show");
        let mut parameters = shown["parameters"].as_array().unwrap().iter();
        parameters.find(|it| it["name"] == name).unwrap()["next"].clone()
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

/// Returns the arguments of the `ande` commands that a page for chain owners shows.
pub fn documented<const N: usize>(page: &str) -> [String; N] {
    let page = repository_root().join("docs/chain-owners").join(page);
    let page = std::fs::read_to_string(page).unwrap();
    let lines = page.lines().filter_map(|line| line.trim().strip_prefix("ande "));
    lines.map(str::to_owned).collect::<Vec<_>>().try_into().unwrap()
}

/// Writes the network file of a chain that is still at Prague.
fn write_network(dir: &Path, consensus: Address, forks: Address) {
    let genesis_hash = write_genesis(dir, Executor::Evm, L2_CHAIN_ID).unwrap();
    let genesis = std::fs::read(genesis_file(dir)).unwrap();
    let mut genesis: Value = serde_json::from_slice(&genesis).unwrap();
    genesis["config"]["forkContractAddress"] = json!(forks);
    genesis["config"].as_object_mut().unwrap().remove("osakaTime");
    let network = NetworkFile {
        format: NetworkFile::FORMAT,
        name: "test".into(),
        l2_chain_id: L2_CHAIN_ID,
        l1_chain_id: L1_CHAIN_ID,
        l1_deployment_block: 0,
        genesis_hash,
        contracts: NetworkContracts { consensus, ..NetworkContracts::default() },
        settings: NetworkSettings::default(),
        genesis: RawValue::from_string(genesis.to_string()).unwrap(),
    };
    network.write(&dir.join(NetworkFile::NAME)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_governs_through_the_timelock_as_the_page_describes() {
    let chain = Chain::start().await;
    chain.launch().await;
    let safe = Safe::deploy(&chain.l1).await;
    let address = safe.contract.address().to_string();
    chain.give_to_timelock(*safe.contract.address(), Address::ZERO).await;
    let lines = documented::<4>("owner-tasks.md").map(|line| line.replace("$SAFE", &address));
    let [set, show, execute, cancel] = lines.each_ref().map(String::as_str);
    let sign = async |name: &str| safe.execute(chain.file(name).to_str().unwrap()).await;

    let said = chain.text(&format!("{set} --json"));
    let planned: Value = serde_json::from_str(&said).unwrap();
    assert_eq!(planned["changes"], json!(["set minStake to 2000", "set unbondingDelay to 28d"]));
    let id = planned["operation"].as_str().unwrap();
    let (execute, cancel) = (execute.replace("$OPERATION", id), cancel.replace("$OPERATION", id));
    assert!(chain.text(show).contains("No operation is pending"));
    sign("set.json").await;
    let shown = chain.text(show);
    assert!(shown.contains(&format!("{id} waits until 20")), "{shown}");
    assert!(shown.contains("a timelock of 2d") && shown.contains("  set minStake to 2000\n"));
    assert!(chain.text(set).contains("already scheduled"));
    assert!(chain.run(&execute).2.contains("not ready"));

    chain.text(&cancel);
    sign("cancel.json").await;
    assert!(chain.text(&cancel).contains("already cancelled"));
    assert!(chain.run(&execute).2.contains("was cancelled"));
    assert!(chain.text(show).contains("No operation is pending"));

    sign("set.json").await;
    chain.wait().await;
    assert_eq!(chain.owner("show")["pending"].as_array().unwrap().len(), 1);
    assert!(chain.text(set).contains(&format!("ready.\nRun: ande owner execute {id}")));
    assert_eq!(chain.next("minStake"), Value::Null);
    assert!(chain.text(&execute).contains("now done"));
    assert_eq!(
        (chain.next("minStake"), chain.next("unbondingDelay")),
        (json!("2000"), json!("28d"))
    );
    for repeated in [set, &execute] {
        assert!(chain.text(repeated).contains("already done"));
    }
    assert!(chain.run(&cancel).2.contains("was executed"));

    let as_safe = format!("--from {address} --safe-batch wrong.json");
    for (words, reason) in [
        ("set unbondingDelay=21d", "unbondingDelay must be from 28d to 60d"),
        ("set minStake=3000 haltTimeout=15d", "haltTimeout must be from 1h to 14d"),
        (&format!("set slashSink={NEWCOMER}"), "the parameters are"),
        ("set quorum=1/2", "quorum must be 2/3"),
        ("set mode=standing", "mode must be"),
        ("set minValidators=3", "the bridge stops withdrawals"),
        ("set minStake=1 min-stake=2", "given twice"),
        ("set minFee=1", "no effect on a chain without fees"),
        ("set gasLimit=5", "gasLimit must be from 20000000 to 1000000000"),
        ("set batchIntervalMs=20m", "the chain would wait for L1 in every epoch"),
        ("set minStake=2 --at 1803902400", "takes no --at"),
        ("set gasLimit=30000000 --at 1803902400000", "the time must be from"),
        ("schedule-fork osaka --at 2020-01-01T00:00:00Z", "in the past"),
        ("schedule-fork osaka --at 1803902400000", "the time must be from"),
        ("schedule-fork prague --at 1803902400", "already activates prague"),
        ("schedule-fork osaca --at 1803902400", "prague, osaka"),
        (&format!("cancel {}", B256::repeat_byte(1)), "have no operation"),
    ] {
        chain.rejects(&format!("{words} {as_safe}"), reason);
    }
    assert!(!chain.file("wrong.json").exists());
    chain.rejects("open-registration --key any.key", "lacks the proposer role");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_schedules_and_executes_every_task() {
    let chain = Chain::start().await;
    chain.launch().await;
    let proposer = chain.key.key.address();
    let timelock = chain.give_to_timelock(proposer, proposer).await;
    let consensus = AndeConsensus::new(chain.l1.consensus, chain.l1.bank());
    let complete = async |task: &str| {
        let task = format!("{task} --key owner.key");
        let scheduled = chain.expect(&task, "waiting", 1);
        assert!(scheduled["ready_at"].is_u64());
        assert_eq!(chain.expect(&task, "waiting", 0)["operation"], scheduled["operation"]);
        chain.wait().await;
        let execute = format!("execute {}", scheduled["operation"].as_str().unwrap());
        chain.rejects(&format!("{execute} --key any.key"), "lacks the executor role");
        let done = chain.expect(&format!("{execute} --key owner.key"), "done", 1);
        assert_eq!(done["changes"], scheduled["changes"]);
        chain.expect(&task, "done", 0);
    };

    // The second `allow` has the same calls as an operation that is done.
    for (task, is_allowed) in [("allow", true), ("disallow", false), ("allow", true)] {
        complete(&format!("{task} {NEWCOMER}")).await;
        assert_eq!(consensus.isAllowed(NEWCOMER).call().await.unwrap(), is_allowed);
        let allowed = chain.owner("show")["allowed"].clone();
        assert_eq!(allowed.as_array().unwrap().contains(&json!(NEWCOMER)), is_allowed);
    }
    let task = format!("remove-validator 2 --successor {NEWCOMER}");
    let scheduled = chain.expect(&format!("{task} --key owner.key"), "waiting", 1);
    let operation = scheduled["operation"].as_str().unwrap();
    chain.owner(&format!("cancel {operation} --key owner.key"));
    chain.rejects(&format!("execute {operation} --key owner.key"), "was cancelled");
    complete(&task).await;
    complete("cancel-removal").await;
    chain.rejects(&format!("set-guardian {timelock} --key owner.key"), "too slow");
    complete(&format!("set-guardian {NEWCOMER}")).await;
    assert_eq!(consensus.guardian().call().await.unwrap(), NEWCOMER);
    let time = ande_util::clock::now_ms() / 1_000 + 100 * 86_400;
    complete(&format!("schedule-fork osaka --at {time}")).await;
    complete("cancel-fork").await;
    complete("set gasLimit=50000000 batchData=calldata").await;
    let shown = chain.text("owner show --network network.json");
    assert!(
        shown.contains("auto, then calldata from 20") && shown.contains("once a quorum"),
        "{shown}"
    );
    chain.rejects("set gasLimit=40000000 --key owner.key", "run `ande owner cancel-fork`");
    complete("cancel-fork").await;
    complete("open-registration").await;
    assert!(!consensus.config().call().await.unwrap().permissioned);
    chain.rejects(&format!("disallow {NEWCOMER} --key owner.key"), "open to everybody");

    // Another tool schedules a batch of one call, with a salt of its own.
    let call =
        Bytes::from(ITimelock::updateDelayCall { delay: U256::from(3 * DELAY) }.abi_encode());
    let other_tool = ITimelock::new(timelock, chain.l1.provider(&chain.key.key));
    let (salt, delay) = (B256::repeat_byte(5), U256::from(DELAY));
    let (targets, values) = (vec![timelock], vec![U256::ZERO]);
    let batch =
        other_tool.scheduleBatch(targets, values, vec![call.clone()], B256::ZERO, salt, delay);
    batch.send().await.unwrap().get_receipt().await.unwrap();
    chain.wait().await;
    let pending = chain.owner("show")["pending"][0].clone();
    assert_eq!(
        pending["changes"][0],
        format!("call {timelock} with 0 ether and the calldata {call}")
    );
    let id = pending["operation"].as_str().unwrap();
    chain.expect(&format!("execute {id} --key owner.key"), "done", 1);
    assert_eq!(chain.owner("show")["timelock_delay_seconds"], 3 * DELAY);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_without_a_timelock_calls_directly() {
    let chain = Chain::start().await;
    chain.rejects("set minStake=5 --dry-run", "only after the chain has launched");
    chain.launch().await;
    let (owner, consensus) = (chain.key.key.address(), chain.l1.consensus);
    chain.hand_over(owner).await;
    chain.rejects("set minStake=5 --key any.key", &format!("the owner is {owner}"));
    chain.rejects(&format!("execute {} --key owner.key", B256::ZERO), "is not a timelock");
    chain.rejects(&format!("show --consensus {NEWCOMER}"), "--consensus differs");
    chain.expect("set minStake=0005.5 --key owner.key", "done", 1);
    chain.expect("set minStake=5.5 haltTimeout=36h --key owner.key", "done", 1);
    assert_eq!(chain.next("haltTimeout"), "1d12h");
    let updates = AndeConsensus::new(consensus, chain.l1.bank());
    let updates = updates.ParamUpdated_filter().from_block(0).query().await.unwrap();
    let values: Vec<U256> = updates.iter().map(|(update, _)| update.newValue).collect();
    assert_eq!(values, [parse_ether("5.5").unwrap(), U256::from(36 * 3_600)]);

    run_cast(
        &chain.text(&format!(
            "owner allow {NEWCOMER} --network network.json --from {owner} --dry-run"
        )),
    );
    chain.expect(&format!("allow {NEWCOMER} --key owner.key"), "done", 0);

    let safe = Safe::deploy(&chain.l1).await;
    let from = *safe.contract.address();
    chain.hand_over(from).await;
    chain.expect(&format!("set-guardian {NEWCOMER} --from {from} --safe-batch b.json"), "done", 1);
    assert_eq!(chain.owner("show")["guardian"], Value::Null);
    safe.execute(chain.file("b.json").to_str().unwrap()).await;
    assert_eq!(chain.owner("show")["guardian"], json!(NEWCOMER));

    // Other commands take the network file too, and check L1's chain ID against it.
    let list = "validator list --network network.json";
    assert!(chain.text(list).contains("http://127.0.0.1:1"));
    chain.l1.rpc("anvil_setChainId", (5,)).await;
    assert!(chain.run(list).2.contains("serves chain 5"));
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_can_run_with_every_value_that_the_contract_allows() {
    let chain = Chain::start().await;
    let forks = AndeForks::deploy(chain.l1.bank(), chain.l1.consensus, 1).await.unwrap();
    for parameter in ande_primitives::forks::Parameter::ALL {
        let bounds = forks.bounds(parameter.key()).call().await.unwrap();
        for bound in [bounds.min, bounds.max] {
            assert_eq!(parameter.check(bound.to()), Ok(()));
        }
    }
}
