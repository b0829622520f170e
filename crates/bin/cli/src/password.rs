//! Reads keystore passwords from a file, the environment or the terminal. A password is never an
//! argument, because all local users can see arguments.

use std::{
    io::IsTerminal as _,
    path::{Path, PathBuf},
};

use ande_primitives::ValidatorKey;
use clap::Args;
use console::Term;
use eyre::{Result, bail, ensure};
use zeroize::Zeroizing;

/// Variable with a password.
const VARIABLE: &str = "ANDE_KEYSTORE_PASSWORD";

/// Source of a keystore password.
#[derive(Debug, Default, Args)]
pub(crate) struct Password {
    /// File with the keystore password, readable only by you [default: the variable
    /// ANDE_KEYSTORE_PASSWORD, or else a prompt]
    #[arg(long, value_name = "FILE", env = "ANDE_PASSWORD_FILE", hide_env_values = true)]
    password_file: Option<PathBuf>,
}

impl Password {
    /// Reads the key in a keystore.
    ///
    /// # Errors
    /// No password, another one, or no keystore.
    pub(crate) fn open(&self, keystore: &Path) -> Result<ValidatorKey> {
        let password = match self.given()? {
            Some(password) => password,
            None => ask(&format!("Password for {}: ", keystore.display()))?,
        };
        Ok(ande_signing::keys::read_keystore(keystore, &password)?)
    }

    /// Writes a key into a new keystore.
    ///
    /// # Errors
    /// No password, a trivial one, or the file exists.
    pub(crate) fn seal(&self, keystore: &Path, key: &ValidatorKey) -> Result<()> {
        // Fail before prompting.
        ensure!(!keystore.exists(), "{} exists; a key is never replaced", keystore.display());
        let password = match self.given()? {
            Some(password) => password,
            None => {
                let password = ask(&format!("New password for {}: ", keystore.display()))?;
                ensure!(ask("Repeat the password: ")? == password, "the passwords do not match");
                password
            }
        };
        Ok(ande_signing::keys::write_keystore(keystore, key, &password)?)
    }

    /// Returns the password from the file or the environment, if either is set.
    fn given(&self) -> Result<Option<Zeroizing<String>>> {
        if let Some(file) = &self.password_file {
            return Ok(Some(ande_signing::keys::read_password(file)?));
        }
        match std::env::var(VARIABLE) {
            Ok(password) => Ok(Some(Zeroizing::new(password))),
            Err(std::env::VarError::NotPresent) => Ok(None),
            // The error would quote the password.
            Err(std::env::VarError::NotUnicode(_)) => bail!("{VARIABLE} is not valid UTF-8"),
        }
    }
}

/// Prompts on the terminal without echo.
fn ask(question: &str) -> Result<Zeroizing<String>> {
    let terminal = Term::stderr();
    if !terminal.is_term() || !std::io::stdin().is_terminal() {
        bail!("no password: pass --password-file, or set {VARIABLE}");
    }
    terminal.write_str(question)?;
    Ok(Zeroizing::new(terminal.read_secure_line()?))
}
