//! Coordinates of points, one in each lane of a vector.
//!
//! A number is eight limbs of 48 bits, each an integer in a floating-point number. As in the library, it stands for itself
//! divided by 2³⁸⁴.
//!
//! The arithmetic must be inlined into a function that may use the instructions. Hot loops over the lanes are not: they would
//! become gather instructions, which are slower.

use blst::blst_fp;
use blstrs::Fp;
use pulp::{
    Simd,
    bytemuck::{Zeroable, cast_slice, cast_slice_mut},
};

const LIMBS: usize = 8;
const BITS: usize = 48;
const MASK: u64 = (1 << BITS) - 1;
const BASE: f64 = (1_u64 << BITS) as f64;
/// From here to twice of it floating-point numbers are the integers, and their bits count them.
const ONES: f64 = (1_u64 << 52) as f64;
/// Within 2⁹⁹ of this they are the multiples of the base, so a sum with it is rounded to one.
const ROUNDING: f64 = 1.5 * ONES * BASE;

const PRIME: [u64; LIMBS] = [
    0xffff_ffff_aaab,
    0xb153_ffff_b9fe,
    0xf624_1eab_fffe,
    0x6730_d2a0_f6b0,
    0x4b84_f385_12bf,
    0x434b_acd7_6477,
    0xe69a_4b1b_a7b6,
    0x1a01_11ea_397f,
];
/// Modulo the base.
const PRIME_INVERSE: u64 = 0x3_0003_0003;

/// Numbers with a sign, of at most four times the prime.
#[derive(Clone, Copy)]
#[repr(align(64))]
pub(crate) struct Numbers<S: Simd> {
    simd: S,
    limbs: [S::f64s; LIMBS],
}

impl<S: Simd> Numbers<S> {
    /// With a number for each lane. They are [reduced](Self::reduced).
    #[inline(always)]
    pub(crate) fn of(simd: S, number: impl Fn(usize) -> Fp) -> Self {
        let mut numbers = Self { simd, limbs: Zeroable::zeroed() };
        numbers.put_bits(number);
        let (ones, mask) = (simd.splat_f64s(ONES), simd.splat_f64s(f64::from_bits(MASK)));
        for limb in &mut numbers.limbs {
            *limb = simd.sub_f64s(simd.or_f64s(simd.and_f64s(*limb, mask), ones), ones);
        }
        numbers
    }

    /// Into the lowest bits of each limb.
    #[inline(never)]
    fn put_bits(&mut self, number: impl Fn(usize) -> Fp) {
        let limbs: &mut [u64] = cast_slice_mut(&mut self.limbs);
        for lane in 0..S::F64_LANES {
            let words = blst_fp::from(number(lane)).l;
            for place in 0..LIMBS {
                let (word, bit) = (place * BITS / 64, place * BITS % 64);
                let above = if bit + BITS > 64 { words[word + 1] << (64 - bit) } else { 0 };
                limbs[place * S::F64_LANES + lane] = words[word] >> bit | above;
            }
        }
    }

    /// One of [reduced](Self::reduced) numbers.
    #[inline(always)]
    pub(crate) fn lane(&self, lane: usize) -> Fp {
        let (limbs, mut words): (&[f64], _) = (cast_slice(&self.limbs), [0; 6]);
        for place in 0..LIMBS {
            let limb = (limbs[place * S::F64_LANES + lane] + ONES).to_bits() & MASK;
            let (word, bit) = (place * BITS / 64, place * BITS % 64);
            words[word] |= limb << bit;
            if bit + BITS > 64 {
                words[word + 1] = limb >> (64 - bit);
            }
        }
        Fp::from_raw_unchecked(words)
    }

    /// Limb by limb, without carries.
    #[inline(always)]
    pub(crate) fn minus(mut self, other: &Self) -> Self {
        for place in 0..LIMBS {
            self.limbs[place] = self.simd.sub_f64s(self.limbs[place], other.limbs[place]);
        }
        self
    }

