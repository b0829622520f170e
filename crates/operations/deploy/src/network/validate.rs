//! The checks of `network.toml` that need no L1.

use std::path::Path;

use alloy::primitives::U128;
use ande_client::amount::wei;
use ande_config::{NetworkSettings, RawData};
use ande_l1::Finality;
use ande_preflight::REACHABLE_GAS_LIMIT;
use ande_primitives::{
    fees::MIN_SCHEDULED_GAS_LIMIT,
    forks::{Parameter, Unit},
};
use ande_sync::GenesisStateFile;
use ande_util::amount::{WEI, parse_wei};
use eyre::Result;
use serde_json::{Map, Value};

use super::{
    bridge, epochs,
    file::{self, File},
    roles::Roles,
    source::{Source, digits},
    spec::{DAY, HOUR, Owner, Spec, Token, Validators},
    sponsor,
};

/// The block gas limit of a network whose file names none.
pub const DEFAULT_GAS_LIMIT: u64 = 60_000_000;
/// One of four validators may be faulty, and none of fewer.
const MIN_VALIDATORS: usize = 4;
/// The width of a certificate's bitmap.
const MAX_VALIDATORS: usize = 256;
/// The owner must be able to replace a guardian that does not lift its strike before records are so
/// overdue that nodes accept only forced transactions.
const MAX_TIMELOCK_HOURS: u64 = 14 * 24;
/// The highest chain ID that wallets accept (EIP-2294, as MetaMask limits it).
const MAX_CHAIN_ID: u64 = 4_503_599_627_370_476;
/// With a longer batch interval, forced transactions and deposits are late.
const MAX_BATCH_INTERVAL_MS: u64 = 1_200_000;
/// A lower price per gas without a unit is plainly meant as gwei, not as wei.
const MIN_BARE_PRICE: u128 = 1_000;
/// A lower reserve without a unit is plainly meant as ether or gwei, not as wei.
const MIN_BARE_RESERVE: u128 = 1_000_000_000_000;

/// Reads and checks the file. The source serves the later checks against L1.
///
/// # Errors
/// Lists every wrong value with its line.
pub(super) fn read(path: &Path) -> Result<(Source, Spec)> {
    let (source, file) = Source::open(path)?;
    let spec = spec(&source, &file);
    source.check().map(|()| (source, spec))
}

fn spec(source: &Source, file: &File) -> Spec {
    let (chain, mut roles) = (&file.chain, Roles::new(source));
    let validators = validators(source, &file.validators, &mut roles);
    let gas_limits = MIN_SCHEDULED_GAS_LIMIT..=REACHABLE_GAS_LIMIT;
    let settings = settings(source, file);
    let (rotation_interval, windows_per_epoch) = epochs::read(source, file, settings.block_time_ms);
    let imported = imported_state(source, file);
    let spec = Spec {
        name: source.text("name", &file.name, 64),
        deployer: source.address("deployer", &file.deployer),
        l1_chain_id: source.number("l1.chain_id", file.l1.chain_id, 1..=MAX_CHAIN_ID),
        chain_id: source.number("chain.id", chain.id, 1..=MAX_CHAIN_ID),
        gas_limit: source.number(
            "chain.gas_limit",
            chain.gas_limit.unwrap_or(DEFAULT_GAS_LIMIT),
            gas_limits,
        ),
        rotation_interval,
        windows_per_epoch,
        settings,
        owner: owner(source, &file.owner, &mut roles),
        token: token(source, &file.stake_token, &mut roles, &validators),
        bridge: imported.is_none().then(|| {
            bridge::read(
                source,
                file.bridge.as_ref().unwrap_or(&file::Bridge::default()),
                &mut roles,
            )
        }),
        imported,
        fees: fees(source, file),
        sponsor: file.sponsor.as_ref().map(|table| sponsor::terms(source, table)),
        has_pool_factory: file.pools.factory,
        validators,
    };
    if chain.id != 0 && chain.id == file.l1.chain_id {
        let text = "must differ from l1.chain_id, or transactions would be valid on both chains";
        source.problem("chain.id", text);
    }
    roles.check(&spec);
    spec
}

