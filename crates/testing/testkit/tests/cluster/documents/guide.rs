//! Runs the manual's shell blocks for a validator, from creating its keys to its exit.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use alloy::primitives::Address;
use ande_deploy::{genesis::L2_CHAIN_ID, nodes::keys::NodeKeys};
use ande_devnet::{Account, ClusterConfig, fund};
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, WrapErr as _, ensure};

use super::{LIMIT, STAKE, can_run, fenced, path, read, run};

/// The tutorial that creates the keys, then configures, registers and starts a validator.
pub(super) const TUTORIAL: &str = "docs/tutorials/validator.md";
/// The pages in the order in which they run, each with its number of shell blocks. Every block
/// works on the files and the node that the earlier blocks left behind.
const PAGES: [(&str, usize); 7] = [
    (TUTORIAL, 5),
    ("docs/validators/slashing-protection.md", 1),
    ("docs/operators/upgrading.md", 1),
    ("docs/operators/state-sync.md", 1),
    ("docs/operators/backup-and-recovery.md", 2),
    ("docs/validators/rotate-keys.md", 1),
    ("docs/validators/exit.md", 1),
];

const PASSWORD: &str = "correct horse";

/// The values that a new validator gets from the chain's operators.
pub(super) struct Network {
    /// JSON-RPC endpoint of L1.
    pub(super) l1: String,
    pub(super) l1_chain_id: u64,
    pub(super) consensus: Address,
    pub(super) coordinator: Address,
    /// Directory of the genesis.
    pub(super) dir: PathBuf,
}

/// Returns the tutorial's variables, with free local ports.
pub(super) fn variables(network: &Network) -> Result<BTreeMap<String, String>> {
    let mut variables = BTreeMap::new();
    let mut set = |name: &str, value: String| variables.insert(name.to_owned(), value);
    set("L1", network.l1.clone());
    set("L1_CHAIN_ID", network.l1_chain_id.to_string());
    set("CONSENSUS", network.consensus.to_string());
    set("COORDINATOR", network.coordinator.to_string());
    set("GENESIS", ande_deploy::genesis::genesis_file(&network.dir).display().to_string());
    set("L2_CHAIN_ID", L2_CHAIN_ID.to_string());
    for (name, key) in [("RPC", "ANDE_RPC__LISTEN"), ("OPS", "ANDE_OPS__LISTEN")] {
        let address = format!("127.0.0.1:{}", ande_test_ports::reserve()?);
        set(name, format!("http://{address}"));
        set(key, address);
    }
    let rpc = variables["RPC"].clone();
    let mut set = |name: &str, value: String| variables.insert(name.to_owned(), value);
    set("ENDPOINT", rpc);
    set("ANDE_RPC__WS_LISTEN", format!("127.0.0.1:{}", ande_test_ports::reserve()?));
    let peer = format!("127.0.0.1:{}", ande_test_ports::reserve()?);
    set("ANDE_P2P__LISTEN", peer.clone());
    set("PEER", peer);
    set("ANDE_KEYSTORE_PASSWORD", PASSWORD.to_owned());
    set("PATH", path()?);
    Ok(variables)
}

/// Returns the settings that a new validator shares with the network, as environment variables.
pub(super) fn in_common(config: &ClusterConfig) -> [(String, String); 4] {
    [
        ("CHAIN__BLOCK_TIME", config.block_time),
        ("CHAIN__HEARTBEAT", config.nodes.heartbeat),
        ("BATCHER__INTERVAL", config.nodes.batch_interval),
        ("BATCHER__TAKEOVER", config.nodes.takeover),
    ]
    .map(|(key, time)| (format!("ANDE_{key}_MS"), time.as_millis().to_string()))
}

/// Funds the keys that the tutorial's first block has created in `dir`.
pub(super) async fn fund_keys(bank: &Account, token: Address, dir: &Path) -> Result<()> {
    let owner = ande_signing::keys::read_keystore(&dir.join("owner.json"), PASSWORD)?.address();
    fund(bank, token, owner, STAKE).await?;
    fund(bank, token, NodeKeys::load(&dir.join("keys"))?.address(), 0).await
}

/// Returns the last warnings and the last log lines of the node that the pages started.
pub(super) fn log(dir: &Path) -> String {
    let log = fs::read_to_string(dir.join("node.log")).unwrap_or_default();
    let last = |is_wanted: fn(&&str) -> bool| {
        let lines: Vec<&str> = log.lines().filter(is_wanted).collect();
        lines[lines.len().saturating_sub(15)..].join("\n")
    };
    let warnings = last(|line| !line.contains(" INFO "));
    format!("warnings:\n{warnings}\nlog:\n{}", last(|_| true))
}

/// Kills the node that the pages started when it is dropped.
pub(super) struct Newcomer<'a>(pub(super) &'a Path);

impl Drop for Newcomer<'_> {
    fn drop(&mut self) {
        let Ok(pid) = fs::read_to_string(self.0.join("node.pid")) else { return };
        let _ = std::process::Command::new("kill").args(["-KILL", pid.trim()]).status();
    }
}

#[tokio::test]
async fn every_block_of_the_operators_guide_works_as_it_stands() -> Result<()> {
    let mut blocks = Vec::new();
    for (page, expected) in PAGES {
        let text = read(page)?;
        let found = fenced(&text);
        ensure!(found.len() == expected, "{page} has {} shell blocks, not {expected}", found.len());
        blocks.extend(found.into_iter().map(str::to_owned));
    }
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            if !can_run(cluster) {
                return Ok(());
            }
            let dir = cluster.dir().join("newcomer");
            fs::create_dir(&dir)?;
            let network = cluster.cluster();
            let mut variables = variables(&Network {
                l1: network.l1_url(),
                l1_chain_id: network.config().l1_chain_id,
                consensus: network.contracts().consensus,
                coordinator: network.contracts().coordinator,
                dir: network.config().dir.clone(),
            })?;
            variables.extend(in_common(network.config()));
            let _newcomer = Newcomer(&dir);
            let load = cluster.load(5).await?;
            for (number, block) in blocks.iter().enumerate() {
                run(block, &variables, &dir).await.wrap_err_with(|| log(&dir))?;
                if number == 0 {
                    let bank = Account::bank(&cluster.cluster().l1_url())?;
                    fund_keys(&bank, cluster.cluster().contracts().token, &dir).await?;
                }
                cluster.say(&format!("block {} of {} works", number + 1, blocks.len()));
            }
            let report = load.finish().await?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
