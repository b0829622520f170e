//! The code behind a chain's proxies.

use alloy::{
    primitives::{Address, B256},
    providers::{DynProvider, Provider as _},
    signers::local::PrivateKeySigner,
};
use ande_client::{
    proposal::{Code, Part},
    provider::unless_failed,
};
use ande_contracts::{ADMIN_SLOT, AndeConsensus, IMPLEMENTATION_SLOT};
use eyre::Result;

use crate::{contracts::UpgradeableBeacon, deployer::Deployer, l1::L1, step::Step};

/// Returns the steps that deploy this release's code of a part on L1, at its release address.
pub(crate) fn steps(part: Part) -> impl Iterator<Item = Step> {
    let shared = |code: Code| Step::create_shared(code.name, code.bytecode, code.arguments);
    let extension = (part == Part::Consensus).then(|| shared(Code::extension()));
    let mut step = shared(part.code());
    if Part::BRIDGE.contains(&part) {
        step = step.labelled(&format!("{} (implementation)", part.code().name));
    }
    extension.into_iter().chain([step])
}

/// Deploys the implementations of these parts, except those that L1 has.
pub(crate) async fn deploy_missing(
    l1: &L1,
    payer: &PrivateKeySigner,
    parts: &[Part],
) -> Result<()> {
    l1.require_deterministic_deployer().await?;
    let mut missing = Vec::new();
    for step in parts.iter().copied().flat_map(steps).collect::<Vec<_>>() {
        if !l1.has_code(step.contracts[0].address).await? {
            missing.push(step);
        }
    }
    Deployer::new(l1, payer).append(&missing).await
}

/// What the proxy or the beacon of a part stores. Both addresses are zero if it is not deployed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) implementation: Address,
    /// The account that can replace the implementation.
    pub(crate) admin: Address,
}

impl Link {
    /// Reads the proxy or beacon at `at`, whose implementation may be broken.
    pub(crate) async fn read(chain: &DynProvider, part: Part, at: Address) -> Result<Self> {
        if part.has_beacon() {
            let beacon = UpgradeableBeacon::new(at, chain);
            let implementation = unless_failed(beacon.implementation().call().await)?;
            let admin = unless_failed(beacon.owner().call().await)?.unwrap_or_default();
            return Ok(Self { implementation: implementation.unwrap_or_default(), admin });
        }
        let stored = async |slot: B256| -> Result<Address> {
            Ok(Address::from_word(chain.get_storage_at(at, slot.into()).await?.into()))
        };
        let implementation = match part {
            Part::Duties => unless_failed(AndeConsensus::new(at, chain).duties().call().await)?
                .unwrap_or_default(),
            _ => stored(IMPLEMENTATION_SLOT).await?,
        };
        Ok(Self { implementation, admin: stored(ADMIN_SLOT).await? })
    }
}
