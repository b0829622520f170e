//! Whether all keys of a list are right, from one sum.
//!
//! `Q` is the key of a signature when `R - (z/s)·G - (r/s)·Q` is zero. Each of these differences gets a weight of 128 random
//! bits, which nobody knows before. The order of the curve is a prime, so if a difference is not zero, at most one of its
//! weights makes the sum of all zero.
//!
//! The sum is made by Pippenger's method: for each digit of its factor, a point goes into the bucket of that digit and place.

use alloy_primitives::{U256, map::HashMap};
use core::arch::x86_64::__mmask8;
use k256::{
    AffinePoint, EncodedPoint, ProjectivePoint, Scalar,
    elliptic_curve::{ops::BatchInvert as _, sec1::FromEncodedPoint as _},
};
use secp256k1::constants::{GENERATOR_X, GENERATOR_Y};

use super::{
    LANES,
    buckets::BucketSums,
    curve::{Affine, Point},
    equation::Equation,
    factors::{Odd, SHORT_BITS, halves},
    field::{Element, P},
    simd::Simd,
};
use crate::{Hint, Signed};

/// Bits of a digit. More take fewer sums for each point, and more for the buckets.
const BITS: usize = 6;
const PLACES: usize = SHORT_BITS.div_ceil(BITS);
/// Sizes of a digit.
const SIZES: usize = 1 << (BITS - 1);
/// The buckets of a place stand in so many columns.
const COLUMNS: usize = 8;

/// Both coordinates of what may be a point, and its factor: a short one, or the halves of any.
type Term<const PARTS: usize> = ([U256; 2], [Odd; PARTS]);

/// False does not say that one is wrong: the sum also fails on points that are made to meet in a bucket.
pub(super) fn are_right<S: Simd>(simd: S, hinted: &[(Signed, Hint)]) -> bool {
    let sum = terms(hinted).and_then(|(points, keys)| simd.vectorize(Sum { simd, points, keys }));
    sum == Some(ProjectivePoint::IDENTITY)
}

/// Those of the points `R`, and those of the keys and the generator, each once. None when a number is out of its range.
fn terms(hinted: &[(Signed, Hint)]) -> Option<(Vec<Term<1>>, Vec<Term<2>>)> {
    let equations = hinted.iter().map(|(signed, _)| Equation::of(signed));
    let equations: Vec<Equation> = equations.collect::<Option<_>>()?;
    let inverses: Vec<Scalar> = equations.iter().map(|equation| equation.s).collect();
    let inverses = Scalar::batch_invert(&inverses[..]).into_option()?;
    let mut points = Vec::with_capacity(hinted.len());
    let mut keys =
        HashMap::<[U256; 2], Scalar>::with_capacity_and_hasher(hinted.len() + 1, <_>::default());
    let mut of_generator = Scalar::ZERO;
    for ((equation, inverse), (_, Hint(hint))) in equations.iter().zip(inverses).zip(hinted) {
        let numbers @ [key @ .., y] = [0, 32, 64].map(|at| U256::from_be_slice(&hint[at..at + 32]));
        // A key that is written in another way would have another address.
        if numbers.iter().any(|number| *number >= P) || y.bit(0) != equation.odd {
            return None;
        }
        let random = Scalar::from(rand::random::<u128>());
        let weight = random + random + Scalar::ONE;
        points.push(([equation.x, y], [Odd::of(weight)]));
        let by_s = weight * inverse;
        *keys.entry(key).or_default() -= by_s * equation.r;
        of_generator -= by_s * equation.z;
    }
    *keys.entry([GENERATOR_X, GENERATOR_Y].map(U256::from_be_bytes)).or_default() += of_generator;
    Some((points, keys.into_iter().map(|(key, factor)| (key, halves(factor))).collect()))
}

/// Adds terms up. None when one is not on the curve, or two points with the same `x` meet.
struct Sum<S> {
    simd: S,
    points: Vec<Term<1>>,
    keys: Vec<Term<2>>,
}

