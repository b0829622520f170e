//! When a peer gets a list of transactions that is not full.
//!
//! A request costs as much as dozens of transactions, so a busy node sends few. One that is not busy sends at once.

use std::time::Duration;

use tokio::{
    task::JoinHandle,
    time::{Instant, sleep_until, timeout_at},
};

/// Least time between two requests.
const GATHER: Duration = Duration::from_millis(50);
/// With many peers so much for each: otherwise every request would have one transaction.
const GATHER_PER_PEER: Duration = Duration::from_millis(2);
/// Transactions of a long list.
const LONG: usize = 32;
/// Long lists in the time of a block.
const LONG_PER_BLOCK: u32 = 5;
/// How long a long list holds the next one back at most.
const GATHER_LONG: Duration = Duration::from_millis(250);

/// A list on its way.
pub(super) struct Request {
    pub(super) sent: Instant,
    pub(super) transactions: usize,
    pub(super) answer: JoinHandle<()>,
}

/// Resolves when the next list follows the `last` one.
pub(super) async fn due(last: Option<Request>, peers: usize, block_time: Duration) {
    let Some(Request { sent, transactions, answer }) = last else { return };
    sleep_until(sent + gather_time(transactions, peers, block_time)).await;
    if transactions >= LONG {
        // Before the answer it would only wait there.
        let _ = timeout_at(sent + GATHER_LONG, answer).await;
    }
}

/// After a list of so many transactions.
fn gather_time(transactions: usize, peers: usize, block_time: Duration) -> Duration {
    let least = GATHER.max(GATHER_PER_PEER.saturating_mul(peers.try_into().unwrap_or(u32::MAX)));
    if transactions < LONG {
        least
    } else {
        least.max(GATHER_LONG.min(block_time / LONG_PER_BLOCK))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_node_sends_at_most_500_requests_a_second_that_are_not_full() {
        let requests =
            |peers| peers as u128 * 1_000 / gather_time(LONG, peers, Duration::ZERO).as_millis();
        assert_eq!([3, 25, 99, 255].map(requests), [60, 500, 500, 500]);
    }

    #[test]
    fn long_lists_are_a_fifth_of_a_block_apart_within_bounds() {
        let apart = |length| {
            [100, 1_000, 12_000]
                .map(|block| gather_time(length, 3, Duration::from_millis(block)).as_millis())
        };
        assert_eq!([LONG - 1, LONG].map(apart), [[50, 50, 50], [50, 200, 250]]);
    }

    #[tokio::test]
    async fn only_the_answer_to_a_long_list_is_waited_for() {
        let is_prompt = async |transactions, answer| {
            let sent = Instant::now();
            // Timers end in their order, however busy the machine is.
            let between = sleep_until(sent + (GATHER + GATHER_LONG) / 2);
            let due = due(Some(Request { sent, transactions, answer }), 3, Duration::ZERO);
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
        due(Some(Request { sent, transactions: LONG, answer: never() }), 3, Duration::ZERO).await;
        assert!(sent.elapsed() >= GATHER_LONG);
    }
}
