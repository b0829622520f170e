//! Genesis of a local chain: a geth-format file that the nodes and other Ethereum clients read.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use alloy::{
    primitives::{Address, B256, U256, address, keccak256, utils::parse_ether},
    providers::{MULTICALL3_ADDRESS, bindings::IMulticall3},
    signers::local::PrivateKeySigner,
};
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE};
use ande_execution::{EvmGenesis, NoneGenesis, system_contracts};
use ande_primitives::forks::{Fork, Parameter};
use clap::ValueEnum;
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use serde::{Deserialize, Serialize, de::IgnoredAny};
use serde_json::{Map, Value, json};

/// Chain id of local chains.
pub const L2_CHAIN_ID: u64 = 6174;
/// Name of the file below the directory of the network.
pub const GENESIS_FILE: &str = "genesis.json";
/// Gas limit of benchmarks and of devnets without a bridge: some 47,000 transfers a block.
pub const LOCAL_GAS_LIMIT: u64 = 1_000_000_000;
const BASE_FEE_WEI: u64 = 1_000_000_000;
/// Ether of every account that the genesis funds.
const ACCOUNT_ETHER: &str = "10000";
/// Accounts for tools and load.
pub const FUNDED_ACCOUNTS: usize = 1024;
/// Accounts of the mnemonic "test test test test test test test test test test test junk", the
/// default of Foundry and Hardhat.
const TEST_ACCOUNTS: [Address; 10] = [
    address!("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"),
    address!("0x70997970C51812dc3A010C7d01b50e0d17dc79C8"),
    address!("0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"),
    address!("0x90F79bf6EB2c4f870365E785982E1f101E93b906"),
    address!("0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65"),
    address!("0x9965507D1a55bcC2695C58ba16FB37d819B0A4dc"),
    address!("0x976EA74026E726554dB657fA54763abd0C3a0aa9"),
    address!("0x14dC79964da2C08b23698B3D3cc7Ca32193d9955"),
    address!("0x23618e81E3f5cdF7f54C3d65f7FBc0aBf5B21E8f"),
    address!("0xa0Ee7A142d267C1f36714E4a8F75612F20a79720"),
];
/// Bytes before the code that the constructor of Multicall3 returns.
const MULTICALL3_CONSTRUCTOR: usize = 32;

/// The executor of the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Executor {
    /// The embedded EVM.
    Evm,
    /// Order transactions without executing them.
    None,
}

impl Executor {
    /// Returns the name used in configuration files.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Evm => "evm",
            Self::None => "none",
        }
    }
}

/// Returns the key of a funded account. The key is public: use it only on local chains.
///
/// # Errors
/// Never for the accounts of a genesis.
pub fn account_key(index: usize) -> Result<PrivateKeySigner> {
    let secret = keccak256(format!("ande devnet account {index}"));
    Ok(PrivateKeySigner::from_bytes(&secret)?)
}

/// The genesis file of a local chain in `dir`.
#[must_use]
pub fn genesis_file(dir: &Path) -> PathBuf {
    dir.join(GENESIS_FILE)
}

/// The genesis in `dir`, if there is one.
///
/// # Errors
/// When it cannot be read.
pub fn read_genesis(dir: &Path) -> Result<Option<EvmGenesis>> {
    let path = genesis_file(dir);
    if !path.exists() {
        return Ok(None);
    }
    let text = ande_util::text_file::read_text(&path)?;
    let genesis = EvmGenesis::from_json(&text).wrap_err_with(|| path.display().to_string())?;
    Ok(Some(genesis))
}

/// Writes the genesis file if the executor needs one and returns the hash of block 0.
///
/// # Errors
/// When the file cannot be written.
pub fn write_genesis(dir: &Path, executor: Executor, l2_chain_id: u64) -> Result<B256> {
    write_genesis_of(Fork::LATEST, LOCAL_GAS_LIMIT, dir, executor, l2_chain_id)
}

