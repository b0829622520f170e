//! Factors of points, cut into digits.
//!
//! All digits are odd, so that there is always a point to add (Joye and Tunstall, AFRICACRYPT 2009). That takes an odd
//! factor: the one asked for, or another that gives the same point.

use alloy_primitives::U256;
use core::arch::x86_64::__mmask8;
use k256::{
    Scalar, U256 as Number,
    elliptic_curve::{PrimeField as _, ops::Reduce, scalar::IsHigh as _},
};

use super::LANES;

/// Bits of a digit of a half.
pub(crate) const HALF_BITS: usize = 5;
/// Bits of a half. It has at most half of both short vectors, and both once more to be odd.
pub(crate) const SHORT_BITS: usize = 129;
pub(crate) const HALF_DIGITS: usize = SHORT_BITS.div_ceil(HALF_BITS);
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

/// An odd digit for each lane.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Digit {
    /// 0 for 1 and -1, 1 for 3 and -3, and so on.
    pub(crate) sizes: [u8; LANES],
    pub(crate) negative: __mmask8,
}

/// An odd number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Odd {
    size: Scalar,
    is_negative: bool,
}

impl Odd {
    /// A factor or, if it is even, the same less the order.
    pub(crate) fn of(factor: Scalar) -> Self {
        let is_negative = factor.is_even().into();
        Self { size: if is_negative { -factor } else { factor }, is_negative }
    }

    /// So many digits, lowest first: the size of each as in [`Digit`], and whether it is negative. It has no more bits than they.
    pub(crate) fn digits<const BITS: usize>(
        self,
        count: usize,
    ) -> impl Iterator<Item = (u8, bool)> {
        // With these bits as 1 and -1 in place of 1 and 0.
        let mut bits: U256 = U256::from_limbs(Number::from(self.size).to_words()) >> 1
            | U256::ONE << (BITS * count - 1);
        (0..count).map(move |_| {
            let here = bits.byte(0);
            bits >>= BITS;
            let is_low = here >> (BITS - 1) & 1 == 0;
            let size = (if is_low { !here } else { here }) & ((1 << (BITS - 1)) - 1);
            (size, is_low != self.is_negative)
        })
    }

    /// Writes its digits into a lane that has none yet.
    pub(crate) fn put<const BITS: usize>(self, digits: &mut [Digit], lane: usize) {
        for ((size, is_negative), digit) in self.digits::<BITS>(digits.len()).zip(digits) {
            digit.sizes[lane] = size;
            digit.negative |= __mmask8::from(is_negative) << lane;
        }
    }
}

/// A number other than zero and below the order.
pub(crate) fn scalar(number: U256) -> Option<Scalar> {
    let scalar = Scalar::from_repr(number.to_be_bytes::<32>().into()).into_option()?;
    (!bool::from(scalar.is_zero())).then_some(scalar)
}

/// Two short factors `a` and `b` with `a + b * LAMBDA = factor`.
pub(crate) fn halves(factor: Scalar) -> [Odd; 2] {
    let reduce = |number| <Scalar as Reduce<Number>>::reduce(number);
    let number = Number::from(factor);
    let [one, other] = std::array::from_fn(|vector| {
        let (_, high) = number.mul_wide(&SHARES[vector]);
        let share = high.shr_vartime(127).wrapping_add(&Number::ONE).shr_vartime(1);
        reduce(share) * reduce(MINUS_B[vector])
    });
    let a = |b: Scalar| factor - b * reduce(LAMBDA);
    // The order is odd, and the upper half stands for negative numbers.
    let is_even = |short: Scalar| bool::from(short.is_even() ^ short.is_high());
    let mut b = one + other;
    // Both numbers of the first vector are odd, of the second only `b`.
    if is_even(a(b)) {
        b += reduce(MINUS_B[0]);
    }
    if is_even(b) {
        b += reduce(MINUS_B[1]);
    }
    [a(b), b].map(Odd::of)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// What the digits of a number add up to.
    fn sum<const BITS: usize, const COUNT: usize>(number: Odd) -> Scalar {
        let mut digits = [Digit::default(); COUNT];
        number.put::<BITS>(&mut digits, 3);
        digits.iter().rev().fold(Scalar::ZERO, |sum, digit| {
            let size = Scalar::from(2 * u64::from(digit.sizes[3]) + 1);
            sum * Scalar::from(1_u64 << BITS) + if digit.negative == 1 << 3 { -size } else { size }
        })
    }

    /// Any, small ones, and those next to a power of two; and the opposites.
    fn factors() -> impl Strategy<Value = Scalar> {
        let numbers = prop_oneof![
            any::<[u64; 4]>().prop_map(U256::from_limbs),
            (1..1000_u64).prop_map(U256::from),
            (2..256_usize, 0..3_u64).prop_map(|(bit, less)| (U256::ONE << bit) - U256::from(less)),
        ];
        (numbers.prop_filter_map("no factor", scalar), any::<bool>())
            .prop_map(|(factor, opposite)| if opposite { -factor } else { factor })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4096))]

        #[test]
        fn digits_add_up_to_their_factor(factor in factors()) {
            assert_eq!(sum::<8, BYTES>(Odd::of(factor)), factor);
            let [a, b] = halves(factor).map(sum::<HALF_BITS, HALF_DIGITS>);
            assert_eq!(a + b * <Scalar as Reduce<Number>>::reduce(LAMBDA), factor);
        }
    }
}
