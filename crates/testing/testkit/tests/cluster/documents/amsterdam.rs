//! Follows the manual on an L1 with Amsterdam's gas rules, under which deploying code costs seven
//! times as much (EIP-8037): deploys the contracts, starts a validator and waits for batches.
//! A fee report must then follow the cost of those batches.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::primitives::{Address, B256};
use ande_batcher::{BatcherConfig, Ledger, ReportReader};
use ande_client::wait::wait_until;
use ande_contracts::{
    AndeConsensus, AndeSequencerCoordinator, CREATE2_FACTORY, CREATE2_FACTORY_CODE,
};
use ande_deploy::genesis::{Executor, L2_CHAIN_ID, write_genesis};
use ande_devnet::{Account, BANK_KEY, Launch, OnOrphan, Process, in_path};
use ande_l1::{BridgeView, Coordinators, L1Client, L1View};
use ande_primitives::fees::{Cursor, FeeParams};
use ande_store::{ChainIdentity, Store};
use ande_testkit::ExecutionClient;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde_json::{Map, Value, json};

use super::{
    LIMIT, contracts, fenced,
    guide::{Network, Newcomer, TUTORIAL, fund_keys, log, variables},
    path, read, run,
};

const L1_CHAIN_ID: u64 = 31_338;
/// A batch that opens no epoch.
const REPORTED_BATCH: u64 = 2;
/// The page that documents [`DEPLOY`].
const DEPLOY_PAGE: &str = "docs/chain-owners/deploy-contracts.md";
/// The command that deploys the contracts of a test network.
const DEPLOY: &str = "forge script script/Deploy.s.sol --broadcast --skip-simulation \
                      --rpc-url $ETH_RPC_URL --private-key $KEY";
/// The genesis of L1 has a contract here, which passes as the guardian's multisig.
const GUARDIAN: Address = Address::repeat_byte(0x52);
/// Called by every block; they answer nothing here.
const SYSTEM_CONTRACTS: [&str; 6] = [
    "000F3df6D732807Ef1319fB7B8bB8522d0Beac02",
    "0000F90827F1C53a10cb7A02335B175320002935",
    "00000961Ef480Eb55e80D19ad83579A64c007002",
    "0000BBdDc7CE488642fb579F8B00f3a590007251",
    "0000BFF46984E3725691FA540A8C7589300D8282",
    "000064D678505AD48F8CCB093BC65613800E8282",
];
/// A settlement chain with all forks up to Amsterdam, and the account that deploys.
fn settlement_genesis(bank: Address) -> Value {
    let mut alloc: Map<String, Value> = SYSTEM_CONTRACTS
        .map(|at| (at.to_owned(), json!({"balance": "0x0", "code": "0x00"})))
        .into_iter()
        .collect();
    let factory = json!({"balance": "0x0", "code": CREATE2_FACTORY_CODE});
    alloc.insert(CREATE2_FACTORY.to_string(), factory);
    let guardian = json!({"balance": "0x0", "code": B256::ZERO});
    alloc.insert(GUARDIAN.to_string(), guardian);
    alloc.insert(bank.to_string(), json!({"balance": "0xd3c21bcecceda1000000"}));
    let blobs = json!({"target": 6, "max": 9, "baseFeeUpdateFraction": 5_007_716});
    json!({
        "config": {
            "chainId": L1_CHAIN_ID,
            "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0,
            "istanbulBlock": 0, "berlinBlock": 0, "londonBlock": 0, "mergeNetsplitBlock": 0,
            "terminalTotalDifficulty": 0, "terminalTotalDifficultyPassed": true,
            "shanghaiTime": 0, "cancunTime": 0, "pragueTime": 0, "osakaTime": 0, "amsterdamTime": 0,
            "blobSchedule": {"cancun": blobs, "prague": blobs, "osaka": blobs, "amsterdam": blobs},
        },
        "gasLimit": "0x3938700",
        "baseFeePerGas": "0x3b9aca00",
        "alloc": alloc,
    })
}

/// Starts the chain.
async fn settlement_chain(dir: &Path, bank: Address) -> Result<(Process, String)> {
    fs::write(dir.join("l1.json"), settlement_genesis(bank).to_string())?;
    fs::write(dir.join("jwt.hex"), B256::repeat_byte(1).to_string())?;
    let [engine, http] = [ande_test_ports::reserve()?, ande_test_ports::reserve()?];
    let words = ["l1.json", "jwt.hex", &engine.to_string(), &http.to_string(), "1"];
    let process = Process::spawn(&Launch {
        name: "settlement chain".into(),
        program: ExecutionClient::program()?,
        args: words.map(Into::into).to_vec(),
        dir: dir.into(),
        env: Vec::new(),
        log: dir.join("l1.log"),
        on_orphan: OnOrphan::Kill,
    })?;
    let url = format!("http://127.0.0.1:{http}");
    let account = Account::bank(&url)?;
    wait_until("the settlement chain answers", LIMIT, async || Ok(account.nonce().await.ok()))
        .await
        .wrap_err_with(|| process.log_tail(20))?;
    Ok((process, url))
}

