//! Validators whose keys are in real `ande-signer` processes.

mod moves;
mod network;
mod outage;
mod standby;

use std::{fs, path::PathBuf, time::Duration};

use alloy::primitives::{Address, utils::parse_ether};
use ande_client::wait::wait_until;
use ande_devnet::{Account, Launch, OnOrphan, Process, cli_binary, in_path, signer_binary};
use ande_testkit::{ChainApi, TestCluster, json_in, run_program};
use eyre::{ContextCompat as _, Result};
use serde_json::Value;

const PAGE: &str = "docs/validators/remote-signer.md";
const LIMIT: Duration = Duration::from_secs(60);

/// A signer's directory and process.
struct Signer {
    dir: PathBuf,
    id: String,
    env: Vec<(String, String)>,
    process: Option<Process>,
}

impl Signer {
    /// Runs the `ande-signer init` command that a dry run has printed, and starts the signer.
    async fn create(dir: PathBuf, printed: &str, options: &[&str]) -> Result<Self> {
        let line = printed.split("ande-signer ").nth(1).and_then(|rest| rest.lines().next());
        let line = line.wrap_err_with(|| format!("no command in {printed}"))?;
        let env = vec![("SOFTHSM2_CONF".to_owned(), format!("{}.conf", dir.display()))];
        let (program, place) = (signer_binary()?, dir.display().to_string());
        let (setting, program) = (format!("{}={}", env[0].0, env[0].1), program.to_string_lossy());
        let mut words = vec![&setting, &*program, "--json", "--dir", &place];
        words.extend(line.split(' ').chain(options.iter().copied()));
        let launcher = in_path("env").wrap_err("no env")?;
        let said = run_program(&launcher, &words, &std::env::temp_dir()).await?;
        let id = json_in(&said)?["id"].as_str().wrap_err("no ID")?.to_owned();
        let mut signer = Self { dir, id, env, process: None };
        signer.start()?;
        Ok(signer)
    }

    fn start(&mut self) -> Result<()> {
        self.process = Some(Process::spawn(&Launch {
            name: "signer".into(),
            program: signer_binary()?,
            args: vec!["run".into(), "--dir".into(), self.dir.clone().into()],
            dir: self.dir.clone(),
            env: self.env.clone(),
            log: self.dir.with_extension("log"),
            on_orphan: OnOrphan::Kill,
        })?);
        Ok(())
    }

    fn process(&mut self) -> Result<&mut Process> {
        self.process.as_mut().wrap_err("the signer was never started")
    }
}

impl Drop for Signer {
    fn drop(&mut self) {
        let log = self.process.as_ref().map(|process| process.log_tail(10));
        eprintln!("--- signer\n{}", log.unwrap_or_default());
    }
}

/// Runs `ande` with the configuration of a node.
async fn ande(cluster: &TestCluster, index: usize, line: &str) -> Result<String> {
    let words: Vec<_> = line.split(' ').chain(["--config", "node.toml"]).collect();
    run_program(&cli_binary()?, &words, cluster.node(index)?.dir()).await
}

/// Adds a line to a section of a node's configuration.
fn configure(cluster: &TestCluster, index: usize, section: &str, line: &str) -> Result<()> {
    let (file, header) = (cluster.node(index)?.config_file(), format!("[{section}]\n"));
    let text = fs::read_to_string(&file)?.replacen(&header, &format!("{header}{line}\n"), 1);
    Ok(fs::write(file, text)?)
}

/// Gives a node a funded posting key, which it uses after its next start.
async fn add_poster(cluster: &TestCluster, index: usize) -> Result<()> {
    let key =
        ande_signing::keys::create_validator_key(&cluster.node(index)?.dir().join("poster.key"))?;
    let bank = Account::bank(&cluster.cluster().l1_url())?;
    bank.send_ether(key.address(), parse_ether("10")?).await?;
    configure(cluster, index, "keys", "poster = \"poster.key\"")
}

fn free_address() -> Result<String> {
    Ok(format!("127.0.0.1:{}", ande_test_ports::reserve()?))
}

/// Waits until a node has a role, and returns the state of its signer.
async fn wait_role(cluster: &TestCluster, index: usize, role: &str) -> Result<Value> {
    wait_until(&format!("node {index} is {role}"), LIMIT, async || {
        let signer = cluster.status(index).await.map(|status| status["remote_signer"].clone());
        Ok(signer.ok().filter(|signer| signer["role"] == role))
    })
    .await
}

/// Waits for a certificate with a vote that `validator` casts from now on. Votes for the next two
/// heights may be on their way already.
pub(crate) async fn wait_vote(chain: &ChainApi, validator: Address) -> Result<()> {
    let mut next = chain.rpc().height().await? + 3;
    wait_until("a certificate has the validator's vote", LIMIT, async || {
        while let Some(block) = chain.block(next).await? {
            if block.signatures.iter().any(|it| it.signer == validator) {
                return Ok(Some(()));
            }
            next += 1;
        }
        Ok(None)
    })
    .await
}
