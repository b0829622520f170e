//! Finds a chain's admin and the contracts that it administers.

use alloy::{
    primitives::{Address, Bytes},
    providers::{DynProvider, Provider as _},
    sol_types::SolCall as _,
};
use ande_contracts::{
    ADMIN_SLOT,
    AndeAdmin::{self, AndeAdminInstance},
    AndeAttesters::{self, AndeAttestersInstance},
    AndeBridge::{self, AndeBridgeInstance, callOnRollupCall},
    AndeBridgeProxy::upgradeToAndCallCall,
    AndeConsensus::{self, setDutiesCall},
    AndeTokenFactory, RunningChainCoordinator,
    rollup::TOKEN_BEACON,
};
use ande_l1::BridgeCapabilities;
use ande_primitives::{GATE, fees::FUND};
use eyre::{ContextCompat as _, Result, ensure};

use self::abi::upgradeToCall;
use super::part::Part;
use crate::provider::unless_failed;

#[allow(unreachable_pub)]
mod abi {
    alloy::sol! {
        /// The function of OpenZeppelin's `UpgradeableBeacon`.
        function upgradeTo(address implementation);
    }
}

/// The contracts of a chain that has an admin.
#[derive(Clone, Debug)]
pub struct Administered {
    /// The contract that holds the proposals.
    pub admin: AndeAdminInstance<DynProvider>,
    /// Each part that the admin can upgrade, with its proxy or beacon, in the order of an upgrade.
    /// A part is missing if the contract that names it is broken.
    pub parts: Vec<(Part, Address)>,
    pub(crate) bridge: Option<BridgeContracts>,
}

/// A bridge that has an admin.
#[derive(Clone, Debug)]
pub struct BridgeContracts {
    /// The bridge's proxy.
    pub bridge: AndeBridgeInstance<DynProvider>,
    /// The proxy of the attester committee.
    pub attesters: AndeAttestersInstance<DynProvider>,
    /// The proxy of the exit contract, or `None` if the bridge's code is too broken to name it.
    pub exit: Option<Address>,
    /// The token factory, if it is deployed.
    pub token_factory: Option<Address>,
    /// The beacon of the factory's token pairs.
    beacon: Option<Address>,
}

impl Administered {
    /// Finds the admin of `bridge`, or else that of `consensus`.
    ///
    /// # Errors
    /// L1 cannot be read, or that contract has no admin.
    pub async fn open(
        l1: &DynProvider,
        consensus: Address,
        bridge: Option<Address>,
    ) -> Result<Self> {
        Self::find(l1, consensus, bridge).await?.wrap_err_with(|| match bridge {
            Some(address) => format!(
                "the bridge at {address} has no admin, because an earlier release deployed it; this \
                 command does not work with such a bridge, so follow that release's manual"
            ),
            None => "no bridge is named, and the consensus contract has no admin, because it is of \
                     a test network or of an earlier release; pass --network or --config of a \
                     chain with a bridge"
                .to_owned(),
        })
    }

    /// Like [`Self::open`], but returns `None` without an admin. It works even if a contract's code
    /// is broken, because a proposal must be able to replace that code.
    pub async fn find(
        l1: &DynProvider,
        consensus: Address,
        bridge: Option<Address>,
    ) -> Result<Option<Self>> {
        if let Some(address) = bridge {
            let code = l1.get_code_at(address).await?;
            ensure!(!code.is_empty(), "there is no bridge at {address}; check the L1 endpoint");
            if !BridgeCapabilities::from_code(&code).has_admin() {
                return Ok(None);
            }
        }
        let address = admin_of(l1, bridge.unwrap_or(consensus)).await?;
        if address.is_zero() {
            return Ok(None);
        }
        let (admin, mut parts) = (AndeAdmin::new(address, l1.clone()), Vec::new());
        if admin_of(l1, consensus).await? == address {
            parts.extend([(Part::Consensus, consensus), (Part::Duties, consensus)]);
            parts.extend(coordinator(l1, consensus).await?);
        }
        let bridge = BridgeContracts::find(&admin).await?;
        parts.extend(bridge.iter().flat_map(BridgeContracts::parts));
        Ok(Some(Self { admin, parts, bridge }))
    }

