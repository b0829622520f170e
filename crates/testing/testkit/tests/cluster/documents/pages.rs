//! Every command of the other documents runs, or is named here with the reason why it does not.

use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _};

use alloy::{
    hex,
    primitives::{keccak256, utils::parse_ether},
    signers::local::PrivateKeySigner,
};
use ande_devnet::{Account, BANK_KEY, fund, repository_root};
use ande_testkit::{Plan, TestCluster, cast};
use eyre::{Result, WrapErr as _, ensure};

use super::{STAKE, can_run, contracts, path, read, run};
use crate::forks::now;

/// Documents whose commands run here.
const RUN: [&str; 8] = [
    "README.md",
    "docs/tutorials/devnet.md",
    "docs/chain-owners/high-availability.md",
    "docs/chain-owners/migrate.md",
    "docs/chain-owners/hard-forks.md",
    "docs/chain-owners/deploy-contracts.md",
    "docs/chain-owners/sponsor.md",
    "docs/reference/contract-calls.md",
];
/// Documents whose commands other tests run, or that are written by `cargo xtask gen`.
const ELSEWHERE: &[&str] = &[
    // `bridge::documented`
    "docs/tutorials/bridge.md",
    "docs/chain-owners/bridge-incident.md",
    "docs/validators/rewards.md",
    // `production`
    "docs/chain-owners/rehearse.md",
    "docs/chain-owners/parameters.md",
    // `delay`
    "docs/developers/forced-inclusion.md",
    // `bridge::exit`
    "docs/tutorials/bridge-exit.md",
    // `documents::launch`
    "docs/tutorials/launch.md",
    // `documents::guide`
    "docs/tutorials/validator.md",
    "docs/validators/slashing-protection.md",
    "docs/validators/rotate-keys.md",
    "docs/validators/exit.md",
    "docs/operators/upgrading.md",
    "docs/operators/state-sync.md",
    "docs/operators/backup-and-recovery.md",
    // The `safe` tests of `ande-cli` run these commands with flags in place of a configuration.
    "docs/validators/safe.md",
    // `signers::moves`
    "docs/validators/remote-signer.md",
    // `kubernetes`
    "docs/operators/kubernetes.md",
    // The `owner` tests of `ande-cli`
    "docs/chain-owners/owner-tasks.md",
    // The `removal` test of `ande-cli`
    "docs/chain-owners/replace-a-validator.md",
    // The `repair` and `recover` tests of `ande-cli`
    "docs/chain-owners/repair.md",
    "docs/chain-owners/halt-and-relaunch.md",
    // `imported_state` runs the commands of `ande`, with anvil in place of geth and reth.
    "docs/chain-owners/move-a-chain.md",
    // `pools`
    "docs/validators/pools.md",
    // `way_up`
    "docs/chain-owners/add-l1-settlement.md",
    // `followers` and `deploy/try-unit.sh` run the same commands with their own addresses.
    "docs/tutorials/rpc-node.md",
    "docs/runbooks",
    "docs/cli.md",
];
/// Beginnings of commands that do not run here, and why.
const LEFT_OUT: [(&str, &str); 15] = [
    ("cargo xtask", "builds, runs these tests, or goes on until Ctrl-C"),
    ("docker ", "needs images from a registry"),
    ("prometheus", "the tests of `monitoring` start it with the same files on free ports"),
    ("npm install", "was done before the tests were built"),
    ("export PATH=", "the test has a path of its own"),
    ("forge build", "the checks build the contracts before these tests"),
    ("forge test", "the checks test the contracts before these tests"),
    ("FOUNDRY_PROFILE=ci forge test", "the checks test the contracts before these tests"),
    ("forge fmt", "the checks look at the format before these tests"),
    ("ande network", "`documents::launch` runs these commands"),
    ("ande pause", "the tests of `modes` pause nodes"),
    ("ande cluster", "`cluster_changes` changes members"),
    ("ande resume", "the tests of `modes` let them go on"),
    ("ande payloads", "goes on until Ctrl-C; the tests of `payloads` run it"),
    ("cast call $CONSENSUS 'proposerAt", "answers from three validators on; see `seed_plan`"),
];
/// The beginning of the block that deploys a bridge, which `bridge::documented` runs.
const BRIDGE_BLOCK: &str = "address_at()";

