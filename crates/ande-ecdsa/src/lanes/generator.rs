//! Multiples of the generator.

use std::sync::LazyLock;

use alloy_primitives::U256;
use k256::{
    AffinePoint, ProjectivePoint,
    elliptic_curve::{group::Curve as _, sec1::ToEncodedPoint as _},
};

use super::{
    curve::{Affine, Point},
    factors::{BYTES, Digit},
    field::limbs,
    simd::Simd,
};

/// Sizes of a digit.
const SIZES: usize = 128;

/// 1, 3 and so on to 255 times each power of 256, times the generator: both coordinates. 330 kB.
pub(crate) struct Generator(Vec<Point>);

/// Made when first needed, in a few milliseconds.
pub(crate) fn table() -> &'static Generator {
    static TABLE: LazyLock<Generator> = LazyLock::new(Generator::new);
    &TABLE
}

impl Generator {
    fn new() -> Self {
        let mut points = Vec::with_capacity(BYTES * SIZES);
        let mut step = ProjectivePoint::GENERATOR;
        for _ in 0..BYTES {
            let twice = step.double();
            let multiples = std::iter::successors(Some(step), |point| Some(point + &twice));
            points.extend(multiples.take(SIZES));
            step = (0..8).fold(step, |point, _| point.double());
        }
        let mut affine = vec![AffinePoint::IDENTITY; points.len()];
        ProjectivePoint::batch_normalize(&points, &mut affine);
        let coordinates = |point: AffinePoint| {
            let encoded = point.to_encoded_point(false);
            let bytes = encoded.as_bytes();
            // After the byte that names the form.
            [&bytes[1..33], &bytes[33..]].map(|bytes| limbs(U256::from_be_slice(bytes)))
        };
        Self(affine.into_iter().map(coordinates).collect())
    }

    /// The generator times a digit at this place.
    #[inline(always)]
    pub(crate) fn choose<S: Simd>(&self, simd: S, place: usize, digit: Digit) -> Affine<S> {
        let points = digit.sizes.map(|size| &self.0[place * SIZES + usize::from(size)]);
        Affine::from_lanes(simd, points).signed(digit.negative)
    }
}
