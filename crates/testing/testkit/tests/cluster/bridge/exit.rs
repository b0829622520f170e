//! All validators and attesters vanish, and the users leave with the documented commands.

use std::{collections::BTreeMap, fs, path::PathBuf, time::Instant};

use alloy::{
    eips::eip4788::BEACON_ROOTS_ADDRESS,
    network::TransactionBuilder as _,
    primitives::{Address, Bytes, U256, address, bytes},
    providers::Provider as _,
    rpc::types::{TransactionReceipt, TransactionRequest},
    signers::local::PrivateKeySigner,
    sol_types::SolCall,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{
    AndeAttesters, AndeBridge, AndeBridgeProxy, AndeExit, AndeGate, AndeToken, AndeTokenBridge,
    AndeTokenFactory, AndeTokenGate,
};
use ande_devnet::{Account, BANK_KEY, fund, repository_root};
use ande_execution::GATE;
use ande_l1::LimitedBridge;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{addresses, arrived, documented::blocks};
use crate::{
    devnet::BUSY,
    documents::{can_run, path, run, run_despite_faults},
    eras::HOUR,
};

/// Whole tokens that each user has on L1 at the start.
const TOKENS: u64 = 1_000;
const WETH: Address = address!("0x4200000000000000000000000000000000000006");
const WETH_BUILD: &str =
    "tools/predeploy-contracts/node_modules/canonical-weth/build/contracts/WETH9.json";
/// A contract that burns all the gas of a call.
const BURNER: Address = Address::repeat_byte(0xfe);
/// The L1 account that the contract wallet names.
const RECIPIENT: Address = Address::repeat_byte(0x7e);
/// Creates a stand-in for a Safe, which passes the data of every call on to the gate.
const WALLET_CODE: Bytes = bytes!("6e365f5f375f5f365f5f61a4de5af1005f52600f6011f3");

/// The flags with which the guardian needs no rollup node.
const AS_GUARDIAN: &str = "--bridge $BRIDGE --l1-rpc $L1 --key guardian.key";

/// A user with a key file and the genesis in a directory, and funds on L1.
struct User {
    l1: Account,
    l2: Account,
    dir: PathBuf,
    variables: BTreeMap<String, String>,
    /// The receipts of the user's transactions on the rollup.
    receipts: Vec<TransactionReceipt>,
}

fn call(to: Address, call: &impl SolCall, value: U256) -> TransactionRequest {
    TransactionRequest::default().with_to(to).with_input(call.abi_encode()).with_value(value)
}

impl User {
    async fn new(cluster: &TestCluster, name: &str) -> Result<Self> {
        let (url, deployed) = (cluster.cluster().l1_url(), cluster.cluster().contracts());
        let (key, bank, dir) =
            (PrivateKeySigner::random(), Account::bank(&url)?, cluster.dir().join(name));
        fund(&bank, deployed.token, key.address(), TOKENS).await?;
        let balance = (key.address(), wei(100));
        let () = cluster.l1()?.raw_request("anvil_setBalance".into(), balance).await?;
        fs::create_dir(&dir)?;
        fs::copy(cluster.dir().join("genesis.json"), dir.join("genesis.json"))?;
        let variables = [
            ("L1", url.clone()),
            ("ATTESTER", cluster.attester(0)?.rpc_url()),
            ("L2", cluster.node(0)?.rpc_url()),
            ("RECIPIENT", RECIPIENT.to_string()),
            ("BRIDGE", addresses(cluster)?.bridge.to_string()),
            ("GUARDIAN", BANK_KEY.into()),
            ("KEY", key.to_bytes().to_string()),
            ("CONSENSUS", deployed.consensus.to_string()),
            ("COORDINATOR", deployed.coordinator.to_string()),
            // The users restore with the shortest retention.
            ("ANDE_EVM__HISTORY_BLOCKS", "1".into()),
            ("ANDE_EVM__RECEIPT_BLOCKS", "1".into()),
            ("PATH", path()?),
        ];
        let variables = variables.into_iter().map(|(name, value)| (name.into(), value)).collect();
        let (l1, l2) =
            (Account::new(&url, key.clone())?, Account::new(&cluster.node(0)?.rpc_url(), key)?);
        let user = Self { l1, l2, dir, variables, receipts: Vec::new() };
        user.run("umask 077; echo $KEY > my.key; echo $GUARDIAN > guardian.key").await?;
        Ok(user)
    }

    const fn address(&self) -> Address {
        self.l1.address()
    }

    async fn run(&self, block: &str) -> Result<String> {
        run(block, &self.variables, &self.dir).await
    }

    /// Runs `ande bridge`, and checks its exit code and its output.
    async fn expect(&self, arguments: &str, code: u8, texts: &[&str]) -> Result<()> {
        let line = format!("code=0; ande bridge {arguments} || code=$?; test $code = {code}");
        let said = self.run(&line).await?;
        ensure!(texts.iter().all(|text| said.contains(text)), "{arguments}: {said}");
        Ok(())
    }

    /// Runs `ande bridge` behind an unreliable endpoint, and checks its output.
    async fn despite_faults(&self, command: &str, flags: &str, text: &str) -> Result<()> {
        let (name, line) = (format!("bridge {command}"), format!("ande bridge {command} {flags}"));
        let said = run_despite_faults(&name, &line, &self.variables, &self.dir).await?;
        ensure!(said.contains(text), "{line}: {said}");
        Ok(())
    }

    /// Returns the items of a dry run of the exit, with their calldata.
    async fn preview(&self, source: &str) -> Result<Value> {
        self.run(&format!("ande bridge exit {source} --key my.key --dry-run --json > due")).await?;
        Ok(serde_json::from_slice::<Value>(&fs::read(self.dir.join("due"))?)?["items"].take())
    }

    /// Sends a transaction on the rollup, and returns its block.
    async fn send(&mut self, request: TransactionRequest) -> Result<u64> {
        let receipt = self.l2.send("rollup transaction", request.with_gas_limit(5_000_000)).await?;
        let block = receipt.block_number.wrap_err("no block")?;
        self.receipts.push(receipt);
        Ok(block)
    }

    async fn withdraw(&mut self, amount: U256) -> Result<u64> {
        self.send(call(GATE, &AndeGate::withdrawCall { to: self.address() }, amount)).await
    }

    async fn deposit(&self, bridge: Address, to: Address, ether: u64) -> Result<()> {
        let fee = AndeBridge::new(bridge, self.l1.provider()).fee().call().await?;
        let request = call(bridge, &AndeBridge::depositCall { to }, wei(ether) + fee);
        self.l1.send("deposit", request).await.map(drop)
    }

    async fn deposit_tokens(&self, token_bridge: Address, tokens: u64) -> Result<()> {
        let deposit = AndeTokenBridge::depositCall { to: self.address(), amount: wei(tokens) };
        self.l1.send("token deposit", call(token_bridge, &deposit, wei(1))).await.map(drop)
    }
}

#[tokio::test]
async fn users_get_everything_back_after_all_nodes_vanish() -> Result<()> {
    let weth: Value = serde_json::from_slice(&fs::read(repository_root().join(WETH_BUILD))?)?;
    let accounts = Some(json!({
        WETH.to_string(): { "balance": "0x0", "code": weth["deployedBytecode"] },
        BURNER.to_string(): { "balance": "0x0", "code": "0xfe" },
    }));
    TestCluster::start(Plan { bridge: true, accounts, ..Plan::default() })
        .await?
        .observed(async |cluster| if can_run(cluster) { leave(cluster).await } else { Ok(()) })
        .await
}

async fn leave(cluster: &mut TestCluster) -> Result<()> {
    let [describing, previewing, ending, exiting, naming, checking, exiting_wallet] =
        blocks("docs/tutorials/bridge-exit.md")?;
    let (mut alice, mut bob) =
        (User::new(cluster, "alice").await?, User::new(cluster, "bob").await?);
    let (l1, address) = (cluster.l1()?, addresses(cluster)?.bridge);
    let token_bridge = use_the_chain(cluster, &mut alice, &mut bob).await?;
    prepare_a_wallet(&mut alice, &naming, &checking).await?;
    let (batch, height) = end_a_batch_with_a_withdrawal(cluster, &mut bob).await?;
    // This transfer is settled, but comes after the exit block.
    let last =
        alice.send(TransactionRequest::default().with_to(bob.address()).with_value(wei(1))).await?;
    let attester = cluster.attester(0)?.rpc()?;
    wait_until("the attester sees the last transfer settled", BUSY, async || {
        Ok(attester.block("finalized").await?.filter(|block| block.number.0 >= last))
    })
    .await?;
    let on_rollup = alice.l2.provider().get_balance(alice.address()).number(height).await?;
    let (burnt, tips) = fees(&[&alice, &bob], height).await?;

    for node in 0..cluster.size() {
        cluster.kill(node).await?;
    }
    let _: Value = l1.raw_request("evm_setAutomine".into(), (true,)).await?;
    alice.expect(&format!("lift {AS_GUARDIAN}"), 0, &["no strike holds"]).await?;
    alice.deposit(address, alice.address(), 3).await?;
    alice.deposit_tokens(token_bridge, 7).await?;
    for user in [&alice, &bob] {
        user.run(&describing).await?;
    }
    let (by_node, by_config) = ("--node $ATTESTER --l1-rpc $L1", "--config node.toml --key my.key");
    alice
        .expect(
            &format!("end {by_config} --yes"),
            1,
            &["cannot be ended yet", "`ande bridge record`"],
        )
        .await?;
    let record = format!("{batch} {by_node} --bridge $BRIDGE --key my.key");
    alice.despite_faults("record", &record, "is recorded").await?;
    alice.expect(&format!("end {by_config} --yes"), 1, &["The end would discard it"]).await?;
    cluster.pass_on_l1(HOUR).await?;
    // The gate has sent the rejected deposit back as withdrawal 0.
    alice.expect(&format!("claim 0 {by_node} --key my.key --wait"), 0, &["claimed"]).await?;
    let due = alice.preview(by_node).await?;
    cluster.processes().attester_mut(0)?.kill().await?;

    let unused = deploy_unused_bridge(cluster, &bob).await?;
    cluster.say(&alice.run(&previewing).await?);
    ensure!(alice.preview("--config node.toml --from-l1 rebuilt").await? == due, "{due}");
    alice.expect(&format!("exit {by_config}"), 1, &["has not ended"]).await?;
    cluster.pass_on_l1(HOUR * 24 * 90).await?;
    alice.expect(&format!("end {by_config}"), 1, &[&format!("block {height}"), "--yes"]).await?;
    let held = async || l1.get_balance(address).await;
    let before = held().await?;
    alice.run(&ending).await?;
    cluster.say(&alice.run(&exiting).await?);
    // Withdrawals of 15 and 2, 2 WETH, a deposit of 1 whose recipient burnt the gas, and a deposit
    // of 3 that never arrived.
    ensure!(before - held().await? == on_rollup + wei(23));
    ensure!(alice.run(&(ending + &exiting)).await?.contains("nothing is left"));
    cluster.say(&alice.run(&exiting_wallet).await?);
    ensure!(l1.get_balance(RECIPIENT).await? == wei(3), "the wallet had 2 ether and 1 WETH");

    bob.expect(&format!("exit {by_config}"), 1, &["has no chain", "--from-l1"]).await?;
    bob.run("ande restore --config node.toml").await?;
    let contract = format!("exit {by_config} --account {GATE}");
    bob.expect(&contract, 3, &["named no exit recipient", "ande owner refund"]).await?;
    // The unreadable pair stops no other payment.
    let exit = format!("exit {by_config} --token-bridge $CONSENSUS");
    bob.expect(&exit, 3, &["INCOMPLETE: cannot read the token bridge"]).await?;

    let token = AndeToken::new(cluster.cluster().contracts().token, &l1);
    let (kept, locked) = (held().await?, token.balanceOf(token_bridge).call().await?);
    cluster.say(&format!(
        "exit at block {height}: the bridge paid {} of {before} wei and keeps {kept}; users burnt \
         {burnt} in base fees and validators hold {tips} in tips; {locked} tokens stay locked",
        before - kept
    ));
    ensure!(kept == burnt + tips && locked.is_zero());
    ensure!(token.balanceOf(alice.address()).call().await? == wei(TOKENS - 10));
    ensure!(token.balanceOf(bob.address()).call().await? == wei(TOKENS + 10));
    bridges_without_a_state(cluster, &bob, unused).await
}

/// Deposits, transfers and withdraws ether and tokens. Returns the token bridge.
async fn use_the_chain(cluster: &TestCluster, alice: &mut User, bob: &mut User) -> Result<Address> {
    let (contracts, token) = (addresses(cluster)?, cluster.cluster().contracts().token);
    alice.deposit(contracts.bridge, alice.address(), 30).await?;
    bob.deposit(contracts.bridge, bob.address(), 4).await?;
    // That contract rejects ether, so the gate sends the deposit back.
    alice.deposit(contracts.bridge, BEACON_ROOTS_ADDRESS, 1).await?;
    alice.deposit(contracts.bridge, BURNER, 1).await?;
    let factory =
        AndeTokenFactory::new(contracts.token_factory.wrap_err("no factory")?, cluster.l1()?);
    alice.l1.send("createPair", factory.createPair(token).into_transaction_request()).await?;
    let (pair, gate) =
        (factory.pairOf(token).call().await?, factory.gateDeployment(token).call().await?);
    let approve = AndeToken::approveCall { spender: pair.tokenBridge, value: U256::MAX };
    alice.l1.send("approve", call(token, &approve, U256::ZERO)).await?;
    arrived(cluster).await?;
    alice.send(TransactionRequest::default().with_to(gate.to).with_input(gate.input)).await?;
    alice.deposit_tokens(pair.tokenBridge, 100).await?;
    // The strike keeps the validators from recording, so that the test chooses the exit block.
    alice.expect(&format!("strike {AS_GUARDIAN}"), 0, &["holds until"]).await?;
    arrived(cluster).await?;

    alice.send(TransactionRequest::default().with_to(bob.address()).with_value(wei(1))).await?;
    let transfer = AndeTokenGate::transferCall { to: bob.address(), value: wei(6) };
    alice.send(call(pair.tokenGate, &transfer, U256::ZERO)).await?;
    alice.withdraw(wei(15)).await?;
    alice.withdraw(wei(2)).await?;
    let withdraw = AndeTokenGate::withdrawCall { to: bob.address(), amount: wei(4) };
    alice.send(call(pair.tokenGate, &withdraw, U256::ZERO)).await?;
    Ok(pair.tokenBridge)
}

/// Creates a contract wallet with 2 ether and 1 WETH, which names its recipient with the batch that
/// the tutorial writes. The user keeps 2 WETH.
async fn prepare_a_wallet(user: &mut User, naming: &str, checking: &str) -> Result<()> {
    let create = TransactionRequest::default().with_deploy_code(WALLET_CODE);
    user.send(create.with_value(wei(2))).await?;
    let wallet = user.receipts.last().and_then(|it| it.contract_address).wrap_err("no wallet")?;
    user.variables.insert("SAFE".into(), wallet.to_string());
    user.send(TransactionRequest::default().with_to(WETH).with_value(wei(3))).await?;
    let transfer = AndeTokenGate::transferCall { to: wallet, value: wei(1) };
    user.send(call(WETH, &transfer, U256::ZERO)).await?;

    let said = user.run(checking).await?;
    ensure!(said.contains("has no exit recipient"), "{said}");
    user.run(naming).await?;
    let batch: Value = serde_json::from_slice(&fs::read(user.dir.join("recipient.json"))?)?;
    ensure!(batch["transactions"][0]["to"] == GATE.to_string(), "{batch}");
    let data: Bytes = serde_json::from_value(batch["transactions"][0]["data"].clone())?;
    user.send(TransactionRequest::default().with_to(wallet).with_input(data)).await?;
    let said = user.run(checking).await?;
    ensure!(said.contains(&format!("is {RECIPIENT}")), "{said}");
    Ok(())
}

/// Withdraws until a batch ends with a block that has a withdrawal, which that batch's message root
/// lacks. Returns the batch and the block.
async fn end_a_batch_with_a_withdrawal(
    cluster: &TestCluster,
    user: &mut User,
) -> Result<(u64, u64)> {
    let (deadline, mut blocks) = (Instant::now() + BUSY, Vec::new());
    loop {
        blocks.push(user.withdraw(U256::from(1_000)).await?);
        let tip = cluster.cluster().tip().await?;
        if blocks.contains(&tip.endHeight) {
            return Ok((tip.batchIndex, tip.endHeight));
        }
        ensure!(Instant::now() < deadline, "no batch ends with a withdrawal");
    }
}

/// Returns the base fees and the tips that the users paid up to a block.
async fn fees(users: &[&User], height: u64) -> Result<(U256, U256)> {
    let (mut burnt, mut tips) = (0, 0);
    for user in users {
        for receipt in &user.receipts {
            let Some(number) = receipt.block_number.filter(|it| *it <= height) else { continue };
            let block = user.l2.provider().get_block(number.into()).await?.wrap_err("no block")?;
            let base_fee = u128::from(block.header.base_fee_per_gas.wrap_err("no base fee")?);
            burnt += u128::from(receipt.gas_used) * base_fee;
            tips += u128::from(receipt.gas_used) * (receipt.effective_gas_price - base_fee);
        }
    }
    Ok((U256::from(burnt), U256::from(tips)))
}

/// Deploys a second bridge, which gets a deposit of 2 ether and never a record.
async fn deploy_unused_bridge(cluster: &TestCluster, user: &User) -> Result<Address> {
    let committee = AndeBridgeProxy::Committee {
        keys: vec![user.address()],
        endpoints: vec![cluster.attester(0)?.rpc_url()],
        threshold: U256::ONE,
    };
    let l1 = cluster.l1()?;
    let code = AndeBridgeProxy::BridgeCode {
        bridge: *AndeBridge::deploy(&l1).await?.address(),
        attesters: *AndeAttesters::deploy(&l1).await?.address(),
        exit: *AndeExit::deploy(&l1).await?.address(),
    };
    let terms = AndeBridgeProxy::BridgeTerms {
        consensus: cluster.cluster().contracts().consensus,
        delay: 20,
        cap: wei(10),
        capsTokens: false,
        tokenFactory: Address::ZERO,
    };
    let address = *AndeBridgeProxy::deploy(&l1, code, terms, committee).await?.address();
    user.deposit(address, user.address(), 2).await?;
    Ok(address)
}

/// A bridge without a ready record returns its deposits, and a bridge without an exit cannot end.
async fn bridges_without_a_state(
    cluster: &TestCluster,
    user: &User,
    unused: Address,
) -> Result<()> {
    let (l1, flags) = (cluster.l1()?, format!("--bridge {unused} --l1-rpc $L1 --key my.key"));
    user.despite_faults("end", &format!("{flags} --yes"), "no record has become ready").await?;
    user.despite_faults("exit", &flags, "paid 2 ether").await?;
    ensure!(l1.get_balance(unused).await?.is_zero());
    // This code responds to `state()`, names a successor, and lacks the newer functions.
    let code = [&bytes!("60805ff363")[..], &LimitedBridge::successorCall::SELECTOR].concat();
    let code = json!([unused, Bytes::from(code)]);
    let _: Value = l1.raw_request("anvil_setCode".into(), code).await?;
    for command in ["end", "exit"] {
        user.expect(&format!("{command} {flags}"), 1, &["has no exit: it cannot be ended"]).await?;
    }
    Ok(())
}
