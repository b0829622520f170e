//! Numbers modulo `p = 2²⁵⁶ - 2³² - 977`, eight at once.
//!
//! Everything here is inlined into functions that may use the vector instructions. The compiler does
//! not manage that with closures, so there are loops instead. Multiplications are such functions of
//! their own: inlined into all that needs them they would be compiled for minutes.

use std::ops::{Add, Mul, Sub};

use alloy_primitives::{U256, uint};
use core::arch::x86_64::{__m512i, __mmask8};
use pulp::NullaryFnOnce;

use super::{
    LANES,
    simd::Simd,
    words::{Words as _, splat},
};

const LIMBS: usize = 5;
const LIMB_BITS: usize = 52;
const LIMB: i64 = (1 << LIMB_BITS) - 1;
/// What the highest limb holds of 256 bits.
const TOP_BITS: usize = 48;
const TOP: i64 = (1 << TOP_BITS) - 1;
/// `2²⁵⁶ - p`.
const FOLD: i64 = 0x1_0000_03d1;
const MODULUS: [i64; LIMBS] = [LIMB + 1 - FOLD, LIMB, LIMB, LIMB, TOP];
/// A third root of one: `(x, y)` times some number is `(x * BETA, y)`.
const BETA: U256 = uint!(0x7ae96a2b657c07106e64479eac3434e99cf0497512f58995c1396c28719501ee_U256);

/// Eight numbers, each in limbs of 52 bits, lowest first. The highest limb is below 2⁴⁸ + 2⁸, so
/// that a number is a little above 2²⁵⁶ at most.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Element<S: Simd> {
    limbs: [__m512i; LIMBS],
    simd: S,
}

/// The limbs of a number, for [`Element::from_limbs`].
pub(crate) fn limbs(number: U256) -> [u64; LIMBS] {
    std::array::from_fn(|limb| {
        let rest: U256 = number >> (LIMB_BITS * limb);
        rest.as_limbs()[0] & LIMB as u64
    })
}

impl<S: Simd> Element<S> {
    #[inline(always)]
    pub(crate) fn of(simd: S, numbers: [U256; LANES]) -> Self {
        let numbers = numbers.map(limbs);
        Self::from_limbs(simd, std::array::from_fn(|limb| numbers.map(|number| number[limb])))
    }

    #[inline(always)]
    pub(crate) fn from_limbs(simd: S, limbs: [[u64; LANES]; LIMBS]) -> Self {
        Self { limbs: limbs.map(pulp::cast), simd }
    }

    /// The same number in all lanes.
    #[inline(always)]
    pub(crate) fn splat(simd: S, number: U256) -> Self {
        Self::of(simd, [number; LANES])
    }

    #[inline(always)]
    pub(crate) fn beta(simd: S) -> Self {
        Self::splat(simd, BETA)
    }

    /// The numbers below the modulus.
    #[inline(always)]
    pub(crate) fn to_numbers(self) -> [U256; LANES] {
        let limbs: [[u64; LANES]; LIMBS] = self.canonical().limbs.map(pulp::cast);
        std::array::from_fn(|lane| {
            let places = limbs.iter().enumerate();
            places.fold(U256::ZERO, |number, (limb, lanes)| {
                number | U256::from(lanes[lane]) << (LIMB_BITS * limb)
            })
        })
    }

    pub(crate) const fn simd(self) -> S {
        self.simd
    }

    /// Moves what is above 52 bits of each limb into the next.
    #[inline(always)]
    fn carried(mut self) -> Self {
        let (avx, limb) = (self.simd.words(), splat(LIMB));
        for place in 1..LIMBS {
            let carry = avx.right::<{ LIMB_BITS as u32 }>(self.limbs[place - 1]);
            self.limbs[place] = avx.add(self.limbs[place], carry);
            self.limbs[place - 1] = avx.and(self.limbs[place - 1], limb);
        }
        self
    }

