//! `ande restore`: rebuilds a node's data directory from L1 batches.

use std::time::{Duration, Instant};

use ande_client::text::note;
use ande_config::Overrides;
use ande_sync::{Progress, Restored, restore};
use clap::Args;
use eyre::{Context as _, Result};

use crate::{config_file::ConfigFile, output::Output};

/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
#[command(
    after_help = "Reads and verifies every batch that is final on L1, and executes all blocks \
    from genesis. Blocks that are not in a final batch are not restored. Blobs are read from \
    l1.beacon_urls, so configure a beacon node that keeps old blobs. Batches on Celestia are read \
    from the node in [celestia]. Keys and the slashing protection file are not touched.\n\n\
    To resume an interrupted restore, run the same command again.\n\n\
    Examples:\n  \
    ande restore --config node.toml\n  \
    ande restore --config node.toml --from-block 21000000 --json"
)]
pub(crate) struct RestoreArgs {
    #[command(flatten)]
    config: ConfigFile,
    /// L1 block to start searching from, at or before the block with the first batch
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
}

impl RestoreArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = ande_config::load(&self.config.path, &Overrides::default())?;
        let restored = restore(&node, self.from_block, reporter())
            .await
            .wrap_err("cannot restore the data directory")?;
        if restored.later_batches > 0 {
            note(&format!(
                "{} accepted batches were not final yet and were skipped. The chain cannot \
                 continue without their blocks: if no node has them, move the data directory \
                 aside and restore again once the batches are final",
                restored.later_batches
            ));
        }
        output.show(&restored, |Restored { rebuilt: it, .. }| {
            format!(
                "batches      {}, final at L1 block {}\n\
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

/// Returns a callback that prints progress at intervals.
pub(super) fn reporter() -> impl FnMut(Progress) {
    let mut last = Instant::now();
    move |progress| {
        let (Progress::Batches { done, all, .. } | Progress::Entries { done, all }) = progress;
        if last.elapsed() >= PROGRESS_INTERVAL || done == all {
            last = Instant::now();
            note(&match progress {
                Progress::Batches { height, .. } => {
                    format!("batch {done} of {all}, block {height}")
                }
                Progress::Entries { .. } => format!("forced transaction {done} of {all}"),
            });
        }
    }
}
