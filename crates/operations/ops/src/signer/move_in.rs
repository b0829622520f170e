//! Moves a validator key from its node into a remote signer.
//!
//! The order of the steps keeps the key from signing in two places, wherever the command is
//! interrupted. The configuration changes first, so the node never opens its key again. The records
//! are read under the file's lock, which shows that the old process has stopped. The key is deleted
//! before its records, so it never lies there without them.

use std::{path::PathBuf, time::Instant};

use alloy::primitives::{Address, B256};
use ande_client::{
    send::quoted,
    text::{note, printable},
    voting_key,
};
use ande_config::{NodeConfig, Overrides, ValidatorSource};
use ande_membership::present;
use ande_primitives::{NodeId, ValidatorKey};
use ande_signing::{
    keys::{read_configured_key, read_node_key},
    remote_signer::{
        Call, Endpoint, KeyBundle, Response, SecretKey, Session, SignerConfig, Status,
    },
    slashing_protection::GuardError,
};
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use serde::Serialize;

use super::{
    holdings::{Holdings, l1, move_ether, tip_recipient},
    records::{Records, delete},
    restart::{POLL_INTERVAL, RESTART_TIMEOUT, RunningNode},
    section::Edit,
};

/// The options of a move into a signer.
#[derive(Debug)]
pub struct MoveIn {
    /// The node's configuration file.
    pub file: PathBuf,
    /// How the node and the signer connect.
    pub endpoint: Endpoint,
    /// The signer's ID. A dry run without an ID does not check the signer.
    pub id: Option<B256>,
    /// Send the key's ether on L1 to the posting key.
    pub move_ether: bool,
    /// Move the key although funds depend on it.
    pub force: bool,
    /// Only run the checks.
    pub dry_run: bool,
    /// The command that restarts the node, unless the node replaces its own process.
    pub restart_with: Option<String>,
}

/// Result of a move into a signer.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Moved {
    /// A dry run has passed the checks.
    Ready {
        /// The key's address.
        validator: Address,
        /// The command that creates the signer.
        init: String,
    },
    /// The signer holds the key.
    Done {
        /// The key's address.
        validator: Address,
        /// The signer's ID.
        signer: NodeId,
        /// The node's former key file.
        deleted: PathBuf,
    },
}

impl MoveIn {
    /// Moves the key, and restarts a running node. An interrupted move can be repeated.
    pub async fn run(&self) -> Result<Moved> {
        let configured = ande_config::load(&self.file, &Overrides::default())?;
        let now = present(configured.clone()).await?;
        let key_file = match &now.keys.validator {
            Some(ValidatorSource::File(file)) => file,
            Some(ValidatorSource::Signer { former_file: Some(file), .. }) if file.file.exists() => {
                file
            }
            Some(ValidatorSource::Signer { .. }) => bail!("the key is in a signer already"),
            None => bail!("this node is a follower and has no key to move"),
        };
        let key = read_configured_key(key_file)?;
        let (validator, id) = (key.address(), NodeId(self.id.unwrap_or_default()));
        let signer = SignerConfig { validator, id, endpoint: self.endpoint.clone() };
        let edit = Edit::new(&self.file, Some(&signer))?;
        let sweep_to = self.check_funds(&now, validator).await?;

        let node = RunningNode::find(self.restart_with.as_deref(), &now, validator).await?;
        let status = match &node {
            Some(node) => node.status().await,
            None => None,
        };
        let has_key_open = status.is_some_and(|status| status.remote_signer.is_none());
        check_records(&configured, &now, &key, has_key_open)?;
        let session = voting_key::session(&now, signer.clone())?;
        if self.id.is_some() {
            check_signer(&session, &now).await?;
        }
        if self.dry_run {
            let payout = tip_recipient(&now, validator).await.ok().flatten();
            let init = init_command(&now, &signer.endpoint, payout)?;
            return Ok(Moved::Ready { validator, init });
        }

        let restarted = node.as_ref().filter(|_| has_key_open);
        if let Some(node) = restarted {
            node.wait_for_gap().await?;
        }
        edit.write()?;
        let unfinished = "the move is unfinished; run the command again, or undo it with `ande \
                          signer move-back`";
        if let Some(node) = restarted {
            node.restart().await.wrap_err(unfinished)?;
        }
        let records = released_records(&configured, &now, &key).await.wrap_err(unfinished)?;
        let bundle = KeyBundle { key: SecretKey::from_key(&key), records: records.export() };
        match session.call(&now.domain(), Call::Import(bundle)).await.wrap_err(unfinished)? {
            Response::Done => drop(session),
            other => return Err(other.into_error()).wrap_err(unfinished),
        }
        if let Some(poster) = sweep_to {
            move_ether(&now, &key, poster).await.wrap_err(unfinished)?;
        }
        delete(&key_file.file)?;
        records.delete()?;
        match &node {
            Some(node) => {
                node.wait_until_voting(true).await?;
                node.discard_key_copy().await?;
            }
            None => note("the node is not running: start it"),
        }
        Ok(Moved::Done { validator, signer: id, deleted: key_file.file.clone() })
    }

