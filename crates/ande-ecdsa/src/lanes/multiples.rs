//! Odd multiples of the points of signatures.

use super::{
    curve::{Affine, Jacobian, add_each, to_affine},
    factors::{Digit, HALF_BITS},
    simd::Simd,
};

/// 1, 3, 5 and so on times some points, as far as digits of a half go.
pub(crate) struct Multiples<S: Simd> {
    /// All points once, then all three times, and so on.
    all: Vec<Affine<S>>,
    points: usize,
}

impl<S: Simd> Multiples<S> {
    /// Of points of the curve, whose order is a large prime: no two multiples have the same `x`.
    #[inline(always)]
    pub(crate) fn of(points: &[Affine<S>]) -> Option<Self> {
        // 2, 4, 8 and so on times.
        let mut steps = Vec::with_capacity(points.len() * HALF_BITS);
        for point in points {
            steps.push(Jacobian::of(*point));
        }
        for place in 0..points.len() * (HALF_BITS - 1) {
            steps.push(steps[place].double());
        }
        let mut all = Vec::with_capacity(points.len() << (HALF_BITS - 1));
        all.extend_from_slice(points);
        for step in to_affine(&steps[points.len()..])?.chunks(points.len()) {
            let known = all.len();
            all.extend_from_within(..);
            add_each(&mut all[known..], step)?;
        }
        Some(Self { all, points: points.len() })
    }

    /// The point at this place times a digit.
    #[inline(always)]
    pub(crate) fn choose(&self, point: usize, digit: Digit) -> Affine<S> {
        let mut chosen = self.all[point];
        for (lane, size) in digit.sizes.into_iter().enumerate() {
            chosen.set_lane(lane, &self.all[usize::from(size) * self.points + point].lane(lane));
        }
        chosen.signed(digit.negative)
    }
}
