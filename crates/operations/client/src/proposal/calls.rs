//! Describes the calls of a proposal in words, for those who vote on it.

use std::fmt;

use alloy::{
    primitives::{Address, Bytes},
    sol_types::SolCall,
};
use ande_contracts::{
    AndeAdmin,
    AndeAttesters::{Committee, setCommitteeCall},
    AndeExit::refundCall,
    AndeTokenBridge, AndeTokenFactory,
};
use eyre::Result;
use serde::Serialize;

use super::{
    asset::Asset,
    contracts::{Administered, BridgeContracts},
};
use crate::{provider::unless_failed, text::plain};

/// A call of a proposal, with its meaning.
#[derive(Debug, Serialize)]
pub struct DescribedCall {
    /// The called contract.
    pub target: Address,
    /// The calldata.
    pub data: Bytes,
    /// The call as an imperative phrase.
    pub description: String,
    /// Whether the description tells all that the call does. It is false for a call that
    /// installs other code than this release's.
    pub recognized: bool,
}

impl fmt::Display for DescribedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.recognized { "" } else { "!!! NOT RECOGNIZED: " };
        write!(f, "{mark}{}", self.description)
    }
}

/// Describes the calls of a proposal. It never fails, because the proposer chooses the contracts that
/// it reads, and must not be able to prevent a veto.
pub async fn describe(contracts: &Administered, calls: &[AndeAdmin::Call]) -> Vec<DescribedCall> {
    let mut described = Vec::new();
    for call in calls {
        let (target, data) = (call.target, call.data.clone());
        let raw = format!("call {target} with the calldata {data}");
        let (description, recognized) = match describe_known(contracts, call).await {
            Ok(known) => known.unwrap_or((raw, false)),
            Err(error) => {
                let reason = plain(&format!("{error:#}"));
                (format!("{raw}, which could not be checked: {reason}"), false)
            }
        };
        described.push(DescribedCall { target, data, description, recognized });
    }
    described
}

/// Returns the description of a known kind of call, and whether it tells all that the call does.
async fn describe_known(
    contracts: &Administered,
    call: &AndeAdmin::Call,
) -> Result<Option<(String, bool)>> {
    if let Some((part, code)) = contracts.as_upgrade(call) {
        let is_release = part.is_release_code(contracts.l1(), code).await?;
        let (name, verb) = (part.name(), if is_release { "is" } else { "is NOT" });
        let release = concat!("ANDE ", env!("CARGO_PKG_VERSION"));
        let text = format!("upgrade {name} to the code at {code}, which {verb} that of {release}");
        return Ok(Some((text, is_release)));
    }
    let Some(contracts) = &contracts.bridge else { return Ok(None) };
    if let Some(set) = decode::<setCommitteeCall>(call, Some(*contracts.attesters.address())) {
        return Ok(describe_committee(&set.members).map(|text| (text, true)));
    }
    let Some(refund) = decode::<refundCall>(call, contracts.exit) else { return Ok(None) };
    let asset = asset_held_by(contracts, refund.source).await?;
    Ok(asset.map(|it| (format!("refund {} to {}", it.format(refund.amount), refund.to), true)))
}

/// Accepts only the canonical encoding, so that the contract reads what the description says.
fn decode<C: SolCall>(call: &AndeAdmin::Call, target: Option<Address>) -> Option<C> {
    let decoded = C::abi_decode_validate(&call.data).ok()?;
    (Some(call.target) == target && call.data == decoded.abi_encode()).then_some(decoded)
}

fn describe_committee(committee: &Committee) -> Option<String> {
    let Committee { keys, endpoints, threshold } = committee;
    // The quotes keep an endpoint from passing for more of the description.
    let members = keys.iter().zip(endpoints).map(|(key, url)| format!("{key} at {url:?}"));
    let (size, members) = (keys.len(), members.collect::<Vec<_>>().join(", "));
    (size == endpoints.len()).then(|| {
        format!("replace the attesters with a committee of {threshold} of {size}: {members}")
    })
}

/// Returns the asset of the bridge or of one of its factory's pairs, or `None` for another contract.
async fn asset_held_by(contracts: &BridgeContracts, source: Address) -> Result<Option<Asset>> {
    let l1 = contracts.l1();
    if source == *contracts.bridge.address() {
        return Ok(Some(Asset::read(l1, None).await?));
    }
    let token = unless_failed(AndeTokenBridge::new(source, l1).token().call().await)?;
    let Some((factory, token)) = contracts.token_factory.zip(token) else { return Ok(None) };
    if AndeTokenFactory::new(factory, l1).pairOf(token).call().await?.tokenBridge != source {
        return Ok(None);
    }
    Ok(Some(Asset::read(l1, Some(token)).await?))
}
