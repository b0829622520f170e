//! Parses the command line, runs the command and maps the result to an exit code.

use std::process::ExitCode;

use ande_client::{send::describe_error, text::note};
use ande_node::{LONG_VERSION, exit_codes, parse_arguments};
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use eyre::Result;

use crate::{
    commands::{
        AttesterCommand, BatchesArgs, BridgeArgs, ClusterCommand, ConfigCommand, DevnetArgs,
        DoctorArgs, DrainArgs, EvidenceArgs, FeesArgs, HaproxyCommand, HealthcheckArgs,
        InitCommand, KeysCommand, ManArgs, MonitoringCommand, NetworkCommand, OwnerCommand,
        PauseArgs, PayloadsArgs, PoolCommand, ProposalCommand, RecoverCommand, RestoreArgs,
        ScheduleArgs, SignerCommand, SnapshotCommand, StatusArgs, TransferArgs, TxArgs,
        ValidatorCommand, VerifyL1Args, WhyStalledArgs,
    },
    deployment::ChainArgs,
    exit_codes::{BAD_NEWS, EXIT_CODES, FAILED},
    help::with_grouped_subcommands,
    output::{BadNews, Output},
};

const EXAMPLES: &str = "Examples:\n  \
    ande devnet\n  \
    ande keys new --dir keys\n  \
    ande doctor --config node.toml\n  \
    ande status --config node.toml --watch\n  \
    ande validator list --config node.toml\n  \
    ande validator register --config node.toml --endpoint http://node.example:8545 --stake 1000 \
    --keystore owner.json --dry-run\n  \
    ande schedule --l1-rpc http://127.0.0.1:18545 --consensus 0x5FbD... --from 100";

/// The top-level command. Its description is the one in `Cargo.toml`.
#[derive(Debug, Parser)]
#[command(
    name = "ande",
    version = LONG_VERSION,
    about,
    after_help = format!("{}\n\n{EXAMPLES}", exit_codes(&EXIT_CODES))
)]
struct Cli {
    /// Print the result as one JSON document
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Generate, import and inspect keys
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Move the validator key into a remote signer, or back
    #[command(subcommand)]
    Signer(SignerCommand),
    /// Register and manage a validator
    Validator {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: ValidatorCommand,
    },
    /// Delegate stake to a validator, or run a delegation pool
    Pool {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: PoolCommand,
    },
    /// Change parameters, forks and the bridge as the chain's owner
    ///
    /// If the owner is a timelock, a subcommand schedules an operation, and `execute` runs it after
    /// the delay. Each subcommand simulates its calls as the owner first, and does nothing twice.
    Owner {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: OwnerCommand,
    },
    /// Read, approve, veto or execute a proposal to repair the contracts
    ///
    /// The owner proposes, and the validators and the attesters vote. See
    /// docs/chain-owners/repair.md.
    Proposal {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: ProposalCommand,
    },
    /// Rotate an attester's key, or replace a member of the committee
    Attester {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: AttesterCommand,
    },
    /// Escape censorship, or halt and relaunch a stalled chain
    ///
    /// Anyone can take these steps. With --dry-run, a subcommand needs no key and tells what the
    /// step would undo. If the step is not possible yet, it tells from when and exits with 3. See
    /// docs/chain-owners/halt-and-relaunch.md.
    Recover {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: RecoverCommand,
    },
    /// Show the proposer schedule
    Schedule {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: ScheduleArgs,
    },
    /// List the batches accepted on L1
    Batches {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: BatchesArgs,
    },
    /// Verify the chain by re-executing its L1 batches
    VerifyL1 {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: VerifyL1Args,
    },
    /// Rebuild a node's data directory from L1 batches
    Restore(RestoreArgs),
    /// Export or import a snapshot, or state sync from another node
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Show the status of the chain and its nodes
    Status {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: StatusArgs,
    },
    /// Explain in one line why the chain is not producing blocks
    WhyStalled {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: WhyStalledArgs,
    },
    /// Check a node's config, keys, ports, contracts, clock and disk
    Doctor(DoctorArgs),
    /// List slashed and jailed validators
    Evidence {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: EvidenceArgs,
    },
    /// Show fees, income and spending, or manage the fee fund
    Fees {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: FeesArgs,
    },
    /// Deposit and withdraw ether through the bridge
    Bridge(BridgeArgs),
    /// Show a transaction's status, prove its delay, or force it
    Tx(TxArgs),
    /// Show or validate a node's effective configuration
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Generate the HAProxy load balancer configuration
    Haproxy {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: HaproxyCommand,
    },
    /// Write the Prometheus, Alertmanager and Grafana files
    Monitoring {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(subcommand)]
        command: MonitoringCommand,
    },
    /// Order and store the payloads of an external sequencer
    Payloads(PayloadsArgs),
    /// Run a local network: L1, contracts, validators, load balancer
    Devnet(DevnetArgs),
    /// Generate the files for a node, a testnet or a cluster
    ///
    /// To launch a real chain with its contracts on L1, start with `ande network init`. Its
    /// operators then run `ande init validator`, `attester` or `follower` with the chain's
    /// network.json. See docs/tutorials/launch.md.
    #[command(subcommand)]
    Init(InitCommand),
    /// Plan, deploy and verify a network on a public L1
    #[command(subcommand)]
    Network(NetworkCommand),
    /// Check that a node is ready and has a recent certified block
    Healthcheck(HealthcheckArgs),
    /// Take a node out of the load balancer gracefully
    Drain(DrainArgs),
    /// Transfer leadership to another validator before stopping a node
    Transfer(TransferArgs),
    /// Change cluster members, add L1 settlement or fall back from it
    ///
    /// `add`, `remove` and `promote` are for chains whose validator set comes from `[[cluster]]`,
    /// not from a contract. A member signs the change and sends it as a transaction. The change
    /// takes effect on all nodes at the same height, and each node writes it to its configuration
    /// file.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Pause block production on a chain whose nodes have one operator
    Pause {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: PauseArgs,
    },
    /// Resume block production on paused nodes
    Resume {
        #[command(flatten)]
        chain: ChainArgs,
        #[command(flatten)]
        args: PauseArgs,
    },
    /// Print the man page, or write the man pages of all commands
    Man(ManArgs),
    /// Print a shell completion script
    Completions {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
}