    /// Rejects a move that would strand money or stop the posting. Returns the posting key if it
    /// should get the validator key's ether.
    async fn check_funds(
        &self,
        config: &NodeConfig,
        validator: Address,
    ) -> Result<Option<Address>> {
        // The node would not start without a usable posting key, so `--force` does not skip this.
        let poster = config.keys.poster.as_ref().map(read_configured_key).transpose()?;
        let poster = poster.map(|key| key.address());
        ensure!(poster != Some(validator), "keys.poster is the validator key: give it its own key");
        if self.force && !self.move_ether {
            return Ok(None);
        }
        let mut holdings = Holdings::read(config, validator).await?;
        let sweep_to = poster.filter(|_| self.move_ether && holdings.ether.take().is_some());
        let mut objections = holdings.objections();
        if let Some(poster) = poster.filter(|_| config.settles() && sweep_to.is_none())
            && l1(config)?.balance(poster).await?.is_zero()
        {
            objections.push((format!("the posting key {poster} has no ether"), "send it some"));
        }
        let lines = objections.iter().map(|(what, remedy)| format!("\n  {what}: {remedy}"));
        ensure!(
            self.force || objections.is_empty(),
            "nothing was changed, because a signer signs no transfers:{}",
            lines.collect::<String>()
        );
        Ok(sweep_to)
    }
}

/// Requires `keys.guard` to be the file that the node signs with.
fn check_records(
    configured: &NodeConfig,
    now: &NodeConfig,
    key: &ValidatorKey,
    has_key_open: bool,
) -> Result<()> {
    let guard = now.keys.guard.display();
    let remedy = "if the node's environment sets ANDE_KEYS__GUARD, set it for this command too";
    ensure!(now.keys.guard.exists(), "there is no slashing protection file {guard}: {remedy}");
    match Records::open(configured, now, key) {
        Ok(_) if has_key_open => bail!("the running node does not use {guard}: {remedy}"),
        Err(GuardError::InUse { .. }) if has_key_open => Ok(()),
        opened => Ok(opened.map(drop)?),
    }
}

/// Has the signer rehearse the import, because the node cannot vote between its restart and the
/// end of the real one.
async fn check_signer(session: &Session, config: &NodeConfig) -> Result<()> {
    let Status { version, .. } = session.status(&config.domain()).await?;
    match session.call(&config.domain(), Call::CheckImport).await? {
        Response::Done => Ok(()),
        other => bail!(
            "nothing was changed, because the signer cannot take the key: {}{}",
            printable(&other.into_error().to_string()),
            if version == env!("CARGO_PKG_VERSION") { "" } else { "; upgrade it to this version" }
        ),
    }
}

/// Waits until the old process has closed the files.
async fn released_records(
    configured: &NodeConfig,
    now: &NodeConfig,
    key: &ValidatorKey,
) -> Result<Records> {
    let began = Instant::now();
    loop {
        match Records::open(configured, now, key) {
            Err(GuardError::InUse { .. }) if began.elapsed() < RESTART_TIMEOUT => {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            opened => return Ok(opened?),
        }
    }
}

fn init_command(
    config: &NodeConfig,
    endpoint: &Endpoint,
    payout: Option<Address>,
) -> Result<String> {
    let node = read_node_key(config.keys.node.as_ref().wrap_err("keys.node is not set")?)?.id();
    let endpoint = match endpoint {
        Endpoint::Listen(address) if address.ip().is_unspecified() => {
            let host = config.p2p.advertise.rsplit_once(':').map_or("", |(host, _)| host);
            format!("--dial {}", quoted(&format!("{host}:{}", address.port())))
        }
        Endpoint::Listen(address) => format!("--dial {}", quoted(&address.to_string())),
        Endpoint::Dial(address) => {
            format!("--listen 0.0.0.0:{}", address.rsplit_once(':').map_or("", |(_, port)| port))
        }
    };
    let l1 = config
        .contracts()
        .map(|l1| format!(" --l1-chain-id {} --consensus {}", l1.chain_id, l1.consensus));
    let (chain, l1) = (config.chain.l2_chain_id, l1.unwrap_or_default());
    let payout = payout.map(|account| format!(" --payout {account}")).unwrap_or_default();
    Ok(format!("ande-signer init --node-id {node} {endpoint} --l2-chain-id {chain}{l1}{payout}"))
}
