//! `ande devnet`: a local network.

use ande_devnet::{Options, Voice, operate};
use clap::Args;
use eyre::Result;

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
    ande devnet --dir /tmp/net --validators 7 --block-time 500ms --load 50 --exit-after 60s"
)]
pub(crate) struct DevnetArgs {
    #[command(flatten)]
    options: Options,
}

impl DevnetArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let voice = if output.json { Voice::Error } else { Voice::Output };
        operate(&self.options, voice).await
    }
}
