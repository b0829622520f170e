//! Genesis files as people have them: written by other clients, or with names in another case.

use std::collections::{BTreeMap, BTreeSet};

use alloy_genesis::Genesis;
use alloy_primitives::Address;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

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

/// A member that geth reads as another one, because it does not mind the case of letters, while here
/// it says nothing: the name in the file and the right one.
pub(super) fn misspelt(json: &str, config: &[&str]) -> Option<(String, String)> {
    let file: Value = serde_json::from_str(&with_long_numbers_as_texts(json)).ok()?;
    let members = |value: &Value, known: &[&str]| {
        value.as_object()?.keys().find_map(|name| {
            let right = known.iter().find(|right| right.eq_ignore_ascii_case(name))?;
            (right != name).then(|| (name.clone(), (*right).to_owned()))
        })
    };
    members(&file, &MEMBERS).or_else(|| members(file.get("config")?, config))
}

/// An account that `alloc` has in two spellings.
pub(super) fn named_twice(json: &str) -> Option<Address> {
    #[derive(Deserialize)]
    struct Names {
        alloc: BTreeMap<String, IgnoredAny>,
    }
    let Names { alloc } = serde_json::from_str(json).ok()?;
    let mut seen = BTreeSet::new();
    alloc.keys().filter_map(|name| name.parse().ok()).find(|address| !seen.insert(*address))
}

#[cfg(test)]
mod tests {
    use super::*;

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
