//! Right hints are confirmed and no others, on each processor that this one can stand for.

use alloy_primitives::{Signature, keccak256};
use k256::elliptic_curve::{ops::Reduce, point::DecompressPoint as _, sec1::ToEncodedPoint as _};
use proptest::prelude::*;
use pulp::x86::V3;

use super::*;
use crate::lanes::{
    factors::number,
    simd::{Float, Ifma},
};

const G: ProjectivePoint = ProjectivePoint::GENERATOR;

fn scalar(number: U256) -> Scalar {
    <Scalar as Reduce<k256::U256>>::reduce_bytes(&number.to_be_bytes::<32>().into())
}

fn some(seed: usize, purpose: &str) -> Scalar {
    scalar(keccak256(format!("{purpose} {seed}")).into())
}

fn coordinates(point: ProjectivePoint) -> [U256; 2] {
    let encoded = point.to_affine().to_encoded_point(false);
    [encoded.x(), encoded.y()].map(|bytes| U256::from_be_slice(bytes.unwrap()))
}

/// A signature that gives this key. Who may choose the digest needs no secret for that.
fn signed_by(key: ProjectivePoint, seed: usize) -> (Signed, Hint) {
    let (a, b) = (some(seed, "a"), some(seed, "b"));
    let [x, y] = coordinates(G * a + key * b);
    let s = scalar(x) * b.invert().unwrap();
    let digest = number(a * s).into();
    let (s, y) = if number(s) < number(-s) { (s, y) } else { (-s, P - y) };
    let [key_x, key_y] = coordinates(key);
    let hint = Hint(pulp::cast([key_x, key_y, y].map(|it| it.to_be_bytes::<32>())));
    (Signed { digest, signature: Signature::new(x, number(s), y.bit(0)) }, hint)
}

fn list(length: usize, senders: usize) -> Vec<(Signed, Hint)> {
    (0..length).map(|seed| signed_by(G * some(seed % senders, "key"), seed)).collect()
}

/// Changes one of the three numbers of a hint.
fn change(Hint(hint): &mut Hint, which: usize, change: impl Fn(U256) -> U256) {
    let bytes = &mut hint.as_chunks_mut::<32>().0[which];
    *bytes = change(U256::from_be_bytes(*bytes)).to_be_bytes();
}

#[track_caller]
fn expect(right: bool, list: &[(Signed, Hint)]) {
    let verdicts = [
        Ifma::try_new().map(|simd| are_right(simd, list)),
        Float::try_new().map(|simd| are_right(simd, list)),
        V3::try_new().map(|simd| are_right(simd, list)),
    ];
    assert!(!verdicts.contains(&Some(!right)), "{verdicts:?} of {}", list.len());
}

#[test]
fn right_hints_are_confirmed_however_many_and_whose_they_are() {
    for senders in [1, 5, 600] {
        let list = list(600, senders);
        for length in (1..20).chain([64, 100, 255, 600]) {
            expect(true, &list[..length]);
        }
    }
    expect(true, &[signed_by(G, 0)]);
}

#[test]
fn another_key_is_refused_at_every_place() {
    let right = list(41, 41);
    for place in 0..right.len() {
        let mut wrong = right.clone();
        wrong[place].1.0[..64].copy_from_slice(&right[(place + 1) % right.len()].1.0[..64]);
        expect(false, &wrong);
    }
}

#[test]
fn one_wrong_digest_is_found_with_digits_of_each_width() {
    for length in [40, 100, 200] {
        let mut list = list(length, length);
        list[length / 2].0.digest[31] ^= 1;
        expect(false, &list);
    }
}

/// All equations hold here, and a recovery would give another signer or none.
#[test]
fn what_only_the_rules_of_ethereum_forbid_is_refused() {
    let (signed, mut hint) = list(1, 1)[0];
    let (r, s, odd) = (signed.signature.r(), signed.signature.s(), signed.signature.v());
    expect(false, &[(Signed { signature: Signature::new(r, s, !odd), ..signed }, hint)]);

    change(&mut hint, 2, |y| P - y);
    let malleable = Signature::new(r, number(-scalar(s)), !odd);
    expect(false, &[(Signed { signature: malleable, ..signed }, hint)]);

    let small = AffinePoint::decompress(&Scalar::ONE.to_bytes(), 0.into()).unwrap();
    let (signed, mut hint) = signed_by(small.into(), 0);
    expect(true, &[(signed, hint)]);
    change(&mut hint, 0, |x| x + P);
    expect(false, &[(signed, hint)]);
}

#[test]
fn errors_that_cancel_each_other_are_refused() {
    let mut list = list(2, 2);
    for ((signed, _), error) in list.iter_mut().zip([Scalar::ONE, -Scalar::ONE]) {
        let digest = scalar(signed.digest.into()) + error * scalar(signed.signature.s());
        signed.digest = number(digest).into();
    }
    expect(false, &list);
}

#[test]
fn points_that_meet_give_no_verdict() {
    expect(false, &list(1, 1).repeat(40));
}

#[test]
fn a_point_of_another_curve_gets_into_no_bucket() {
    let Some(simd) = V3::try_new() else { return };
    let sum = Sum { simd, places: Places::for_terms(1), points: Vec::new(), keys: Vec::new() };
    let spread = |point| {
        sum.spread(
            &[(point, [Odd::of(Scalar::ONE)])],
            &mut BucketSums::new(simd, SHORT_BITS * sum.places.sizes()),
        )
    };
    let [x, y] = coordinates(G);
    assert_eq!([[x, y], [x, y + U256::ONE], [U256::ZERO; 2]].map(spread), [Some(()), None, None]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn any_other_bit_is_refused(place in 0..9_usize, which in 0..6_usize, bit in 0..256_usize) {
        let mut list = list(9, 4);
        let (Signed { digest, signature }, hint) = &mut list[place];
        let flip = |number: U256| number ^ U256::ONE << bit;
        match which {
            0..3 => change(hint, which, flip),
            3 => *digest = flip((*digest).into()).into(),
            4 => *signature = Signature::new(flip(signature.r()), signature.s(), signature.v()),
            _ => *signature = Signature::new(signature.r(), flip(signature.s()), signature.v()),
        }
        expect(false, &list);
    }
}
