//! The network that the chart joins: an L1 with the contracts, and `network.json`.

use std::{fs, path::Path};

use alloy::primitives::utils::parse_ether;
use ande_config::{NetworkContracts, NetworkFile, NetworkSettings};
use ande_deploy::{
    DeployPlan,
    development::deploy,
    genesis::{Executor, L2_CHAIN_ID, genesis_file, write_genesis},
    nodes::keys::NodeKeys,
};
use ande_devnet::{Account, Anvil, BANK_KEY, L1_CHAIN_ID, Mode, OnOrphan, fund, register};
use eyre::Result;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpListener,
};

/// The stake of each validator, in whole tokens.
pub(super) const STAKE: u64 = 1_000;

/// Starts L1, and registers a validator for each name and endpoint. Writes `network.json`, and each
/// validator's keys to the directory of its name.
pub(super) async fn launch(dir: &Path, validators: &[(&str, String)]) -> Result<Anvil> {
    let port = ande_test_ports::reserve()?;
    let mut anvil = Anvil::new(&dir.join("l1"), port, 1, OnOrphan::Kill).kept(false);
    anvil.start().await?;
    anvil.mine_instantly().await?;
    let bank = Account::bank(&anvil.url())?;
    let plan = DeployPlan {
        l2_chain_id: L2_CHAIN_ID,
        genesis_hash: write_genesis(dir, Executor::Evm, L2_CHAIN_ID)?,
        rotation: 10,
        windows_per_epoch: 1_000,
        min_validators: u16::try_from(validators.len())?,
        mode: Mode::Contract,
        first_height: 0,
        first_era: 0,
    };
    let contracts = deploy(&anvil.url().parse()?, &BANK_KEY.parse()?, &plan, None).await?;
    for (name, endpoint) in validators {
        let keys = NodeKeys::load_or_create(&dir.join(name))?;
        let poster = ande_signing::keys::create_validator_key(&dir.join(name).join("poster.key"))?;
        bank.send_ether(poster.address(), parse_ether("10")?).await?;
        fund(&bank, contracts.token, keys.address(), STAKE).await?;
        register(&anvil.url(), &contracts, &keys, endpoint, STAKE).await?;
    }
    anvil.mine_in_intervals().await?;
    let network = NetworkFile {
        format: NetworkFile::FORMAT,
        name: "kubernetes".into(),
        l2_chain_id: L2_CHAIN_ID,
        l1_chain_id: L1_CHAIN_ID,
        l1_deployment_block: 0,
        genesis_hash: plan.genesis_hash,
        contracts: NetworkContracts {
            consensus: contracts.consensus,
            coordinator: contracts.coordinator,
            stake_token: contracts.token,
            ..NetworkContracts::default()
        },
        settings: NetworkSettings {
            block_time_ms: 500,
            heartbeat_ms: 500,
            batch_interval_ms: 3_000,
            batch_max_blobs: 0,
            ..NetworkSettings::default()
        },
        genesis: serde_json::from_str(&fs::read_to_string(genesis_file(dir))?)?,
    };
    network.write(&dir.join(NetworkFile::NAME))?;
    Ok(anvil)
}

/// Responds to one HTTP request with `body`, and returns the request line.
pub(super) async fn serve_once(listener: &TcpListener, body: &str) -> Result<String> {
    let mut stream = BufReader::new(listener.accept().await?.0);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await? > 0 {}
    let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(response.as_bytes()).await?;
    Ok(head.lines().next().unwrap_or_default().to_owned())
}
