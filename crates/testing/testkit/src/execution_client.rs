//! A real execution client beside a cluster: `tools/dev-el`, made of the ethrex libraries.
//!
//! A client must be faster than the chain to catch up. That of EthereumJS is not on a busy machine, so only tests without a
//! clock have it.

use std::{path::PathBuf, time::Duration};

use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::nodes::ports::NodePorts;
use ande_devnet::{Launch, OnOrphan, Ports, Process};
use eyre::{Context as _, ContextCompat as _, Result, ensure};

use crate::TestCluster;

/// How long it may take until the client answers; it needs less than 1 s of an idle core.
const START_LIMIT: Duration = Duration::from_secs(120);
const SECRET: &str = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

/// The client; its state is in memory.
#[derive(Debug)]
pub struct ExecutionClient {
    dir: PathBuf,
    genesis: PathBuf,
    ports: NodePorts,
    process: Option<Process>,
}

impl ExecutionClient {
    /// Returns the program, which is built in the product's target directory.
    ///
    /// # Errors
    /// When it is missing.
    pub fn program() -> Result<PathBuf> {
        let cli = ande_devnet::cli_binary()?;
        let program = cli.ancestors().nth(2).wrap_err("no target")?.join("dev-el/debug/dev-el");
        ensure!(program.exists(), "{} is missing: `cargo xtask test` builds it", program.display());
        Ok(program)
    }

    /// A client of the cluster's L2 with a directory of its own, not started.
    ///
    /// # Errors
    /// When its files cannot be made.
    pub fn new(cluster: &TestCluster) -> Result<Self> {
        let dir = cluster.dir().join("client");
        std::fs::create_dir(&dir)?;
        ande_signing::keys::write_secret(&dir.join("jwt.hex"), SECRET)?;
        let ports = *Ports::free(1)?.nodes.first().wrap_err("no free ports")?;
        let genesis = ande_deploy::genesis::genesis_file(cluster.dir());
        Ok(Self { dir, genesis, ports, process: None })
    }

    /// Starts it, new, and the node at `index` again with it; returns the height until then.
    /// `settings` are further lines of `[execution_client]`.
    ///
    /// # Errors
    /// When one of them does not start.
    pub async fn join(
        &mut self,
        cluster: &mut TestCluster,
        index: usize,
        settings: &str,
    ) -> Result<u64> {
        let node = cluster.processes().node_mut(index)?;
        node.stop().await?;
        let config = std::fs::read_to_string(node.config_file())?;
        let section = format!(
            "\n[execution_client]\nurl = \"http://127.0.0.1:{}\"\njwt_secret = \"{}\"\n{settings}",
            self.ports.ops,
            self.dir.join("jwt.hex").display()
        );
        std::fs::write(node.config_file(), config + &section)?;
        self.start().await?;
        cluster.say("the client answers");
        let before = cluster.height().await;
        ensure!(self.rpc()?.height().await? == 0, "the client should be new");
        cluster.restart(index)?;
        cluster.say(&format!("the node starts again at height {before}"));
        Ok(before)
    }

    /// Its JSON-RPC.
    ///
    /// # Errors
    /// When the client of it cannot be made.
    pub fn rpc(&self) -> Result<Rpc> {
        Rpc::new(format!("http://127.0.0.1:{}", self.ports.rpc), Duration::from_secs(5))
    }

    /// Starts it, as new, and waits until it answers.
    ///
    /// # Errors
    /// With the end of its log.
    pub async fn start(&mut self) -> Result<()> {
        let [engine, rpc] = [self.ports.ops, self.ports.rpc].map(|port| port.to_string().into());
        let process = Process::spawn(&Launch {
            name: "execution client".into(),
            program: Self::program()?,
            args: vec![self.genesis.clone().into(), "jwt.hex".into(), engine, rpc],
            dir: self.dir.clone(),
            env: Vec::new(),
            log: self.dir.join("client.log"),
            on_orphan: OnOrphan::Kill,
        })?;
        let rpc = self.rpc()?;
        let process = self.process.insert(process);
        wait_until("the execution client answers", START_LIMIT, async || {
            Ok(rpc.height().await.ok())
        })
        .await
        .map(|_| ())
        .wrap_err_with(|| process.log_tail(20))
    }

    /// SIGKILL.
    ///
    /// # Errors
    /// When it was not started or cannot be killed.
    pub async fn kill(&mut self) -> Result<()> {
        self.process.take().wrap_err("not started")?.kill().await.map(|_| ())
    }

    /// The end of its log.
    #[must_use]
    pub fn log_tail(&self) -> String {
        self.process.as_ref().map_or_else(String::new, |process| process.log_tail(40))
    }
}
