//! Lists what the bridge holds: ether, and the token of each pair.

use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::SolValue as _,
};
use ande_client::amount::format_tokens;
use ande_contracts::AndeTokenBridge;
use eyre::Result;
use serde::Serialize;

use crate::client::{l1_bridge::L1Bridge, token::Unit, withdrawal_status::Message};

/// Ether or a token.
#[derive(Clone, Debug, Serialize)]
pub struct Asset {
    /// The L1 token; `None` for ether.
    pub(super) token: Option<Address>,
    /// The L1 contract that holds the funds.
    pub(super) source: Address,
    /// The token's contract on the rollup; `None` for ether.
    #[serde(skip)]
    pub(super) gate: Option<Address>,
    unit: Option<Unit>,
}

impl Asset {
    pub(super) const fn ether(bridge: Address) -> Self {
        Self { token: None, source: bridge, gate: None, unit: None }
    }

    pub(super) async fn read_pair(l1: &L1Bridge, source: Address) -> Result<Self> {
        let token = l1.read(source, &AndeTokenBridge::tokenCall {}).await?;
        let gate = l1.read(source, &AndeTokenBridge::tokenGateCall {}).await?;
        let unit = Unit::read(token, &l1.provider).await?;
        Ok(Self { token: Some(token), source, gate: Some(gate), unit: Some(unit) })
    }

    pub(super) fn name(&self) -> String {
        self.token.map_or("ether".to_owned(), |token| format!("token {token}"))
    }

    /// Formats an amount without rounding. Anyone can choose a symbol, so a token's address follows.
    pub fn format(&self, amount: U256) -> String {
        match &self.unit {
            Some(unit) => format!("{} ({})", unit.format(amount), self.name()),
            None => format!("{} ether", format_tokens(amount)),
        }
    }
}

/// The funds that a message moves.
pub(super) struct Transfer<'a> {
    pub(super) asset: &'a Asset,
    pub(super) from: Address,
    pub(super) to: Address,
    pub(super) amount: U256,
}

impl<'a> Transfer<'a> {
    /// Decodes a message of either direction. Returns `None` if it moves none of the `assets`.
    pub(super) fn decode(message: &Message, assets: &'a [Asset]) -> Option<Self> {
        let Message { from, to, amount, .. } = *message;
        if !amount.is_zero() {
            let asset = assets.iter().find(|asset| asset.token.is_none())?;
            return Some(Self { asset, from, to, amount });
        }
        let asset = assets.iter().find(|asset| {
            [(from, Some(to)), (to, Some(from))].contains(&(asset.source, asset.gate))
        })?;
        let (from, to, amount) =
            <(Bytes, Bytes, U256)>::abi_decode_params(&message.payload).ok()?;
        // The sender is an ERC-7930 address, which ends with the account.
        let from = Address::from(*from.last_chunk::<20>()?);
        Some(Self { asset, from, to: Address::try_from(&to[..]).ok()?, amount })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_message_between_the_contracts_of_a_pair_moves_its_token() {
        let [source, gate, sender, recipient] = [1, 2, 3, 4].map(Address::repeat_byte);
        let assets = [Asset { token: Some(gate), gate: Some(gate), ..Asset::ether(source) }];
        let erc_7930 = Bytes::from([&[0, 1, 0, 0, 1, 1, 20], sender.as_slice()].concat());
        let payload: Bytes =
            (erc_7930, Bytes::from(recipient.to_vec()), U256::from(9)).abi_encode_params().into();
        let moved = |from, to| {
            let message = Message { from, to, payload: payload.clone(), ..Message::default() };
            Transfer::decode(&message, &assets).map(|it| (it.from, it.to, it.amount))
        };
        let transfer = Some((sender, recipient, U256::from(9)));
        assert_eq!([moved(source, gate), moved(gate, source)], [transfer; 2]);
        assert_eq!([moved(sender, source), moved(source, sender)], [None; 2]);
    }
}
