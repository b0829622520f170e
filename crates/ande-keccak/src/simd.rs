//! What Keccak does to words, on different processors.

use core::arch::x86_64::{__m256i, __m512i};
use pulp::{NullaryFnOnce, cast, x86::V3};

/// The proof that this processor has the instructions for so many words at once, and how they are called here.
pub(crate) trait Simd<const LANES: usize>: Copy {
    type Words: Copy;

    /// Calls a function which, with all that is inlined into it, may use the instructions.
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output;
    fn words(self, lanes: [u64; LANES]) -> Self::Words;
    fn lanes(self, words: Self::Words) -> [u64; LANES];
    fn and(self, a: Self::Words, b: Self::Words) -> Self::Words;
    fn xor(self, a: Self::Words, b: Self::Words) -> Self::Words;
    /// `a ^ b ^ c`
    fn parity(self, a: Self::Words, b: Self::Words, c: Self::Words) -> Self::Words;
    /// `a ^ (!b & c)`
    fn chi(self, a: Self::Words, b: Self::Words, c: Self::Words) -> Self::Words;
    fn rotate_left(self, words: Self::Words, bits: u64) -> Self::Words;
}

pulp::simd_type! {
    pub(crate) struct Avx512 {
        avx512f: "avx512f",
    }
}

/// Truth tables.
const PARITY: i32 = 0x96;
const CHI: i32 = 0xd2;

impl Simd<8> for Avx512 {
    type Words = __m512i;

    #[inline(always)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        self.vectorize(op)
    }

    #[inline(always)]
    fn words(self, lanes: [u64; 8]) -> __m512i {
        cast(lanes)
    }

    #[inline(always)]
    fn lanes(self, words: __m512i) -> [u64; 8] {
        cast(words)
    }

    #[inline(always)]
    fn and(self, a: __m512i, b: __m512i) -> __m512i {
        self.avx512f._mm512_and_si512(a, b)
    }

    #[inline(always)]
    fn xor(self, a: __m512i, b: __m512i) -> __m512i {
        self.avx512f._mm512_xor_si512(a, b)
    }

    #[inline(always)]
    fn parity(self, a: __m512i, b: __m512i, c: __m512i) -> __m512i {
        self.avx512f._mm512_ternarylogic_epi64::<PARITY>(a, b, c)
    }

    #[inline(always)]
    fn chi(self, a: __m512i, b: __m512i, c: __m512i) -> __m512i {
        self.avx512f._mm512_ternarylogic_epi64::<CHI>(a, b, c)
    }

    #[inline(always)]
    fn rotate_left(self, words: __m512i, bits: u64) -> __m512i {
        self.avx512f._mm512_rolv_epi64(words, cast([bits; 8]))
    }
}

/// Processors with AVX2.
impl Simd<4> for V3 {
    type Words = __m256i;

    #[inline(always)]
    fn vectorize<Op: NullaryFnOnce>(self, op: Op) -> Op::Output {
        self.vectorize(op)
    }

    #[inline(always)]
    fn words(self, lanes: [u64; 4]) -> __m256i {
        cast(lanes)
    }

    #[inline(always)]
    fn lanes(self, words: __m256i) -> [u64; 4] {
        cast(words)
    }

    #[inline(always)]
    fn and(self, a: __m256i, b: __m256i) -> __m256i {
        self.avx2._mm256_and_si256(a, b)
    }

    #[inline(always)]
    fn xor(self, a: __m256i, b: __m256i) -> __m256i {
        self.avx2._mm256_xor_si256(a, b)
    }

    #[inline(always)]
    fn parity(self, a: __m256i, b: __m256i, c: __m256i) -> __m256i {
        self.xor(a, self.xor(b, c))
    }

    #[inline(always)]
    fn chi(self, a: __m256i, b: __m256i, c: __m256i) -> __m256i {
        self.xor(a, self.avx2._mm256_andnot_si256(b, c))
    }

    #[inline(always)]
    fn rotate_left(self, words: __m256i, bits: u64) -> __m256i {
        let left = self.avx2._mm256_sllv_epi64(words, cast([bits; 4]));
        self.avx2._mm256_or_si256(left, self.avx2._mm256_srlv_epi64(words, cast([64 - bits; 4])))
    }
}
