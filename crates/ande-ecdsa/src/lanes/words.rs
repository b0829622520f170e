//! Eight words of 64 bits: in one register, or in two.

use core::arch::x86_64::{__m256i, __m512i, __mmask8};
use pulp::{cast, core_arch::x86::Avx512f, x86::V3};

use super::LANES;

/// What is done to each lane alone. A mask has a bit for each lane.
pub(crate) trait Words: Copy {
    fn add(self, one: __m512i, other: __m512i) -> __m512i;
    fn sub(self, one: __m512i, other: __m512i) -> __m512i;
    fn and(self, one: __m512i, other: __m512i) -> __m512i;
    fn or(self, one: __m512i, other: __m512i) -> __m512i;
    fn left<const BITS: u32>(self, words: __m512i) -> __m512i;
    fn right<const BITS: u32>(self, words: __m512i) -> __m512i;
    fn equal(self, one: __m512i, other: __m512i) -> __mmask8;
    /// Of numbers with a sign.
    fn greater(self, one: __m512i, other: __m512i) -> __mmask8;
    fn blend(self, mask: __mmask8, outside: __m512i, inside: __m512i) -> __m512i;
}

/// A number in all lanes.
#[inline(always)]
pub(crate) fn splat(number: i64) -> __m512i {
    cast([number; LANES])
}

impl Words for Avx512f {
    #[inline(always)]
    fn add(self, one: __m512i, other: __m512i) -> __m512i {
        self._mm512_add_epi64(one, other)
    }

    #[inline(always)]
    fn sub(self, one: __m512i, other: __m512i) -> __m512i {
        self._mm512_sub_epi64(one, other)
    }

    #[inline(always)]
    fn and(self, one: __m512i, other: __m512i) -> __m512i {
        self._mm512_and_si512(one, other)
    }

    #[inline(always)]
    fn or(self, one: __m512i, other: __m512i) -> __m512i {
        self._mm512_or_si512(one, other)
    }

    #[inline(always)]
    fn equal(self, one: __m512i, other: __m512i) -> __mmask8 {
        self._mm512_cmpeq_epi64_mask(one, other)
    }

    #[inline(always)]
    fn greater(self, one: __m512i, other: __m512i) -> __mmask8 {
        self._mm512_cmpgt_epi64_mask(one, other)
    }

    #[inline(always)]
    fn left<const BITS: u32>(self, words: __m512i) -> __m512i {
        self._mm512_slli_epi64::<BITS>(words)
    }

    #[inline(always)]
    fn right<const BITS: u32>(self, words: __m512i) -> __m512i {
        self._mm512_srli_epi64::<BITS>(words)
    }

    #[inline(always)]
    fn blend(self, mask: __mmask8, outside: __m512i, inside: __m512i) -> __m512i {
        self._mm512_mask_blend_epi64(mask, outside, inside)
    }
}

/// An instruction for four lanes, on both halves of its operands.
macro_rules! twice {
    ($set:expr, $instruction:ident($($operand:expr),+)) => {
        pulp::cast::<_, __m512i>([
            $set.$instruction($(pulp::cast::<__m512i, [_; 2]>($operand)[0]),+),
            $set.$instruction($(pulp::cast::<__m512i, [_; 2]>($operand)[1]),+),
        ])
    };
}
pub(crate) use twice;

/// The lanes whose highest bit is set.
#[inline(always)]
fn signs(simd: V3, words: __m512i) -> __mmask8 {
    let [low, high]: [__m256i; 2] = cast(words);
    (simd.avx._mm256_movemask_pd(cast(low)) | simd.avx._mm256_movemask_pd(cast(high)) << 4)
        as __mmask8
}

impl Words for V3 {
    #[inline(always)]
    fn add(self, one: __m512i, other: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_add_epi64(one, other))
    }

    #[inline(always)]
    fn sub(self, one: __m512i, other: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_sub_epi64(one, other))
    }

    #[inline(always)]
    fn and(self, one: __m512i, other: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_and_si256(one, other))
    }

    #[inline(always)]
    fn or(self, one: __m512i, other: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_or_si256(one, other))
    }

    #[inline(always)]
    fn equal(self, one: __m512i, other: __m512i) -> __mmask8 {
        signs(self, twice!(self.avx2, _mm256_cmpeq_epi64(one, other)))
    }

    #[inline(always)]
    fn greater(self, one: __m512i, other: __m512i) -> __mmask8 {
        signs(self, twice!(self.avx2, _mm256_cmpgt_epi64(one, other)))
    }

    #[inline(always)]
    fn left<const BITS: u32>(self, words: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_sllv_epi64(words, splat(BITS.into())))
    }

    #[inline(always)]
    fn right<const BITS: u32>(self, words: __m512i) -> __m512i {
        twice!(self.avx2, _mm256_srlv_epi64(words, splat(BITS.into())))
    }

    #[inline(always)]
    fn blend(self, mask: __mmask8, outside: __m512i, inside: __m512i) -> __m512i {
        let to_highest: __m512i = cast([63_i64, 62, 61, 60, 59, 58, 57, 56]);
        let signs = twice!(self.avx2, _mm256_sllv_epi64(splat(mask.into()), to_highest));
        twice!(self.avx, _mm256_blendv_pd(outside, inside, signs))
    }
}
