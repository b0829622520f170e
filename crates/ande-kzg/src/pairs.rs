//! Sums of many pairs of points, which share an inversion.

use ande_simd::Backend;
use blstrs::Fp;
use ekzg_bls12_381::{G1Point, batch_inversion::batch_inverse, traits::Field as _};
use pulp::{Arch, Simd, WithSimd};

use crate::field::Numbers;

/// Two points that do not have the same `x`.
type Pair = [G1Point; 2];

/// With fewer lanes the library multiplies.
const FEWEST_LANES: usize = 4;

pub(crate) fn sums(arch: Arch, pairs: &[Pair]) -> Vec<G1Point> {
    arch.dispatch(Sums(pairs))
}

/// The instructions that [`sums`] uses.
pub(crate) fn backend(arch: Arch) -> Backend {
    match arch {
        #[cfg(target_arch = "x86_64")]
        Arch::V4(_) => Backend::Avx512,
        #[cfg(target_arch = "x86_64")]
        Arch::V3(_) => Backend::Avx2,
        _ => Backend::Scalar,
    }
}

struct Sums<'a>(&'a [Pair]);

impl WithSimd for Sums<'_> {
    type Output = Vec<G1Point>;

    #[inline(always)]
    fn with_simd<S: Simd>(self, simd: S) -> Vec<G1Point> {
        if S::F64_LANES < FEWEST_LANES { one_by_one(self.0) } else { in_lanes(simd, self.0) }
    }
}

fn one_by_one(pairs: &[Pair]) -> Vec<G1Point> {
    let mut widths: Vec<_> = pairs.iter().map(|[one, other]| other.x() - one.x()).collect();
    batch_inverse(&mut widths);
    let sum = |([one, other], inverse): (&Pair, &Fp)| {
        let slope = (other.y() - one.y()) * inverse;
        let x = slope.square() - one.x() - other.x();
        G1Point::from_raw_unchecked(x, slope * (one.x() - x) - one.y(), false)
    };
    pairs.iter().zip(&widths).map(sum).collect()
}

#[inline(always)]
fn in_lanes<S: Simd>(simd: S, pairs: &[Pair]) -> Vec<G1Point> {
    let groups = pairs.chunks(S::F64_LANES);
    // Each group with the product of the widths of those after it.
    let mut stack = Vec::with_capacity(groups.len());
    let mut product = Numbers::of(simd, |_| Fp::ONE).balanced();
    for group in groups.rev() {
        let [one_x, other_x] = coordinates(simd, group, G1Point::x);
        stack.push((group, one_x, other_x, product));
        product = product.times(&other_x.minus(&one_x));
    }
    let product = product.reduced();
    let mut inverses: Vec<_> = (0..S::F64_LANES).map(|lane| product.lane(lane)).collect();
    batch_inverse(&mut inverses);
    let mut inverse = Numbers::of(simd, |lane| inverses[lane]).balanced();
    let mut sums = Vec::with_capacity(stack.len() * S::F64_LANES);
    for (group, one_x, other_x, later_widths) in stack.iter().rev() {
        let [one_y, other_y] = coordinates(simd, group, G1Point::y);
        let slope = inverse.times(later_widths).times(&other_y.minus(&one_y));
        inverse = inverse.times(&other_x.minus(one_x));
        let x = slope.times(&slope).minus(one_x).minus(other_x);
        let y = slope.times(&one_x.minus(&x).balanced()).minus(&one_y);
        append(&mut sums, &x.reduced(), &y.reduced());
    }
    sums.truncate(pairs.len());
    sums
}

/// Not inlined, because it goes [lane by lane](crate::field).
#[inline(never)]
fn append<S: Simd>(points: &mut Vec<G1Point>, x: &Numbers<S>, y: &Numbers<S>) {
    let point = |lane| G1Point::from_raw_unchecked(x.lane(lane), y.lane(lane), false);
    points.extend((0..S::F64_LANES).map(point));
}

/// Of the first and of the second points. Spare lanes get the first pair.
#[inline(always)]
fn coordinates<S: Simd>(simd: S, group: &[Pair], of: impl Fn(&G1Point) -> Fp) -> [Numbers<S>; 2] {
    let pair = |lane: usize| group.get(lane).unwrap_or(&group[0]);
    [Numbers::of(simd, |lane| of(&pair(lane)[0])), Numbers::of(simd, |lane| of(&pair(lane)[1]))]
}

#[cfg(test)]
mod tests {
    use ekzg_bls12_381::{G1Projective, g1_batch_normalize, traits::Group as _};

    use super::*;

    #[test]
    fn every_processor_gives_the_sums_of_the_library_for_any_number_of_pairs() {
        let doubles =
            std::iter::successors(Some(G1Projective::generator()), |it| Some(it.double()));
        let points = g1_batch_normalize(&Vec::from_iter(doubles.take(50)));
        let all: &[Pair] = points.as_chunks().0;
        for pairs in (0..=all.len()).map(|count| &all[..count]) {
            let sum = |[one, other]: &Pair| G1Point::from(G1Projective::from(one) + other);
            let expected: Vec<_> = pairs.iter().map(sum).collect();
            assert_eq!(sums(Arch::new(), pairs), expected);
            assert_eq!(Sums(pairs).with_simd(pulp::Scalar), expected);
            assert_eq!(Sums(pairs).with_simd(pulp::Scalar256b), expected);
            assert_eq!(Sums(pairs).with_simd(pulp::Scalar512b), expected);
        }
    }
}
