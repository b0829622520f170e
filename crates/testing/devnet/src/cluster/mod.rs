//! A local cluster: L1, contracts, nodes and load balancer.
//!
//! This module owns the processes. `start` launches them, `chain` creates or continues the chain,
//! `health` waits until the cluster works, and `manifest` and `welcome` describe the cluster to
//! scripts and to people. `attesters` controls the followers that sign the bridge's roots.

mod attesters;
mod chain;
mod config;
mod health;
mod manifest;
mod start;
mod welcome;

use std::{
    fs::File,
    ops::Range,
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use alloy::primitives::Address;
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator, RunningChainCoordinator};
use eyre::{ContextCompat as _, Result, bail, ensure};
use rustix::process::Signal;

pub use self::config::ClusterConfig;
use ande_deploy::{
    Contracts,
    fees::Fees,
    genesis::{Executor, FUNDED_ACCOUNTS, account_key},
};

use self::manifest::Manifest;
use crate::{
    account::Account, anvil::Anvil, deployment::Deployment, node::Node, process::Process,
    transaction::Wallet,
};

/// A cluster whose processes were started.
#[derive(Debug)]
pub struct Cluster {
    config: ClusterConfig,
    deployment: Deployment,
    /// Heights whose validator set comes from the contracts. The chain may have run without
    /// contracts before this range, and may continue without them after it.
    contract_heights: Range<u64>,
    anvil: Anvil,
    nodes: Vec<Node>,
    attesters: Vec<Node>,
    haproxy: Option<Process>,
    /// Funded accounts that were handed out.
    wallets: AtomicUsize,
    /// Held while the cluster exists.
    _lock: File,
}

impl Cluster {
    /// The parameters.
    #[must_use]
    pub const fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Contracts and validators.
    #[must_use]
    pub const fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    /// Addresses of the contracts.
    #[must_use]
    pub const fn contracts(&self) -> Contracts {
        Contracts {
            token: self.deployment.token,
            consensus: self.deployment.consensus,
            coordinator: self.deployment.coordinator,
        }
    }

    /// Takes over contracts that the running chain got on its L1.
    ///
    /// # Errors
    /// When they are not there.
    pub async fn has_contracts(&mut self, consensus: Address) -> Result<()> {
        let bank = Account::bank(&self.l1_url())?;
        let contract = AndeConsensus::new(consensus, bank.provider());
        self.deployment.coordinator = contract.coordinator().call().await?;
        self.deployment.token = contract.stakeToken().call().await?;
        self.deployment.consensus = consensus;
        self.deployment.l1_chain_id = self.config.l1_chain_id;
        let coordinator =
            RunningChainCoordinator::new(self.deployment.coordinator, bank.provider());
        self.contract_heights.start = coordinator.firstHeight().call().await?;
        Ok(())
    }

    /// The chain goes on without its contracts from this height on.
    pub const fn has_left_contracts(&mut self, first: u64) {
        self.contract_heights.end = first;
    }

    /// Heights that were certified for the contracts, where there are some.
    #[must_use]
    pub const fn contract_heights(&self) -> &Range<u64> {
        &self.contract_heights
    }

    /// The L1.
    pub const fn anvil(&mut self) -> &mut Anvil {
        &mut self.anvil
    }

    /// JSON-RPC of the L1.
    #[must_use]
    pub fn l1_url(&self) -> String {
        self.anvil.url()
    }

    /// The nodes in order.
    #[must_use]
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// A node by position.
    ///
    /// # Errors
    /// When there is no such node.
    pub fn node_mut(&mut self, index: usize) -> Result<&mut Node> {
        self.nodes.get_mut(index).wrap_err_with(|| format!("there is no node {index}"))
    }

    /// HTTP endpoint of the load balancer, if it was started.
    #[must_use]
    pub fn lb_rpc(&self) -> Option<String> {
        self.haproxy.as_ref().map(|_| format!("http://127.0.0.1:{}", self.config.ports.lb_rpc))
    }

    /// WebSocket endpoint of the load balancer, if it was started.
    #[must_use]
    pub fn lb_ws(&self) -> Option<String> {
        self.haproxy.as_ref().map(|_| format!("ws://127.0.0.1:{}", self.config.ports.lb_ws))
    }

    /// Statistics endpoint of the load balancer, if it was started.
    #[must_use]
    pub fn lb_stats(&self) -> Option<String> {
        self.haproxy
            .as_ref()
            .map(|_| format!("http://127.0.0.1:{}/stats", self.config.ports.lb_stats))
    }

