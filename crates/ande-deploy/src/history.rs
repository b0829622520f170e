//! Finds the deployer's transactions on L1, and compares them with the steps.
//!
//! Equal code does not prove an honest deployment, because another constructor can leave the same
//! code with other storage. Equal transactions do. Only the deployer can act during the set-up
//! phase, and its nonces leave no gap for another transaction before the step that ends the phase.

use std::path::PathBuf;

use alloy::{
    consensus::Transaction as _,
    network::TransactionResponse as _,
    primitives::{Address, B256},
    providers::Provider as _,
    rpc::types::Transaction,
};
use eyre::{Context as _, ContextCompat as _, Result};
use serde::{Deserialize, Serialize};

use super::{Target, l1::L1, launch::Launch, write_durably};

/// The name of the journal beside `network.toml`.
pub(super) const JOURNAL_FILE: &str = "transactions.json";

/// The transactions that `apply` has signed. It only helps to find them: nothing in it is trusted.
#[derive(Debug)]
pub(super) struct Journal {
    pub(super) path: PathBuf,
    pub(super) signed: Vec<Signed>,
}

/// A signed transaction. Fees are in wei per gas.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Signed {
    pub(super) nonce: u64,
    pub(super) hash: B256,
    pub(super) max_fee: u128,
    pub(super) tip: u128,
}

impl Journal {
    /// Reads the journal, which is empty if the file does not exist.
    pub(super) fn open(target: &Target) -> Result<Self> {
        let path = target.beside(JOURNAL_FILE);
        let read = || -> Result<_> { Ok(serde_json::from_str(&ande_keys::read_text(&path)?)?) };
        let signed = if path.exists() { read() } else { Ok(Vec::new()) };
        Ok(Self {
            signed: signed.wrap_err_with(|| format!("cannot read {}", path.display()))?,
            path,
        })
    }

    pub(super) fn save(&self) -> Result<()> {
        write_durably(&self.path, &format!("{}\n", serde_json::to_string_pretty(&self.signed)?))
    }

    /// Returns the transactions that were signed for a nonce, newest first.
    pub(super) fn of(&self, nonce: u64) -> impl Iterator<Item = &Signed> {
        self.signed.iter().rev().filter(move |signed| signed.nonce == nonce)
    }
}

/// The transaction with which the deployer used the nonce of a step.
#[derive(Debug)]
pub(super) struct Included {
    pub(super) signed: Signed,
    pub(super) block: u64,
    pub(super) gas: u64,
    /// A sentence that says why the transaction did not complete the step.
    pub(super) fault: Option<String>,
}

/// Returns the transactions of all steps whose nonce is used.
pub(super) async fn read(l1: &L1, launch: &Launch, journal: &Journal) -> Result<Vec<Included>> {
    let used = l1.client.mined_nonce(launch.spec.deployer).await?;
    let mut included = Vec::new();
    for nonce in 0..used.min(launch.steps.len() as u64) {
        included.push(inspect(l1, launch, journal, nonce).await?);
    }
    Ok(included)
}

/// Finds the transaction with a used nonce, and compares it with its step.
pub(super) async fn inspect(
    l1: &L1,
    launch: &Launch,
    journal: &Journal,
    nonce: u64,
) -> Result<Included> {
    let (deployer, step) = (launch.spec.deployer, &launch.steps[nonce as usize]);
    let sent = find(l1, deployer, nonce, journal).await.wrap_err_with(|| {
        format!(
            "cannot find the transaction of the deployer {deployer} with nonce {nonce}; use the \
             network's {JOURNAL_FILE} or an archive node, or for a new network an unused deployer"
        )
    })?;
    let hash = sent.tx_hash();
    let receipt = l1.client.receipt(hash).await?;
    let receipt =
        receipt.wrap_err_with(|| format!("L1 has no receipt of {hash} yet; try again"))?;
    let is_step = (sent.to(), sent.input()) == (step.to, &step.input);
    let is_filler = sent.to() == Some(deployer) && sent.input().is_empty();
    let fault = match step.shared() {
        // Somebody else may have deployed the contract first.
        Some(address) if is_step || is_filler => {
            (!l1.has_code(address).await?).then_some("did not create its contract")
        }
        _ if !is_step => Some("differs from what the file and this version of ande describe"),
        _ => (!receipt.status()).then_some("reverted"),
    };
    let (max_fee, tip) = (sent.inner.max_fee_per_gas(), sent.priority_fee_or_price());
    Ok(Included {
        signed: Signed { nonce, hash, max_fee, tip },
        block: receipt.block_number.wrap_err("a receipt has no block")?,
        gas: receipt.gas_used,
        fault: fault.map(|it| format!("transaction {} ({}, {hash}) {it}", nonce + 1, step.title)),
    })
}

async fn find(l1: &L1, deployer: Address, nonce: u64, journal: &Journal) -> Result<Transaction> {
    let is_wanted = |sent: &Transaction| {
        (sent.from(), sent.nonce()) == (deployer, nonce) && sent.block_number.is_some()
    };
    for signed in journal.of(nonce) {
        if let Some(sent) = l1.client.transaction(signed.hash).await?.filter(is_wanted) {
            return Ok(sent);
        }
    }
    // Exponential and then binary search for the first block after which the nonce is used. It
    // starts at the head, because an endpoint that is no archive node has only recent state.
    let is_used = async |block| eyre::Ok(l1.client.nonce_at(deployer, block).await? > nonce);
    let (mut high, mut span) = (l1.client.latest_number().await?, 1);
    while high > 0 && is_used(high.saturating_sub(span)).await? {
        (high, span) = (high.saturating_sub(span), span * 2);
    }
    let mut low = high.saturating_sub(span);
    while high - low > 1 {
        let middle = low.midpoint(high);
        (low, high) = if is_used(middle).await? { (low, middle) } else { (middle, high) };
    }
    let block = l1.provider.get_block_by_number(high.into()).full().await?;
    let mut all = block.into_iter().flat_map(|block| block.transactions.into_transactions());
    all.find(is_wanted).wrap_err_with(|| format!("block {high} does not contain it"))
}
