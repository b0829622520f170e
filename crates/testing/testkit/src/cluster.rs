//! A cluster that belongs to one test.

use std::{
    fs::File,
    os::unix::process::ExitStatusExt as _,
    time::{Duration, Instant},
};

use ande_client::rpc::Rpc;
use ande_devnet::{Cluster, Node};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use rustix::process::Signal;
use tempfile::TempDir;

use crate::{ChainApi, Plan};

/// Clusters that run at the same time on this machine, as many as `.config/nextest.toml` starts.
const CLUSTERS: usize = 3;
const TURN: Duration = Duration::from_millis(100);
/// What is shown of each log.
const LOG_LINES: usize = 40;
const LOG_COLUMNS: usize = 240;

/// Real processes on free ports in a temporary directory, stopped when it is dropped.
#[derive(Debug)]
pub struct TestCluster {
    cluster: Cluster,
    pub(crate) http: reqwest::Client,
    start: Instant,
    dir: TempDir,
    /// Whether nodes got their blocks from batches, in which only the last of a batch has votes.
    pub(crate) restored: bool,
    /// Further clusters of other test processes wait: deadlines assume a machine that keeps up.
    _turn: File,
}

/// Waits for a place among the clusters of this machine; it is free again when the file is dropped.
async fn turn() -> Result<File> {
    loop {
        for place in 0..CLUSTERS {
            let name = format!("ande-test-cluster-{place}.lock");
            let file = File::create(std::env::temp_dir().join(name))?;
            if file.try_lock().is_ok() {
                return Ok(file);
            }
        }
        tokio::time::sleep(TURN).await;
    }
}

impl TestCluster {
    /// Starts a cluster and waits until it orders transactions and posts batches.
    ///
    /// # Errors
    /// With the end of the log of the process that failed.
    pub async fn start(plan: Plan) -> Result<Self> {
        Self::start_in(new_dir()?, plan).await
    }

    /// As [`start`](Self::start) in a directory that may have a chain.
    ///
    /// # Errors
    /// As there.
    pub async fn start_in(dir: TempDir, plan: Plan) -> Result<Self> {
        let mut cluster = Self::launch_in(dir, plan).await?;
        let say = narrator(cluster.start);
        match cluster.cluster.wait_healthy(&say).await {
            Ok(()) => Ok(cluster),
            Err(error) => {
                cluster.print_logs();
                Err(error)
            }
        }
    }

    /// Starts a cluster without waiting for anything.
    ///
    /// # Errors
    /// When a process cannot be started.
    pub async fn launch(plan: Plan) -> Result<Self> {
        Self::launch_in(new_dir()?, plan).await
    }

