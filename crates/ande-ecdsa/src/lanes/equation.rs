//! The numbers of a signature.

use alloy_primitives::U256;
use k256::{Scalar, elliptic_curve::ops::Reduce};

use super::factors::scalar;
use crate::{HALF_ORDER, Signed};

/// A signature of numbers that are in order.
pub(super) struct Equation {
    /// The coordinate `x` of `R`.
    pub(super) x: U256,
    /// Whether its `y` is odd.
    pub(super) odd: bool,
    pub(super) r: Scalar,
    pub(super) s: Scalar,
    pub(super) z: Scalar,
}

impl Equation {
    pub(super) fn of(Signed { digest, signature }: &Signed) -> Option<Self> {
        let x = signature.r();
        // A digest that is zero modulo the order has no odd factor.
        let z = <Scalar as Reduce<k256::U256>>::reduce_bytes(&digest.0.into());
        if signature.s() > HALF_ORDER || z.is_zero().into() {
            return None;
        }
        Some(Self { x, odd: signature.v(), r: scalar(x)?, s: scalar(signature.s())?, z })
    }
}
