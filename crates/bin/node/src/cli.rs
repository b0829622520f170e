//! The command line of `ande-node`.

use std::{
    io::Write as _,
    path::PathBuf,
    process::ExitCode,
    sync::atomic::{AtomicUsize, Ordering},
};

use ande_config::{NodeConfig, Overrides};
use ande_membership::present;
use ande_preflight::{check_libraries, configured_admin_token, remarks};
use ande_primitives::with_causes;
use ande_sync::{rebuild_state, rewind};
use ande_util::{
    secrets::{without_keys, without_secrets},
    telemetry::init_tracing,
};
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::{
    LONG_VERSION,
    check::check_start,
    error::{EXIT_CODES, NodeError},
    node::{self, Sockets},
    restart,
};

/// Stack size of each thread. Only the pages in use take memory. Futures are large in unoptimised
/// builds.
const STACK_BYTES: usize = 16 << 20;

const AFTER_HELP: &str = "Every key of the file can be set by the environment: \
    ANDE_L1__CHAIN_ID=1 sets chain_id of [l1].\n\n\
    Examples:\n  \
    ande-node --config node.toml --check-config\n  \
    ande-node --config node.toml --log debug\n  \
    ande-node --config node.toml resync\n  \
    ande-node --config node.toml rewind 1200";

/// Formats exit codes as one line of help.
#[must_use]
pub fn exit_codes(table: &[(u8, &str)]) -> String {
    let codes: Vec<_> = table.iter().map(|(code, meaning)| format!("{code} {meaning}")).collect();
    format!("Exit codes: {}.", codes.join(", "))
}

/// Makes the command ignore empty environment variables, which compose files and scripts often set.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let is_empty = |name: &std::ffi::OsStr| std::env::var_os(name).is_some_and(|it| it.is_empty());
    command
        .mut_args(|arg| match arg.get_env() {
            Some(name) if is_empty(name) => arg.env(None::<&str>),
            _ => arg,
        })
        .mut_subcommands(without_empty_variables)
}

/// Parses the arguments of this process, or exits. Ignores empty environment variables, and names
/// the ANDE equivalent of another sequencer's flags.
#[must_use]
pub fn parse_arguments(command: clap::Command) -> clap::ArgMatches {
    without_empty_variables(command).try_get_matches().unwrap_or_else(|error| {
        // The message quotes the rejected argument or variable, which may be or contain a key.
        let message = error.to_string();
        let _ = match without_keys(&message) {
            shown if error.use_stderr() && shown != message => write!(std::io::stderr(), "{shown}"),
            _ => error.print(),
        };
        let words = std::env::args_os().skip(1).filter_map(|word| word.into_string().ok());
        for hint in ande_config::flag_hints(&error, words) {
            let _ = writeln!(std::io::stderr(), "hint: {hint}");
        }
        std::process::exit(error.exit_code())
    })
}

/// Run an ANDE node, as a validator or as a follower
#[derive(Debug, Parser)]
#[command(
    version = LONG_VERSION,
    after_help = format!("{}\n\n{AFTER_HELP}", exit_codes(&EXIT_CODES))
)]
struct Cli {
    /// Configuration file
    #[arg(
        long,
        short,
        value_name = "FILE",
        env = "ANDE_CONFIG",
        hide_env_values = true,
        default_value = "node.toml"
    )]
    config: PathBuf,
    /// Check the configuration, the keys and the stored data as a start would, then exit
    #[arg(long)]
    check_config: bool,
    /// Accept a `[cluster.fallback]` that this node lacks the data to verify; a fallback that fails
    /// a check is still rejected
    #[arg(long)]
    trust_fallback: bool,
    #[command(flatten)]
    overrides: Overrides,
    /// A maintenance task to run instead of the node
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Rebuild the EVM state by replaying the stored blocks
    ///
    /// Use this when a node reports a damaged state. The command executes every block again and
    /// compares the result with what the validators certified. Stop the node first. If the command
    /// is interrupted, the next start of the node continues the replay.
    Resync,
    /// Drop the blocks after the last honest one, and pin the node to that block
    ///
    /// Use this when a node has detected a forgery. The node then serves proofs of that block's
    /// state, accepts no later block, and ignores new eras. Stop the node and copy its data
    /// directory first. See docs/chain-owners/bridge-incident.md.
    Rewind {
        /// The last honest block
        block: u64,
        /// Rewind although the node has detected no forgery, for a rollup that is shutting down
        #[arg(long)]
        force: bool,
    },
}

/// Parses the command line, runs the node, and returns the exit code.
pub fn main() -> ExitCode {
    let matches = parse_arguments(Cli::command());
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    ande_net::http_client::install_tls();
    let sockets = Sockets::default();
    match run(&cli, &sockets) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            if error.is_restart() {
                // This returns only if `exec` fails. The process supervisor then restarts the node.
                report(&NodeError::Runtime(restart::start_again(&sockets)));
            }
            report(&error);
            ExitCode::from(error.exit_code())
        }
    }
}

fn run(cli: &Cli, sockets: &Sockets) -> Result<(), NodeError> {
    let config = ande_config::load(&cli.config, &cli.overrides)?;
    say(&remarks(&config));
    raise_open_files();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let started = AtomicUsize::new(0);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores)
        // Tokio starts its workers first. Later threads belong to the blocking pool.
        .thread_name_fn(move || match started.fetch_add(1, Ordering::Relaxed) {
            index if index < cores => "ande-serve".to_owned(),
            _ => "ande-work".to_owned(),
        })
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build()
        .map_err(NodeError::Runtime)?;
    let result = runtime.block_on(async {
        check_libraries(&config).await?;
        if cli.check_config || cli.command.is_none() {
            configured_admin_token(&config)?;
        }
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

/// Raises the soft limit of open files to the hard limit. With the usual 1,024, client connections
/// could leave no file descriptors for the database.
fn raise_open_files() {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })
    {
        say(&[format!("cannot raise the limit of open files: {error}; see `ande doctor`")]);
    }
}

#[allow(clippy::print_stdout, reason = "the answer belongs on standard output")]
async fn resync_only(config: &NodeConfig) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    let height = rebuild_state(config).await?;
    println!("rebuilt the state up to block {height}");
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the answer belongs on standard output")]
async fn rewind_only(config: &NodeConfig, block: u64, force: bool) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    rewind(config, ande_primitives::Height(block), force).await?;
    println!("rewound the chain to block {block}");
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the answer of --check-config belongs on standard output")]
async fn check_only(config: &NodeConfig) -> Result<(), NodeError> {
    let keys = node::Keys::read(config)?;
    let genesis = check_start(config, &keys).await?;
    println!("configuration is usable");
    println!("genesis   {genesis}");
    match keys.signer() {
        Some(signer) => println!("validator {signer}"),
        None => println!("validator none: the node follows"),
    }
    if let Some(key) = &keys.attester {
        println!("attester  {}", key.address());
    }
    println!("node      {}", keys.node.id());
    if keys.validator.is_some() {
        println!("poster    {}", keys.poster.address());
    }
    Ok(())
}

/// Prints to standard error, because logging may not be set up. Ignores write errors, so that a
/// full disk changes neither the start nor the exit code.
fn say(remarks: &[String]) {
    for remark in remarks {
        let _ = writeln!(std::io::stderr(), "ande-node: {remark}");
    }
}

/// Prints an error with its causes, once.
fn report(error: &NodeError) {
    say(&[without_secrets(&with_causes(error))]);
}
