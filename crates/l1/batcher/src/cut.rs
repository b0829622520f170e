//! Where batches end: a pure function of the chain, so that every validator cuts the same batches.
//!
//! Content that depended on who posts, or when, could not survive a crash: validators sign one
//! content per batch number, so two posters with different contents would lock the committee.

use std::collections::HashMap;

use alloy_rlp::Encodable as _;
use ande_batch_codec::{
    BatchError, BatchLimits, BatchTip, Built, MAX_DATA_BYTES, Outline,
    compact::{Columns, MAX_BLOCKS_BYTES},
};
use ande_primitives::{
    Commit, CommitSignature, EpochSet, Height, MAX_BATCH_BLOCKS, MAX_FORCED_PER_BATCH,
};

use crate::paid::{Fees, Paid, fee_recipient};

/// Bytes of batch data besides blocks and signatures, generously: body, compression frame.
const FIXED_BYTES: usize = 1024;

/// What decides where batches end. Equal on all validators of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CutRules {
    /// Milliseconds of block time after the last block of the previous batch.
    pub interval_ms: u64,
    /// The same while the blocks are empty and the epoch has a batch already.
    pub idle_interval_ms: u64,
    /// Most bytes of data. In format 1 blocks are counted uncompressed, because there the compressed size
    /// depends on the certificate, of which every node may hold another one.
    pub max_data_bytes: usize,
}

impl CutRules {
    /// Bytes of blocks that fit into one batch of this epoch.
    #[must_use]
    pub fn block_bytes(&self, set: &EpochSet) -> usize {
        let fixed = FIXED_BYTES + set.committee.size() * CommitSignature::BYTES;
        self.max_data_bytes.saturating_sub(fixed)
    }

    /// How many of `commits` form the next batch; none while it is not complete. `previous_ms` is
    /// the timestamp of the last block of the previous batch, none before the first batch, and
    /// `forced` the number of forced transactions consumed up to it.
    ///
    /// A batch is complete at the end of its epoch, when its last block is `interval_ms` after the
    /// previous batch (`idle_interval_ms` when it has no transaction and is not the first one of its
    /// epoch, with which the contract freezes a validator set), or when the next block does not fit any more: by its bytes, or because the
    /// contract takes in so many forced transactions at a time.
    ///
    /// With fees on, `waits` has an entry for each commit, and a batch that is not the first of its
    /// epoch also waits until it is paid for (rule F7).
    ///
    /// `posted` gives the bytes of the first so many commits as they are posted, none in format 1. It is asked only
    /// when the last answer and the blocks since then, uncompressed, are too many.
    fn cut(
        &self,
        previous_ms: Option<u64>,
        forced: u64,
        (commits, waits): (&[Commit], &[Wait]),
        set: &EpochSet,
        mut posted: impl FnMut(usize) -> Option<usize>,
    ) -> Option<usize> {
        let since = previous_ms.or_else(|| Some(commits.first()?.block.header.timestamp_ms))?;
        let limit = self.block_bytes(set);
        let (mut bytes, mut uncompressed) = (0, 0);
        let first = commits.first()?.block.header.height;
        let opens_epoch = first.0.checked_sub(1).is_none_or(|before| !set.contains(Height(before)));
        let mut interval_ms = if opens_epoch { self.interval_ms } else { self.idle_interval_ms };
        for (index, commit) in commits.iter().enumerate() {
            let header = &commit.block.header;
            let length = commit.block.length();
            (bytes, uncompressed) = (bytes + length, uncompressed + length);
            if bytes > limit && uncompressed <= MAX_BLOCKS_BYTES {
                bytes = posted(index + 1).unwrap_or(bytes);
            }
            // A block that is too large alone makes a batch of its own.
            let taken = header.forced_up_to.saturating_sub(forced);
            if index > 0
                && (bytes > limit
                    || uncompressed > MAX_BLOCKS_BYTES
                    || taken > MAX_FORCED_PER_BATCH)
            {
                return Some(index);
            }
            let wait = waits.get(index).copied().unwrap_or_default();
            if taken > 0 || commit.block.transactions.len() > usize::from(wait.has_closing) {
                interval_ms = self.interval_ms;
            }
            let ends_epoch = !set.contains(header.height.next());
            let unpaid_ms = if opens_epoch { 0 } else { wait.unpaid_ms };
            let is_due = header.timestamp_ms.saturating_sub(since) >= interval_ms.max(unpaid_ms);
            if ends_epoch || is_due || index + 1 == MAX_BATCH_BLOCKS {
                return Some(index + 1);
            }
        }
        None
    }
}

