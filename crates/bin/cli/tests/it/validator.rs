//! The tool against the real contracts on anvil.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use alloy::{
    network::{EthereumWallet, TransactionBuilder as _},
    primitives::{Address, utils::parse_ether},
    providers::{Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
};
use ande_l1::test_support::{Liar, Lie, Plan, TestL1, TestValidator, eventually};
use serde_json::Value;

pub const PLAN: Plan = Plan { rotation: 5, windows: 4, min_validators: 2 };

/// Runs `ande`; what it printed on both outputs, and whether it was content.
pub fn ande(l1: &TestL1, words: &[&str]) -> (bool, String, String) {
    let (group, rest) = words.split_first().unwrap();
    let output = ande_l1::test_support::unreliable::run(&l1.anvil.url(), words, |url| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        command.arg(group).args(["--l1-rpc", url, "--consensus", &l1.consensus.to_string()]);
        command.args(rest).env_remove("ANDE_CONFIG").env_remove("ANDE_PASSWORD_FILE");
        command.env_remove("ANDE_KEYSTORE_PASSWORD");
        command
    });
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.success(), text(&output.stdout), text(&output.stderr))
}

pub fn json(l1: &TestL1, words: &[&str]) -> Value {
    let (ok, out, err) = ande(l1, words);
    assert!(ok, "{words:?}: {err}");
    serde_json::from_str(&out).unwrap()
}

