//! Whether all keys of a list are right, from one sum.
//!
//! `Q` is the key of a signature when `R - (z/s)·G - (r/s)·Q` is zero. Each of these differences gets a weight of 128 random
//! bits, which nobody knows before. The order of the curve is a prime, so if a difference is not zero, at most one of its
//! weights makes the sum of all zero.
//!
//! The sum is made by Pippenger's method: for each digit of its factor, a point goes into the bucket of that digit and place.

mod places;

use alloy_primitives::{U256, map::HashMap};
use core::arch::x86_64::__mmask8;
use k256::{
    AffinePoint, EncodedPoint, ProjectivePoint, Scalar, elliptic_curve::sec1::FromEncodedPoint as _,
};
use secp256k1::constants::{GENERATOR_X, GENERATOR_Y};

use self::places::Places;
use super::{
    LANES,
    buckets::BucketSums,
    curve::{Affine, Point},
    equation::Equation,
    factors::{Odd, SHORT_BITS, halves},
    field::{Element, P},
    inversion::inverses,
    simd::Simd,
};
use crate::{Hint, Signed};

/// Both coordinates of what may be a point, and its factor: a short one, or the halves of any.
type Term<const PARTS: usize> = ([U256; 2], [Odd; PARTS]);

/// False does not say that one is wrong: the sum also fails on points that are made to meet in a bucket.
pub(super) fn are_right<S: Simd>(simd: S, hinted: &[(Signed, Hint)]) -> bool {
    let sum = terms(hinted).and_then(|(points, keys)| {
        let places = Places::for_terms(points.len() + 2 * keys.len());
        simd.vectorize(Sum { simd, places, points, keys })
    });
    sum == Some(ProjectivePoint::IDENTITY)
}

/// Those of the points `R`, and those of the keys and the generator, each once. None when a number is out of its range.
fn terms(hinted: &[(Signed, Hint)]) -> Option<(Vec<Term<1>>, Vec<Term<2>>)> {
    let equations = hinted.iter().map(|(signed, _)| Equation::of(signed));
    let equations: Vec<Equation> = equations.collect::<Option<_>>()?;
    let inverses = inverses(equations.iter().map(|equation| equation.s))?;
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
    places: Places,
    points: Vec<Term<1>>,
    keys: Vec<Term<2>>,
}

impl<S: Simd> pulp::NullaryFnOnce for Sum<S> {
    type Output = Option<ProjectivePoint>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let (places, factors) = (self.places.bits().len(), self.points.len() + 2 * self.keys.len());
        let mut digits = BucketSums::new(self.simd, places * self.places.sizes());
        digits.reserve(2 * factors, places * factors);
        self.spread(&self.points, &mut digits)?;
        self.spread(&self.keys, &mut digits)?;
        self.by_powers_of_two(&self.by_bit(&self.simd.vectorize(digits)?)?)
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
        let sizes = self.places.sizes();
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
                    let entries = self.places.bits().iter().enumerate().map(|(place, bits)| {
                        let (size, is_negative) = factor[part].digit(bits, SHORT_BITS);
                        (usize::from(is_negative), place * sizes + usize::from(size))
                    });
                    buckets.add(&signed, entries);
                }
            }
        }
        Some(())
    }

    /// From the sums for each place and size, those for each bit of the factors.
    fn by_bit(&self, by_size: &[Option<Point>]) -> Option<Vec<Option<Point>>> {
        // The sizes of a place stand in a square. A digit is one, twice its column, and twice the sizes in the rows above.
        let (places, sizes) = (self.places.bits(), self.places.sizes());
        let shift = sizes.ilog2().div_ceil(2);
        let (columns, rows) = (1 << shift, sizes >> shift);
        let mut by_line = BucketSums::new(self.simd, places.len() * (columns + rows));
        for (place, sums) in by_size.chunks(sizes).enumerate() {
            for (size, sum) in numbered(sums) {
                let lines = [size % columns, columns + (size >> shift)];
                // The first column counts for nothing.
                let lines = lines.into_iter().filter(|line| *line > 0);
                by_line.add(&[*sum], lines.map(|line| (0, place * (columns + rows) + line)));
            }
        }
        let mut by_bit = BucketSums::new(self.simd, SHORT_BITS);
        for (bits, sums) in places.iter().zip(self.simd.vectorize(by_line)?.chunks(columns + rows))
        {
            for (line, sum) in numbered(sums) {
                let times = line.checked_sub(columns).map_or(2 * line, |row| 2 * columns * row + 1);
                let set = bits.clone().filter(|bit| times >> (bit - bits.start) & 1 == 1);
                by_bit.add(&[*sum], set.map(|bit| (0, bit)));
            }
        }
        self.simd.vectorize(by_bit)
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

/// The sums of the buckets that are not empty.
fn numbered(sums: &[Option<Point>]) -> impl Iterator<Item = (usize, &Point)> {
    sums.iter().enumerate().filter_map(|(number, sum)| Some((number, sum.as_ref()?)))
}

#[cfg(test)]
mod tests;
