//! The addresses and code hashes of the contracts.

use alloy::primitives::b256;
use ande_devnet::CREATE2_FACTORY;

use super::contract::Contract;

pub(super) const CONTRACTS: &[Contract] = &[Contract {
    name: "CREATE2 deployer",
    address: CREATE2_FACTORY,
    code_hash: b256!("0x2fa86add0aed31f33a762c9d88e807c475bd51d0f52bd0955754b2608f7e4989"),
}];