/// The address that forge printed under this name.
fn printed(said: &str, name: &str) -> Result<Address> {
    let line = format!("{name}: address ");
    let rest = said.split_once(&line).wrap_err_with(|| said.to_owned())?.1;
    Ok(rest.get(..42).wrap_err("an address")?.parse()?)
}

#[tokio::test]
async fn contracts_a_validator_and_a_batch_get_onto_a_chain_with_amsterdams_rules() -> Result<()> {
    if let Some(tool) = ["bash", "curl", "jq"].into_iter().find(|tool| in_path(tool).is_none()) {
        println!("{tool} is not installed: left out");
        return Ok(());
    }
    let dir = tempfile::tempdir()?;
    let place = |name: &str| -> Result<PathBuf> {
        let place = dir.path().join(name);
        fs::create_dir(&place)?;
        Ok(place)
    };
    let (l1_dir, l2_dir, newcomer) = (place("l1")?, place("l2")?, place("newcomer")?);
    let bank: alloy::signers::local::PrivateKeySigner = BANK_KEY.parse()?;
    let (_chain, l1) = settlement_chain(&l1_dir, bank.address()).await?;
    let bank = Account::bank(&l1)?;

    ensure!(read(DEPLOY_PAGE)?.contains(DEPLOY), "the documented deployment changed");
    let genesis = write_genesis(&l2_dir, Executor::Evm, L2_CHAIN_ID)?;
    let sources = dir.path().join("sources");
    contracts(&sources)?;
    let environment = BTreeMap::from(
        [
            ("PATH", path()?),
            ("ETH_RPC_URL", l1.clone()),
            ("KEY", BANK_KEY.to_owned()),
            ("ANDE_L2_GENESIS_HASH", genesis.to_string()),
            ("ANDE_MIN_VALIDATORS", "1".to_owned()),
        ]
        .map(|(name, value)| (name.to_owned(), value)),
    );
    let said = run(DEPLOY, &environment, &sources.join("contracts")).await?;
    let network = Network {
        l1: l1.clone(),
        l1_chain_id: L1_CHAIN_ID,
        consensus: printed(&said, "consensus")?,
        coordinator: printed(&said, "coordinator")?,
        dir: l2_dir,
    };

    let tutorial = read(TUTORIAL)?;
    let mut variables = variables(&network)?;
    for (key, value) in [
        ("ANDE_CHAIN__BLOCK_TIME_MS", "500"),
        ("ANDE_CHAIN__HEARTBEAT_MS", "1000"),
        ("ANDE_BATCHER__INTERVAL_MS", "1000"),
        // The in-memory database of ethrex 24 returns only the first receipt of a block.
        ("ANDE_BATCHER__MAX_IN_FLIGHT", "1"),
        ("ANDE_L1__POLL_INTERVAL_MS", "500"),
    ] {
        variables.insert(key.to_owned(), value.to_owned());
    }
    let running = Newcomer(&newcomer);
    // Keys, configuration, registration, start.
    for (number, block) in fenced(&tutorial).into_iter().take(4).enumerate() {
        run(block, &variables, &newcomer).await.wrap_err_with(|| log(&newcomer))?;
        if number == 0 {
            fund_keys(&bank, printed(&said, "token")?, &newcomer).await?;
        }
    }
    let consensus = AndeConsensus::new(network.consensus, bank.provider());
    ensure!(consensus.launched().call().await?, "not launched");
    let coordinator = AndeSequencerCoordinator::new(network.coordinator, bank.provider());
    let accepted = wait_until("a batch is accepted", Duration::from_secs(120), async || {
        let tip = coordinator.tip().call().await?;
        Ok((tip.batchIndex > REPORTED_BATCH + 1).then_some(tip.endHeight))
    });
    let height = accepted.await.wrap_err_with(|| log(&newcomer))?;
    println!("a batch up to block {height} is on a chain with Amsterdam's rules");
    // Nodes of clusters have a filter of their own.
    let logged = fs::read_to_string(newcomer.join("node.log"))?;
    let is_brief = logged.contains("block certified") && !logged.contains("Received vote");
    ensure!(is_brief, "the default log has a line for blocks, not for votes; {}", log(&newcomer));
    drop(running);
    check_report(&network, genesis, &newcomer.join("data")).await
}