    /// Montgomery's product, [balanced](Self::balanced). These numbers must be balanced, and the other's limbs within the base.
    #[inline(always)]
    pub(crate) fn times(&self, other: &Self) -> Self {
        let simd = self.simd;
        let mut columns = Columns([Column::zero(simd); LIMBS]);
        columns.add(self.limbs[0], &other.limbs);
        for limb in &self.limbs[1..] {
            // The next row keeps the processor busy until it has the number of primes.
            let primes = columns.shift();
            columns.add(*limb, &other.limbs);
            columns.add_primes(primes);
        }
        let primes = columns.shift();
        columns.add_primes(primes);
        let Columns(columns) = columns;
        let mut limbs = [columns[0].low; LIMBS];
        for place in 1..LIMBS {
            limbs[place] = with_carry(simd, columns[place].low, columns[place - 1].high());
        }
        Self { simd, limbs }.balanced()
    }

    /// With limbs hardly beyond half of the base. From the top down no carry waits for another.
    #[inline(always)]
    pub(crate) fn balanced(self) -> Self {
        self.carried((1..LIMBS).rev(), 0.0)
    }

    /// From zero to below the prime, with limbs from zero to below the base.
    #[inline(always)]
    pub(crate) fn reduced(self) -> Self {
        const MIDDLE: f64 = (BASE - 1.0) / 2.0;
        let (simd, top) = (self.simd, LIMBS - 1);
        let primes = simd.mul_f64s(self.limbs[top], simd.splat_f64s(BASE / PRIME[top] as f64));
        let near_zero = self.less_primes(rounded(simd, primes, 0.0)).carried(1..LIMBS, MIDDLE);
        // Below zero the top limb is negative, and one prime is added.
        near_zero.less_primes(rounded(simd, near_zero.limbs[top], MIDDLE)).carried(1..LIMBS, MIDDLE)
    }

    /// Takes the prime away once for each base in `bases`.
    #[inline(always)]
    fn less_primes(mut self, bases: S::f64s) -> Self {
        for (limb, prime) in self.limbs.iter_mut().zip(PRIME) {
            *limb =
                self.simd.mul_add_f64s(bases, self.simd.splat_f64s(prime as f64 / -BASE), *limb);
        }
        self
    }

    /// Each of these limbs takes from the one below what is more than half a base away from `middle`.
    #[inline(always)]
    fn carried(self, places: impl Iterator<Item = usize>, middle: f64) -> Self {
        let Self { simd, mut limbs } = self;
        for place in places {
            let carry = rounded(simd, limbs[place - 1], middle);
            limbs[place - 1] = simd.sub_f64s(limbs[place - 1], carry);
            limbs[place] = with_carry(simd, limbs[place], carry);
        }
        Self { simd, limbs }
    }
}

/// The multiple of the base without which a limb is nearest to `middle`.
#[inline(always)]
fn rounded<S: Simd>(simd: S, limb: S::f64s, middle: f64) -> S::f64s {
    let (above, rounding) =
        (simd.sub_f64s(limb, simd.splat_f64s(middle)), simd.splat_f64s(ROUNDING));
    simd.sub_f64s(simd.add_f64s(above, rounding), rounding)
}

/// Adds a multiple of the base that comes from the limb below.
#[inline(always)]
fn with_carry<S: Simd>(simd: S, limb: S::f64s, carry: S::f64s) -> S::f64s {
    simd.mul_add_f64s(carry, simd.splat_f64s(1.0 / BASE), limb)
}

/// The exact sum of products, within 2⁹⁹: a multiple of the base, and the rest. A column of a product stays within 13 · 2⁹⁵.
#[derive(Clone, Copy)]
struct Column<S: Simd> {
    simd: S,
    /// With [`ROUNDING`].
    raised: S::f64s,
    low: S::f64s,
}

impl<S: Simd> Column<S> {
    #[inline(always)]
    fn zero(simd: S) -> Self {
        // The compiler leaves out sums with this zero.
        Self { simd, raised: simd.splat_f64s(ROUNDING), low: simd.splat_f64s(-0.0) }
    }

