//! The scheduled changes of fee parameters and of the gas limit (rule F13).

use std::{collections::BTreeMap, sync::Arc};

use alloy_primitives::{hex, keccak256};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{
    fees::{FeeParams, number},
    forks::{Parameter, ParameterSchedule, entries},
};

/// The lowest gas limit of a chain with fees, and of a scheduled change. It fits the largest
/// transaction of Osaka beside a closing call.
pub const MIN_SCHEDULED_GAS_LIMIT: u64 = 20_000_000;
/// Maximum number of entries in each list.
const MAX_ENTRIES: usize = 24;

/// `config.fees` and `config.gasLimits` of a genesis file, by time. Clones share the entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeeSchedule {
    /// `None` switches fees off.
    fees: Arc<BTreeMap<u64, Option<FeeParams>>>,
    /// The keys that each entry resets to their defaults by omitting them.
    resets: Arc<BTreeMap<u64, Vec<String>>>,
    gas_limits: Arc<BTreeMap<u64, u64>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct GasLimitEntry {
    #[serde(deserialize_with = "number")]
    gas_limit: u64,
}

impl FeeSchedule {
    /// Adds `config.fees`. `begins` is the timestamp of block 0.
    ///
    /// # Errors
    /// The first entry that is invalid, with the reason.
    pub fn with_fees(self, list: &Value, begins: u64) -> Result<Self, String> {
        let (mut earlier, mut resets) = (Map::new(), BTreeMap::new());
        let (mut is_interrupted, mut resumed_at) = (false, 0);
        let fees = entries(list, begins, MAX_ENTRIES, |time, mut entry| {
            if !is_enabled(&mut entry)? {
                is_interrupted = !resets.is_empty();
                return Ok(None);
            }
            if std::mem::take(&mut is_interrupted) {
                resumed_at = time;
            }
            let mut omitted = std::mem::take(&mut earlier);
            omitted.retain(|key, _| !entry.contains_key(key));
            let inheriting: Map<_, _> = omitted.clone().into_iter().chain(entry.clone()).collect();
            if params_of(&inheriting)?.version >= 2 {
                (entry, omitted) = (inheriting, Map::new());
            }
            omitted.retain(|key, value| !is_default(key, value));
            resets.insert(time, omitted.keys().cloned().collect());
            earlier = entry;
            Ok(Some(FeeParams { resumed_at, ..params_of(&earlier)? }))
        })?;
        Ok(Self { fees: Arc::new(fees), resets: Arc::new(resets), ..self })
    }

    /// Adds `config.gasLimits`. `begins` is the timestamp of block 0.
    ///
    /// # Errors
    /// The first entry that is invalid, with the reason.
    pub fn with_gas_limits(self, list: &Value, begins: u64) -> Result<Self, String> {
        let gas_limits = entries(list, begins, MAX_ENTRIES, |_, entry| {
            let entry = GasLimitEntry::deserialize(entry).map_err(|error| error.to_string())?;
            Parameter::GasLimit.check(entry.gas_limit.into()).map(|()| entry.gas_limit)
        })?;
        Ok(Self { gas_limits: Arc::new(gas_limits), ..self })
    }

    /// Lays changed parameters over the entries (rule F17). They never switch fees on or off.
    #[must_use]
    pub fn with_parameters(&self, parameters: &ParameterSchedule) -> Self {
        let fees = |time| self.at(time).map(|params| params.overlaid(&parameters.at(time)));
        let gas_limit =
            |time| parameters.at(time).number(Parameter::GasLimit).or(self.target_gas_limit(time));
        let (mut all_fees, mut gas_limits) = (BTreeMap::new(), BTreeMap::new());
        all_fees.extend(self.fees.keys().map(|&time| (time, fees(time))));
        gas_limits
            .extend(self.gas_limits.keys().filter_map(|&time| Some((time, gas_limit(time)?))));
        for time in parameters.times() {
            let before = time.checked_sub(1);
            if fees(time) != before.and_then(fees) {
                all_fees.insert(time, fees(time));
            }
            if gas_limit(time) != before.and_then(gas_limit) {
                gas_limits.extend(gas_limit(time).map(|limit| (time, limit)));
            }
        }
        Self { fees: Arc::new(all_fees), gas_limits: Arc::new(gas_limits), ..self.clone() }
    }

    /// Returns the parameters that are scheduled for a block with this timestamp.
    #[must_use]
    pub fn at(&self, timestamp: u64) -> Option<&FeeParams> {
        self.fees.range(..=timestamp).next_back()?.1.as_ref()
    }

    /// Returns the times and parameters of the entries that have fees on.
    pub fn enabled(&self) -> impl Iterator<Item = (u64, &FeeParams)> {
        self.fees.iter().filter_map(|(time, params)| Some((*time, params.as_ref()?)))
    }

