//! The content of a valid `network.toml`.

use alloy::primitives::{Address, U256};
use ande_config::NetworkSettings;
use ande_contracts::{AndeBridgeProxy::Committee, AndeSponsor::SponsorTerms};
use ande_sync::GenesisStateFile;
use serde_json::{Map, Value};

pub(super) const HOUR: u64 = 3_600;
pub(crate) const DAY: u64 = 24 * HOUR;
pub(super) const SPARE_ATTESTERS: u64 = ande_client::committee::SPARE_MEMBERS as u64;

/// A valid `network.toml`. Amounts are in wei, and times in seconds.
#[derive(Debug)]
pub(super) struct Spec {
    pub(super) name: String,
    pub(super) deployer: Address,
    pub(super) l1_chain_id: u64,
    pub(super) chain_id: u64,
    pub(super) gas_limit: u64,
    pub(super) rotation_interval: u32,
    pub(super) windows_per_epoch: u32,
    pub(super) settings: NetworkSettings,
    pub(super) owner: Owner,
    pub(super) validators: Validators,
    pub(super) token: Token,
    /// The state of another chain that the genesis continues.
    pub(super) imported: Option<GenesisStateFile>,
    /// A network has a bridge unless it imports a state.
    pub(super) bridge: Option<Bridge>,
    /// The parameters of the genesis file's `config.fees`.
    pub(super) fees: Map<String, Value>,
    pub(super) sponsor: Option<SponsorTerms>,
    pub(super) has_pool_factory: bool,
}

/// `[owner]`
#[derive(Debug)]
pub(super) struct Owner {
    pub(super) proposers: Vec<Address>,
    /// If the list is empty, anyone may execute.
    pub(super) executors: Vec<Address>,
    pub(super) delay: u64,
    pub(super) guardian: Address,
    pub(super) fork_notice: u64,
}

/// `[validators]`. Where a value is absent, that of the contract's production profile applies.
#[derive(Debug)]
pub(super) struct Validators {
    pub(super) owners: Vec<Address>,
    pub(super) min_stake: U256,
    pub(super) max: Option<u16>,
}

/// `[stake_token]`
#[derive(Debug)]
pub(crate) enum Token {
    Existing(Address),
    New { name: String, symbol: String, grants: Vec<(Address, U256)> },
}

/// `[bridge]`
#[derive(Debug)]
pub(super) struct Bridge {
    pub(super) committee: Committee,
    pub(super) delay: u64,
    /// The deposit cap of ether.
    pub(super) cap: U256,
    pub(super) token_caps: Vec<TokenCap>,
}

/// An entry of `bridge.token_caps`.
#[derive(Debug)]
pub(super) struct TokenCap {
    pub(super) token: Address,
    pub(super) decimals: u8,
    /// The cap in the token's smallest unit.
    pub(super) amount: U256,
}

impl Spec {
    /// Returns the stake of the listed validators if each has the minimum.
    pub(super) fn launch_stake(&self) -> U256 {
        self.validators.min_stake * U256::from(self.validators.owners.len())
    }
}
