//! Factors of points, cut into digits.

use alloy_primitives::U256;
use core::arch::x86_64::__m512i;
use k256::{
    Scalar, U256 as Number,
    elliptic_curve::{Curve as _, PrimeField as _, ops::Reduce},
};

use super::LANES;

/// Bits of a digit of a half.
pub(crate) const HALF_BITS: usize = 4;
/// Digits of a half, which has 128 bits; the last is a carry.
pub(crate) const HALF_DIGITS: usize = 128 / HALF_BITS + 1;
/// Sizes of digits of a half other than zero.
pub(crate) const MULTIPLES: usize = 1 << (HALF_BITS - 1);
/// Digits of a factor that are bytes.
pub(crate) const BYTES: usize = 32;

/// The root of one modulo the order that belongs to the one of [`Element::beta`].
///
/// [`Element::beta`]: super::field::Element::beta
const LAMBDA: Number =
    Number::from_be_hex("5363ad4cc05c30e0a5261c028812645a122e22ea20816678df02967c1b23bd72");
/// The short vectors `(a, b)` with `a + b * LAMBDA = 0`: `-b` of both ...
const MINUS_B: [Number; 2] = [
    Number::from_be_hex("00000000000000000000000000000000e4437ed6010e88286f547fa90abfe4c3"),
    Number::from_be_hex("fffffffffffffffffffffffffffffffe8a280ac50774346dd765cda83db1562c"),
];
/// ... and `2³⁸⁴` times `b` of the other by the order, rounded.
const SHARES: [Number; 2] = [
    Number::from_be_hex("3086d221a7d46bcde86c90e49284eb153daa8a1471e8ca7fe893209a45dbb031"),
    Number::from_be_hex("e4437ed6010e88286f547fa90abfe4c4221208ac9df506c61571b4ae8ac47f71"),
];

/// Digits from lowest to highest, in each lane those of another factor.
#[derive(Debug)]
pub(crate) struct Digits<const COUNT: usize>([[i64; LANES]; COUNT]);

impl<const COUNT: usize> Default for Digits<COUNT> {
    fn default() -> Self {
        Self([[0; LANES]; COUNT])
    }
}

impl<const COUNT: usize> Digits<COUNT> {
    pub(crate) fn put(&mut self, lane: usize, digits: [i64; COUNT]) {
        for (lanes, digit) in self.0.iter_mut().zip(digits) {
            lanes[lane] = digit;
        }
    }

    #[inline(always)]
    pub(crate) fn at(&self, place: usize) -> __m512i {
        pulp::cast(self.0[place])
    }
}

/// A number other than zero and below the order.
pub(crate) fn scalar(number: U256) -> Option<Scalar> {
    let scalar = Scalar::from_repr(number.to_be_bytes::<32>().into()).into_option()?;
    (!bool::from(scalar.is_zero())).then_some(scalar)
}

/// The digits of a factor, from -127 to 128 and the opposite.
pub(crate) fn bytes(factor: Scalar) -> [i64; BYTES] {
    digits::<8, BYTES>(factor)
}

/// The digits of two factors `a` and `b` with `a + b * LAMBDA = factor`.
pub(crate) fn halves(factor: Scalar) -> [[i64; HALF_DIGITS]; 2] {
    let reduce = |number| <Scalar as Reduce<Number>>::reduce(number);
    let number = Number::from(factor);
    let [one, other] = std::array::from_fn(|vector| {
        let (_, high) = number.mul_wide(&SHARES[vector]);
        let share = high.shr_vartime(127).wrapping_add(&Number::ONE).shr_vartime(1);
        reduce(share) * reduce(MINUS_B[vector])
    });
    let b = one + other;
    [factor - b * reduce(LAMBDA), b].map(digits::<HALF_BITS, HALF_DIGITS>)
}

/// The digits of a factor or, negated, of its opposite if that is smaller.
fn digits<const BITS: usize, const COUNT: usize>(factor: Scalar) -> [i64; COUNT] {
    let number = Number::from(factor);
    let opposite = k256::Secp256k1::ORDER.wrapping_sub(&number);
    let (rest, sign) = if number < opposite { (number, 1) } else { (opposite, -1) };
    let words = rest.to_words();
    let mut carry = 0;
    std::array::from_fn(|place| {
        let bit = place * BITS;
        let word = words.get(bit / 64).copied().unwrap_or_default();
        let digit = (word >> (bit % 64) & ((1 << BITS) - 1)) as i64 + carry;
        carry = i64::from(digit > 1 << (BITS - 1));
        sign * (digit - (carry << BITS))
    })
}
