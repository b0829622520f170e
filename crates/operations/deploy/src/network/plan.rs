//! Checks `network.toml` against L1, and finds the transactions that remain and their cost.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::primitives::{Address, B256, U256};
use ande_client::text::note;
use ande_execution::MIN_CLIENT_BLOCK_TIME;
use ande_l1::{FeePolicy, Fees, MAX_TRANSACTION_FEE, spare_gas};
use eyre::{Result, bail, ensure};
use serde::Serialize;
use url::Url;

use super::{
    earlier_release, epochs, genesis::predeploys_in, l1_checks, launch::Launch, predeploys, trust,
    validate,
};
use crate::{
    genesis::GENESIS_FILE,
    history::{self, Included},
    journal::Journal,
    l1::L1,
};

/// The gas of the empty transaction that uses up the nonce of a shared contract that L1 has.
const FILLER_GAS: u64 = 21_000;

/// A deployment that can start or continue.
#[derive(Debug)]
pub struct Prepared {
    /// The path of `network.toml`. The other files are beside it.
    pub(super) file: PathBuf,
    pub(super) l1: L1,
    pub(super) launch: Launch,
    pub(super) journal: Journal,
    /// The transactions of the steps that are done.
    pub(super) done: Vec<Included>,
    warnings: Vec<String>,
}

impl Prepared {
    /// Runs every check that precedes the first transaction.
    ///
    /// # Errors
    /// Lists the wrong values of the file, or names a transaction that contradicts it.
    pub async fn new(file: &Path, l1_rpc: &Url) -> Result<Self> {
        earlier_release::reject(file)?;
        let (source, spec) = validate::read(file)?;
        let l1 = l1_checks::connect(l1_rpc, &source, &spec).await?;
        let warnings = l1_checks::check(&l1, &source, &spec).await?;
        for warning in &warnings {
            note(&format!("a public L1 would reject this file: {warning}"));
        }
        let (journal, genesis) = (Journal::open(file)?, file.with_file_name(GENESIS_FILE));
        let has_begun = l1.client.mined_nonce(spec.deployer).await? > 0;
        let predeploys = if has_begun && genesis.exists() {
            predeploys_in(&ande_config::Genesis::text(&genesis)?, spec.chain_id)?
        } else {
            predeploys::read(&l1.provider, spec.chain_id).await?.accounts
        };
        let launch = Launch::new(spec, &predeploys, l1.is_amsterdam)?;
        let done = history::read(&l1, &journal, launch.spec.deployer, (0, &launch.steps)).await?;
        done.iter().try_for_each(require_success)?;
        for step in &launch.steps[done.len()..] {
            let gas = step.gas;
            ensure!(
                gas <= l1.max_gas,
                "the transaction to {} needs {gas} gas, but L1 allows {}; if it carries a list of \
                 the file, shorten that list",
                step.title,
                l1.max_gas
            );
        }
        Ok(Self { file: file.to_owned(), l1, launch, journal, done, warnings })
    }

