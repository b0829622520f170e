//! Adds and removes the `[signer]` section, and keeps the rest of the file as it is.

use std::path::Path;

use ande_config::{NodeConfig, Overrides};
use ande_signing::remote_signer::{Endpoint, SignerConfig};
use ande_util::{
    secrets::toml_error,
    text_file::{read_text, replace_text},
};
use eyre::{Result, WrapErr as _, eyre};
use toml_edit::{DocumentMut, Item, Table, value};

/// A changed configuration that has passed validation.
pub(super) struct Edit<'a> {
    file: &'a Path,
    text: String,
}

impl<'a> Edit<'a> {
    /// Prepares a file that has this signer, or none.
    pub(super) fn new(file: &'a Path, signer: Option<&SignerConfig>) -> Result<Self> {
        let document = read_text(file)?.parse::<DocumentMut>();
        let mut document = document.map_err(|error| eyre!(toml_error(&error)))?;
        match signer {
            Some(signer) => drop(document.insert("signer", Item::Table(section(signer)))),
            None => drop(document.remove("signer")),
        }
        let this = Self { file, text: document.to_string() };
        this.validate()?;
        Ok(this)
    }

    /// Loads a copy beside the file, where relative paths have the same meaning. That also shows
    /// that the directory is writable.
    fn validate(&self) -> Result<NodeConfig> {
        let failed = || format!("cannot write beside {}", self.file.display());
        let draft =
            tempfile::NamedTempFile::new_in(self.file.with_file_name(".")).wrap_err_with(failed)?;
        std::fs::write(&draft, &self.text).wrap_err_with(failed)?;
        Ok(ande_config::load(draft.path(), &Overrides::default())?)
    }

    pub(super) fn write(self) -> Result<()> {
        replace_text::<std::io::Error>(self.file, &self.text, |_| Ok(()))
            .wrap_err_with(|| format!("cannot write {}", self.file.display()))
    }
}

fn section(signer: &SignerConfig) -> Table {
    let endpoint = match &signer.endpoint {
        Endpoint::Dial(address) => ("address", address.clone()),
        Endpoint::Listen(address) => ("listen", address.to_string()),
    };
    let keys =
        [("validator", signer.validator.to_string()), ("id", signer.id.to_string()), endpoint];
    keys.into_iter().map(|(key, text)| (key, value(text))).collect()
}
