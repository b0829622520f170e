//! `ande haproxy`: the load balancer's configuration.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use ande_client::validators::{RegisteredValidator, list};
use ande_config::ClusterConfig;
use ande_haproxy::{Backend, LoadBalancer, Tls, Trust};
use ande_ops::config::present_with_members;
use clap::{Args, Subcommand};
use eyre::{Context as _, Result, ensure, eyre};
use serde::Serialize;

use crate::{deployment::ChainArgs, output::Output};

#[derive(Debug, Subcommand)]
pub(crate) enum HaproxyCommand {
    /// Print a configuration for HAProxy 2.6 or later
    ///
    /// The backends are the nodes given with --node. Without --node they are the members of the
    /// configuration's `[[cluster]]`, or the contract's active validators. Registered endpoints are
    /// untrusted, so an endpoint is skipped if it is not a plain host and port, if another
    /// validator registered it first, or if it is a loopback or private address. Standard error
    /// lists each skipped endpoint with the reason. With --follower, all clients go to the
    /// followers, and to the other nodes only while no follower is available. A client's HTTP
    /// requests stick to one node.
    #[command(after_help = "Examples:\n  \
        ande haproxy render --node node-1=http://10.0.0.1:8545 --node node-2=http://10.0.0.2:8545,ws://10.0.0.2:8546\n  \
        ande haproxy render --l1-rpc http://127.0.0.1:18545 --consensus 0x5FbD... --out /etc/haproxy/haproxy.cfg\n  \
        ande haproxy render --config node.toml --follower reader=http://10.0.0.9:8545\n  \
        ande haproxy render --config node.toml --tls-bind 0.0.0.0:443 --tls-certs /etc/haproxy/certs/")]
    Render(Box<Render>),
}

#[derive(Debug, Args)]
pub(crate) struct Render {
    /// Backend node to use instead of the contract's validators; WS-URL defaults to the HTTP
    /// endpoint
    #[arg(long = "node", value_name = "NAME=URL[,WS-URL]", value_parser = parse_node)]
    nodes: Vec<Backend>,
    /// Follower (RPC node) that serves clients in place of the validators
    #[arg(long = "follower", value_name = "NAME=URL[,WS-URL]", value_parser = parse_node)]
    followers: Vec<Backend>,
    /// Listen address for HTTP
    #[arg(long, value_name = "ADDRESS", default_value = "0.0.0.0:8545")]
    rpc_bind: SocketAddr,
    /// Listen address for WebSocket
    #[arg(long, value_name = "ADDRESS", default_value = "0.0.0.0:8546")]
    ws_bind: SocketAddr,
    /// Listen address for statistics and metrics; do not expose it publicly
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8404")]
    stats_bind: SocketAddr,
    /// Listen address for HTTPS and secure WebSocket
    #[arg(long, value_name = "ADDRESS", requires = "tls_certs")]
    tls_bind: Option<SocketAddr>,
    /// File with the TLS certificate chain and key, or a directory of such files
    #[arg(long, value_name = "PATH", requires = "tls_bind")]
    tls_certs: Option<String>,
    /// Rate limit: maximum transactions per client in ten seconds
    #[arg(long, value_name = "N", default_value_t = LoadBalancer::WRITES_PER_10S)]
    writes_per_10s: u32,
    /// Rate limit: maximum other requests per client in ten seconds
    #[arg(long, value_name = "N", default_value_t = LoadBalancer::READS_PER_10S)]
    reads_per_10s: u32,
    /// Also accept validator endpoints with loopback or private addresses
    #[arg(long)]
    allow_private: bool,
    /// Write the configuration to this file, replacing it atomically
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Result of rendering the configuration.
#[derive(Debug, Serialize)]
struct Rendered {
    nodes: Vec<Server>,
    followers: Vec<Server>,
    skipped: Vec<Skipped>,
    /// File that the configuration was written to.
    file: Option<PathBuf>,
    config: String,
}

/// A node of the configuration.
#[derive(Debug, Serialize)]
struct Server {
    name: String,
    rpc: String,
    ws: String,
    tls: bool,
}

/// A validator that gets no requests.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Skipped {
    validator: u32,
    /// The endpoint, with control characters escaped.
    endpoint: String,
    reason: String,
}

