//! The deterministic deployer, which gives a contract the same address on every chain.

use alloy::primitives::{Address, address};

/// The deterministic deployer, which tools take for granted (EIP-7997).
pub const CREATE2_FACTORY: Address = address!("0x4e59b44847b379578588920cA78FbF26c0B4956C");
/// Runtime code of [`CREATE2_FACTORY`].
pub const CREATE2_FACTORY_CODE: &str = "0x7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe036016000816020823780358282\
                            34f58015156039578182fd5b8082525050506014600cf3";