/// Like [`write_genesis`], for a chain that starts with the rules of `fork` and this gas limit.
pub fn write_genesis_of(
    fork: Fork,
    gas_limit: u64,
    dir: &Path,
    executor: Executor,
    l2_chain_id: u64,
) -> Result<B256> {
    match executor {
        Executor::None => Ok(NoneGenesis::new(l2_chain_id).hash()),
        Executor::Evm => write(dir, &genesis(fork, l2_chain_id, gas_limit)?),
    }
}

/// Like [`write_genesis`], for a publicly reachable chain, whose base fee rises under load.
pub fn write_public_genesis(dir: &Path) -> Result<B256> {
    write(dir, &genesis(Fork::LATEST, L2_CHAIN_ID, ande_preflight::REACHABLE_GAS_LIMIT)?)
}

/// Replaces the text of the genesis in `dir`, and returns the new hash of block 0.
pub fn edit_genesis(dir: &Path, edit: impl FnOnce(&str) -> Result<String>) -> Result<B256> {
    let text = edit(&ande_util::text_file::read_text(&genesis_file(dir))?)?;
    fs::write(genesis_file(dir), &text)?;
    Ok(EvmGenesis::from_json(&text)?.hash())
}

/// Adds accounts in the format of `alloc` to the genesis in `dir`, and returns the new hash of block 0.
///
/// # Errors
/// The file cannot be written, or the accounts are malformed.
pub fn add_accounts(dir: &Path, accounts: &Value) -> Result<B256> {
    edit_genesis(dir, |text| {
        let (mut genesis, _) = editable(text)?;
        for (address, account) in accounts.as_object().wrap_err("the accounts are no object")? {
            genesis["alloc"][address] = account.clone();
        }
        Ok(serde_json::to_string_pretty(&genesis)?)
    })
}

/// Makes the validators of a new chain enforce their inclusion lists from its first block on.
pub(crate) fn enforce_inclusion_lists(genesis: &mut Value) {
    genesis["config"]["parameters"] = json!([{ "time": 0, Parameter::InclusionLists.name(): 1 }]);
}

/// Switches inclusion lists on in the genesis in `dir`, and returns the hash of block 0.
pub fn enforce_inclusion_lists_in(dir: &Path) -> Result<B256> {
    edit_genesis(dir, |text| {
        let (mut genesis, _) = editable(text)?;
        enforce_inclusion_lists(&mut genesis);
        Ok(format!("{genesis:#}"))
    })
}

/// Parses the genesis of a new chain, both as JSON that can be edited without loss and as a chain.
pub fn editable(text: &str) -> Result<(Value, EvmGenesis)> {
    let genesis = EvmGenesis::of_new_chain(text)?;
    let json: Value = serde_json::from_str(text)?;
    ensure!(
        EvmGenesis::from_json(&json.to_string()).is_ok_and(|it| it == genesis),
        "write the genesis balances as quoted strings: large JSON numbers lose precision"
    );
    Ok((json, genesis))
}

fn write(dir: &Path, genesis: &Value) -> Result<B256> {
    let text = serde_json::to_string_pretty(genesis)?;
    let genesis = EvmGenesis::from_json(&text).wrap_err("genesis of the local chain")?;
    fs::write(genesis_file(dir), text)?;
    Ok(genesis.hash())
}

fn genesis(fork: Fork, l2_chain_id: u64, gas_limit: u64) -> Result<Value> {
    let balance = parse_ether(ACCOUNT_ETHER)?;
    Ok(funded_genesis(empty_genesis(fork, l2_chain_id, gas_limit), &public_accounts()?, balance))
}

/// Returns the accounts that the test genesis funds, whose keys everybody knows.
fn public_accounts() -> Result<Vec<Address>> {
    let derived = (0..FUNDED_ACCOUNTS).map(|index| Ok(account_key(index)?.address()));
    derived.chain(TEST_ACCOUNTS.map(Ok)).collect()
}

/// Checks that a genesis has nothing of the test genesis, so that it may leave this machine.
///
/// # Errors
/// The genesis funds an account whose key is public, or has the chain ID that all test chains share.
pub fn reject_test_genesis(text: &str) -> Result<()> {
    let allocated = allocated_accounts(text)?;
    if let Some(account) = public_accounts()?.into_iter().find(|it| allocated.contains(it)) {
        bail!("the genesis funds {account}, whose private key is public");
    }
    ensure!(
        EvmGenesis::from_json(text)?.chain_id() != L2_CHAIN_ID,
        "the genesis has the chain ID {L2_CHAIN_ID} of all test chains, whose transactions anyone \
         could replay on it"
    );
    Ok(())
}