    /// Returns the keys that the entry with this time resets to their defaults by omitting them. Only
    /// version 1 does that.
    #[must_use]
    pub fn reset_keys(&self, time: u64) -> &[String] {
        self.resets.get(&time).map_or(&[], Vec::as_slice)
    }

    /// Returns the gas limit towards which a block with this timestamp moves.
    #[must_use]
    pub fn target_gas_limit(&self, timestamp: u64) -> Option<u64> {
        self.gas_limits.range(..=timestamp).next_back().map(|(_, limit)| *limit)
    }

    /// Returns a hash of each entry of `config.fees` with its time, by which nodes compare them.
    pub fn fee_changes(&self) -> impl Iterator<Item = (String, u64)> {
        let encode = |params: &Option<FeeParams>| params.map(|it| it.encode()).unwrap_or_default();
        self.fees.iter().map(move |(time, params)| change(*time, &encode(params)))
    }

    /// Returns a hash of each entry of `config.gasLimits` with its time.
    pub fn gas_limit_changes(&self) -> impl Iterator<Item = (String, u64)> {
        self.gas_limits.iter().map(|(time, limit)| change(*time, &limit.to_be_bytes()))
    }
}

/// Returns the gas limit after a parent's: one step of less than 1/1024 towards `target`, as
/// Ethereum allows.
#[must_use]
pub fn step_gas_limit(parent: u64, target: u64) -> u64 {
    let step = (parent / 1_024).saturating_sub(1);
    target.clamp(parent - step, parent.saturating_add(step))
}

/// Takes the key `enabled` out of an entry of `config.fees`.
fn is_enabled(entry: &mut Map<String, Value>) -> Result<bool, String> {
    match entry.remove("enabled") {
        Some(Value::Bool(false)) if entry.is_empty() => Ok(false),
        Some(Value::Bool(false)) => Err("an entry that is not enabled has only a time".into()),
        None | Some(Value::Bool(true)) => Ok(true),
        Some(other) => Err(format!("enabled is {other}; use true or false")),
    }
}

fn params_of(entry: &Map<String, Value>) -> Result<FeeParams, String> {
    let params = FeeParams::deserialize(entry).map_err(|error| error.to_string())?;
    params.check().map(|()| params)
}

fn is_default(key: &str, value: &Value) -> bool {
    params_of(&Map::from_iter([(key.to_owned(), value.clone())])) == Ok(FeeParams::default())
}

