//! `ande keys`: generates, imports and inspects key files.

mod import;
mod inspect;
mod key_file;
mod new;

use std::path::PathBuf;

use clap::Subcommand;
use eyre::Result;

use self::{
    import::ImportArgs,
    inspect::{Inspected, inspect},
    key_file::Kind,
    new::NewKeys,
};
use crate::{output::Output, password::Password};

#[derive(Debug, Subcommand)]
pub(crate) enum KeysCommand {
    /// Generate a validator key and a node key, in files that only you can read
    ///
    /// `validator.key` (secp256k1, 64 hex digits) signs votes and L1 transactions. `node.key`
    /// (ed25519, PKCS#8 PEM as OpenSSL reads it) identifies the node to its peers. Existing files
    /// are never replaced. With --keystore, the command instead generates one password-protected
    /// secp256k1 key, for wallets, `ande validator --keystore` and nodes
    /// (`keys.validator_password`, `keys.poster_password`).
    #[command(after_help = "Examples:\n  \
        ande keys new --dir keys\n  \
        ande keys new --poster keys/poster.key\n  \
        ande keys new --keystore owner.json --password-file password")]
    New {
        #[command(flatten)]
        keys: NewKeys,
        #[command(flatten)]
        password: Password,
    },
    /// Import a key from a file, a keystore, standard input or an environment variable
    ///
    /// A validator key is written as 64 hex digits or as a keystore. A node key is written as
    /// PKCS#8 PEM.
    Import(ImportArgs),
    /// Show the public parts of a key file or keystore
    ///
    /// A file of 64 hex digits can be either type of key, so both readings are shown unless you
    /// pass --kind.
    #[command(after_help = "Examples:\n  \
        ande keys inspect keys/node.key\n  \
        ande keys inspect keys/validator.key --kind validator --json")]
    Inspect {
        /// Key file or keystore
        file: PathBuf,
        /// Expected type of the key
        #[arg(long, value_enum)]
        kind: Option<Kind>,
        #[command(flatten)]
        password: Password,
    },
}

impl KeysCommand {
    pub(crate) fn run(self, output: Output) -> Result<()> {
        match self {
            Self::New { keys, password } => keys.run(&password, output),
            Self::Import(args) => args.run(output),
            Self::Inspect { file, kind, password } => {
                output.show(&inspect(&file, kind, &password)?, Inspected::lines)
            }
        }
    }
}
