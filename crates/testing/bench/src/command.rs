//! Runs the benchmark that the command line selects.

use std::{process::ExitCode, time::Instant};

use clap::Parser as _;
use eyre::Result;

use crate::{
    compare, contracts, data, failover, options::Options, overload, sets, slow_senders, soak,
    states, wan, worst_cases,
};

/// Parses the command line, measures, and returns the exit code.
pub(crate) fn main() -> ExitCode {
    let options = Options::parse();
    ande_net::http_client::install_tls();
    let run = || -> Result<()> {
        if options.failover.is_some() {
            failover::enter_network()?;
        }
        if options.wan.wan {
            wan::enter_namespace()?;
        }
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?
            .block_on(run(&options))
    };
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options) -> Result<()> {
    let dir = tempfile::Builder::new().prefix("ande-bench-").tempdir()?;
    let start = Instant::now();
    let say = |text: &str| eprintln!("{:>7.1}s  {text}", start.elapsed().as_secs_f64());
    let outcome = if let Some(minutes) = options.soak {
        soak::run(options, minutes, dir.path(), &say).await
    } else if let Some(times) = options.failover {
        failover::run(options, times, dir.path(), &say).await
    } else if options.wan.wan {
        wan::run(options, dir.path(), &say).await
    } else if !options.sets.is_empty() {
        sets::run(options, dir.path(), &say).await
    } else if options.worst_cases.worst_cases {
        worst_cases::run(options, dir.path(), &say).await
    } else if options.data {
        data::run(options, dir.path(), &say).await
    } else if let Some(seconds) = options.slow_senders {
        slow_senders::run(options, seconds, dir.path(), &say).await
    } else if options.overload {
        overload::run(options, dir.path(), &say).await
    } else if options.start {
        states::run(options, dir.path(), &say).await
    } else if options.compares_transfers() && options.loads.is_empty() {
        compare::run(options, dir.path(), &say).await
    } else {
        contracts::run(options, dir.path(), &say).await
    };
    if outcome.is_err() && dir.path().read_dir().is_ok_and(|mut files| files.next().is_some()) {
        say(&format!("data and logs of what failed stay in {}", dir.keep().display()));
    }
    outcome
}
