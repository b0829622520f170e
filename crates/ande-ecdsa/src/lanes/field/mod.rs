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
pub(crate) const P: U256 = U256::ZERO.wrapping_sub(U256::from_limbs([FOLD as u64, 0, 0, 0]));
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

/// One number as it is in a lane.
pub(crate) type Limbs = [u64; LIMBS];

pub(crate) fn limbs(number: U256) -> Limbs {
    std::array::from_fn(|limb| {
        let rest: U256 = number >> (LIMB_BITS * limb);
        rest.as_limbs()[0] & LIMB as u64
    })
}

impl<S: Simd> Element<S> {
    #[inline(always)]
    pub(crate) fn of(simd: S, numbers: [U256; LANES]) -> Self {
        Self::from_lanes(simd, numbers.map(limbs))
    }

    #[inline(always)]
    pub(crate) fn from_lanes(simd: S, lanes: [Limbs; LANES]) -> Self {
        Self { limbs: std::array::from_fn(|limb| pulp::cast(lanes.map(|lane| lane[limb]))), simd }
    }

    #[inline(always)]
    pub(crate) fn lane(&self, lane: usize) -> Limbs {
        let limbs: &[[u64; LANES]; LIMBS] = pulp::bytemuck::cast_ref(&self.limbs);
        std::array::from_fn(|limb| limbs[limb][lane])
    }

    #[inline(always)]
    pub(crate) fn set_lane(&mut self, lane: usize, number: &Limbs) {
        let limbs: &mut [[u64; LANES]; LIMBS] = pulp::bytemuck::cast_mut(&mut self.limbs);
        for (lanes, limb) in limbs.iter_mut().zip(number) {
            lanes[lane] = *limb;
        }
    }

    /// With lanes exchanged that are so far apart: 1, 2 or 4.
    #[inline(always)]
    pub(crate) fn exchanged(self, distance: usize) -> Self {
        Self::from_lanes(self.simd, std::array::from_fn(|lane| self.lane(lane ^ distance)))
    }

    /// The same number in all lanes.
    #[inline(always)]
    pub(crate) fn splat(simd: S, number: U256) -> Self {
        Self::from_lanes(simd, [limbs(number); LANES])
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
        Self { limbs: [splat(0); LIMBS], ..self } - self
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

    /// To the power of `(p + 1) / 4`: a root, if there is one.
    #[inline(always)]
    pub(crate) fn root(self) -> Self {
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
        let ones_223 = ones_220.squares(3) * ones_3;
        ((ones_223.squares(23) * ones_22).squares(6) * ones_2).squares(2)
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
        // As a loop in a loop the sums stay in memory, and a recovery takes a twentieth longer.
        macro_rules! add {
            ($($one:literal * $other:literal),+) => {
                $(element.add_product(&mut product, $one, element, $other);)+
            };
        }
        add!(0 * 1, 0 * 2, 0 * 3, 1 * 2, 0 * 4, 1 * 3, 1 * 4, 2 * 3, 2 * 4, 3 * 4);
        for limb in &mut product {
            *limb = element.simd.words().add(*limb, *limb);
        }
        add!(0 * 0, 1 * 1, 2 * 2, 3 * 3, 4 * 4);
        Element::from_product(element.simd, product)
    }
}

#[cfg(test)]
mod tests;
