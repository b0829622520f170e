//! Reads tokens and their pairs. Anyone can create a pair, so a token's responses are untrusted.

use alloy::{
    primitives::{Address, Bytes, U256},
    providers::{DynProvider, Provider as _},
    sol_types::SolValue as _,
};
use ande_client::{amount::format_units, provider::unless_failed};
use ande_contracts::{
    AndeTokenFactory::AndeTokenFactoryInstance, AndeTokenGate::AndeTokenGateInstance,
};
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::connection::BridgeClient;

/// Maximum number of characters shown of a name or symbol.
const MAX_TEXT: usize = 64;

/// Binds any ERC-20 token. The rollup's token contract has all of the standard's functions.
pub(super) fn erc20(token: Address, chain: &DynProvider) -> AndeTokenGateInstance<&DynProvider> {
    AndeTokenGateInstance::new(token, chain)
}

/// How a token describes itself. The texts are safe to print.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Unit {
    pub(super) name: String,
    /// Empty if the token reports no symbol.
    pub symbol: String,
    /// `None` if the token does not report them.
    pub(super) decimals: Option<u8>,
}

impl Unit {
    pub(super) async fn read(token: Address, chain: &DynProvider) -> Result<Self> {
        let token = erc20(token, chain);
        let text = |response: Option<Bytes>| response.map(|it| text_of(&it)).unwrap_or_default();
        Ok(Self {
            name: text(unless_failed(token.name().call_raw().await)?),
            symbol: text(unless_failed(token.symbol().call_raw().await)?),
            decimals: unless_failed(token.decimals().call().await)?,
        })
    }

    /// Formats an amount. The symbol is quoted, so that a token cannot pass for ether.
    pub fn format(&self, amount: U256) -> String {
        match self.decimals {
            Some(decimals) => format!("{} {:?}", format_units(amount, decimals), self.symbol),
            None => format!("{amount} smallest units"),
        }
    }
}

/// Decodes a name or symbol, which some old tokens return as `bytes32`. Replaces control characters
/// and invisible ones, such as those that reverse the text's direction.
fn text_of(response: &[u8]) -> String {
    let bytes = match response.len() {
        32 => response.iter().copied().take_while(|byte| *byte != 0).collect(),
        _ => Bytes::abi_decode(response).unwrap_or_default(),
    };
    let is_visible = |c: char| c.is_ascii_graphic() || c.escape_debug().len() == 1;
    let text = String::from_utf8_lossy(&bytes);
    text.chars().take(MAX_TEXT).map(|c| if is_visible(c) { c } else { '\u{fffd}' }).collect()
}

/// A token and the two contracts that bridge it.
#[derive(Clone, Debug, Serialize)]
pub struct Pair {
    /// The token on L1.
    pub token: Address,
    /// The contract that locks the token on L1.
    pub token_bridge: Address,
    /// The token on the rollup.
    pub token_gate: Address,
    /// Whether `token_gate` exists yet.
    pub is_deployed: bool,
    /// The token's name, symbol and decimals.
    #[serde(flatten)]
    pub unit: Unit,
}

/// The bridge's token factory.
pub(super) struct Factory<'a> {
    pub(super) contract: AndeTokenFactoryInstance<&'a DynProvider>,
    rollup: &'a DynProvider,
}

impl BridgeClient {
    /// Finds the token factory and checks that it belongs to this bridge.
    pub(super) async fn factory(&self) -> Result<Factory<'_>> {
        let (l1, bridge) = (self.bridge.provider(), *self.bridge.address());
        ensure!(
            self.capabilities.has_token_factory(),
            "this bridge has no token factory; call the contracts of the token's pair with `cast`"
        );
        let address = self.bridge.tokenFactory().call().await?;
        ensure!(
            !l1.get_code_at(address).await?.is_empty(),
            "the bridge's token factory {address} is not deployed; ask the chain's owner"
        );
        let contract = AndeTokenFactoryInstance::new(address, l1);
        ensure!(
            unless_failed(contract.bridge().call().await)? == Some(bridge),
            "the token factory {address} does not belong to the bridge {bridge}, so tokens sent \
             through it would be lost; ask the chain's owner"
        );
        Ok(Factory { contract, rollup: self.gate.provider() })
    }
}

impl Factory<'_> {
    /// Returns the number of pairs.
    pub(super) async fn count(&self) -> Result<u64> {
        Ok(self.contract.tokenCount().call().await?.saturating_to())
    }

    /// Returns a pair by its index in the order of creation.
    pub(super) async fn pair_at(&self, index: u64) -> Result<Pair> {
        self.existing_pair(self.contract.tokens(U256::from(index)).call().await?).await
    }

    /// Returns the pair of an L1 token, if it has one.
    pub(super) async fn pair(&self, token: Address) -> Result<Option<Pair>> {
        let pair = self.contract.pairOf(token).call().await?;
        let (token_bridge, token_gate) = (pair.tokenBridge, pair.tokenGate);
        if token_bridge.is_zero() {
            return Ok(None);
        }
        let is_deployed = !self.rollup.get_code_at(token_gate).await?.is_empty();
        // Unlike the L1 token, the rollup contract cannot change its decimals.
        let unit = match is_deployed {
            true => Unit::read(token_gate, self.rollup).await?,
            false => Unit::read(token, self.contract.provider()).await?,
        };
        Ok(Some(Pair { token, token_bridge, token_gate, is_deployed, unit }))
    }

    /// Like [`Self::pair`], but a token without a pair is an error.
    pub(super) async fn existing_pair(&self, token: Address) -> Result<Pair> {
        self.pair(token).await?.wrap_err_with(|| {
            format!(
                "{token} has no pair: check that it is the token's address on L1, and run `ande \
                 bridge add-token {token}`"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;

    use super::*;
    use crate::client::test_support::Responses;

    #[test]
    fn token_texts_are_decoded_without_control_or_invisible_characters() {
        assert_eq!(text_of(&"Tether's USD₮".abi_encode()), "Tether's USD₮");
        assert_eq!(text_of(B256::right_padding_from(b"MKR").as_slice()), "MKR");
        let hostile = "a\u{1b}[2J\n\u{9b}\u{7f}\u{202e}\u{200b}b";
        assert_eq!(text_of(&hostile.abi_encode()).replace('\u{fffd}', "?"), "a?[2J?????b");
        assert_eq!(text_of(&"x".repeat(1000).abi_encode()).len(), MAX_TEXT);
        assert_eq!(text_of(&[0xff; 64]), "");
    }

    #[tokio::test]
    async fn a_missing_or_foreign_factory_is_rejected() {
        let (l1, other) = (Responses::default(), Address::repeat_byte(1));
        let error = async |l1: &Responses| {
            l1.client(&Responses::default()).factory().await.err().unwrap().to_string()
        };
        let client = l1.client_without_capabilities(&Responses::default());
        assert!(client.factory().await.err().unwrap().to_string().contains("no token factory"));
        assert!(error(l1.returns(other).json("0x")).await.contains("not deployed"));
        assert!(error(l1.returns(other).json("0x00").returns(other)).await.contains("not belong"));
    }
}
