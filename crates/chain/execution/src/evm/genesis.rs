//! The first block, from a genesis file in geth's format.

use std::collections::BTreeMap;

use alloy_consensus::Header;
use alloy_genesis::{ChainConfig, Genesis, GenesisAccount};
use alloy_primitives::{Address, B256, U256};
use alloy_trie::{KECCAK_EMPTY, TrieAccount};
use ande_primitives::{
    fees::{FeeSchedule, MIN_SCHEDULED_GAS_LIMIT},
    forks::{ChangeList, Fork, ForkSchedule, ParameterChange, ParameterSchedule},
};

use super::{
    bridge_deposits::{BridgeLink, COURIER, GATE, MIN_GAS_LIMIT},
    chain_config,
    database::delegation,
    genesis_error::{GenesisError, MAX_GENESIS_BYTES},
    genesis_file,
    imported_state::{GenesisEntries, ImportedState},
};
use crate::{
    Payload,
    header::{blank_header, no_requests},
    state::{Account, AccountChange, BlockChanges, BlockMeta},
};

/// Base fee of the first block when the file names none, as in geth.
const INITIAL_BASE_FEE: u64 = 1_000_000_000;

/// Bounds of the gas limit, as in geth.
const GAS_LIMITS: std::ops::RangeInclusive<u64> = 5_000..=i64::MAX as u64;

/// Longest code of an account, by EIP-170.
const MAX_CODE_BYTES: usize = 24_576;

/// A checked genesis: chain id, first header, first state.
#[derive(Clone, PartialEq, Eq)]
pub struct EvmGenesis {
    pub(super) config: ChainConfig,
    forks: ForkSchedule,
    fees: FeeSchedule,
    parameters: Vec<ParameterChange>,
    fork_contract: Option<Address>,
    bridge: Option<BridgeLink>,
    imported: Option<ImportedState>,
    takes_unprotected: bool,
    header: Header,
    state: BTreeMap<Address, (TrieAccount, GenesisAccount)>,
}

impl std::fmt::Debug for EvmGenesis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EvmGenesis")
            .field("chain_id", &self.chain_id())
            .field("hash", &self.hash())
            .field("accounts", &self.state.len())
            .finish()
    }
}

impl EvmGenesis {
    /// Reads a genesis file in geth's format. All forks up to Cancun have to be active from the
    /// first block; later ones begin at their times.
    ///
    /// # Errors
    /// The first thing that is wrong.
    pub fn from_json(json: &str) -> Result<Self, GenesisError> {
        if json.len() > MAX_GENESIS_BYTES {
            return Err(GenesisError::TooLong(json.len()));
        }
        let fail = |error: serde_json::Error| GenesisError::Json(error.to_string());
        // The reader of the whole file takes a missing chain id for Ethereum's own.
        let top: BTreeMap<String, Box<serde_json::value::RawValue>> =
            serde_json::from_str(json).map_err(fail)?;
        let config = top.get("config").map_or("{}", |raw| raw.get());
        let config: BTreeMap<String, serde_json::Value> =
            serde_json::from_str(config).map_err(fail)?;
        if !config.contains_key("chainId") {
            return Err(GenesisError::ChainId);
        }
        drop((top, config));
        Self::new(genesis_file::parse(json).map_err(fail)?)
    }

    /// Reads a genesis file for a chain that has not begun.
    ///
    /// # Errors
    /// As [`from_json`](Self::from_json), and a mistyped name or an account twice.
    pub fn of_new_chain(json: &str) -> Result<Self, GenesisError> {
        let genesis = Self::from_json(json)?;
        genesis_file::mistake(json, &chain_config::names()).map_or(Ok(genesis), Err)
    }

    /// Returns what has no effect in a file: a mistyped name, an unknown fork, or an account or key
    /// that appears twice. A chain that runs with such a file keeps running.
    #[must_use]
    pub fn doubt(json: &str) -> Option<GenesisError> {
        genesis_file::doubt(json, &chain_config::names())
    }

    /// The scheduled fees and gas limits.
    #[must_use]
    pub const fn fees(&self) -> &FeeSchedule {
        &self.fees
    }

    /// The entries of `config.parameters`.
    #[must_use]
    pub fn parameters(&self) -> &[ParameterChange] {
        &self.parameters
    }

    /// The forks that the file names, with the entries of its lists.
    #[must_use]
    pub const fn forks(&self) -> &ForkSchedule {
        &self.forks
    }