    /// Returns the steps with their cost at L1's current fees.
    ///
    /// # Errors
    /// L1 does not respond.
    pub async fn plan(&self) -> Result<Plan> {
        let Self { l1, launch, done, .. } = self;
        let mut transactions = Vec::new();
        for (index, step) in launch.steps.iter().enumerate() {
            let (status, gas) = match (done.get(index), step.shared()) {
                (Some(included), _) => (Status::Done, included.gas),
                (None, Some(shared)) if l1.has_code(shared).await? => (Status::Exists, FILLER_GAS),
                (None, _) => (Status::Pending, step.gas),
            };
            let contract = step.contracts.first().map(|it| it.address);
            let title = step.title.clone();
            transactions.push(Planned { nonce: index, title, contract, gas, status });
        }
        let gas: u64 = transactions[done.len()..].iter().map(|it| it.gas).sum();
        let fees = Fees::suggested(&l1.client, &FeePolicy::OF_COMMANDS, 0, false).await?;
        let base_fee = l1.client.latest_block().await?.base_fee.unwrap_or(0);
        let gas_price = U256::from(base_fee) + U256::from(fees.tip);
        let largest = transactions[done.len()..].iter().map(|it| it.gas).max();
        let largest = largest.map_or(0, |gas| gas + spare_gas(l1.is_amsterdam));
        if gas_price * U256::from(largest) > U256::from(MAX_TRANSACTION_FEE) {
            note(
                "at this gas price a transaction may cost more than 1 ether, which a default geth \
                 or reth rejects; wait for cheaper gas, or use a node with a higher --rpc.txfeecap",
            );
        }
        let reserved = if gas == 0 { 0 } else { gas + spare_gas(l1.is_amsterdam) };
        let block_time_ms = launch.spec.settings.block_time_ms;
        let (window_blocks, epoch_windows) =
            (launch.spec.rotation_interval, launch.spec.windows_per_epoch);
        Ok(Plan {
            name: launch.spec.name.clone(),
            chain_id: launch.spec.chain_id,
            l1_chain_id: launch.spec.l1_chain_id,
            block_time_ms,
            max_block_time_ms: epochs::max_block_time_ms(window_blocks, epoch_windows),
            window_blocks,
            epoch_windows,
            allows_execution_clients: Duration::from_millis(block_time_ms) >= MIN_CLIENT_BLOCK_TIME,
            genesis_hash: launch.genesis.hash,
            predeploys: launch.genesis.predeploys.clone(),
            missing_predeploys: launch.genesis.missing.clone(),
            transactions,
            gas,
            gas_price,
            cost: gas_price * U256::from(gas),
            deployer: launch.spec.deployer,
            balance: l1.client.balance(launch.spec.deployer).await?,
            required_balance: U256::from(fees.cap) * U256::from(reserved),
            trust: trust::statements(launch),
            warnings: self.warnings.clone(),
        })
    }
}

/// Fails if a transaction used the nonce of its step for something else.
fn require_success(included: &Included) -> Result<()> {
    let Some(fault) = &included.fault else { return Ok(()) };
    bail!(
        "{fault}. If you changed the file, genesis.json or the version of ande after the first \
         transaction, restore it. Otherwise start again with an unused deployer, which `ande \
         network init` generates in a new directory"
    )
}

/// The plan for `apply`. Gas and cost cover the remaining transactions, and amounts are in wei.
#[derive(Debug, Serialize)]
pub struct Plan {
    /// The network's name.
    pub name: String,
    /// Chain ID of the new chain.
    pub chain_id: u64,
    /// Chain ID of L1.
    pub l1_chain_id: u64,
    /// Time between blocks while there are transactions.
    pub block_time_ms: u64,
    /// The limit that the permanent length of an epoch puts on later changes of the block time.
    pub max_block_time_ms: u64,
    /// Blocks of one proposer's window.
    pub window_blocks: u32,
    /// Windows of an epoch.
    pub epoch_windows: u32,
    /// Whether every block has a second of its own, as external execution clients require.
    pub allows_execution_clients: bool,
    /// Hash of block 0.
    pub genesis_hash: B256,
    /// Names of the predeploys in the genesis.
    pub predeploys: Vec<&'static str>,
    /// Names of the predeploys that L1 lacked.
    pub missing_predeploys: Vec<&'static str>,
    /// All transactions, including those that are done.
    pub transactions: Vec<Planned>,
    /// The gas of the remaining transactions.
    pub gas: u64,
    /// L1's current base fee plus tip.
    pub gas_price: U256,
    /// The cost at that price.
    pub cost: U256,
    /// The account that pays.
    pub deployer: Address,
    /// The deployer's balance.
    pub balance: U256,
    /// The cost at the fee cap, which allows for a doubled base fee.
    pub required_balance: U256,
    /// One paragraph for each party whom users trust.
    pub trust: Vec<String>,
    /// The unsafe values that only a development L1 allows.
    pub warnings: Vec<String>,
}

/// One transaction of a [`Plan`].
#[derive(Debug, Serialize)]
pub struct Planned {
    /// The deployer's nonce.
    pub nonce: usize,
    /// What the transaction does.
    pub title: String,
    /// The contract that the transaction creates.
    pub contract: Option<Address>,
    /// The gas that the transaction used or will use.
    pub gas: u64,
    /// Whether the transaction is still to be sent.
    pub status: Status,
}

/// The progress of one transaction.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// The transaction is still to be sent.
    Pending,
    /// L1 has the shared contract, so the transaction only uses up its nonce.
    Exists,
    /// L1 has included the transaction.
    Done,
}
