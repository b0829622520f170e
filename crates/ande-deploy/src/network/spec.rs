//! The content of `network.toml`, with every check that needs no L1.

use alloy::primitives::{Address, U256};
use ande_client::amount::wei;
use ande_config::{NetworkSettings, RawData};
use ande_contracts::{AndeBridge::Committee, AndeSponsor::SponsorTerms};
use ande_fees::{FeeSchedule, MIN_SCHEDULED_GAS_LIMIT};
use ande_l1::Finality;
use ande_node::REACHABLE_GAS_LIMIT;
use ande_sync::GenesisStateFile;
use eyre::Result;
use serde_json::{Map, Value, json};
use url::Url;

use super::{import, source::Source, sponsor, steps::Addresses};

pub(super) const HOUR: u64 = 3_600;
pub(super) const DAY: u64 = 24 * HOUR;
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
    pub(super) sponsor: SponsorTerms,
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
    pub(super) slash_sink: Option<Address>,
}

/// `[stake_token]`
#[derive(Debug)]
pub(super) enum Token {
    Existing(Address),
    New { name: String, symbol: String, grants: Vec<(Address, U256)> },
}

/// `[bridge]`
#[derive(Debug)]
pub(super) struct Bridge {
    pub(super) committee: Committee,
    pub(super) delay: u64,
    /// The deposit cap while each listed validator has the minimum stake.
    pub(super) cap: U256,
}

impl Spec {
    /// Reads all values.
    ///
    /// # Errors
    /// Lists every wrong value with its line.
    pub(super) fn read(source: &Source) -> Result<Self> {
        let mut roles = Roles { source, accounts: Vec::new() };
        let validators = Validators::read(source, &mut roles);
        let gas_limits = MIN_SCHEDULED_GAS_LIMIT..=REACHABLE_GAS_LIMIT;
        let imported = import::read_key(source);
        let spec = Self {
            name: source.text("name", 64),
            deployer: source.address("deployer"),
            l1_chain_id: source.number("l1.chain_id", None, 1..=MAX_CHAIN_ID),
            chain_id: source.number("chain.id", None, 1..=MAX_CHAIN_ID),
            gas_limit: source.number("chain.gas_limit", Some(60_000_000), gas_limits),
            rotation_interval: source.number("chain.rotation_interval", Some(100), 1..=1_000_000)
                as u32,
            windows_per_epoch: source.number("chain.windows_per_epoch", Some(72), 2..=10_000)
                as u32,
            settings: settings(source),
            owner: Owner::read(source, &mut roles),
            token: Token::read(source, &mut roles, &validators),
            bridge: imported.is_none().then(|| Bridge::read(source, &mut roles)),
            imported,
            fees: fees(source),
            sponsor: sponsor::terms(source),
            validators,
        };
        let given = |key| source.item(key).and_then(toml_edit::Item::as_integer);
        if given("chain.id").is_some() && given("chain.id") == given("l1.chain_id") {
            let text =
                "must differ from l1.chain_id, or transactions would be valid on both chains";
            source.problem("chain.id", text);
        }
        roles.check(&spec);
        source.check().map(|()| spec)
    }

    /// Returns the stake of the listed validators if each has the minimum.
    pub(super) fn launch_stake(&self) -> U256 {
        self.validators.min_stake * U256::from(self.validators.owners.len())
    }

    /// Returns the deposit cap as the bridge stores it: in wei per whole staked token.
    pub(super) fn wei_per_token(&self, bridge: &Bridge) -> U256 {
        let tokens = self.validators.min_stake / wei(1) * U256::from(self.validators.owners.len());
        bridge.cap.div_ceil(tokens)
    }
}

