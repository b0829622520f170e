//! Right hints are confirmed and no others, on every backend.

use alloy_primitives::{Signature, keccak256};
use proptest::prelude::*;
use pulp::x86::V3;

use super::*;
use crate::lanes::{
    factors::number,
    test_support::{
        G, LAMBDA, N, coordinates, hint, on_each_backend, point_at, scalar, signed, with_factors,
    },
};

fn some(seed: usize, purpose: &str) -> Scalar {
    scalar(keccak256(format!("{purpose} {seed}")).into())
}

/// A signature that gives this key. Who may choose the digest needs no secret for that.
fn signed_by(key: ProjectivePoint, seed: usize) -> (Signed, Hint) {
    let (a, b) = (some(seed, "a"), some(seed, "b"));
    let [x, y] = coordinates(G * a + key * b);
    let s = scalar(x) * b.invert().unwrap();
    let digest = number(a * s);
    let (s, y) = if number(s) < number(-s) { (s, y) } else { (-s, P - y) };
    (signed(digest, x, number(s), y.bit(0)), hint(coordinates(key), y))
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
    on_each_backend!(|simd| assert_eq!(are_right(simd, list), right, "{simd:?}, {}", list.len()));
}

#[test]
fn right_hints_are_confirmed_however_many_and_whose_they_are() {
    for senders in [1, 5, 600] {
        let list = list(600, senders);
        // The width of the digits changes at 256 and 512 terms.
        for length in (1..20).chain([64, 84, 85, 169, 170, 251, 252, 507, 508, 600]) {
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

/// The first point whose `x` is above a number.
fn point_above(x: U256) -> ProjectivePoint {
    (1..).find_map(|step| point_at(x + U256::from(step), false)).unwrap()
}

/// A hint that satisfies the equation with this point as `R`, whatever `r` is.
fn with_point(point: ProjectivePoint, r: U256) -> (Signed, Hint) {
    let (digest, s) = (some(0, "digest"), number(some(0, "s")) >> 2);
    let key = (point * scalar(s) - G * digest) * scalar(r).invert().unwrap();
    let [_, y] = coordinates(point);
    (signed(number(digest), r, s, y.bit(0)), hint(coordinates(key), y))
}

/// Entries that must not pass. In many the equation holds, and a recovery would give another signer or none.
fn wrong_entries() -> Vec<(&'static str, Vec<(Signed, Hint)>)> {
    let (key, zero) = (G * some(0, "victim"), U256::ZERO);
    let ([x, y], first, second) = (coordinates(key), signed_by(key, 1_000), signed_by(key, 1_001));
    let Signed { digest, signature } = first.0;
    let (digest, r, s, odd) = (digest.into(), signature.r(), signature.s(), signature.v());
    let changed = |(signed, mut hint): (Signed, Hint), which, how: &dyn Fn(U256) -> U256| {
        change(&mut hint, which, how);
        (signed, hint)
    };
    let with_key = |entry, [x, y]: [U256; 2]| changed(changed(entry, 0, &|_| x), 1, &|_| y);
    let opposite_r = changed(first, 2, &|y| P - y);
    // Both add `error·G` to the difference that must be zero.
    let digest_off_by = |(signed, hint): (Signed, Hint), error: Scalar| {
        let digest = scalar(signed.digest.into()) - error * scalar(signed.signature.s());
        (Signed { digest: number(digest).into(), ..signed }, hint)
    };
    let key_off_by = |entry: (Signed, Hint), error: Scalar| {
        let [r, s] = [entry.0.signature.r(), entry.0.signature.s()].map(scalar);
        with_key(entry, coordinates(key - G * (error * s * r.invert().unwrap())))
    };
    let (one, generator, large) = (Scalar::ONE, coordinates(G), point_above(N));
    let [large_x, _] = coordinates(large);
    let small_key = signed_by(point_above(zero), 1_002);
    let nonce = G * some(0, "nonce");
    expect(true, &[first, second, small_key, with_point(nonce, coordinates(nonce)[0])]);
    vec![
        ("one bit of the key", vec![changed(first, 0, &|x| x ^ U256::ONE)]),
        ("the opposite key", vec![with_key(first, [x, P - y])]),
        ("the key times lambda", vec![with_key(first, coordinates(key * scalar(LAMBDA)))]),
        ("the key G", vec![with_key(first, generator)]),
        ("the key R", vec![with_key(first, coordinates(point_at(r, odd).unwrap()))]),
        ("the key (0, 0)", vec![with_key(first, [zero, zero])]),
        ("a key of order 2 on another curve", vec![with_key(first, [x, zero])]),
        ("a key of order 3 on another curve", vec![with_key(first, [zero, y])]),
        ("the key (p, p)", vec![with_key(first, [P, P])]),
        ("a key written with x + p", vec![changed(small_key, 0, &|x| x + P)]),
        ("the opposite R", vec![opposite_r]),
        ("R off the curve", vec![changed(first, 2, &|y| y ^ U256::from(2))]),
        ("the other parity", vec![(signed(digest, r, s, !odd), first.1)]),
        ("a high s", vec![(signed(digest, r, N - s, !odd), opposite_r.1)]),
        ("s = 0", vec![(signed(digest, r, zero, odd), first.1)]),
        ("r = 0", vec![(signed(digest, zero, s, odd), first.1)]),
        ("R with x = r + n", vec![with_point(large, large_x - N)]),
        ("r above n", vec![with_point(large, large_x)]),
        (
            "the key at infinity",
            vec![(with_factors(generator, -one, one), hint([zero; 2], generator[1]))],
        ),
        (
            "digests with errors that cancel",
            vec![digest_off_by(first, one), digest_off_by(second, -one)],
        ),
        ("keys with errors that cancel", vec![key_off_by(first, one), key_off_by(second, -one)]),
        ("one signature with opposite keys", vec![first, with_key(first, [x, P - y])]),
    ]
}

#[test]
fn every_kind_of_wrong_hint_is_rejected_with_digits_of_each_width() {
    let right = list(180, 180);
    for (index, (name, entries)) in wrong_entries().into_iter().enumerate() {
        for length in [0, 32, 90, 180] {
            let mut list = right[..length].to_vec();
            let at = 7 * index % (length + 1);
            list.splice(at..at, entries.iter().copied());
            on_each_backend!(|simd| assert!(!are_right(simd, &list), "{name}, {length}, {simd:?}"));
        }
    }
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
