//! The activation time of each fork.

use std::{
    collections::BTreeMap,
    time::{Duration, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};

use crate::forks::{Fork, ParameterChange, changes::MAX_CHANGES};

/// Maximum number of names in a decoded schedule. The genesis file and the contract can each have
/// the most changes of parameters.
const MAX_FORKS: usize = 64 + 2 * MAX_CHANGES;
/// Maximum length of a fork name in bytes.
const MAX_NAME_BYTES: usize = 32;
/// The first time whose year has more than four digits.
const YEAR_10_000: u64 = 253_402_300_800;

/// A list in the genesis file whose entries change the rules at their times. Nodes compare such an
/// entry like a fork, under a name that consists of a prefix and a hash of the entry. A binary that
/// does not know the list therefore stops at that time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeList {
    /// `config.fees`
    Fees,
    /// `config.gasLimits`
    GasLimits,
    /// `config.parameters`, and the contract's changes of parameters
    Parameters,
}

impl ChangeList {
    /// Every list.
    pub const ALL: [Self; 3] = [Self::Fees, Self::GasLimits, Self::Parameters];

    pub(super) const fn prefix(self) -> &'static str {
        match self {
            Self::Fees => "fees",
            Self::GasLimits => "gaslimit",
            Self::Parameters => "params",
        }
    }

    /// Returns the key of the list in `config`.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::Fees => "fees",
            Self::GasLimits => "gasLimits",
            Self::Parameters => "parameters",
        }
    }

    /// Returns the list that a name in a schedule belongs to, or `None` for a fork.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|list| name.starts_with(list.prefix()))
    }
}

/// The activation time of each fork after Cancun. A fork applies to blocks with that timestamp or a
/// later one. Forks are keyed by name, because a genesis, the contract or another node may have a
/// fork that this binary does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, u64>")]
pub struct ForkSchedule(BTreeMap<String, u64>);

impl ForkSchedule {
    /// Activates a fork at `time`, together with earlier forks that are not active by then.
    #[must_use]
    pub fn with(mut self, name: &str, time: u64) -> Self {
        let fork = name.parse().unwrap_or(Fork::Cancun);
        for earlier in Fork::TIMED.into_iter().filter(|earlier| *earlier < fork) {
            let begins = self.0.entry(earlier.name().to_owned()).or_insert(time);
            *begins = time.min(*begins);
        }
        self.0.insert(name.to_owned(), time);
        self
    }

    /// Adds the entries of a list, each as its hash and its time.
    #[must_use]
    pub fn with_changes(
        mut self,
        list: ChangeList,
        changes: impl Iterator<Item = (String, u64)>,
    ) -> Self {
        self.0.extend(changes.map(|(hash, time)| (format!("{}{hash}", list.prefix()), time)));
        self
    }

    /// Adds changes of parameters.
    #[must_use]
    pub fn with_parameters(mut self, changes: &[ParameterChange]) -> Self {
        self.0.extend(changes.iter().map(|change| (change.name(), change.time)));
        self
    }

    /// Returns the names and times of Ethereum's forks, without the entries of any [`ChangeList`].
    pub fn forks(&self) -> impl Iterator<Item = (&str, u64)> {
        self.iter().filter(|(name, _)| ChangeList::from_name(name).is_none())
    }

    /// When a fork begins, if it does.
    #[must_use]
    pub fn time_of(&self, name: &str) -> Option<u64> {
        self.0.get(name).copied()
    }

    /// Names and times, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(name, time)| (name.as_str(), *time))
    }

    /// The rules of a block with this timestamp, as far as this binary knows them.
    #[must_use]
    pub fn at(&self, timestamp: u64) -> Fork {
        let has_begun = |fork: &Fork| self.time_of(fork.name()).is_some_and(|at| at <= timestamp);
        Fork::TIMED.into_iter().rfind(has_begun).unwrap_or(Fork::Cancun)
    }

    /// The first fork that this binary cannot execute.
    #[must_use]
    pub fn first_unknown(&self) -> Option<(&str, u64)> {
        self.iter().filter(|(name, _)| !is_known(name)).min_by_key(|(_, time)| *time)
    }

    /// The part of the schedule that this binary can follow.
    #[must_use]
    pub fn known(&self) -> Self {
        let mut known = self.clone();
        known.0.retain(|name, _| is_known(name));
        known
    }

    /// The first fork that only one of two schedules has at its time.
    #[must_use]
    pub fn first_difference<'a>(&'a self, other: &'a Self) -> Option<(&'a str, u64)> {
        let differs = |(name, _): &(&str, u64)| self.time_of(name) != other.time_of(name);
        self.iter().chain(other.iter()).filter(differs).min_by_key(|(name, time)| (*time, *name))
    }

    /// Checks that a further fork can be added at `time` or later.
    ///
    /// # Errors
    /// The reason why the fork cannot be added.
    pub fn check_addition(&self, name: &str, time: u64) -> Result<(), String> {
        if !is_fork(name) {
            return Err(format!("this binary does not support {name}: install a newer one"));
        }
        match self.forks().find(|(other, begins)| *other == name || *begins > time) {
            Some((other, begins)) => Err(format!("this node has {other} at {}", date(begins))),
            None => Ok(()),
        }
    }
}