impl HaproxyCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let Self::Render(render) = self;
        let cluster = match chain.node()? {
            Some(node) => present_with_members(node).await?.clusters.pop(),
            None => None,
        };
        let (nodes, skipped) = if !render.nodes.is_empty() {
            (render.nodes.clone(), Vec::new())
        } else if let Some(cluster) = cluster {
            (of_cluster(&cluster)?, Vec::new())
        } else {
            let validators = list(&chain.open().await?).await?;
            let trust = if render.allow_private { Trust::Operator } else { Trust::Stranger };
            of_validators(&validators, trust)
        };
        for Skipped { validator, endpoint, reason } in &skipped {
            ande_client::text::note(&format!(
                "validator {validator} is skipped, its endpoint is \"{endpoint}\": {reason}"
            ));
        }
        ensure!(
            !nodes.is_empty(),
            "no validator has a usable endpoint ({} skipped); on a local network, add \
             --allow-private",
            skipped.len()
        );
        let config = render.balancer(nodes.clone()).render()?;
        if let Some(file) = &render.out {
            replace(file, &config)?;
        }
        let rendered = Rendered {
            nodes: nodes.into_iter().map(Server::from_backend).collect(),
            followers: render.followers.into_iter().map(Server::from_backend).collect(),
            skipped,
            file: render.out,
            config,
        };
        output.show(&rendered, |it| match &it.file {
            Some(file) => format!("wrote {} with {} nodes\n", file.display(), it.nodes.len()),
            None => it.config.clone(),
        })
    }
}

impl Render {
    fn balancer(&self, nodes: Vec<Backend>) -> LoadBalancer {
        let tls = self.tls_bind.zip(self.tls_certs.clone());
        LoadBalancer {
            rpc_bind: self.rpc_bind,
            ws_bind: self.ws_bind,
            stats_bind: self.stats_bind,
            tls: tls.map(|(bind, certs)| Tls { bind, certs }),
            writes_per_10s: self.writes_per_10s,
            reads_per_10s: self.reads_per_10s,
            nodes,
            followers: self.followers.clone(),
        }
    }
}

impl Server {
    fn from_backend(node: Backend) -> Self {
        Self { name: node.name, rpc: node.rpc, ws: node.ws, tls: node.tls_host.is_some() }
    }
}

fn parse_node(text: &str) -> Result<Backend> {
    let (name, urls) = text.split_once('=').ok_or_else(|| eyre!("expected NAME=URL"))?;
    let (rpc, ws) = urls.split_once(',').map_or((urls, None), |(rpc, ws)| (rpc, Some(ws)));
    let backend = Backend::from_endpoint(name, rpc, ws, Trust::Operator);
    backend.map_err(|error| eyre!("this endpoint cannot be used: {error}"))
}

/// Returns the members of a `[[cluster]]` as backends.
fn of_cluster(cluster: &ClusterConfig) -> Result<Vec<Backend>> {
    let members = cluster.members.iter().map(|member| {
        Backend::from_endpoint(
            member.signer.to_string(),
            member.endpoint.as_str(),
            None,
            Trust::Operator,
        )
        .map_err(|error| eyre!("{} cannot be used: {error}", member.endpoint))
    });
    members.collect()
}

/// Splits the active validators into backends and those with unusable endpoints.
fn of_validators(validators: &[RegisteredValidator], trust: Trust) -> (Vec<Backend>, Vec<Skipped>) {
    let mut nodes: Vec<Backend> = Vec::new();
    let mut skipped = Vec::new();
    for validator in validators.iter().filter(|validator| validator.status == "active") {
        let name = validator.signer.to_string();
        let reason = match Backend::from_endpoint(name, &validator.endpoint, None, trust) {
            Ok(node) if nodes.iter().all(|other| other.rpc != node.rpc) => {
                nodes.push(node);
                continue;
            }
            Ok(_) => "another validator registered it first".to_owned(),
            Err(error) => error.to_string(),
        };
        let endpoint = validator.endpoint.clone();
        skipped.push(Skipped { validator: validator.id, endpoint, reason });
    }
    (nodes, skipped)
}

/// Replaces a file atomically.
fn replace(file: &Path, text: &str) -> Result<()> {
    let mut new = file.as_os_str().to_owned();
    new.push(".new");
    let write = || {
        std::fs::write(&new, text)?;
        std::fs::File::open(&new)?.sync_all()?;
        std::fs::rename(&new, file)
    };
    write().wrap_err_with(|| format!("cannot write {}", file.display()))
}
