//! Parses addresses that receive funds or permissions.

use alloy::primitives::Address;
use ande_config::has_wrong_checksum;
use eyre::{Result, ensure};

/// Parses an address, and verifies its EIP-55 checksum if it has one.
pub fn parse_address(text: &str) -> Result<Address> {
    let address = text.parse()?;
    ensure!(
        !has_wrong_checksum(address, text),
        "the address checksum is wrong; check for a mistyped digit"
    );
    Ok(address)
}
