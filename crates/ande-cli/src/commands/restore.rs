//! `ande restore`: the data directory of a node made from the settlement chain alone.

use std::time::{Duration, Instant};

use ande_node::{
    Progress, Restored,
    config::{self, Overrides},
    restore,
};
use clap::Args;
use eyre::{Context as _, Result};

use crate::{
    config_file::ConfigFile,
    output::{Output, note},
};

/// Time between two reports.
const REPORT: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
#[command(
    after_help = "Reads every batch that is final on the settlement chain, proves it, and executes all \
                  blocks from the genesis on. Blocks that were in no final batch are not there. Blobs \
                  come from l1.beacon_urls; name a beacon node that keeps old ones. Batches on Celestia \
                  come from the node in [celestia]. Keys and sign guard stay where they are.\n\n\
                  It can be interrupted: the same command goes on where it was.\n\n\
                  Examples:\n  \
                  ande restore --config node.toml\n  \
                  ande restore --config node.toml --from-block 21000000 --json"
)]
pub(crate) struct RestoreArgs {
    #[command(flatten)]
    config: ConfigFile,
    /// Settlement block at or before the one with the first batch
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
}

impl RestoreArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = config::load(&self.config.path, &Overrides::default())?;
        let restored = restore(&node, self.from_block, reporter())
            .await
            .wrap_err("the data directory is not restored")?;
        if restored.later_batches > 0 {
            note(&format!(
                "{} accepted batches were not final yet and are left out. If no node has their blocks, move the \
                 data directory aside and begin again when they are final: the chain cannot go on without them",
                restored.later_batches
            ));
        }
        output.show(&restored, |Restored { rebuilt: it, .. }| {
            format!(
                "batches      {}, final at settlement block {}\n\
                 blocks       {}\n\
                 block        {}\n\
                 state root   {}\n\
                 directory    {}\n",
                it.batches,
                it.l1_block,
                it.height,
                it.execution_hash,
                it.state_root,
                node.data_dir.display()
            )
        })
    }
}

/// Tells now and then how far it is.
pub(super) fn reporter() -> impl FnMut(Progress) {
    let mut last = Instant::now();
    move |progress| {
        let (Progress::Batches { done, all, .. } | Progress::Entries { done, all }) = progress;
        if last.elapsed() >= REPORT || done == all {
            last = Instant::now();
            note(&match progress {
                Progress::Batches { height, .. } => {
                    format!("batch {done} of {all}, block {height}")
                }
                Progress::Entries { .. } => format!("forced entry {done} of {all}"),
            });
        }
    }
}
