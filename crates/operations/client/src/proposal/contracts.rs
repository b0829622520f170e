//! Finds the bridge's admin and the contracts that it administers.

use alloy::{
    primitives::{Address, B256, Bytes, b256},
    providers::{DynProvider, Provider as _},
    rpc::types::{
        TransactionRequest,
        state::{AccountOverride, StateOverride},
    },
    sol_types::SolCall as _,
};
use ande_contracts::{
    AndeAdmin::{self, AndeAdminInstance},
    AndeAttesters::{self, AndeAttestersInstance},
    AndeBridge::{self, AndeBridgeInstance},
    AndeBridgeProxy::upgradeToAndCallCall,
    AndeExit, AndeTokenBridge, AndeTokenFactory,
};
use ande_l1::BridgeCapabilities;
use eyre::{ContextCompat as _, Result, ensure};

use self::abi::upgradeToCall;
use crate::provider::{unless_failed, unless_reverted};

#[allow(unreachable_pub)]
mod abi {
    alloy::sol! {
        /// The function of OpenZeppelin's `UpgradeableBeacon`.
        function upgradeTo(address implementation);
    }
}

/// The storage slot in which an ERC-1967 proxy keeps its admin.
const ADMIN_SLOT: B256 = b256!("b53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103");

/// A bridge that has an admin.
#[derive(Clone, Debug)]
pub struct BridgeContracts {
    /// The bridge's proxy.
    pub bridge: AndeBridgeInstance<DynProvider>,
    /// The contract that holds the proposals.
    pub admin: AndeAdminInstance<DynProvider>,
    /// The proxy of the attester committee.
    pub attesters: AndeAttestersInstance<DynProvider>,
    /// The proxy of the exit contract, or `None` if the bridge's code is too broken to name it.
    pub exit: Option<Address>,
    /// The token factory, if it is deployed.
    pub token_factory: Option<Address>,
    /// The beacon of the factory's token pairs.
    pub beacon: Option<Address>,
}

/// A contract whose code a proposal can replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// `AndeBridge`.
    Bridge,
    /// `AndeAttesters`.
    Attesters,
    /// `AndeExit`.
    Exit,
    /// `AndeTokenBridge`, which all token pairs share.
    TokenBridge,
}

impl BridgeContracts {
    /// Finds the contracts of the bridge at `address`.
    ///
    /// # Errors
    /// L1 cannot be read, or the bridge has no admin.
    pub async fn open(l1: &DynProvider, address: Address) -> Result<Self> {
        Self::find(l1, address).await?.wrap_err_with(|| {
            format!(
                "the bridge at {address} has no admin, because an earlier release deployed it; this \
                 command does not work with such a bridge, so follow that release's manual"
            )
        })
    }

    /// Like [`Self::open`], but returns `None` for a bridge without an admin. It works even if the
    /// bridge's code is broken, because a proposal must be able to replace that code.
    pub async fn find(l1: &DynProvider, address: Address) -> Result<Option<Self>> {
        let code = l1.get_code_at(address).await?;
        ensure!(!code.is_empty(), "there is no bridge at {address}; check the L1 endpoint");
        if !BridgeCapabilities::from_code(&code).has_admin() {
            return Ok(None);
        }
        let admin = l1.get_storage_at(address, ADMIN_SLOT.into()).await?;
        let admin = AndeAdmin::new(Address::from_word(admin.into()), l1.clone());
        let attesters = AndeAttesters::new(admin.attesters().call().await?, l1.clone());
        let bridge = AndeBridge::new(address, l1.clone());
        let exit = unless_failed(bridge.exit().call().await)?;
        let factory = unless_failed(bridge.tokenFactory().call().await)?;
        let beacon = match factory {
            Some(it) => unless_failed(AndeTokenFactory::new(it, l1).beacon().call().await)?,
            None => None,
        };
        Ok(Some(Self {
            bridge,
            admin,
            attesters,
            exit,
            token_factory: beacon.and(factory),
            beacon,
        }))
    }

    /// Returns the proxy or beacon that names a part's code.
    pub const fn address_of(&self, part: Part) -> Option<Address> {
        match part {
            Part::Bridge => Some(*self.bridge.address()),
            Part::Attesters => Some(*self.attesters.address()),
            Part::Exit => self.exit,
            Part::TokenBridge => self.beacon,
        }
    }

    /// Returns the call that gives a part the code at `implementation`, if the bridge has that part.
    pub fn upgrade(&self, part: Part, implementation: Address) -> Option<AndeAdmin::Call> {
        let data = match part {
            Part::TokenBridge => upgradeToCall { implementation }.abi_encode(),
            _ => upgradeToAndCallCall { implementation, data: Bytes::new() }.abi_encode(),
        };
        Some(AndeAdmin::Call { target: self.address_of(part)?, data: data.into() })
    }

    /// Returns the part and its new code, if `call` is one that [`Self::upgrade`] makes.
    pub(super) fn as_upgrade(&self, call: &AndeAdmin::Call) -> Option<(Part, Address)> {
        let implementation = Address::from_word(call.data.get(4..36)?.try_into().ok()?);
        let is_call = |part: &Part| self.upgrade(*part, implementation).as_ref() == Some(call);
        Some((Part::ALL.into_iter().find(is_call)?, implementation))
    }

    pub(crate) fn l1(&self) -> &DynProvider {
        self.admin.provider()
    }
}

impl Part {
    /// All parts.
    pub const ALL: [Self; 4] = [Self::Bridge, Self::Attesters, Self::Exit, Self::TokenBridge];

    /// Returns the part's name in a sentence.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Bridge => "the bridge",
            Self::Attesters => "the attester contract",
            Self::Exit => "the exit contract",
            Self::TokenBridge => "the token pairs",
        }
    }

    /// Returns the creation code of this release. It takes no arguments.
    pub fn creation_code(self) -> Bytes {
        match self {
            Self::Bridge => AndeBridge::BYTECODE.clone(),
            Self::Attesters => AndeAttesters::BYTECODE.clone(),
            Self::Exit => AndeExit::BYTECODE.clone(),
            Self::TokenBridge => AndeTokenBridge::BYTECODE.clone(),
        }
    }

    /// Returns whether the code at `implementation` is this release's.
    ///
    /// Immutables depend on the address, so L1 runs the creation code at that address, and the result
    /// must equal the deployed code in every byte.
    pub async fn is_release_code(self, l1: &DynProvider, implementation: Address) -> Result<bool> {
        let deployed = l1.get_code_at(implementation).await?;
        if deployed.is_empty() {
            return Ok(false);
        }
        let account = AccountOverride { code: Some(self.creation_code()), ..Default::default() };
        let overrides = StateOverride::from_iter([(implementation, account)]);
        let request = TransactionRequest::default().to(implementation);
        let created = l1.call(request).latest().overrides(overrides).await;
        Ok(unless_reverted(created.map_err(Into::into))? == Some(deployed))
    }
}
