//! Which transactions are sent again.
//!
//! Gossip gets lost: peers restart, are out of reach or too busy. That shows when a transaction that could be in a block
//! stays. The later ones of its sender are then likely to be missing elsewhere too. Where a load balancer has dealt them
//! to several nodes, they wait behind gaps on each; sent only when they could be in a block, they would get there one at
//! a time. So they go along with the one that stays. While blocks have room they also go by themselves, a few times.
//!
//! When a block is late, every node has the same transactions that stay. So each sends those of its own clients, and they
//! take turns with their copies: otherwise the cost for one node would grow with the number of all.

use std::{ops::RangeInclusive, sync::Arc, time::Duration};

use alloy_primitives::{
    B256, Bytes,
    map::{AddressSet, B256Map, B256Set},
};
use ande_txpool::{BlockRoom, Pool, PooledTransaction};

/// Transactions looked at: those that the next blocks should take, within these bounds. Who is not one of them has time.
const LOOKED_AT: RangeInclusive<usize> = 128..=1_000;
/// Most bytes sent again at once.
const MAX_BYTES: usize = 1 << 20;
/// The same for all peers together. Every node sends again when a block is late, while the next proposer needs its link.
const MAX_SENT_BYTES: usize = 8 * MAX_BYTES;
/// Bytes of transactions behind gaps that go by themselves. They cost their senders nothing.
const QUEUED_BYTES: usize = 16 << 10;
/// The looks at such a transaction that send it.
const QUEUED_LOOKS: [u8; 2] = [2, 4];
/// Peers from which a node gets a copy again at one look, on average.
const COPIES: usize = 3;
/// Time after which a look no longer waits for blocks.
const STALLED: Duration = Duration::from_secs(3);

/// What the last look has seen.
#[derive(Debug, Default)]
pub(crate) struct Regossip {
    /// The best one first.
    seen: Vec<B256>,
    /// Not even the best one was taken: it is not for lack of room that the others stay.
    is_ignored: bool,
    /// Looks in a row at transactions behind gaps.
    queued: B256Map<u8>,
    /// Counts the looks.
    turn: usize,
}

impl Regossip {
    /// Nodes should differ in their first `turn`.
    pub(crate) fn new(turn: u16) -> Self {
        Self { turn: turn.into(), ..Self::default() }
    }

    /// Whether to look again, after this time and so many blocks. The first may have been built before the last look; and
    /// blocks that are late because all are busy would only get later.
    pub(crate) fn is_due(block_time: Duration, time: Duration, blocks: u64) -> bool {
        time >= block_time * 3 / 2 && (blocks >= 2 || time >= STALLED)
    }

    /// Looks again, after a block should have come, and returns what to send. `may_follow` says which of the later
    /// transactions of a sender may be among it.
    pub(crate) fn look(
        &mut self,
        pool: &Pool,
        block: BlockRoom,
        next_blocks: usize,
        peers: usize,
        may_follow: impl Fn(&B256) -> bool,
    ) -> Vec<Bytes> {
        let wanted = if self.is_ignored { usize::MAX } else { next_blocks };
        let transactions = wanted.clamp(*LOOKED_AT.start(), *LOOKED_AT.end());
        let best = pool.best(BlockRoom { transactions, bytes: MAX_BYTES, ..block });
        let seen = std::mem::replace(&mut self.seen, best.iter().map(|it| it.hash()).collect());
        self.is_ignored = seen.first().is_some_and(|first| self.seen.contains(first));
        let seen: B256Set = seen.into_iter().collect();
        let stayed = best.iter().filter(|it| seen.contains(&it.hash()));
        let mut senders = AddressSet::default();
        let behind_gap = |sender| {
            let later = pool.of_sender(sender).filter(|(_, is_ready)| !is_ready);
            later.map(|(later, _)| later).take_while(|later| may_follow(&later.hash()))
        };
        let of_stayed = stayed.clone().map(|it| it.sender()).filter(|it| senders.insert(*it));
        let mut later: Vec<_> = of_stayed.flat_map(behind_gap).collect();
        if best.len() < *LOOKED_AT.start() {
            let others = pool.senders().filter(|it| !senders.contains(it));
            later.extend(self.due_of_queued(others.flat_map(behind_gap)));
        }
        self.turn += 1;
        let sends_copies = self.turn.is_multiple_of(peers.div_ceil(COPIES).max(1));
        let due = stayed.chain(later).filter(|it| sends_copies || !it.is_copy());
        for_peers(due.map(|it| it.raw().clone()), peers).collect()
    }

    fn due_of_queued<'a>(
        &mut self,
        queued: impl Iterator<Item = &'a Arc<PooledTransaction>>,
    ) -> Vec<&'a Arc<PooledTransaction>> {
        let (before, mut due) = (std::mem::take(&mut self.queued), Vec::new());
        let mut room = QUEUED_BYTES;
        for transaction in queued.take(*LOOKED_AT.end()) {
            let Some(rest) = room.checked_sub(transaction.size()) else { continue };
            room = rest;
            let looks = before.get(&transaction.hash()).map_or(1, |it| it.saturating_add(1));
            self.queued.insert(transaction.hash(), looks);
            due.extend(QUEUED_LOOKS.contains(&looks).then_some(transaction));
        }
        due
    }
}