/// Checks `chain.imported_state`, and rejects the sections that need a bridge.
fn imported_state(source: &Source, file: &File) -> Option<GenesisStateFile> {
    const KEY: &str = "chain.imported_state";
    let root = file.chain.imported_state.as_ref()?.parse().ok();
    let state = GenesisStateFile::new(&source.path, root.unwrap_or_default());
    if root.is_none() {
        source.problem(KEY, "must be the old chain's state root in quotes: 0x and 64 hex digits");
    } else if let Err(error) = state.check() {
        source.problem(KEY, format!("needs its file from `ande network import`: {error}"));
    }
    for (section, is_present, reason) in [
        (
            "bridge",
            file.bridge.is_some(),
            "holders of the imported ether could withdraw what others deposit",
        ),
        ("fees", file.fees.is_some(), "fees need a bridge; set pool.min_tip on the nodes instead"),
    ] {
        if is_present {
            source.problem(section, format!("must be removed with {KEY}: {reason}"));
        }
    }
    Some(state)
}

fn settings(source: &Source, file: &File) -> NetworkSettings {
    let (File { chain, batches, .. }, usual) = (file, NetworkSettings::default());
    let block_time_ms = chain.block_time_ms.unwrap_or(usual.block_time_ms);
    let block_time_ms = source.number("chain.block_time_ms", block_time_ms, 50..=60_000);
    let heartbeat_ms = chain.heartbeat_ms.unwrap_or(usual.heartbeat_ms.max(block_time_ms));
    let interval_ms = batches.interval_ms.unwrap_or(usual.batch_interval_ms);
    let batch_data = batches.data.unwrap_or(usual.batch_data);
    let l1_finality = file.l1.finality.unwrap_or(usual.l1_finality);
    if let Finality::Depth(depth) = l1_finality {
        source.number("l1.finality.depth", depth, 0..=10_000);
    }
    NetworkSettings {
        block_time_ms,
        heartbeat_ms: source.number("chain.heartbeat_ms", heartbeat_ms, block_time_ms..=60_000),
        l1_finality,
        batch_interval_ms: source.number(
            "batches.interval_ms",
            interval_ms,
            100..=MAX_BATCH_INTERVAL_MS,
        ),
        // Otherwise a large batch would still use blobs, and nodes would need a beacon node.
        batch_max_blobs: if batch_data == RawData::Calldata { 0 } else { usual.batch_max_blobs },
        batch_data,
        ..usual
    }
}

fn fees(source: &Source, file: &File) -> Map<String, Value> {
    let mut fees = Map::new();
    for (name, value) in file.fees.iter().flatten() {
        match fee_value(name, &digits(value).unwrap_or_default()) {
            // A string keeps its precision in every JSON reader.
            Ok(value) => drop(fees.insert(name.clone(), value.into())),
            Err(problem) => source.problem(&format!("fees.{name}"), problem),
        }
    }
    fees
}

/// Returns the value of a fee parameter as the genesis has it, or the problem.
fn fee_value(name: &str, text: &str) -> Result<String, String> {
    let parameter = Parameter::from_name(name).filter(|parameter| parameter.is_of_fees());
    let parameter = parameter.ok_or("is unknown here; see docs/reference/network-file.md")?;
    let (unit, min_bare) = match parameter {
        Parameter::Reserve => ("ether", MIN_BARE_RESERVE),
        _ => ("gwei", MIN_BARE_PRICE),
    };
    // A plain number keeps its text, because `verify` compares the genesis.
    let plain = text.parse::<U128>().ok().filter(|_| !text.is_empty()).map(|it| it.to::<u128>());
    let (value, text) = match (parameter.unit(), plain) {
        (Unit::Wei, Some(wei)) if (1..min_bare).contains(&wei) => {
            return Err(format!(
                "is only {wei} wei: write \"{wei}{unit}\", or \"{wei}wei\" if you mean that"
            ));
        }
        (_, Some(value)) => (value, text.to_owned()),
        (Unit::Wei, None) => {
            let wei = parse_wei(text, WEI).ok().and_then(|wei| u128::try_from(wei).ok());
            let wei = wei.ok_or(format!(
                "must be whole wei, or an amount with its unit in quotes, such as \"0.01{unit}\""
            ))?;
            (wei, wei.to_string())
        }
        (Unit::Seconds, None) => return Err("must be a whole number of seconds".into()),
        (Unit::Millis, None) => return Err("must be a whole number of milliseconds".into()),
        (Unit::Number | Unit::Place, None) => return Err("must be a whole number".into()),
    };
    parameter.check(value).map(|()| text).map_err(|error| format!("is invalid: {error}"))
}

