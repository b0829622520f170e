//! Sums of multiples of the setup's points.
//!
//! The points never change, so each is kept times the weight of every digit of a factor. Then the digits of all places share
//! one set of buckets, and a sum takes hardly any doubling.

use alloy_primitives::U256;
use ekzg_bls12_381::{G1Point, G1Projective, Scalar, g1_batch_normalize, traits::Group as _};
use pulp::Arch;

use crate::buckets::Buckets;

/// Of the sums that are made side by side.
const BUCKETS: usize = 4_096;

/// A point by its place in the table, and its factor.
pub(crate) type Term = (usize, Scalar);

/// For digits of so many bits, which have a sign. More take less time for each term, and more for each sum.
pub(crate) struct SetupTable<const BITS: usize>(Vec<Vec<G1Point>>);

impl<const BITS: usize> SetupTable<BITS> {
    /// Digits of a factor of 255 bits, with the last carry.
    const PLACES: usize = 256_usize.div_ceil(BITS);
    const LARGEST: usize = 1 << (BITS - 1);
    /// That a digit can have, with zero.
    const SIZES: usize = Self::LARGEST + 1;

    /// Nobody may know how the points of a sum are related.
    pub(crate) fn of(points: impl Iterator<Item = G1Projective>) -> Self {
        let multiples = |point| {
            let mut all: Vec<G1Projective> = vec![point; Self::PLACES];
            for place in 1..Self::PLACES {
                all[place] = (0..BITS).fold(all[place - 1], |point, _| point.double());
            }
            g1_batch_normalize(&all)
        };
        Self(points.map(multiples).collect())
    }

    /// The sum of each list, in which no point may be twice.
    pub(crate) fn sums(&self, arch: Arch, lists: &[Vec<Term>]) -> Vec<G1Projective> {
        let groups = lists.chunks(BUCKETS.div_ceil(Self::SIZES));
        let by_bit: Vec<_> = groups.flat_map(|lists| self.by_bit(arch, lists)).collect();
        let next =
            |above: G1Projective, sum: &Option<G1Point>| above.double() + sum.unwrap_or_default();
        by_bit.chunks(BITS).map(|sums| sums.iter().rfold(G1Projective::identity(), next)).collect()
    }

    /// For each list and bit the sum of the multiples whose digit has that bit in its size.
    fn by_bit(&self, arch: Arch, lists: &[Vec<Term>]) -> Vec<Option<G1Point>> {
        let (mut sums, mut sizes) = (self.by_size(arch, lists), Self::SIZES);
        let mut by_bit = Buckets::new(arch, lists.len() * BITS);
        // Sizes that differ only in their last bit are joined, and lose it.
        for bit in 0..BITS {
            let fewer = sizes.div_ceil(2);
            let mut halved = Buckets::new(arch, lists.len() * fewer);
            for (list, sums) in sums.chunks(sizes).enumerate() {
                for (size, sum) in sums.iter().enumerate().skip(1) {
                    let Some(sum) = sum else { continue };
                    halved.add(list * fewer + size / 2, sum);
                    if size % 2 == 1 {
                        by_bit.add(list * BITS + bit, sum);
                    }
                }
            }
            (sums, sizes) = (halved.sums(), fewer);
        }
        by_bit.sums()
    }

    /// For each list and size the sum of the multiples with such a digit.
    fn by_size(&self, arch: Arch, lists: &[Vec<Term>]) -> Vec<Option<G1Point>> {
        let mut buckets = Buckets::new(arch, lists.len() * Self::SIZES);
        for (list, terms) in lists.iter().enumerate() {
            for (point, factor) in terms {
                let (mut rest, mut carry) = (U256::from_le_bytes(factor.to_bytes_le()), false);
                for point in &self.0[*point] {
                    let digit = rest.wrapping_to::<usize>() % (1 << BITS) + usize::from(carry);
                    (rest, carry) = (rest >> BITS, digit > Self::LARGEST);
                    let (size, point) =
                        if carry { ((1 << BITS) - digit, &-point) } else { (digit, point) };
                    if size > 0 {
                        buckets.add(list * Self::SIZES + size, point);
                    }
                }
            }
        }
        buckets.sums()
    }
}

#[cfg(test)]
mod tests {
    use ekzg_bls12_381::{lincomb::g1_lincomb, traits::Field as _};

    use super::*;
    use crate::polynomial::SETUP;

    #[test]
    fn factors_at_the_borders_of_digits_give_the_sums_of_the_library() {
        let (points, mut lists, mut sums) = (&SETUP.g1_monomial[..6], Vec::new(), Vec::new());
        for bit in 0..255 {
            let power = Scalar::from(2).pow_vartime([bit]);
            let near = [power - Scalar::ONE, power, power + Scalar::ONE];
            let factors = [near, near.map(|it| -it)].concat();
            sums.extend(g1_lincomb(points, &factors));
            lists.push(factors.into_iter().enumerate().collect());
        }
        assert!(
            SetupTable::<10>::of(points.iter().map(Into::into)).sums(Arch::new(), &lists) == sums
        );
        assert!(
            SetupTable::<13>::of(points.iter().map(Into::into)).sums(Arch::new(), &lists) == sums
        );
    }
}
