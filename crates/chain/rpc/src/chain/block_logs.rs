//! The logs of a new block, indexed once for all subscriptions.
//!
//! A subscription visits only the logs that have its rarest address or topic, so its cost does not
//! grow with the other logs of the block.

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    hash::{BuildHasher as _, RandomState},
    ops::Range,
    sync::Arc,
};

use alloy::rpc::types::Log;
use alloy_primitives::{Address, B256};

use super::{LogFilter, Sealed, Timed};

/// Number of logs that one call of [`Matches::next`] compares with its filter, at most.
const LOGS_AT_ONCE: usize = 1_024;

/// Something that a log has and a filter can ask for.
#[derive(Hash)]
enum Key<'a> {
    Address(&'a Address),
    Topic(usize, &'a B256),
}

/// The logs of a block.
#[derive(Debug)]
pub(crate) struct BlockLogs {
    sealed: Arc<Sealed>,
    /// The hash of each transaction.
    hashes: Vec<B256>,
    /// Each log with the index of its transaction.
    logs: Vec<(usize, alloy_primitives::Log)>,
    /// The hash of each [`Key`] with the index of a log that has it, ascending.
    postings: Vec<(u64, usize)>,
    hasher: RandomState,
}

impl BlockLogs {
    pub(super) fn new(
        sealed: Arc<Sealed>,
        hashes: Vec<B256>,
        mut logs: Vec<(usize, alloy_primitives::Log)>,
    ) -> Self {
        let (hasher, mut postings) = (RandomState::new(), Vec::new());
        for (index, (_, log)) in logs.iter().enumerate() {
            let topics = log.topics().iter().enumerate().map(|(at, topic)| Key::Topic(at, topic));
            let keys = topics.chain([Key::Address(&log.address)]);
            postings.extend(keys.map(|key| (hasher.hash_one(key), index)));
        }
        postings.sort_unstable();
        postings.shrink_to_fit();
        logs.shrink_to_fit();
        Self { sealed, hashes, logs, postings, hasher }
    }

    /// Returns the memory that the logs and their index take, in bytes.
    pub(super) fn size(&self) -> usize {
        let content = |log: &alloy_primitives::Log| size_of_val(log.topics()) + log.data.data.len();
        size_of_val(&*self.hashes)
            + size_of_val(&*self.logs)
            + size_of_val(&*self.postings)
            + self.logs.iter().map(|(_, log)| content(log)).sum::<usize>()
    }

    /// Starts a search for the logs that match `filter`.
    pub(crate) fn matches(&self, filter: &LogFilter) -> Matches {
        let (from, to) = (filter.get_from_block(), filter.get_to_block());
        if !(from.unwrap_or(0)..=to.unwrap_or(u64::MAX)).contains(&self.sealed.header.number) {
            return Matches::All(0..0);
        }
        let addresses = filter.address.iter().map(|it| self.postings_of(&Key::Address(it)));
        let topics = filter.topics.iter().enumerate().map(|(at, alternatives)| {
            alternatives.iter().map(|it| self.postings_of(&Key::Topic(at, it))).collect()
        });
        let rarest = topics
            .chain([addresses.collect::<Vec<_>>()])
            .filter(|alternatives| !alternatives.is_empty())
            .min_by_key(|alternatives| alternatives.iter().map(Range::len).sum::<usize>());
        match rarest {
            Some(lists) => {
                Matches::Listed(lists.into_iter().filter_map(|it| self.head(it)).collect())
            }
            None => Matches::All(0..self.logs.len()),
        }
    }

    fn postings_of(&self, key: &Key<'_>) -> Range<usize> {
        let key = self.hasher.hash_one(key);
        self.postings.partition_point(|(it, _)| *it < key)
            ..self.postings.partition_point(|(it, _)| *it <= key)
    }

    fn head(&self, mut postings: Range<usize>) -> Option<Head> {
        let (_, log) = self.postings[postings.next()?];
        Some(Reverse((log, postings.start, postings.end)))
    }
}

/// The first log of a list of postings, and the bounds of the rest of the list.
type Head = Reverse<(usize, usize, usize)>;

/// The logs of a block that a filter has not been compared with yet. It does not hold the block.
#[derive(Debug)]
pub(crate) enum Matches {
    /// These indexes of logs.
    All(Range<usize>),
    /// The postings of the filter's rarest condition, one list for each alternative.
    Listed(BinaryHeap<Head>),
}

impl Matches {
    pub(crate) fn is_done(&self) -> bool {
        match self {
            Self::All(logs) => logs.is_empty(),
            Self::Listed(heads) => heads.is_empty(),
        }
    }

    /// Returns the next matching log. Returns `None` at the end, and also after [`LOGS_AT_ONCE`] logs
    /// that do not match, so that the caller can let others run.
    pub(crate) fn next(&mut self, block: &BlockLogs, filter: &LogFilter) -> Option<Timed<Log>> {
        let mut candidates = std::iter::from_fn(|| self.candidate(block)).take(LOGS_AT_ONCE);
        let index = candidates.find(|index| filter.matches(&block.logs[*index].1))?;
        let (transaction, log) = &block.logs[index];
        let transaction = (*transaction as u64, *block.hashes.get(*transaction)?);
        Some(block.sealed.timed(block.sealed.log(transaction, index as u64, log.clone())))
    }

    fn candidate(&mut self, block: &BlockLogs) -> Option<usize> {
        match self {
            Self::All(logs) => logs.next(),
            Self::Listed(heads) => {
                let Reverse((log, start, end)) = heads.pop()?;
                heads.extend(block.head(start..end));
                Some(log)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy::rpc::types::Filter;
    use proptest::{collection::vec, prelude::*};

    use super::*;

    fn block(logs: impl IntoIterator<Item = (u8, Vec<u8>)>) -> BlockLogs {
        let logs = logs.into_iter().map(|(address, topics)| {
            let topics = topics.into_iter().map(B256::repeat_byte).collect();
            let address = Address::repeat_byte(address);
            (0, alloy_primitives::Log::new_unchecked(address, topics, Default::default()))
        });
        BlockLogs::new(
            Sealed::new(B256::ZERO, Default::default()),
            vec![B256::ZERO],
            logs.collect(),
        )
    }

    fn filter(addresses: &[u8], topics: &[Vec<u8>]) -> LogFilter {
        let addresses: Vec<_> = addresses.iter().copied().map(Address::repeat_byte).collect();
        let mut filter = Filter::new().address(addresses);
        for (position, topics) in filter.topics.iter_mut().zip(topics) {
            *position = topics.iter().copied().map(B256::repeat_byte).collect::<Vec<_>>().into();
        }
        LogFilter { filter, positions: topics.len() }
    }

    #[test]
    fn a_search_visits_only_the_logs_of_its_rarest_condition() {
        let block = block(std::iter::repeat_n((1, vec![1]), 5_000).chain([(1, vec![2])]));
        let filter = filter(&[1, 2], &[vec![2, 3]]);
        let mut matches = block.matches(&filter);
        assert_eq!(matches.next(&block, &filter).unwrap().log_index, Some(5_000));
        assert!(matches.is_done());
    }

    #[test]
    fn a_long_search_pauses() {
        let block = block([(1, vec![1]), (2, vec![2])].into_iter().cycle().take(5_000));
        let filter = filter(&[1], &[vec![2]]);
        let mut matches = block.matches(&filter);
        assert!(matches.next(&block, &filter).is_none() && !matches.is_done());
    }

    proptest! {
        #[test]
        fn the_index_finds_the_logs_that_a_scan_finds(
            logs in vec((0..4_u8, vec(0..3_u8, 0..=4)), 0..40),
            addresses in vec(0..5_u8, 0..3),
            topics in vec(vec(0..4_u8, 0..3), 0..=4),
        ) {
            let (block, filter) = (block(logs), filter(&addresses, &topics));
            let mut matches = block.matches(&filter);
            let found = std::iter::from_fn(|| matches.next(&block, &filter)?.log_index);
            let scanned = (0..).zip(&block.logs).filter(|(_, (_, log))| filter.matches(log));
            prop_assert_eq!(found.collect::<Vec<_>>(), scanned.map(|it| it.0).collect::<Vec<_>>());
        }
    }
}
