//! `ande verify-l1`: the chain made again from the settlement chain alone.

use std::{path::PathBuf, time::Duration};

use alloy::{primitives::B256, providers::Provider as _};
use ande_devnet::wait_until;
use ande_node::{DepositCheck, Rebuilt, rebuild};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use serde::Serialize;
use url::Url;

use super::restore::reporter;
use crate::{
    deployment::ChainArgs,
    output::{BadNews, Output},
};

/// A node that has just started may be behind the settlement chain.
const CATCHING_UP: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
#[command(
    after_help = "Reads every batch that is final on the settlement chain, checks certificates, \
                  hashes and order, and executes all blocks from the genesis on. With a bridge it \
                  compares the deposits that arrived with those that were made. Of the node's \
                  configuration it uses chain, contracts, endpoints (a majority of them is \
                  believed, or only --l1-rpc) and genesis; neither keys nor data. Blobs come from l1.beacon_urls; \
                  those that beacon nodes no longer keep cannot be verified. Batches on Celestia \
                  come from the node in [celestia]. Exit code 3 when the node of --rpc has another \
                  block or state, or a deposit is forged.\n\n\
                  Examples:\n  \
                  ande verify-l1 --config node.toml\n  \
                  ande verify-l1 --config node.toml --rpc http://127.0.0.1:8545 --json\n  \
                  ande verify-l1 --config node.toml --from-block 21000000 --dir /var/tmp/rebuilt"
)]
pub(crate) struct VerifyL1Args {
    /// Node whose blocks are compared with the result
    #[arg(long, value_name = "URL")]
    rpc: Option<Url>,
    /// Settlement block at or before the one with the first batch
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
    /// New directory for the state, which is kept; without it a temporary one is used
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// The result.
#[derive(Debug, Serialize)]
struct Verified {
    #[serde(flatten)]
    rebuilt: Rebuilt,
    /// None for a chain without a bridge.
    deposits: Option<DepositCheck>,
    /// Whether the node has the same; none when no node was asked.
    node_agrees: Option<bool>,
}

impl VerifyL1Args {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        tokio::select! {
            verified = self.verify(chain, output) => verified,
            // So the temporary directory is removed, which has a whole state.
            Ok(()) = tokio::signal::ctrl_c() => bail!("interrupted"),
        }
    }

    async fn verify(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let config = chain
            .node_with_flags()?
            .wrap_err("say which chain is meant: --config with the configuration of a node")?;
        ensure!(
            config.later_contract.is_none(),
            "the first blocks of this chain are on no settlement chain. To verify the others, run `ande snapshot import` and \
             `ande restore` with a copy of the configuration that has another data_dir"
        );
        if let Some(url) = &self.rpc {
            let id = crate::deployment::provider(url)?.get_chain_id().await;
            let id = id.wrap_err_with(|| format!("the node at {url} does not answer"))?;
            ensure!(id == config.chain.l2_chain_id, "the node at {url} has another chain, {id}");
        }
        let temporary = tempfile::tempdir().wrap_err("no temporary directory")?;
        let dir = match &self.dir {
            Some(dir) => {
                let is_used = dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
                ensure!(!is_used, "{} is not empty; name a new directory", dir.display());
                std::fs::create_dir_all(dir).wrap_err_with(|| format!("{}", dir.display()))?;
                dir.as_path()
            }
            None => temporary.path(),
        };
        let rebuilt = rebuild(&config, dir, self.from_block, reporter()).await;
        let (rebuilt, deposits) =
            rebuilt.wrap_err("the settlement chain does not give the chain")?;
        let is_forged = deposits.is_some_and(|deposits| !deposits.agree);
        let node_agrees = match &self.rpc {
            // An honest node stops at a forgery, and lacks the last block.
            Some(url) if !is_forged => Some(compare(url, &rebuilt).await?),
            _ => None,
        };
        let verified = Verified { rebuilt, deposits, node_agrees };
        output.show(&verified, Verified::text)?;
        if is_forged || node_agrees == Some(false) { Err(BadNews.into()) } else { Ok(()) }
    }
}

/// Whether a node has the same block and state.
async fn compare(url: &Url, rebuilt: &Rebuilt) -> Result<bool> {
    let provider = crate::deployment::provider(url)?;
    let what = format!("the node at {url} has block {}", rebuilt.height);
    let block = wait_until(&what, CATCHING_UP, async || {
        let block = provider.get_block_by_number(rebuilt.height.into()).await;
        block.wrap_err_with(|| format!("the node at {url} does not answer"))
    })
    .await?;
    let found: (B256, B256) = (block.header.hash, block.header.state_root);
    Ok(found == (rebuilt.execution_hash, rebuilt.state_root))
}

impl Verified {
    fn text(&self) -> String {
        let it = &self.rebuilt;
        let node = match self.node_agrees {
            None => "",
            Some(true) => "node        has the same block and state\n",
            Some(false) => "node        HAS ANOTHER BLOCK OR STATE\n",
        };
        let deposits = match self.deposits {
            None => String::new(),
            Some(DepositCheck { agree: true, queued }) => {
                format!("deposits    {queued}, as the bridge queued them\n")
            }
            Some(DepositCheck { agree: false, queued }) => format!(
                "deposits    FORGED: others have arrived than the {queued} that the bridge queued. \
                 Tell the guardian (docs/guardian.md)\n"
            ),
        };
        format!(
            "batches     {} ({} bytes of data), final at settlement block {}\n\
             blocks      {} with {} transactions\n\
             block       {}\n\
             state root  {}\n{deposits}{node}",
            it.batches,
            it.bytes,
            it.l1_block,
            it.height,
            it.transactions,
            it.execution_hash,
            it.state_root
        )
    }
}