    /// Starts a node that does not run.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start_node(&mut self, index: usize) -> Result<()> {
        self.start_node_with(index, &[])
    }

    /// Starts a node with additional environment.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start_node_with(&mut self, index: usize, env: &[(String, String)]) -> Result<()> {
        let on_orphan = self.config.on_orphan;
        let env = [&self.config.nodes.env, env].concat();
        self.node_mut(index)?.start(&env, on_orphan)
    }

    /// Adds a node with keys of its own, not registered and not started; returns its position.
    ///
    /// # Errors
    /// When there are no free ports or files cannot be written.
    pub fn add_node(&mut self) -> Result<usize> {
        let index = self.nodes.len();
        let ports = self.config.ports.add_node()?;
        let node = Node::new(&self.config.dir, index, ports)?;
        node.write_config(&self.deployment, &self.anvil.url(), &self.config.nodes)?;
        self.nodes.push(node);
        Ok(index)
    }

    /// Adds a node without a vote, not started; it takes blocks from `sources`, or from the
    /// validators when there are none. Returns its position.
    ///
    /// # Errors
    /// When there are no free ports or files cannot be written.
    pub fn add_follower(&mut self, sources: &[String]) -> Result<usize> {
        let index = self.add_node()?;
        self.nodes[index].write_follower_config(
            &self.deployment,
            &self.anvil.url(),
            &self.config.nodes,
            sources,
        )?;
        Ok(index)
    }

    /// Gives a follower its keys, for its next start.
    ///
    /// # Errors
    /// When its configuration cannot be written.
    pub fn give_keys(&mut self, index: usize) -> Result<()> {
        let l1_url = self.anvil.url();
        let node = self.nodes.get(index).wrap_err_with(|| format!("there is no node {index}"))?;
        node.write_config(&self.deployment, &l1_url, &self.config.nodes)
    }

    /// Returns a funded L2 account that no other caller got in this run.
    ///
    /// # Errors
    /// No node returns the next nonce, or all accounts are in use.
    pub async fn wallet(&self) -> Result<Wallet> {
        let chain_id = self.deployment.l2_chain_id;
        if self.deployment.executor == Executor::None {
            return Ok(Wallet::random(chain_id));
        }
        let index = self.wallets.fetch_add(1, Ordering::Relaxed);
        ensure!(index < FUNDED_ACCOUNTS, "all {FUNDED_ACCOUNTS} funded accounts are in use");
        let key = account_key(index)?;
        for node in &self.nodes {
            if let Ok(nonce) = node.rpc()?.next_nonce(key.address()).await {
                let min_tip = self.deployment.fees.and_then(Fees::min_tip).unwrap_or_default();
                return Ok(Wallet::new(key, chain_id, nonce).with_extra_tip(min_tip.into()));
            }
        }
        bail!("no node returned the next nonce of {}", key.address())
    }

    /// Several of these accounts.
    ///
    /// # Errors
    /// As [`wallet`](Self::wallet).
    pub async fn wallets(&self, count: usize) -> Result<Vec<Wallet>> {
        let mut wallets = Vec::with_capacity(count);
        for _ in 0..count {
            wallets.push(self.wallet().await?);
        }
        Ok(wallets)
    }

    /// Endpoints a client would use: the load balancer, else every node.
    #[must_use]
    pub fn public_endpoints(&self) -> Vec<String> {
        self.lb_rpc()
            .map_or_else(|| self.nodes.iter().map(Node::rpc_url).collect(), |url| vec![url])
    }

    /// Last accepted batch.
    ///
    /// # Errors
    /// When the L1 does not respond.
    pub async fn tip(&self) -> Result<AndeSequencerCoordinator::BatchTip> {
        let bank = Account::bank(&self.l1_url())?;
        let coordinator =
            AndeSequencerCoordinator::new(self.deployment.coordinator, bank.provider());
        Ok(coordinator.tip().call().await?)
    }

    /// Fails when a process that was started has ended.
    ///
    /// # Errors
    /// Names the process and shows the end of its log.
    pub fn check_alive(&mut self) -> Result<()> {
        let processes = self
            .nodes
            .iter_mut()
            .chain(&mut self.attesters)
            .filter_map(Node::process)
            .chain(self.anvil.process())
            .chain(self.haproxy.as_mut());
        for process in processes {
            if let Some(status) = process.try_wait() {
                bail!(
                    "{} ended with {status}; the end of {}:\n{}",
                    process.name(),
                    process.log().display(),
                    process.log_tail(15)
                );
            }
        }
        Ok(())
    }

    /// Stops everything in order: load balancer, nodes, L1.
    ///
    /// # Errors
    /// The first process that could not be stopped; all are tried.
    pub async fn stop(&mut self) -> Result<()> {
        let mut result = Manifest::remove(&self.config.dir);
        if let Some(mut haproxy) = self.haproxy.take() {
            result = result.and(haproxy.stop(Duration::from_secs(2)).await.map(|_| ()));
        }
        let stops = self.nodes.iter_mut().chain(&mut self.attesters).map(Node::stop);
        for stopped in futures::future::join_all(stops).await {
            result = result.and(stopped);
        }
        result.and(self.anvil.stop().await)
    }

    /// Lets HAProxy read its configuration again, as an operator does after a change.
    ///
    /// # Errors
    /// When it does not run.
    pub fn reload_load_balancer(&mut self) -> Result<()> {
        self.haproxy.as_mut().wrap_err("HAProxy is not running")?.signal(Signal::USR2)
    }
}
