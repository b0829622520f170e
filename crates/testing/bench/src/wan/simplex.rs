//! Runs commonware's Simplex on the same links, as the `validator` program of `alto-validator`.
//!
//! The program makes empty blocks and executes nothing, so the figure measures consensus alone.

use std::{
    fs,
    path::Path,
    process::Stdio,
    time::{Duration, Instant},
};

use ande_util::clock::now_ms;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use futures::future::try_join_all;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};

use super::{TIMEOUT, emulator::Emulator, links::Links};
use crate::report::median;

/// The port of the first validator. Each takes two ports, and nothing else uses the namespace now.
const FIRST_PORT: u16 = 3_000;
/// The settings of alto's manual for a local network, with a leader that keeps a window of blocks.
const SETTINGS: &str = "--bootstrappers 1 --worker-threads 2 --log-level info --mailbox-size 16384 \
    --deque-size 256 --signature-threads 2 --leader-mode stable --leader-optimistic-views 48 \
    --traces-sample-rate 0";
/// The blocks that each validator finalizes before the measurement, while its connections settle.
const WARM_UP_BLOCKS: usize = 40;

/// The settings of one measurement.
pub(super) struct Simplex<'a> {
    /// The directory of alto's programs.
    pub(super) programs: &'a Path,
    pub(super) links: Links,
    pub(super) block_time: Duration,
    /// The blocks of one leader's term.
    pub(super) rotation: u32,
    pub(super) duration: Duration,
}

/// Returns the median time from a block's timestamp until a validator has finalized it.
pub(super) async fn finality_ms(
    Simplex { programs, links, block_time, rotation, duration }: Simplex<'_>,
    emulator: &Emulator,
    dir: &Path,
) -> Result<f64> {
    let count = links.validators();
    let generated = Command::new(programs.join("deploy"))
        .args(["generate", "--peers", &count.to_string()])
        .args(SETTINGS.split_whitespace())
        .args(["--leader-delay-ms", &block_time.as_millis().to_string()])
        .args(["--leader-term-length", &rotation.max(2).to_string(), "--output"])
        .arg(dir)
        .args(["local", "--start-port", &FIRST_PORT.to_string()])
        .output()
        .await
        .wrap_err("cannot run `deploy`; install alto-deploy and alto-validator with cargo")?;
    ensure!(generated.status.success(), "{}", String::from_utf8_lossy(&generated.stderr));

    // The files have the names of the public keys, and the ports ascend in the order of those keys.
    let peers = dir.join("peers.yaml");
    let mut files = Vec::from_iter(fs::read_dir(dir)?.flatten().map(|entry| entry.path()));
    files.retain(|file| file.is_file() && *file != peers);
    files.sort();
    let ports = Vec::from_iter((FIRST_PORT..).step_by(2).take(count).map(|port| vec![port]));
    emulator.connect(links, &ports)?;
    let start = |file| {
        let mut validator = Command::new(programs.join("validator"));
        validator.arg("--peers").arg(&peers).arg("--config").arg(file).env("NO_COLOR", "1");
        validator.stdout(Stdio::piped()).kill_on_drop(true).spawn()
    };
    let mut validators = files.iter().map(start).collect::<Result<Vec<_>, _>>()?;
    emulator.set_pids(validators.iter().filter_map(Child::id).collect());
    let times = try_join_all(validators.iter_mut().map(|it| finality_times(it, duration)));
    let times = tokio::time::timeout(2 * TIMEOUT + duration, times).await;
    let times = times.wrap_err("Simplex finalizes too few blocks")??;
    try_join_all(validators.iter_mut().map(Child::kill)).await?;
    Ok(median(times.into_iter().flatten().map(|ms| ms as f64)))
}

async fn finality_times(validator: &mut Child, duration: Duration) -> Result<Vec<u64>> {
    let mut lines = BufReader::new(validator.stdout.as_mut().wrap_err("no output")?).lines();
    let mut next = async || loop {
        let line = lines.next_line().await?.wrap_err("a validator of Simplex has ended")?;
        if let Some(timestamp) = timestamp_of_finalized(&line) {
            return eyre::Ok(now_ms().saturating_sub(timestamp));
        }
    };
    for _ in 0..WARM_UP_BLOCKS {
        next().await?;
    }
    let (since, mut times) = (Instant::now(), Vec::new());
    while since.elapsed() < duration {
        times.push(next().await?);
    }
    Ok(times)
}

fn timestamp_of_finalized(line: &str) -> Option<u64> {
    let (_, fields) = line.split_once("finalized block")?;
    fields.split_once("timestamp=")?.1.split_whitespace().next()?.parse().ok()
}