fn settings(source: &Source) -> NetworkSettings {
    let usual = NetworkSettings::default();
    let block_time_ms =
        source.number("chain.block_time_ms", Some(usual.block_time_ms), 50..=60_000);
    let heartbeat_ms = Some(usual.heartbeat_ms.max(block_time_ms));
    let batch_data = source.item("batches.data").map_or(usual.batch_data, |item| {
        serde_json::from_value(item.as_str().into()).unwrap_or_else(|_| {
            let text = r#"must be "auto", "blobs", "calldata" or "celestia""#;
            source.problem("batches.data", text);
            usual.batch_data
        })
    });
    let l1_finality = source.item("l1.finality").map_or(usual.l1_finality, |item| {
        if item.is_table_like() {
            return Finality::Depth(source.number("l1.finality.depth", None, 0..=10_000));
        }
        serde_json::from_value(item.as_str().into()).unwrap_or_else(|_| {
            source.problem("l1.finality", r#"must be "finalized", "safe" or { depth = BLOCKS }"#);
            usual.l1_finality
        })
    });
    let intervals = 100..=MAX_BATCH_INTERVAL_MS;
    NetworkSettings {
        block_time_ms,
        heartbeat_ms: source.number("chain.heartbeat_ms", heartbeat_ms, block_time_ms..=60_000),
        l1_finality,
        batch_interval_ms: source.number(
            "batches.interval_ms",
            Some(usual.batch_interval_ms),
            intervals,
        ),
        // Otherwise a large batch would still use blobs, and nodes would need a beacon node.
        batch_max_blobs: if batch_data == RawData::Calldata { 0 } else { usual.batch_max_blobs },
        batch_data,
        ..usual
    }
}

fn fees(source: &Source) -> Map<String, Value> {
    let mut fees = Map::new();
    let Some(item) = source.item("fees") else { return fees };
    let Some(table) = item.as_table_like() else {
        source.problem("fees", "must be a table with keys");
        return fees;
    };
    // The other keys of an entry are not parameters, and remain unknown.
    let others = ["time", "enabled", "version", "surplusTo"];
    for (name, _) in table.iter().filter(|it| !others.contains(&it.0)) {
        let key = format!("fees.{name}");
        let Some(item) = source.item(&key) else { continue };
        // A string keeps its precision in every JSON reader.
        let number = item.as_integer().map(|number| number.to_string());
        let value = Value::from(number.as_deref().or(item.as_str()));
        if let Err(error) =
            FeeSchedule::default().with_fees(&json!([{ "time": 0, name: value }]), 0)
        {
            source.problem(&key, format!("is invalid: {error}"));
        }
        fees.insert(name.to_owned(), value);
    }
    fees
}

impl Owner {
    fn read(source: &Source, roles: &mut Roles<'_>) -> Self {
        let proposers = source.list("owner.proposers", 1..=16, "multisig addresses");
        let executors = source.list("owner.executors", 0..=16, "addresses");
        Self {
            proposers: proposers.iter().map(|key| roles.read(key)).collect(),
            executors: executors.iter().map(|key| roles.read(key)).collect(),
            delay: HOUR * source.number("owner.timelock_hours", Some(48), 48..=MAX_TIMELOCK_HOURS),
            guardian: roles.read("owner.guardian"),
            fork_notice: DAY * source.number("owner.fork_notice_days", Some(7), 1..=90),
        }
    }
}

impl Validators {
    fn read(source: &Source, roles: &mut Roles<'_>) -> Self {
        let owners = source.list("validators.owners", MIN_VALIDATORS..=MAX_VALIDATORS, "addresses");
        let min_stake = source.amount("validators.min_stake", Some(wei(1_000)));
        if min_stake < wei(1) || min_stake.bit_len() > 96 {
            source.problem("validators.min_stake", "must be from 1 to 79 billion tokens");
        }
        let seats = owners.len().max(MIN_VALIDATORS) as u64..=MAX_VALIDATORS as u64;
        let (max, sink) = ("validators.max", "validators.slash_sink");
        Self {
            owners: owners.iter().map(|key| roles.read(key)).collect(),
            min_stake,
            max: source.item(max).map(|_| source.number(max, None, seats) as u16),
            slash_sink: source.item(sink).map(|_| roles.read(sink)),
        }
    }
}

impl Token {
    fn read(source: &Source, roles: &mut Roles<'_>, validators: &Validators) -> Self {
        if source.item("stake_token.address").is_some() {
            for name in ["name", "symbol", "per_validator", "recipients"] {
                let key = format!("stake_token.{name}");
                if source.item(&key).is_some() {
                    source.problem(&key, "is for a new token: remove it or stake_token.address");
                }
            }
            return Self::Existing(source.address("stake_token.address"));
        }
        let each = source.amount("stake_token.per_validator", Some(validators.min_stake));
        if each < validators.min_stake {
            let text = "must be at least validators.min_stake, or no validator could register";
            source.problem("stake_token.per_validator", text);
        }
        let mut grants: Vec<_> = validators.owners.iter().map(|owner| (*owner, each)).collect();
        for key in source.list("stake_token.recipients", 0..=256, "entries { address, amount }") {
            let amount = source.amount(&format!("{key}.amount"), None);
            grants.push((roles.read(&format!("{key}.address")), amount));
        }
        let (name, symbol) = ("stake_token.name", "stake_token.symbol");
        Self::New { name: source.text(name, 31), symbol: source.text(symbol, 11), grants }
    }
}

impl Bridge {
    fn read(source: &Source, roles: &mut Roles<'_>) -> Self {
        let attesters = source.list("bridge.attesters", 1..=32, "entries { address, url }");
        let count = attesters.len().max(1) as u64;
        let threshold =
            source.number("bridge.threshold", Some(count * 2 / 3 + 1), count / 2 + 1..=count);
        let keys = attesters.iter().map(|key| roles.read(&format!("{key}.address"))).collect();
        let endpoints = attesters.iter().map(|key| endpoint(source, &format!("{key}.url")));
        Self {
            committee: Committee {
                keys,
                endpoints: endpoints.collect(),
                threshold: U256::from(threshold),
            },
            delay: source.number("bridge.withdrawal_delay_seconds", Some(DAY), 1..=7 * DAY),
            cap: source.amount("bridge.deposit_cap_ether", Some(wei(1_000))),
        }
    }
}

/// Reads the URL of an attester, which the contract publishes.
fn endpoint(source: &Source, key: &str) -> String {
    let text = source.text(key, 256);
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
    fn read(&mut self, key: &str) -> Address {
        let address = self.source.address(key);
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
        let planned = Addresses::of(spec);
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
