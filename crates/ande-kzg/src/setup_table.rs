//! Sums of multiples of the setup's points.
//!
//! The points never change, so each is kept times the weight of every digit of a factor. Then the digits of all places share
//! one set of buckets, and nothing is doubled.

use alloy_primitives::U256;
use ekzg_bls12_381::{
    G1Point, G1Projective, Scalar,
    batch_inversion::batch_inverse,
    g1_batch_normalize,
    traits::{Field as _, Group as _},
};

/// Bits of a digit, which has a sign.
const BITS: usize = 13;
/// Digits of a factor of 255 bits, with the last carry.
const PLACES: usize = 256_usize.div_ceil(BITS);
const LARGEST: usize = 1 << (BITS - 1);
/// The buckets are added up in rows of so many, and in columns.
const ROW: usize = LARGEST.isqrt();
/// Sums that share an inversion.
const TOGETHER: usize = 512;

/// [`PLACES`] multiples of each point: 7.5 MiB.
pub(crate) struct SetupTable(Vec<Vec<G1Point>>);

impl SetupTable {
    /// Nobody may know how the points are related.
    pub(crate) fn of(points: &[G1Point]) -> Self {
        let multiples = |point: &G1Point| {
            let mut all = [G1Projective::from(point); PLACES];
            for place in 1..PLACES {
                all[place] = (0..BITS).fold(all[place - 1], |point, _| point.double());
            }
            g1_batch_normalize(&all)
        };
        Self(points.iter().map(multiples).collect())
    }

    /// Of the first points, each times its factor.
    pub(crate) fn sum(&self, factors: &[Scalar]) -> G1Point {
        let mut digits = Buckets::up_to(LARGEST);
        for (factor, multiples) in factors.iter().zip(&self.0) {
            let (mut rest, mut carry) = (U256::from_le_bytes(factor.to_bytes_le()), false);
            for point in multiples {
                let digit = rest.wrapping_to::<usize>() % (2 * LARGEST) + usize::from(carry);
                (rest, carry) = (rest >> BITS, digit > LARGEST);
                if carry {
                    digits.add(2 * LARGEST - digit, -point);
                } else {
                    digits.add(digit, *point);
                }
            }
        }
        let (mut rows, mut columns) = (Buckets::up_to(ROW), Buckets::up_to(ROW));
        for (digit, sum) in digits.sums().into_iter().enumerate() {
            if let Some(sum) = sum {
                rows.add(digit / ROW, sum);
                columns.add(digit % ROW, sum);
            }
        }
        (rows.total() * Scalar::from(ROW as u64) + columns.total()).into()
    }
}

/// Points by how many times they count. One waits for the next; then both leave, and their sum comes back as a new point.
struct Buckets {
    waiting: Vec<Option<G1Point>>,
    pairs: Vec<(usize, G1Point, G1Point)>,
}

impl Buckets {
    fn up_to(times: usize) -> Self {
        Self { waiting: vec![None; times + 1], pairs: Vec::with_capacity(TOGETHER) }
    }

    fn add(&mut self, times: usize, point: G1Point) {
        if times > 0 {
            self.put(times, point);
        }
        if self.pairs.len() >= TOGETHER {
            self.add_pairs();
        }
    }

    fn put(&mut self, times: usize, point: G1Point) {
        match self.waiting[times].take() {
            Some(other) => self.pairs.push((times, other, point)),
            None => self.waiting[times] = Some(point),
        }
    }

    /// The two of a pair are sums of different entries of the table. To give them the same `x` takes the secret of the setup.
    fn add_pairs(&mut self) {
        let pairs = std::mem::replace(&mut self.pairs, Vec::with_capacity(TOGETHER));
        let mut widths: Vec<_> = pairs.iter().map(|(_, one, other)| other.x() - one.x()).collect();
        batch_inverse(&mut widths);
        for ((times, one, other), inverse) in pairs.iter().zip(&widths) {
            let slope = (other.y() - one.y()) * inverse;
            let x = slope.square() - one.x() - other.x();
            self.put(
                *times,
                G1Point::from_raw_unchecked(x, slope * (one.x() - x) - one.y(), false),
            );
        }
    }

    fn sums(mut self) -> Vec<Option<G1Point>> {
        while !self.pairs.is_empty() {
            self.add_pairs();
        }
        self.waiting
    }

    /// The sum of all points, each as often as it counts.
    fn total(self) -> G1Projective {
        let (mut above, mut total) = (G1Projective::identity(), G1Projective::identity());
        for sum in self.sums().iter().rev() {
            total += above;
            above += sum.unwrap_or_default();
        }
        total
    }
}

#[cfg(test)]
mod tests {
    use ekzg_bls12_381::lincomb::g1_lincomb;

    use super::*;

    #[test]
    fn factors_at_the_borders_of_digits_give_the_sums_of_the_library() {
        let points = &eip4844::TrustedSetup::default().g1_monomial[..6];
        let table = SetupTable::of(points);
        for bit in 0..255 {
            let power = Scalar::from(2).pow_vartime([bit]);
            let near = [power - Scalar::ONE, power, power + Scalar::ONE];
            let factors = [near, near.map(|it| -it)].concat();
            assert_eq!(table.sum(&factors), g1_lincomb(points, &factors).unwrap().into(), "{bit}");
        }
    }
}
