//! `ande network verify`: compares L1 and `network.json` with what follows from `network.toml`.

mod state;

use std::{collections::BTreeSet, fmt::Write as _, path::PathBuf};

use ande_client::text::{note, plain};
use ande_config::NetworkFile;
use clap::Args;
use eyre::Result;
use serde::Serialize;
use serde_json::Value;

use super::{
    Target, explorer,
    genesis::predeploys_in,
    history::{self, Journal},
    l1::L1,
    launch::Launch,
    plan::missing_note,
    source::Source,
    spec::Spec,
};
use crate::output::{BadNews, Output};

/// The arguments of `ande network verify`.
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    target: Target,
    /// Also write the compiler input, compiler version and constructor arguments that a block
    /// explorer needs into this directory
    #[arg(long, value_name = "DIR")]
    explorer: Option<PathBuf>,
    /// The unpacked npm package @openzeppelin/contracts, whose sources --explorer includes
    #[arg(long, value_name = "DIR", default_value = "node_modules/@openzeppelin/contracts")]
    openzeppelin: PathBuf,
}

/// The result of a comparison, in whole sentences.
#[derive(Debug, Default, Serialize)]
pub(super) struct Findings {
    pub(super) differences: Vec<String>,
    /// Facts that a user should know, and that do not contradict the file.
    notes: Vec<String>,
}

impl VerifyArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let source = Source::open(&self.target.file)?;
        let spec = Spec::read(&source)?;
        let published = NetworkFile::read(&self.target.beside(NetworkFile::NAME))?;
        let l1 = L1::connect(&self.target.l1_rpc, &source, &spec).await?;
        let predeploys = predeploys_in(published.genesis.get(), spec.chain_id)?;
        let launch = Launch::new(spec, &predeploys, l1.is_amsterdam)?;
        if let Some(dir) = &self.explorer {
            explorer::write(&launch, &self.openzeppelin, dir)?;
            note(&format!("wrote the files for an explorer to {}", dir.display()));
        }

        note("checking the deployment transactions");
        let sent = history::read(&l1, &launch, &Journal::open(&self.target)?).await?;
        let first_block = sent.first().map_or(published.l1_deployment_block, |it| it.block);
        let mut differences = of_network_file(&launch.network_file(first_block)?, &published)?;
        differences.extend(sent.iter().filter_map(|it| it.fault.clone()));
        let (done, count) = (sent.len(), launch.steps.len());
        if done < count {
            differences.push(format!("the deployer has sent only {done} of {count} transactions"));
        }
        note("checking code, parameters and roles");
        let mut findings = of_contracts(&l1, &launch, first_block).await?;
        findings.differences.splice(..0, differences);
        if !launch.genesis.missing.is_empty() {
            findings.notes.push(missing_note(&launch.genesis.missing));
        }
        output.show(&findings, |findings| findings.text(&launch))?;
        if findings.differences.is_empty() { Ok(()) } else { Err(BadNews.into()) }
    }
}

impl Findings {
    fn text(&self, launch: &Launch) -> String {
        let mut text = String::new();
        for (label, lines) in [("differs", &self.differences), ("note", &self.notes)] {
            for line in lines {
                let _ = writeln!(text, "{label}: {line}");
            }
        }
        if self.differences.is_empty() {
            let _ = writeln!(
                text,
                "The {} transactions, the code of {} contracts, the parameters, the roles and the \
                 genesis {} are those of the file.\nThe deployer has no power, and left no role or \
                 operation behind.",
                launch.steps.len(),
                launch.code.len(),
                launch.genesis.hash
            );
        }
        text
    }
}

/// Compares the code, parameters and roles on L1. The deployment started in `first_block`.
pub(super) async fn of_contracts(l1: &L1, launch: &Launch, first_block: u64) -> Result<Findings> {
    let mut findings = Findings::default();
    for (address, expected) in &launch.code {
        let found = l1.client.code(*address).await?;
        if found != *expected {
            let contract = launch.contracts().find(|it| it.address == *address);
            let name = contract.map_or("the data contract", |it| it.name);
            let fault = if found.is_empty() { "has no code" } else { "has other code" };
            findings.differences.push(format!("{name} at {address} {fault}"));
        }
    }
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
pub(super) fn of_network_file(expected: &NetworkFile, found: &NetworkFile) -> Result<Vec<String>> {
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