fn change(time: u64, content: &[u8]) -> (String, u64) {
    (hex::encode(&keccak256([&time.to_be_bytes(), content].concat())[..6]), time)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::forks::ParameterChange;

    const MAX_SCHEDULED_GAS_LIMIT: u64 = *Parameter::GasLimit.range().end() as u64;

    fn fees(list: &Value) -> Result<FeeSchedule, String> {
        FeeSchedule::default().with_fees(list, 50)
    }

    #[test]
    fn each_entry_applies_from_its_time_and_has_its_own_defaults_in_version_1() {
        let schedule = fees(&json!([
            { "time": 100, "minFee": "0x10", "reserve": "30000000000000000000" },
            { "time": "200", "batchGas": 1_000_000 },
            { "time": 300, "enabled": false },
        ]))
        .unwrap();
        let first = FeeParams { min_fee: 16, reserve: 3 * 10u128.pow(19), ..FeeParams::default() };
        let second = FeeParams { batch_gas: 1_000_000, ..FeeParams::default() };
        let at = [99, 100, 199, 200, 300].map(|time| schedule.at(time).copied());
        assert_eq!(at, [None, Some(first), Some(first), Some(second), None]);
        assert_eq!(schedule.reset_keys(200), ["minFee", "reserve"]);
    }

    #[test]
    fn from_version_2_on_an_entry_keeps_the_keys_that_it_omits() {
        let schedule = fees(&json!([
            { "time": 0, "batchGas": 1_000_000, "doubling": 120 },
            { "time": 100, "surplusTo": crate::fees::FUND },
            { "time": 200, "version": 2, "notice": 5 },
            { "time": 300, "minFee": 7 },
            { "time": 400, "enabled": false },
            { "time": 500 },
            { "time": 600, "notice": 6 },
        ]))
        .unwrap();
        let old = FeeParams { surplus_to: crate::fees::FUND, ..FeeParams::default() };
        let kept = FeeParams { version: 2, notice: 5, min_fee: 7, ..old };
        let resumed = FeeParams { resumed_at: 500, ..kept };
        let at = [100, 300, 500, 600].map(|time| *schedule.at(time).unwrap());
        assert_eq!(at, [old, kept, resumed, FeeParams { notice: 6, ..resumed }]);
        assert_eq!(schedule.reset_keys(100), ["batchGas"]);
        assert!([200, 300, 500].iter().all(|time| schedule.reset_keys(*time).is_empty()));
    }

    #[test]
    fn a_changed_parameter_outlasts_later_entries_and_switches_nothing_on() {
        let entries = fees(&json!([
            { "time": 100, "version": 2, "minFee": 5, "notice": 1 },
            { "time": 300, "minFee": 6, "notice": 2 },
            { "time": 400, "enabled": false },
        ]));
        let changes = json!([
            { "time": 60, "doubling": 9 },
            { "time": 200, "minFee": 7, "gasLimit": 30_000_000 },
            { "time": 250, "blockTimeMs": 500 },
            { "time": 500, "minFee": 8 },
        ]);
        let changes = ParameterSchedule::new(&ParameterChange::list(&changes, 0).unwrap());
        let schedule = entries.unwrap().with_parameters(&changes);
        let at = |time| schedule.at(time).map(|it| (it.min_fee, it.notice, it.doubling));
        assert_eq!(
            [60, 100, 199, 200, 300, 400, 500].map(at),
            [None, Some((5, 1, 9)), Some((5, 1, 9)), Some((7, 1, 9)), Some((7, 2, 9)), None, None]
        );
        assert_eq!(
            [199, 200].map(|time| schedule.target_gas_limit(time)),
            [None, Some(30_000_000)]
        );
        assert_eq!(schedule.fee_changes().map(|it| it.1).collect::<Vec<_>>(), [100, 200, 300, 400]);
        assert_eq!(schedule.gas_limit_changes().count(), 1);
    }

    #[test]
    fn a_wrong_entry_is_named_with_its_remedy() {
        for (list, problem) in [
            (json!({ "time": 0 }), "write a list"),
            (json!([{}]), "entry 1: it needs a time"),
            (json!([{ "time": 1_800_000_000_000_u64 }]), "in Unix seconds"),
            (json!([{ "time": 70 }, { "time": 70 }]), "entry 2: its time must be later"),
            (json!([{ "time": 0, "minfee": 1 }]), "unknown field `minfee`, expected one of"),
            (json!([{ "time": 0, "version": 3 }]), "version is 3; use 1 to 2"),
            (json!([{ "time": 0, "resumedAt": 3 }]), "unknown field `resumedAt`"),
            (json!([{ "time": 0, "doubling": 0 }]), "doubling is 0; use 1 to 86400"),
            (json!([{ "time": 0, "idleIntervalMs": 1_200_001 }]), "use 0 to 1200000"),
            (json!([{ "time": 0, "enabled": false, "minFee": 1 }]), "has only a time"),
            (json!(vec![json!({ "time": 0 }); 25]), "the maximum is 24"),
        ] {
            let error = fees(&list).unwrap_err();
            assert!(error.contains(problem), "{error}");
        }
        let low = FeeSchedule::default().with_gas_limits(&json!([{"time": 0, "gasLimit": 5}]), 0);
        assert!(low.unwrap_err().contains("gasLimit is 5; use 20000000"));
    }

    #[test]
    fn hashes_differ_exactly_when_the_rules_do() {
        let hash = |entry: Value| fees(&json!([entry])).unwrap().fee_changes().next().unwrap().0;
        let plain = hash(json!({ "time": 0 }));
        assert_eq!(plain, hash(json!({ "time": 50, "enabled": true, "doubling": "0x78" })));
        // Nodes of different releases compare this value.
        assert_eq!(plain, "1321ed15e833");
        let mut others = vec![json!({ "time": 51 }), json!({ "time": 0, "enabled": false })];
        others.push(json!({ "time": 0, "version": 2 }));
        others.push(json!({ "time": 0, "surplusTo": crate::fees::FUND }));
        let keys = ["minFee", "batchGas", "gasTarget", "byteTarget", "reserve", "idleIntervalMs"];
        others.extend(keys.map(|key| json!({ "time": 0, key: 200_000 })));
        let keys = ["doubling", "reportBlocks", "notice", "maxL1Tip"];
        others.extend(keys.map(|key| json!({ "time": 0, key: 7 })));
        for other in others {
            assert_ne!(plain, hash(other.clone()), "{other}");
        }
    }

    proptest! {
        #[test]
        fn the_gas_limit_approaches_its_target_within_ethereums_bound(
            parent in 5_000..MAX_SCHEDULED_GAS_LIMIT,
            target in MIN_SCHEDULED_GAS_LIMIT..MAX_SCHEDULED_GAS_LIMIT,
        ) {
            let next = step_gas_limit(parent, target);
            prop_assert!(next.abs_diff(parent) < parent / 1_024);
            prop_assert!(next == target || next.abs_diff(parent) == parent / 1_024 - 1);
            prop_assert!(next.abs_diff(target) <= parent.abs_diff(target));
        }
    }
}
