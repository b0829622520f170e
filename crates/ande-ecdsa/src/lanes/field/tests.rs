//! Every lane counts as ordinary numbers do, on each processor that this one can stand for.

use proptest::prelude::*;
use pulp::x86::V3;

use super::*;
use crate::lanes::{
    inversion::invert_all,
    simd::{Float, Ifma},
};

/// As SEC 2 has it, and not as the code derives it.
const P: U256 = uint!(0xfffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f_U256);

/// Limbs as they may be inside, often the largest, the smallest, or such that products are rounded at a tie.
fn inside() -> impl Strategy<Value = Limbs> {
    let limb = |most: u64| {
        prop_oneof![Just(0), Just(most), 0..=most, (0..=most).prop_map(|it| it >> 26 << 26)]
    };
    let low = || limb(LIMB as u64);
    (low(), low(), low(), low(), limb(TOP as u64 + (1 << 8)))
        .prop_map(|(a, b, c, d, top)| [a, b, c, d, top])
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

fn counts_modulo_p<S: Simd>(simd: Option<S>, lanes: &[(Limbs, Limbs)]) {
    let Some(simd) = simd else { return };
    let (one, other): (Vec<_>, Vec<_>) = lanes.iter().copied().unzip();
    let (one, other) = (element(simd, &one), element(simd, &other));
    let check = |found: Element<S>, expected: fn(U256, U256) -> U256| {
        let lanes = lanes.iter();
        let expected: Vec<U256> =
            lanes.map(|(one, other)| expected(value(*one), value(*other))).collect();
        assert_eq!(found.to_numbers().to_vec(), expected);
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
    check(one.minus::<3>(other), |one, other| {
        one.add_mod((P - other).mul_mod(U256::from(8), P), P)
    });
}

fn has_roots_and_inverses<S: Simd>(simd: Option<S>, limbs: Limbs) {
    let Some(simd) = simd else { return };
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
        counts_modulo_p(Ifma::try_new(), &lanes);
        counts_modulo_p(Float::try_new(), &lanes);
        counts_modulo_p(V3::try_new(), &lanes);
    }

    #[test]
    fn roots_and_inverses(limbs in inside()) {
        has_roots_and_inverses(Ifma::try_new(), limbs);
        has_roots_and_inverses(Float::try_new(), limbs);
        has_roots_and_inverses(V3::try_new(), limbs);
    }
}
