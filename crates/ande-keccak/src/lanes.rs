//! Eight sponges of FIPS 202, one in each lane of a vector. A lane that is done takes the next input.

use alloy_primitives::B256;
use core::arch::x86_64::{__m512i, __mmask8};
use pulp::{NullaryFnOnce, cast};

const LANES: usize = 8;
/// Fewer inputs than this take less time one by one.
const FEWEST: usize = 3;
/// Bytes that Keccak-256 absorbs between two permutations.
const RATE: usize = 136;
const WORD: usize = 8;

const ROUND_CONSTANTS: [u64; 24] = round_constants();
/// By how many bits the step ρ rotates the word `x + 5y`.
const ROTATIONS: [u64; 25] =
    [0, 1, 62, 28, 27, 36, 44, 6, 55, 20, 3, 10, 43, 25, 39, 41, 45, 15, 21, 8, 18, 2, 61, 56, 14];

/// Truth tables of `a ^ b ^ c` and `a ^ (!b & c)`.
const PARITY: i32 = 0x96;
const CHI: i32 = 0xd2;

pulp::simd_type! {
    struct Simd {
        avx512f: "avx512f",
    }
}

/// The hash of each, in order; none on other processors, and for a few inputs.
pub(crate) fn hash_all(inputs: &[&[u8]]) -> Option<Vec<B256>> {
    let simd = Simd::try_new().filter(|_| inputs.len() >= FEWEST)?;
    Some(simd.vectorize(Sponges { simd, inputs }))
}

struct Sponges<'a> {
    simd: Simd,
    inputs: &'a [&'a [u8]],
}

impl NullaryFnOnce for Sponges<'_> {
    type Output = Vec<B256>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let avx = self.simd.avx512f;
        let mut hashes = vec![B256::ZERO; self.inputs.len()];
        let mut waiting = self.inputs.iter().copied().enumerate();
        // Of each lane the place of its input, and what is left of it.
        let mut busy: [Option<(usize, &[u8])>; LANES] = [None; LANES];
        let mut state = [avx._mm512_setzero_si512(); 25];
        let mut blocks = [[0; LANES]; RATE / WORD];
        loop {
            let (mut goes_on, mut ends): (__mmask8, _) = (0, [None; LANES]);
            for lane in 0..LANES {
                goes_on |= __mmask8::from(busy[lane].is_some()) << lane;
                let Some((place, input)) = busy[lane].take().or_else(|| waiting.next()) else {
                    continue;
                };
                match input.split_first_chunk() {
                    Some((block, rest)) => {
                        put(&mut blocks, lane, block);
                        busy[lane] = Some((place, rest));
                    }
                    None => {
                        put(&mut blocks, lane, &padded(input));
                        ends[lane] = Some(place);
                    }
                }
            }
            for word in &mut state {
                *word = avx._mm512_maskz_mov_epi64(goes_on, *word);
            }
            for (word, block) in state.iter_mut().zip(blocks) {
                *word = avx._mm512_xor_si512(*word, cast(block));
            }
            state = permute(self.simd, state);
            let squeezed: [[u64; LANES]; 4] = cast([state[0], state[1], state[2], state[3]]);
            for (lane, place) in ends.into_iter().enumerate() {
                if let Some(place) = place {
                    hashes[place] = B256::new(cast(squeezed.map(|words| words[lane])));
                }
            }
            if waiting.len() == 0 && busy.iter().all(Option::is_none) {
                return hashes;
            }
        }
    }
}

#[inline(always)]
fn put(blocks: &mut [[u64; LANES]; RATE / WORD], lane: usize, block: &[u8; RATE]) {
    for (words, bytes) in blocks.iter_mut().zip(block.as_chunks::<WORD>().0) {
        words[lane] = u64::from_le_bytes(*bytes);
    }
}

/// The last block, with the padding of Keccak, which is not that of SHA-3.
#[inline(always)]
fn padded(rest: &[u8]) -> [u8; RATE] {
    let mut block = [0; RATE];
    block[..rest.len()].copy_from_slice(rest);
    block[rest.len()] = 0x01;
    block[RATE - 1] |= 0x80;
    block
}

/// An array of an expression for 0 to 4, written out: words in loops would not stay in registers.
macro_rules! five {
    (|$index:ident| $word:expr) => {
        five!($index, $word, 0 1 2 3 4)
    };
    ($index:ident, $word:expr, $($value:literal)*) => {
        [$({ let $index: usize = $value; $word }),*]
    };
}

/// Keccak-f[1600].
#[inline(always)]
fn permute(simd: Simd, state: [__m512i; 25]) -> [__m512i; 25] {
    let avx = simd.avx512f;
    let mut rows: [[__m512i; 5]; 5] = cast(state);
    for constant in ROUND_CONSTANTS {
        let columns = five!(|x| {
            let three = avx._mm512_ternarylogic_epi64::<PARITY>(rows[0][x], rows[1][x], rows[2][x]);
            avx._mm512_ternarylogic_epi64::<PARITY>(three, rows[3][x], rows[4][x])
        });
        let rotated = five!(|x| avx._mm512_rol_epi64::<1>(columns[x]));
        rows = five!(|y| {
            // θ and ρ of the words that π brings into this row.
            let row = five!(|x| {
                let from = (x + 3 * y) % 5;
                let (left, right) = (columns[(from + 4) % 5], rotated[(from + 1) % 5]);
                let word = avx._mm512_ternarylogic_epi64::<PARITY>(rows[x][from], left, right);
                avx._mm512_rolv_epi64(word, cast([ROTATIONS[from + 5 * x]; LANES]))
            });
            five!(|x| {
                avx._mm512_ternarylogic_epi64::<CHI>(row[x], row[(x + 1) % 5], row[(x + 2) % 5])
            })
        });
        rows[0][0] = avx._mm512_xor_si512(rows[0][0], cast([constant; LANES]));
    }
    cast(rows)
}

/// Those of the step ι, from the shift register of the standard.
const fn round_constants() -> [u64; 24] {
    let (mut constants, mut register, mut step) = ([0; 24], 1_u8, 0);
    while step < 24 * 7 {
        constants[step / 7] |= (register as u64 & 1) << ((1 << (step % 7)) - 1);
        register = (register << 1) ^ ((register >> 7) * 0x71);
        step += 1;
    }
    constants
}
