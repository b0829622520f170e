//! How the short factors of a sum are cut into digits.

use std::ops::Range;

use crate::lanes::factors::SHORT_BITS;

/// The bits of each digit, lowest first. They are nearly equally many, so that buckets get nearly equally full.
pub(super) struct Places(Vec<Range<usize>>);

impl Places {
    /// Wider digits take fewer sums for each of the terms, and have more buckets.
    pub(super) fn for_terms(terms: usize) -> Self {
        let count = SHORT_BITS.div_ceil(match terms {
            ..256 => 6,
            256..512 => 7,
            512.. => 8,
        });
        let first = |place| SHORT_BITS * place / count;
        Self((0..count).map(|place| first(place)..first(place + 1)).collect())
    }

    pub(super) fn bits(&self) -> &[Range<usize>] {
        &self.0
    }

    /// That the widest digit can have.
    pub(super) fn sizes(&self) -> usize {
        1 << (SHORT_BITS.div_ceil(self.0.len()) - 1)
    }
}
