//! The keys of eight signatures at once.
//!
//! The key of a signature `(r, s)` of `z` is `Q = -(z/r)·G + (s/r)·R` (SEC 1, 4.1.6), where `r` and
//! the parity stand for the point `R`. The first product is a sum of 32 points from a table, one for
//! each byte of the factor. The second factor is split into halves, since there is a number by which
//! points are multiplied at the price of one product of coordinates (Gallant, Lambert and Vanstone,
//! CRYPTO 2001).
//!
//! Sums that do not depend on each other are made for the whole list at once, which takes half of the products. No signature
//! can bring two points with the same `x` together there. In the other sums one can: then `z` becomes zero and stays so,
//! and the key counts as not found.

use alloy_primitives::U256;
use core::arch::x86_64::__mmask8;
use k256::Scalar;

use super::{
    LANES,
    curve::{Affine, Jacobian, add_each, to_affine},
    equation::Equation,
    factors::{BYTES, Digit, HALF_BITS, HALF_DIGITS, Odd, halves},
    field::Element,
    generator::{self, Generator},
    inversion::inverses,
    multiples::Multiples,
    simd::Simd,
};
use crate::{AT_ONCE, Hint, Signed};

/// Up to eight equations, side by side.
#[derive(Default)]
struct Eight {
    x: [U256; LANES],
    odd: __mmask8,
    /// Digits of the factor of `G`.
    generator: [Digit; BYTES],
    /// Digits of the halves of the factor of `R`.
    halves: [[Digit; HALF_DIGITS]; 2],
}

impl Eight {
    /// Of equations with the inverses of their `r`.
    fn of(equations: &[Equation], inverses: &[Scalar]) -> Self {
        let mut eight = Self::default();
        for (lane, (equation, inverse)) in equations.iter().zip(inverses).enumerate() {
            eight.x[lane] = equation.x;
            eight.odd |= __mmask8::from(equation.odd) << lane;
            Odd::of(-(equation.z * inverse)).put::<8>(&mut eight.generator, lane);
            for (digits, half) in eight.halves.iter_mut().zip(halves(equation.s * inverse)) {
                half.put::<HALF_BITS>(digits, lane);
            }
        }
        eight
    }
}

/// The keys of signatures, in order, as far as they are found.
pub(super) fn hints<S: Simd>(simd: S, signed: &[Signed]) -> Vec<Option<Hint>> {
    let mut found = vec![None; signed.len()];
    let rest = signed.len() % LANES;
    let count = if rest < S::FEWEST { signed.len() - rest } else { signed.len() };
    let equations = signed[..count].iter().enumerate();
    let (places, equations): (Vec<usize>, Vec<Equation>) =
        equations.filter_map(|(place, signed)| Some((place, Equation::of(signed)?))).unzip();
    for (places, equations) in places.chunks(AT_ONCE).zip(equations.chunks(AT_ONCE)) {
        let keys = simd.vectorize(Keys { simd, equations, generator: generator::table() });
        for (place, hint) in places.iter().zip(keys.unwrap_or_default()) {
            found[*place] = hint;
        }
    }
    found
}

/// Finds the key of each equation.
struct Keys<'a, S> {
    simd: S,
    equations: &'a [Equation],
    generator: &'a Generator,
}

impl<S: Simd> pulp::NullaryFnOnce for Keys<'_, S> {
    type Output = Option<Vec<Option<Hint>>>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let inverses = inverses(self.equations.iter().map(|equation| equation.r))?;
        let eights = self.equations.chunks(LANES).zip(inverses.chunks(LANES));
        let eights: Vec<_> = eights.map(|(some, inverses)| Eight::of(some, inverses)).collect();
        let (points, on_curve) = self.points(&eights);
        let mut sums = self.point_products(&eights, &points)?;
        for parts in self.generator_products(&eights)?.chunks(eights.len()) {
            for (sum, part) in sums.iter_mut().zip(parts) {
                *sum = sum.plus(*part);
            }
        }
        let mut keys = Vec::with_capacity(eights.len() * LANES);
        for (place, key) in to_affine(&sums)?.into_iter().enumerate() {
            let found = on_curve[place] & sums[place].lanes();
            let numbers = [key.x.to_numbers(), key.y.to_numbers(), points[place].y.to_numbers()];
            let hint = |lane: usize| {
                Hint(pulp::cast(numbers.each_ref().map(|it| it[lane].to_be_bytes::<32>())))
            };
            keys.extend((0..LANES).map(|lane| (found >> lane & 1 == 1).then(|| hint(lane))));
        }
        Some(keys)
    }
}

impl<S: Simd> Keys<'_, S> {
    /// `R`, and the lanes in which there is one. The others get the generator: a point of another curve may have a small
    /// order.
    #[inline(always)]
    fn points(&self, eights: &[Eight]) -> (Vec<Affine<S>>, Vec<__mmask8>) {
        let generator = self.generator.choose(self.simd, 0, Digit::default());
        let (mut points, mut lanes) = (Vec::new(), Vec::new());
        for eight in eights {
            let (point, on_curve) = Affine::with_x(Element::of(self.simd, eight.x), eight.odd);
            points.push(point.or(on_curve, generator));
            lanes.push(on_curve);
        }
        (points, lanes)
    }

    /// `R` times its factor. The points of both halves at one place have different `x`, since the root of one is no
    /// quotient of digits.
    #[inline(always)]
    fn point_products(&self, eights: &[Eight], points: &[Affine<S>]) -> Option<Vec<Jacobian<S>>> {
        let (multiples, beta) = (Multiples::of(points)?, Element::beta(self.simd));
        let (mut ones, mut others) = (Vec::new(), Vec::new());
        let mut products = Vec::with_capacity(eights.len());
        for (place, Eight { halves: [one, other], .. }) in eights.iter().enumerate() {
            ones.clear();
            others.clear();
            for (one, other) in one.iter().zip(other).rev() {
                ones.push(multiples.choose(place, *one));
                let other = multiples.choose(place, *other);
                others.push(Affine { x: other.x * beta, ..other });
            }
            add_each(&mut ones, &others)?;
            let mut product = Jacobian::of(ones[0]);
            for next in &ones[1..] {
                for _ in 0..HALF_BITS {
                    product = product.double();
                }
                product = product.plus(*next);
            }
            products.push(product);
        }
        Some(products)
    }

    /// `G` times the digits at even places for all, then times those at odd places. Some digits of one kind, with any
    /// signs, give a power of 256 times an odd number below the order: never zero.
    #[inline(always)]
    fn generator_products(&self, eights: &[Eight]) -> Option<Vec<Affine<S>>> {
        let mut points = Vec::with_capacity(BYTES * eights.len());
        for place in 0..BYTES {
            for eight in eights {
                points.push(self.generator.choose(self.simd, place, eight.generator[place]));
            }
        }
        while points.len() > 2 * eights.len() {
            let half = points.len() / 2;
            let (lower, upper) = points.split_at_mut(half);
            add_each(lower, upper)?;
            points.truncate(half);
        }
        Some(points)
    }
}

#[cfg(test)]
mod tests;
