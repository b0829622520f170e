//! The flags that select the nodes to query.

use std::time::Duration;

use ande_client::text::note;
use ande_config::{NodeConfig, Overrides};
use ande_ops::{
    diagnosis::{Diagnosis, diagnose, diagnose_launch},
    nodes::{
        Asked, OpsEndpoint, add_other_validators, ask_configured, ask_named, ask_registered,
        keep_one_chain,
    },
};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail};
use humantime::parse_duration;
use url::Url;

use crate::{config_file::ConfigFile, deployment::ChainArgs};

/// Selects the nodes to query.
#[derive(Clone, Debug, Args)]
pub(crate) struct NodeArgs {
    /// JSON-RPC or ops endpoint of a node; repeat for several nodes [default: all validators known
    /// to the configured node or the contract]
    #[arg(long = "node", value_name = "URL")]
    nodes: Vec<Url>,
    /// Timeout for each node's response
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    timeout: Duration,
}

impl NodeArgs {
    /// Whether the command line has `--node`.
    pub(crate) const fn are_named(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Whether `--node` or a configuration identifies a node.
    ///
    /// # Errors
    /// The configuration cannot be loaded.
    pub(crate) fn are_known(&self, chain: &ChainArgs) -> Result<bool> {
        Ok(self.are_named() || chain.node()?.is_some())
    }

    /// Queries all nodes concurrently. Keeps the responses for the configured chain, or else for
    /// the most common chain.
    ///
    /// # Errors
    /// Neither flags nor configuration identify any node.
    pub(crate) async fn ask(&self, chain: &ChainArgs) -> Result<Vec<Asked>> {
        // With `--node`, ignore any configuration that the environment names.
        let config = if self.nodes.is_empty() { chain.node()? } else { None };
        let l2_chain_id = config.as_ref().map(|config| config.chain.l2_chain_id);
        let mut all = self.ask_any(chain, config).await?;
        keep_one_chain(&mut all, l2_chain_id);
        Ok(all)
    }

    async fn ask_any(&self, chain: &ChainArgs, config: Option<NodeConfig>) -> Result<Vec<Asked>> {
        if !self.nodes.is_empty() {
            return ask_named(&self.nodes, self.timeout).await;
        }
        // The local node knows the other validators even while L1 is down.
        if let Some(config) = config {
            if let Some(all) = ask_configured(config, self.timeout).await? {
                return Ok(all);
            }
            note(
                "the configured node does not respond; querying the contract's validators instead",
            );
        }
        let deployment = chain
            .open()
            .await
            .wrap_err("no --node given, and cannot read the validators from the contract")?;
        ask_registered(&deployment, self.timeout).await
    }

    /// Like [`Self::ask`], but with `--node` it adds the other validators that respond.
    ///
    /// # Errors
    /// Neither flags nor configuration identify any node.
    pub(crate) async fn ask_validators(&self, chain: &ChainArgs) -> Result<Vec<Asked>> {
        let mut all = self.ask(chain).await?;
        if !self.nodes.is_empty() {
            add_other_validators(&mut all, self.timeout).await?;
        }
        Ok(all)
    }

    /// Returns the ops endpoints given with `--node`, or else that of the configured node.
    ///
    /// # Errors
    /// Neither flags nor configuration identify a node.
    pub(crate) fn ops(&self, chain: &ChainArgs) -> Result<Vec<OpsEndpoint>> {
        if !self.nodes.is_empty() {
            return self.nodes.iter().cloned().map(OpsEndpoint::named).collect();
        }
        let config = chain.node()?.wrap_err("no nodes given: pass --node or --config")?;
        Ok(vec![OpsEndpoint::from_config(&config)?])
    }
}

/// Selects the node that receives an admin request.
#[derive(Debug, Args)]
#[command(mut_arg("path", |config| config.required(false)))]
pub(crate) struct OpsArgs {
    /// Ops endpoint of the node; ANDE_ADMIN_TOKEN_FILE names the file with its admin token [default: ops.listen of the configuration]
    #[allow(clippy::doc_markdown, reason = "help text")]
    #[arg(long, value_name = "URL", required_unless_present = "path")]
    node: Option<Url>,
    #[command(flatten)]
    file: Option<ConfigFile>,
}

impl OpsArgs {
    pub(crate) fn endpoint(&self) -> Result<OpsEndpoint> {
        match (&self.node, &self.file) {
            (Some(url), _) => OpsEndpoint::named(url.clone()),
            (None, Some(file)) => {
                OpsEndpoint::from_config(&ande_config::load(&file.path, &Overrides::default())?)
            }
            (None, None) => bail!("no node given: pass --node or --config"),
        }
    }
}

/// Queries the nodes and diagnoses the chain. If no node responds, the contract still shows
/// whether the chain is waiting for its launch.
///
/// # Errors
/// Neither flags nor configuration identify any node.
pub(crate) async fn examine(
    nodes: &NodeArgs,
    chain: &ChainArgs,
    tolerance_ms: u64,
) -> Result<(Vec<Asked>, Diagnosis)> {
    let asked = nodes.ask(chain).await;
    let is_silent = !asked.iter().flatten().any(|asked| asked.answer.is_ok());
    if is_silent
        && !nodes.are_named()
        && let Ok(deployment) = chain.open().await
        && let Ok(Some(diagnosis)) = diagnose_launch(&deployment).await
    {
        return Ok((asked.unwrap_or_default(), diagnosis));
    }
    let asked = asked?;
    let diagnosis = diagnose(&asked, tolerance_ms);
    Ok((asked, diagnosis))
}
