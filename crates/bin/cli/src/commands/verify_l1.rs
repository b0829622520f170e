//! `ande verify-l1`: verifies the chain by re-executing its L1 batches.

use std::{path::PathBuf, time::Duration};

use alloy::{primitives::B256, providers::Provider as _};
use ande_bridge::DepositCheck;
use ande_client::wait::wait_until;
use ande_sync::{Rebuilt, rebuild};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use serde::Serialize;
use url::Url;

use crate::{
    commands::restore::reporter,
    deployment::ChainArgs,
    output::{BadNews, Output},
};

/// Timeout for the compared node to catch up with L1, for example after a restart.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
#[command(
    after_help = "Reads every batch that is final on L1, checks its certificate, hashes and \
    order, and executes all blocks from genesis. On a chain with a bridge, it also compares the \
    deposits on the rollup with those on L1.\n\n\
    From the node's configuration it uses the chain settings, genesis, contracts and L1 \
    endpoints, but neither keys nor data. It trusts a majority of the L1 endpoints, or only \
    --l1-rpc if given. Blobs are read from l1.beacon_urls; add a blob archive for blobs that \
    beacon nodes have pruned. Batches on Celestia are read from the node in [celestia].\n\n\
    Exits with code 3 if the node at --rpc has a different block or state, or if a deposit is \
    forged.\n\n\
    Examples:\n  \
    ande verify-l1 --config node.toml\n  \
    ande verify-l1 --config node.toml --rpc http://127.0.0.1:8545 --json\n  \
    ande verify-l1 --config node.toml --from-block 21000000 --dir /var/tmp/rebuilt"
)]
pub(crate) struct VerifyL1Args {
    /// JSON-RPC endpoint of a node to compare the result with
    #[arg(long, value_name = "URL")]
    rpc: Option<Url>,
    /// L1 block to start searching from, at or before the block with the first batch
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
    /// Keep the rebuilt state in this new directory [default: a temporary directory]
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
    /// Whether the node has the same block and state; `None` without `--rpc`.
    node_agrees: Option<bool>,
}

impl VerifyL1Args {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        tokio::select! {
            verified = self.verify(chain, output) => verified,
            // Returning drops the temporary directory, which holds a whole state.
            Ok(()) = tokio::signal::ctrl_c() => bail!("interrupted"),
        }
    }

    async fn verify(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let config = chain
            .node_with_flags()?
            .wrap_err("no chain given: pass a node's configuration with --config")?;
        ensure!(
            config.later_contract.is_none(),
            "the first blocks of this chain were never posted to L1. To verify the later blocks, \
             run `ande snapshot import` and `ande restore` with a copy of the configuration that \
             has a different data_dir"
        );
        if let Some(url) = &self.rpc {
            let id = ande_client::provider::provider(url)?.get_chain_id().await;
            let id = id.wrap_err_with(|| format!("the node at {url} does not respond"))?;
            ensure!(
                id == config.chain.l2_chain_id,
                "the node at {url} serves a different chain, {id}"
            );
        }
        let temporary = tempfile::tempdir().wrap_err("cannot create a temporary directory")?;
        let dir = match &self.dir {
            Some(dir) => {
                let is_used = dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
                ensure!(!is_used, "{} is not empty; choose a new directory", dir.display());
                std::fs::create_dir_all(dir).wrap_err_with(|| format!("{}", dir.display()))?;
                dir.as_path()
            }
            None => temporary.path(),
        };
        let rebuilt = rebuild(&config, dir, self.from_block, reporter()).await;
        let (rebuilt, deposits) = rebuilt.wrap_err("cannot rebuild the chain from L1")?;
        let is_forged = deposits.is_some_and(|deposits| !deposits.agree);
        let node_agrees = match &self.rpc {
            // An honest node stops at a forged deposit, so it would lack the last block.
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
    let provider = ande_client::provider::provider(url)?;
    let what = format!("the node at {url} has block {}", rebuilt.height);
    let block = wait_until(&what, CATCH_UP_TIMEOUT, async || {
        let block = provider.get_block_by_number(rebuilt.height.into()).await;
        block.wrap_err_with(|| format!("the node at {url} does not respond"))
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
            Some(false) => "node        HAS A DIFFERENT BLOCK OR STATE\n",
        };
        let deposits = match self.deposits {
            None => String::new(),
            Some(DepositCheck { agree: true, queued }) => {
                format!("deposits    {queued}, matching those queued on L1\n")
            }
            Some(DepositCheck { agree: false, queued }) => format!(
                "deposits    FORGED: the deposits on the rollup differ from the {queued} queued \
                 on L1. Alert the guardian (docs/chain-owners/bridge-incident.md)\n"
            ),
        };
        format!(
            "batches     {} ({} bytes of data), final at L1 block {}\n\
             blocks      {} with {} transactions\n\
             block       {}\n\
             state root  {}\n\
             {deposits}{node}",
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
