//! Changes of parameters, and the values that they give each block (rule F17).

use std::{collections::BTreeMap, sync::Arc};

use alloy_primitives::{B256, U128, hex, keccak256};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{ChangeList, DATA_PLACES, Parameter, Unit, entries::entries};

/// The most changes that the contract locks in, and that a genesis file may list.
pub(super) const MAX_CHANGES: usize = 512;

/// New values for some parameters, from a time on. Parameters are keyed by name, because the contract
/// may have one that this binary does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParameterChange {
    /// The timestamp of the first block with these values.
    pub time: u64,
    /// The values by name.
    pub settings: BTreeMap<String, U128>,
}

impl ParameterChange {
    /// Converts the contract's keys and values. The last value of a repeated key applies.
    pub fn from_keys(time: u64, settings: impl IntoIterator<Item = (B256, u128)>) -> Self {
        // The owner can write any bytes, and names reach logs and terminals.
        let name = |key: B256| {
            let length = key.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            key[..length].escape_ascii().to_string()
        };
        let settings = settings.into_iter().map(|(key, value)| (name(key), U128::from(value)));
        Self { time, settings: settings.collect() }
    }

    /// Reads `config.parameters` of a genesis file. `begins` is the timestamp of block 0.
    ///
    /// # Errors
    /// The first entry that is invalid, with the reason.
    pub fn list(list: &Value, begins: u64) -> Result<Vec<Self>, String> {
        let changes = entries(list, begins, MAX_CHANGES, |time, entry| {
            let settings = entry.into_iter().map(setting).collect::<Result<_, _>>()?;
            let change = Self { time, settings };
            change.values().map(|_| change)
        })?;
        Ok(changes.into_values().collect())
    }

    /// Returns the change as an entry of `config.parameters`.
    #[must_use]
    pub fn to_entry(&self) -> Value {
        let settings = self.formatted().map(|(name, value)| (name.to_owned(), value.into()));
        settings.chain([("time".to_owned(), self.time.into())]).collect::<Map<_, _>>().into()
    }

    /// Returns the values.
    ///
    /// # Errors
    /// This binary does not know a parameter, or cannot run with its value.
    pub fn values(&self) -> Result<ParameterValues, String> {
        let mut values = ParameterValues::default();
        for (name, value) in &self.settings {
            let parameter = Parameter::from_name(name).ok_or_else(|| {
                let known = Parameter::ALL.map(Parameter::name).join(", ");
                format!("this binary does not know the parameter {name}, only {known}")
            })?;
            parameter.check(value.to())?;
            values.set(parameter, value.to());
        }
        Ok(values)
    }

    /// Describes each setting, as in `minFee = 20000000`.
    #[must_use]
    pub fn describe(&self) -> Vec<String> {
        self.formatted().map(|(name, value)| format!("{name} = {value}")).collect()
    }

    /// Returns the name under which nodes compare the change in a
    /// [`ForkSchedule`](super::ForkSchedule). A change that this binary cannot apply gets the name of
    /// an unknown fork, so that the node stops at its time.
    #[must_use]
    pub fn name(&self) -> String {
        let hash = keccak256(format!("{} {}", self.time, self.describe().join(",")));
        let prefix = self.values().map_or("newparameter", |_| ChangeList::Parameters.prefix());
        format!("{prefix}{}", hex::encode(&hash[..10]))
    }

    fn formatted(&self) -> impl Iterator<Item = (&str, String)> {
        self.settings.iter().map(|(name, value)| {
            let text = Parameter::from_name(name).map(|parameter| parameter.format(value.to()));
            (name.as_str(), text.unwrap_or_else(|| value.to_string()))
        })
    }
}

fn setting((name, value): (String, Value)) -> Result<(String, U128), String> {
    let number = if Parameter::from_name(&name).is_some_and(|it| it.unit() == Unit::Place) {
        let place = DATA_PLACES.iter().position(|place| value == *place);
        place.map(U128::from).ok_or_else(|| format!("use one of {}", DATA_PLACES.join(", ")))
    } else {
        U128::deserialize(&value).map_err(|_| "write a whole number".to_owned())
    };
    let number = number.map_err(|remedy| format!("{name} is {value}; {remedy}"))?;
    Ok((name, number))
}

/// The parameters that have been changed. All others have the values of the launch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ParameterValues([Option<u128>; Parameter::ALL.len()]);

impl ParameterValues {
    /// Returns the value of a parameter, if it has one.
    #[must_use]
    pub const fn get(&self, parameter: Parameter) -> Option<u128> {
        self.0[parameter as usize]
    }

    /// Like [`get`](Self::get), for every parameter whose range fits into 64 bits.
    #[must_use]
    pub fn number(&self, parameter: Parameter) -> Option<u64> {
        self.get(parameter).and_then(|value| value.try_into().ok())
    }

