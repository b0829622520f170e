//! Ether or an L1 token, and its amounts as people write them.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
};
use ande_contracts::AndeToken;
use eyre::{Result, ensure};

use crate::{
    amount::{format_units, parse_units},
    provider::unless_failed,
};

const ETHER_DECIMALS: u8 = 18;

/// An asset that the bridge holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asset {
    /// `None` for ether.
    token: Option<Address>,
    decimals: u8,
}

impl Asset {
    /// Reads the decimals of `token`. Without a token, the asset is ether.
    pub(crate) async fn read(l1: &DynProvider, token: Option<Address>) -> Result<Self> {
        let Some(address) = token else { return Ok(Self { token, decimals: ETHER_DECIMALS }) };
        ensure!(!l1.get_code_at(address).await?.is_empty(), "there is no token at {address} on L1");
        let decimals = unless_failed(AndeToken::new(address, l1).decimals().call().await)?;
        // The failure may be the endpoint's. Counting in the smallest unit never pays too much.
        Ok(Self { token, decimals: decimals.unwrap_or(0) })
    }

    /// Parses a positive amount of whole tokens into the smallest unit.
    pub(crate) fn parse(self, text: &str) -> Result<U256> {
        parse_units(text, self.decimals)
    }

    /// Formats an amount. A token is named by its address, because it chooses its own symbol.
    pub(crate) fn format(self, amount: U256) -> String {
        let whole = format_units(amount, self.decimals);
        match self.token {
            Some(token) if self.decimals == 0 => {
                format!("{whole} of the smallest unit of the token {token}")
            }
            Some(token) => format!("{whole} of the token {token}"),
            None => format!("{whole} ether"),
        }
    }
}
