//! Reads the lists of a genesis file whose entries apply from a time on.

use std::collections::BTreeMap;

use serde::Deserialize as _;
use serde_json::{Map, Value};

use crate::fees::number;

/// A time from here on is in milliseconds by mistake.
const MAX_TIME: u64 = 1_000_000_000_000;

/// Reads a list of objects with ascending times. A time up to `begins` becomes 0, so that files
/// which mean the same compare equal.
pub(crate) fn entries<T>(
    list: &Value,
    begins: u64,
    most: usize,
    mut read: impl FnMut(u64, Map<String, Value>) -> Result<T, String>,
) -> Result<BTreeMap<u64, T>, String> {
    let list = Vec::<Map<String, Value>>::deserialize(list)
        .map_err(|_| r#"write a list of objects, such as [{"time": 0, ...}]"#)?;
    if list.len() > most {
        return Err(format!("the list has {} entries; the maximum is {most}", list.len()));
    }
    let mut entries = BTreeMap::new();
    for (index, mut entry) in list.into_iter().enumerate() {
        let wrong = |problem: String| format!("entry {}: {problem}", index + 1);
        let time = entry.remove("time").and_then(|time| number(time).ok());
        let time = time.filter(|time| *time < MAX_TIME);
        let time = time.ok_or_else(|| wrong("it needs a time, in Unix seconds".into()))?;
        let time = if time <= begins { 0 } else { time };
        if entries.last_key_value().is_some_and(|(last, _)| *last >= time) {
            return Err(wrong("its time must be later than that of the entry before".into()));
        }
        entries.insert(time, read(time, entry).map_err(wrong)?);
    }
    Ok(entries)
}