    #[inline(always)]
    fn high(&self) -> S::f64s {
        self.simd.sub_f64s(self.raised, self.simd.splat_f64s(ROUNDING))
    }

    /// Multiplies once for the multiple of the base, and again for what the rounding left out.
    #[inline(always)]
    fn add_product(&mut self, one: S::f64s, other: S::f64s) {
        let Self { simd, raised, low } = *self;
        self.raised = simd.mul_add_f64s(one, other, raised);
        let rest = simd.mul_add_f64s(one, other, simd.sub_f64s(raised, self.raised));
        self.low = simd.add_f64s(low, rest);
    }
}

/// The columns of a product that its next row adds to.
struct Columns<S: Simd>([Column<S>; LIMBS]);

impl<S: Simd> Columns<S> {
    #[inline(always)]
    fn add(&mut self, factor: S::f64s, limbs: &[S::f64s; LIMBS]) {
        for (column, limb) in self.0.iter_mut().zip(limbs) {
            column.add_product(factor, *limb);
        }
    }

    /// Finds the number of primes with which the first column is a multiple of the base, and carries that column over. The
    /// other columns still [need](Self::add_primes) these primes.
    #[inline(always)]
    fn shift(&mut self) -> S::f64s {
        let first @ Column { simd, .. } = self.0[0];
        let mut primes = Column::zero(simd);
        primes.add_product(first.low, simd.splat_f64s(-(PRIME_INVERSE as f64)));
        let carry = simd.mul_add_f64s(primes.low, simd.splat_f64s(PRIME[0] as f64), first.low);
        for place in 1..LIMBS {
            self.0[place - 1] = self.0[place];
        }
        self.0[LIMBS - 1] = Column::zero(simd);
        self.0[0].low = with_carry(simd, with_carry(simd, self.0[0].low, first.high()), carry);
        primes.low
    }

    #[inline(always)]
    fn add_primes(&mut self, primes: S::f64s) {
        for (column, prime) in self.0.iter_mut().zip(&PRIME[1..]) {
            column.add_product(primes, column.simd.splat_f64s(*prime as f64));
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Uint, keccak256};
    use pulp::Scalar;

    use super::*;

    type Wide = Uint<384, 6>;

    /// Numbers with limbs at the borders of rounding, and numbers at those of reducing.
    fn borders() -> Vec<Fp> {
        let prime = Wide::from_le_bytes(Fp::char());
        let limbs = [0, 1, MASK / 2, MASK / 2 + 1, MASK];
        let of = |choices: &[u8]| {
            let lower = choices[1..LIMBS].iter().map(|it| limbs[usize::from(*it) % limbs.len()]);
            let top = u64::from(choices[0] % 2) * (PRIME[LIMBS - 1] - 1);
            lower.fold(Wide::from(top), |above, limb| above << BITS | Wide::from(limb))
        };
        let alike = (0..10).map(|choice| of(&[choice; LIMBS]));
        let mixed = (0..60).map(|seed| of(&keccak256([seed])[..]));
        let all = alike.chain(mixed).chain([Wide::ONE, prime >> 1]);
        all.map(|it| Fp::from_raw_unchecked(it.into_limbs())).flat_map(|it| [it, -it]).collect()
    }

    #[test]
    fn differences_and_products_at_the_borders_are_those_of_the_library() {
        let is = |found: Numbers<Scalar>, expected: Fp| {
            assert_eq!(blst_fp::from(found.reduced().lane(0)), expected.into());
        };
        let all: Vec<_> =
            borders().into_iter().map(|it| (Numbers::of(Scalar, |_| it), it)).collect();
        for (one, a) in &all {
            for (other, b) in &all {
                let (difference, far) =
                    (one.minus(other), one.minus(other).minus(other).minus(other));
                is(difference, a - b);
                is(far, a - b.mul3());
                is(one.balanced().times(other), a * b);
                is(far.balanced().times(&difference).times(other), (a - b.mul3()) * (a - b) * b);
            }
        }
    }
}
