//! The holdings and spending of validators, from balances and receipts that no ANDE code has interpreted.

use std::ops::Range;

use alloy::{
    consensus::Transaction as _,
    primitives::{Address, U64, U256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_contracts::{
    AndeAttesters, AndeBridge, AndeConsensus, AndeSequencerCoordinator as Coordinator,
};
use ande_devnet::Node;
use ande_primitives::fees::{AndeFees, FeeParams};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::json;

use super::{
    fund::{self, Reported},
    gwei,
    posting_keys::payer,
};
use crate::devnet::BUSY;

/// Upper bound of the gas for one byte of a small batch in calldata.
const CALLDATA_BYTE_GAS: u128 = 17;

/// The purpose of a validator's L1 transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Batch {
        fee_recipient: Address,
    },
    /// `freezeEpoch` or `settleDowntime`.
    OfEpoch,
    Attest,
    Record,
    Claim,
    /// A transaction that has reverted, or any other call.
    Other,
}

impl Purpose {
    fn of(input: &[u8]) -> Self {
        let in_blobs = Coordinator::submitBatchWithBlobsCall::abi_decode(input).map(|it| it.header);
        let in_calldata = Coordinator::submitBatchWithCalldataCall::abi_decode(input);
        if let Ok(header) = in_calldata.map(|it| it.header).or(in_blobs) {
            return Self::Batch { fee_recipient: header.feeRecipient };
        }
        match input.first_chunk().copied().unwrap_or_default() {
            AndeConsensus::freezeEpochCall::SELECTOR
            | AndeConsensus::settleDowntimeCall::SELECTOR => Self::OfEpoch,
            AndeAttesters::attestCall::SELECTOR => Self::Attest,
            AndeBridge::recordCall::SELECTOR => Self::Record,
            AndeBridge::claimCall::SELECTOR => Self::Claim,
            _ => Self::Other,
        }
    }

    pub(super) const fn is_batch(self) -> bool {
        matches!(self, Self::Batch { .. })
    }

    const fn is_refunded(self) -> bool {
        !matches!(self, Self::Claim | Self::Other)
    }
}

/// An L1 transaction of a validator.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spent {
    /// The validator whose paying key sent it.
    pub(super) from: Address,
    pub(super) block: u64,
    pub(super) purpose: Purpose,
    pub(super) wei: i128,
    /// At most this part of `wei` earns no refund: a tip above `maxL1Tip`, and calldata that a blob
    /// would have carried for almost nothing.
    overpaid: i128,
}

pub(super) fn signers(cluster: &TestCluster) -> Vec<Address> {
    cluster.cluster().nodes().iter().map(Node::address).collect()
}

/// Returns the newest L1 block that anvil has finished. While it mines, it mixes two states.
pub(super) async fn l1_head(cluster: &TestCluster) -> Result<u64> {
    Ok(cluster.l1()?.get_block_number().await? - 1)
}

/// Waits until L1 has accepted a batch after the one with this index, and [`l1_head`] has it.
pub(super) async fn next_batch(cluster: &TestCluster, index: u64) -> Result<Coordinator::BatchTip> {
    let coordinator = cluster.coordinator()?;
    wait_until(&format!("L1 accepts batch {}", index + 1), BUSY, async || {
        let tip = coordinator.tip().block(l1_head(cluster).await?.into()).call().await?;
        Ok((tip.batchIndex > index).then_some(tip))
    })
    .await
}

/// Returns the sum of some accounts' balances after a block of the chain that `rpc` serves.
pub(super) async fn balances(rpc: &Rpc, accounts: &[Address], block: u64) -> Result<i128> {
    let mut sum = U256::ZERO;
    for account in accounts {
        sum += rpc.call::<U256>("eth_getBalance", json!([account, U64::from(block)])).await?;
    }
    Ok(sum.to())
}

/// Returns by how much the sum of some accounts' balances changed from one block to another.
pub(super) async fn change(rpc: &Rpc, accounts: &[Address], blocks: Range<u64>) -> Result<i128> {
    Ok(balances(rpc, accounts, blocks.end).await? - balances(rpc, accounts, blocks.start).await?)
}

