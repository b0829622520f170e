//! `ande monitoring`: writes the Prometheus, Alertmanager and Grafana files.

use std::{fs, path::PathBuf};

use ande_client::{provider::local_url, send::quoted, text::note, validators};
use ande_monitoring::{ExportedFile, ScrapeTarget, Site};
use clap::{Args, Subcommand};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use crate::{deployment::ChainArgs, output::Output};

#[derive(Debug, Subcommand)]
pub(crate) enum MonitoringCommand {
    /// Write the configuration, alert rules, runbooks and dashboards into a directory
    ///
    /// Without other targets, Prometheus scrapes the node that --config names. Run the command again
    /// after an upgrade: it replaces the rules, runbooks and dashboards. It keeps prometheus.yml and
    /// alertmanager.yml, which you may edit, and each file in targets/ for which you name no target.
    #[command(after_help = "Examples:\n  \
        ande monitoring export --config node.toml\n  \
        ande monitoring export --validator a=10.0.0.1:9090 --follower rpc=10.0.0.9:9090 --haproxy lb=10.0.0.8:8404\n  \
        ande monitoring export --config node.toml --all-validators")]
    Export(ExportArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "monitoring")]
    dir: PathBuf,
    /// Ops listener of a validator; can be repeated
    #[arg(long, value_name = "NAME=HOST:PORT", value_parser = parse_target)]
    validator: Vec<ScrapeTarget>,
    /// Ops listener of a follower or an attester; can be repeated
    #[arg(long, value_name = "NAME=HOST:PORT", value_parser = parse_target)]
    follower: Vec<ScrapeTarget>,
    /// Statistics listener of HAProxy; can be repeated
    #[arg(long, value_name = "NAME=HOST:PORT", value_parser = parse_target)]
    haproxy: Vec<ScrapeTarget>,
    /// Scrape every validator in the contract at the host of its registered endpoint. Their ops
    /// listeners must be reachable, for example over a private network
    #[arg(long)]
    all_validators: bool,
    /// Port of the ops listeners for --all-validators
    #[arg(long, value_name = "PORT", default_value_t = 9_090, requires = "all_validators")]
    ops_port: u16,
    /// Value of the label `cluster` on every alert
    #[arg(long, value_name = "NAME", default_value = "ande")]
    cluster: String,
}

fn parse_target(text: &str) -> Result<ScrapeTarget> {
    let target = text.split_once('=').and_then(|(name, address)| {
        let (host, port) = address.rsplit_once(':')?;
        let address = format!("{}:{}", url::Host::parse(host).ok()?, port.parse::<u16>().ok()?);
        (!name.is_empty()).then(|| ScrapeTarget { name: name.to_owned(), address })
    });
    target.wrap_err("expected NAME=HOST:PORT, such as node-1=10.0.0.1:9090")
}

/// Result of `ande monitoring export`.
#[derive(Debug, Serialize)]
struct Exported {
    dir: PathBuf,
    written: Vec<String>,
    /// Files that the operator may have edited.
    kept: Vec<String>,
}

impl MonitoringCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let Self::Export(args) = self;
        let dir = args.dir.clone();
        let site = args.site(chain).await?;
        if site.validators.is_empty() && site.followers.is_empty() && !dir.join("targets").exists()
        {
            note("no node is a target yet: pass --config, --validator or --follower");
        }
        let mut exported = Exported { dir, written: Vec::new(), kept: Vec::new() };
        for ExportedFile { path, text, is_template } in ande_monitoring::export(&site) {
            let file = exported.dir.join(&path);
            if is_template && file.exists() {
                exported.kept.push(path);
                continue;
            }
            let parent = file.parent().unwrap_or(&exported.dir);
            fs::create_dir_all(parent)
                .and_then(|()| fs::write(&file, text))
                .wrap_err_with(|| format!("cannot write {}", file.display()))?;
            exported.written.push(path);
        }
        output.show(&exported, Exported::lines)
    }
}

impl ExportArgs {
    async fn site(self, chain: &ChainArgs) -> Result<Site> {
        let Self { validator: validators, follower: followers, haproxy, cluster, .. } = self;
        let mut site = Site { cluster, validators, followers, haproxy };
        if self.all_validators {
            site.validators.extend(registered(chain, self.ops_port).await?);
        } else if site.validators.is_empty()
            && site.followers.is_empty()
            && let Some(node) = chain.node()?
        {
            let address = Url::parse(&local_url(node.ops_listen))?.authority().to_owned();
            let is_validator = node.keys.validator.is_some();
            let targets = if is_validator { &mut site.validators } else { &mut site.followers };
            targets.push(ScrapeTarget { name: node.name, address });
        }
        let nodes: Vec<_> = site.validators.iter().chain(&site.followers).collect();
        for (index, node) in nodes.iter().enumerate() {
            let is_new = nodes.iter().take(index).all(|other| other.name != node.name);
            ensure!(is_new, "two nodes have the name {}; each needs its own", node.name);
        }
        Ok(site)
    }
}

/// Returns the contract's validators under the names that `ande haproxy render` gives them.
async fn registered(chain: &ChainArgs, ops_port: u16) -> Result<Vec<ScrapeTarget>> {
    let mut targets = Vec::new();
    for validator in validators::list(&chain.open().await?).await? {
        if matches!(validator.status, "tombstoned" | "exited") {
            continue;
        }
        match Url::parse(&validator.endpoint).ok().as_ref().and_then(Url::host_str) {
            Some(host) => targets.push(ScrapeTarget {
                name: validator.signer.to_string(),
                address: format!("{host}:{ops_port}"),
            }),
            None => note(&format!("skipping validator {}: its endpoint has no host", validator.id)),
        }
    }
    ensure!(!targets.is_empty(), "the contract knows no validators");
    Ok(targets)
}

impl Exported {
    fn lines(&self) -> String {
        let at = |name: &str| {
            let path = self.dir.join(name);
            quoted(&std::path::absolute(&path).unwrap_or(path).to_string_lossy())
        };
        let kept = match self.kept.is_empty() {
            true => String::new(),
            false => format!("; kept {}", self.kept.join(", ")),
        };
        format!(
            "wrote {} files to {}{kept}\n\n\
             Add your receivers to alertmanager.yml, then start Prometheus and Alertmanager:\n  \
             prometheus --config.file {} --web.listen-address 127.0.0.1:9093\n  \
             alertmanager --config.file {} --web.listen-address 127.0.0.1:9095 --cluster.listen-address=\n\
             Start Grafana with these variables:\n  \
             GF_PATHS_PROVISIONING={}\n  \
             ANDE_DASHBOARDS={}\n  \
             ANDE_PROMETHEUS_URL=http://127.0.0.1:9093\n",
            self.written.len(),
            self.dir.display(),
            at("prometheus.yml"),
            at("alertmanager.yml"),
            at("grafana/provisioning"),
            at("grafana/dashboards"),
        )
    }
}
