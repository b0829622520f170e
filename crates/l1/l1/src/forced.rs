//! The forced queue of the coordinator, read at one block.

use std::{
    ops::{Range, RangeInclusive},
    time::Instant,
};

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, U256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_contracts::AndeSequencerCoordinator as Coordinator;
use ande_primitives::{Canonical as _, ForcedTransaction};

use crate::{Coordinators, L1Block, L1Client, L1Error};

/// Number of forced transactions that are read and held in memory together.
pub const FORCED_PAGE: u64 = 32;

/// Reads the forced transactions `from..to` at `block`, which must be final. `previous` is the
/// accumulator before `from`. The bytes come from events and are verified against the contract's
/// accumulator, so the endpoint need not be trusted. The whole range is held in memory. Fewer
/// entries are returned if the `deadline` passes.
///
/// # Errors
/// L1 cannot be read, or its response does not match the queue.
pub async fn read_forced(
    client: &L1Client,
    coordinators: &Coordinators,
    Range { start: from, end: to }: Range<u64>,
    mut previous: B256,
    block: &L1Block,
    deadline: Instant,
) -> Result<Vec<ForcedTransaction>, L1Error> {
    let at = BlockId::hash(block.hash);
    let coordinator = coordinators.present();
    let mut entries = Vec::new();
    // One request returns all entries of a block.
    let mut logs = Vec::new();
    for index in from..to {
        let stored = client.call(coordinator, &Coordinator::forcedEntryCall { index }, at).await?;
        let number = stored.l1Block;
        if log_of(index, &logs).is_none() && number <= block.number {
            logs = match enqueued_in(client, coordinators, index..to, number..=number).await {
                Err(error @ L1Error::Rpc { .. }) => {
                    // The stored number may be that of another chain, and name an L1 block whose
                    // logs are pruned.
                    let there = client.block(number.into()).await.ok().flatten();
                    if there.is_some_and(|block| block.timestamp == stored.enqueuedAt) {
                        return Err(error);
                    }
                    Vec::new()
                }
                logs => logs?,
            };
        }
        if log_of(index, &logs).is_none() {
            // On Arbitrum chains, contracts see the parent chain's block number, which many blocks
            // share.
            let blocks = blocks_at(client, stored.enqueuedAt, block).await?;
            logs = enqueued_in(client, coordinators, index..to, blocks).await?;
        }
        let event = event_of(coordinator, index, &logs)?;
        let entry = ForcedTransaction {
            index,
            sender: event.sender,
            l1_block: stored.l1Block,
            enqueued_at: stored.enqueuedAt,
            deadline: event.deadline,
            acc: stored.acc,
            raw: event.rawTx,
        };
        entry.check_bounds().map_err(|error| wrong(coordinator, error.to_string()))?;
        if !entry.extends(previous) {
            let reason =
                format!("the accumulator of forced transaction {index} does not match its content");
            return Err(wrong(coordinator, reason));
        }
        previous = entry.acc;
        entries.push(entry);
        if Instant::now() >= deadline {
            break;
        }
    }
    Ok(entries)
}

/// The blocks up to `last` with this timestamp.
async fn blocks_at(
    client: &L1Client,
    timestamp: u64,
    last: &L1Block,
) -> Result<RangeInclusive<u64>, L1Error> {
    let time_of = |number: u64| async move {
        let block = client.block(number.into()).await?;
        Ok(block.ok_or_else(|| L1Error::UnknownBlock(number.to_string()))?.timestamp)
    };
    let after = first_from(timestamp.saturating_add(1), last.number + 1, time_of).await?;
    let first = first_from(timestamp, after, time_of).await?;
    Ok(first..=after.saturating_sub(1).max(first))
}

/// Finds the first block below `high` that is not older than `timestamp`, or `high`. The result is
/// usually near `high`, so this is an exponential search followed by a binary search.
async fn first_from<F: Future<Output = Result<u64, L1Error>>>(
    timestamp: u64,
    mut high: u64,
    time_of: impl Fn(u64) -> F,
) -> Result<u64, L1Error> {
    let (mut low, mut step) = (0, 1u64);
    while low < high {
        let asked = high.saturating_sub(step).max(low.midpoint(high));
        step = step.saturating_mul(2);
        if time_of(asked).await? < timestamp {
            low = asked + 1;
        } else {
            high = asked;
        }
    }
    Ok(low)
}

/// Fetches the events of forced transactions in a block range. `entries` bounds their number,
/// because anybody can fill a block with such events.
async fn enqueued_in(
    client: &L1Client,
    coordinators: &Coordinators,
    entries: Range<u64>,
    blocks: RangeInclusive<u64>,
) -> Result<Vec<Log>, L1Error> {
    let filter = Filter::new()
        .address(coordinators.all())
        .event_signature(Coordinator::ForcedEnqueued::SIGNATURE_HASH)
        .topic1(entries.map(topic_of).collect::<Vec<_>>())
        .from_block(*blocks.start())
        .to_block(*blocks.end());
    client.logs(&filter).await
}

fn event_of(
    coordinator: Address,
    index: u64,
    logs: &[Log],
) -> Result<Coordinator::ForcedEnqueued, L1Error> {
    let log = log_of(index, logs).ok_or_else(|| {
        let remedy = "a majority of l1.rpc_urls must keep the logs of the contracts";
        wrong(
            coordinator,
            format!("the event of forced transaction {index} was not found; {remedy}"),
        )
    })?;
    Coordinator::ForcedEnqueued::decode_log(&log.inner).map(|log| log.data).map_err(|error| {
        wrong(coordinator, format!("event of forced transaction {index}: {error}"))
    })
}

fn log_of(index: u64, logs: &[Log]) -> Option<&Log> {
    logs.iter().find(|log| log.topics().get(1) == Some(&topic_of(index)))
}

fn topic_of(index: u64) -> B256 {
    B256::from(U256::from(index))
}

fn wrong(address: Address, reason: String) -> L1Error {
    L1Error::WrongAnswer { address, call: "forcedEntry(uint64)", reason }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn a_recent_time_is_found_with_few_questions() {
        const HIGH: u64 = 400_000_000;
        for (back, most) in [(0, 1), (4, 6), (4_000, 24), (HIGH, 60)] {
            let asked = Cell::new(0);
            let time_of = |number: u64| {
                asked.set(asked.get() + 1);
                std::future::ready(Ok(number / 4))
            };
            assert_eq!(first_from((HIGH - back) / 4, HIGH, time_of).await.unwrap(), HIGH - back);
            assert!(asked.get() <= most, "{back}: {asked:?}");
        }
    }
}