    /// Gives a parameter a value.
    pub const fn set(&mut self, parameter: Parameter, value: u128) {
        self.0[parameter as usize] = Some(value);
    }

    /// Returns the parameters that have a value.
    pub fn iter(&self) -> impl Iterator<Item = (Parameter, u128)> {
        Parameter::ALL.into_iter().filter_map(|parameter| Some((parameter, self.get(parameter)?)))
    }

    /// Lays `later` over these values.
    #[must_use]
    pub fn overlaid(mut self, later: &Self) -> Self {
        later.iter().for_each(|(parameter, value)| self.set(parameter, value));
        self
    }
}

/// The values of the parameters by time. Clones share the entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ParameterSchedule(Arc<BTreeMap<u64, ParameterValues>>);

impl ParameterSchedule {
    /// Applies changes by their times, and in the given order where times are equal. Leaves out a
    /// change that this binary cannot apply, because its [name](ParameterChange::name) stops the node.
    pub fn new<'a>(changes: impl IntoIterator<Item = &'a ParameterChange>) -> Self {
        let mut changes: Vec<_> = changes.into_iter().collect();
        changes.sort_by_key(|change| change.time);
        let mut values = ParameterValues::default();
        let cumulated = changes.into_iter().filter_map(|change| {
            values = values.overlaid(&change.values().ok()?);
            Some((change.time, values))
        });
        Self(Arc::new(cumulated.collect()))
    }

    /// Returns the values for a block with this timestamp.
    #[must_use]
    pub fn at(&self, timestamp: u64) -> ParameterValues {
        self.0.range(..=timestamp).next_back().map(|(_, values)| *values).unwrap_or_default()
    }

    /// Returns the times of the changes, in ascending order.
    pub fn times(&self) -> impl Iterator<Item = u64> {
        self.0.keys().copied()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::forks::ForkSchedule;

    fn list(list: &Value) -> Result<Vec<ParameterChange>, String> {
        ParameterChange::list(list, 50)
    }

    #[test]
    fn a_change_keeps_every_value_that_it_does_not_name() {
        let changes = list(&json!([
            { "time": 100, "minFee": 7, "batchData": "blobs" },
            { "time": 200, "minFee": "0x10", "reserve": "30000000000000000000" },
        ]))
        .unwrap();
        let same_time = ParameterChange::from_keys(200, [(Parameter::MinFee.key(), 9)]);
        let schedule = ParameterSchedule::new(changes.iter().chain([&same_time]));
        let min_fees = [99, 100, 199, 200].map(|time| schedule.at(time).get(Parameter::MinFee));
        assert_eq!(min_fees, [None, Some(7), Some(7), Some(9)]);
        assert_eq!(schedule.at(200).get(Parameter::BatchData), Some(2));
        assert_eq!(schedule.at(200).get(Parameter::Reserve), Some(3 * 10u128.pow(19)));
        assert_eq!(changes[0].describe(), ["batchData = blobs", "minFee = 7"]);
        assert_eq!(list(&changes.iter().map(ParameterChange::to_entry).collect()), Ok(changes));
    }

    #[test]
    fn a_wrong_entry_is_named_with_its_remedy() {
        for (entry, problem) in [
            (json!({ "time": 0, "minfee": 1 }), "does not know the parameter minfee, only minFee"),
            (json!({ "time": 0, "blockTimeMs": 49 }), "blockTimeMs is 49; use 50 to 60000"),
            (json!({ "time": 0, "blockTimeMs": "2s" }), "write a whole number"),
            (json!({ "time": 0, "batchData": 1 }), "use one of auto, calldata"),
            (json!({ "gasLimit": 30_000_000 }), "it needs a time"),
        ] {
            let error = list(&json!([entry])).unwrap_err();
            assert!(error.contains(problem), "{error}");
        }
    }

    #[test]
    fn a_change_that_this_binary_cannot_apply_is_an_unknown_fork() {
        let known = (Parameter::MinFee.key(), 7);
        let later = (B256::right_padding_from(b"later\x1b"), 1);
        for (settings, is_known) in [
            (vec![known], true),
            (vec![known, later], false),
            (vec![(Parameter::MinFee.key(), 0)], false),
            (vec![(B256::right_padding_from(b"minFee\0x"), 7)], false),
        ] {
            let change = ParameterChange::from_keys(100, settings);
            let forks = ForkSchedule::default().with(&change.name(), change.time);
            assert_eq!(forks.first_unknown().is_none(), is_known, "{change:?}");
            assert_eq!(ParameterSchedule::new([&change]).times().count(), usize::from(is_known));
            assert!(!change.describe().concat().contains(char::is_control));
            let sent = serde_json::to_string(&forks).unwrap();
            assert_eq!(serde_json::from_str::<ForkSchedule>(&sent).unwrap(), forks);
        }
    }
}
