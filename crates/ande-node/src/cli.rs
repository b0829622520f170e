//! Command line of the node and its exit codes.

use std::{
    io::Write as _,
    path::PathBuf,
    process::ExitCode,
    sync::atomic::{AtomicUsize, Ordering},
};

use ande_primitives::with_causes;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::{
    config::{self, NodeConfig, Overrides},
    error::{EXIT_CODES, NodeError},
    fallback::check_fallback,
    node::{self, Sockets},
    phases::present,
    probe, restart, resync, rewind,
};

/// Stack of a thread, of which only what is used takes memory. Futures are large where they are not
/// optimised.
const STACK: usize = 16 << 20;

const AFTER_HELP: &str = "Every key of the file can be set by the environment: \
    ANDE_L1__CHAIN_ID=1 sets chain_id of [l1].\n\n\
    Examples:\n  \
    ande-node --config node.toml --check-config\n  \
    ande-node --config node.toml --log debug\n  \
    ande-node --config node.toml resync\n  \
    ande-node --config node.toml rewind 1200";

/// Exit codes as a line of help.
#[must_use]
pub fn exit_codes(table: &[(u8, &str)]) -> String {
    let codes: Vec<_> = table.iter().map(|(code, meaning)| format!("{code} {meaning}")).collect();
    format!("Exit codes: {}.", codes.join(", "))
}

/// The command without variables that are set to nothing, as compose files and scripts set them.
#[must_use]
pub fn without_empty_variables(command: clap::Command) -> clap::Command {
    let is_empty = |name: &std::ffi::OsStr| std::env::var_os(name).is_some_and(|it| it.is_empty());
    command
        .mut_args(|arg| match arg.get_env() {
            Some(name) if is_empty(name) => arg.env(None::<&str>),
            _ => arg,
        })
        .mut_subcommands(without_empty_variables)
}

/// Runs one node of a validator-set sequencer.
#[derive(Debug, Parser)]
#[command(
    version,
    about,
    after_help = format!("{}\n\n{AFTER_HELP}", exit_codes(&EXIT_CODES))
)]
struct Cli {
    /// Configuration file
    #[arg(long, short, value_name = "FILE", env = "ANDE_CONFIG", default_value = "node.toml")]
    config: PathBuf,
    /// Check configuration and keys, then exit
    #[arg(long)]
    check_config: bool,
    /// Obey a `[cluster.fallback]` although this node lacks the data to verify it; a failed check still rejects it
    #[arg(long)]
    trust_fallback: bool,
    #[command(flatten)]
    overrides: Overrides,
    /// What to do instead of running the node
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Makes the state of the EVM again from the stored blocks
    ///
    /// For a node that reports a damaged state. Every block is executed again and its result compared
    /// with what the validators certified. The node must be stopped; an interrupted run is continued
    /// by the next start of the node.
    Resync,
    /// Drops the blocks after the last honest one, and keeps the node there
    ///
    /// For a node that has found a forgery. It then proves the state of that block, takes no later one, and ignores new
    /// eras. It must be stopped. Copy its data directory first. See docs/guardian.md.
    Rewind {
        /// The last honest block
        block: u64,
        /// Also without a finding, for a rollup that ends
        #[arg(long)]
        force: bool,
    },
}

/// Parses the command line, runs the node, and gives the exit code.
#[must_use]
pub fn main() -> ExitCode {
    let matches = without_empty_variables(Cli::command()).get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    ande_http_client::install_tls();
    let sockets = Sockets::default();
    match run(&cli, &sockets) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            if matches!(error, NodeError::NewEra(_)) {
                // Where that fails a supervisor does it.
                report(&NodeError::Runtime(restart::start_again(&sockets)));
            }
            report(&error);
            ExitCode::from(error.exit_code())
        }
    }
}

fn run(cli: &Cli, sockets: &Sockets) -> Result<(), NodeError> {
    let config = config::load(&cli.config, &cli.overrides)?;
    say(&probe::remarks(&config));
    raise_open_files();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let started = AtomicUsize::new(0);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores)
        // The threads that serve are the first ones; those after them do what takes long.
        .thread_name_fn(move || match started.fetch_add(1, Ordering::Relaxed) {
            index if index < cores => "ande-serve".to_owned(),
            _ => "ande-work".to_owned(),
        })
        .thread_stack_size(STACK)
        .enable_all()
        .build()
        .map_err(NodeError::Runtime)?;
    let result = runtime.block_on(async {
        if cli.check_config {
            return check_only(&config).await;
        }
        match cli.command {
            None => node::run(config, cli.trust_fallback, sockets).await,
            Some(Command::Resync) => resync_only(&present(config).await?).await,
            Some(Command::Rewind { block, force }) => {
                rewind_only(&present(config).await?, block, force).await
            }
        }
    });
    runtime.shutdown_timeout(std::time::Duration::from_secs(5));
    result
}

/// Shells begin with 1,024, of which clients could leave none to the database.
fn raise_open_files() {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })
    {
        say(&[format!("the limit of open files cannot be raised: {error}; see `ande doctor`")]);
    }
}

#[allow(clippy::print_stdout, reason = "the answer belongs on standard output")]
async fn resync_only(config: &NodeConfig) -> Result<(), NodeError> {
    let height = resync::resync(config).await?;
    println!("the state was made again up to block {height}");
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the answer belongs on standard output")]
async fn rewind_only(config: &NodeConfig, block: u64, force: bool) -> Result<(), NodeError> {
    rewind::rewind(config, ande_primitives::Height(block), force).await?;
    println!("the chain ends with block {block} now");
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the answer of --check-config belongs on standard output")]
async fn check_only(config: &NodeConfig) -> Result<(), NodeError> {
    let keys = node::Keys::read(config)?;
    let genesis = probe::genesis_hash(config)?;
    check_fallback(config).await?;
    println!("configuration is usable");
    println!("genesis   {genesis}");
    match keys.signer() {
        Some(signer) => println!("validator {signer}"),
        None => println!("validator none: the node follows"),
    }
    println!("node      {}", keys.node.id());
    if keys.validator.is_some() {
        println!("poster    {}", keys.poster.address());
    }
    Ok(())
}

/// Prints what an operator should know while there may be no log. A full disk changes neither start nor exit code.
fn say(remarks: &[String]) {
    for remark in remarks {
        let _ = writeln!(std::io::stderr(), "ande-node: {remark}");
    }
}

/// Prints an error with its causes, once.
fn report(error: &NodeError) {
    say(&[crate::without_secrets(&with_causes(error))]);
}