/// Returns the command line of `ande`, with its subcommands grouped in the help.
pub(crate) fn command() -> clap::Command {
    with_grouped_subcommands(Cli::command())
}

/// Runs `ande` with the arguments of this process, and returns its exit code.
pub fn main() -> ExitCode {
    let matches = parse_arguments(command());
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    ande_net::http_client::install_tls();
    match run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.is::<BadNews>() => ExitCode::from(BAD_NEWS),
        Err(error) => {
            note(&describe_error(&error));
            ExitCode::from(FAILED)
        }
    }
}

fn run(cli: Cli) -> Result<()> {
    let output = Output { json: cli.json };
    let mut runtime = match cli.command {
        // The load generator must not be blocked by the live view.
        Command::Devnet(_) => tokio::runtime::Builder::new_multi_thread(),
        _ => tokio::runtime::Builder::new_current_thread(),
    };
    // Unoptimised builds have large futures, which need large stacks.
    let runtime = runtime.worker_threads(2).thread_stack_size(16 << 20).enable_all().build()?;
    let done = runtime.block_on(async {
        match cli.command {
            Command::Keys(command) => command.run(output),
            Command::Validator { chain, command } => command.run(&chain, output).await,
            Command::Pool { chain, command } => command.run(&chain, output).await,
            Command::Owner { chain, command } => Box::pin(command.run(&chain, output)).await,
            Command::Proposal { chain, command } => Box::pin(command.run(&chain, output)).await,
            Command::Attester { chain, command } => Box::pin(command.run(&chain, output)).await,
            Command::Recover { chain, command } => Box::pin(command.run(&chain, output)).await,
            Command::Schedule { chain, args } => args.run(&chain, output).await,
            Command::Batches { chain, args } => args.run(&chain, output).await,
            Command::VerifyL1 { chain, args } => args.run(&chain, output).await,
            Command::Restore(args) => args.run(output).await,
            Command::Snapshot(command) => command.run(output).await,
            Command::Status { chain, args } => args.run(&chain, output).await,
            Command::WhyStalled { chain, args } => args.run(&chain, output).await,
            Command::Signer(command) => command.run(output).await,
            Command::Doctor(args) => args.run(output).await,
            Command::Evidence { chain, args } => args.run(&chain, output).await,
            Command::Fees { chain, args } => args.run(&chain, output).await,
            Command::Bridge(args) => args.run(output).await,
            Command::Tx(args) => Box::pin(args.run(output)).await,
            Command::Config(command) => command.run(output).await,
            Command::Haproxy { chain, command } => command.run(&chain, output).await,
            Command::Monitoring { chain, command } => command.run(&chain, output).await,
            Command::Payloads(args) => args.run(output).await,
            Command::Devnet(args) => args.run(output).await,
            Command::Init(command) => command.run(output).await,
            Command::Network(command) => command.run(output).await,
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
    // A pending DNS lookup would otherwise keep the process alive.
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

    /// Collects the example command lines from the help of a command and its subcommands.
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
            // The examples abbreviate long values.
            (error.kind() != ErrorKind::ValueValidation).then(|| format!("{line}: {error}"))
        };
        assert_eq!(all.iter().filter_map(refusal).collect::<Vec<_>>(), [""; 0]);
    }
}