    /// Of limbs below 2⁵⁶.
    #[inline(always)]
    fn reduced(mut self) -> Self {
        let avx = self.simd.words();
        let above = avx.right::<{ TOP_BITS as u32 }>(self.limbs[4]);
        self.limbs[4] = avx.and(self.limbs[4], splat(TOP));
        self.limbs[0] = self.simd.add_small_product(self.limbs[0], above, splat(FOLD));
        self.carried()
    }

    /// Less up to 8 times the others, of which this gets the logarithm: `self - 2ˢ * other`.
    ///
    /// With `(2ˢ + 1) * p` added no limb is negative.
    #[inline(always)]
    pub(crate) fn minus<const SHIFT: u32>(mut self, other: Self) -> Self {
        let avx = self.simd.words();
        for ((limb, other), modulus) in self.limbs.iter_mut().zip(other.limbs).zip(MODULUS) {
            let enough = splat(modulus * ((1 << SHIFT) + 1));
            let less = avx.left::<SHIFT>(other);
            *limb = avx.sub(avx.add(*limb, enough), less);
        }
        self.reduced()
    }

    /// For up to 8 times.
    #[inline(always)]
    pub(crate) fn times<const TIMES: usize>(self) -> Self {
        let mut sum = self;
        for _ in 1..TIMES {
            sum.add_limbs(self);
        }
        sum.reduced()
    }

    #[inline(always)]
    fn add_limbs(&mut self, other: Self) {
        for (limb, other) in self.limbs.iter_mut().zip(other.limbs) {
            *limb = self.simd.words().add(*limb, other);
        }
    }

    #[inline(always)]
    pub(crate) fn negated(self) -> Self {
        Self::from_limbs(self.simd, [[0; LANES]; LIMBS]) - self
    }

    /// Of the limbs of a product.
    #[inline(always)]
    fn from_product(simd: S, mut product: [__m512i; 2 * LIMBS]) -> Self {
        let avx = simd.words();
        for place in LIMBS..2 * LIMBS - 1 {
            let carry = avx.right::<{ LIMB_BITS as u32 }>(product[place]);
            product[place + 1] = avx.add(product[place + 1], carry);
            product[place] = avx.and(product[place], splat(LIMB));
        }
        // 2²⁶⁰ is 16 times FOLD.
        let fold = splat(FOLD << 4);
        let mut folded = [splat(0); LIMBS + 1];
        folded[..LIMBS].copy_from_slice(&product[..LIMBS]);
        for place in 0..LIMBS {
            let sums = [folded[place], folded[place + 1]];
            [folded[place], folded[place + 1]] =
                simd.add_product(sums, product[LIMBS + place], fold);
        }
        let [mut limbs @ .., rest] = folded;
        let above = avx.add(avx.right::<{ TOP_BITS as u32 }>(limbs[4]), avx.left::<4>(rest));
        limbs[4] = avx.and(limbs[4], splat(TOP));
        [limbs[0], limbs[1]] = simd.add_product([limbs[0], limbs[1]], above, splat(FOLD));
        Self { limbs, simd }.carried()
    }

    #[inline(always)]
    pub(crate) fn square(self) -> Self {
        self.simd.vectorize(Square(self))
    }

    /// Adds the product of two limbs where it belongs.
    #[inline(always)]
    fn add_product(self, sum: &mut [__m512i; 2 * LIMBS], one: usize, other: Self, two: usize) {
        let (low, high) = (one + two, one + two + 1);
        [sum[low], sum[high]] =
            self.simd.add_product([sum[low], sum[high]], self.limbs[one], other.limbs[two]);
    }

    /// Squared so many times.
    #[inline(always)]
    fn squares(mut self, times: usize) -> Self {
        for _ in 0..times {
            self = self.square();
        }
        self
    }

    /// To the powers of 3, 2²² - 1 and 2²²³ - 1.
    #[inline(always)]
    fn powers(self) -> [Self; 3] {
        let ones_2 = self.square() * self;
        let ones_3 = ones_2.square() * self;
        let ones_6 = ones_3.squares(3) * ones_3;
        let ones_9 = ones_6.squares(3) * ones_3;
        let ones_11 = ones_9.squares(2) * ones_2;
        let ones_22 = ones_11.squares(11) * ones_11;
        let ones_44 = ones_22.squares(22) * ones_22;
        let ones_88 = ones_44.squares(44) * ones_44;
        let ones_176 = ones_88.squares(88) * ones_88;
        let ones_220 = ones_176.squares(44) * ones_44;
        [ones_2, ones_22, ones_220.squares(3) * ones_3]
    }

