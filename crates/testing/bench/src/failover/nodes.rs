//! Three nodes in mode `raft`.

use std::{fs, path::PathBuf, time::Duration};

use ande_client::rpc::Rpc;
use ande_deploy::nodes::machines::{MachinesOptions, init_machines};
use ande_devnet::{Launch, Mode, OnOrphan};
use eyre::{ContextCompat as _, Result, ensure};
use reqwest::Client;
use serde_json::{Value, json};

use super::{network::Host, timeout::TIMEOUT};

const RPC: u16 = 8545;
const OPS: u16 = 9090;

#[derive(Clone, Debug)]
pub(super) struct Nodes {
    pub(super) block_time: Duration,
    /// The directory that holds the directories of the nodes.
    pub(super) dir: PathBuf,
}

impl Nodes {
    /// Writes the nodes' files, and returns how to start the node of each host.
    pub(super) fn launches(&self) -> Result<Vec<Launch>> {
        let endpoint = |host: Host| format!("http://{}:{}", host.address(), host.port(RPC)).parse();
        let machines = init_machines(
            &self.dir,
            &MachinesOptions {
                mode: Mode::Raft,
                rotation: 100,
                block_time: self.block_time,
                genesis: None,
                fees: None,
                endpoints: Host::ALL.into_iter().map(endpoint).collect::<Result<_, _>>()?,
            },
        )?;
        let launch = |(machine, host): (ande_deploy::nodes::machines::Machine, Host)| {
            let env = [
                // The idle chain makes an empty block in every block time.
                ("ANDE_CHAIN__HEARTBEAT_MS", self.block_time.as_millis().to_string()),
                ("ANDE_OPS__LISTEN", format!("{}:{}", host.desk(), host.port(OPS))),
                ("ANDE_SHUTDOWN__DRAIN_MS", "0".to_owned()),
                ("ANDE_LOG__FILTER", "warn".to_owned()),
            ];
            let launch =
                Launch::node(&machine.name, &machine.dir.join("node.toml"), OnOrphan::Kill)?;
            Ok(Launch { env: env.map(|(name, value)| (name.to_owned(), value)).into(), ..launch })
        };
        machines.into_iter().zip(Host::ALL).map(launch).collect()
    }

    /// Asks the leader to hand over to `successor`.
    pub(super) async fn transfer(&self, leader: Host, successor: &str) -> Result<()> {
        let token = fs::read_to_string(self.dir.join("node-1/admin.token"))?;
        let ops = Rpc::new(url(leader, OPS), TIMEOUT)?.with_bearer_token(&token)?;
        Ok(ops.call::<bool>("admin_transfer", json!([successor])).await.map(drop)?)
    }
}

/// A node's own view of itself.
#[derive(Clone, Debug)]
pub(super) struct State {
    /// The signer address.
    pub(super) id: String,
    pub(super) leads: bool,
    pub(super) height: u64,
}

pub(super) async fn state(http: &Client, host: Host) -> Result<State> {
    let url = format!("{}/status", url(host, OPS));
    let status: Value = http.get(url).send().await?.json().await?;
    Ok(State {
        id: status["node"]["signer"].as_str().wrap_err("no signer")?.to_owned(),
        leads: status["leader"]["is_leader"].as_bool().wrap_err("no leader")?,
        height: status["chain"]["latest"].as_u64().wrap_err("no height")?,
    })
}

pub(super) async fn height(http: &Client, host: Host) -> Result<u64> {
    Ok(Rpc::with_client(url(host, RPC), http.clone()).height().await?)
}

fn url(host: Host, first: u16) -> String {
    format!("http://{}:{}", host.desk(), host.port(first))
}

/// Compares the blocks of all nodes, and returns how many heights they have.
///
/// # Errors
/// When two nodes have different blocks at one height.
pub(super) async fn compare_blocks() -> Result<u64> {
    let rpcs = Host::ALL.map(|host| Rpc::new(url(host, RPC), TIMEOUT));
    let rpcs = rpcs.into_iter().collect::<Result<Vec<_>>>()?;
    let mut heights = u64::MAX;
    for rpc in &rpcs {
        heights = heights.min(rpc.height().await?);
    }
    for height in 1..=heights {
        let mut seen = None;
        for rpc in &rpcs {
            let hash = rpc.block(height).await?.wrap_err("a node lost a block")?.hash;
            ensure!(
                *seen.get_or_insert(hash) == hash,
                "two nodes have different blocks at height {height}"
            );
        }
    }
    Ok(heights)
}
