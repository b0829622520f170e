//! One node of a local cluster: its directory, configuration and process.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::primitives::Address;
use ande_client::rpc::Rpc;
use ande_deploy::{
    genesis::GENESIS_FILE,
    nodes::{
        keys::NodeKeys,
        node_config::{CONFIG_FILE, ConfigFile, NodeSettings, attester_section},
        ports::NodePorts,
    },
};
use ande_signing::keys::ATTESTER_KEY_FILE;
use eyre::{Result, eyre};

use crate::{
    deployment::Deployment,
    names::{attester_name, node_name},
    process::{Launch, OnOrphan, Process},
};

const STOP_GRACE: Duration = Duration::from_secs(15);

/// A node of the cluster.
#[derive(Debug)]
pub struct Node {
    name: String,
    dir: PathBuf,
    keys: NodeKeys,
    ports: NodePorts,
    id: u32,
    process: Option<Process>,
}

impl Node {
    /// The node with this position (from 0) in the cluster of `dir`, not started.
    ///
    /// # Errors
    /// Unreadable keys.
    pub fn new(dir: &Path, index: usize, ports: NodePorts) -> Result<Self> {
        let name = node_name(index);
        let dir = dir.join(&name);
        let keys = NodeKeys::load_or_create(&dir)?;
        Ok(Self { name, dir, keys, ports, id: 0, process: None })
    }

    /// Like [`new`](Self::new), for an attester.
    pub(crate) fn attester(dir: &Path, index: usize, ports: NodePorts) -> Result<Self> {
        let name = attester_name(index);
        let dir = dir.join(&name);
        let keys = NodeKeys::load_or_create_named(&dir, ATTESTER_KEY_FILE)?;
        Ok(Self { name, dir, keys, ports, id: 0, process: None })
    }

    /// Returns the node's name, such as `node-1`.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the node's directory.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of the node's configuration file.
    #[must_use]
    pub fn config_file(&self) -> PathBuf {
        self.dir.join(CONFIG_FILE)
    }

    /// Returns the node's keys.
    #[must_use]
    pub const fn keys(&self) -> &NodeKeys {
        &self.keys
    }

    /// Address of its validator key or attester key.
    #[must_use]
    pub fn address(&self) -> Address {
        self.keys.address()
    }

    /// Contract id of its validator; 0 before registration.
    #[must_use]
    pub const fn id(&self) -> u32 {
        self.id
    }

    /// Sets the contract id after registration.
    pub const fn set_id(&mut self, id: u32) {
        self.id = id;
    }

    /// Returns the node's ports.
    #[must_use]
    pub const fn ports(&self) -> NodePorts {
        self.ports
    }

    /// JSON-RPC endpoint; the one registered in the contract.
    #[must_use]
    pub fn rpc_url(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports.rpc)
    }

    /// WebSocket endpoint.
    #[must_use]
    pub fn ws_url(&self) -> String {
        format!("ws://127.0.0.1:{}", self.ports.ws)
    }

    /// Metrics and status endpoint.
    #[must_use]
    pub fn ops_url(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports.ops)
    }

    /// Consensus network address.
    #[must_use]
    pub fn p2p(&self) -> String {
        format!("127.0.0.1:{}", self.ports.p2p)
    }

    /// A JSON-RPC client of the node.
    ///
    /// # Errors
    /// When the client cannot be made.
    pub fn rpc(&self) -> Result<Rpc> {
        Rpc::new(self.rpc_url(), Duration::from_secs(5))
    }

    /// The process, if it was started.
    pub const fn process(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    /// Process id, if it was started.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Process::pid)
    }

    /// Whether its process runs.
    pub fn is_running(&mut self) -> bool {
        self.process.as_mut().is_some_and(Process::is_running)
    }

    /// Writes the configuration file.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write_config(
        &self,
        deployment: &Deployment,
        l1_url: &str,
        settings: &NodeSettings,
    ) -> Result<()> {
        let text = self.config(Some(""), deployment, l1_url, settings);
        Ok(fs::write(self.config_file(), text)?)
    }

    /// Writes the configuration file without keys. Blocks come from `sources`, from the validators
    /// when there are none.
    pub(crate) fn write_follower_config(
        &self,
        deployment: &Deployment,
        l1_url: &str,
        settings: &NodeSettings,
        sources: &[String],
    ) -> Result<()> {
        let text = self.config(None, deployment, l1_url, settings);
        Ok(fs::write(self.config_file(), format!("{text}\n[follow]\nsources = {sources:?}\n"))?)
    }

    /// Writes the configuration file of an attester, which takes its blocks from the validators.
    pub(crate) fn write_attester_config(
        &self,
        deployment: &Deployment,
        l1_url: &str,
        settings: &NodeSettings,
    ) -> Result<()> {
        let text = self.config(None, deployment, l1_url, settings);
        Ok(fs::write(self.config_file(), text + &attester_section(ATTESTER_KEY_FILE))?)
    }

    fn config(
        &self,
        keys: Option<&str>,
        deployment: &Deployment,
        l1_url: &str,
        settings: &NodeSettings,
    ) -> String {
        let listen = |port: u16| format!("127.0.0.1:{port}");
        ConfigFile {
            header: "Generated file, rewritten at every start of the local cluster.",
            name: &self.name,
            data_dir: "data",
            // Beside the directories of the nodes: all of them read the same file.
            genesis: &format!("../{GENESIS_FILE}"),
            keys,
            guard: None,
            p2p_listen: &listen(self.ports.p2p),
            p2p_advertise: &listen(self.ports.p2p),
            rpc: &listen(self.ports.rpc),
            ws: &listen(self.ports.ws),
            ops: &listen(self.ports.ops),
            admin_token: None,
            is_public: false,
        }
        .text(&deployment.chain(l1_url), settings)
    }

    /// Starts the node's process, with additional environment variables.
    ///
    /// # Errors
    /// The node is already running or cannot be started.
    pub fn start(&mut self, env: &[(String, String)], on_orphan: OnOrphan) -> Result<()> {
        if self.is_running() {
            return Err(eyre!("{} is already running", self.name));
        }
        let launch = Launch::node(&self.name, &self.config_file(), on_orphan)?;
        self.process = Some(Process::spawn(&Launch { env: env.to_vec(), ..launch })?);
        Ok(())
    }

    /// Stops the process in order.
    ///
    /// # Errors
    /// When it cannot be stopped.
    pub async fn stop(&mut self) -> Result<()> {
        if let Some(process) = &mut self.process {
            process.stop(STOP_GRACE).await?;
        }
        Ok(())
    }

    /// SIGKILL.
    ///
    /// # Errors
    /// When it cannot be killed.
    pub async fn kill(&mut self) -> Result<()> {
        if let Some(process) = &mut self.process {
            process.kill().await?;
        }
        Ok(())
    }
}
