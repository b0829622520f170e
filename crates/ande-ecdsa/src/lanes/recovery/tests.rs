//! Every backend recovers what libsecp256k1 and k256 recover, whatever a list holds.

use alloy_primitives::{Address, uint};
use k256::ecdsa::{RecoveryId, Signature, VerifyingKey};
use rand::{
    Rng as _, SeedableRng as _,
    rngs::StdRng,
    seq::{IndexedRandom as _, SliceRandom as _},
};

use super::*;
use crate::{
    lanes::{
        confirmation::are_right,
        test_support::{
            G, LAMBDA, N, P, coordinates, hint, on_each_backend, point_at, scalar, signed,
            with_factors, with_long_runs,
        },
    },
    recover_all,
};

/// The hint according to k256, which also rejects a high `s`.
fn hint_by_k256(Signed { digest, signature }: &Signed) -> Option<Hint> {
    let compact = Signature::from_slice(&signature.as_bytes()[..64]).ok()?;
    let parity = RecoveryId::new(signature.v(), false);
    let key = VerifyingKey::recover_from_prehash(digest.as_slice(), &compact, parity).ok()?;
    let [_, nonce_y] = coordinates(point_at(signature.r(), signature.v())?);
    Some(hint(coordinates(key.as_affine().into()), nonce_y))
}

/// Compares in shuffled lists of growing length. A backend may leave a signature to libsecp256k1, but not most of them.
/// Returns the number of valid signatures.
fn assert_matches_the_libraries(list: Vec<Signed>) -> usize {
    let mut cases: Vec<_> = list.iter().map(|signed| (*signed, hint_by_k256(signed))).collect();
    cases.shuffle(&mut StdRng::seed_from_u64(0));
    let valid = cases.iter().filter(|(_, hint)| hint.is_some()).count();
    let (mut rest, mut lists) = (&cases[..], Vec::new());
    for length in (1..=17).chain([63, 64, 65, 137]).cycle() {
        let Some(some) = rest.split_off(..length.min(rest.len())).filter(|it| !it.is_empty())
        else {
            break;
        };
        lists.push(some.iter().copied().unzip::<Signed, Option<Hint>, Vec<_>, Vec<_>>());
    }
    for (list, expected) in &lists {
        let signer = |hint: &Option<Hint>| Some(Address::from_raw_public_key(&(*hint)?.0[..64]));
        let signers: Vec<_> = expected.iter().map(signer).collect();
        assert_eq!(list.iter().map(Signed::recover).collect::<Vec<_>>(), signers, "{list:?}");
        assert_eq!(recover_all(list), signers, "{list:?}");
    }
    assert_eq!(ande_simd::mismatches(), 0);
    on_each_backend!(|simd| {
        let mut recovered = 0;
        for (list, expected) in &lists {
            for ((found, expected), signed) in hints(simd, list).iter().zip(expected).zip(list) {
                assert!(found.is_none() || found == expected, "{simd:?}: {signed:?}");
                recovered += usize::from(found.is_some());
            }
        }
        assert!(recovered > valid / 3, "{simd:?} recovered {recovered} of {valid}");
    });
    valid
}

fn around(centers: &[U256], reach: u64) -> Vec<U256> {
    let offsets = || (0..=2 * reach).map(|it| U256::from(it).wrapping_sub(U256::from(reach)));
    centers.iter().flat_map(|center| offsets().map(|it| center.wrapping_add(it))).collect()
}

fn any_scalar(rng: &mut StdRng) -> Scalar {
    scalar(U256::from_limbs(rng.random()))
}

/// Below `p - n`, `r + n` is a coordinate too.
#[test]
fn numbers_at_the_ends_of_their_ranges() {
    let mut list = Vec::new();
    for r in around(&[U256::ZERO, P - N, N, P], 3) {
        for s in around(&[U256::ZERO, N >> 1, N], 1) {
            for digest in around(&[U256::ZERO, N], 1) {
                list.extend([false, true].map(|odd| signed(digest, r, s, odd)));
            }
        }
    }
    assert!(assert_matches_the_libraries(list) > 100);
}

