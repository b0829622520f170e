//! Shared helpers for the tests of the SIMD code: a model of IFMA, and signatures with chosen numbers.

use core::arch::x86_64::{__m512i, __mmask8};

use alloy_primitives::{Signature, U256, uint};
use k256::{
    AffinePoint, ProjectivePoint, Scalar,
    elliptic_curve::{ops::Reduce, point::DecompressPoint as _, sec1::ToEncodedPoint as _},
};
use pulp::{NullaryFnOnce, cast};
use rand::{Rng as _, rngs::StdRng};

use super::{
    LANES,
    factors::number,
    simd::{Ifma, Simd},
    words::Words,
};
use crate::{Hint, Signed};

/// The field's modulus as SEC 2 has it, not as the code derives it.
pub(super) const P: U256 =
    uint!(0xfffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f_U256);
/// The order of the curve.
pub(super) const N: U256 =
    uint!(0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141_U256);
/// The eigenvalue of the GLV endomorphism.
pub(super) const LAMBDA: U256 =
    uint!(0x5363ad4cc05c30e0a5261c028812645a122e22ea20816678df02967c1b23bd72_U256);
pub(super) const G: ProjectivePoint = ProjectivePoint::GENERATOR;

/// Evaluates the body with the model of IFMA, and with every backend of this CPU.
macro_rules! on_each_backend {
    (|$simd:ident| $body:expr) => {{
        let $simd = $crate::lanes::test_support::IfmaModel;
        $body;
        if let Some($simd) = $crate::lanes::simd::Ifma::try_new() {
            $body;
        }
        if let Some($simd) = $crate::lanes::simd::Float::try_new() {
            $body;
        }
        if let Some($simd) = pulp::x86::V3::try_new() {
            $body;
        }
    }};
}
pub(super) use on_each_backend;

/// The IFMA backend in plain integers, for CPUs without it. Panics where the instructions would silently drop bits.
#[derive(Clone, Copy, Debug)]
pub(super) struct IfmaModel;

const OPERAND_BITS: u32 = 52;

#[inline(always)]
fn lane_wise(one: __m512i, other: __m512i, operation: impl Fn(u64, u64) -> u64) -> __m512i {
    let [one, other]: [[u64; LANES]; 2] = cast([one, other]);
    cast::<[u64; LANES], _>(std::array::from_fn(|lane| operation(one[lane], other[lane])))
}

fn mask_of(one: __m512i, other: __m512i, test: impl Fn(i64, i64) -> bool) -> __mmask8 {
    let [one, other]: [[i64; LANES]; 2] = cast([one, other]);
    (0..LANES).map(|lane| u8::from(test(one[lane], other[lane])) << lane).sum()
}

impl Simd for IfmaModel {
    const FEWEST: usize = Ifma::FEWEST;

    fn words(self) -> impl Words {
        self
    }

    #[inline(never)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        op.call()
    }

    #[inline(never)]
    fn add_product(self, sums: [__m512i; 2], one: __m512i, other: __m512i) -> [__m512i; 2] {
        let [mut low, mut high]: [[u64; LANES]; 2] = cast(sums);
        let [one, other]: [[u64; LANES]; 2] = cast([one, other]);
        for lane in 0..LANES {
            assert_eq!((one[lane] | other[lane]) >> OPERAND_BITS, 0, "an operand is too wide");
            let product = u128::from(one[lane]) * u128::from(other[lane]);
            low[lane] = low[lane].strict_add((product % (1 << OPERAND_BITS)) as u64);
            high[lane] = high[lane].strict_add((product >> OPERAND_BITS) as u64);
        }
        cast([low, high])
    }

    #[inline(never)]
    fn add_small_product(self, sum: __m512i, one: __m512i, other: __m512i) -> __m512i {
        let [low, high] = self.add_product([sum, cast([0_u64; LANES])], one, other);
        assert_eq!(cast::<_, [u64; LANES]>(high), [0; LANES], "a small product is too wide");
        low
    }
}

impl Words for IfmaModel {
    fn add(self, one: __m512i, other: __m512i) -> __m512i {
        lane_wise(one, other, u64::wrapping_add)
    }

    fn sub(self, one: __m512i, other: __m512i) -> __m512i {
        lane_wise(one, other, u64::wrapping_sub)
    }

    fn and(self, one: __m512i, other: __m512i) -> __m512i {
        lane_wise(one, other, |one, other| one & other)
    }

    fn or(self, one: __m512i, other: __m512i) -> __m512i {
        lane_wise(one, other, |one, other| one | other)
    }

    fn left<const BITS: u32>(self, words: __m512i) -> __m512i {
        lane_wise(words, words, |word, _| word << BITS)
    }

    fn right<const BITS: u32>(self, words: __m512i) -> __m512i {
        lane_wise(words, words, |word, _| word >> BITS)
    }

    fn equal(self, one: __m512i, other: __m512i) -> __mmask8 {
        mask_of(one, other, |one, other| one == other)
    }

    fn greater(self, one: __m512i, other: __m512i) -> __mmask8 {
        mask_of(one, other, |one, other| one > other)
    }

    fn blend(self, mask: __mmask8, outside: __m512i, inside: __m512i) -> __m512i {
        let both: [[u64; LANES]; 2] = cast([outside, inside]);
        cast::<[u64; LANES], _>(std::array::from_fn(|lane| {
            both[usize::from(mask >> lane & 1)][lane]
        }))
    }
}

/// A number modulo the order.
pub(super) fn scalar(number: U256) -> Scalar {
    <Scalar as Reduce<k256::U256>>::reduce_bytes(&number.to_be_bytes::<32>().into())
}

pub(super) fn coordinates(point: ProjectivePoint) -> [U256; 2] {
    let encoded = point.to_affine().to_encoded_point(false);
    [encoded.x(), encoded.y()].map(|bytes| U256::from_be_slice(bytes.unwrap()))
}

/// The point with this `x` and this parity of `y`, according to k256.
pub(super) fn point_at(x: U256, odd: bool) -> Option<ProjectivePoint> {
    let point = AffinePoint::decompress(&x.to_be_bytes::<32>().into(), u8::from(odd).into());
    point.into_option().map(Into::into)
}

pub(super) fn signed(digest: U256, r: U256, s: U256, odd: bool) -> Signed {
    Signed { digest: digest.into(), signature: Signature::new(r, s, odd) }
}

pub(super) fn hint([x, y]: [U256; 2], nonce_y: U256) -> Hint {
    Hint(cast([x, y, nonce_y].map(|number| number.to_be_bytes::<32>())))
}

/// The signature with the point `R` whose key is `of_g·G + of_r·R`.
pub(super) fn with_factors([x, y]: [U256; 2], of_g: Scalar, of_r: Scalar) -> Signed {
    let (digest, s) = (number(-(of_g * scalar(x))), number(of_r * scalar(x)));
    // `-R` with `-s` gives the same key, and only the lower `s` is valid.
    let is_high = s > N >> 1;
    signed(digest, x, if is_high { N - s } else { s }, y.bit(0) != is_high)
}

/// A number with long runs of equal bits, which expose a lost carry.
pub(super) fn with_long_runs(rng: &mut StdRng) -> U256 {
    let mut bits = if rng.random() { U256::MAX } else { U256::ZERO };
    for _ in 0..rng.random_range(1..12) {
        bits ^= U256::MAX << rng.random_range(0..256_usize);
    }
    bits
}