#[tokio::test]
async fn a_network_is_planned_deployed_and_verified_under_amsterdams_rules() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let ande = async |arguments: &str| -> Result<Value> {
        let environment = BTreeMap::from([("PATH".to_owned(), path()?)]);
        let command = format!("ande network {arguments} --json > result.json");
        run(&command, &environment, dir.path()).await?;
        Ok(serde_json::from_slice(&fs::read(dir.path().join("result.json"))?)?)
    };
    let deployer: Address = serde_json::from_value(ande("init").await?["deployer"].take())?;
    let (_chain, l1) = settlement_chain(dir.path(), deployer).await?;
    let client = L1Client::new(&[l1.parse()?], L1_CHAIN_ID, LIMIT)?;
    let has_blocks = async || Ok((client.latest_number().await? > 2).then_some(()));
    wait_until("L1 has a final block and a fee history", LIMIT, has_blocks).await?;

    let account = |number: u8| Address::repeat_byte(number);
    let attesters = (1..=8).map(|number| {
        format!(
            "{{ address = '{}', url = 'https://rpc.attester-{number}.example' }}",
            account(number)
        )
    });
    let mut text = fs::read_to_string(dir.path().join("network.toml"))?;
    for (key, old, new) in [
        ("chain_id", "11155111", L1_CHAIN_ID.to_string()),
        ("id", "0", L2_CHAIN_ID.to_string()),
        // Any contract passes as the multisig.
        ("proposers", "[]", json!([CREATE2_FACTORY]).to_string()),
        ("guardian", "\"\"", json!(GUARDIAN).to_string()),
        ("owners", "[]", json!([21, 22, 23, 24].map(account)).to_string()),
        ("recipients", "[]", format!("[{{ address = '{}', amount = 1000 }}]", account(20))),
        ("attesters", "[]", format!("[{}]", attesters.collect::<Vec<_>>().join(", "))),
    ] {
        text = text.replace(&format!("\n{key} = {old}"), &format!("\n{key} = {new}"));
    }
    fs::write(dir.path().join("network.toml"), text)?;

    let gas = async || -> Result<u64> {
        let plan = ande(&format!("plan --l1-rpc {l1}")).await?;
        let transactions = plan["transactions"].as_array().wrap_err("no transactions")?;
        Ok(transactions.iter().filter_map(|it| it["gas"].as_u64()).sum())
    };
    let planned = gas().await?;
    ande(&format!("apply --l1-rpc {l1}")).await?;
    ande(&format!("verify --l1-rpc {l1}")).await?;
    let used = gas().await?;
    println!("the plan had {planned} gas, and the deployment used {used}");
    ensure!(used > 100_000_000, "L1 does not follow Amsterdam's rules");
    ensure!(planned.abs_diff(used) < used / 20, "the plan does not follow Amsterdam's rules");
    Ok(())
}

/// Reads the report of one batch's L1 block with the data directory of the stopped validator.
async fn check_report(network: &Network, genesis_hash: B256, data: &Path) -> Result<()> {
    let Network { l1_chain_id, consensus, coordinator, .. } = *network;
    let identity = ChainIdentity {
        l1_chain_id,
        consensus,
        coordinator,
        l2_chain_id: L2_CHAIN_ID,
        genesis_hash,
    };
    let open = async || Ok(Store::open(data, identity).await.ok());
    let store = wait_until("the data directory is free", LIMIT, open).await?;
    let posted = store.batch(REPORTED_BATCH).await?.and_then(|row| row.l1_tx);
    let client = L1Client::new(&[network.l1.parse()?], l1_chain_id, LIMIT)?;
    let receipt =
        client.receipt(posted.wrap_err("the batch is posted")?).await?.wrap_err("a receipt")?;
    let block = receipt.block_number.wrap_err("a block")?;

    let (rules, room) = (BatcherConfig::default().cut_rules(), <_>::default());
    let ledger = Ledger::new(
        store,
        L2_CHAIN_ID,
        genesis_hash,
        rules.into(),
        None.into(),
        Address::ZERO,
        room,
    );
    let (bridge, coordinators) = (Some(BridgeView::default()), Coordinators::first(coordinator));
    let view = L1View { bridge, coordinators, final_block: block, ..L1View::default() };
    let params = FeeParams { report_blocks: 1, max_l1_tip: u64::MAX, ..FeeParams::default() };
    let cursor = Cursor { next_block: block, height: 1, ..Cursor::default() };
    let report =
        ReportReader::new(&client, ledger, consensus).read(block, &params, &cursor, &view).await?;
    let report = report.wrap_err("a report")?;

    let blob =
        |gas: Option<u64>, price: Option<u128>| u128::from(gas.unwrap_or(0)) * price.unwrap_or(0);
    let cost = u128::from(receipt.gas_used) * receipt.effective_gas_price
        + blob(receipt.blob_gas_used, receipt.blob_gas_price);
    let refund: u128 = report.refunds.iter().map(|refund| refund.amount.to::<u128>()).sum();
    let priced_gas = (report.batchCost.to::<u128>()
        - blob(Some(131_072), Some(report.blobFee.to())))
        / report.baseFee.to::<u128>();
    println!(
        "a batch used {} gas and cost {cost} wei; the report prices {priced_gas} gas and refunds {refund} wei",
        receipt.gas_used
    );
    ensure!(refund >= cost * 9 / 10, "the refund does not follow Amsterdam's costs");
    ensure!(
        priced_gas.abs_diff(receipt.gas_used.into()) < priced_gas / 8,
        "the price does not follow Amsterdam's costs"
    );
    Ok(())
}
