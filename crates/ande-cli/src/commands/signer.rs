//! `ande signer`: moves a validator key into a remote signer and back, and shows the signer.

pub(super) mod holdings;
mod move_back;
mod move_in;
mod records;
mod restart;
mod section;

use ande_client::text::{plain, printable};
use ande_config::NodeConfig;
use ande_signing::Status;
use clap::Subcommand;
use eyre::{ContextCompat as _, Result};

use self::{move_back::MoveBackArgs, move_in::MoveArgs};
use crate::{
    config_file::ConfigFile,
    output::{BadNews, Output},
    voting_key,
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

/// Asks the configured signer for its status.
pub(super) async fn status_of(config: &NodeConfig) -> Result<Status> {
    let signer = config.keys.signer().wrap_err("the configuration has no [signer]")?;
    Ok(voting_key::session(config, signer.clone())?.status(&config.domain()).await?)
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