impl<S: Simd> pulp::NullaryFnOnce for Sum<S> {
    type Output = Option<ProjectivePoint>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let mut digits = BucketSums::new(self.simd, PLACES * SIZES);
        self.spread(&self.points, &mut digits)?;
        self.spread(&self.keys, &mut digits)?;
        let digits = self.simd.vectorize(digits)?;
        // A digit is one, twice its column, and 16 times its row.
        let lines = self.regroup(&digits, COLUMNS + SIZES / COLUMNS, |size| {
            1 << (size % COLUMNS) | 1 << (COLUMNS + size / COLUMNS)
        })?;
        let bits = self.regroup(&lines, BITS, |line| match line.checked_sub(COLUMNS) {
            None => 2 * line,
            Some(row) => 2 * COLUMNS * row + 1,
        })?;
        self.by_powers_of_two(&bits)
    }
}

impl<S: Simd> Sum<S> {
    /// Puts the points into the buckets of their digits.
    #[inline(always)]
    fn spread<const PARTS: usize>(
        &self,
        terms: &[Term<PARTS>],
        buckets: &mut BucketSums<S>,
    ) -> Option<()> {
        for terms in terms.chunks(LANES) {
            let numbers =
                |axis: usize| std::array::from_fn(|lane| terms[lane % terms.len()].0[axis]);
            let (x, y) = (Element::of(self.simd, numbers(0)), Element::of(self.simd, numbers(1)));
            if (Affine { x, y }).on_curve() != __mmask8::MAX {
                return None;
            }
            for part in 0..PARTS {
                let x = if part == 0 { x } else { x * Element::beta(self.simd) };
                let (points, opposites) = (Affine { x, y }, Affine { x, y: y.negated() });
                for (lane, (_, factor)) in terms.iter().enumerate() {
                    let signed = [points.lane(lane), opposites.lane(lane)];
                    let digits = factor[part].digits::<BITS>(PLACES);
                    let entries = digits.enumerate().map(|(place, (size, is_negative))| {
                        (usize::from(is_negative), place * SIZES + usize::from(size))
                    });
                    buckets.add(&signed, entries);
                }
            }
        }
        Some(())
    }

    /// Puts the sums of each place into so many new buckets: each into those whose bits `into` has for its number.
    fn regroup(
        &self,
        sums: &[Option<Point>],
        count: usize,
        into: fn(usize) -> usize,
    ) -> Option<Vec<Option<Point>>> {
        let mut buckets = BucketSums::new(self.simd, PLACES * count);
        for (place, sums) in sums.chunks(sums.len() / PLACES).enumerate() {
            for (number, sum) in sums.iter().enumerate() {
                let Some(sum) = sum else { continue };
                let bits = into(number);
                let chosen = (0..count).filter(|bit| bits >> bit & 1 == 1);
                buckets.add(&[*sum], chosen.map(|bit| (0, place * count + bit)));
            }
        }
        self.simd.vectorize(buckets)
    }

    /// The first once, the second twice, the third four times, and so on. The library's sums may also be zero.
    #[inline(always)]
    fn by_powers_of_two(&self, points: &[Option<Point>]) -> Option<ProjectivePoint> {
        let (mut sum, none) = (ProjectivePoint::IDENTITY, Point::default());
        for points in points.rchunks(LANES) {
            let lane = |lane| points.get(lane).and_then(Option::as_ref).unwrap_or(&none);
            let bytes = Affine::from_lanes(self.simd, std::array::from_fn(lane)).to_bytes();
            for (point, bytes) in points.iter().zip(bytes).rev() {
                sum = sum.double();
                if point.is_some() {
                    let encoded = EncodedPoint::from_untagged_bytes(&bytes.into());
                    sum += AffinePoint::from_encoded_point(&encoded).into_option()?;
                }
            }
        }
        Some(sum)
    }
}

#[cfg(test)]
mod tests;
