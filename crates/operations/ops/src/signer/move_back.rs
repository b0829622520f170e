//! Moves a validator key from a remote signer back to its node.
//!
//! The signer stops signing before it hands out the key, so the command first checks that the node
//! can store it. The records are written before the key, and the configuration changes last, so an
//! interrupted command can be repeated.

use std::path::{Path, PathBuf};

use alloy::primitives::Address;
use ande_client::{text::note, voting_key};
use ande_config::{Overrides, ValidatorSource};
use ande_membership::present;
use ande_signing::{
    keys::{read_configured_key, write_configured_key},
    remote_signer::{Call, Response},
};
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};

use super::{
    records::{check_import, give_to_owner_of_directory, import},
    restart::RunningNode,
    section::Edit,
};

const UNCHANGED: &str = "nothing was changed, because this node cannot store the key";

/// Moves the key to the node with the configuration file `config`, and restarts that node. Returns
/// the validator's address and its key file.
pub async fn move_back(config: &Path, restart_with: Option<&str>) -> Result<(Address, PathBuf)> {
    let configured = ande_config::load(config, &Overrides::default())?;
    let now = present(configured.clone()).await?;
    let Some(ValidatorSource::Signer { config: signer, former_file }) = &now.keys.validator else {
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
    let edit = Edit::new(config, None)?;
    let node = RunningNode::find(restart_with, &now, validator).await?;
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
    Ok((validator, target.file.clone()))
}
