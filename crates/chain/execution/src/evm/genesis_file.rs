//! Genesis files as people have them: written by other clients, or with mistyped names.

use std::{collections::BTreeSet, fmt};

use alloy_genesis::Genesis;
use alloy_primitives::Address;
use serde::{
    Deserialize, Deserializer,
    de::{IgnoredAny, MapAccess, Visitor},
};
use serde_json::Value;

use super::genesis_error::GenesisError;

/// Members of a genesis beside its `config`.
const MEMBERS: [&str; 16] = [
    "config",
    "nonce",
    "timestamp",
    "extraData",
    "gasLimit",
    "difficulty",
    "mixHash",
    "coinbase",
    "alloc",
    "number",
    "gasUsed",
    "parentHash",
    "baseFeePerGas",
    "excessBlobGas",
    "blobGasUsed",
    "slotNumber",
];
/// How the keys of forks end in geth, Besu, Nethermind and consensus clients.
const FORK_ENDINGS: [&str; 9] =
    ["time", "timestamp", "block", "height", "transition", "epoch", "offset", "fork", "forks"];
/// Names of Ethereum's recent and planned upgrades.
const FORK_NAMES: [&str; 13] = [
    "shanghai",
    "shapella",
    "cancun",
    "dencun",
    "prague",
    "pectra",
    "osaka",
    "fusaka",
    "bpo",
    "amsterdam",
    "bogota",
    "hegota",
    "verkle",
];
/// What Besu writes beside the members of an account, for its readers.
const NOTES: [&str; 2] = ["privateKey", "comment"];
/// Whole numbers with fewer digits fit into 64 bits.
const LONG_NUMBER: usize = 20;

/// Reads a file that is JSON of the right shape, or one that geth reads too: with notes of Besu, and
/// with large numbers that are no texts.
pub(super) fn parse(json: &str) -> serde_json::Result<Genesis> {
    serde_json::from_str(json).or_else(|error| lenient(json).ok_or(error))
}

fn lenient(json: &str) -> Option<Genesis> {
    let mut file: Value = serde_json::from_str(&with_long_numbers_as_texts(json)).ok()?;
    for account in file.get_mut("alloc")?.as_object_mut()?.values_mut() {
        let account = account.as_object_mut()?;
        NOTES.iter().for_each(|note| drop(account.remove(*note)));
    }
    Genesis::deserialize(file).ok()
}

fn with_long_numbers_as_texts(json: &str) -> String {
    let mut out = String::with_capacity(json.len() + 64);
    let mut rest = json;
    while let Some(at) = rest.find(|char: char| char == '"' || char.is_ascii_digit()) {
        let (before, found) = rest.split_at(at);
        out.push_str(before);
        let length = if found.starts_with('"') {
            text_length(found)
        } else {
            let number = |char: char| char.is_ascii_alphanumeric() || "+-.".contains(char);
            found.find(|char| !number(char)).unwrap_or(found.len())
        };
        let (token, after) = found.split_at(length);
        let is_long = length >= LONG_NUMBER && token.bytes().all(|byte| byte.is_ascii_digit());
        let quote = if is_long { "\"" } else { "" };
        out.extend([quote, token, quote]);
        rest = after;
    }
    out.push_str(rest);
    out
}

/// Length of the text at the start, with its quotes.
fn text_length(json: &str) -> usize {
    let mut escaped = false;
    for (at, byte) in json.bytes().enumerate().skip(1) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    json.len()
}

/// The names of an object as they are written, also twice.
#[derive(Default)]
struct Names(Vec<String>);

impl<'de> Deserialize<'de> for Names {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Names {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((name, IgnoredAny)) = map.next_entry()? {
            self.0.push(name);
        }
        Ok(self)
    }
}

/// The names within the members of a file.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Inner {
    config: Names,
    alloc: Names,
}

fn names(json: &str) -> Option<(Names, Inner)> {
    serde_json::from_str(json).ok().zip(serde_json::from_str(json).ok())
}

/// Returns the first mistake with which a new chain must not start. `config` lists the keys that
/// are read there.
pub(super) fn mistake(json: &str, config: &[&str]) -> Option<GenesisError> {
    let (top, inner) = names(json)?;
    misspelt(&top, &inner, config).or_else(|| named_twice(&inner.alloc))
}