    async fn launch_in(dir: TempDir, plan: Plan) -> Result<Self> {
        ande_net::http_client::install_tls();
        let turn = turn().await?;
        let start = Instant::now();
        let cluster = Cluster::start(plan.config(dir.path())?, &narrator(start)).await?;
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).build()?;
        Ok(Self { cluster, http, start, dir, restored: false, _turn: turn })
    }

    /// The processes.
    pub const fn processes(&mut self) -> &mut Cluster {
        &mut self.cluster
    }

    /// The processes.
    #[must_use]
    pub const fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The temporary directory.
    #[must_use]
    pub fn dir(&self) -> &std::path::Path {
        self.dir.path()
    }

    /// From now on nodes may have blocks that only the votes for a later one prove.
    pub const fn was_restored(&mut self) {
        self.restored = true;
    }

    /// Number of nodes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.cluster.nodes().len()
    }

    /// Prints a line with the time since the start.
    pub fn say(&self, text: &str) {
        narrator(self.start)(text);
    }

    /// A node by position.
    ///
    /// # Errors
    /// When there is no such node.
    pub fn node(&self, index: usize) -> Result<&Node> {
        self.cluster.nodes().get(index).wrap_err_with(|| format!("no node {index}"))
    }

    /// JSON-RPC of a node.
    ///
    /// # Errors
    /// When there is no such node.
    pub fn rpc(&self, index: usize) -> Result<Rpc> {
        Rpc::new(self.node(index)?.rpc_url(), Duration::from_secs(3))
    }

    /// JSON-RPC of every node.
    ///
    /// # Errors
    /// When a client cannot be made.
    pub fn rpcs(&self) -> Result<Vec<Rpc>> {
        (0..self.size()).map(|index| self.rpc(index)).collect()
    }

    /// A page of a node.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn get(&self, url: String) -> reqwest::Result<reqwest::Response> {
        self.http.get(url).header("connection", "close").send().await
    }

    async fn ops(&self, index: usize, path: &str) -> Result<reqwest::Response> {
        Ok(self.get(format!("{}{path}", self.node(index)?.ops_url())).await?.error_for_status()?)
    }

    /// `/status` of a node.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn status(&self, index: usize) -> Result<serde_json::Value> {
        Ok(self.ops(index, "/status").await?.json().await?)
    }

    /// `/metrics` of a node.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn metrics(&self, index: usize) -> Result<String> {
        Ok(self.ops(index, "/metrics").await?.text().await?)
    }

    /// A counter of a node.
    ///
    /// # Errors
    /// When the node does not answer, or has none of this name.
    pub async fn counter(&self, index: usize, name: &str) -> Result<u64> {
        ande_util::telemetry::sample(&self.metrics(index).await?, name)
            .wrap_err_with(|| format!("no metric {name} with a whole number"))
    }

    /// Consensus data of a node.
    ///
    /// # Errors
    /// When there is no such node.
    pub fn chain(&self, index: usize) -> Result<ChainApi> {
        self.rpc(index).map(ChainApi::new)
    }

    /// SIGKILL.
    ///
    /// # Errors
    /// When it cannot be killed.
    pub async fn kill(&mut self, index: usize) -> Result<()> {
        self.cluster.node_mut(index)?.kill().await
    }

    /// SIGTERM, on which a node that runs must end in order.
    ///
    /// # Errors
    /// When it fails on the way, or has to be killed.
    pub async fn stop(&mut self, index: usize) -> Result<()> {
        let node = self.cluster.node_mut(index)?;
        if !node.is_running() {
            return Ok(());
        }
        node.stop().await?;
        let process = node.process().wrap_err("not started")?;
        let end = process.try_wait().wrap_err("it still runs")?;
        // The signal itself ends a program that has only just begun.
        let is_orderly = end.success() || end.signal() == Some(Signal::TERM.as_raw());
        ensure!(is_orderly, "SIGTERM gave {end}:\n{}", process.log_tail(LOG_LINES));
        Ok(())
    }

    /// Starts a node that aborts at a failpoint, with more environment, and waits until it did.
    ///
    /// # Errors
    /// When it ends in another way, or not within the limit.
    pub async fn die_at(
        &mut self,
        index: usize,
        point: &str,
        env: &[(&str, &str)],
        limit: Duration,
    ) -> Result<()> {
        let armed = format!("{point}:abort");
        let env = env.iter().copied().chain([("ANDE_FAILPOINT", &*armed)]);
        let env: Vec<_> = env.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        self.cluster.start_node_with(index, &env)?;
        let process = self.cluster.node_mut(index)?.process().wrap_err("not started")?;
        let end = process.wait(limit).await.wrap_err_with(|| {
            format!("at {point}; is the node built with --features ande-node/failpoints?")
        })?;
        let has_aborted = end.signal() == Some(Signal::ABORT.as_raw());
        ensure!(has_aborted, "{end} before {point}:\n{}", process.log_tail(LOG_LINES));
        Ok(())
    }

    /// Starts a node again.
    ///
    /// # Errors
    /// When it runs or cannot be started.
    pub fn restart(&mut self, index: usize) -> Result<()> {
        self.cluster.start_node(index)
    }

    /// Freezes (`true`) or continues a node.
    ///
    /// # Errors
    /// When it does not run.
    pub fn freeze(&mut self, index: usize, frozen: bool) -> Result<()> {
        let process = self.cluster.node_mut(index)?.process().wrap_err("not started")?;
        if frozen { process.pause() } else { process.resume() }
    }

    /// Runs a test's steps; on failure prints the end of every log first.
    ///
    /// # Errors
    /// The steps' own.
    pub async fn observed<T>(
        &mut self,
        steps: impl AsyncFnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let result = steps(self).await;
        if let Err(error) = &result {
            self.say(&format!("failed: {error:#}"));
            self.print_logs();
        }
        result
    }

    /// Prints the end of the log of every node and attester.
    pub fn print_logs(&mut self) {
        for index in 0..self.size() {
            let _ = self.cluster.node_mut(index).map(print_log);
        }
        for index in 0..self.cluster.attesters().len() {
            let _ = self.cluster.attester_mut(index).map(print_log);
        }
    }
}

fn print_log(node: &mut Node) {
    let name = node.name().to_owned();
    let Some(process) = node.process() else { return };
    let state = process
        .try_wait()
        .map_or_else(|| format!("running, pid {}", process.pid()), |status| status.to_string());
    eprintln!("--- {name} ({state})");
    for line in process.log_tail(LOG_LINES).lines() {
        eprintln!("{}", line.chars().take(LOG_COLUMNS).collect::<String>());
    }
}

fn new_dir() -> Result<TempDir> {
    Ok(tempfile::Builder::new().prefix("ande-").tempdir()?)
}

/// Prints lines with the time since `start`.
fn narrator(start: Instant) -> impl Fn(&str) {
    move |text| eprintln!("{:>6.1}s  {text}", start.elapsed().as_secs_f64())
}
