//! Writes what a block explorer needs to verify the contracts' source.

use std::{collections::BTreeMap, fs, path::Path};

use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::launch::Launch;
use crate::write::write_durably;

/// The compiler of `package.json`. A test compiles with it and with the settings below.
const COMPILER: &str = "v0.8.37+commit.f401782d";
/// The version of `@openzeppelin/contracts` in `package.json`.
const OPENZEPPELIN: &str = "5.7.0";
const OPENZEPPELIN_PREFIX: &str = "@openzeppelin/contracts/";
/// The source of the one contract that is deployed unchanged from that package.
const BEACON: &str = "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";
/// The path and the text of each file in `contracts/src`, which `build.rs` lists.
const SOURCES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/contract_sources.rs"));

/// Writes `contracts.json`, and for each contract the standard JSON input `NAME.input.json`.
pub(super) fn write(launch: &Launch, openzeppelin: &Path, dir: &Path) -> Result<()> {
    let package =
        ande_util::text_file::read_text(&openzeppelin.join("package.json")).unwrap_or_default();
    ensure!(
        serde_json::from_str(&package).is_ok_and(|it: Value| it["version"] == OPENZEPPELIN),
        "{} is not the package @openzeppelin/contracts {OPENZEPPELIN}; run `npm install \
         @openzeppelin/contracts@{OPENZEPPELIN}`, or unpack that package and pass --openzeppelin",
        openzeppelin.display()
    );
    fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    let mut contracts = Vec::new();
    for contract in launch.contracts() {
        let (name, file) = (contract.name, format!("{}.input.json", contract.name));
        let mut paths = SOURCES.iter().map(|(path, _)| *path).chain([BEACON]);
        let path = paths.find(|path| path.ends_with(&format!("/{name}.sol")));
        let path = path.wrap_err_with(|| format!("the binary lacks the source of {name}"))?;
        write_durably(&dir.join(&file), &standard_input(path, name, openzeppelin)?.to_string())?;
        contracts.push(json!({
            "contract": format!("{path}:{name}"),
            "address": contract.address,
            "compiler": COMPILER,
            "standard_json_input": file,
            // Etherscan rejects the prefix `0x`.
            "constructor_arguments": alloy::hex::encode(&contract.arguments),
        }));
    }
    write_durably(&dir.join("contracts.json"), &format!("{:#}\n", Value::from(contracts)))
}

/// Returns the input of `solc --standard-json` for one contract, with all files that it imports.
fn standard_input(path: &str, name: &str, openzeppelin: &Path) -> Result<Value> {
    let (mut sources, mut wanted) = (BTreeMap::new(), vec![path.to_owned()]);
    while let Some(path) = wanted.pop() {
        if sources.contains_key(&path) {
            continue;
        }
        let text = match path.strip_prefix(OPENZEPPELIN_PREFIX) {
            Some(file) => ande_util::text_file::read_text(&openzeppelin.join(file))
                .ok()
                .map(|text| text.to_string()),
            None => SOURCES.iter().find(|it| it.0 == path).map(|it| it.1.to_owned()),
        };
        let text = text.wrap_err_with(|| format!("cannot read the source {path}"))?;
        wanted.extend(imports(&text).map(|import| resolve(&path, import)));
        sources.insert(path, json!({ "content": text }));
    }
    Ok(json!({
        "language": "Solidity",
        "sources": sources,
        "settings": {
            "optimizer": { "enabled": true, "runs": 200 },
            "evmVersion": "cancun",
            "metadata": { "bytecodeHash": "none" },
            "outputSelection": { path: { name: ["abi", "evm.bytecode", "evm.deployedBytecode"] } },
        },
    }))
}

/// Returns the paths of a Solidity file's imports, each of which starts a line.
fn imports(text: &str) -> impl Iterator<Item = &str> {
    text.split("\nimport ").skip(1).filter_map(|statement| statement.split('"').nth(1))
}

/// Resolves an import against the importing file, as solc does.
fn resolve(importer: &str, import: &str) -> String {
    if !import.starts_with('.') {
        return import.to_owned();
    }
    let mut parts: Vec<_> = importer.split('/').collect();
    parts.pop();
    for part in import.split('/').filter(|part| *part != ".") {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}