/// Returns the first [`mistake`], and every other key that looks like a fork but has no effect.
/// Those keys are no mistakes, because files of other clients have them.
pub(super) fn doubt(json: &str, config: &[&str]) -> Option<GenesisError> {
    let (top, inner) = names(json)?;
    let first = misspelt(&top, &inner, config).or_else(|| named_twice(&inner.alloc));
    let is_reported =
        |key: &str| matches!(&first, Some(GenesisError::Misspelt { name, .. }) if name == key);
    let mut all = Vec::new();
    for (Names(keys), read) in [(&top, &MEMBERS[..]), (&inner.config, config)] {
        let unread = keys.iter().filter(|key| !read.contains(&key.as_str()) && !is_reported(key));
        all.extend(unread.filter(|key| is_like_fork(key)).cloned().map(GenesisError::UnreadFork));
    }
    let mut seen = BTreeSet::new();
    let twice = inner.config.0.iter().filter(|key| !seen.insert(*key));
    all.extend(twice.cloned().map(GenesisError::KeyTwice));
    all.splice(..0, first);
    if all.len() > 1 { Some(GenesisError::Several(all)) } else { all.pop() }
}

fn is_like_fork(key: &str) -> bool {
    let key = key.to_lowercase();
    FORK_ENDINGS.iter().any(|ending| key.ends_with(ending))
        || FORK_NAMES.iter().any(|name| key.contains(name))
}

/// A member that says nothing here and looks like one that does. Other unknown members are those of other clients.
fn misspelt(top: &Names, inner: &Inner, config: &[&str]) -> Option<GenesisError> {
    let find = |Names(names): &Names, own: &[&str], among: &[&str], place: &str| {
        names.iter().filter(|name| !own.contains(&name.as_str())).find_map(|name| {
            let right = among.iter().find(|right| is_like(name, right))?;
            Some(GenesisError::Misspelt { name: name.clone(), right: format!("{right}{place}") })
        })
    };
    // A key of `config` at the top may resemble a member there, as `gasLimits` does.
    let own = [&MEMBERS[..], config].concat();
    find(top, &own, &MEMBERS, "")
        .or_else(|| find(&inner.config, config, config, ""))
        .or_else(|| find(top, &MEMBERS, config, " inside config"))
}

/// Whether a name differs from another in case, underscores or one letter, or is most of it.
fn is_like(name: &str, right: &str) -> bool {
    let [name, right] = [name, right].map(|it| it.replace(['_', '-'], "").to_lowercase());
    let is_most = name.len() >= 7 && right.starts_with(&name);
    // Forks are numbered.
    let [one, other] = [&name, &right].map(|it| it.matches(char::is_numeric));
    is_most || one.eq(other) && strsim::osa_distance(&name, &right) <= 1
}

/// An account that `alloc` has twice, in any spellings.
fn named_twice(Names(alloc): &Names) -> Option<GenesisError> {
    let mut seen = BTreeSet::<Address>::new();
    let mut addresses = alloc.iter().filter_map(|name| name.parse().ok());
    addresses.find(|address| !seen.insert(*address)).map(GenesisError::NamedTwice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_or_misplaced_fee_key_names_the_right_one() {
        for (json, wanted) in [
            (r#"{"config":{"fee":[]}}"#, "fees"),
            (r#"{"config":{"gas_limits":[]}}"#, "gasLimits"),
            (r#"{"config":{"gasLimit":[]}}"#, "gasLimits"),
            (r#"{"fees":[]}"#, "fees inside config"),
            (r#"{"gasLimits":[]}"#, "gasLimits inside config"),
            (r#"{"gaslimit":1}"#, "gasLimit"),
        ] {
            let found = mistake(json, &crate::evm::chain_config::names());
            let Some(GenesisError::Misspelt { right, .. }) = found else { panic!("{json}") };
            assert_eq!(right, wanted);
        }
    }

    #[test]
    fn only_long_numbers_become_texts() {
        let long = "1000000000000000000000";
        let json = format!(r#"{{"a\"1{long}":{long},"b":[{long},-1,1e3,18],"c":"{long}"}}"#);
        let wanted = format!(r#"{{"a\"1{long}":"{long}","b":["{long}",-1,1e3,18],"c":"{long}"}}"#);
        assert_eq!(with_long_numbers_as_texts(&json), wanted);
        for same in ["", "\"", "{\"open", "12", "1.00000000000000000000000"] {
            assert_eq!(with_long_numbers_as_texts(same), same);
        }
    }
}