    /// The contract on the settlement chain that gives the times of further forks.
    #[must_use]
    pub const fn fork_contract(&self) -> Option<Address> {
        self.fork_contract
    }

    /// The bridge that its gate names.
    #[must_use]
    pub const fn bridge(&self) -> Option<BridgeLink> {
        self.bridge
    }

    /// The state of another chain that block 0 continues.
    #[must_use]
    pub const fn imported(&self) -> Option<ImportedState> {
        self.imported
    }

    /// Lays the accounts of `alloc` over the entries of an imported state.
    pub fn entries<I: Iterator>(&self, imported: I) -> GenesisEntries<I> {
        GenesisEntries::new(self.changes(), imported)
    }

    /// Wei that it gives away: they can be withdrawn, and no deposit covers them.
    #[must_use]
    pub fn uncovered(&self) -> U256 {
        let others = self.state.iter().filter(|(address, _)| ![GATE, COURIER].contains(address));
        others.map(|(_, (account, _))| account.balance).sum()
    }

    fn new(genesis: Genesis) -> Result<Self, GenesisError> {
        let fees = chain_config::fees(&genesis.config, genesis.timestamp)?;
        let parameters = chain_config::parameters(&genesis.config, genesis.timestamp)?;
        let forks = chain_config::schedule(&genesis.config, genesis.timestamp)?
            .with_changes(ChangeList::Fees, fees.fee_changes())
            .with_changes(ChangeList::GasLimits, fees.gas_limit_changes())
            .with_parameters(&parameters);
        let fees = fees.with_parameters(&ParameterSchedule::new(&parameters));
        let fork = forks.at(genesis.timestamp);
        let base_fee = check_header(&genesis)?;
        let bridge = BridgeLink::from_alloc(&genesis.alloc)
            .map_err(|problem| GenesisError::Account { address: COURIER, problem })?;
        if bridge.is_some() && genesis.gas_limit < MIN_GAS_LIMIT {
            let problem = format!("a chain with a bridge needs at least {MIN_GAS_LIMIT}");
            return Err(GenesisError::Field { field: "gasLimit", problem });
        }
        let mut total = U256::ZERO;
        let mut state = BTreeMap::new();
        for (address, account) in genesis.alloc {
            let fail = |problem| GenesisError::Account { address, problem };
            if let Some(code) = &account.code {
                if code.len() > MAX_CODE_BYTES {
                    return Err(fail("the code is longer than 24576 bytes"));
                }
                let may_delegate = fork >= Fork::Prague;
                if code.first() == Some(&0xef) && !(may_delegate && delegation(code).is_some()) {
                    return Err(fail("code cannot begin with 0xef"));
                }
            }
            total = total
                .checked_add(account.balance)
                .ok_or_else(|| fail("all balances together exceed 2^256"))?;
            state.insert(address, (TrieAccount::from(account.clone()), account));
        }
        let imported = chain_config::imported_state(&genesis.config, bridge.is_some())?;
        let state_root = match imported {
            Some(imported) => imported.genesis_root,
            None => alloy_trie::root::state_root_unhashed(
                state.iter().map(|(address, (account, _))| (*address, *account)),
            ),
        };
        let header = Header {
            beneficiary: genesis.coinbase,
            state_root,
            gas_limit: genesis.gas_limit,
            timestamp: genesis.timestamp,
            extra_data: genesis.extra_data,
            mix_hash: genesis.mix_hash,
            base_fee_per_gas: Some(base_fee),
            requests_hash: no_requests(fork),
            ..blank_header()
        };
        let config = genesis.config;
        let takes_unprotected = chain_config::takes_unprotected(&config)?;
        let fork_contract = chain_config::fork_contract(&config)?;
        let genesis = Self {
            config,
            forks,
            fees,
            parameters,
            fork_contract,
            bridge,
            imported,
            takes_unprotected,
            header,
            state,
        };
        genesis.check_fees().map_err(|problem| GenesisError::Field { field: "fees", problem })?;
        Ok(genesis)
    }

