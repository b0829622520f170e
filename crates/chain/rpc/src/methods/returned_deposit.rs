//! Finds the withdrawal with which the gate sent a rejected deposit back.
//!
//! That happens in the deposit transaction, or in any later block if the recipient used up the gas.

use alloy::{rpc::types::Filter, sol_types::SolEvent as _};
use alloy_primitives::{B256, Log, U256};
use ande_contracts::AndeGate::{Received, SentBack};
use ande_execution::{GATE, ReadError, ReceiptView};
use ande_l1::stored_return;

use super::log_search::find;
use crate::{RpcError, chain::LogFilter, context::Context};

/// Returns the withdrawal's number for a deposit that arrived in block `arrived_in`, and that no
/// longer waits in block `latest`. Returns `None` if its recipient has the ether.
pub(super) async fn returned_as(
    context: &Context,
    number: u64,
    arrived_in: u64,
    latest: u64,
) -> Result<Option<u64>, RpcError> {
    for log in gate_logs(context, arrived_in).await? {
        if Received::decode_log(&log).is_ok_and(|it| it.number == number && it.delivered) {
            return Ok(None);
        }
        if let Some(event) = SentBack::decode_log(&log).ok().filter(|it| it.number == number) {
            return Ok(Some(event.withdrawal));
        }
    }
    // A return is stored before its receipt is pruned, so reading in this order misses none.
    let first = context.oldest_with_receipts().await?.max(arrived_in);
    let stored = stored_return(&context.services.store, number).await?;
    if stored.is_some() || first > latest {
        return Ok(stored);
    }
    let filter = Filter::new()
        .address(GATE)
        .event_signature(SentBack::SIGNATURE_HASH)
        .topic1(B256::from(U256::from(number)));
    let found = find(context, &LogFilter { filter, positions: 2 }, first..=latest).await?;
    let event = found.logs.first().and_then(|log| SentBack::decode_log_data(log.data()).ok());
    Ok(event.map(|event| event.withdrawal))
}

/// Returns whether the gate reported a failure when this message arrived in block `arrived_in`.
pub(super) async fn failed_on_arrival(
    context: &Context,
    number: u64,
    arrived_in: u64,
) -> Result<bool, RpcError> {
    let logs = gate_logs(context, arrived_in).await?;
    let mut events = logs.iter().flat_map(Received::decode_log);
    Ok(events.any(|it| it.number == number && !it.delivered))
}

/// Returns the gate's logs in a block, or none if the block's receipts are pruned.
async fn gate_logs(context: &Context, block: u64) -> Result<Vec<Log>, RpcError> {
    let _block = context.block_reads.acquire().await;
    let Some(receipts) = context.receipts_if_any(block).await? else { return Ok(Vec::new()) };
    context.state_reads.run(move || Ok(logs_of_gate(receipts.iter())?)).await
}

/// Returns the gate's logs, and decodes only the receipts that have one.
pub(super) fn logs_of_gate<'a>(
    receipts: impl Iterator<Item = Result<ReceiptView<'a>, ReadError>>,
) -> Result<Vec<Log>, ReadError> {
    let mut logs = Vec::new();
    for receipt in receipts {
        let (receipt, mut has_any) = (receipt?, false);
        receipt.for_each_log(|address, _| has_any |= *address == GATE)?;
        if has_any {
            let all = receipt.decode()?.receipt.logs;
            logs.extend(all.into_iter().filter(|log| log.address == GATE));
        }
    }
    Ok(logs)
}