/// The blocks for a shell: those that begin with `sh`, and indented ones that are no TOML.
fn blocks(text: &str) -> Vec<Vec<&str>> {
    let mut blocks: Vec<Vec<&str>> = Vec::new();
    let (mut fence, mut before) = (None, "");
    for line in text.lines() {
        let marker = line.trim_start().strip_prefix("```");
        let inside = match fence {
            Some(language) => marker.is_none() && language == "sh",
            None => marker.is_none() && line.starts_with("    "),
        };
        if inside {
            let first = before.trim().is_empty() || before.trim_start().starts_with("```");
            match blocks.last_mut() {
                Some(block) if !first => block.push(line.trim()),
                _ => blocks.push(vec![line.trim()]),
            }
        }
        if let Some(language) = marker {
            fence = if fence.is_some() { None } else { Some(language) };
        }
        before = line;
    }
    let is_toml = |block: &Vec<&str>| block[0].starts_with('[') || block[0].contains(" = ");
    blocks.retain(|block| !is_toml(block));
    blocks
}

/// Commands with the lines that they go on in, without comments, placeholders and what is left out.
fn commands(text: &str) -> Vec<String> {
    let mut commands: Vec<String> = Vec::new();
    for block in blocks(text).into_iter().filter(|block| !block[0].starts_with(BRIDGE_BLOCK)) {
        let mut goes_on = false;
        for line in block {
            match commands.last_mut() {
                Some(command) if goes_on => *command = format!("{command}\n{line}"),
                _ => commands.push(line.to_owned()),
            }
            goes_on = line.ends_with('\\');
        }
    }
    commands.retain(|command| {
        !command.is_empty()
            && !command.starts_with('#')
            && !command.contains("=0x...")
            && !LEFT_OUT.iter().any(|(beginning, _)| command.starts_with(beginning))
    });
    commands
}

/// Every Markdown file of the repository.
fn documents() -> Result<Vec<String>> {
    let mut git = std::process::Command::new("git");
    let listed = git.args(["ls-files", "*.md"]).current_dir(repository_root()).output()?;
    ensure!(listed.status.success(), "git: {}", String::from_utf8_lossy(&listed.stderr));
    Ok(String::from_utf8(listed.stdout)?.lines().map(str::to_owned).collect())
}

