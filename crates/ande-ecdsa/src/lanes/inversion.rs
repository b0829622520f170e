//! Inverses of many numbers at the price of one, and three products for each (Montgomery, 1987).

use alloy_primitives::U256;
use k256::Scalar;
use secp256k1::constants::CURVE_ORDER;

use super::{
    factors::{number, scalar},
    field::{Element, P},
    simd::Simd,
};

/// Modulo the order. None when one is zero. The library would keep them secret, which takes hundreds of products.
pub(crate) fn inverses(scalars: impl Iterator<Item = Scalar>) -> Option<Vec<Scalar>> {
    let (mut all, mut product): (Vec<_>, _) = (scalars.collect(), Scalar::ONE);
    let mut products = Vec::with_capacity(all.len());
    for scalar in &all {
        products.push(product);
        product *= scalar;
    }
    let mut inverse = scalar(number(product).inv_mod(U256::from_be_bytes(CURVE_ORDER))?)?;
    for (scalar, before) in all.iter_mut().zip(products).rev() {
        (*scalar, inverse) = (inverse * before, inverse * *scalar);
    }
    Some(all)
}

/// Replaces all numbers by their inverses. None when one of them, in any lane, is zero.
#[inline(always)]
pub(crate) fn invert_all<S: Simd>(numbers: &mut [Element<S>]) -> Option<()> {
    let (first, rest) = numbers.split_first_mut()?;
    let (mut product, mut products) = (*first, Vec::with_capacity(rest.len()));
    for number in &*rest {
        products.push(product);
        product = product * *number;
    }
    let mut inverse = inverse(product)?;
    for (number, before) in rest.iter_mut().zip(&products).rev() {
        (*number, inverse) = (inverse * *before, inverse * *number);
    }
    *first = inverse;
    Some(())
}

/// The same over the lanes: each is the product of the other seven by that of all.
#[inline(always)]
fn inverse<S: Simd>(numbers: Element<S>) -> Option<Element<S>> {
    let mut others = numbers.exchanged(1);
    let mut all = numbers * others;
    for distance in [2, 4] {
        let theirs = all.exchanged(distance);
        (others, all) = (others * theirs, all * theirs);
    }
    Some(others * Element::splat(numbers.simd(), all.to_numbers()[0].inv_mod(P)?))
}

#[cfg(test)]
mod tests {
    use alloy_primitives::U256;
    use proptest::prelude::*;

    use super::*;
    use crate::lanes::{LANES, test_support::on_each_backend};

    fn inverts<S: Simd>(simd: S, numbers: &[[U256; LANES]]) {
        let mut found: Vec<_> = numbers.iter().map(|lanes| Element::of(simd, *lanes)).collect();
        let found: Option<Vec<U256>> =
            invert_all(&mut found).map(|()| found.iter().flat_map(|it| it.to_numbers()).collect());
        assert_eq!(found, numbers.iter().flatten().map(|number| number.inv_mod(P)).collect());
    }

    proptest! {
        #[test]
        fn each_number_gets_its_inverse_unless_one_is_zero(
            limbs in prop::collection::vec(any::<[[u64; 4]; LANES]>(), 1..5),
            zero in 0..8 * LANES,
        ) {
            let mut numbers: Vec<_> = limbs.iter().map(|it| it.map(U256::from_limbs)).collect();
            if let Some(lanes) = numbers.get_mut(zero / LANES) {
                lanes[zero % LANES] = U256::ZERO;
            }
            on_each_backend!(|simd| inverts(simd, &numbers));
        }
    }
}
