//! The command line: finds the command, does it, and gives the exit code.

use std::process::ExitCode;

use ande_node::{exit_codes, without_empty_variables};
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use eyre::Result;

use crate::{
    commands::{
        BatchesArgs, BridgeArgs, ClusterCommand, ConfigCommand, DevnetArgs, DoctorArgs, DrainArgs,
        EvidenceArgs, HaproxyCommand, HealthcheckArgs, InitCommand, KeysCommand, ManArgs,
        PauseArgs, PayloadsArgs, RestoreArgs, ScheduleArgs, SnapshotCommand, StatusArgs,
        TransferArgs, TxArgs, ValidatorCommand, VerifyL1Args, WhyStalledArgs,
    },
    deployment::ChainArgs,
    exit_codes::{BAD_NEWS, EXIT_CODES, FAILED},
    output::{BadNews, Output, note},
};

const EXAMPLES: &str = "Examples:\n  \
    ande keys new --dir keys\n  \
    ande validator list --config node.toml\n  \
    ande validator register --config node.toml --endpoint http://node.example:8545 --stake 1000 --dry-run\n  \
    ande schedule --l1-rpc http://127.0.0.1:18545 --consensus 0x5FbD... --from 100";

/// Validators, keys, schedule, batches, load balancer and testnets of ANDE chains.
#[derive(Debug, Parser)]
#[command(
    name = "ande",
    version,
    about,
    after_help = format!("{}\n\n{EXAMPLES}", exit_codes(&EXIT_CODES))
)]
pub(crate) struct Cli {
    /// Answer with one JSON document
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make and inspect keys
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Register and look after a validator
    Validator {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: ValidatorCommand,
    },
    /// Who proposes which heights
    Schedule {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: ScheduleArgs,
    },
    /// Batches that the settlement chain accepted
    Batches {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: BatchesArgs,
    },
    /// Make the chain again from the settlement chain alone
    VerifyL1 {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: VerifyL1Args,
    },
    /// Make a node's data directory out of the settlement chain alone
    Restore(RestoreArgs),
    /// The chain as a file: write it, or make a node's data out of it
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// The chain and its nodes on one screen
    Status {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: StatusArgs,
    },
    /// Say in one line why no blocks come
    WhyStalled {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: WhyStalledArgs,
    },
    /// Find what is wrong with a node's configuration, keys, ports, contracts, clock and disk
    Doctor(DoctorArgs),
    /// Validators that were slashed or jailed
    Evidence {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: EvidenceArgs,
    },
    /// Bring ether to the rollup and back
    Bridge(BridgeArgs),
    /// What became of a transaction
    Tx(TxArgs),
    /// The configuration of a node, as it would use it
    #[command(subcommand)]
    Config(ConfigCommand),
    /// The load balancer in front of the nodes
    Haproxy {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: HaproxyCommand,
    },
    /// Order and store the payloads of an external sequencer until Ctrl-C
    Payloads(PayloadsArgs),
    /// Run a local network until Ctrl-C: settlement chain, contracts, validators, load balancer
    Devnet(DevnetArgs),
    /// Make a new network
    #[command(subcommand)]
    Init(InitCommand),
    /// Say whether a node works: it is ready and its latest block is certified and young
    Healthcheck(HealthcheckArgs),
    /// Take a node out of the load balancer, and wait until its clients are gone
    Drain(DrainArgs),
    /// Let another validator propose, before this one has to stop
    Transfer(TransferArgs),
    /// Change who makes the chain, where no contract names the validators
    ///
    /// A member signs the change and sends it as a transaction. It counts for all nodes at the same height, and
    /// each writes it to its configuration.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Let nodes make no blocks for a while, in the modes where one operator has all of them
    Pause {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: PauseArgs,
    },
    /// Let paused nodes make blocks again
    Resume {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: PauseArgs,
    },
    /// Print the manual page, or write the pages of all commands
    Man(ManArgs),
    /// Print the completions of a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

/// Parses the command line, does it, and gives the exit code.
#[must_use]
pub fn main() -> ExitCode {
    let matches = without_empty_variables(Cli::command()).get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    ande_http_client::install_tls();
    match run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.is::<BadNews>() => ExitCode::from(BAD_NEWS),
        Err(error) => {
            note(&format!("{error:#}"));
            ExitCode::from(FAILED)
        }
    }
}

fn run(cli: Cli) -> Result<()> {
    let output = Output { json: cli.json };
    let mut runtime = match cli.command {
        // Load must not wait for what is shown.
        Command::Devnet(_) => tokio::runtime::Builder::new_multi_thread(),
        _ => tokio::runtime::Builder::new_current_thread(),
    };
    // Futures are large where they are not optimised.
    let runtime = runtime.worker_threads(2).thread_stack_size(16 << 20).enable_all().build()?;
    let done = runtime.block_on(async {
        match cli.command {
            Command::Keys(command) => command.run(output),
            Command::Validator { chain, command } => command.run(&chain, output).await,
            Command::Schedule { chain, args } => args.run(&chain, output).await,
            Command::Batches { chain, args } => args.run(&chain, output).await,
            Command::VerifyL1 { chain, args } => args.run(&chain, output).await,
            Command::Restore(args) => args.run(output).await,
            Command::Snapshot(command) => command.run(output).await,
            Command::Status { chain, args } => args.run(&chain, output).await,
            Command::WhyStalled { chain, args } => args.run(&chain, output).await,
            Command::Doctor(args) => args.run(output).await,
            Command::Evidence { chain, args } => args.run(&chain, output).await,
            Command::Bridge(args) => args.run(output).await,
            Command::Tx(args) => args.run(output).await,
            Command::Config(command) => command.run(output).await,
            Command::Haproxy { chain, command } => command.run(&chain, output).await,
            Command::Payloads(args) => args.run(output).await,
            Command::Devnet(args) => args.run(output).await,
            Command::Init(command) => command.run(output).await,
            Command::Healthcheck(args) => args.run(output).await,
            Command::Drain(args) => args.run(output).await,
            Command::Transfer(args) => args.run(output).await,
            Command::Cluster(command) => command.run(output).await,
            Command::Pause { chain, args } => args.run(true, &chain, output).await,
            Command::Resume { chain, args } => args.run(false, &chain, output).await,
            Command::Man(args) => args.run(Cli::command(), output),
            Command::Completions { shell } => {
                let mut text = Vec::new();
                clap_complete::generate(shell, &mut Cli::command(), "ande", &mut text);
                output.text(&String::from_utf8_lossy(&text))
            }
        }
    });
    // A name server that does not answer would keep the process.
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    done
}

#[cfg(test)]
mod tests {
    use clap::error::ErrorKind;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    /// The command lines in the help of a command and of those below it.
    fn examples(command: &clap::Command) -> Vec<String> {
        let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        let lines = help.lines().filter(|line| line.starts_with("  ande "));
        let below = command.get_subcommands().flat_map(examples);
        lines.map(str::to_owned).chain(below).collect()
    }

    #[test]
    fn every_example_of_the_help_is_a_command_line() {
        let all = examples(&Cli::command());
        assert!(all.len() > 50, "{all:?}");
        let refusal = |line: &String| {
            let words = shlex::split(line).unwrap().into_iter();
            let words =
                words.take_while(|word| !["|", "||", "&&", ">", "<"].contains(&word.as_str()));
            let error = Cli::try_parse_from(words).err()?;
            // Long values are shortened.
            (error.kind() != ErrorKind::ValueValidation).then(|| format!("{line}: {error}"))
        };
        assert_eq!(all.iter().filter_map(refusal).collect::<Vec<_>>(), [""; 0]);
    }
}