/// A newcomer with funds, its keystore for `cast`, and what else the documents leave to the reader.
async fn variables(cluster: &TestCluster) -> Result<BTreeMap<&'static str, String>> {
    let l1 = cluster.cluster().l1_url();
    let addresses = cluster.cluster().contracts();
    let bank = Account::bank(&l1)?;
    let newcomer = PrivateKeySigner::random();
    fund(&bank, addresses.token, newcomer.address(), STAKE).await?;
    let secret = |key: &PrivateKeySigner| format!("0x{}", hex::encode(key.to_bytes()));
    let keystore = cluster.dir().join("keystore");
    fs::create_dir(&keystore)?;
    let words = ["wallet", "import", "me", "--unsafe-password", "x", "--keystore-dir"];
    let place = keystore.display().to_string();
    let key = secret(&newcomer);
    cast(&[&words[..], &[&place, "--private-key", &key]].concat(), cluster.dir()).await?;
    let password = cluster.dir().join("password");
    fs::write(&password, "x")?;
    let owner_key = cluster.dir().join("owner.key");
    fs::write(&owner_key, BANK_KEY)?;
    fs::set_permissions(&owner_key, fs::Permissions::from_mode(0o600))?;
    let deployer = PrivateKeySigner::random();
    bank.send_ether(deployer.address(), parse_ether("10")?).await?;
    let validator = PrivateKeySigner::random();
    bank.send_ether(validator.address(), parse_ether("10")?).await?;
    let stake_owner = PrivateKeySigner::random();
    bank.send_ether(stake_owner.address(), parse_ether("10")?).await?;
    Ok(BTreeMap::from([
        ("STAKE_OWNER", stake_owner.address().to_string()),
        ("STAKE_OWNER_KEY", secret(&stake_owner)),
        ("ETH_KEYSTORE", keystore.join("me").display().to_string()),
        ("ETH_PASSWORD", password.display().to_string()),
        ("ME", newcomer.address().to_string()),
        ("L1", l1.clone()),
        ("ETH_RPC_URL", l1),
        ("CONSENSUS", addresses.consensus.to_string()),
        ("COORDINATOR", addresses.coordinator.to_string()),
        ("PEER_ID", keccak256(validator.address()).to_string()),
        ("KEY", secret(&deployer)),
        ("OWNER_KEY_FILE", owner_key.display().to_string()),
        ("TIME", (now() + 86_400).to_string()),
        ("VALIDATOR", validator.address().to_string()),
        ("VALIDATOR_KEY", secret(&validator)),
        ("PATH", path()?),
    ]))
}

#[tokio::test]
async fn every_command_of_every_document_runs_or_is_named_with_the_reason() -> Result<()> {
    for document in documents()? {
        let elsewhere = ELSEWHERE.iter().any(|place| document.starts_with(place));
        if elsewhere || RUN.contains(&document.as_str()) {
            continue;
        }
        let commands = commands(&read(&document)?);
        ensure!(commands.is_empty(), "{document} is not run: {commands:#?}");
    }
    let plan = Plan { load_balancer: true, windows_per_epoch: 1_000, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            if !can_run(cluster) {
                return Ok(());
            }
            let mut variables = variables(cluster).await?;
            let keystore =
                ["ETH_KEYSTORE", "ETH_PASSWORD"].map(|name| variables.remove_entry(name));
            let node = cluster.cluster().nodes()[0].rpc_url();
            let balancer = cluster.cluster().lb_rpc().unwrap_or_else(|| node.clone());
            let places = [
                ("localhost:8545", node),
                ("curl -s localhost ", format!("curl -s {balancer} ")),
                ("http://127.0.0.1:18545", cluster.cluster().l1_url()),
                ("cargo run --release -p ande-cli --", "ande".to_owned()),
            ];
            for document in RUN {
                let commands = commands(&read(document)?);
                ensure!(!commands.is_empty(), "{document} has no commands");
                let mut script = commands.join("\n");
                for (written, here) in &places {
                    script = script.replace(written, here);
                }
                let mut variables = variables.clone();
                if script.contains("Deploy.s.sol") {
                    variables.insert("ANDE_L2_GENESIS_HASH", keccak256("genesis").to_string());
                }
                let dir = cluster.dir().join(document.replace('/', "-"));
                if script.contains("forge ") {
                    contracts(&dir)?;
                } else {
                    fs::create_dir(&dir)?;
                }
                if !script.contains("--private-key") {
                    variables.extend(keystore.clone().into_iter().flatten());
                }
                let variables = variables.into_iter().map(|(k, v)| (k.to_owned(), v)).collect();
                let said = run(&format!("set -x\n{script}"), &variables, &dir)
                    .await
                    .wrap_err_with(|| document.to_owned())?;
                let asked = commands.iter().filter(|line| line.starts_with("curl")).count();
                let answered = said.matches("\"result\":").count();
                ensure!(asked == answered, "{asked} requests, {answered} answers:\n{said}");
                cluster.say(&format!("{} commands of {document} run", commands.len()));
            }
            Ok(())
        })
        .await
}