pub fn key_file(dir: &Path, validator: &TestValidator) -> String {
    use std::os::unix::fs::PermissionsExt as _;
    let file = dir.join(validator.key.address().to_string());
    std::fs::write(&file, hex::encode(validator.key.signing_key().to_bytes())).unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
    file.to_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn who_leaves_before_the_launch_has_its_stake_at_once() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let alone = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&alone).await;
    let key = key_file(dir.path(), &alone);
    let (ok, out, err) = ande(&l1, &["validator", "exit", "--key", &key]);
    assert!(ok && out.contains("leaves immediately"), "{out}{err}");
    assert!(!ande(&l1, &["validator", "show", "1"]).1.contains("unlocked"));
    assert!(ande(&l1, &["validator", "claim", "--key", &key]).0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_validator_registers_adds_stake_and_moves() {
    let dir = tempfile::tempdir().unwrap();
    let l1 = TestL1::start(PLAN).await;
    let other = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&other).await;

    let mine = TestValidator::new(2, "http://127.0.0.1:2");
    let key = key_file(dir.path(), &mine);
    let node = mine.node.id().to_string();
    let register = |stake: &'static str| {
        ["validator", "register", "--key", key.as_str(), "--node-id", node.as_str()]
            .into_iter()
            .chain(["--endpoint", "https://mine.example:8545", "--stake", stake])
            .collect::<Vec<_>>()
    };
    // Nothing to pay with, then nothing to stake.
    l1.fund(mine.key.address()).await;
    let (ok, _, err) = ande(&l1, &register("1000"));
    assert!(!ok && err.contains("has 0 tokens"), "{err}");
    l1.give_tokens(mine.key.address(), 2_000).await;
    let (ok, _, err) = ande(&l1, &register("0.5"));
    assert!(!ok && err.contains("the contract rejects the call"), "{err}");

    // The contract would accept these, but peers and `ande doctor` do not.
    let taken = other.node.id().to_string();
    for (old, new, reason) in [
        (node.as_str(), taken.as_str(), "validator 1 is registered with this node ID"),
        ("https://mine.example:8545", "https://mine.example/rpc", "has a path"),
    ] {
        let words = register("1000").into_iter().map(|word| if word == old { new } else { word });
        let (ok, _, err) = ande(&l1, &words.collect::<Vec<_>>());
        assert!(!ok && err.contains(reason), "{err}");
    }

    // A dry run sends nothing and says what cast would send.
    let mut words = register("1000");
    words.push("--dry-run");
    let (ok, out, err) = ande(&l1, &words);
    assert!(ok, "{err}");
    assert!(out.contains("'approve(address,uint256)'"), "{out}");
    assert!(out.contains("'registerValidator(bytes32,string,uint256)'"), "{out}");
    assert!(!out.contains(&hex::encode(mine.key.signing_key().to_bytes())));
    assert_eq!(json(&l1, &["validator", "list", "--json"]).as_array().unwrap().len(), 1);

    let mut words = register("1000");
    words.push("--json");
    let done = json(&l1, &words);
    assert_eq!(done["validator"], 2);
    assert_eq!(done["steps"].as_array().unwrap().len(), 2);
    let (ok, _, err) = ande(&l1, &register("1000"));
    assert!(!ok && err.contains("already owns a validator"), "{err}");

    let (ok, _, err) = ande(&l1, &["validator", "top-up", "--key", &key, "--stake", "500.25"]);
    assert!(ok, "{err}");
    // The same owner out of a keystore.
    let (keystore, password) = (dir.path().join("owner.json"), dir.path().join("password"));
    ande_signing::keys::write_keystore(&keystore, &mine.key, "owner's word").unwrap();
    ande_signing::keys::write_secret(&password, "owner's word\n").unwrap();
    let (keystore, password) = (keystore.to_str().unwrap(), password.to_str().unwrap());
    let words = ["validator", "top-up", "--keystore", keystore, "--stake", "1", "--dry-run"];
    let opened = [&words[..], &["--password-file", password, "--json"]].concat();
    let planned = json(&l1, &opened);
    assert_eq!(planned["owner"], serde_json::json!(mine.key.address()));
    let (ok, _, err) = ande(&l1, &words);
    assert!(!ok && err.contains("--password-file"), "{err}");
    let (ok, _, err) = ande(&l1, &[&words[..], &["--key", &key]].concat());
    assert!(!ok && err.contains("cannot be used with"), "{err}");
    let shown = json(&l1, &["validator", "show", "2", "--json"]);
    assert_eq!(shown["stake"], "1500.25");
    assert_eq!(shown["endpoint"], "https://mine.example:8545");
    assert_eq!(shown["node"], node.as_str());
    let address = mine.key.address().to_string();
    assert_eq!(json(&l1, &["validator", "show", &address, "--json"]), shown);
    let (ok, out, _) = ande(&l1, &["validator", "list"]);
    assert!(ok && out.lines().count() == 3, "{out}");

    // Two validators launch the chain: there is a schedule.
    let turns = json(&l1, &["schedule", "--windows", "12", "--json"]);
    let turns = turns.as_array().unwrap();
    assert_eq!(turns.len(), 12);
    for (turn, (from, to)) in turns.iter().zip([(1, 4), (5, 9)]) {
        assert_eq!((&turn["from_height"], &turn["to_height"]), (&from.into(), &to.into()));
    }
    let members = [other.key.address().to_string(), address];
    for turn in &turns[..8] {
        let proposer = turn["proposer"].as_str().unwrap().to_lowercase();
        assert!(members.iter().any(|member| member.to_lowercase() == proposer), "{turn}");
    }
    assert!(turns[8]["proposer"].is_null(), "epoch 2 is not frozen");
    assert_eq!(json(&l1, &["batches", "--json"]), serde_json::json!([]));

    // Its votes come from a new key, which agreed.
    let next = TestValidator::new(3, "");
    let new_key = key_file(dir.path(), &next);
    let rotate = ["validator", "rotate-signer", "--key", key.as_str(), "--new-key", &new_key];
    let (ok, out, err) = ande(&l1, &[&rotate[..], &["--dry-run"]].concat());
    assert!(ok && out.contains("'rotateSigner(uint32,address,uint256,bytes)' 2"), "{out} {err}");
    let (ok, out, err) = ande(&l1, &rotate);
    assert!(ok, "{err}");
    let consensus = ande_contracts::AndeConsensus::new(l1.consensus, l1.bank());
    let first = consensus.lastFrozenEpoch().call().await.unwrap() + 1;
    assert!(out.contains(&format!("votes from epoch {first} on")), "{out}");
    let signer = json(&l1, &["validator", "show", "2", "--json"])["signer"].clone();
    assert_eq!(signer, format!("{:#x}", next.key.address()));
    let (ok, _, err) = ande(&l1, &rotate);
    assert!(!ok && err.contains("the contract rejects the call"), "{err}");

    // It leaves; its stake stays locked.
    let (ok, _, err) = ande(&l1, &["validator", "unjail", "--key", &key]);
    assert!(!ok && err.contains("the contract rejects the call"), "{err}");
    let (ok, out, _) = ande(&l1, &["validator", "exit", "--key", &key, "--dry-run"]);
    assert!(ok && out.contains("'requestExit(uint32)' 2"), "{out}");
    assert_eq!(json(&l1, &["validator", "show", "2", "--json"])["status"], "active");
    let (ok, out, err) = ande(&l1, &["validator", "exit", "--key", &key]);
    assert!(ok, "{err}");
    let shown = json(&l1, &["validator", "show", "2", "--json"]);
    assert_eq!(shown["status"], "exiting");
    assert!(out.contains(&format!("leaves after epoch {}:", shown["last_duty_epoch"])), "{out}");
    let (ok, _, err) = ande(&l1, &["validator", "claim", "--key", &key]);
    assert!(!ok && err.contains("the contract rejects the call"), "{err}");

    let last = key_file(dir.path(), &other);
    let (ok, _, err) = ande(&l1, &["validator", "exit", "--key", &last]);
    assert!(!ok && err.contains("is the last validator"), "{err}");
    let (ok, _, err) = ande(&l1, &["validator", "exit", "--key", &last, "--force", "--dry-run"]);
    assert!(ok, "{err}");
}

