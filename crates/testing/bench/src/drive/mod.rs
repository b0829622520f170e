//! Sends transactions, watches the chain, and says how fast and at what cost.

mod inclusion;
mod outcome;
mod sending;
mod watcher;

use std::{
    fmt::Write as _,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use ande_client::rpc::Rpc;
use ande_devnet::SignedTransaction;
use eyre::{Result, bail, eyre};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use self::{
    inclusion::Found,
    sending::{Sent, lock, send},
};
pub(crate) use self::{
    outcome::{Outcome, percentile},
    watcher::{SeenBlock, Watcher},
};
use crate::{growth::Growth, process::Usage, steps::StepTimes};

/// Pause between two looks at the head.
pub(crate) const WATCH_EVERY: Duration = Duration::from_millis(5);
/// Latencies are too high by up to one pause.
const LONGEST_WATCH_PAUSE: Duration = Duration::from_millis(50);
/// Time between two looks at the memory.
const MEMORY_EVERY: Duration = Duration::from_secs(5);
/// The chain may take this long for what it has acknowledged.
const INCLUSION_TIMEOUT: Duration = Duration::from_secs(60);
/// Longest wait for an answer about a lost transaction.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

/// How to send.
#[derive(Clone, Debug)]
pub(crate) struct Drive {
    /// Endpoints, one connection after the other.
    pub(crate) endpoints: Vec<SocketAddr>,
    /// Open connections, each with one request at a time.
    pub(crate) connections: usize,
    /// Transactions in one request; 1 for a request that is no batch.
    pub(crate) batch: usize,
    /// Most transactions per second; none for as fast as it goes.
    pub(crate) rate: Option<u32>,
    /// Processes whose CPU time and memory count.
    pub(crate) pids: Vec<u32>,
    /// Where they have their metrics.
    pub(crate) ops_urls: Vec<String>,
}

/// Sends all transactions and waits until they are in blocks.
///
/// # Errors
/// When nobody answers, or acknowledged transactions do not get into blocks.
pub(crate) async fn drive(
    plan: &Drive,
    transactions: Arc<Vec<SignedTransaction>>,
) -> Result<Outcome> {
    let steps_before = StepTimes::read(&plan.ops_urls).await?;
    let before = Usage::of_all(&plan.pids)?;
    let own_before = Usage::read(std::process::id())?.cpu;
    let sent = Arc::new(Sent::new(transactions.len()));
    let watched = *plan.endpoints.first().ok_or_else(|| eyre!("no endpoint"))?;
    let mut watcher = Watcher::open(watched).await?;
    let mut found = Found::none_of(&transactions);
    let start = Instant::now();

    let mut senders = JoinSet::new();
    for index in 0..plan.connections {
        let address = plan.endpoints[index % plan.endpoints.len()];
        let (sent, transactions) = (sent.clone(), transactions.clone());
        let (batch, rate) = (plan.batch.max(1), plan.rate);
        senders.spawn(async move { send(address, batch, rate, start, &transactions, &sent).await });
    }
    let mut latencies = Vec::new();
    let mut last_inclusion = start;
    let mut deadline = None;
    let mut memory = vec![before.memory];
    loop {
        if start.elapsed() >= MEMORY_EVERY * memory.len() as u32 {
            memory.push(Usage::of_all(&plan.pids)?.memory);
        }
        for (hash, at) in watcher.new_transactions().await? {
            if found.note(&hash).is_none() {
                continue;
            }
            last_inclusion = at;
            if let Some(from) = lock(&sent.sample).remove(&hash) {
                latencies.push(at.duration_since(from));
            }
        }
        while let Some(done) = senders.try_join_next() {
            done??;
        }
        if deadline.is_none() && senders.is_empty() {
            deadline = Some(Instant::now() + INCLUSION_TIMEOUT);
        }
        if let Some(deadline) = deadline {
            let acknowledged = sent.acknowledged.load(Ordering::Acquire);
            let refused = sent.refused.load(Ordering::Acquire);
            let late = Instant::now() > deadline;
            if late || refused > 0 || found.count() >= acknowledged {
                let (lost, behind) = found.missing(&transactions, &sent.answers);
                if lost.is_empty() {
                    break;
                }
                if late {
                    let whereabouts = whereabouts(plan, &transactions[lost[0]]).await?;
                    let reason = lock(&sent.first_refusal).take().unwrap_or_default();
                    bail!(
                        "{acknowledged} transactions were acknowledged, {} of them are lost and \
                         {behind} wait behind a rejected one; {refused} were rejected: {reason}\n\
                         {whereabouts}",
                        lost.len()
                    );
                }
            }
        }
        tokio::time::sleep(watch_pause(plan.batch, plan.rate)).await;
    }
    let after = Usage::of_all(&plan.pids)?;
    let own_after = Usage::read(std::process::id())?.cpu;
    latencies.sort_unstable();
    let sending = Duration::from_nanos(sent.last_answer.load(Ordering::Acquire));
    let acknowledged = sent.acknowledged.load(Ordering::Acquire);
    let steps = StepTimes::read(&plan.ops_urls).await?.since(steps_before);
    Ok(Outcome {
        steps,
        included: found.count(),
        refused: sent.refused.load(Ordering::Acquire),
        first_refusal: lock(&sent.first_refusal).take(),
        elapsed: last_inclusion.duration_since(start),
        intake: acknowledged as f64 / sending.as_secs_f64().max(f64::EPSILON),
        latencies,
        cpu: after.cpu.saturating_sub(before.cpu),
        stages: after.stages_since(&before),
        own_cpu: own_after.saturating_sub(own_before),
        memory: (before.memory, after.memory),
        memory_growth: Growth::from_samples(&memory),
        blocks: watcher.blocks,
    })
}

/// No more questions than requests with transactions: they would be much of what is measured.
fn watch_pause(batch: usize, rate: Option<u32>) -> Duration {
    let between = rate.and_then(|rate| Duration::from_secs(batch as u64).checked_div(rate));
    between.unwrap_or_default().clamp(WATCH_EVERY, LONGEST_WATCH_PAUSE)
}

/// What every endpoint says of a transaction.
async fn whereabouts(plan: &Drive, signed: &SignedTransaction) -> Result<String> {
    let SignedTransaction { hash, sender, nonce, .. } = signed;
    let mut text = format!("the first: {hash}, nonce {nonce} of {sender}");
    for address in &plan.endpoints {
        let rpc = Rpc::new(format!("http://{address}"), ANSWER_LIMIT)?;
        let found: Option<Value> = rpc.call("eth_getTransactionByHash", json!([hash])).await?;
        let seen = match found {
            None => "is unknown".to_owned(),
            Some(found) => format!("is in block {}", found["blockNumber"]),
        };
        let next: Value = rpc.call("eth_getTransactionCount", json!([sender, "latest"])).await?;
        write!(text, "\n{address}: {seen}; next nonce {next}")?;
    }
    Ok(text)
}