    /// To the power of `(p + 1) / 4`: a root, if there is one.
    #[inline(always)]
    pub(crate) fn root(self) -> Self {
        let [ones_2, ones_22, ones_223] = self.powers();
        ((ones_223.squares(23) * ones_22).squares(6) * ones_2).squares(2)
    }

    /// To the power of `p - 2`.
    #[inline(always)]
    pub(crate) fn inverse(self) -> Self {
        let [ones_2, ones_22, ones_223] = self.powers();
        let high = (ones_223.squares(23) * ones_22).squares(5) * self;
        (high.squares(3) * ones_2).squares(2) * self
    }

    /// Below the modulus.
    #[inline(always)]
    fn canonical(self) -> Self {
        let avx = self.simd.words();
        let mut less = self;
        less.limbs[0] = avx.add(self.limbs[0], splat(FOLD));
        let mut less = less.carried();
        let too_large = avx.greater(less.limbs[4], splat(TOP));
        less.limbs[4] = avx.and(less.limbs[4], splat(TOP));
        less.or(too_large, self)
    }

    /// These numbers in the lanes of the mask, the others elsewhere.
    #[inline(always)]
    pub(crate) fn or(mut self, mask: __mmask8, other: Self) -> Self {
        for (limb, other) in self.limbs.iter_mut().zip(other.limbs) {
            *limb = self.simd.words().blend(mask, other, *limb);
        }
        self
    }

    /// The lanes of zeros.
    #[inline(always)]
    pub(crate) fn is_zero(self) -> __mmask8 {
        let avx = self.simd.words();
        let mut any = splat(0);
        for limb in self.canonical().limbs {
            any = avx.or(any, limb);
        }
        avx.equal(any, splat(0))
    }

    /// The lanes of odd numbers.
    #[inline(always)]
    pub(crate) fn is_odd(self) -> __mmask8 {
        let avx = self.simd.words();
        avx.equal(avx.and(self.canonical().limbs[0], splat(1)), splat(1))
    }
}

impl<S: Simd> Add for Element<S> {
    type Output = Self;

    #[inline(always)]
    fn add(mut self, other: Self) -> Self {
        self.add_limbs(other);
        self.reduced()
    }
}

impl<S: Simd> Sub for Element<S> {
    type Output = Self;

    #[inline(always)]
    fn sub(self, other: Self) -> Self {
        self.minus::<0>(other)
    }
}

impl<S: Simd> Mul for Element<S> {
    type Output = Self;

    #[inline(always)]
    fn mul(self, other: Self) -> Self {
        self.simd.vectorize(Product(self, other))
    }
}

struct Product<S: Simd>(Element<S>, Element<S>);

impl<S: Simd> NullaryFnOnce for Product<S> {
    type Output = Element<S>;

    #[inline(always)]
    fn call(self) -> Element<S> {
        let Self(element, other) = self;
        let mut product = [splat(0); 2 * LIMBS];
        for one in 0..LIMBS {
            for two in 0..LIMBS {
                element.add_product(&mut product, one, other, two);
            }
        }
        Element::from_product(element.simd, product)
    }
}

struct Square<S: Simd>(Element<S>);

impl<S: Simd> NullaryFnOnce for Square<S> {
    type Output = Element<S>;

