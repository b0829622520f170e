//! Clocks of nodes that differ, or that are behind the chain.

use ande_client::text::plain;
use ande_primitives::{CLOCK_AHEAD_MS, EARLIEST_AHEAD_FACTOR};

use super::format::time;
use crate::nodes::{Asked, NodeStatus};

/// Clocks of healthy nodes that were asked at one time differ less.
pub(crate) const CLOCK_SKEW_MS: u64 = CLOCK_AHEAD_MS;
/// How far the latest block may be ahead for the next one to get votes.
pub(super) const PARENT_AHEAD_MS: u64 = EARLIEST_AHEAD_FACTOR as u64 * CLOCK_AHEAD_MS;

/// Clock in the middle of all.
fn middle(answers: &[&NodeStatus]) -> Option<u64> {
    let mut times: Vec<u64> = answers.iter().map(|node| node.time_ms).collect();
    times.sort_unstable();
    times.get(times.len().saturating_sub(1) / 2).copied()
}

/// Returns how far the latest block is ahead of the median clock, if that blocks voting. The next
/// block may not have an earlier timestamp.
pub(super) fn block_ahead(answers: &[&NodeStatus]) -> Option<u64> {
    let latest = answers.iter().filter_map(|node| node.blocks.first()).map(|it| it.timestamp_ms);
    let ahead = latest.max()?.saturating_sub(middle(answers)?);
    (ahead > PARENT_AHEAD_MS).then_some(ahead)
}

/// Lists the nodes whose clocks are far from the median.
pub(super) fn skew(nodes: &[Asked], answers: &[&NodeStatus]) -> Option<String> {
    let middle = middle(answers)?;
    let wrong = nodes.iter().filter_map(|asked| {
        let node = asked.answer.as_ref().ok()?;
        let off = node.time_ms.abs_diff(middle);
        let way = if node.time_ms > middle { "ahead" } else { "behind" };
        (off > CLOCK_SKEW_MS).then(|| format!("{} is {} {way}", plain(&node.node.name), time(off)))
    });
    let wrong = wrong.collect::<Vec<_>>();
    (!wrong.is_empty()).then(|| wrong.join(", "))
}
