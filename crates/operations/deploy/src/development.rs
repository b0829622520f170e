//! The development profile: `AndeConsensus`, with short minimum delays and a test token, owned
//! directly by the deployer. Every function that sends a transaction rejects an L1 that is not local.
//!
//! The order of the steps must not change, because the genesis of a stored chain names addresses
//! that follow from their nonces.

use alloy::{
    primitives::{Address, U256, aliases::U96, keccak256},
    providers::Provider,
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_client::{amount::wei, proposal::Part};
use ande_contracts::{
    AndeBridgeProxy::{BridgeTerms, Committee},
    AndeConsensus,
    AndeSponsor::SponsorTerms,
};
use eyre::{Context as _, Result, ensure};
use serde_json::Value;
use url::Url;

use crate::{
    deployer::Deployer,
    implementations,
    l1::L1,
    plan::{Contracts, DeployPlan},
    step::{self, Step},
};

/// The number of transactions of a deployment without a bridge.
pub const STEPS: u64 = 4;
/// Seconds between the record of a withdrawal and its claim.
const WITHDRAWAL_DELAY: u64 = 20;
/// The deposit cap, which no local user reaches.
const CAP_ETHER: u64 = 1_000_000_000;
/// The ether with which the bridge's implementations are deployed.
const CODE_ETHER: u64 = 100;
/// The ether in the pot of a new sponsor, which is also its daily limit.
const POT_ETHER: u64 = 1;
/// Ten times the fee of an empty forced queue.
const MAX_FEE_WEI: u64 = 1_000_000_000_000_000;

/// The addresses that the contracts get from the deployer's nonces.
#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    /// `AndeConsensus`.
    pub consensus: Address,
    /// The coordinator.
    pub coordinator: Address,
    /// The proxy of `AndeBridge`.
    pub bridge: Address,
    /// `AndeRewards`.
    pub rewards: Address,
    /// `AndeTokenFactory`.
    pub token_factory: Address,
    /// `AndeSurplus`.
    pub surplus: Address,
}

impl Addresses {
    /// Returns the addresses of the contracts that `deployer` deploys.
    #[must_use]
    pub fn new(deployer: Address) -> Self {
        let [consensus, coordinator, bridge, rewards, token_factory, surplus] =
            [0, 2, 4, 5, 7, 8].map(|nonce| deployer.create(nonce));
        Self { consensus, coordinator, bridge, rewards, token_factory, surplus }
    }
}

/// The bridge of a chain whose genesis has the gate. The deployer becomes its guardian.
#[derive(Clone, Debug)]
pub struct Bridge {
    /// The address and URL of each attester. A simple majority must sign.
    pub attesters: Vec<(Address, String)>,
    /// Whether the genesis sends the fee fund's surplus to `AndeSurplus`.
    pub has_surplus: bool,
}

/// Deploys the contracts with the first transactions of `key`, or resumes an interrupted deployment.
///
/// # Errors
/// L1 is not a development chain, a transaction fails, or the key has sent other transactions.
pub async fn deploy(
    l1_rpc: &Url,
    key: &PrivateKeySigner,
    plan: &DeployPlan,
    bridge: Option<Bridge>,
) -> Result<Contracts> {
    let l1 = connect(l1_rpc).await?;
    let (deployer, at) = (Deployer::new(&l1, key), Addresses::new(key.address()));
    let code = &AndeConsensus::BYTECODE;
    let mut steps = vec![Step::create("AndeConsensus", at.consensus, code, Vec::new())];
    deployer.resume(&steps).await?;

    let config = plan.config(AndeConsensus::new(at.consensus, &l1.provider).config().call().await?);
    let configure = AndeConsensus::configureCall::new((config,)).abi_encode();
    let bind = AndeConsensus::setCoordinatorCall::new((at.coordinator,)).abi_encode();
    steps.extend([
        Step::call("set the parameters and the genesis hash", at.consensus, configure),
        step::code(at.coordinator, plan.coordinator(at.consensus)),
        Step::call("bind the coordinator", at.consensus, bind),
    ]);
    if bridge.is_some() && !l1.has_code(at.bridge).await? {
        deploy_implementations(&l1).await?;
    }
    steps.extend(bridge.into_iter().flat_map(|bridge| bridge_steps(bridge, &at, key.address())));
    deployer.resume(&steps).await?;
    existing(&l1.provider, key.address()).await
}

/// Deploys the bridge's implementations with a public key of their own. anvil funds that key,
/// because a transfer would use one of the deployer's nonces.
async fn deploy_implementations(l1: &L1) -> Result<()> {
    let key = PrivateKeySigner::from_bytes(&keccak256("ANDE local implementations"))?;
    let funds = (key.address(), wei(CODE_ETHER));
    let funded = l1.provider.raw_request::<_, Value>("anvil_setBalance".into(), funds).await;
    funded.wrap_err("the development bridge needs anvil as its L1")?;
    implementations::deploy_missing(l1, &key, &Part::BRIDGE).await
}

