//! The code behind the bridge's proxies. An implementation has no constructor arguments, so all
//! chains on an L1 share one copy of each release.

use alloy::{
    primitives::{Address, U256, keccak256},
    providers::Provider as _,
    signers::local::PrivateKeySigner,
};
use ande_client::{proposal::Part, provider::unless_failed};
use eyre::Result;

use crate::{contracts::UpgradeableBeacon, deployer::Deployer, l1::L1, step::Step};

/// Returns the step that deploys this release's implementation of a part.
pub(crate) fn step(part: Part) -> Step {
    let name = match part {
        Part::Bridge => "AndeBridge",
        Part::Attesters => "AndeAttesters",
        Part::Exit => "AndeExit",
        Part::TokenBridge => "AndeTokenBridge",
    };
    let mut step = Step::create_shared(name, &part.creation_code(), Vec::new());
    step.contracts[0].label = format!("{name} (implementation)");
    Step { title: format!("deploy {}", step.contracts[0].label), ..step }
}

/// Returns the address of this release's implementation of a part, which is the same on every L1.
pub(crate) fn address(part: Part) -> Address {
    step(part).contracts[0].address
}

/// Deploys the implementations of these parts, except those that L1 has.
pub(crate) async fn deploy_missing(
    l1: &L1,
    payer: &PrivateKeySigner,
    parts: &[Part],
) -> Result<()> {
    l1.require_deterministic_deployer().await?;
    let mut steps = Vec::new();
    for &part in parts {
        if !l1.has_code(address(part)).await? {
            steps.push(step(part));
        }
    }
    Deployer::new(l1, payer).append(&steps).await
}

/// What the proxy or the beacon of a part stores. Both addresses are zero if it is not deployed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) implementation: Address,
    /// The account that can replace the implementation.
    pub(crate) admin: Address,
}

impl Link {
    /// Reads the proxy or beacon at `at` without running the implementation, which may be broken.
    pub(crate) async fn read(l1: &L1, part: Part, at: Address) -> Result<Self> {
        if part == Part::TokenBridge {
            let beacon = UpgradeableBeacon::new(at, &l1.provider);
            let implementation = unless_failed(beacon.implementation().call().await)?;
            let admin = unless_failed(beacon.owner().call().await)?.unwrap_or_default();
            return Ok(Self { implementation: implementation.unwrap_or_default(), admin });
        }
        Ok(Self {
            implementation: erc1967(l1, at, "eip1967.proxy.implementation").await?,
            admin: erc1967(l1, at, "eip1967.proxy.admin").await?,
        })
    }
}

/// Reads the address in the storage slot that ERC-1967 derives from `name`.
async fn erc1967(l1: &L1, proxy: Address, name: &str) -> Result<Address> {
    let slot = U256::from_be_bytes(keccak256(name).0) - U256::ONE;
    Ok(Address::from_word(l1.provider.get_storage_at(proxy, slot).await?.into()))
}