#[tokio::test(flavor = "multi_thread")]
async fn events_are_searched_back_to_the_deployment_as_endpoints_allow() {
    let l1 = TestL1::start(PLAN).await;
    l1.mine(30).await;
    let endpoint = Liar::start(l1.anvil.url()).await;
    for (lie, command) in [
        (Lie::LogsFrom(1), "evidence"),
        (Lie::LogsFrom(1), "batches"),
        (Lie::FewLogs(5), "evidence"),
        (Lie::LogsFrom(25), "evidence"),
        (Lie::LogsFrom(25), "batches"),
    ] {
        endpoint.tell(lie);
        let mut tool = Command::new(env!("CARGO_BIN_EXE_ande"));
        tool.args([command, "--json", "--l1-rpc", endpoint.url().as_str()]);
        tool.args(["--consensus", &l1.consensus.to_string()]).env_remove("ANDE_CONFIG");
        let output = tokio::task::spawn_blocking(move || tool.output().unwrap()).await.unwrap();
        let found = serde_json::from_slice::<Vec<Value>>(&output.stdout).ok();
        let notes = String::from_utf8_lossy(&output.stderr);
        assert_eq!(found, Some(Vec::new()), "{lie:?}: {notes}");
        assert_eq!(notes.contains("up to block 24"), matches!(lie, Lie::LogsFrom(25)), "{notes}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_public_l1_the_voting_key_cannot_control_the_stake() {
    let (dir, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let (owner, node) = (TestValidator::new(4, ""), TestValidator::new(5, ""));
    let (cold, hot) = (key_file(dir.path(), &owner), key_file(dir.path(), &node));
    for account in [&owner, &node].map(|it| it.key.address()) {
        l1.fund(account).await;
        l1.give_tokens(account, 1_000).await;
    }
    l1.rpc("anvil_setChainId", (11_155_111,)).await;
    let run = |line: String| ande(&l1, &line.split(' ').collect::<Vec<_>>());
    let rejects = |line: String| {
        let (ok, out, err) = run(line);
        assert!(!ok && err.contains("both vote and control the stake"), "{out}{err}");
    };
    let id = node.node.id();
    let register =
        format!("validator register --node-id {id} --endpoint http://a.example:1 --stake 1000");
    rejects(format!("{register} --key {hot} --dry-run"));
    rejects(format!("{register} --key {hot} --signer-key {hot}"));
    let (ok, _, err) = run(format!("{register} --key {cold} --signer-key {hot}"));
    assert!(ok, "{err}");
    rejects(format!("validator rotate-signer --key {cold} --new-key {cold}"));
    assert!(run(format!("validator offer --key {cold} {}", node.key.address())).0);
    rejects(format!("validator accept --key {hot} 1"));
}

/// An owner whose key is nowhere near the node registers the key that the node votes with.
#[tokio::test(flavor = "multi_thread")]
async fn an_owner_registers_the_key_of_the_node() {
    let dir = tempfile::tempdir().unwrap();
    let l1 = TestL1::start(PLAN).await;
    let (owner, node) = (TestValidator::new(4, ""), TestValidator::new(5, ""));
    let (key, signer) = (key_file(dir.path(), &owner), key_file(dir.path(), &node));
    l1.fund(owner.key.address()).await;
    l1.give_tokens(owner.key.address(), 1_000).await;
    let id = node.node.id().to_string();
    let words = ["validator", "register", "--key", &key, "--signer-key", &signer, "--node-id", &id];
    let more = ["--endpoint", "https://mine.example:8545", "--stake", "1000", "--json"];
    assert_eq!(json(&l1, &[&words[..], &more].concat())["validator"], 1);
    let shown = json(&l1, &["validator", "show", "1", "--json"]);
    assert_eq!(shown["signer"], format!("{:#x}", node.key.address()));
    assert_eq!(shown["owner"], format!("{:#x}", owner.key.address()));

    // The key of the node is enough to come back from jail, and not to leave.
    let (ok, out, err) = ande(&l1, &["validator", "unjail", "--key", &signer, "--dry-run"]);
    assert!(ok && out.contains("'unjail(uint32)' 1"), "{out}{err}");
    let (ok, _, err) = ande(&l1, &["validator", "exit", "--key", &signer]);
    assert!(!ok && err.contains("owns no validator"), "{err}");
    let update = ["validator", "update", "--key", &key, "--node-id", &id, "--endpoint"];
    let (ok, _, err) = ande(&l1, &[&update[..], &["mine.example:8545"]].concat());
    assert!(!ok && err.contains("a URL such as"), "{err}");

    let heir = TestValidator::new(6, "");
    let (heirs_key, address) = (key_file(dir.path(), &heir), format!("{:#x}", heir.key.address()));
    l1.fund(heir.key.address()).await;
    let accept = ["validator", "accept", "--key", &heirs_key, "1", "--json"];
    let (ok, _, err) = ande(&l1, &accept);
    assert!(!ok && err.contains("the contract rejects the call"), "{err}");
    json(&l1, &["validator", "offer", "--key", &key, &address, "--json"]);
    assert_eq!(json(&l1, &accept)["validator"], 1);
    assert_eq!(json(&l1, &["validator", "show", "1", "--json"])["owner"], address);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_places_are_refused_with_advice() {
    let l1 = TestL1::start(PLAN).await;
    let run = |words: &[&str]| {
        let output = Command::new(env!("CARGO_BIN_EXE_ande"))
            .args(words)
            .env_remove("ANDE_CONFIG")
            .env_remove("CONSENSUS_RPC_URL")
            .output()
            .unwrap();
        assert!(!output.status.success(), "{words:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    let url = l1.anvil.url().to_string();
    let consensus = l1.consensus.to_string();
    assert!(run(&["validator", "list"]).contains("--config or --l1-rpc"));
    assert!(run(&["validator", "--l1-rpc", &url, "list"]).contains("--config or --consensus"));
    let nobody = "0x00000000000000000000000000000000000000aa";
    let error = run(&["validator", "--l1-rpc", &url, "--consensus", nobody, "list"]);
    assert!(error.contains("there is no contract at"), "{error}");
    let token = l1.token.to_string();
    let error = run(&["validator", "--l1-rpc", &url, "--consensus", &token, "list"]);
    assert!(error.contains("is not AndeConsensus"), "{error}");
    let closed = format!("http://127.0.0.1:{}", ande_test_ports::reserve().unwrap());
    let error = run(&["validator", "--l1-rpc", &closed, "--consensus", &consensus, "list"]);
    assert!(error.contains("does not respond"), "{error}");
    let error = run(&["schedule", "--l1-rpc", &url, "--consensus", &consensus]);
    assert!(error.contains("not launched"), "{error}");
    let place = ["--l1-rpc", url.as_str(), "--consensus", consensus.as_str()];
    let error = run(&[&["validator", "show", "7"], &place[..]].concat());
    assert!(error.contains("7"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_nonce_that_another_transaction_took_is_no_loss() {
    // As a node does that posts batches with the same key. Then come approval and stake.
    assert_eq!(
        nonces_of_a_top_up(|_| TransactionRequest::default().with_to(Address::ZERO)).await,
        3
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_was_sped_up_is_not_signed_again() {
    assert_eq!(nonces_of_a_top_up(|approval| approval).await, 2);
}

/// How many transactions get into blocks when the first of a top-up, the approval, is replaced.
async fn nonces_of_a_top_up(replace: fn(TransactionRequest) -> TransactionRequest) -> u64 {
    let dir = tempfile::tempdir().unwrap();
    let l1 = TestL1::start(PLAN).await;
    let mine = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&mine).await;
    let address = mine.key.address();
    l1.give_tokens(address, 100).await;
    let signer = PrivateKeySigner::from_signing_key(mine.key.signing_key().clone());
    let provider = ProviderBuilder::new()
        .wallet(EthereumWallet::from(signer))
        .connect_http(l1.anvil.url().as_str().parse().unwrap());
    let nonce = provider.get_transaction_count(address).await.unwrap();

    l1.rpc("evm_setAutomine", (false,)).await;
    let tool = Command::new(env!("CARGO_BIN_EXE_ande"))
        .args(["validator", "top-up", "--l1-rpc", l1.anvil.url().as_str()])
        .args(["--consensus", &l1.consensus.to_string(), "--stake", "100", "--json"])
        .args(["--key", &key_file(dir.path(), &mine)])
        .env_remove("ANDE_CONFIG")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    eventually("the tool has sent its first transaction", async || {
        let pending = provider.get_transaction_count(address).pending().await.unwrap();
        (pending > nonce).then_some(())
    })
    .await;
    let token = ande_contracts::AndeToken::new(l1.token, &provider);
    let approval = token.approve(l1.consensus, parse_ether("100").unwrap());
    let other = replace(approval.into_transaction_request())
        .with_nonce(nonce)
        .with_gas_limit(100_000)
        .with_max_fee_per_gas(100_000_000_000)
        .with_max_priority_fee_per_gas(50_000_000_000);
    let _other = provider.send_transaction(other).await.unwrap();
    l1.rpc("evm_setAutomine", (true,)).await;
    l1.mine(1).await;
    let output = tokio::task::spawn_blocking(|| tool.wait_with_output().unwrap()).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    provider.get_transaction_count(address).await.unwrap() - nonce
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receipt_that_comes_after_its_block_is_waited_for() {
    let l1 = TestL1::start(PLAN).await;
    let endpoint = Liar::start(l1.anvil.url()).await;
    endpoint.tell(Lie::NoReceipts);
    l1.automine(false).await;
    let bank = ande_devnet::Account::bank(endpoint.url().as_str()).unwrap();
    let sending =
        tokio::spawn(
            async move { bank.send_ether(Address::repeat_byte(7), parse_ether("1")?).await },
        );
    for _ in 0..2 {
        let before = endpoint.asked();
        let has_looked =
            async || (endpoint.asked() > before + 20 || sending.is_finished()).then_some(());
        eventually("it has looked often", has_looked).await;
        l1.mine(1).await;
    }
    endpoint.tell(Lie::None);
    sending.await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_is_not_shown_or_confirmed_is_not_signed_again() {
    let dir = tempfile::tempdir().unwrap();
    let l1 = TestL1::start(PLAN).await;
    let mine = TestValidator::new(1, "http://127.0.0.1:1");
    l1.register(&mine).await;
    let address = mine.key.address();
    let provider = ProviderBuilder::new().connect_http(l1.anvil.url());
    let endpoint = Liar::start(l1.anvil.url()).await;
    l1.rpc("evm_setAutomine", (false,)).await;
    for (lie, place) in [(Lie::Private, "http://a.example:1"), (Lie::Mute, "http://b.example:1")] {
        endpoint.tell(lie);
        let (nonce, before) =
            (provider.get_transaction_count(address).await.unwrap(), endpoint.asked());
        let mut tool = Command::new(env!("CARGO_BIN_EXE_ande"))
            .args(["validator", "update", "--l1-rpc", endpoint.url().as_str()])
            .args(["--consensus", &l1.consensus.to_string(), "--endpoint", place])
            .args(["--node-id", &mine.node.id().to_string()])
            .args(["--key", &key_file(dir.path(), &mine)])
            .env_remove("ANDE_CONFIG")
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        eventually("the tool has looked often", async || {
            (endpoint.asked() > before + 40 || tool.try_wait().unwrap().is_some()).then_some(())
        })
        .await;
        l1.mine(1).await;
        assert_eq!(provider.get_transaction_count(address).await.unwrap(), nonce + 1, "{lie:?}");
        let output =
            tokio::task::spawn_blocking(|| tool.wait_with_output().unwrap()).await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}