fn bridge_steps(bridge: Bridge, at: &Addresses, guardian: Address) -> Vec<Step> {
    let has_attesters = !bridge.attesters.is_empty();
    let threshold = U256::from(bridge.attesters.len() / 2 + 1);
    let (keys, endpoints) = bridge.attesters.into_iter().unzip();
    let terms = BridgeTerms {
        consensus: at.consensus,
        delay: WITHDRAWAL_DELAY,
        cap: wei(CAP_ETHER),
        capsTokens: false,
        tokenFactory: at.token_factory,
    };
    let set_guardian = AndeConsensus::setGuardianCall::new((guardian,)).abi_encode();
    let mut steps = vec![
        step::bridge(at.bridge, terms, Committee { keys, endpoints, threshold }),
        step::rewards(at.rewards, at.consensus),
        Step::call("set the guardian", at.consensus, set_guardian),
    ];
    // A stored bridge without attesters has no token factory either.
    steps.extend(has_attesters.then(|| step::token_factory(at.token_factory, at.bridge)));
    steps.extend(bridge.has_surplus.then(|| step::surplus(at.surplus, at.consensus, at.rewards)));
    steps
}

/// Returns the contracts that the first transactions of `deployer` created.
///
/// # Errors
/// Those transactions created something else.
pub async fn existing(l1: &impl Provider, deployer: Address) -> Result<Contracts> {
    let Addresses { consensus, coordinator, .. } = Addresses::new(deployer);
    let contract = AndeConsensus::new(consensus, l1);
    ensure!(
        contract.coordinator().call().await.is_ok_and(|found| found == coordinator),
        "L1 returns no valid response for the contract at {consensus}, or the deployer account \
         {deployer} has been used before; start with a new chain"
    );
    Ok(Contracts { token: contract.stakeToken().call().await?, consensus, coordinator })
}

/// The sponsor has a deployer of its own, whose key is public. Its address is then the same on
/// every local chain, however many transactions the bank of a stored chain has sent.
fn sponsor_key() -> Result<PrivateKeySigner> {
    Ok(PrivateKeySigner::from_bytes(&keccak256("ANDE local sponsor"))?)
}

/// Returns the L1 address of `AndeSponsor` on a local network.
///
/// # Errors
/// Never, because the deployer's key is a constant.
pub fn local_sponsor() -> Result<Address> {
    Ok(sponsor_key()?.address().create(0))
}

/// Deploys the sponsor with a pot that `bank` pays for, unless an earlier run did.
///
/// # Errors
/// L1 is not a development chain, or a transaction fails.
pub async fn deploy_sponsor(
    l1_rpc: &Url,
    bank: &PrivateKeySigner,
    consensus: Address,
) -> Result<()> {
    let (l1, key, pot) = (connect(l1_rpc).await?, sponsor_key()?, wei(POT_ETHER));
    if l1.client.mined_nonce(key.address()).await? > 0 {
        return Ok(());
    }
    let terms = SponsorTerms {
        delay: 3,
        delayBlocks: 2,
        // Tests move L1's clock ahead of the rollup's.
        maxAge: u32::MAX,
        // A local L1 has almost no base fee, so every call would need a surcharge.
        minCostBps: 0,
        maxFee: U96::from(MAX_FEE_WEI),
        dailyLimit: U96::from(pot),
    };
    // The second half pays for the gas.
    Deployer::new(&l1, bank).append(&[Step::send_ether(key.address(), pot + pot)]).await?;
    let sponsor = Step { value: pot, ..step::sponsor(local_sponsor()?, consensus, terms) };
    Deployer::new(&l1, &key).resume(&[sponsor]).await
}

async fn connect(l1_rpc: &Url) -> Result<L1> {
    let l1 = L1::connect(l1_rpc).await?;
    require_local(&l1.provider).await.map(|()| l1)
}

async fn require_local(l1: &impl Provider) -> Result<()> {
    ensure!(
        ande_l1::is_development_chain(l1).await?,
        "the development contracts do not protect funds, so they need a local L1 such as anvil; use \
         `ande network` on this L1"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use alloy::{primitives::U64, providers::ProviderBuilder, transports::mock::Asserter};

    use super::*;

    #[tokio::test]
    async fn a_public_l1_is_rejected() {
        for (version, is_local) in [("Geth/v1.16.7", false), ("anvil/v1.7.1", true)] {
            let responses = Asserter::new();
            responses.push_success(&U64::from(11_155_111));
            responses.push_success(&version);
            let l1 = ProviderBuilder::new().connect_mocked_client(responses);
            assert_eq!(require_local(&l1).await.is_ok(), is_local);
        }
    }
}
