//! Finds the deployer's transactions on L1, and compares them with the steps.
//!
//! Equal code does not prove an honest deployment, because another constructor can leave the same
//! code with other storage. Equal transactions do. Only the deployer can act during the set-up
//! phase, and its nonces leave no gap for another transaction before the step that ends the phase.

use std::path::{Path, PathBuf};

use alloy::{
    consensus::Transaction as _,
    network::TransactionResponse as _,
    primitives::{Address, B256},
    providers::Provider as _,
    rpc::types::Transaction,
};
use eyre::{Context as _, ContextCompat as _, Result};
use serde::{Deserialize, Serialize};

use crate::{l1::L1, step::Step, write::write_durably};

/// The name of the journal beside `network.toml`.
pub const JOURNAL_FILE: &str = "transactions.json";

/// The transactions that the deployer has signed. The journal only helps to find them: nothing in it is trusted.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    /// Without a path, the journal is kept only in memory.
    path: Option<PathBuf>,
    pub(crate) signed: Vec<Signed>,
}

/// A signed transaction. Fees are in wei per gas.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Signed {
    pub(crate) nonce: u64,
    pub(crate) hash: B256,
    pub(crate) max_fee: u128,
    pub(crate) tip: u128,
}

impl Journal {
    /// Reads the journal beside `network.toml`, which is empty if the file does not exist.
    pub(crate) fn open(network_toml: &Path) -> Result<Self> {
        let path = network_toml.with_file_name(JOURNAL_FILE);
        let read =
            || -> Result<_> { Ok(serde_json::from_str(&ande_util::text_file::read_text(&path)?)?) };
        let signed = if path.exists() { read() } else { Ok(Vec::new()) };
        Ok(Self {
            signed: signed.wrap_err_with(|| format!("cannot read {}", path.display()))?,
            path: Some(path),
        })
    }

    pub(crate) fn save(&self) -> Result<()> {
        let Some(path) = &self.path else { return Ok(()) };
        write_durably(path, &format!("{}\n", serde_json::to_string_pretty(&self.signed)?))
    }

    /// Returns the transactions that were signed for a nonce, newest first.
    pub(crate) fn signed_for(&self, nonce: u64) -> impl Iterator<Item = &Signed> {
        self.signed.iter().rev().filter(move |signed| signed.nonce == nonce)
    }
}

/// The transaction with which the deployer used the nonce of a step.
#[derive(Debug)]
pub(crate) struct Included {
    pub(crate) signed: Signed,
    pub(crate) block: u64,
    pub(crate) gas: u64,
    /// A sentence that says why the transaction did not complete the step.
    pub(crate) fault: Option<String>,
}

/// Returns the transactions of all steps whose nonce is used.
pub(crate) async fn read(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    steps: &[Step],
) -> Result<Vec<Included>> {
    let used = l1.client.mined_nonce(deployer).await?;
    let mut included = Vec::new();
    for (nonce, step) in (0..used).zip(steps) {
        included.push(inspect(l1, journal, deployer, nonce, step).await?);
    }
    Ok(included)
}

/// Finds the transaction with a used nonce, and compares it with its step.
pub(crate) async fn inspect(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    nonce: u64,
    step: &Step,
) -> Result<Included> {
    let sent = find(l1, journal, deployer, nonce).await?;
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

/// Returns the transaction with which the deployer used a nonce.
pub(crate) async fn find(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    nonce: u64,
) -> Result<Transaction> {
    search(l1, deployer, nonce, journal).await.wrap_err_with(|| {
        format!(
            "cannot find the transaction of the deployer {deployer} with nonce {nonce}; use the \
             network's {JOURNAL_FILE} or an archive node, or for a new network an unused deployer"
        )
    })
}

async fn search(l1: &L1, deployer: Address, nonce: u64, journal: &Journal) -> Result<Transaction> {
    let is_wanted = |sent: &Transaction| {
        (sent.from(), sent.nonce()) == (deployer, nonce) && sent.block_number.is_some()
    };
    for signed in journal.signed_for(nonce) {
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
