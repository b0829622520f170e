//! Describes the calls of a proposal in words, for those who vote on it.

use std::fmt;

use alloy::{
    primitives::{Address, Bytes},
    sol_types::SolCall,
};
use ande_contracts::{
    AndeAdmin,
    AndeAttesters::{Committee, setCommitteeCall},
    AndeBridge::setCoordinatorCall,
    AndeExit::refundCall,
    AndeTokenBridge, AndeTokenFactory,
};
use eyre::Result;
use serde::Serialize;

use super::{asset::Asset, contracts::BridgeContracts};
use crate::provider::unless_failed;

/// A call of a proposal, with its meaning.
#[derive(Debug, Serialize)]
pub struct DescribedCall {
    /// The called contract.
    pub target: Address,
    /// The calldata.
    pub data: Bytes,
    /// The call as an imperative phrase.
    pub description: String,
    /// Whether the description tells all that the call does. It is false for an upgrade to code that
    /// is not this release's.
    pub recognized: bool,
}

impl fmt::Display for DescribedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.recognized { "" } else { "!!! NOT RECOGNIZED: " };
        write!(f, "{mark}{}", self.description)
    }
}

/// Describes the calls of a proposal.
pub async fn describe(
    contracts: &BridgeContracts,
    calls: &[AndeAdmin::Call],
) -> Result<Vec<DescribedCall>> {
    let mut described = Vec::new();
    for call in calls {
        let (target, data) = (call.target, call.data.clone());
        let (description, recognized) = match contracts.as_upgrade(call) {
            Some((part, code)) => {
                let is_release = part.is_release_code(contracts.l1(), code).await?;
                let (name, verb) = (part.name(), if is_release { "is" } else { "is NOT" });
                let release = concat!("ANDE ", env!("CARGO_PKG_VERSION"));
                let text =
                    format!("upgrade {name} to the code at {code}, which {verb} that of {release}");
                (text, is_release)
            }
            None => match describe_known(contracts, call).await? {
                Some(text) => (text, true),
                None => (format!("call {target} with the calldata {data}"), false),
            },
        };
        described.push(DescribedCall { target, data, description, recognized });
    }
    Ok(described)
}

async fn describe_known(
    contracts: &BridgeContracts,
    call: &AndeAdmin::Call,
) -> Result<Option<String>> {
    if let Some(set) = decode::<setCommitteeCall>(call, Some(*contracts.attesters.address())) {
        return Ok(describe_committee(&set.members));
    }
    if let Some(set) = decode::<setCoordinatorCall>(call, Some(*contracts.bridge.address())) {
        return Ok(Some(format!("make the bridge trust the coordinator {}", set.next)));
    }
    let Some(refund) = decode::<refundCall>(call, contracts.exit) else { return Ok(None) };
    let asset = asset_held_by(contracts, refund.source).await?;
    Ok(asset.map(|asset| format!("refund {} to {}", asset.format(refund.amount), refund.to)))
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
