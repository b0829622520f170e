//! Addresses that people type, and that get money or rights.

use alloy::primitives::Address;
use ande_node::config::has_wrong_checksum;
use eyre::{Result, ensure};

/// An address with the right checksum, or with none.
pub(crate) fn parse_address(text: &str) -> Result<Address> {
    let address = text.parse()?;
    ensure!(!has_wrong_checksum(address, text), "its checksum is wrong; is a digit mistyped?");
    Ok(address)
}
