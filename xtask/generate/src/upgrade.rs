//! Checks that the code of this release can take over the storage of every earlier release's proxies.

use std::{collections::BTreeMap, fs, io::ErrorKind, path::Path};

use eyre::{Context as _, Result, ensure};

/// Has a directory for each version. The generator writes only that of the workspace's version.
const LAYOUT_DIR: &str = "contracts/snapshots/proxies";

/// The contracts that run behind a proxy.
pub(crate) const CONTRACTS: [&str; 10] = [
    "AndeConsensus",
    "AndeSequencerCoordinator",
    "RunningChainCoordinator",
    "AndeBridge",
    "AndeAttesters",
    "AndeExit",
    "AndeTokenBridge",
    "AndeGate",
    "AndeFees",
    "AndeTokenGate",
];

/// Compares a contract's layout with all released ones, and returns the file that keeps it.
pub(crate) fn check(root: &Path, name: &str, layout: &str) -> Result<String> {
    let version = env!("CARGO_PKG_VERSION");
    for entry in fs::read_dir(root.join(LAYOUT_DIR)).wrap_err(LAYOUT_DIR)? {
        let entry = entry?;
        if entry.file_name() == version {
            continue;
        }
        let released = match fs::read_to_string(entry.path().join(format!("{name}.txt"))) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            released => released?,
        };
        keeps(&released, layout).wrap_err_with(|| {
            format!(
                "an upgrade from {} would corrupt the storage of {name}; only append variables",
                entry.file_name().display()
            )
        })?;
    }
    Ok(format!("{LAYOUT_DIR}/{version}/{name}.txt"))
}

/// Checks that every released variable has kept its place, name and type.
fn keeps(released: &str, layout: &str) -> Result<()> {
    let present = sections(layout);
    for (title, old) in sections(released) {
        let new = present.get(title).map_or(&[][..], Vec::as_slice);
        for (index, variable) in old.iter().enumerate() {
            ensure!(new.get(index) == Some(variable), "`{variable}` has changed ({title})");
        }
        // The size of an array's elements decides their slots.
        let is_element = released.contains(&format!("{title}["));
        ensure!(!is_element || new.len() == old.len(), "{title} is in an array, and has grown");
    }
    Ok(())
}

/// The lines of the contract and of each struct, by the line above them.
fn sections(layout: &str) -> BTreeMap<&str, Vec<&str>> {
    let sections = layout.split("\n\n").map(str::lines);
    sections.filter_map(|mut lines| Some((lines.next()?, lines.collect()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RELEASED: &str = "slot offset bytes name type\n0 0 32 _entries mapping(uint256 => struct Entry)\n\
        1 0 32 _items struct Item[]\n2 0 8 sent uint64\n\n\
        struct Entry\n0 0 32 root bytes32\n\nstruct Item\n0 0 20 to address\n";

    #[test]
    fn an_upgrade_may_only_append_variables() {
        let changed = |old: &str, new: &str| keeps(RELEASED, &RELEASED.replace(old, new));
        changed("sent uint64\n", "sent uint64\n2 8 1 added bool\n").unwrap();
        changed("root bytes32\n", "root bytes32\n1 0 1 added bool\n").unwrap();
        for (old, new) in [
            ("2 0 8 sent", "2 0 1 added bool\n2 1 8 sent"),
            ("2 0 8 sent uint64\n", ""),
            ("8 sent uint64", "16 sent uint128"),
            ("root bytes32", "other bytes32"),
            ("to address\n", "to address\n1 0 32 added bytes32\n"),
        ] {
            assert!(changed(old, new).is_err(), "{old} -> {new}");
        }
    }

    #[test]
    fn only_the_layouts_of_other_versions_bind() {
        let root = tempfile::tempdir().unwrap();
        let changed = RELEASED.replace("sent", "other");
        for (version, passes) in [(env!("CARGO_PKG_VERSION"), true), ("0.0.1", false)] {
            let dir = root.path().join(LAYOUT_DIR).join(version);
            fs::create_dir_all(&dir).unwrap();
            fs::write(dir.join("Bridge.txt"), RELEASED).unwrap();
            assert_eq!(check(root.path(), "Bridge", &changed).is_ok(), passes, "{version}");
        }
        check(root.path(), "Added", &changed).unwrap();
    }
}
