//! Compares L1 and `network.json` with what follows from `network.toml`.

mod bridge;
mod events;
mod findings;
mod parameters;
mod proxies;
mod state;

use std::{collections::BTreeSet, path::Path};

use alloy::primitives::B256;
use ande_client::text::{note, plain};
use ande_config::NetworkFile;
use eyre::Result;
use serde_json::Value;
use url::Url;

pub use self::findings::Findings;
use super::{
    earlier_release, explorer,
    genesis::{missing_note, predeploys_in},
    l1_checks,
    launch::Launch,
    validate,
};
use crate::{history, journal::Journal, l1::L1};

/// What a verification compared, and what it found.
#[derive(Debug)]
pub struct Verification {
    /// The differences and notes.
    pub findings: Findings,
    /// The number of deployment transactions.
    pub transactions: usize,
    /// The number of contracts.
    pub contracts: usize,
    /// The hash of block 0 that follows from the file.
    pub genesis_hash: B256,
}

/// Verifies the network that `file` describes. `explorer` is the directory that receives the files
/// for a block explorer, and that of the package `@openzeppelin/contracts`.
///
/// # Errors
/// A file is invalid, or L1 does not respond. A difference is no error.
pub async fn verify(
    file: &Path,
    l1_rpc: &Url,
    explorer: Option<(&Path, &Path)>,
) -> Result<Verification> {
    earlier_release::reject(file)?;
    let (source, spec) = validate::read(file)?;
    let published = NetworkFile::read(&file.with_file_name(NetworkFile::NAME))?;
    let l1 = l1_checks::connect(l1_rpc, &source, &spec).await?;
    let journal = Journal::open(file)?;
    let predeploys = predeploys_in(published.genesis.get(), spec.chain_id)?;
    let launch = Launch::new(spec, &predeploys, l1.is_amsterdam)?;
    if let Some((dir, openzeppelin)) = explorer {
        explorer::write(&launch, openzeppelin, dir)?;
        note(&format!("wrote the files for an explorer to {}", dir.display()));
    }

    note("checking the deployment transactions");
    let sent = history::read(&l1, &journal, launch.spec.deployer, (0, &launch.steps)).await?;
    let first_block = sent.first().map_or(published.l1_deployment_block, |it| it.block);
    let mut differences = compare_network_file(&launch.network_file(first_block)?, &published)?;
    differences.extend(sent.iter().filter_map(|it| it.fault.clone()));
    let (done, count) = (sent.len(), launch.steps.len());
    if done < count {
        differences.push(format!("the deployer has sent only {done} of {count} transactions"));
    }
    note("checking code, parameters and roles");
    let mut findings = compare_contracts(&l1, &launch, first_block).await?;
    findings.differences.splice(..0, differences);
    if !launch.genesis.missing.is_empty() {
        findings.notes.push(missing_note(&launch.genesis.missing));
    }
    if sent.iter().any(|it| it.fault.is_some()) {
        let advice =
            "if another release of ande deployed this network, verify it with that release";
        findings.notes.push(advice.to_owned());
    }
    Ok(Verification {
        findings,
        transactions: count,
        contracts: launch.code.len(),
        genesis_hash: launch.genesis.hash,
    })
}

/// Compares the code, parameters and roles on L1. The deployment started in `first_block`.
pub(super) async fn compare_contracts(
    l1: &L1,
    launch: &Launch,
    first_block: u64,
) -> Result<Findings> {
    let mut findings = Findings::default();
    for (address, expected) in &launch.code {
        let found = l1.client.code(*address).await?;
        if found != *expected {
            let contract = launch.contracts().find(|it| it.address == *address);
            let name = contract.map_or("the data contract", |it| it.label.as_str());
            let fault = if found.is_empty() { "has no code" } else { "has other code" };
            findings.differences.push(format!("{name} at {address} {fault}"));
        }
    }
    proxies::compare(l1, launch, &mut findings).await?;
    let has_same_code = findings.differences.is_empty();
    match state::compare(l1, launch, first_block, &mut findings).await {
        // A contract with other code need not have the functions.
        Err(error) if !has_same_code => findings
            .differences
            .push(format!("not all parameters can be read: {}", plain(&error.to_string()))),
        result => result?,
    }
    Ok(findings)
}

/// Names each value of `found` that differs from `expected`.
pub(super) fn compare_network_file(
    expected: &NetworkFile,
    found: &NetworkFile,
) -> Result<Vec<String>> {
    let json = |file: &NetworkFile| -> Result<Value> {
        Ok(serde_json::from_str(&serde_json::to_string(file)?)?)
    };
    let mut differences = Vec::new();
    compare("network.json:", &json(expected)?, &json(found)?, &mut differences);
    // A JSON value hides repeated keys, which a node's parser may resolve differently.
    if differences.is_empty() {
        let parse =
            |file: &NetworkFile| ande_execution::EvmGenesis::of_new_chain(file.genesis.get());
        if parse(found).ok() != Some(parse(expected)?) {
            differences.push("network.json: the genesis repeats a key".to_owned());
        }
    }
    Ok(differences)
}

fn compare(path: &str, expected: &Value, found: &Value, differences: &mut Vec<String>) {
    match (expected, found) {
        (Value::Object(left), Value::Object(right)) => {
            let separator = if path.ends_with(':') { ' ' } else { '.' };
            for key in left.keys().chain(right.keys()).collect::<BTreeSet<_>>() {
                let path = format!("{path}{separator}{}", plain(key));
                compare(&path, &expected[key], &found[key], differences);
            }
        }
        _ if expected == found => {}
        _ => {
            let shown = |value: &Value| match value {
                Value::Null => "absent".to_owned(),
                value => plain(&value.to_string()),
            };
            differences.push(format!("{path} is {}, expected {}", shown(found), shown(expected)));
        }
    }
}
