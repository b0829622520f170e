//! `ande devnet`: a local network.

use std::{path::PathBuf, time::Duration};

use ande_devnet::{Options, Voice, operate, production::Rehearsal};
use clap::Args;
use eyre::{Result, ensure};
use serde_json::json;

use crate::output::Output;

#[derive(Debug, Args)]
#[command(
    after_help = "Once the network is healthy, the command prints its endpoints and an example \
    `cast` command, then shows height, proposer and batches live. Ctrl-C stops all processes; the \
    next run with the same --dir continues the chain. With --json, standard output contains only \
    devnet.json, printed once the network is healthy.\n\n\
    Requires ande-node in the same directory as this binary, and Foundry's anvil for the L1. \
    HAProxy is optional: without it there is no load balancer and clients use the nodes \
    directly.\n\n\
    Examples:\n  \
    ande devnet\n  \
    ande devnet --fees free --dir /tmp/free\n  \
    ande devnet --mode raft --dir /tmp/net\n  \
    ande devnet --dir /tmp/net --validators 7 --block-time 500ms --load 50 --exit-after 60s\n  \
    ande devnet --production\n  \
    ande devnet --production --execute-batch set.json\n  \
    ande devnet --production --advance 48h"
)]
pub(crate) struct DevnetArgs {
    #[command(flatten)]
    options: Options,
    /// Rehearse a launch: run `ande network` and `ande init` with production parameters and a 2-of-3
    /// Safe, in the directory `rehearsal` by default. See docs/chain-owners/rehearse.md
    #[arg(long, conflicts_with_all = [
        "mode", "settle", "l1_chain_id", "validators", "attesters", "block_time", "rotation",
        "epoch_windows", "l1_final_after", "executor", "fork", "fees", "load",
    ])]
    production: bool,
    /// Advance the clocks of L1 and all nodes of a running or stopped rehearsal, for example by 48h,
    /// and exit. Needs libfaketime
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    #[arg(requires = "production", conflicts_with_all = ["port_offset", "exit_after"])]
    advance: Option<Duration>,
    /// Have the Safe of a running rehearsal execute a file that --safe-batch wrote, and exit
    #[arg(long, value_name = "FILE", requires = "production")]
    #[arg(conflicts_with_all = ["advance", "port_offset", "exit_after"])]
    execute_batch: Option<PathBuf>,
}

impl DevnetArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let voice = if output.json { Voice::Error } else { Voice::Output };
        if !self.production {
            // clap does not enforce `requires` when another option conflicts with the required one.
            let is_for_rehearsal = self.advance.is_some() || self.execute_batch.is_some();
            ensure!(!is_for_rehearsal, "--advance and --execute-batch need --production");
            return operate(&self.options, voice).await;
        }
        let rehearsal = Rehearsal::new(self.options.dir.as_deref())?;
        if let Some(duration) = self.advance {
            let ahead = rehearsal.advance(duration).await?;
            return output.show(&json!({ "ahead_seconds": ahead.as_secs() }), |_| {
                let ahead = humantime::format_duration(ahead);
                format!("The clocks of L1 and the nodes are {ahead} ahead of this machine's.\n")
            });
        }
        if let Some(file) = &self.execute_batch {
            let hash = rehearsal.execute_batch(file).await?;
            return output.show(&json!({ "transaction": hash }), |_| {
                format!("The Safe executed the batch in the L1 transaction {hash}.\n")
            });
        }
        rehearsal.run(self.options.port_offset, self.options.exit_after, voice).await
    }
}
