//! What the rows of the journal hold, known without reading them.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Bytes, map::B256Map};

/// Bytes of finished transactions in unfinished rows below which nothing is rewritten.
const REWRITE_BYTES: usize = 8 << 20;

#[derive(Debug, Default)]
struct Row {
    /// Transactions of the row that are pending.
    live: usize,
    live_bytes: usize,
    bytes: usize,
}

/// Sums are kept as rows come and go: clients that send one by one make a row for each transaction of a full pool.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// Those with pending transactions.
    rows: BTreeMap<i64, Row>,
    /// Row and size of every pending transaction.
    pending: B256Map<(i64, usize)>,
    /// Rows without pending transactions that are still in the database.
    pub(super) dead: Vec<i64>,
    bytes: usize,
    live_bytes: usize,
}

impl Contents {
    /// Bytes of the rows that have pending transactions.
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// These rows, oldest first.
    pub(super) fn rows(&self) -> impl Iterator<Item = i64> {
        self.rows.keys().copied()
    }

    /// Where a transaction is pending.
    pub(super) fn row_of(&self, hash: &B256) -> Option<i64> {
        self.pending.get(hash).map(|(id, _)| *id)
    }

    /// The rows that are mostly finished, if so much is that it pays to rewrite them.
    pub(super) fn to_rewrite(&self) -> Option<Vec<i64>> {
        let sparse = self.rows.iter().filter(|(_, row)| row.live_bytes * 2 <= row.bytes);
        (self.bytes - self.live_bytes > REWRITE_BYTES.max(self.live_bytes))
            .then(|| sparse.map(|(id, _)| *id).collect())
    }

    /// Takes over a row that is in the database.
    pub(super) fn adopt(&mut self, id: i64, transactions: &[(B256, Bytes)]) {
        let mut row = Row::default();
        for (hash, raw) in transactions {
            let bytes = raw.len();
            row.bytes += bytes;
            // One that was dropped and sent again is twice in the database, and stands at its later place.
            match self.pending.insert(*hash, (id, bytes)) {
                Some((earlier, _)) if earlier == id => continue,
                Some(earlier) => self.vacate(earlier),
                None => {}
            }
            row.live += 1;
            row.live_bytes += bytes;
        }
        if row.live == 0 {
            self.dead.push(id);
        } else {
            self.bytes += row.bytes;
            self.live_bytes += row.live_bytes;
            self.rows.insert(id, row);
        }
    }

    /// A transaction is not pending any more, if it was.
    pub(super) fn finish(&mut self, hash: &B256) {
        if let Some(place) = self.pending.remove(hash) {
            self.vacate(place);
        }
    }

    fn vacate(&mut self, (id, bytes): (i64, usize)) {
        let Some(row) = self.rows.get_mut(&id) else { return };
        row.live -= 1;
        row.live_bytes -= bytes;
        self.live_bytes -= bytes;
        if row.live == 0 {
            self.bytes -= row.bytes;
            self.rows.remove(&id);
            self.dead.push(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        #[test]
        fn the_sums_are_those_of_the_rows(steps in vec((vec(0u8..12, 0..6), vec(0u8..12, 0..6)), 1..20)) {
            let transaction = |name: &u8| (B256::repeat_byte(*name), vec![0; usize::from(*name)].into());
            let mut contents = Contents::default();
            for (id, (new, gone)) in steps.iter().enumerate() {
                contents.adopt(id as i64, &new.iter().map(transaction).collect::<Vec<_>>());
                gone.iter().for_each(|name| contents.finish(&B256::repeat_byte(*name)));
                let stored = contents.rows().flat_map(|id| &steps[id as usize].0);
                prop_assert_eq!(contents.bytes(), stored.map(|name| usize::from(*name)).sum::<usize>());
                let pending = contents.pending.keys().map(|hash| usize::from(hash[0]));
                prop_assert_eq!(contents.live_bytes, pending.sum::<usize>());
                prop_assert_eq!(contents.rows().count() + contents.dead.len(), id + 1);
            }
        }
    }
}