#[test]
fn numbers_with_long_runs_of_equal_bits() {
    let rng = &mut StdRng::seed_from_u64(1);
    let list = (0..2_000).map(|_| {
        let [digest, r, s] = [(); 3].map(|()| with_long_runs(rng));
        signed(digest, r, s, rng.random())
    });
    assert!(assert_matches_the_libraries(list.collect()) > 300);
}

/// Factors at the borders of the signed digits and of the GLV split, with their neighbours and opposites.
fn border_factors() -> Vec<Scalar> {
    let lambda = scalar(LAMBDA);
    // Entries of the short basis of the GLV lattice.
    let [a, b, c] = uint!([
        0x3086d221a7d46bcde86c90e49284eb15_U256,
        0xe4437ed6010e88286f547fa90abfe4c3_U256,
        0x114ca50f7a8e2f3f657c1108d9d44cfd8_U256,
    ]);
    let powers = [0, 5, 127, 128].map(|bit| U256::ONE << bit);
    let halves = [[U256::ZERO, a, b, c, (a + b) >> 1, (a + c) >> 1].as_slice(), &powers].concat();
    let mut factors = Vec::new();
    for one in &halves {
        factors.extend(halves.iter().map(|other| scalar(*one) + lambda * scalar(*other)));
    }
    factors.extend((0..256).step_by(8).map(|bit| scalar(U256::ONE << bit)));
    factors.extend([0x01, 0x7f, 0x80, 0xfe].map(|byte| scalar(U256::from_be_bytes([byte; 32]))));
    factors.extend([2, 3, 6].map(|parts| scalar(N / U256::from(parts))));
    factors.into_iter().flat_map(|it| [it, it + Scalar::ONE, -it, -it - Scalar::ONE]).collect()
}

/// The incomplete addition formulas fail where a sum meets one of its own points, or the opposite.
#[test]
fn factors_at_the_borders_of_digits_and_sums_that_meet_or_cancel() {
    let rng = &mut StdRng::seed_from_u64(2);
    let half = Scalar::from(2_u64).invert().unwrap();
    let nonces = [Scalar::ONE, Scalar::from(255_u64), half, scalar(LAMBDA), any_scalar(rng)];
    let nonces = nonces.map(|nonce| (nonce, coordinates(G * nonce)));
    let (factors, mut list) = (border_factors(), Vec::new());
    for of_r in &factors {
        let (nonce, point) = *nonces.choose(rng).unwrap();
        let same = nonce * of_r;
        // No key, a doubling in the last addition or in the one before, the key `G`, and a border of the factor of `G`.
        let of_g = [-same, same, same + same, Scalar::ONE - same, *factors.choose(rng).unwrap()];
        list.extend(of_g.map(|of_g| with_factors(point, of_g, *of_r)));
    }
    let valid = assert_matches_the_libraries(list);
    assert!((3 * factors.len()..=4 * factors.len()).contains(&valid), "{valid}");
}

/// The result would be right without, but not the time that it takes.
#[test]
fn ordinary_signatures_need_no_second_look() {
    let rng = &mut StdRng::seed_from_u64(3);
    let ordinary = (0..1000).map(|index| {
        let point = coordinates(G * any_scalar(rng));
        let valid = with_factors(point, any_scalar(rng), any_scalar(rng));
        // Nor do those beside one whose `r` stands for no point, as half of these do not.
        let r = if index % 7 == 0 { U256::from(index) } else { point[0] };
        signed(valid.digest.into(), r, valid.signature.s(), valid.signature.v())
    });
    let list: Vec<Signed> = ordinary.collect();
    let expected: Vec<_> = list.iter().map(hint_by_k256).collect();
    let hinted = list.iter().zip(&expected).filter_map(|(signed, hint)| Some((*signed, (*hint)?)));
    let hinted: Vec<_> = hinted.collect();
    on_each_backend!(|simd| assert!(
        hints(simd, &list) == expected && are_right(simd, &hinted),
        "{simd:?}"
    ));
}
