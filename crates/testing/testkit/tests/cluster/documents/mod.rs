//! Commands that the documents show, run as they stand.

mod amsterdam;
mod guide;
mod launch;
mod pages;
mod seed_plan;

use std::{collections::BTreeMap, fs, path::Path, process::Stdio, time::Duration};

use ande_devnet::{cli_binary, foundry_binary, in_path, node_binary, repository_root};
use ande_l1::test_support::unreliable::Unreliable;
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use tokio::process::Command;

/// Whole tokens of a newcomer.
const STAKE: u64 = 1000;
/// Enough to compile the contracts, for a test that runs without `cargo xtask test`.
const LIMIT: Duration = Duration::from_secs(450);

/// A document of the repository.
pub(crate) fn read(document: &str) -> Result<String> {
    fs::read_to_string(repository_root().join(document)).wrap_err_with(|| document.to_owned())
}

/// The blocks that begin with `sh`.
pub(crate) fn fenced(text: &str) -> Vec<&str> {
    text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

/// Whether what the documents take for granted is installed.
pub(crate) fn can_run(cluster: &TestCluster) -> bool {
    let missing = ["bash", "curl", "jq"].into_iter().find(|tool| in_path(tool).is_none());
    if let Some(tool) = missing {
        cluster.say(&format!("{tool} is not installed: left out"));
    }
    missing.is_none()
}

/// `PATH` with the programs of the repository before those of the machine.
pub(crate) fn path() -> Result<String> {
    let mut path = std::ffi::OsString::new();
    for program in
        [foundry_binary("cast")?, foundry_binary("forge")?, cli_binary()?, node_binary()?]
    {
        path.push(program.parent().wrap_err("no directory")?);
        path.push(":");
    }
    path.push(std::env::var_os("PATH").unwrap_or_default());
    Ok(path.to_string_lossy().into_owned())
}

/// A copy of the contracts and what is built of them, so that nothing is left behind.
pub(crate) fn contracts(dir: &Path) -> Result<()> {
    let source = repository_root();
    fs::create_dir_all(dir.join("node_modules"))?;
    for part in ["contracts", "foundry.toml", "node_modules/@openzeppelin"] {
        let mut copy = std::process::Command::new("cp");
        let copied = copy.arg("-RpH").args([source.join(part), dir.join(part)]).status()?;
        ensure!(copied.success(), "cannot copy {part}");
    }
    // The compiler behind it is found from where the script is.
    Ok(std::os::unix::fs::symlink(source.join("tools"), dir.join("tools"))?)
}

/// Runs one block and gives what it said; what it starts in the background goes on.
pub(crate) async fn run(
    block: &str,
    variables: &BTreeMap<String, String>,
    dir: &Path,
) -> Result<String> {
    let output = dir.join("said");
    let said = fs::File::create(&output)?;
    let mut shell = Command::new(in_path("bash").wrap_err("no shell")?)
        .args(["-euo", "pipefail", "-c", block])
        .envs(variables)
        .env_remove("CI")
        .current_dir(dir)
        .stdin(Stdio::null())
        .stdout(said.try_clone()?)
        .stderr(said)
        .kill_on_drop(true)
        .spawn()?;
    let ended = tokio::time::timeout(LIMIT, shell.wait()).await;
    let said = fs::read_to_string(output)?;
    match ended {
        Ok(status) => ensure!(status?.success(), "{block}\nsaid:\n{said}"),
        Err(_) => bail!("does not end:\n{block}\nsaid:\n{said}"),
    }
    Ok(said)
}

/// Runs one block with an unreliable endpoint in place of `$L1`, and returns what it said.
pub(crate) async fn run_despite_faults(
    name: &str,
    block: &str,
    variables: &BTreeMap<String, String>,
    dir: &Path,
) -> Result<String> {
    let endpoint = Unreliable::start(&variables["L1"].parse()?, name);
    let mut variables = variables.clone();
    variables.insert("L1".to_owned(), endpoint.url.clone());
    let said = run(block, &variables, dir).await?;
    endpoint.finish(&said);
    Ok(said)
}
