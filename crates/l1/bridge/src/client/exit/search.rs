//! The context of the search for an account's funds, and the search for assets and debts.

use alloy::{
    primitives::{Address, B256, U256, keccak256},
    sol_types::SolValue as _,
};
use ande_client::send::Call;
use ande_contracts::{AndeBridge, AndeTokenFactory};
use ande_l1::LimitedBridge;
use eyre::Result;

use super::{
    assets::Asset,
    item::{Item, Kind, Status},
    report::{Progress, Report},
    rollup::Rollup,
};
use crate::client::l1_bridge::L1Bridge;

/// The account that sends the exits. The exit contract accepts some exits only from their holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Payer {
    /// A dry run names no account.
    Unknown,
    Key(Address),
    /// A contract on L1, such as a Safe.
    Contract(Address),
}

impl Payer {
    pub(super) fn is(self, account: Address) -> bool {
        [Self::Key(account), Self::Contract(account)].contains(&self)
    }
}

pub(super) struct Search<'a> {
    pub(super) bridge: &'a L1Bridge,
    /// The address of `AndeExit`.
    pub(super) exit: Address,
    pub(super) rollup: &'a Rollup<'a>,
    pub(super) account: Address,
    pub(super) payer: Payer,
    pub(super) assets: &'a [Asset],
}

/// Returns the storage slot of an entry of the Solidity mapping at `slot`.
pub(super) fn mapping_slot(key: B256, slot: u64) -> B256 {
    keccak256((key, slot).abi_encode())
}

impl Search<'_> {
    /// Finds the amount that the daily limit has withheld from the account.
    pub(super) async fn debt(&self, asset: &Asset) -> Result<Option<Item>> {
        // Token bridges have the same `owed` and `collect` functions as the bridge.
        let to = self.account;
        let amount = self.bridge.read(asset.source, &LimitedBridge::owedCall { to }).await?;
        let status =
            Status::due(self.bridge, Call::new(asset.source, &LimitedBridge::collectCall { to }));
        Ok((!amount.is_zero()).then(|| Item {
            kind: Kind::Debt,
            asset: asset.clone(),
            to,
            amount,
            status,
        }))
    }
}

/// Returns ether, the factory's pairs and the pairs of the `extra` token bridges. A pair that cannot
/// be read becomes a problem of the report.
pub(super) async fn find_assets(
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
        match Asset::read_pair(l1, *source).await {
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
