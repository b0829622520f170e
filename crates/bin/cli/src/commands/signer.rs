//! `ande signer`: moves a validator key into a remote signer and back, and shows the signer.

use std::net::SocketAddr;

use alloy::primitives::B256;
use ande_client::text::{plain, printable};
use ande_ops::signer::{MoveIn, Moved, move_back, status_of};
use ande_signing::remote_signer::{Endpoint, Status};
use clap::{Args, Subcommand};
use eyre::Result;
use serde_json::json;

use crate::{
    config_file::ConfigFile,
    output::{BadNews, Output},
};

#[derive(Debug, Subcommand)]
pub(crate) enum SignerCommand {
    /// Move the validator key and its slashing protection from this node into a signer
    ///
    /// The command checks that the signer is reachable, adds `[signer]` to the configuration, and
    /// restarts a running node between its turns. It deletes the key from this machine once the
    /// signer has stored it. With --restart-with it then restarts the node again, so that systemd
    /// discards its copy of the key. After an interruption, run the command again.
    #[command(after_help = "Examples:\n  \
        ande signer move --config node.toml --listen 10.0.0.5:26659 --dry-run\n  \
        ande signer move --config node.toml --listen 10.0.0.5:26659 --id 0x8c1d... --move-ether")]
    Move(MoveArgs),
    /// Move the validator key and its slashing protection from the signer back to this node
    ///
    /// Run `ande-signer allow-export` on the signer's machine first. The signer stops signing, and
    /// deletes its copy once this node has stored the key. After an interruption, run the command
    /// again.
    #[command(after_help = "Example:\n  ande signer move-back --config node.toml")]
    MoveBack(MoveBackArgs),
    /// Show the signer's key and the node that it serves; exit with code 3 if it cannot sign
    #[command(after_help = "Example:\n  ande signer status --config node.toml --json")]
    Status(ConfigFile),
}

impl SignerCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self {
            Self::Move(args) => args.run(output).await,
            Self::MoveBack(args) => args.run(output).await,
            Self::Status(file) => {
                let status = status_of(&file.node().await?).await?;
                output.show(&status, lines)?;
                let can_sign = status.validator.is_some() && status.problem.is_none();
                if can_sign { Ok(()) } else { Err(BadNews.into()) }
            }
        }
    }
}

fn lines(status: &Status) -> String {
    let Status { version, validator, key_store, active_node, problem } = status;
    let validator = validator.map_or_else(|| "none".to_owned(), |address| address.to_string());
    let problem = problem.iter().map(|problem| format!("problem    {}\n", printable(problem)));
    format!(
        "version    {}\nvalidator  {validator}\nkey store  {}\nserves     {}\n{}",
        plain(version),
        plain(key_store),
        plain(active_node.as_deref().unwrap_or("no node")),
        problem.collect::<String>()
    )
}

#[derive(Debug, Args)]
pub(crate) struct MoveArgs {
    #[command(flatten)]
    file: ConfigFile,
    /// Address on which the node will wait for the signer to dial it
    #[arg(long, value_name = "IP:PORT", required_unless_present = "address")]
    listen: Option<SocketAddr>,
    /// Address of a signer that listens
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "listen")]
    address: Option<String>,
    /// The signer's ID, as `ande-signer init` printed it
    #[arg(long, value_name = "ID", required_unless_present = "dry_run")]
    id: Option<B256>,
    /// Send the validator key's ether on L1 to the posting key
    #[arg(long)]
    move_ether: bool,
    /// Move the key although it has stake, ether or tips, or the posting key has no ether; keep a
    /// backup of the key
    #[arg(long)]
    force: bool,
    /// Only run the checks; without --id, print the command that creates the signer
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    restart: RestartArgs,
}

#[derive(Debug, Args)]
pub(crate) struct MoveBackArgs {
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    restart: RestartArgs,
}

#[derive(Debug, Args)]
struct RestartArgs {
    /// Command that restarts the node, such as "systemctl restart ande-node" [default: the node
    /// replaces its own process]
    #[arg(long, value_name = "COMMAND")]
    restart_with: Option<String>,
}

impl MoveArgs {
    async fn run(self, output: Output) -> Result<()> {
        let Self { file, listen, address, id, move_ether, force, dry_run, restart } = self;
        let endpoint = listen.map_or(Endpoint::Dial(address.unwrap_or_default()), Endpoint::Listen);
        let (file, restart_with) = (file.path, restart.restart_with);
        let moved =
            MoveIn { file, endpoint, id, move_ether, force, dry_run, restart_with }.run().await?;
        output.show(&moved, |moved| match moved {
            Moved::Ready { .. } if id.is_some() => {
                "the node and the signer are ready for the move\n".to_owned()
            }
            Moved::Ready { init, .. } => format!(
                "the node is ready; create its signer, and check that too with --id:\n\n  {init}\n"
            ),
            Moved::Done { validator, deleted, .. } => format!(
                "the signer holds the key of {validator}; {} is deleted\n",
                deleted.display()
            ),
        })
    }
}

impl MoveBackArgs {
    async fn run(self, output: Output) -> Result<()> {
        let (validator, file) =
            move_back(&self.file.path, self.restart.restart_with.as_deref()).await?;
        output.show(&json!({ "validator": validator, "file": file }), |_| {
            format!("{} holds the key of {validator}; the signer has none\n", file.display())
        })
    }
}