    /// Returns the bridge, for a command that needs one.
    pub fn bridge(&self) -> Result<&BridgeContracts> {
        self.bridge.as_ref().wrap_err("this chain has no bridge")
    }

    /// Returns the call that gives a part the code at `implementation`, if the chain has that part.
    pub fn upgrade(&self, part: Part, implementation: Address) -> Option<AndeAdmin::Call> {
        let &(_, mut target) = self.parts.iter().find(|(known, _)| *known == part)?;
        let mut data = match part {
            Part::Duties => setDutiesCall { code: implementation }.abi_encode(),
            _ if part.has_beacon() => upgradeToCall { implementation }.abi_encode(),
            _ => upgradeToAndCallCall { implementation, data: Bytes::new() }.abi_encode(),
        };
        if part.is_on_rollup() {
            data = callOnRollupCall { to: target, input: data.into() }.abi_encode();
            target = *self.bridge.as_ref()?.bridge.address();
        }
        Some(AndeAdmin::Call { target, data: data.into() })
    }

    /// Returns the part and its new code, if `call` is one that [`Self::upgrade`] makes.
    pub(super) fn as_upgrade(&self, call: &AndeAdmin::Call) -> Option<(Part, Address)> {
        let input = callOnRollupCall::abi_decode(&call.data).map(|it| it.input);
        let input = input.as_ref().unwrap_or(&call.data);
        let implementation = Address::from_word(input.get(4..36)?.try_into().ok()?);
        let is_call = |part: &Part| self.upgrade(*part, implementation).as_ref() == Some(call);
        Some((self.parts.iter().map(|(part, _)| *part).find(is_call)?, implementation))
    }

    pub(crate) fn l1(&self) -> &DynProvider {
        self.admin.provider()
    }
}

impl BridgeContracts {
    async fn find(admin: &AndeAdminInstance<DynProvider>) -> Result<Option<Self>> {
        let (l1, address) = (admin.provider(), admin.bridge().call().await?);
        if address.is_zero() {
            return Ok(None);
        }
        let attesters = AndeAttesters::new(admin.attesters().call().await?, l1.clone());
        let bridge = AndeBridge::new(address, l1.clone());
        let exit = unless_failed(bridge.exit().call().await)?;
        let factory = unless_failed(bridge.tokenFactory().call().await)?;
        let beacon = match factory {
            Some(it) => unless_failed(AndeTokenFactory::new(it, l1).beacon().call().await)?,
            None => None,
        };
        Ok(Some(Self { bridge, attesters, exit, token_factory: beacon.and(factory), beacon }))
    }

    fn parts(&self) -> impl Iterator<Item = (Part, Address)> {
        let parts = [
            (Part::Bridge, Some(*self.bridge.address())),
            (Part::Attesters, Some(*self.attesters.address())),
            (Part::Exit, self.exit),
            (Part::TokenBridge, self.beacon),
            (Part::Gate, Some(GATE)),
            (Part::FeeFund, Some(FUND)),
            (Part::TokenGate, Some(TOKEN_BEACON)),
        ];
        parts.into_iter().filter_map(|(part, address)| Some((part, address?)))
    }

    pub(crate) fn l1(&self) -> &DynProvider {
        self.bridge.provider()
    }
}

/// Returns whether a call of a proposal becomes a message to the rollup, which has a fee.
pub(super) fn is_message(data: &[u8]) -> bool {
    data.starts_with(&callOnRollupCall::SELECTOR)
}

/// Reads a proxy's admin without running its implementation. Any other contract has zero.
pub(crate) async fn admin_of(l1: &DynProvider, proxy: Address) -> Result<Address> {
    Ok(Address::from_word(l1.get_storage_at(proxy, ADMIN_SLOT.into()).await?.into()))
}

async fn coordinator(l1: &DynProvider, consensus: Address) -> Result<Option<(Part, Address)>> {
    let found = unless_failed(AndeConsensus::new(consensus, l1).coordinator().call().await)?;
    let Some(address) = found.filter(|it| !it.is_zero()) else { return Ok(None) };
    let running = RunningChainCoordinator::new(address, l1);
    let start = match unless_failed(running.firstHeight().call().await)? {
        Some(height) => unless_failed(running.firstEra().call().await)?.map(|era| (height, era)),
        None => None,
    };
    Ok(Some((Part::Coordinator { consensus, start }, address)))
}
