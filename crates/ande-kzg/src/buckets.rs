//! Sums of many points, each of which goes into one of many buckets.

use ekzg_bls12_381::{G1Point, batch_inversion::batch_inverse, traits::Field as _};

/// Sums that share an inversion.
const TOGETHER: usize = 512;

/// A point waits in its bucket for the next one. Then both leave, and their sum comes back as a new point.
///
/// The two must not have the same `x`. For sums of different entries of a table that would take the secret of the setup.
pub(crate) struct Buckets {
    waiting: Vec<Option<G1Point>>,
    pairs: Vec<(usize, G1Point, G1Point)>,
}

impl Buckets {
    pub(crate) fn new(count: usize) -> Self {
        Self { waiting: vec![None; count], pairs: Vec::with_capacity(TOGETHER) }
    }

    pub(crate) fn add(&mut self, bucket: usize, point: G1Point) {
        self.put(bucket, point);
        if self.pairs.len() >= TOGETHER {
            self.add_pairs();
        }
    }

    /// Of each bucket that has got a point.
    pub(crate) fn sums(mut self) -> Vec<Option<G1Point>> {
        while !self.pairs.is_empty() {
            self.add_pairs();
        }
        self.waiting
    }

    fn put(&mut self, bucket: usize, point: G1Point) {
        match self.waiting[bucket].take() {
            Some(other) => self.pairs.push((bucket, other, point)),
            None => self.waiting[bucket] = Some(point),
        }
    }

    fn add_pairs(&mut self) {
        let pairs = std::mem::replace(&mut self.pairs, Vec::with_capacity(TOGETHER));
        let mut widths: Vec<_> = pairs.iter().map(|(_, one, other)| other.x() - one.x()).collect();
        batch_inverse(&mut widths);
        for ((bucket, one, other), inverse) in pairs.iter().zip(&widths) {
            let slope = (other.y() - one.y()) * inverse;
            let x = slope.square() - one.x() - other.x();
            let y = slope * (one.x() - x) - one.y();
            self.put(*bucket, G1Point::from_raw_unchecked(x, y, false));
        }
    }
}
