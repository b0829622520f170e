//! Every lane counts as ordinary numbers do, on every backend.

use proptest::prelude::*;
use rand::{Rng as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use super::*;
use crate::lanes::{
    inversion::invert_all,
    test_support::{P, on_each_backend, with_long_runs},
};

/// The largest limbs that an element may have.
const LARGEST: Limbs = {
    let low = LIMB as u64;
    [low, low, low, low, TOP as u64 + (1 << 8)]
};

/// Limbs as they may be inside, often the largest, the smallest, or such that products are rounded at a tie.
fn inside() -> impl Strategy<Value = Limbs> {
    let limb = |most: u64| {
        prop_oneof![Just(0), Just(most), 0..=most, (0..=most).prop_map(|it| it >> 26 << 26)]
    };
    let low = || limb(LIMB as u64);
    (low(), low(), low(), low(), limb(LARGEST[4])).prop_map(|(a, b, c, d, top)| [a, b, c, d, top])
}

fn value(limbs: Limbs) -> U256 {
    let limbs = limbs.into_iter().rev();
    limbs.fold(U256::ZERO, |number, limb| {
        number.mul_mod(U256::from(1_u64 << LIMB_BITS), P).add_mod(U256::from(limb), P)
    })
}

fn element<S: Simd>(simd: S, numbers: &[Limbs]) -> Element<S> {
    Element::from_lanes(simd, std::array::from_fn(|lane| numbers[lane]))
}

/// Compares every operation with big integers. Returns the limbs of all results.
fn counts_modulo_p<S: Simd>(simd: S, lanes: &[(Limbs, Limbs)]) -> Vec<Limbs> {
    let mut results = Vec::new();
    let (one, other): (Vec<_>, Vec<_>) = lanes.iter().copied().unzip();
    let (one, other) = (element(simd, &one), element(simd, &other));
    let mut check = |found: Element<S>, expected: fn(U256, U256) -> U256| {
        for limbs in (0..LANES).map(|lane| found.lane(lane)) {
            assert!(limbs.iter().zip(LARGEST).all(|(limb, most)| *limb <= most), "{limbs:x?}");
            results.push(limbs);
        }
        let lanes = lanes.iter();
        let expected: Vec<U256> =
            lanes.map(|(one, other)| expected(value(*one), value(*other))).collect();
        assert_eq!(found.to_numbers().to_vec(), expected, "{simd:?}");
        let zeros = expected.iter().rev().fold(0, |mask, n| mask << 1 | u8::from(n.is_zero()));
        assert_eq!(found.is_zero(), zeros);
        let odd = expected.iter().rev().fold(0, |mask, n| mask << 1 | u8::from(n.bit(0)));
        assert_eq!(found.is_odd(), odd);
    };
    check(one, |one, _| one);
    check(one + other, |one, other| one.add_mod(other, P));
    check(one - other, |one, other| one.add_mod(P - other, P));
    check(one + one.negated(), |_, _| U256::ZERO);
    check(one.negated(), |one, _| (P - one) % P);
    check(one * other, |one, other| one.mul_mod(other, P));
    check(one.square(), |one, _| one.mul_mod(one, P));
    check(one.times::<8>(), |one, _| one.mul_mod(U256::from(8), P));
    check(one.minus::<1>(other), |one, other| one.add_mod(P - other.add_mod(other, P), P));
    check(one.minus::<3>(other), |one, other| {
        one.add_mod((P - other).mul_mod(U256::from(8), P), P)
    });
    results
}

/// An element near the modulus or near 2²⁵⁶, or with limbs at which a carry, a fold or a rounding changes.
fn border(rng: &mut StdRng) -> Limbs {
    let near = rng.random_range(0..5_u64);
    let limb = |most: u64, rng: &mut StdRng| {
        let (near, any) = (rng.random_range(0..3), rng.random_range(0..most));
        let power = 1 << rng.random_range(1..TOP_BITS);
        // Products of multiples of 2²⁵ and 2²⁶ can lie halfway between multiples of 2⁵², where AVX2 rounds a tie.
        let ties = [any >> 26 << 26, any >> 26 << 25];
        let fold = most - FOLD as u64 + near;
        *[near, most - near, most / 2 + near, power - near, fold, ties[0], ties[1], any]
            .choose(rng)
            .unwrap()
    };
    match rng.random_range(0..8) {
        0 => limbs(P + U256::from(near) - U256::from(2)),
        1 => limbs(with_long_runs(rng)),
        2 => [near, 0, 0, 0, 1 << TOP_BITS],
        3 => LARGEST,
        _ => LARGEST.map(|most| limb(most, rng)),
    }
}

#[test]
fn border_elements_and_unreduced_results_count_modulo_p() {
    on_each_backend!(|simd| {
        let (rng, mut results) = (&mut StdRng::seed_from_u64(1), vec![LARGEST]);
        for _ in 0..4_000 {
            let mut operand =
                || if rng.random_ratio(1, 4) { *results.choose(rng).unwrap() } else { border(rng) };
            let lanes = [(); LANES].map(|()| (operand(), operand()));
            results = counts_modulo_p(simd, &lanes);
        }
    });
}

fn has_roots_and_inverses<S: Simd>(simd: S, limbs: Limbs) {
    let one = element(simd, &[limbs; LANES]);
    let mut inverse = [one];
    let product = invert_all(&mut inverse).map(|()| (one * inverse[0]).to_numbers());
    assert_eq!(product, (!value(limbs).is_zero()).then_some([U256::ONE; LANES]));
    let root = one.square().root();
    assert_eq!((root.square() - one.square()).is_zero(), __mmask8::MAX);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4096))]

    #[test]
    fn every_lane_counts_modulo_p(lanes in prop::collection::vec((inside(), inside()), LANES)) {
        on_each_backend!(|simd| counts_modulo_p(simd, &lanes));
    }

    #[test]
    fn roots_and_inverses(limbs in inside()) {
        on_each_backend!(|simd| has_roots_and_inverses(simd, limbs));
    }
}