    #[inline(always)]
    fn call(self) -> Element<S> {
        let Self(element) = self;
        let mut product = [splat(0); 2 * LIMBS];
        for one in 0..LIMBS {
            for other in one + 1..LIMBS {
                element.add_product(&mut product, one, element, other);
            }
        }
        for limb in &mut product {
            *limb = element.simd.words().add(*limb, *limb);
        }
        for limb in 0..LIMBS {
            element.add_product(&mut product, limb, element, limb);
        }
        Element::from_product(element.simd, product)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use pulp::x86::V3;

    use super::*;
    use crate::lanes::simd::{Float, Ifma};

    const P: U256 = uint!(0xfffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f_U256);

    /// Limbs as they may be inside, often the largest, the smallest, or such that products are rounded at a tie.
    fn inside() -> impl Strategy<Value = [u64; LIMBS]> {
        let limb = |most: u64| {
            prop_oneof![Just(0), Just(most), 0..=most, (0..=most).prop_map(|it| it >> 26 << 26)]
        };
        let low = || limb(LIMB as u64);
        (low(), low(), low(), low(), limb(TOP as u64 + (1 << 8)))
            .prop_map(|(a, b, c, d, top)| [a, b, c, d, top])
    }

    fn value(limbs: [u64; LIMBS]) -> U256 {
        let limbs = limbs.into_iter().rev();
        limbs.fold(U256::ZERO, |number, limb| {
            number.mul_mod(U256::from(1_u64 << LIMB_BITS), P).add_mod(U256::from(limb), P)
        })
    }

    fn element<S: Simd>(simd: S, numbers: &[[u64; LIMBS]]) -> Element<S> {
        let lanes = std::array::from_fn(|limb| std::array::from_fn(|lane| numbers[lane][limb]));
        Element::from_limbs(simd, lanes)
    }

    fn counts_modulo_p<S: Simd>(simd: Option<S>, lanes: &[([u64; LIMBS], [u64; LIMBS])]) {
        let Some(simd) = simd else { return };
        let (one, other): (Vec<_>, Vec<_>) = lanes.iter().copied().unzip();
        let (one, other) = (element(simd, &one), element(simd, &other));
        let check = |found: Element<S>, expected: fn(U256, U256) -> U256| {
            let lanes = lanes.iter();
            let expected: Vec<U256> =
                lanes.map(|(one, other)| expected(value(*one), value(*other))).collect();
            assert_eq!(found.to_numbers().to_vec(), expected);
            let zeros = expected.iter().rev().fold(0, |mask, n| mask << 1 | u8::from(n.is_zero()));
            assert_eq!(found.is_zero(), zeros);
            let odd = expected.iter().rev().fold(0, |mask, n| mask << 1 | u8::from(n.bit(0)));
            assert_eq!(found.is_odd(), odd);
        };
        check(one, |one, _| one);
        check(one + other, |one, other| one.add_mod(other, P));
        check(one - other, |one, other| one.add_mod(P - other, P));
        check(one + one.negated(), |_, _| U256::ZERO);
        check(one.negated(), |one, _| (P - one) % P);
        check(one * other, |one, other| one.mul_mod(other, P));
        check(one.square(), |one, _| one.mul_mod(one, P));
        check(one.times::<8>(), |one, _| one.mul_mod(U256::from(8), P));
        check(one.minus::<3>(other), |one, other| {
            one.add_mod((P - other).mul_mod(U256::from(8), P), P)
        });
    }

    fn has_roots_and_inverses<S: Simd>(simd: Option<S>, limbs: [u64; LIMBS]) {
        let Some(simd) = simd else { return };
        let one = element(simd, &[limbs; LANES]);
        let expected = [if value(limbs).is_zero() { U256::ZERO } else { U256::ONE }; LANES];
        assert_eq!((one * one.inverse()).to_numbers(), expected);
        let root = one.square().root();
        assert_eq!((root.square() - one.square()).is_zero(), __mmask8::MAX);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4096))]

        #[test]
        fn every_lane_counts_modulo_p(lanes in prop::collection::vec((inside(), inside()), LANES)) {
            counts_modulo_p(Ifma::try_new(), &lanes);
            counts_modulo_p(Float::try_new(), &lanes);
            counts_modulo_p(V3::try_new(), &lanes);
        }

        #[test]
        fn roots_and_inverses(limbs in inside()) {
            has_roots_and_inverses(Ifma::try_new(), limbs);
            has_roots_and_inverses(Float::try_new(), limbs);
            has_roots_and_inverses(V3::try_new(), limbs);
        }
    }
}