    /// Names what the chain lacks for its scheduled fees (rule F13).
    fn check_fees(&self) -> Result<(), String> {
        let Some((time, _)) = self.fees.enabled().next() else { return Ok(()) };
        if self.bridge.is_none() {
            return Err("fees need a bridge, through which refunds reach L1; on a chain without \
                        one, set pool.min_tip instead"
                .into());
        }
        if self.forks.at(time) < Fork::Osaka && self.fork_contract.is_none() {
            return Err(format!("fees need Osaka; set config.osakaTime to {time} or earlier"));
        }
        if self.fees.target_gas_limit(time).unwrap_or(self.gas_limit()) < MIN_SCHEDULED_GAS_LIMIT {
            return Err(format!(
                "fees need a gasLimit of at least {MIN_SCHEDULED_GAS_LIMIT}; a running chain can \
                 raise it with config.gasLimits"
            ));
        }
        Ok(())
    }

    /// Chain id of the L2.
    #[must_use]
    pub const fn chain_id(&self) -> u64 {
        self.config.chain_id
    }

    /// Whether blocks may have legacy transactions without a chain id.
    #[must_use]
    pub const fn takes_unprotected(&self) -> bool {
        self.takes_unprotected
    }

    /// Gas limit of block 0. It stays until a scheduled change.
    #[must_use]
    pub const fn gas_limit(&self) -> u64 {
        self.header.gas_limit
    }

    /// Header of block 0.
    #[must_use]
    pub const fn header(&self) -> &Header {
        &self.header
    }

    /// Hash of block 0: what the settlement contract calls the L2 genesis hash.
    #[must_use]
    pub fn hash(&self) -> B256 {
        self.header.hash_slow()
    }

    /// Block 0.
    #[must_use]
    pub fn payload(&self) -> Payload {
        Payload::new(&self.header, Vec::new())
    }

    /// Block 0 as the state knows it.
    #[must_use]
    pub fn meta(&self) -> BlockMeta {
        BlockMeta::from_header(&self.header)
    }

    /// The accounts of `alloc` as changes to an empty state.
    pub(crate) fn changes(&self) -> BlockChanges {
        let mut changes = BlockChanges::default();
        for (address, (account, given)) in &self.state {
            if account.code_hash != KECCAK_EMPTY {
                changes.codes.insert(account.code_hash, given.code.clone().unwrap_or_default());
            }
            let slots = given
                .storage_slots()
                .filter(|(_, value)| !value.is_zero())
                .map(|(slot, value)| (U256::from_be_bytes(slot.0), value))
                .collect();
            let account = Account {
                nonce: account.nonce,
                balance: account.balance,
                code_hash: account.code_hash,
            };
            changes
                .accounts
                .insert(*address, AccountChange { account: Some(account), wiped: false, slots });
        }
        changes
    }
}

/// Checks the fields of the first header and returns its base fee.
fn check_header(genesis: &Genesis) -> Result<u64, GenesisError> {
    let fail = |field, problem: &dyn std::fmt::Display| {
        Err(GenesisError::Field { field, problem: problem.to_string() })
    };
    if !GAS_LIMITS.contains(&genesis.gas_limit) {
        let (low, high) = (GAS_LIMITS.start(), GAS_LIMITS.end());
        return fail("gasLimit", &format!("{} is not in {low}..={high}", genesis.gas_limit));
    }
    if genesis.extra_data.len() > 32 {
        return fail("extraData", &"longer than 32 bytes");
    }
    if !genesis.difficulty.is_zero() {
        return fail("difficulty", &"must be 0 after the merge");
    }
    if genesis.nonce != 0 {
        return fail("nonce", &"must be 0 after the merge");
    }
    if genesis.number.is_some_and(|number| number != 0) {
        return fail("number", &"must be 0");
    }
    if genesis.parent_hash.is_some_and(|hash| !hash.is_zero()) {
        return fail("parentHash", &"must be zero");
    }
    if genesis.blob_gas_used.is_some_and(|gas| gas != 0) {
        return fail("blobGasUsed", &"must be 0: the chain has no blobs");
    }
    if genesis.excess_blob_gas.is_some_and(|gas| gas != 0) {
        return fail("excessBlobGas", &"must be 0: the chain has no blobs");
    }
    if genesis.slot_number.is_some() {
        return fail("slotNumber", &"unknown before Amsterdam");
    }
    match genesis.base_fee_per_gas.map(u64::try_from) {
        None => Ok(INITIAL_BASE_FEE),
        Some(Ok(fee)) => Ok(fee),
        Some(Err(_)) => fail("baseFeePerGas", &"does not fit in 64 bits"),
    }
}
