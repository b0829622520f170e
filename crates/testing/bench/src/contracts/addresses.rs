//! The addresses of the deployed contracts.

use alloy_primitives::Address;

/// The addresses of the contracts that users call.
#[derive(Clone, Debug, Default)]
pub(super) struct Contracts {
    /// The token of the transfers.
    pub(super) token: Address,
    /// The two tokens of each pool, in ascending order.
    pub(super) pools: Vec<[Address; 2]>,
    pub(super) v2_router: Address,
    pub(super) v3_router: Address,
    pub(super) collection: Address,
    pub(super) entry_point: Address,
    pub(super) account_factory: Address,
}
