//! `ande network plan`: checks the file against L1, and shows what `apply` would do.

use std::fmt::Write as _;

use alloy::{
    eips::eip1559::Eip1559Estimation,
    primitives::{Address, B256, U256},
    providers::Provider as _,
};
use ande_client::{
    amount::{format_tokens, format_units},
    text::table,
};
use ande_l1::spare_gas;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use super::{
    Target,
    genesis::{GENESIS_FILE, predeploys_in},
    history::{self, Included, Journal},
    l1::L1,
    launch::Launch,
    source::Source,
    spec::Spec,
    trust,
};
use crate::{commands::network::predeploys, output::Output};

/// The gas of the empty transaction that uses up the nonce of a shared contract that L1 has.
const FILLER_GAS: u64 = 21_000;

/// A deployment that can start or continue.
pub(super) struct Prepared {
    pub(super) l1: L1,
    pub(super) launch: Launch,
    pub(super) journal: Journal,
    /// The transactions of the steps that are done.
    pub(super) done: Vec<Included>,
}

impl Prepared {
    /// Runs every check that precedes the first transaction.
    pub(super) async fn new(target: &Target) -> Result<Self> {
        let source = Source::open(&target.file)?;
        let spec = Spec::read(&source)?;
        let l1 = L1::connect(&target.l1_rpc, &source, &spec).await?;
        l1.check(&source, &spec).await?;
        let (journal, genesis) = (Journal::open(target)?, target.beside(GENESIS_FILE));
        let has_begun = l1.client.mined_nonce(spec.deployer).await? > 0;
        let predeploys = if has_begun && genesis.exists() {
            predeploys_in(&ande_config::Genesis::text(&genesis)?, spec.chain_id)?
        } else {
            predeploys::read(&l1.provider, spec.chain_id).await?.accounts
        };
        let launch = Launch::new(spec, &predeploys, l1.is_amsterdam)?;
        let done = history::read(&l1, &launch, &journal).await?;
        done.iter().try_for_each(require_success)?;
        for (step, gas) in launch.steps.iter().zip(&launch.gas).skip(done.len()) {
            ensure!(
                *gas <= l1.max_gas,
                "the transaction to {} needs {gas} gas, but L1 allows {}; if it carries a list of \
                 the file, shorten that list",
                step.title,
                l1.max_gas
            );
        }
        Ok(Self { l1, launch, journal, done })
    }

    /// Returns the steps with their cost at L1's current fees.
    pub(super) async fn plan(&self) -> Result<Plan> {
        let Self { l1, launch, done, .. } = self;
        let mut transactions = Vec::new();
        for (index, step) in launch.steps.iter().enumerate() {
            let (status, gas) = match (done.get(index), step.shared()) {
                (Some(included), _) => (Status::Done, included.gas),
                (None, Some(shared)) if l1.has_code(shared).await? => (Status::Exists, FILLER_GAS),
                (None, _) => (Status::Pending, launch.gas[index]),
            };
            let contract = step.contracts.first().map(|it| it.address);
            let title = step.title.clone();
            transactions.push(Planned { nonce: index, title, contract, gas, status });
        }
        let gas: u64 = transactions[done.len()..].iter().map(|it| it.gas).sum();
        let Eip1559Estimation { max_fee_per_gas, max_priority_fee_per_gas } =
            l1.provider.estimate_eip1559_fees().await?;
        let base_fee = l1.client.latest_block().await?.base_fee.unwrap_or(0);
        let gas_price = U256::from(base_fee) + U256::from(max_priority_fee_per_gas);
        let reserved = if gas == 0 { 0 } else { gas + spare_gas(l1.is_amsterdam) };
        Ok(Plan {
            name: launch.spec.name.clone(),
            chain_id: launch.spec.chain_id,
            l1_chain_id: launch.spec.l1_chain_id,
            genesis_hash: launch.genesis.hash,
            predeploys: launch.genesis.predeploys.clone(),
            missing_predeploys: launch.genesis.missing.clone(),
            transactions,
            gas,
            gas_price,
            cost: gas_price * U256::from(gas),
            deployer: launch.spec.deployer,
            balance: l1.client.balance(launch.spec.deployer).await?,
            required_balance: U256::from(max_fee_per_gas) * U256::from(reserved),
            trust: trust::statements(launch),
        })
    }
}

/// Fails if a transaction used the nonce of its step for something else.
pub(super) fn require_success(included: &Included) -> Result<()> {
    let Some(fault) = &included.fault else { return Ok(()) };
    bail!(
        "{fault}. If you changed the file, genesis.json or the version of ande after the first \
         transaction, restore it. Otherwise start again with an unused deployer, which `ande \
         network init` generates in a new directory"
    )
}

/// The plan for `apply`. Gas and cost cover the remaining transactions, and amounts are in wei.
#[derive(Debug, Serialize)]
pub(super) struct Plan {
    name: String,
    chain_id: u64,
    l1_chain_id: u64,
    genesis_hash: B256,
    predeploys: Vec<&'static str>,
    missing_predeploys: Vec<&'static str>,
    transactions: Vec<Planned>,
    gas: u64,
    gas_price: U256,
    cost: U256,
    deployer: Address,
    pub(super) balance: U256,
    /// The cost at the fee cap, which allows for a doubled base fee.
    pub(super) required_balance: U256,
    trust: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Planned {
    nonce: usize,
    title: String,
    contract: Option<Address>,
    gas: u64,
    status: Status,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Pending,
    /// L1 has the shared contract, so the transaction only uses up its nonce.
    Exists,
    Done,
}

pub(super) async fn run(target: &Target, output: Output) -> Result<()> {
    output.show(&Prepared::new(target).await?.plan().await?, Plan::text)
}

impl Plan {
    fn text(&self) -> String {
        let mut text = format!(
            "{}: chain {} on L1 chain {}\n\ngenesis hash  {}\npredeploys    {}\n",
            self.name,
            self.chain_id,
            self.l1_chain_id,
            self.genesis_hash,
            self.predeploys.join(", ")
        );
        if !self.missing_predeploys.is_empty() {
            let _ = writeln!(text, "{}", missing_note(&self.missing_predeploys));
        }
        let rows = self.transactions.iter().map(|it| {
            let status = match it.status {
                Status::Pending => "",
                Status::Exists => " (L1 has it; an empty transaction uses the nonce)",
                Status::Done => " (done)",
            };
            let contract = it.contract.map(|it| it.to_string()).unwrap_or_default();
            let title = format!("{}{status}", it.title);
            vec![(it.nonce + 1).to_string(), it.gas.to_string(), contract, title]
        });
        let _ = write!(
            text,
            "\n{}\ncost      {} ether: {} gas at {} gwei\ndeployer  {} has {} ether, and needs {} \
             in case fees rise\n\nWhom users trust\n",
            table(&["#", "GAS", "CONTRACT", "TRANSACTION"], &rows.collect::<Vec<_>>()),
            ether(self.cost),
            self.gas,
            format_units(self.gas_price, 9),
            self.deployer,
            format_tokens(self.balance),
            ether(self.required_balance),
        );
        for statement in &self.trust {
            let _ = writeln!(text, "* {statement}");
        }
        text
    }
}

/// Formats wei as ether, rounded up to six decimals.
pub(super) fn ether(wei: U256) -> String {
    format_units(wei.div_ceil(U256::from(10u64.pow(12))), 6)
}

/// Names the predeploys that the genesis lacks.
pub(super) fn missing_note(missing: &[&str]) -> String {
    format!("not in the genesis, because L1 had no code to copy: {}", missing.join(", "))
}
