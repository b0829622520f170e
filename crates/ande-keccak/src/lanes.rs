//! Sponges of FIPS 202, one in each lane of a vector. A lane that is done takes the next input.

use alloy_primitives::{B256, keccak256};
use ande_simd::{Backend, SelfTest};
use pulp::{NullaryFnOnce, cast, x86::V3};

use crate::simd::{Avx512, Simd};

/// Fewer inputs than this take less time one by one.
const FEWEST: usize = 3;
/// Bytes that Keccak-256 absorbs between two permutations.
const RATE: usize = 136;
const WORD: usize = 8;

const ROUND_CONSTANTS: [u64; 24] = round_constants();
/// By how many bits the step ρ rotates the word `x + 5y`.
const ROTATIONS: [u64; 25] =
    [0, 1, 62, 28, 27, 36, 44, 6, 55, 20, 3, 10, 43, 25, 39, 41, 45, 15, 21, 8, 18, 2, 61, 56, 14];

static SELF_TEST: SelfTest = SelfTest::new("keccak", passes_self_test);

pub(crate) fn backend() -> Backend {
    if !SELF_TEST.allows_simd() {
        Backend::Scalar
    } else if Avx512::is_available() {
        Backend::Avx512
    } else if V3::is_available() {
        Backend::Avx2
    } else {
        Backend::Scalar
    }
}

/// The hash of each input, in order. None for a few inputs, and when SIMD is unavailable or switched off.
pub(crate) fn hash_all(inputs: &[&[u8]]) -> Option<Vec<B256>> {
    if inputs.len() >= FEWEST && SELF_TEST.allows_simd() { hash_widest(inputs) } else { None }
}

/// Compares with alloy's hashes, for every input length up to two blocks.
fn passes_self_test() -> bool {
    let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(2 * RATE).collect();
    let inputs: Vec<&[u8]> = (0..=bytes.len()).map(|start| &bytes[start..]).collect();
    hash_widest(&inputs).is_none_or(|hashes| hashes.into_iter().eq(inputs.iter().map(keccak256)))
}

fn hash_widest(inputs: &[&[u8]]) -> Option<Vec<B256>> {
    let eight = Avx512::try_new().map(|simd| hash_with(simd, inputs));
    let mut hashes = eight.or_else(|| V3::try_new().map(|simd| hash_with(simd, inputs)))?;
    if ande_failpoint::corrupts("simd-keccak") {
        hashes.iter_mut().for_each(|hash| hash[31] ^= 1);
    }
    Some(hashes)
}

fn hash_with<const LANES: usize>(simd: impl Simd<LANES>, inputs: &[&[u8]]) -> Vec<B256> {
    simd.vectorize(Sponges { simd, inputs })
}

struct Sponges<'a, S, const LANES: usize> {
    simd: S,
    inputs: &'a [&'a [u8]],
}

impl<S: Simd<LANES>, const LANES: usize> NullaryFnOnce for Sponges<'_, S, LANES> {
    type Output = Vec<B256>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let simd = self.simd;
        let mut hashes = vec![B256::ZERO; self.inputs.len()];
        let mut waiting = self.inputs.iter().copied().enumerate();
        // Of each lane the place of its input, and what is left of it.
        let mut busy: [Option<(usize, &[u8])>; LANES] = [None; LANES];
        let mut state = [[simd.words([0; LANES]); 5]; 5];
        let mut blocks = [[0; LANES]; RATE / WORD];
        loop {
            let goes_on = simd.words(busy.map(|it| if it.is_some() { u64::MAX } else { 0 }));
            let mut ends = [None; LANES];
            for lane in 0..LANES {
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
            for word in state.as_flattened_mut() {
                *word = simd.and(*word, goes_on);
            }
            for (word, block) in state.as_flattened_mut().iter_mut().zip(blocks) {
                *word = simd.xor(*word, simd.words(block));
            }
            state = permute(simd, state);
            let [squeezed @ .., _] = state[0];
            let squeezed = squeezed.map(|words| simd.lanes(words));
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
fn put<const LANES: usize>(
    blocks: &mut [[u64; LANES]; RATE / WORD],
    lane: usize,
    block: &[u8; RATE],
) {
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
fn permute<S: Simd<LANES>, const LANES: usize>(
    simd: S,
    mut rows: [[S::Words; 5]; 5],
) -> [[S::Words; 5]; 5] {
    for constant in ROUND_CONSTANTS {
        let columns = five!(|x| {
            simd.parity(simd.parity(rows[0][x], rows[1][x], rows[2][x]), rows[3][x], rows[4][x])
        });
        let rotated = five!(|x| simd.rotate_left(columns[x], 1));
        rows = five!(|y| {
            // θ and ρ of the words that π brings into this row.
            let row = five!(|x| {
                let from = (x + 3 * y) % 5;
                let word =
                    simd.parity(rows[x][from], columns[(from + 4) % 5], rotated[(from + 1) % 5]);
                simd.rotate_left(word, ROTATIONS[from + 5 * x])
            });
            five!(|x| simd.chi(row[x], row[(x + 1) % 5], row[(x + 2) % 5]))
        });
        rows[0][0] = simd.xor(rows[0][0], simd.words([constant; LANES]));
    }
    rows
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

#[cfg(test)]
mod tests {
    use rand::{Rng as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

    use super::*;

    fn assert_matches_alloy_on_each_backend(inputs: &[Vec<u8>]) {
        let inputs: Vec<&[u8]> = inputs.iter().map(Vec::as_slice).collect();
        let expected: Vec<_> = inputs.iter().map(keccak256).collect();
        if let Some(simd) = V3::try_new() {
            assert_eq!(hash_with(simd, &inputs), expected, "AVX2");
        }
        if let Some(simd) = Avx512::try_new() {
            assert_eq!(hash_with(simd, &inputs), expected, "AVX-512");
        }
    }

    #[test]
    fn inputs_that_look_like_padding_match_alloy() {
        for byte in [0x00, 0x01, 0x80, 0x81, 0xff] {
            let inputs: Vec<_> = (0..=8 * RATE).map(|length| vec![byte; length]).collect();
            assert_matches_alloy_on_each_backend(&inputs);
        }
    }

    #[test]
    fn lanes_that_finish_at_different_times_match_alloy() {
        let mut rng = StdRng::seed_from_u64(1);
        let lengths = [0, 1, 32, 64, RATE - 2, RATE - 1, RATE, RATE + 1, 2 * RATE, 532, 4_000];
        for case in 0..400 {
            let mut inputs = vec![Vec::new(); 1 + case % 40];
            for input in &mut inputs {
                let length = if rng.random_ratio(1, 500) {
                    Some(&131_072)
                } else {
                    lengths.choose(&mut rng)
                };
                input.resize(*length.unwrap(), 0);
                rng.fill(&mut input[..]);
            }
            assert_matches_alloy_on_each_backend(&inputs);
        }
    }
}