pub(super) fn l1_client(cluster: &TestCluster) -> Result<Rpc> {
    Rpc::new(cluster.cluster().l1_url(), BUSY)
}

/// Returns the validators' transactions in some L1 blocks.
pub(super) async fn spent(cluster: &TestCluster, blocks: Range<u64>) -> Result<Vec<Spent>> {
    let (l1, signers, mut spent) = (cluster.l1()?, signers(cluster), Vec::new());
    let payers: Vec<_> = cluster.cluster().nodes().iter().map(payer).collect::<Result<_>>()?;
    for block in blocks {
        let body = l1.get_block(block.into()).full().await?.wrap_err("no L1 block")?;
        let base_fee = body.header.base_fee_per_gas.unwrap_or_default();
        let max_price = u128::from(base_fee + FeeParams::default().max_l1_tip);
        for transaction in body.transactions.into_transactions() {
            let (sender, hash) = (transaction.inner.signer(), *transaction.inner.tx_hash());
            let Some(node) = payers.iter().position(|payer| *payer == sender) else { continue };
            let from = signers[node];
            let receipt = l1.get_transaction_receipt(hash).await?.wrap_err("no receipt")?;
            let blob_gas = transaction.blob_gas_used().unwrap_or_default();
            let wei = u128::from(receipt.gas_used) * receipt.effective_gas_price
                + u128::from(blob_gas) * receipt.blob_gas_price.unwrap_or_default()
                + transaction.value().to::<u128>();
            let purpose =
                if receipt.status() { Purpose::of(transaction.input()) } else { Purpose::Other };
            let call = Coordinator::submitBatchWithCalldataCall::abi_decode(transaction.input());
            let bytes = call.map_or(0, |call| call.data.len()) as u128;
            let (gas, price) = (u128::from(receipt.gas_used), receipt.effective_gas_price);
            let overpaid =
                CALLDATA_BYTE_GAS * bytes * price + gas * price.saturating_sub(max_price);
            let overpaid = overpaid.try_into()?;
            spent.push(Spent { from, block, purpose, wei: wei.try_into()?, overpaid });
        }
    }
    Ok(spent)
}

/// Compares the refunds of each report with the receipts of its L1 blocks, and returns those
/// transactions. A validator gets each cost once, less what it overpaid, plus a bounty.
pub(super) async fn audit(
    cluster: &TestCluster,
    rpc: &Rpc,
    reports: &[Reported],
) -> Result<Vec<Spent>> {
    let (first, last) = reports.first().zip(reports.last()).wrap_err("there is no report")?;
    let spent = spent(cluster, first.l1_blocks.start..last.l1_blocks.end).await?;
    let (mut refunds, mut excess) = (0, 0);
    for report in reports {
        for signer in signers(cluster) {
            let own = spent.iter().filter(|it| it.from == signer);
            let own: Vec<_> = own.filter(|it| report.l1_blocks.contains(&it.block)).collect();
            let sum = |is_wanted: fn(Purpose) -> bool| -> i128 {
                own.iter().filter(|it| is_wanted(it.purpose)).map(|it| it.wei).sum()
            };
            let (batches, all) = (sum(Purpose::is_batch), sum(Purpose::is_refunded));
            // A late report refunds only batches.
            let overpaid: i128 = own.iter().map(|it| it.overpaid).sum();
            let least = if report.has_prices { all } else { batches } - overpaid;
            let refund = report.refunds.iter().filter(|(to, _)| *to == signer).map(|it| it.1);
            let refund = i128::try_from(refund.sum::<u128>())?;
            ensure!(
                (least..=all + batches / 8).contains(&refund),
                "{signer} gets {refund} for {own:?} in {report:?}"
            );
            refunds += refund;
            excess += (refund - all).max(0);
        }
    }
    let income = i128::try_from(fund::ask(rpc, AndeFees::incomeCall {}).await?)?;
    ensure!(excess <= income / 8, "refunds exceed costs by {excess}, and the income is {income}");
    cluster.say(&format!(
        "{} reports: validators spent {} gwei in {} transactions, and are refunded {}",
        reports.len(),
        gwei(spent.iter().map(|it| it.wei).sum()),
        spent.len(),
        gwei(refunds)
    ));
    Ok(spent)
}
