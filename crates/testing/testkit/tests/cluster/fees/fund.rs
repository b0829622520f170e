//! Reads the fee fund of a running chain.

use alloy::{
    primitives::{Address, Bytes},
    rpc::types::Log,
    sol_types::{SolCall, SolEvent as _},
};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_primitives::fees::{AndeFees, FUND};
use ande_testkit::wait_rising;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::json;

use crate::devnet::BUSY;

/// A report, as the fund's events show it.
#[derive(Clone, Debug)]
pub(crate) struct Reported {
    pub(crate) height: u64,
    pub(crate) l1_blocks: std::ops::Range<u64>,
    pub(crate) has_prices: bool,
    pub(crate) refunds: Vec<(Address, u128)>,
}

/// Calls a view function of the fund at the latest block.
pub(super) async fn ask<C: SolCall>(rpc: &Rpc, call: C) -> Result<C::Return> {
    let request = json!([{ "to": FUND, "data": Bytes::from(call.abi_encode()) }, "latest"]);
    Ok(C::abi_decode_returns(&rpc.call::<Bytes>("eth_call", request).await?)?)
}

/// Returns all reports of a node's chain, and fails if one skips or repeats an L1 block.
pub(crate) async fn reports(rpc: &Rpc) -> Result<Vec<Reported>> {
    let events = [AndeFees::Reported::SIGNATURE_HASH, AndeFees::RefundOwed::SIGNATURE_HASH];
    let filter = json!([{ "address": FUND, "topics": [events], "fromBlock": "0x1" }]);
    let mut reports: Vec<Reported> = Vec::new();
    for log in rpc.call::<Vec<Log>>("eth_getLogs", filter).await? {
        if let Ok(report) = AndeFees::Reported::decode_log(&log.inner) {
            let next = reports.last().map_or(report.firstBlock, |last| last.l1_blocks.end);
            ensure!(report.firstBlock == next, "{report:?} follows {:?}", reports.last());
            reports.push(Reported {
                height: log.block_number.wrap_err("a log has no block")?,
                l1_blocks: report.firstBlock..report.nextBlock,
                has_prices: !report.baseFee.is_zero(),
                refunds: Vec::new(),
            });
        } else {
            let refund = AndeFees::RefundOwed::decode_log(&log.inner)?;
            let report = reports.last_mut().wrap_err("a refund has no report")?;
            report.refunds.push((refund.to, refund.amount.to()));
        }
    }
    Ok(reports)
}

/// Waits until the reports cover an L1 block.
pub(super) async fn wait_reported(rpc: &Rpc, l1_block: u64) -> Result<()> {
    let next = async || Ok(ask(rpc, AndeFees::cursorCall {}).await.ok().map(|it| it.nextBlock));
    wait_rising("the first L1 block without a report", l1_block + 1, BUSY, next).await
}

/// Whether the floor of the latest block follows from a report with exactly this L1 base fee.
pub(super) async fn is_priced_at(rpc: &Rpc, base_fee: u128) -> Result<bool> {
    // A batch takes between 100,000 and 125,000 gas, which tells the tests' prices apart.
    let matches = |cost: u128| (100_000 * base_fee..125_000 * base_fee).contains(&cost);
    let current = ask(rpc, AndeFees::currentCall {}).await?.batchCost;
    let announced = ask(rpc, AndeFees::announcedCall {}).await?;
    let now = rpc.block("latest").await?.wrap_err("no block")?.timestamp.0;
    Ok(ask(rpc, AndeFees::baseFeeCall {}).await?.to::<u128>() == base_fee
        && matches(announced.batchCost.to())
        && (now >= announced.from || current == announced.batchCost))
}

/// Waits until [`is_priced_at`] holds.
pub(super) async fn wait_priced_at(rpc: &Rpc, base_fee: u128) -> Result<()> {
    let is_priced = async || Ok(is_priced_at(rpc, base_fee).await?.then_some(()));
    wait_until(&format!("the floor follows a base fee of {base_fee}"), BUSY, is_priced).await
}
