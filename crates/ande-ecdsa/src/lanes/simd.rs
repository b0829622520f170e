//! Products of eight pairs of 52-bit numbers at once, on different processors.

use std::fmt::Debug;

use core::arch::x86_64::{__m512d, __m512i, _MM_FROUND_NO_EXC, _MM_FROUND_TO_ZERO};
use pulp::{NullaryFnOnce, x86::V3};

use super::words::{Words, splat, twice};

/// The proof that this processor has the instructions, and how they are called here.
pub(crate) trait Simd: Copy + Debug {
    /// Fewer signatures than this take less time one by one.
    const FEWEST: usize;

    fn words(self) -> impl Words;

    /// Calls a function which, with all that is inlined into it, may use the instructions.
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output;

    /// Adds the lower 52 bits of the products to the first sums, and the bits above to the second.
    fn add_product(self, sums: [__m512i; 2], one: __m512i, other: __m512i) -> [__m512i; 2];

    /// Adds products below 2⁵².
    fn add_small_product(self, sum: __m512i, one: __m512i, other: __m512i) -> __m512i;
}

pulp::simd_type! {
    /// Of processors that multiply 52-bit numbers.
    pub(crate) struct Ifma {
        avx512f: "avx512f",
        avx512ifma: "avx512ifma",
    }

    /// Of those that only multiply floating-point numbers.
    pub(crate) struct Float {
        avx512f: "avx512f",
    }
}

impl Simd for Ifma {
    const FEWEST: usize = 2;

    #[inline(always)]
    fn words(self) -> impl Words {
        self.avx512f
    }

    #[inline(always)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        self.vectorize(op)
    }

    #[inline(always)]
    fn add_product(self, [low, high]: [__m512i; 2], one: __m512i, other: __m512i) -> [__m512i; 2] {
        let avx = self.avx512ifma;
        [avx._mm512_madd52lo_epu64(low, one, other), avx._mm512_madd52hi_epu64(high, one, other)]
    }

    #[inline(always)]
    fn add_small_product(self, sum: __m512i, one: __m512i, other: __m512i) -> __m512i {
        self.avx512ifma._mm512_madd52lo_epu64(sum, one, other)
    }
}

/// From here to twice of it floating-point numbers are all integers, and their bits count them.
const ONES: f64 = (1_u64 << 52) as f64;
/// From here to twice of it they are all multiples of 2⁵².
const STEPS: f64 = ONES * ONES;
const TO_ZERO: i32 = _MM_FROUND_TO_ZERO | _MM_FROUND_NO_EXC;

impl Float {
    /// Integers below 2⁵² as floating-point numbers.
    #[inline(always)]
    fn float(self, integers: __m512i) -> __m512d {
        let ones = self.avx512f._mm512_set1_pd(ONES);
        let bits = self.avx512f._mm512_or_si512(integers, self.avx512f._mm512_castpd_si512(ones));
        self.avx512f._mm512_sub_pd(self.avx512f._mm512_castsi512_pd(bits), ones)
    }

    /// Adds by how many steps the floating-point numbers are above the first of their range.
    #[inline(always)]
    fn add_steps(self, sum: __m512i, floats: __m512d, first: f64) -> __m512i {
        let avx = self.avx512f;
        let first = avx._mm512_set1_epi64(first.to_bits().cast_signed());
        avx._mm512_add_epi64(sum, avx._mm512_sub_epi64(avx._mm512_castpd_si512(floats), first))
    }
}

impl Simd for Float {
    const FEWEST: usize = 4;

    #[inline(always)]
    fn words(self) -> impl Words {
        self.avx512f
    }

    #[inline(always)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        self.vectorize(op)
    }

    /// Multiplies once to round down to a multiple of 2⁵², and again for what that left out (Emmart,
    /// Zheng and Weems, ARITH 2018).
    #[inline(always)]
    fn add_product(self, [low, high]: [__m512i; 2], one: __m512i, other: __m512i) -> [__m512i; 2] {
        let avx = self.avx512f;
        let (one, other) = (self.float(one), self.float(other));
        let rounded = avx._mm512_fmadd_round_pd::<TO_ZERO>(one, other, avx._mm512_set1_pd(STEPS));
        let less = avx._mm512_sub_pd(avx._mm512_set1_pd(STEPS + ONES), rounded);
        let rest = avx._mm512_fmadd_round_pd::<TO_ZERO>(one, other, less);
        [self.add_steps(low, rest, ONES), self.add_steps(high, rounded, STEPS)]
    }

    #[inline(always)]
    fn add_small_product(self, sum: __m512i, one: __m512i, other: __m512i) -> __m512i {
        let ones = self.avx512f._mm512_set1_pd(ONES);
        let product = self.avx512f._mm512_fmadd_pd(self.float(one), self.float(other), ones);
        self.add_steps(sum, product, ONES)
    }
}

/// A floating-point number in all lanes.
#[inline(always)]
fn floats(number: f64) -> __m512i {
    splat(number.to_bits().cast_signed())
}

/// As [`Float::float`].
#[inline(always)]
fn float(simd: V3, integers: __m512i) -> __m512i {
    twice!(simd.avx, _mm256_sub_pd(simd.or(integers, floats(ONES)), floats(ONES)))
}

/// Processors with AVX2 do as [`Float`] does, four lanes at a time.
impl Simd for V3 {
    /// Four take about as long one by one, but would have no hints.
    const FEWEST: usize = 4;

    #[inline(always)]
    fn words(self) -> impl Words {
        self
    }

    #[inline(always)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        self.vectorize(op)
    }

    /// Their instructions round to the nearest number, so half a step is taken away before. At a tie the lower part
    /// may be a whole step, which the bits still count.
    #[inline(always)]
    fn add_product(self, [low, high]: [__m512i; 2], one: __m512i, other: __m512i) -> [__m512i; 2] {
        let (one, other) = (float(self, one), float(self, other));
        let nearest = twice!(self.fma, _mm256_fmadd_pd(one, other, floats(STEPS - ONES / 2.0)));
        let rounded = twice!(self.avx, _mm256_max_pd(nearest, floats(STEPS)));
        let less = twice!(self.avx, _mm256_sub_pd(floats(STEPS + ONES), rounded));
        let rest = twice!(self.fma, _mm256_fmadd_pd(one, other, less));
        [
            self.add(low, self.sub(rest, floats(ONES))),
            self.add(high, self.sub(rounded, floats(STEPS))),
        ]
    }

    #[inline(always)]
    fn add_small_product(self, sum: __m512i, one: __m512i, other: __m512i) -> __m512i {
        let product =
            twice!(self.fma, _mm256_fmadd_pd(float(self, one), float(self, other), floats(ONES)));
        self.add(sum, self.sub(product, floats(ONES)))
    }
}
