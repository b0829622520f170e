//! When a peer gets a list of transactions that is not full.
//!
//! A request costs as much as dozens of transactions, so a node sends few while it is busy or the next block is far.
//! After a pause it sends at once. The proposers of the next blocks get short lists almost at once.

use std::time::Duration;

use ande_consensus_api::View;
use ande_primitives::NodeId;
use ande_util::clock::Scheduled;
use tokio::{
    sync::watch,
    task::JoinHandle,
    time::{Instant, sleep_until, timeout_at},
};

/// Least time between two requests.
const GATHER: Duration = Duration::from_millis(50);
/// With many peers so much for each: otherwise every request would have one transaction.
const GATHER_PER_PEER: Duration = Duration::from_millis(2);
/// A proposer of the next blocks gets short lists this many times as often as the minimum allows.
const PROPOSER_SPEEDUP: u32 = 4;
/// Transactions of a long list.
pub(super) const LONG: usize = 32;
/// Long lists in the time of a block.
const LONG_PER_BLOCK: u32 = 5;
/// A list waits only for a part of the time until the next block: that is an estimate, and the way takes time too.
const PART_OF_REST: u32 = 3;
/// How long a long list or a far block holds a list back at most.
const GATHER_MOST: Duration = Duration::from_millis(250);

/// A list on its way.
pub(super) struct Request {
    pub(super) sent: Instant,
    pub(super) transactions: usize,
    pub(super) answer: JoinHandle<()>,
}

/// What gossip knows of the blocks to come. Without any of it, lists are as frequent as they may be.
#[derive(Clone, Debug)]
pub struct GossipPace {
    /// Time between blocks.
    pub block_time: Scheduled<Duration>,
    /// Says when the next one comes.
    pub view: watch::Receiver<View>,
}

impl Default for GossipPace {
    fn default() -> Self {
        Self { block_time: Duration::ZERO.into(), view: watch::channel(View::default()).1 }
    }
}

impl GossipPace {
    /// Resolves when the next list for `peer` follows the `last` one.
    pub(super) async fn due(&self, peer: NodeId, last: Option<Request>, peers: usize) {
        let Some(Request { sent, transactions, answer }) = last else { return };
        if transactions < LONG && self.view.borrow().next_proposers.contains(&peer) {
            return sleep_until(sent + least_gather_time(peers) / PROPOSER_SPEEDUP).await;
        }
        let next_block = self.view.borrow().next_block.map_or(sent, Instant::from_std);
        let rest = next_block.saturating_duration_since(sent);
        sleep_until(sent + gather_time(transactions, peers, self.block_time.now(), rest)).await;
        if transactions >= LONG {
            // Before the answer it would only wait there.
            let _ = timeout_at(sent + GATHER_MOST, answer).await;
        }
    }
}

/// After a list of so many transactions, which left the `rest` of time before the next block.
fn gather_time(
    transactions: usize,
    peers: usize,
    block_time: Duration,
    rest: Duration,
) -> Duration {
    let busy = if transactions < LONG { Duration::ZERO } else { block_time / LONG_PER_BLOCK };
    // The pause for a long list ends in time for the block.
    let busy = if rest > GATHER { busy.min(rest.saturating_sub(GATHER)) } else { busy };
    busy.max(rest / PART_OF_REST).min(GATHER_MOST).max(least_gather_time(peers))
}

fn least_gather_time(peers: usize) -> Duration {
    GATHER.max(GATHER_PER_PEER.saturating_mul(peers.try_into().unwrap_or(u32::MAX)))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    const PEER: NodeId = NodeId(alloy_primitives::B256::ZERO);

    #[tokio::test(start_paused = true)]
    async fn only_a_next_proposer_gets_a_short_list_before_the_usual_time() {
        let is_prompt = async |next_proposers, transactions| {
            let view = watch::channel(View { next_proposers, ..View::default() }).1;
            let pace = GossipPace { view, ..GossipPace::default() };
            let (sent, answer) = (Instant::now(), tokio::spawn(async {}));
            pace.due(PEER, Some(Request { sent, transactions, answer }), 3).await;
            sent.elapsed() < GATHER / 2
        };
        assert!(is_prompt(vec![PEER], LONG - 1).await);
        assert!(!is_prompt(vec![PEER], LONG).await);
        assert!(!is_prompt(Vec::new(), 1).await);
    }

    #[test]
    fn a_busy_node_sends_at_most_500_requests_a_second_that_are_not_full() {
        let requests = |peers| {
            peers as u128 * 1_000
                / gather_time(LONG, peers, Duration::ZERO, Duration::ZERO).as_millis()
        };
        assert_eq!([3, 25, 99, 255].map(requests), [60, 500, 500, 500]);
    }

    #[test]
    fn long_lists_are_a_fifth_of_a_block_apart_within_bounds() {
        let apart = |length| {
            [100, 1_000, 12_000].map(|block| {
                gather_time(length, 3, Duration::from_millis(block), Duration::ZERO).as_millis()
            })
        };
        assert_eq!([LONG - 1, LONG].map(apart), [[50, 50, 50], [50, 200, 250]]);
    }

    /// Milliseconds between lists of this length, from one block to the next.
    fn apart_in_a_block(length: usize) -> Vec<u128> {
        let block_time = Duration::from_secs(2);
        let (mut rest, mut apart) = (block_time, Vec::new());
        while !rest.is_zero() {
            let time = gather_time(length, 3, block_time, rest);
            apart.push(time.as_millis());
            rest = rest.saturating_sub(time);
        }
        apart
    }

    #[test]
    fn short_lists_get_more_frequent_as_the_next_block_comes_near() {
        assert_eq!(apart_in_a_block(1), [250, 250, 250, 250, 250, 250, 166, 111, 74, 50, 50, 50]);
    }

    #[test]
    fn the_pause_after_a_long_list_ends_before_the_next_block() {
        assert_eq!(apart_in_a_block(LONG), [250, 250, 250, 250, 250, 250, 250, 200, 250]);
    }

    #[tokio::test]
    async fn a_far_block_holds_back_only_a_list_that_follows_another() {
        let (sent, far) = (Instant::now(), Duration::from_secs(3_600));
        let (_, view) =
            watch::channel(View { next_block: Some((sent + far).into_std()), ..View::default() });
        let pace = GossipPace { block_time: far.into(), view };
        assert!(pace.due(PEER, None, 3).now_or_never().is_some());
        let last = Request { sent, transactions: 1, answer: tokio::spawn(async {}) };
        pace.due(PEER, Some(last), 3).await;
        assert!(sent.elapsed() >= GATHER_MOST);
    }

    #[tokio::test]
    async fn only_the_answer_to_a_long_list_is_waited_for() {
        let pace = GossipPace::default();
        let is_prompt = async |transactions, answer| {
            let sent = Instant::now();
            // Timers end in their order, however busy the machine is.
            let between = sleep_until(sent + (GATHER + GATHER_MOST) / 2);
            let due = pace.due(PEER, Some(Request { sent, transactions, answer }), 3);
            tokio::select! {
                biased;
                () = due => true,
                () = between => false,
            }
        };
        let never = || tokio::spawn(std::future::pending());
        assert!(is_prompt(LONG - 1, never()).await);
        assert!(is_prompt(LONG, tokio::spawn(async {})).await);
        let sent = Instant::now();
        pace.due(PEER, Some(Request { sent, transactions: LONG, answer: never() }), 3).await;
        assert!(sent.elapsed() >= GATHER_MOST);
    }
}