/// The first of these transactions that so many peers get, at least one.
fn for_peers(due: impl IntoIterator<Item = Bytes>, peers: usize) -> impl Iterator<Item = Bytes> {
    let (mut sent, room) = (0, MAX_BYTES.min(MAX_SENT_BYTES / peers.max(1)));
    due.into_iter().take_while(move |raw| {
        let is_first = sent == 0;
        sent += raw.len();
        is_first || sent <= room
    })
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, U256};
    use ande_primitives::forks::Fork;
    use ande_txpool::{Account, AccountError, AccountSource, PoolLimits};

    use super::*;
    use crate::network::test_support::transaction;

    const BLOCK: BlockRoom = BlockRoom { transactions: 10_000, bytes: 1 << 20, gas: u64::MAX };

    /// Everybody is at nonce 0.
    #[derive(Debug)]
    struct Fresh;

    impl AccountSource for Fresh {
        fn account(&self, _: Address) -> Result<Option<Account>, AccountError> {
            Ok(Some(Account { balance: U256::MAX, ..Account::default() }))
        }

        fn next_base_fee(&self) -> u128 {
            0
        }

        fn next_fork(&self) -> Fork {
            Fork::Prague
        }
    }

    fn pool_of(transactions: impl IntoIterator<Item = (u8, u64)>) -> Pool {
        let mut pool = Pool::new(PoolLimits::default(), Arc::new(Fresh));
        for (sender, nonce) in transactions {
            pool.insert(transaction(sender, nonce), Duration::ZERO).unwrap();
        }
        pool
    }

    #[test]
    fn a_look_waits_for_two_blocks_but_not_for_ever() {
        let is_due = |(block_time, time, blocks)| {
            Regossip::is_due(Duration::from_millis(block_time), Duration::from_millis(time), blocks)
        };
        assert_eq!([(100, 1_000, 2), (100, 3_000, 0), (2_000, 3_000, 1)].map(is_due), [true; 3]);
        assert_eq!([(100, 2_000, 1), (4_000, 5_000, 2)].map(is_due), [false; 2]);
    }

    #[test]
    fn many_peers_get_no_more_bytes_together_than_eight() {
        let sent =
            |bytes, count, peers| for_peers(vec![vec![0; bytes].into(); count], peers).count();
        assert_eq!(
            [0, 3, 8, 256].map(|peers| sent(1_024, 2_000, peers)),
            [1_024, 1_024, 1_024, 32]
        );
        assert_eq!(sent(128 << 10, 8, 256), 1);
    }

    #[test]
    fn a_node_always_sends_what_its_clients_brought_and_copies_in_turn() {
        let (own, copy) = (transaction(1, 0), transaction(2, 0).into_copy());
        let mut pool = pool_of([(1, 0)]);
        pool.insert(copy.clone(), Duration::ZERO).unwrap();
        for peers in [3, 30, 99] {
            let mut nodes: Vec<_> = (0..peers as u16).map(Regossip::new).collect();
            let mut look = || -> Vec<_> {
                nodes.iter_mut().map(|it| it.look(&pool, BLOCK, 0, peers, |_| true)).collect()
            };
            look();
            let looks: Vec<_> = (0..peers / COPIES).map(|_| look()).collect();
            for sent in &looks {
                let senders = |raw| sent.iter().filter(|it| it.contains(raw)).count();
                assert_eq!([own.raw(), copy.raw()].map(senders), [peers, COPIES]);
            }
            let had_turn = |node: usize| looks.iter().any(|sent| sent[node].contains(copy.raw()));
            assert!((0..peers).all(had_turn));
        }
    }

    #[test]
    fn what_stays_is_sent_again_with_what_its_sender_has_behind_a_gap() {
        let pool = pool_of([(1, 0), (1, 2), (1, 5), (1, 9)]);
        let too_far = transaction(1, 9).hash();
        let mut regossip = Regossip::default();
        let mut look = || regossip.look(&pool, BLOCK, 0, 3, |hash| *hash != too_far);
        assert!(look().is_empty(), "nothing has stayed yet");
        assert_eq!(look(), [0, 2, 5].map(|nonce| transaction(1, nonce).raw().clone()));
    }

    #[test]
    fn what_waits_behind_a_gap_goes_twice_by_itself_while_blocks_have_room() {
        let sent = |pool: Pool| {
            let mut regossip = Regossip::default();
            [(); 6].map(|()| regossip.look(&pool, BLOCK, 0, 3, |_| true))
        };
        let waiting = transaction(255, 3);
        let times = |ready| {
            let pool = pool_of((0..ready).map(|sender| (sender, 0)).chain([(255, 3)]));
            sent(pool).map(|raws| raws.iter().filter(|raw| *raw == waiting.raw()).count())
        };
        assert_eq!([0, 128].map(times), [[0, 1, 0, 1, 0, 0], [0; 6]]);
        let many = sent(pool_of((0..250).flat_map(|sender| [(sender, 3), (sender, 4)])));
        let bytes: usize = many[1].iter().map(|raw| raw.len()).sum();
        assert!((QUEUED_BYTES / 2..=QUEUED_BYTES).contains(&bytes), "{bytes}");
    }

    #[test]
    fn few_are_sent_again_while_blocks_take_the_best_and_all_when_they_do_not() {
        for (is_taken, sent) in [(true, [0, 127, 127, 127]), (false, [0, 128, 128, 250])] {
            let (mut pool, mut regossip) =
                (pool_of((0..250).map(|it| (it, 0))), Regossip::default());
            let counts = [0, 1, 2, 3].map(|first| {
                let count = regossip.look(&pool, BLOCK, 2, 3, |_| true).len();
                if is_taken {
                    pool.remove_included(&[transaction(first, 0).hash()]);
                }
                count
            });
            assert_eq!(counts, sent);
        }
    }
}