/// The effect of fees on a batch that would end with one block.
#[derive(Clone, Copy, Debug, Default)]
struct Wait {
    /// The gas of the mempool transactions up to that block.
    gas: u64,
    /// The time for which the batch waits for more gas, or zero if it is paid for.
    unpaid_ms: u64,
    has_closing: bool,
}

impl Wait {
    fn after(self, paid: Option<Paid>) -> Self {
        let Some(Paid { params, closing }) = paid else { return Self::default() };
        let gas = self.gas.saturating_add(closing.as_ref().map_or(0, |closing| closing.gas));
        let unpaid_ms = if gas < params.batch_gas { params.idle_interval_ms } else { 0 };
        Self { gas, unpaid_ms, has_closing: closing.is_some() }
    }
}

/// The blocks after a batch, until they complete the next one.
#[derive(Debug)]
pub struct OpenBatch {
    pub(crate) previous: BatchTip,
    previous_ms: Option<u64>,
    /// Ascending; more are added at the end.
    pub commits: Vec<Commit>,
    /// Posted bytes of the first so many.
    sizes: HashMap<usize, Option<usize>>,
    columns: Columns,
    fees: Fees,
    /// An entry for each of the first commits.
    waits: Vec<Wait>,
}

impl OpenBatch {
    /// After a batch whose last block has this timestamp; none before the first batch.
    #[must_use]
    pub fn after(previous: BatchTip, previous_ms: Option<u64>) -> Self {
        let columns = Columns::after(&previous);
        let (commits, sizes, waits) = Default::default();
        Self { previous, previous_ms, commits, sizes, columns, fees: None.into(), waits }
    }

    /// Applies the chain's fees, with which a batch waits until it is paid for.
    #[must_use]
    pub fn with_fees(self, fees: Fees) -> Self {
        Self { fees, ..self }
    }

    fn read_new_commits(&mut self) {
        for commit in &self.commits[self.waits.len()..] {
            let last = self.waits.last().copied().unwrap_or_default();
            self.waits.push(last.after(Paid::from_block(&self.fees, &commit.block)));
        }
    }

    /// Uncompressed bytes of blocks that fill a batch, by the most of these that were compressed.
    pub(crate) fn capacity(&self, rules: &CutRules, set: &EpochSet) -> Option<usize> {
        let (count, posted) = self.sizes.iter().max()?;
        let bytes: usize = self.commits[..*count].iter().map(|commit| commit.block.length()).sum();
        let capacity =
            bytes.saturating_mul(rules.block_bytes(set)).checked_div(posted.unwrap_or(bytes))?;
        Some(capacity.min(MAX_BLOCKS_BYTES))
    }

    /// Whether [`close`](Self::close) has anything to compute.
    pub(crate) fn may_close(&mut self, rules: &CutRules, set: &EpochSet) -> bool {
        self.read_new_commits();
        let known = |count| self.sizes.get(&count).copied().flatten();
        rules
            .cut(
                self.previous_ms,
                self.previous.forced_up_to,
                (&self.commits, &self.waits),
                set,
                known,
            )
            .is_some()
    }

    /// The next batch, if the blocks complete it.
    ///
    /// # Errors
    /// They do not form one.
    pub fn close(&mut self, rules: &CutRules, set: &EpochSet) -> Result<Option<Built>, BatchError> {
        self.read_new_commits();
        let Self { previous, previous_ms, commits, sizes, columns, fees, waits } = self;
        let posted = |count| {
            *sizes.entry(count).or_insert_with(|| columns.size(&commits[..count], set).ok())
        };
        let Some(count) =
            rules.cut(*previous_ms, previous.forced_up_to, (commits, waits), set, posted)
        else {
            return Ok(None);
        };
        let commits = &commits[..count];
        // In format 1 the size depends on the certificate, and must never decide.
        let max_data_bytes =
            Outline::from_block(&commits[0].block).map_or(MAX_DATA_BYTES, |_| rules.max_data_bytes);
        let limits = BatchLimits { max_data_bytes, max_blocks: MAX_BATCH_BLOCKS };
        let recipient = fee_recipient(fees, commits.iter().map(|commit| &commit.block));
        ande_batch_codec::build_on(columns, commits, set, recipient, &limits).map(Some)
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256, Bytes};
    use ande_batch_codec::TRANSACTION_DATA_BYTES;
    use ande_primitives::{
        Block, Certificate, Committee, Epoch, Era, Header, Height, Member, QuorumFraction, Round,
        ScheduleMode, ScheduleRules, Skip,
    };