fn owner(source: &Source, table: &file::Owner, roles: &mut Roles<'_>) -> Owner {
    let (hours, days) = (table.timelock_hours.unwrap_or(48), table.fork_notice_days.unwrap_or(7));
    Owner {
        proposers: roles.list("owner.proposers", &table.proposers, 1..=16, "multisig addresses"),
        executors: roles.list("owner.executors", &table.executors, 0..=16, "addresses"),
        delay: HOUR * source.number("owner.timelock_hours", hours, 48..=MAX_TIMELOCK_HOURS),
        guardian: roles.read("owner.guardian", &table.guardian),
        fork_notice: DAY * source.number("owner.fork_notice_days", days, 1..=90),
    }
}

fn validators(source: &Source, table: &file::Validators, roles: &mut Roles<'_>) -> Validators {
    let count = MIN_VALIDATORS..=MAX_VALIDATORS;
    let owners = roles.list("validators.owners", &table.owners, count, "addresses");
    let min_stake =
        source.amount("validators.min_stake", table.min_stake.as_ref(), Some(wei(1_000)));
    if min_stake < wei(1) || min_stake.bit_len() > 96 {
        source.problem("validators.min_stake", "must be from 1 to 79 billion tokens");
    }
    if table.slash_sink.is_some() {
        let text = "must be removed: slashed stake is always burnt, because a recipient would gain \
                    from an offence of its own pool";
        source.problem("validators.slash_sink", text);
    }
    let seats = owners.len().max(MIN_VALIDATORS) as u64..=MAX_VALIDATORS as u64;
    Validators {
        owners,
        min_stake,
        max: table.max.map(|max| source.number("validators.max", max, seats) as u16),
    }
}

fn token(
    source: &Source,
    table: &file::StakeToken,
    roles: &mut Roles<'_>,
    validators: &Validators,
) -> Token {
    let file::StakeToken { address, name, symbol, per_validator, recipients } = table;
    if let Some(address) = address {
        for (key, is_present) in [
            ("stake_token.name", name.is_some()),
            ("stake_token.symbol", symbol.is_some()),
            ("stake_token.per_validator", per_validator.is_some()),
            ("stake_token.recipients", recipients.is_some()),
        ] {
            if is_present {
                source.problem(key, "is for a new token: remove it or stake_token.address");
            }
        }
        return Token::Existing(source.address("stake_token.address", address));
    }
    let each = source.amount(
        "stake_token.per_validator",
        per_validator.as_ref(),
        Some(validators.min_stake),
    );
    if each < validators.min_stake {
        let text = "must be at least validators.min_stake, or no validator could register";
        source.problem("stake_token.per_validator", text);
    }
    let mut grants: Vec<_> = validators.owners.iter().map(|owner| (*owner, each)).collect();
    let (recipients, what) =
        (recipients.as_deref().unwrap_or_default(), "entries { address, amount }");
    for (key, recipient) in source.list("stake_token.recipients", recipients, 0..=256, what) {
        let amount = source.amount(&format!("{key}.amount"), recipient.amount.as_ref(), None);
        grants.push((roles.read(&format!("{key}.address"), &recipient.address), amount));
    }
    Token::New {
        name: source.text("stake_token.name", name.as_deref().unwrap_or_default(), 31),
        symbol: source.text("stake_token.symbol", symbol.as_deref().unwrap_or_default(), 11),
        grants,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fee_parameters_take_units_or_the_problem_shows_the_form() {
        for (name, text, value) in [
            ("minFee", "0.01gwei", "10000000"),
            ("minFee", "0x989680", "0x989680"),
            ("minFee", "1wei", "1"),
            ("maxL1Tip", "0", "0"),
            ("reserve", "20 ether", "20000000000000000000"),
            ("doubling", "60", "60"),
        ] {
            assert_eq!(fee_value(name, text).as_deref(), Ok(value));
        }
        for (name, text, words) in [
            ("minFee", "", "such as \"0.01gwei\""),
            ("minFee", "0.01", "such as \"0.01gwei\""),
            ("minFee", "1", "write \"1gwei\", or \"1wei\""),
            ("minFee", "1ether", "is invalid"),
            ("reserve", "2", "write \"2ether\""),
            ("notice", "1m", "a whole number of seconds"),
            ("gasLimit", "30000000", "is unknown"),
        ] {
            let problem = fee_value(name, text).unwrap_err();
            assert!(problem.contains(words), "{name} = {text}: {problem}");
        }
    }
}
