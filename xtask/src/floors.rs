//! The floors of `ARCHITECTURE.md`: a crate uses only crates on floors below it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use eyre::{Context as _, Result, ensure};
use serde_json::Value;

use crate::steps::{cargo, root};

const PAGE: &str = "ARCHITECTURE.md";

/// Whether the picture has every crate that is shipped, and no crate uses one beside or above it.
///
/// # Errors
/// Names the crates that are missing, unknown or on the wrong floor.
pub(crate) fn check() -> Result<()> {
    let page = fs::read_to_string(root().join(PAGE)).wrap_err(PAGE)?;
    let output = cargo()
        .args(["metadata", "--no-deps", "--offline", "--format-version", "1"])
        .output()
        .wrap_err("cargo metadata")?;
    let metadata: Value = serde_json::from_slice(&output.stdout).wrap_err("cargo metadata")?;
    let faults = faults(&drawn(&page), &uses(&metadata));
    ensure!(faults.is_empty(), "{PAGE} and the crates differ:\n  {}", faults.join("\n  "));
    Ok(())
}

/// Floor of each crate in lines such as ` floor 2  adapters  ande-store  ande-l1`.
fn drawn(page: &str) -> BTreeMap<String, u32> {
    let mut floors = BTreeMap::new();
    for line in page.lines() {
        let mut words = line.split_whitespace();
        let Some(floor) = words.next().filter(|word| *word == "floor").and(words.next()) else {
            continue;
        };
        let Ok(floor) = floor.parse() else { continue };
        for word in words.filter(|word| word.starts_with("ande-")) {
            floors.insert(word.to_owned(), floor);
        }
    }
    floors
}

/// What each crate of the repository uses of the others, tests aside.
fn uses(metadata: &Value) -> BTreeMap<String, BTreeSet<String>> {
    let list = |value: &Value, key: &str| value[key].as_array().cloned().unwrap_or_default();
    let name = |value: &Value| value["name"].as_str().unwrap_or_default().to_owned();
    let packages = list(metadata, "packages");
    let own: BTreeSet<String> = packages.iter().map(name).collect();
    let used = |package: &Value| {
        let normal = list(package, "dependencies").into_iter().filter(|dep| dep["kind"].is_null());
        normal.map(|dep| name(&dep)).filter(|name| own.contains(name)).collect()
    };
    packages.iter().map(|package| (name(package), used(package))).collect()
}

fn faults(
    floors: &BTreeMap<String, u32>,
    uses: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<String> {
    let mut faults: Vec<String> = floors
        .keys()
        .filter(|name| !uses.contains_key(*name))
        .map(|name| format!("{name} is drawn and does not exist"))
        .collect();
    for (name, floor) in floors {
        for used in uses.get(name).into_iter().flatten() {
            match floors.get(used) {
                Some(below) if below < floor => {}
                Some(beside) => {
                    faults.push(format!("{name} (floor {floor}) uses {used} (floor {beside})"))
                }
                None => faults.push(format!("{name} uses {used}, which is on no floor")),
            }
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_below_may_be_used() {
        let page = " floor 1  services  ande-a   ande-b (bin b)\n floor 0  ground    ande-c\n";
        let floors = drawn(page);
        assert_eq!(floors.len(), 3);
        let uses = |pairs: &[(&str, &str)]| {
            let mut uses: BTreeMap<String, BTreeSet<String>> =
                ["ande-a", "ande-b", "ande-c"].map(|n| (n.to_owned(), BTreeSet::new())).into();
            for (user, used) in pairs {
                uses.entry((*user).to_owned()).or_default().insert((*used).to_owned());
            }
            uses
        };
        assert!(faults(&floors, &uses(&[("ande-a", "ande-c")])).is_empty());
        for wrong in [("ande-a", "ande-b"), ("ande-c", "ande-a"), ("ande-a", "ande-d")] {
            assert_eq!(faults(&floors, &uses(&[wrong])).len(), 1, "{wrong:?}");
        }
        assert_eq!(faults(&drawn(" floor 0  x  ande-gone\n"), &uses(&[])).len(), 1);
    }
}
