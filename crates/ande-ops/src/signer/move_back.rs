//! `ande signer move-back`.
//!
//! The signer stops signing before it hands out the key, so the command first checks that the node
//! can store it. The records are written before the key, and the configuration changes last, so an
//! interrupted command can be repeated.

use ande_client::text::note;
use ande_config::{Overrides, ValidatorSource};
use ande_keys::{read_configured_key, write_configured_key};
use ande_signing::{Call, Response};
use clap::Args;
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use serde_json::json;

use super::{
    records::{check_import, give_to_owner_of_directory, import},
    restart::RestartArgs,
    section::Edit,
};
use crate::{config_file::ConfigFile, output::Output, voting_key};

const UNCHANGED: &str = "nothing was changed, because this node cannot store the key";

#[derive(Debug, Args)]
pub(crate) struct MoveBackArgs {
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    restart: RestartArgs,
}

impl MoveBackArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let configured = ande_config::load(&self.file.path, &Overrides::default())?;
        let now = self.file.node().await?;
        let Some(ValidatorSource::Signer { config: signer, former_file }) = &now.keys.validator
        else {
            bail!("the configuration has no [signer]");
        };
        let target = former_file.as_ref();
        let target = target.wrap_err("set keys.validator to the file that should get the key")?;
        let (validator, domain, file) = (signer.validator, now.domain(), target.file.display());
        let has_key = target.file.exists();
        if has_key {
            let found = read_configured_key(target)?.address();
            ensure!(found == validator, "{file} holds another key, that of {found}");
        } else {
            target.check_writable().wrap_err(UNCHANGED)?;
        }
        let edit = Edit::new(&self.file.path, None)?;
        let node = self.restart.find(&now, validator).await?;
        let session = voting_key::session(&now, signer.clone())?;

        let unfinished = "the move is unfinished; run the command again";
        if session.status(&domain).await?.validator.is_some() {
            check_import(&configured, &now, validator).wrap_err(UNCHANGED)?;
            if let Some(node) = &node {
                node.wait_for_gap().await?;
            }
            let bundle = match session.call(&domain, Call::Export).await? {
                Response::Key(bundle) => bundle,
                other => return Err(other.into_error().into()),
            };
            let key = bundle.key.key()?;
            ensure!(key.address() == validator, "the signer has sent another key");
            import(&configured, &now, &key, &bundle.records).await.wrap_err(unfinished)?;
            if !has_key {
                write_configured_key(target, &key).wrap_err(unfinished)?;
                give_to_owner_of_directory(&target.file)?;
            }
        } else {
            ensure!(has_key, "neither the signer nor {file} has the key");
        }
        match session.call(&domain, Call::Forget).await.wrap_err(unfinished)? {
            Response::Done => edit.write().wrap_err(unfinished)?,
            other => return Err(other.into_error()).wrap_err(unfinished),
        }
        match &node {
            Some(node) => {
                node.restart().await.wrap_err("the key has moved; restart the node")?;
                node.wait_until_voting(false).await?;
            }
            None => note("the node is not running: start it"),
        }
        let moved = json!({ "validator": validator, "file": target.file });
        output
            .show(&moved, |_| format!("{file} holds the key of {validator}; the signer has none\n"))
    }
}
