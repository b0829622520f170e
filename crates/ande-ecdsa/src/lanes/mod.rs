//! Eight signatures at once, one in each lane of a vector.
//!
//! The key of a signature `(r, s)` of `z` is `Q = -(z/r)·G + (s/r)·R` (SEC 1, 4.1.6), where `r` and
//! the parity stand for the point `R`. The first product is a sum of 32 points from a table, one for
//! each byte of the factor. The second factor is split into halves, since there is a number by which
//! points are multiplied at the price of one product of coordinates (Gallant, Lambert and Vanstone,
//! CRYPTO 2001).
//!
//! Additions use the formula for different points. Where it does not hold, `z` becomes zero and stays
//! so: such a key counts as not found.

mod curve;
mod factors;
mod field;
mod generator;
mod simd;
mod words;

use alloy_primitives::{Address, U256};
use ande_keccak::hash_all;
use core::arch::x86_64::__mmask8;
use k256::{
    Scalar,
    elliptic_curve::ops::{BatchInvert as _, Reduce},
};
use pulp::x86::V3;

use self::{
    curve::{Affine, Jacobian, Multiples, Sum},
    factors::{BYTES, Digits, HALF_DIGITS, bytes, halves, scalar},
    field::Element,
    generator::Generator,
    simd::{Float, Ifma, Simd},
};
use crate::{HALF_ORDER, Signed};

/// Signatures that are worked on at the same time.
const LANES: usize = 8;

/// A signature of numbers that are in order.
struct Equation {
    /// Where in the list it is.
    place: usize,
    /// The coordinate `x` of `R`.
    x: U256,
    /// Whether its `y` is odd.
    odd: bool,
    r: Scalar,
    s: Scalar,
    z: Scalar,
}

impl Equation {
    fn of(place: usize, Signed { digest, signature }: &Signed) -> Option<Self> {
        let x = signature.r();
        if signature.s() > HALF_ORDER {
            return None;
        }
        Some(Self {
            place,
            x,
            odd: signature.v(),
            r: scalar(x)?,
            s: scalar(signature.s())?,
            z: <Scalar as Reduce<k256::U256>>::reduce_bytes(&digest.0.into()),
        })
    }
}

/// Up to eight equations, side by side.
#[derive(Default)]
struct Eight {
    x: [U256; LANES],
    odd: __mmask8,
    /// Digits of the factor of `G`.
    generator: Digits<BYTES>,
    /// Digits of the halves of the factor of `R`.
    halves: [Digits<HALF_DIGITS>; 2],
}

impl Eight {
    /// Of equations with the inverses of their `r`.
    fn of(equations: &[Equation], inverses: &[Scalar]) -> Self {
        let mut eight = Self::default();
        for (lane, (equation, inverse)) in equations.iter().zip(inverses).enumerate() {
            eight.x[lane] = equation.x;
            eight.odd |= __mmask8::from(equation.odd) << lane;
            eight.generator.put(lane, bytes(-(equation.z * inverse)));
            for (digits, half) in eight.halves.iter_mut().zip(halves(equation.s * inverse)) {
                digits.put(lane, half);
            }
        }
        eight
    }
}

/// The accounts that signed, in order, as far as they were found here: none on other processors, and
/// none of a few signatures at the end that are better recovered one by one.
pub(crate) fn recover_all(signed: &[Signed]) -> Vec<Option<Address>> {
    if let Some(simd) = Ifma::try_new() {
        recover_with(simd, signed)
    } else if let Some(simd) = Float::try_new() {
        recover_with(simd, signed)
    } else if let Some(simd) = V3::try_new() {
        recover_with(simd, signed)
    } else {
        vec![None; signed.len()]
    }
}

fn recover_with<S: Simd>(simd: S, signed: &[Signed]) -> Vec<Option<Address>> {
    let mut found = vec![None; signed.len()];
    let rest = signed.len() % LANES;
    let count = if rest < S::FEWEST { signed.len() - rest } else { signed.len() };
    let equations = signed[..count].iter().enumerate();
    let equations: Vec<Equation> =
        equations.filter_map(|(place, signed)| Equation::of(place, signed)).collect();
    if equations.is_empty() {
        return found;
    }
    let keys = simd.vectorize(Keys { simd, equations: &equations, generator: generator::table() });
    let mut hashes = hash_all(keys.iter().flatten().map(|key| &key[..])).into_iter();
    for (Equation { place, .. }, key) in equations.iter().zip(&keys) {
        found[*place] = key.and_then(|_| hashes.next()).map(Address::from_word);
    }
    found
}

/// Finds the key of each equation: both coordinates, 32 bytes each.
struct Keys<'a, S> {
    simd: S,
    equations: &'a [Equation],
    generator: &'a Generator,
}

impl<S: Simd> pulp::NullaryFnOnce for Keys<'_, S> {
    type Output = Vec<Option<[u8; 64]>>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let inverses: Vec<Scalar> = self.equations.iter().map(|equation| equation.r).collect();
        let inverses = Scalar::batch_invert(&inverses[..]).into_option().unwrap_or_default();
        let mut keys = Vec::with_capacity(self.equations.len().div_ceil(LANES));
        for (equations, inverses) in self.equations.chunks(LANES).zip(inverses.chunks(LANES)) {
            keys.push(self.keys(&Eight::of(equations, inverses)));
        }
        curve::to_affine(self.simd, &keys).into_iter().flatten().collect()
    }
}

impl<S: Simd> Keys<'_, S> {
    #[inline(always)]
    fn keys(&self, eight: &Eight) -> Jacobian<S> {
        let (point, on_curve) = Affine::with_x(Element::of(self.simd, eight.x), eight.odd);
        let multiples = Multiples::of(point);
        let mut sum = Sum::empty(self.simd);
        for place in (0..HALF_DIGITS).rev() {
            sum.shift();
            for (half, digits) in eight.halves.iter().enumerate() {
                let digits = digits.at(place);
                sum.add(multiples.choose(half, digits), digits);
            }
        }
        let signed = multiples.scale_back(sum.total());

        let mut sum = Sum::empty(self.simd);
        for place in 0..BYTES {
            let digits = eight.generator.at(place);
            sum.add(self.generator.choose(self.simd, place, digits), digits);
        }
        (signed + sum.total()).only(on_curve)
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Signature, keccak256};
    use secp256k1::{Message, SECP256K1, SecretKey};

    use super::*;

    /// The result would be right without, but not the time that it takes.
    #[test]
    fn ordinary_signatures_need_no_second_look() {
        let list: Vec<Signed> = (0..1000_u32)
            .map(|number| {
                let digest = keccak256(number.to_be_bytes());
                let secret = SecretKey::from_slice(digest.as_slice()).unwrap();
                let message = Message::from_digest(digest.0);
                let signature = SECP256K1.sign_ecdsa_recoverable(&message, &secret);
                let (parity, bytes) = signature.serialize_compact();
                let signature = Signature::from_bytes_and_parity(&bytes, i32::from(parity) == 1);
                Signed { digest, signature }
            })
            .collect();
        let signers: Vec<Option<Address>> = list.iter().map(Signed::recover).collect();
        if let Some(simd) = Ifma::try_new() {
            assert_eq!(recover_with(simd, &list), signers);
        }
        if let Some(simd) = V3::try_new() {
            assert_eq!(recover_with(simd, &list), signers);
        }
        if let Some(simd) = Float::try_new() {
            assert_eq!(recover_with(simd, &list), signers);
        }
    }
}