/// Names come from other nodes, and go into logs and labels.
impl TryFrom<BTreeMap<String, u64>> for ForkSchedule {
    type Error = &'static str;

    fn try_from(forks: BTreeMap<String, u64>) -> Result<Self, Self::Error> {
        let is_plain = |name: &String| {
            (1..=MAX_NAME_BYTES).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
        };
        if forks.len() > MAX_FORKS || !forks.keys().all(is_plain) {
            return Err(
                "too many forks, or a name with characters other than lowercase letters and digits",
            );
        }
        Ok(Self(forks))
    }
}

fn is_known(name: &str) -> bool {
    is_fork(name) || ChangeList::from_name(name).is_some()
}

fn is_fork(name: &str) -> bool {
    Fork::TIMED.iter().any(|fork| fork.name() == name)
}

/// Formats a time as a Unix timestamp and as a date.
#[must_use]
pub fn date(time: u64) -> String {
    if time == 0 || time >= YEAR_10_000 {
        return time.to_string();
    }
    format!("{time} ({})", httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(time)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_fork_holds_from_its_second_on_and_brings_those_before_it() {
        let both = ForkSchedule::default().with("prague", 10).with("osaka", 20);
        let forks = [9, 10, 19, 20].map(|time| both.at(time));
        assert_eq!(forks, [Fork::Cancun, Fork::Prague, Fork::Prague, Fork::Osaka]);
        assert_eq!(ForkSchedule::default().with("osaka", 7).time_of("prague"), Some(7));
        let later = both.clone().with("amsterdam", 30);
        assert_eq!(later.first_unknown(), Some(("amsterdam", 30)));
        assert_eq!(later.known(), both);
    }

    #[test]
    fn only_a_known_fork_after_all_others_can_be_added() {
        let prague = ForkSchedule::default().with("prague", 10);
        assert_eq!(prague.check_addition("osaka", 10), Ok(()));
        for (name, time) in [("osaka", 9), ("prague", 20), ("amsterdam", 20), ("cancun", 20)] {
            assert!(prague.check_addition(name, time).is_err(), "{name}");
        }
    }

    #[test]
    fn what_another_node_says_is_bounded() {
        let read = serde_json::from_str::<ForkSchedule>;
        let osaka = ForkSchedule::default().with("osaka", 5);
        let text = serde_json::to_string(&osaka).unwrap();
        assert_eq!(text, r#"{"osaka":5,"prague":5}"#);
        assert_eq!(read(&text).unwrap(), osaka);
        assert!(read(r#"{"a\nb":1}"#).is_err());
        let many: BTreeMap<_, _> = (0..=MAX_FORKS).map(|name| (name.to_string(), 0)).collect();
        assert!(ForkSchedule::try_from(many).is_err());
        assert_eq!(date(u64::MAX), u64::MAX.to_string());
        assert_eq!(date(1_800_000_000), "1800000000 (Fri, 15 Jan 2027 08:00:00 GMT)");
    }

    fn schedules() -> impl Strategy<Value = ForkSchedule> {
        proptest::array::uniform2(proptest::option::of(0..8_u64)).prop_map(|times| {
            let forks = Fork::TIMED.iter().zip(times).filter_map(|(fork, at)| Some((fork, at?)));
            forks.fold(ForkSchedule::default(), |all, (fork, at)| all.with(fork.name(), at))
        })
    }

    proptest! {
        #[test]
        fn the_first_difference_is_where_the_rules_part(a in schedules(), b in schedules()) {
            let parts = (0..8).find(|time| a.at(*time) != b.at(*time));
            prop_assert_eq!(a.first_difference(&b).map(|(_, time)| time), parts);
        }
    }
}
