//! `--sets --virtual-time`: sets too large for this machine. Each validator has cores of its own, which are
//! busy for the time that its code really takes.

mod links;
mod network;

use std::{fmt, path::Path, time::Duration};

use eyre::Result;
use serde::Serialize;

use self::{
    links::{DELAY, PER_BYTE},
    network::{Decision, Work, decide},
};
use crate::options::Options;

/// Of 80 transfers as with real processes, and full.
const BLOCK_BYTES: [usize; 2] = [10_000, 750_000];
/// The run with the median latency counts.
const RUNS: usize = 3;

#[derive(Debug, Serialize)]
struct Row {
    validators: usize,
    /// Of each.
    cores: usize,
    block_bytes: usize,
    /// Of the mean validator; with the waits for its sign guard.
    busy_ms: f64,
    kilobytes: usize,
    messages: usize,
    /// What the proposer sends, in blocks.
    proposer_blocks: f64,
    /// From the built block until half of the validators have its certificate.
    latency_ms: f64,
    /// Ways over a link from the built block to its certificate: three, and four with shares.
    hops: u32,
    /// So many ways, one of them with the block.
    links_ms: f64,
    /// The latency of the same messages if no validator took any time.
    without_work_ms: f64,
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    // So many threads make and join the shares of a validator.
    rayon::ThreadPoolBuilder::new().num_threads(options.cores.into()).build_global()?;
    let mut rows = Vec::new();
    for block_bytes in BLOCK_BYTES {
        for &count in &options.sets {
            say(&format!("{count} validators, a block of {block_bytes} bytes"));
            rows.push(measure(count.into(), options.cores.into(), block_bytes, dir).await?);
        }
    }
    options.print(&Rows(rows))
}

async fn measure(count: usize, cores: usize, block_bytes: usize, dir: &Path) -> Result<Row> {
    let once = async |work| {
        decide(count, cores, block_bytes, work, tempfile::tempdir_in(dir)?.path()).await
    };
    let mut runs = Vec::new();
    for _ in 0..RUNS {
        runs.push(once(Work::Measured).await?);
    }
    runs.sort_by_key(|run| run.latency);
    let Decision { latency, busy, uplinks, proposer, in_shares } = runs.swap_remove(RUNS / 2);
    let hops = 3 + u32::from(in_shares);
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(Row {
        validators: count,
        cores,
        block_bytes,
        busy_ms: ms(busy) / count as f64,
        kilobytes: uplinks.iter().map(|it| it.bytes).sum::<usize>() / count / 1_000,
        messages: uplinks.iter().map(|it| it.messages).sum::<usize>() / count,
        proposer_blocks: uplinks[proposer].bytes as f64 / block_bytes as f64,
        latency_ms: ms(latency),
        hops,
        links_ms: ms(hops * DELAY + PER_BYTE * block_bytes as u32),
        without_work_ms: ms(once(Work::Free).await?.latency),
    })
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "  block validators busy ms     kB messages proposer sends latency ms hops links ms without work ms"
        )?;
        for row in &self.0 {
            write!(
                f,
                "\n{:>7} {:>10} {:>7.1} {:>6} {:>8} {:>7.1} blocks {:>10.1} {:>4} {:>8.1} {:>15.1}",
                row.block_bytes,
                row.validators,
                row.busy_ms,
                row.kilobytes,
                row.messages,
                row.proposer_blocks,
                row.latency_ms,
                row.hops,
                row.links_ms,
                row.without_work_ms
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn four_validators_decide_with_eleven_messages_and_no_sooner_than_the_links_allow() {
        let row = measure(4, 1, 1_000, tempfile::tempdir().unwrap().path()).await.unwrap();
        assert!(
            row.latency_ms > row.without_work_ms && row.without_work_ms > row.links_ms,
            "{row:?}"
        );
        // Block, twice the proposal, and eight votes; each goes to three.
        assert_eq!(row.messages, 11 * 3 / 4);
    }

    #[tokio::test]
    async fn the_proposer_of_a_full_block_sends_less_than_two() {
        let row = measure(10, 2, 750_000, tempfile::tempdir().unwrap().path()).await.unwrap();
        assert!(row.hops == 4 && row.proposer_blocks < 2.0, "{row:?}");
    }
}
