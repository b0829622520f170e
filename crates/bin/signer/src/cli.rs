//! The command line of `ande-signer`.

use std::{
    io::{IsTerminal as _, Write as _},
    path::PathBuf,
    process::ExitCode,
};

use ande_signing::{keys::KeyFileError, remote_signer::Identity, slashing_protection::GuardError};
use ande_util::secrets::without_keys;
use clap::{Parser, Subcommand};
use eyre::{Result, bail};
use tokio::signal::unix::{SignalKind, signal};
use tracing::info;
use tracing_subscriber::EnvFilter;

use crate::{
    directory::{Directory, EXPORT_WINDOW},
    guards::Guards,
    init::Init,
    key_store::{KeyStore, WrongPin},
    network,
    service::Service,
};

/// Exit code of a wrong command line, as clap uses it.
const EXIT_USAGE: u8 = 2;
/// Exit code of a key, PIN or slashing protection file that a restart cannot cure (`EX_NOPERM`).
const EXIT_KEY: u8 = 77;

const AFTER_HELP: &str = "Exit codes: 0 stopped on request, 1 failed, 77 key, PIN or slashing \
    protection file rejected.\n\n\
    Examples:\n  \
    ande-signer init --node-id 0x5f3a... --dial 10.0.0.5:26659 --l2-chain-id 6174 \\\n      \
    --l1-chain-id 1 --consensus 0x9fE4...\n  \
    ande-signer run\n  \
    ande-signer show --json\n\n\
    `ande signer move --dry-run` on the node prints the init command for its chain.";

/// Hold a validator key and its slashing protection for ANDE nodes
#[derive(Debug, Parser)]
#[command(version, after_help = AFTER_HELP)]
struct Cli {
    /// Directory with signer.toml, the keys and the slashing protection files
    #[arg(long, global = true, value_name = "DIR", default_value = "/var/lib/ande-signer")]
    dir: PathBuf,
    /// Print the result as JSON
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create the signer's identity and configuration, and print its ID
    Init(Box<Init>),
    /// Serve the nodes until SIGTERM or SIGINT; RUST_LOG sets the log level
    Run,
    /// Check the configuration, the key and its slashing protection, and print the signer's ID and
    /// the validator's address
    Show,
    /// Let `ande signer move-back` take the key during the next ten minutes
    AllowExport,
}

pub(crate) fn main() -> ExitCode {
    let Cli { dir, json, command } = match Cli::try_parse() {
        Ok(cli) => cli,
        // The error quotes the rejected argument, which may be a key.
        Err(error) if error.use_stderr() => {
            let _ = write!(std::io::stderr(), "{}", without_keys(&error.to_string()));
            return EXIT_USAGE.into();
        }
        Err(help) => help.exit(),
    };
    let directory = Directory(dir);
    let outcome = match command {
        Command::Init(init) => init.run(&directory).and_then(|()| show(&directory, json)),
        Command::Run => run(directory),
        Command::Show => show(&directory, json),
        Command::AllowExport => allow_export(&directory, json),
    };
    let Err(error) = outcome else { return ExitCode::SUCCESS };
    let _ = writeln!(std::io::stderr(), "ande-signer: {error:#}");
    let is_about_key = error.is::<KeyFileError>()
        || error.is::<WrongPin>()
        || error.downcast_ref().is_some_and(|it| !matches!(it, GuardError::Io { .. }));
    if is_about_key { EXIT_KEY.into() } else { ExitCode::FAILURE }
}

fn show(directory: &Directory, json: bool) -> Result<()> {
    let config = directory.config()?;
    network::check_listen(&config)?;
    let store = KeyStore::open(&config, directory)?;
    let (id, validator) = (directory.identity()?.id(), store.load()?.map(|key| key.address()));
    validator.map(|key| Guards::inspect(key, &config, directory)).transpose()?;
    let key_store = store.kind();
    let text = if json {
        serde_json::json!({ "id": id, "validator": validator, "key_store": key_store }).to_string()
    } else {
        let none = || "none yet: run `ande signer move` on the node".to_owned();
        let validator = validator.map_or_else(none, |address| address.to_string());
        format!("signer ID  {id}\nvalidator  {validator}\nkey store  {key_store}")
    };
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

fn allow_export(directory: &Directory, json: bool) -> Result<()> {
    // Fail now if the key cannot leave its store.
    KeyStore::open(&directory.config()?, directory)?.export()?;
    directory.allow_export()?;
    let seconds = EXPORT_WINDOW.as_secs();
    let text = if json {
        serde_json::json!({ "allowed_seconds": seconds }).to_string()
    } else {
        format!("run `ande signer move-back` on the node within {} minutes", seconds / 60)
    };
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

#[tokio::main(flavor = "current_thread")]
async fn run(directory: Directory) -> Result<()> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    // A log on a full disk must not stop the signer.
    log.with_ansi(std::io::stderr().is_terminal()).log_internal_errors(false).init();
    let (config, key) = (directory.config()?, directory.identity()?);
    info!(version = env!("CARGO_PKG_VERSION"), id = %key.id(), "starting");
    let identity = Identity::new(&key, config.nodes.clone())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut tasks =
        network::start(&config, identity, Service::open(config.clone(), directory)?).await?;
    tokio::select! {
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
        _ = tasks.join_next() => bail!("a task panicked"),
    }
    info!("stopped");
    Ok(())
}
