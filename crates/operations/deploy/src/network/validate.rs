//! The checks of `network.toml` that need no L1.

use std::{ops::RangeInclusive, path::Path};

use alloy::primitives::{Address, U256};
use ande_client::amount::wei;
use ande_config::{NetworkSettings, RawData};
use ande_contracts::AndeBridge::Committee;
use ande_l1::Finality;
use ande_preflight::REACHABLE_GAS_LIMIT;
use ande_primitives::fees::{FeeSchedule, MIN_SCHEDULED_GAS_LIMIT};
use ande_sync::GenesisStateFile;
use eyre::Result;
use serde_json::{Map, Value, json};
use url::Url;

use super::{
    file::{self, File},
    source::{Source, digits},
    spec::{Bridge, DAY, HOUR, Owner, Spec, Token, Validators},
    sponsor,
    steps::Addresses,
};

/// One of four validators may be faulty, and none of fewer.
const MIN_VALIDATORS: usize = 4;
/// The width of a certificate's bitmap.
const MAX_VALIDATORS: usize = 256;
/// A guardian who strikes every record ends the bridge after 30 days, so the owner must be able to
/// replace the guardian well before then.
const MAX_TIMELOCK_HOURS: u64 = 14 * 24;
/// The highest chain ID that wallets accept (EIP-2294, as MetaMask limits it).
const MAX_CHAIN_ID: u64 = 4_503_599_627_370_476;
/// With a longer batch interval, forced transactions and deposits are late.
const MAX_BATCH_INTERVAL_MS: u64 = 1_200_000;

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
    let (chain, mut roles) = (&file.chain, Roles { source, accounts: Vec::new() });
    let validators = validators(source, &file.validators, &mut roles);
    let gas_limits = MIN_SCHEDULED_GAS_LIMIT..=REACHABLE_GAS_LIMIT;
    let (rotation, windows) =
        (chain.rotation_interval.unwrap_or(100), chain.windows_per_epoch.unwrap_or(72));
    let imported = imported_state(source, file);
    let spec = Spec {
        name: source.text("name", &file.name, 64),
        deployer: source.address("deployer", &file.deployer),
        l1_chain_id: source.number("l1.chain_id", file.l1.chain_id, 1..=MAX_CHAIN_ID),
        chain_id: source.number("chain.id", chain.id, 1..=MAX_CHAIN_ID),
        gas_limit: source.number(
            "chain.gas_limit",
            chain.gas_limit.unwrap_or(60_000_000),
            gas_limits,
        ),
        rotation_interval: source.number("chain.rotation_interval", rotation, 1..=1_000_000) as u32,
        windows_per_epoch: source.number("chain.windows_per_epoch", windows, 2..=10_000) as u32,
        settings: settings(source, file),
        owner: owner(source, &file.owner, &mut roles),
        token: token(source, &file.stake_token, &mut roles, &validators),
        bridge: imported.is_none().then(|| {
            bridge(source, file.bridge.as_ref().unwrap_or(&file::Bridge::default()), &mut roles)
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
        // A string keeps its precision in every JSON reader.
        let (key, value) = (format!("fees.{name}"), Value::from(digits(value)));
        // These keys of a schedule's entry are not parameters.
        if ["time", "enabled", "version", "surplusTo"].contains(&name.as_str()) {
            source.problem(&key, "is unknown here; see docs/reference/network-file.md");
        } else if let Err(error) =
            FeeSchedule::default().with_fees(&json!([{ "time": 0, name: value }]), 0)
        {
            source.problem(&key, format!("is invalid: {error}"));
        }
        fees.insert(name.clone(), value);
    }
    fees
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
    let seats = owners.len().max(MIN_VALIDATORS) as u64..=MAX_VALIDATORS as u64;
    Validators {
        owners,
        min_stake,
        max: table.max.map(|max| source.number("validators.max", max, seats) as u16),
        slash_sink: table.slash_sink.as_ref().map(|sink| roles.read("validators.slash_sink", sink)),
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

fn bridge(source: &Source, table: &file::Bridge, roles: &mut Roles<'_>) -> Bridge {
    let attesters =
        source.list("bridge.attesters", &table.attesters, 1..=32, "entries { address, url }");
    let count = attesters.len().max(1) as u64;
    let threshold = table.threshold.unwrap_or(count * 2 / 3 + 1);
    let threshold = U256::from(source.number("bridge.threshold", threshold, count / 2 + 1..=count));
    let (mut keys, mut endpoints) = (Vec::new(), Vec::new());
    for (key, attester) in attesters {
        keys.push(roles.read(&format!("{key}.address"), &attester.address));
        endpoints.push(endpoint(source, &format!("{key}.url"), &attester.url));
    }
    let (delay, cap) =
        (table.withdrawal_delay_seconds.unwrap_or(DAY), table.deposit_cap_ether.as_ref());
    Bridge {
        committee: Committee { keys, endpoints, threshold },
        delay: source.number("bridge.withdrawal_delay_seconds", delay, 1..=7 * DAY),
        cap: source.amount("bridge.deposit_cap_ether", cap, Some(wei(1_000))),
    }
}

/// Checks the URL of an attester, which the contract publishes.
fn endpoint(source: &Source, key: &str, url: &str) -> String {
    let text = source.text(key, url, 256);
    match Url::parse(&text) {
        Ok(url) if !url.username().is_empty() || url.password().or(url.query()).is_some() => {
            source.problem(key, "becomes public: remove the user, password and query");
        }
        Ok(url) if ["http", "https"].contains(&url.scheme()) => {}
        _ if text.is_empty() => {}
        _ => source.problem(key, "must be a URL such as https://attester.example"),
    }
    text
}

/// The accounts that the file names, each with its key.
struct Roles<'a> {
    source: &'a Source,
    accounts: Vec<(String, Address)>,
}

impl Roles<'_> {
    fn list(
        &mut self,
        key: &str,
        list: &[String],
        count: RangeInclusive<usize>,
        what: &str,
    ) -> Vec<Address> {
        let list = self.source.list(key, list, count, what);
        list.iter().map(|(key, text)| self.read(key, text)).collect()
    }

    fn read(&mut self, key: &str, text: &str) -> Address {
        let address = self.source.address(key, text);
        if !address.is_zero() {
            self.accounts.push((key.to_owned(), address));
        }
        address
    }

    /// Rejects accounts that must not have their role.
    fn check(&self, spec: &Spec) {
        fn role(key: &str) -> &str {
            key.split('[').next().unwrap_or(key)
        }
        let planned = Addresses::new(spec);
        for (index, (key, address)) in self.accounts.iter().enumerate() {
            let reject = |text: &str| self.source.problem(key, text);
            let only_receives =
                matches!(role(key), "stake_token.recipients" | "validators.slash_sink");
            if *address == spec.deployer {
                reject("must not be the deployer, who keeps no role; name another account");
            }
            if [planned.token, planned.consensus].contains(address)
                || (*address == planned.timelock && !only_receives)
            {
                reject("must not be one of the network's own contracts; name another account");
            }
            for (other, _) in self.accounts[..index].iter().filter(|it| it.1 == *address) {
                if role(other) == role(key) {
                    reject(&format!("repeats {other}; list each account once"));
                } else if role(key) == "bridge.attesters"
                    && matches!(
                        role(other),
                        "validators.owners" | "owner.proposers" | "owner.guardian"
                    )
                {
                    reject(&format!("is also {other}; an attester must be an independent party"));
                }
            }
        }
    }
}
