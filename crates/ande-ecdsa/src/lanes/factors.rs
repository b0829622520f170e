//! Factors of points, cut into digits.
//!
//! All digits are odd, so that there is always a point to add (Joye and Tunstall, AFRICACRYPT 2009). That takes an odd
//! factor: the one asked for, or another that gives the same point.

use std::ops::Range;

use alloy_primitives::{U256, U512, uint};
use core::arch::x86_64::__mmask8;
use k256::{Scalar, elliptic_curve::PrimeField as _};

use super::LANES;

/// Bits of a digit of a half.
pub(crate) const HALF_BITS: usize = 5;
/// Bits of a half. It has at most half of both short vectors, and both once more to be odd.
pub(crate) const SHORT_BITS: usize = 129;
pub(crate) const HALF_DIGITS: usize = SHORT_BITS.div_ceil(HALF_BITS);
/// Digits of a factor that are bytes.
pub(crate) const BYTES: usize = 32;

/// The short vectors `(a, b)` with `a + b * λ = 0` modulo the order, negative numbers as two's complements. `λ` is the root
/// of one that belongs to [`Element::beta`].
///
/// [`Element::beta`]: super::field::Element::beta
const SHORT: [[U256; 2]; 2] = uint!([
    [
        0x3086d221a7d46bcde86c90e49284eb15_U256,
        0xe4437ed6010e88286f547fa90abfe4c3_U256.wrapping_neg()
    ],
    [0x114ca50f7a8e2f3f657c1108d9d44cfd8_U256, 0x3086d221a7d46bcde86c90e49284eb15_U256],
]);
/// For each of them `2³⁸⁴` times the size of `b` of the other by the order, rounded.
const SHARES: [U256; 2] = uint!([
    0x3086d221a7d46bcde86c90e49284eb153daa8a1471e8ca7fe893209a45dbb031_U256,
    0xe4437ed6010e88286f547fa90abfe4c4221208ac9df506c61571b4ae8ac47f71_U256,
]);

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
    /// Of its size, rounded down.
    half: U256,
    is_negative: bool,
}

impl Odd {
    /// A factor or, if it is even, the same less the order.
    pub(crate) fn of(factor: Scalar) -> Self {
        let is_negative = factor.is_even().into();
        Self { half: number(if is_negative { -factor } else { factor }) >> 1, is_negative }
    }

    /// Of a two's complement.
    fn signed(odd: U256) -> Self {
        let is_negative = odd.bit(255);
        Self { half: (if is_negative { odd.wrapping_neg() } else { odd }) >> 1, is_negative }
    }

    /// The digit for up to eight of its `length` bits: its size as in [`Digit`], and whether it is negative.
    #[inline]
    pub(crate) fn digit(&self, bits: &Range<usize>, length: usize) -> (u8, bool) {
        // The bits of the half, with a one on top, stand for 1 and -1 in place of 1 and 0.
        let limb = |bit: usize| u128::from(self.half.as_limbs()[bit / 64]);
        let here = ((limb(bits.end - 1) << 64 | limb(bits.start)) >> (bits.start % 64)) as usize;
        let top = 1 << (bits.len() - 1);
        let is_low = (here & top == 0) & (bits.end < length);
        let size = std::hint::select_unpredictable(is_low, !here, here) & (top - 1);
        (size as u8, is_low != self.is_negative)
    }

    /// Writes its digits into a lane that has none yet. It has no more bits than they.
    pub(crate) fn put<const BITS: usize>(self, digits: &mut [Digit], lane: usize) {
        let length = BITS * digits.len();
        for (place, digit) in digits.iter_mut().enumerate() {
            let (size, is_negative) = self.digit(&(BITS * place..BITS * (place + 1)), length);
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

pub(crate) fn number(scalar: Scalar) -> U256 {
    U256::from_limbs(k256::U256::from(scalar).to_words())
}

/// Two short factors `a` and `b` with `a + b * λ = factor`.
pub(crate) fn halves(factor: Scalar) -> [Odd; 2] {
    let factor = number(factor);
    let mut halves = [factor, U256::ZERO];
    let less = |halves: [U256; 2], [a, b]: [U256; 2]| {
        [halves[0].wrapping_sub(a), halves[1].wrapping_sub(b)]
    };
    for (vector, share) in SHORT.into_iter().zip(SHARES) {
        let product: U512 = factor.widening_mul(share);
        let [.., fraction, low, high] = product.into_limbs();
        let times = U256::from_limbs([low, high, 0, 0]) + U256::from(fraction >> 63);
        halves = less(halves, vector.map(|it| it.wrapping_mul(times)));
    }
    // Both numbers of the first vector are odd, of the second only `b`.
    for (half, vector) in SHORT.into_iter().enumerate() {
        if !halves[half].bit(0) {
            halves = less(halves, vector);
        }
    }
    halves.map(Odd::signed)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LAMBDA: U256 =
        uint!(0x5363ad4cc05c30e0a5261c028812645a122e22ea20816678df02967c1b23bd72_U256);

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
            assert_eq!(a + b * scalar(LAMBDA).unwrap(), factor);
            assert!(halves(factor).iter().all(|odd| odd.half.bit_len() < SHORT_BITS));
        }
    }
}