/// Returns the accounts in the `alloc` of a genesis file.
pub fn allocated_accounts(text: &str) -> Result<Vec<Address>> {
    #[derive(Deserialize)]
    struct Accounts {
        #[serde(default)]
        alloc: BTreeMap<Address, IgnoredAny>,
    }
    Ok(serde_json::from_str::<Accounts>(text)?.alloc.into_keys().collect())
}

/// Adds funded accounts, and the contracts that tools expect, to a genesis.
pub fn funded_genesis(mut genesis: Value, accounts: &[Address], balance: U256) -> Value {
    let alloc = &mut genesis["alloc"];
    for address in accounts {
        alloc[address.to_string()] = json!({ "balance": format!("{balance:#x}") });
    }
    let helpers = [
        (CREATE2_FACTORY, CREATE2_FACTORY_CODE.to_owned()),
        (MULTICALL3_ADDRESS, IMulticall3::BYTECODE.slice(MULTICALL3_CONSTRUCTOR..).to_string()),
    ];
    for (address, code) in helpers {
        alloc[address.to_string()] = contract(&code);
    }
    genesis
}

fn contract(code: &str) -> Value {
    json!({ "balance": "0x0", "nonce": "0x1", "code": code })
}

/// Returns a genesis that starts with the rules of `fork`, and has only Ethereum's system contracts.
#[must_use]
pub fn empty_genesis(fork: Fork, l2_chain_id: u64, gas_limit: u64) -> Value {
    // Include the system contracts of later forks, which cannot be added to a genesis afterwards.
    let system = system_contracts()
        .map(|(address, code)| (address.to_string(), contract(&code.to_string())));
    let alloc: Map<String, Value> = system.into_iter().collect();
    let mut genesis = json!({
        "config": {
            "chainId": l2_chain_id,
            "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0,
            "istanbulBlock": 0, "muirGlacierBlock": 0, "berlinBlock": 0, "londonBlock": 0,
            "arrowGlacierBlock": 0, "grayGlacierBlock": 0, "mergeNetsplitBlock": 0,
            "terminalTotalDifficulty": 0, "terminalTotalDifficultyPassed": true,
            "shanghaiTime": 0, "cancunTime": 0,
            // Asked for by other clients.
            "depositContractAddress": Address::ZERO,
            "blobSchedule": {
                "cancun": { "target": 3, "max": 6, "baseFeeUpdateFraction": 3_338_477 },
                "prague": { "target": 6, "max": 9, "baseFeeUpdateFraction": 5_007_716 },
                "osaka": { "target": 6, "max": 9, "baseFeeUpdateFraction": 5_007_716 },
            },
        },
        "nonce": "0x0",
        "timestamp": "0x0",
        "extraData": "0x",
        "gasLimit": format!("{gas_limit:#x}"),
        "baseFeePerGas": format!("{BASE_FEE_WEI:#x}"),
        "difficulty": "0x0",
        "mixHash": B256::ZERO,
        "coinbase": Address::ZERO,
        "alloc": alloc,
    });
    for begun in Fork::TIMED.into_iter().filter(|timed| *timed <= fork) {
        genesis["config"][format!("{begun}Time")] = 0.into();
    }
    genesis
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_the_genesis_whose_hash_is_registered() {
        let dir = tempfile::tempdir().unwrap();
        let hash = write_genesis(dir.path(), Executor::Evm, 6174).unwrap();
        let text = fs::read_to_string(genesis_file(dir.path())).unwrap();
        let genesis = EvmGenesis::from_json(&text).unwrap();
        assert_eq!((genesis.hash(), genesis.forks().at(0)), (hash, Fork::Osaka));
        assert_ne!(write_genesis(dir.path(), Executor::None, 6174).unwrap(), hash);
    }
}