    use super::*;

    fn set() -> EpochSet {
        let member = Member { signer: Address::repeat_byte(1), weight: 1, id: 1 };
        EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::ZERO,
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 2, 10).unwrap(),
            quorum: QuorumFraction::TWO_THIRDS,
            committee: Committee::new(vec![member]).unwrap(),
            l1_block: 0,
        }
    }

    fn commit(height: u64, timestamp_ms: u64, bytes: usize) -> Commit {
        let header = Header {
            l2_chain_id: 1,
            era: Era(0),
            epoch: Epoch(height / 20),
            height: Height(height),
            skip: Skip(0),
            parent_hash: B256::ZERO,
            proposer: Address::ZERO,
            timestamp_ms,
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: B256::ZERO,
        };
        let transactions = vec![vec![1; bytes].into()].into();
        let block = Block { header, execution: Bytes::new(), transactions };
        let certificate = Certificate {
            era: Era(0),
            epoch: Epoch(height / 20),
            height: Height(height),
            round: Round(0),
            block_hash: B256::ZERO,
            signatures: Vec::new(),
        };
        Commit { block, certificate }
    }

    const RULES: CutRules =
        CutRules { interval_ms: 3_000, idle_interval_ms: 3_000, max_data_bytes: 10_000 };

    #[test]
    fn time_size_and_epoch_complete_a_batch() {
        let set = set();
        let at = |height: u64, ms: u64| commit(height, ms, 50);
        // By time after the previous batch.
        let blocks = [at(5, 2_000), at(6, 3_000), at(7, 4_500), at(8, 9_000)];
        assert_eq!(RULES.cut(Some(1_000), 0, (&blocks, &[]), &set, |_| None), Some(3));
        assert_eq!(RULES.cut(Some(1_000), 0, (&blocks[..2], &[]), &set, |_| None), None);
        // The first batch counts from its first block.
        assert_eq!(RULES.cut(None, 0, (&blocks, &[]), &set, |_| None), Some(4));
        assert_eq!(RULES.cut(None, 0, (&[], &[]), &set, |_| None), None);
        // By the end of the epoch, height 19.
        assert_eq!(
            RULES.cut(Some(0), 0, (&[at(18, 1), at(19, 2), at(20, 3)], &[]), &set, |_| None),
            Some(2)
        );
        // By size: the block that does not fit is not part of it.
        let large = [commit(5, 1, 4_000), commit(6, 2, 4_000), commit(7, 3, 4_000)];
        assert_eq!(RULES.cut(Some(0), 0, (&large, &[]), &set, |_| None), Some(2));
        assert_eq!(RULES.cut(Some(0), 0, (&large[..2], &[]), &set, |_| None), None);
        // A block that is too large alone is a batch of its own.
        let huge = [commit(5, 1, 40_000), commit(6, 2, 10)];
        assert_eq!(RULES.cut(Some(0), 0, (&huge, &[]), &set, |_| None), Some(1));
        assert_eq!(RULES.cut(Some(0), 0, (&huge[..1], &[]), &set, |_| None), None);
    }

    #[test]
    fn empty_blocks_wait_longer() {
        let (set, rules) = (set(), CutRules { idle_interval_ms: 60_000, ..RULES });
        let empty = |height: u64, ms: u64| {
            let mut commit = commit(height, ms, 0);
            commit.block.transactions = Vec::new().into();
            commit
        };
        let idle: Vec<_> = (5..13).map(|height| empty(height, height * 10_000)).collect();
        assert_eq!(rules.cut(Some(40_000), 0, (&idle[..5], &[]), &set, |_| None), None);
        assert_eq!(rules.cut(Some(40_000), 0, (&idle, &[]), &set, |_| None), Some(6));
        // Until there is something to post.
        let mut busy = idle.clone();
        busy[2] = commit(7, 70_000, 50);
        assert_eq!(rules.cut(Some(40_000), 0, (&busy, &[]), &set, |_| None), Some(3));
        busy[2] = empty(7, 70_000);
        busy[2].block.header.forced_up_to = 1;
        assert_eq!(rules.cut(Some(40_000), 0, (&busy, &[]), &set, |_| None), Some(3));
        // The first batch of an epoch freezes a set, and its last one ends with it.
        let next: Vec<_> = (20..23).map(|height| empty(height, height * 10_000)).collect();
        let mut later = set.clone();
        later.epoch = Epoch(1);
        assert_eq!(rules.cut(Some(190_000), 0, (&next, &[]), &later, |_| None), Some(1));
        assert_eq!(
            rules.cut(Some(180_000), 0, (&[empty(19, 190_000)], &[]), &set, |_| None),
            Some(1)
        );
    }

    #[test]
    fn a_batch_full_of_forced_transactions_is_complete() {
        let set = set();
        let at = |height: u64, forced_up_to: u64| {
            let mut commit = commit(height, height, 50);
            commit.block.header.forced_up_to = forced_up_to;
            commit
        };
        let blocks = [at(5, 10), at(6, 42), at(7, 43), at(8, 43)];
        assert_eq!(RULES.cut(Some(0), 10, (&blocks, &[]), &set, |_| None), Some(2));
        assert_eq!(RULES.cut(Some(0), 11, (&blocks, &[]), &set, |_| None), None);
        // Each block has at most as many as a batch takes in.
        assert_eq!(RULES.cut(Some(0), 42, (&blocks[2..], &[]), &set, |_| None), None);
        assert_eq!(RULES.cut(Some(0), 9, (&blocks, &[]), &set, |_| None), Some(1));
    }

    #[test]
    fn a_backlog_fills_the_blobs() {
        // Blocks of seconds long gone that no compression makes smaller: each but the last batch of
        // an epoch is full to a block.
        let rules = CutRules {
            interval_ms: u64::MAX,
            idle_interval_ms: u64::MAX,
            max_data_bytes: TRANSACTION_DATA_BYTES,
        };
        let mut set = set();
        set.rules = ScheduleRules::new(ScheduleMode::RoundRobin, 10_000, 2, 10).unwrap();
        let blocks: Vec<_> =
            (1..2_000).map(|h| commit(h, h, 1_000 + (h as usize * 37) % 2_000)).collect();
        let (mut rest, mut batches) = (&blocks[..], 0);
        while let Some(count) = rules.cut(Some(0), 0, (rest, &[]), &set, |_| None) {
            let bytes: usize = rest[..count].iter().map(|commit| commit.block.length()).sum();
            assert!(
                bytes <= TRANSACTION_DATA_BYTES && bytes * 100 >= TRANSACTION_DATA_BYTES * 99,
                "{bytes}"
            );
            rest = &rest[count..];
            batches += 1;
        }
        assert!(batches >= 3, "{batches}");
    }

    #[test]
    fn posted_bytes_decide_where_they_are_known() {
        let blocks: Vec<_> = (1..19).map(|height| commit(height, height, 2_000)).collect();
        for (end, cut) in [(8, None), (9, Some(8)), (18, Some(8))] {
            assert_eq!(
                RULES.cut(Some(0), 0, (&blocks[..end], &[]), &set(), |count| Some(count * 1_000)),
                cut
            );
        }
        let zeros: Vec<_> = (1..19).map(|height| commit(height, height, 1 << 20)).collect();
        assert_eq!(RULES.cut(Some(0), 0, (&zeros, &[]), &set(), |_| Some(1)), Some(7));
    }

    #[test]
    fn more_blocks_never_change_a_cut() {
        let set = set();
        let blocks: Vec<_> =
            (1..19).map(|h| commit(h, h * 700, (h as usize * 977) % 5_000)).collect();
        for start in 0..blocks.len() {
            let known = RULES.cut(Some(0), 0, (&blocks[start..], &[]), &set, |_| None);
            for end in start..=blocks.len() {
                let cut = RULES.cut(Some(0), 0, (&blocks[start..end], &[]), &set, |_| None);
                assert!(cut.is_none() || cut == known, "from {start} to {end}: {cut:?} {known:?}");
            }
        }
    }
}
