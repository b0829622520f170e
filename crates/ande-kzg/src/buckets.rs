//! Sums of many points, each of which goes into one of many buckets.

use ekzg_bls12_381::G1Point;
use pulp::Arch;

use crate::pairs;

/// Sums that share an inversion.
const TOGETHER: usize = 512;

/// A point waits in its bucket for the next one. Then both leave, and their sum comes back as a new point.
///
/// The two must not have the same `x`. For sums of different entries of a table that would take the secret of the setup.
pub(crate) struct Buckets {
    arch: Arch,
    waiting: Vec<G1Point>,
    /// Apart from the points, so that it stays in the nearest cache.
    is_waiting: Vec<bool>,
    /// Two points for each.
    pairs: Vec<G1Point>,
    /// The bucket of each pair.
    homes: Vec<usize>,
}

impl Buckets {
    pub(crate) fn new(arch: Arch, count: usize) -> Self {
        let (waiting, is_waiting) = (vec![G1Point::default(); count], vec![false; count]);
        Self { arch, waiting, is_waiting, pairs: Vec::new(), homes: Vec::new() }
    }

    pub(crate) fn add(&mut self, bucket: usize, point: &G1Point) {
        self.put(bucket, point);
        if self.homes.len() >= TOGETHER {
            self.add_pairs();
        }
    }

    /// Of each bucket that has got a point.
    pub(crate) fn sums(mut self) -> Vec<Option<G1Point>> {
        while !self.pairs.is_empty() {
            self.add_pairs();
        }
        self.waiting.into_iter().zip(self.is_waiting).map(|(sum, is)| is.then_some(sum)).collect()
    }

    fn put(&mut self, bucket: usize, point: &G1Point) {
        if self.is_waiting[bucket] {
            self.pairs.extend([&self.waiting[bucket], point]);
            self.homes.push(bucket);
        } else {
            self.waiting[bucket] = *point;
        }
        self.is_waiting[bucket] ^= true;
    }

    fn add_pairs(&mut self) {
        let sums = pairs::sums(self.arch, self.pairs.as_chunks().0);
        self.pairs.clear();
        let homes = std::mem::replace(&mut self.homes, Vec::with_capacity(TOGETHER));
        for (bucket, sum) in homes.into_iter().zip(&sums) {
            self.put(bucket, sum);
        }
    }
}
