//! Lists what the bridge holds: ether, and the token of each pair.

use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::SolValue as _,
};
use ande_client::amount::format_tokens;
use ande_contracts::{AndeBridge, AndeTokenBridge, AndeTokenFactory};
use eyre::Result;
use serde::Serialize;

use super::{
    super::{l1_bridge::L1Bridge, token::Unit, withdrawal_status::Message},
    report::{Progress, Report},
};

/// Ether or a token.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Asset {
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

    async fn of_pair(l1: &L1Bridge, source: Address) -> Result<Self> {
        let token = l1.read(source, &AndeTokenBridge::tokenCall {}).await?;
        let gate = l1.read(source, &AndeTokenBridge::tokenGateCall {}).await?;
        let unit = Unit::read(token, &l1.provider).await?;
        Ok(Self { token: Some(token), source, gate: Some(gate), unit: Some(unit) })
    }

    pub(super) fn name(&self) -> String {
        self.token.map_or("ether".to_owned(), |token| format!("token {token}"))
    }

    /// Formats an amount without rounding. Anyone can choose a symbol, so a token's address follows.
    pub(super) fn format(&self, amount: U256) -> String {
        match &self.unit {
            Some(unit) => format!("{} ({})", unit.format(amount), self.name()),
            None => format!("{} ether", format_tokens(amount)),
        }
    }
}

/// Returns ether, the factory's pairs and the pairs of the `extra` token bridges. A pair that cannot
/// be read becomes a problem of the report.
pub(super) async fn find(
    l1: &L1Bridge,
    extra: &[Address],
    skipped_tokens: &[Address],
    report: &mut Report,
) -> Vec<Asset> {
    let mut sources = extra.to_vec();
    let listed = add_factory_pairs(l1, &mut sources).await;
    report.add("the factory's token pairs", listed.map(|()| None));
    let (mut assets, mut progress) = (vec![Asset::ether(l1.address)], Progress::new());
    for (index, source) in sources.iter().enumerate() {
        progress.note(|| format!("token pair {index} of {}", sources.len()));
        match Asset::of_pair(l1, *source).await {
            Ok(asset) if asset.token.is_some_and(|token| skipped_tokens.contains(&token)) => {}
            Ok(asset) if assets.iter().any(|known| known.source == asset.source) => {}
            Ok(asset) => assets.push(asset),
            Err(error) => report.add(&format!("the token bridge {source}"), Err(error)),
        }
    }
    assets
}

async fn add_factory_pairs(l1: &L1Bridge, sources: &mut Vec<Address>) -> Result<()> {
    let factory = l1.ask(&AndeBridge::tokenFactoryCall {}).await?;
    // The bridge names the factory before it is deployed.
    if l1.client.code(factory).await?.is_empty() {
        return Ok(());
    }
    let count: u64 = l1.read(factory, &AndeTokenFactory::tokenCountCall {}).await?.saturating_to();
    let mut progress = Progress::new();
    for index in 0..count {
        progress.note(|| format!("token {index} of {count}"));
        let token = l1.read(factory, &AndeTokenFactory::tokensCall(U256::from(index))).await?;
        sources.push(l1.read(factory, &AndeTokenFactory::pairOfCall { token }).await?.tokenBridge);
    }
    Ok(())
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
    pub(super) fn of(message: &Message, assets: &'a [Asset]) -> Option<Self> {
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
            Transfer::of(&message, &assets).map(|it| (it.from, it.to, it.amount))
        };
        let transfer = Some((sender, recipient, U256::from(9)));
        assert_eq!([moved(source, gate), moved(gate, source)], [transfer; 2]);
        assert_eq!([moved(sender, source), moved(source, sender)], [None; 2]);
    }
}
