//! How a cluster starts: with a new chain, or with the one that is in its directory.

use std::{
    fs::{self, File, TryLockError},
    net::SocketAddr,
    path::Path,
    sync::atomic::AtomicUsize,
};

use ande_haproxy::{Backend, LoadBalancer};
use eyre::{Result, bail};

use super::{
    Cluster, ClusterConfig,
    chain::{check_unchanged, continue_chain, new_chain},
    manifest::Manifest,
};
use crate::{anvil::Anvil, deployment::Deployment, haproxy, node::Node, portal::Site, tools};

/// Held while a cluster runs in the directory.
const LOCK_FILE: &str = "devnet.lock";

impl Cluster {
    /// Starts everything; `say` is told each step. What was started is stopped when a step fails.
    ///
    /// # Errors
    /// Names the step and what to do.
    pub async fn start(config: ClusterConfig, say: &dyn Fn(&str)) -> Result<Self> {
        tools::node_binary()?;
        if config.settles {
            tools::foundry_binary("anvil")?;
        }
        fs::create_dir_all(&config.dir)?;
        let config = ClusterConfig { dir: config.dir.canonicalize()?, ..config };
        let lock = lock(&config.dir)?;
        Manifest::remove(&config.dir)?;
        let stored = Deployment::load(&config.dir)?;
        if let Some(stored) = &stored {
            check_unchanged(stored, &config)?;
        }
        config.ports.check_free()?;

        let mut anvil = Anvil::new(
            &config.dir.join("settlement"),
            config.ports.settlement,
            config.l1_block_time_secs,
            config.on_orphan,
        )
        .chain_id(config.l1_chain_id)
        .final_after(config.l1_final_after)
        .behind(config.l1_behind)
        .kept(config.keeps_l1);
        let mut nodes = (0..)
            .zip(&config.ports.nodes)
            .map(|(index, ports)| Node::new(&config.dir, index, *ports))
            .collect::<Result<Vec<_>>>()?;
        let attesters = (0..)
            .zip(&config.ports.attesters)
            .map(|(index, ports)| Node::attester(&config.dir, index, *ports))
            .collect::<Result<Vec<_>>>()?;
        let deployment = match stored {
            Some(stored) => {
                say(&format!("continuing the chain in {}", config.dir.display()));
                continue_chain(&stored, &mut anvil, &config.dir).await?;
                stored
            }
            None => {
                let deployment = new_chain(&config, &mut anvil, &nodes, &attesters, say).await?;
                deployment.save(&config.dir)?;
                deployment
            }
        };
        if config.nodes.portal_dir.is_some() {
            let Deployment { consensus, coordinator, .. } = deployment;
            Site { name: "ANDE devnet", l1_rpc: &anvil.url(), consensus, coordinator }
                .export(&config.dir)?;
        }
        for (node, registered) in nodes.iter_mut().zip(&deployment.validators) {
            node.set_id(registered.id);
            node.write_config(&deployment, &anvil.url(), &config.nodes)?;
        }
        for attester in &attesters {
            attester.write_attester_config(&deployment, &anvil.url(), &config.nodes)?;
        }

        let mut cluster = Self {
            config,
            deployment,
            contract_heights: 1..u64::MAX,
            anvil,
            nodes,
            attesters,
            haproxy: None,
            wallets: AtomicUsize::new(0),
            _lock: lock,
        };
        say(&format!("starting {} nodes", cluster.nodes.len()));
        for index in 0..cluster.nodes.len() {
            cluster.start_node(index)?;
        }
        if !cluster.attesters.is_empty() {
            say(&format!("starting {} attesters", cluster.attesters.len()));
        }
        for index in 0..cluster.attesters.len() {
            cluster.start_attester(index)?;
        }
        if cluster.config.load_balancer {
            cluster.start_load_balancer(say)?;
        }
        Ok(cluster)
    }

    fn start_load_balancer(&mut self, say: &dyn Fn(&str)) -> Result<()> {
        let balancer = self.load_balancer();
        self.haproxy = haproxy::start(&balancer, &self.config.dir, self.config.on_orphan)?;
        match self.lb_rpc() {
            Some(url) => say(&format!("HAProxy listens on {url}")),
            None => say("HAProxy is not installed: use each node directly"),
        }
        Ok(())
    }

    fn load_balancer(&self) -> LoadBalancer {
        let at = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
        LoadBalancer {
            rpc_bind: at(self.config.ports.lb_rpc),
            ws_bind: at(self.config.ports.lb_ws),
            stats_bind: at(self.config.ports.lb_stats),
            tls: None,
            // Everything comes from one client address here.
            writes_per_10s: 1_000_000,
            reads_per_10s: 1_000_000,
            nodes: self
                .nodes
                .iter()
                .map(|node| Backend {
                    name: node.name().to_owned(),
                    rpc: format!("127.0.0.1:{}", node.ports().rpc),
                    ws: format!("127.0.0.1:{}", node.ports().ws),
                    tls_host: None,
                })
                .collect(),
            followers: Vec::new(),
        }
    }
}

fn lock(dir: &Path) -> Result<File> {
    let file = File::create(dir.join(LOCK_FILE))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            bail!("another devnet is running in {}; stop it or choose another --dir", dir.display())
        }
        Err(TryLockError::Error(error)) => Err(error.into()),
    }
}
