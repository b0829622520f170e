//! The options, and the loop that runs a campaign.

use std::{
    collections::HashMap,
    io, iter,
    num::{NonZeroU64, NonZeroUsize},
    process::ExitCode,
    time::{Duration, Instant},
};

use ande_sim::{Scenario, shrink};
use clap::Parser;
use tracing_subscriber::EnvFilter;

use crate::{
    pool::Pool,
    report::{Failure, Report},
};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
const EXAMPLES: &str = "\
Examples:
  cargo xtask sim --seeds 10000                   run a long campaign
  cargo xtask sim --seeds 100 --twice             check that runs are repeatable
  cargo xtask sim --seed 7 --trace                print every event of one run
  RUST_LOG=info cargo xtask sim --seed 7 --trace  add the nodes' logs";

/// Simulates validator sets under seeded faults, and checks their safety and liveness.
#[derive(Parser)]
#[command(bin_name = "cargo xtask sim", after_help = EXAMPLES)]
struct Options {
    /// Number of seeds to run.
    #[arg(long, default_value = "1000")]
    seeds: NonZeroU64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Run only this seed.
    #[arg(long, conflicts_with_all = ["seeds", "first"])]
    seed: Option<u64>,
    /// Inject only the faults with these numbers, and do not shorten the schedule further.
    #[arg(long, requires = "seed", value_delimiter = ',', num_args = 0..=1, value_name = "N,N")]
    only: Option<Vec<usize>>,
    /// Give twins more than a third of the stake. The run must fail, which shows that forks are noticed.
    #[arg(long, requires = "seed", conflicts_with = "only")]
    fork: bool,
    /// Print the trace: every message, signature, commit and fault.
    #[arg(long, requires = "seed", conflicts_with_all = ["json", "twice"])]
    trace: bool,
    /// Run each seed twice, and fail if the traces differ.
    #[arg(long)]
    twice: bool,
    /// Start no further seed after this many have failed.
    #[arg(long, default_value = "1")]
    max_failures: NonZeroUsize,
    /// Number of concurrent processes [default: one per core].
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
    /// Print the summary as JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn main() -> eyre::Result<ExitCode> {
    let options = Options::parse();
    if let Ok(filter) = EnvFilter::try_from_default_env()
        && options.trace
    {
        tracing_subscriber::fmt().with_env_filter(filter).without_time().with_ansi(false).init();
    }
    let report = campaign(&options)?;
    if options.json {
        println!("{}", serde_json::to_string_pretty(&report)?);
    } else {
        print!("{report}");
    }
    Ok(ExitCode::from(u8::from(!(report.failures.is_empty() && report.diverged.is_empty()))))
}

fn campaign(options: &Options) -> io::Result<Report> {
    let (first, count) = options.seed.map_or((options.first, options.seeds.get()), |it| (it, 1));
    let mut waiting = (first..=first.saturating_add(count - 1)).flat_map(|seed| {
        let scenario = match &options.only {
            Some(ids) => Scenario::from_seed(seed).only(ids),
            None if options.fork => Scenario::fork(seed),
            None => Scenario::from_seed(seed),
        };
        iter::repeat_n(scenario, 1 + usize::from(options.twice))
    });
    let jobs = options.jobs.map_or_else(std::thread::available_parallelism, Ok)?;
    let (mut pool, mut report) = (Pool::new(jobs.get(), options.trace), Report::default());
    let (mut first_runs, mut failed, mut shown) = (HashMap::new(), Vec::new(), Instant::now());
    loop {
        let limit = if failed.len() < options.max_failures.get() { usize::MAX } else { 0 };
        let Some(run) = pool.next(waiting.by_ref().take(limit))? else { break };
        let seed = run.scenario.seed;
        match first_runs.remove(&seed) {
            Some(outcome) if outcome == run.outcome => report.repeated += 1,
            Some(_) => report.diverged.push(seed),
            None => {
                report.add(&run);
                if let Some(violation) = run.outcome.violation.clone() {
                    eprintln!("seed {seed} fails: {}", violation.to_string().trim_start());
                    failed.push((run.scenario, violation));
                }
                first_runs.extend(options.twice.then_some((seed, run.outcome)));
            }
        }
        if shown.elapsed() >= PROGRESS_INTERVAL {
            shown = Instant::now();
            eprintln!("{} of {count} seeds, {} failed", report.seeds, failed.len());
        }
    }
    failed.sort_by_key(|(scenario, _)| scenario.seed);
    for (mut scenario, mut violation) in failed {
        if options.only.is_none() {
            eprintln!("shortening the schedule of seed {}", scenario.seed);
            let mut pool = Pool::new(1, false);
            (scenario, violation) = shrink(scenario, violation, |shorter| {
                let run = pool.next(iter::once(shorter.clone()))?;
                io::Result::Ok(run.and_then(|run| run.outcome.violation))
            })?;
        }
        report.failures.push(Failure::new(&scenario, violation));
    }
    Ok(report)
}
