//! `ande keys import`: converts an existing key into a key file or keystore.

use std::{
    io::Read as _,
    path::{Path, PathBuf},
};

use ande_primitives::{NodeKey, ValidatorKey};
use clap::Args;
use eyre::{Context as _, Result, bail, ensure};
use zeroize::Zeroizing;

use super::key_file::{Kind, Written};
use crate::{output::Output, password::Password};

/// Maximum number of bytes read from standard input. A PEM key has 120.
const MAX_INPUT: u64 = 4096;
/// Standard input, as a file.
const STDIN: &str = "-";

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande keys import --keystore wallet.json --password-file password --out keys/validator.key\n  \
    ande keys import --file keys/validator.key --to-keystore --out wallet.json\n  \
    ande keys import --kind node --file node.pem --out keys/node.key\n  \
    openssl genpkey -algorithm ed25519 | ande keys import --kind node --file - --out keys/node.key")]
pub(crate) struct ImportArgs {
    /// Type of the key
    #[arg(long, value_enum, default_value = "validator")]
    kind: Kind,
    #[command(flatten)]
    source: Source,
    /// Output file, created with mode 0600; an existing file is never replaced
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Write an encrypted keystore, which wallets and nodes can read, instead of 64 hex digits
    #[arg(long)]
    to_keystore: bool,
    #[command(flatten)]
    password: Password,
}

/// Source of the key. The key itself is never an argument, because all local users can see
/// arguments.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Source {
    /// File with 64 hex digits or, for a node key, PKCS#8 PEM; `-` reads standard input
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Wallet keystore (Web3 Secret Storage, version 3)
    #[arg(long, value_name = "FILE")]
    keystore: Option<PathBuf>,
    /// Environment variable that contains 64 hex digits
    #[arg(long, value_name = "NAME")]
    env: Option<String>,
}

impl ImportArgs {
    pub(crate) fn run(self, output: Output) -> Result<()> {
        output.show(&self.import()?, Written::lines)
    }

    fn import(&self) -> Result<Written> {
        let (file, out) = (self.out.clone(), &self.out);
        match self.kind {
            Kind::Validator => {
                let key = self.validator()?;
                let form = if self.to_keystore { "keystore" } else { "hex" };
                match self.to_keystore {
                    true => self.password.seal(out, &key)?,
                    false => ande_signing::keys::write_validator_key(out, &key)?,
                }
                Ok(Written { file, form, validator: Some(key.address()), node: None })
            }
            Kind::Node => {
                let key = self.node()?;
                ande_signing::keys::write_node_key(out, &key)?;
                Ok(Written { file, form: "pkcs8", validator: None, node: Some(key.id()) })
            }
        }
    }

    fn validator(&self) -> Result<ValidatorKey> {
        if let Some(keystore) = &self.source.keystore {
            ensure!(!self.to_keystore, "{} is already a keystore", keystore.display());
            return self.password.open(keystore);
        }
        let (text, origin) = self.source.text()?;
        Ok(ande_signing::keys::parse_validator_key(&text, &origin)?)
    }

    fn node(&self) -> Result<NodeKey> {
        if self.source.keystore.is_some() || self.to_keystore {
            bail!("keystores are for secp256k1 keys; a node key is 64 hexadecimal digits or PEM");
        }
        let (text, origin) = self.source.text()?;
        Ok(ande_signing::keys::parse_node_key(&text, &origin)?)
    }
}

impl Source {
    /// Returns the key as text, and the name of its source for error messages.
    fn text(&self) -> Result<(Zeroizing<String>, PathBuf)> {
        if let Some(name) = &self.env {
            // The name may be the key itself, and the error of `var` quotes the value.
            let origin = format!("variable {}", ande_util::secrets::without_keys(name));
            let text = std::env::var(name).ok();
            let text = text.ok_or_else(|| eyre::eyre!("{origin} is not set, or is not UTF-8"))?;
            return Ok((Zeroizing::new(text), origin.into()));
        }
        match self.file.as_deref() {
            Some(file) if file != Path::new(STDIN) => {
                Ok((ande_signing::keys::read_secret(file)?, file.into()))
            }
            _ => {
                let mut bytes = Zeroizing::new(Vec::new());
                let mut input = std::io::stdin().lock().take(MAX_INPUT);
                input.read_to_end(&mut bytes).wrap_err("standard input")?;
                let text = ande_util::text_file::decode(&bytes).wrap_err("standard input")?;
                Ok((text, "standard input".into()))
            }
        }
    }
}
