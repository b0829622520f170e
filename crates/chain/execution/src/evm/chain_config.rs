//! `config` of a genesis file: the forks, and what else the chain's rules depend on.

use alloy_genesis::ChainConfig;
use alloy_primitives::{Address, U256};
use ande_primitives::{
    fees::FeeSchedule,
    forks::{ChangeList, ForkSchedule, ParameterChange},
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{GenesisError, ImportedState};

/// Name of a fork's key, with its block or time.
type Key = (&'static str, Option<u64>);

/// Whether transactions without a chain id are valid. Other clients do not know it.
const UNPROTECTED: &str = "unprotectedTransactions";
/// `AndeForks` on the settlement chain. Other clients do not know it.
const FORK_CONTRACT: &str = "forkContractAddress";
/// Members beside the lists of forks.
const OTHERS: [&str; 11] = [
    "chainId",
    "daoForkBlock",
    "terminalTotalDifficulty",
    "blobSchedule",
    "depositContractAddress",
    UNPROTECTED,
    FORK_CONTRACT,
    ImportedState::KEY,
    ChangeList::Fees.key(),
    ChangeList::GasLimits.key(),
    ChangeList::Parameters.key(),
];
/// From here on a number is this century in milliseconds, and no time that anybody waits for.
const MILLISECONDS: std::ops::Range<u64> = 1_000_000_000_000..4_102_444_800_000;

/// Forks that must be active from the first block.
const fn needed(config: &ChainConfig) -> [Key; 12] {
    [
        ("homesteadBlock", config.homestead_block),
        ("eip150Block", config.eip150_block),
        ("eip155Block", config.eip155_block),
        ("eip158Block", config.eip158_block),
        ("byzantiumBlock", config.byzantium_block),
        ("constantinopleBlock", config.constantinople_block),
        ("petersburgBlock", config.petersburg_block),
        ("istanbulBlock", config.istanbul_block),
        ("berlinBlock", config.berlin_block),
        ("londonBlock", config.london_block),
        ("shanghaiTime", config.shanghai_time),
        ("cancunTime", config.cancun_time),
    ]
}

/// Without meaning on a chain that starts after the merge, but not from another block than 0.
const fn optional(config: &ChainConfig) -> [Key; 4] {
    [
        ("muirGlacierBlock", config.muir_glacier_block),
        ("arrowGlacierBlock", config.arrow_glacier_block),
        ("grayGlacierBlock", config.gray_glacier_block),
        ("mergeNetsplitBlock", config.merge_netsplit_block),
    ]
}

/// Forks that change how blocks are executed, in order. Not all are known to this program.
const fn timed(config: &ChainConfig) -> [Key; 4] {
    [
        ("pragueTime", config.prague_time),
        ("osakaTime", config.osaka_time),
        ("amsterdamTime", config.amsterdam_time),
        ("bogotaTime", config.bogota_time),
    ]
}

/// Forks that change only how many blobs a block may have, in order. This chain has no blobs.
pub(super) const fn of_blobs(config: &ChainConfig) -> [Key; 5] {
    [
        ("bpo1Time", config.bpo1_time),
        ("bpo2Time", config.bpo2_time),
        ("bpo3Time", config.bpo3_time),
        ("bpo4Time", config.bpo4_time),
        ("bpo5Time", config.bpo5_time),
    ]
}

/// All members that are read.
pub(super) fn names() -> Vec<&'static str> {
    let none = ChainConfig::default();
    let forks = [&needed(&none)[..], &optional(&none), &timed(&none), &of_blobs(&none)].concat();
    forks.iter().map(|(name, _)| *name).chain(OTHERS).collect()
}

/// The forks of a chain whose block 0 has this timestamp. Those that it begins with get the time 0, so
/// that files which mean the same compare equal.
pub(super) fn schedule(config: &ChainConfig, begins: u64) -> Result<ForkSchedule, GenesisError> {
    check_beginning(config)?;
    let timed @ [_, osaka, ..] = timed(config);
    check_order(&timed)?;
    check_order(&[&[osaka][..], &of_blobs(config)].concat())?;
    let mut schedule = ForkSchedule::default();
    for (field, time) in timed {
        let Some(time) = time else { break };
        if MILLISECONDS.contains(&time) {
            let problem = format!("{time} is in milliseconds; write seconds: {}", time / 1_000);
            return Err(GenesisError::Field { field, problem });
        }
        let time = if time <= begins { 0 } else { time };
        schedule = schedule.with(field.trim_end_matches("Time"), time);
        if time == 0 && schedule.first_unknown().is_some() {
            return Err(GenesisError::ForkUnknown(field));
        }
    }
    Ok(schedule)
}

/// Reads the scheduled fees and gas limits of a chain whose block 0 has this timestamp.
pub(super) fn fees(config: &ChainConfig, begins: u64) -> Result<FeeSchedule, GenesisError> {
    let fees = list(config, ChangeList::Fees, |it| FeeSchedule::default().with_fees(it, begins))?;
    list(config, ChangeList::GasLimits, |it| fees.with_gas_limits(it, begins))
}

/// Reads the scheduled changes of parameters.
pub(super) fn parameters(
    config: &ChainConfig,
    begins: u64,
) -> Result<Vec<ParameterChange>, GenesisError> {
    list(config, ChangeList::Parameters, |it| ParameterChange::list(it, begins))
}

/// Reads a list, which is empty if the file omits it.
fn list<T>(
    config: &ChainConfig,
    list: ChangeList,
    read: impl FnOnce(&Value) -> Result<T, String>,
) -> Result<T, GenesisError> {
    read(config.extra_fields.get(list.key()).unwrap_or(&Value::Array(Vec::new())))
        .map_err(|problem| GenesisError::Field { field: list.key(), problem })
}

fn check_order(forks: &[Key]) -> Result<(), GenesisError> {
    for (&(earlier, first), &(later, second)) in forks.iter().zip(&forks[1..]) {
        if second.is_some_and(|second| first.is_none_or(|first| first > second)) {
            return Err(GenesisError::ForkOrder { earlier, later });
        }
    }
    Ok(())
}

fn check_beginning(config: &ChainConfig) -> Result<(), GenesisError> {
    if config.chain_id == 0 {
        return Err(GenesisError::ChainId);
    }
    if let Some((name, _)) = needed(config).iter().find(|(_, at)| *at != Some(0)) {
        return Err(GenesisError::ForkMissing(name));
    }
    if let Some((name, _)) = optional(config).iter().find(|(_, at)| at.is_some_and(|at| at != 0)) {
        return Err(GenesisError::ForkMissing(name));
    }
    if config.terminal_total_difficulty != Some(U256::ZERO) {
        return Err(GenesisError::ForkMissing("terminalTotalDifficulty"));
    }
    // Without `daoForkSupport`, or in block 0, which nobody executes, it changes nothing.
    if config.dao_fork_support && config.dao_fork_block.is_some_and(|block| block != 0) {
        return Err(GenesisError::ForkUnknown("daoForkBlock"));
    }
    Ok(())
}

/// Whether blocks may have legacy transactions without a chain id.
pub(super) fn takes_unprotected(config: &ChainConfig) -> Result<bool, GenesisError> {
    Ok(own_member(config, UNPROTECTED, "true or false")?.unwrap_or(false))
}

/// The contract that gives the times of further forks.
pub(super) fn fork_contract(config: &ChainConfig) -> Result<Option<Address>, GenesisError> {
    own_member(config, FORK_CONTRACT, "an address")
}

/// The state of another chain that block 0 continues.
pub(super) fn imported_state(
    config: &ChainConfig,
    has_bridge: bool,
) -> Result<Option<ImportedState>, GenesisError> {
    let field = ImportedState::KEY;
    let imported = own_member(config, field, "an object with the hashes root and genesisRoot")?;
    if imported.is_some() && has_bridge {
        let problem = "a chain with an imported state cannot have a bridge: no deposit backs the \
                       imported ether, so its holders could withdraw what others deposit";
        return Err(GenesisError::Field { field, problem: problem.to_owned() });
    }
    Ok(imported)
}

fn own_member<T: DeserializeOwned>(
    config: &ChainConfig,
    field: &'static str,
    what: &str,
) -> Result<Option<T>, GenesisError> {
    let Some(value) = config.extra_fields.get(field) else { return Ok(None) };
    let wrong = |_| GenesisError::Field { field, problem: format!("{value} is not {what}") };
    T::deserialize(value).map(Some).map_err(wrong)
}
