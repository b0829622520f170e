//! Checks that run before a validator's owner sends a transaction: what the node or the doctor
//! would reject afterwards, and the contract does not.

use std::time::Duration;

use alloy::primitives::{Address, B256};
use ande_client::{
    provider::local_url,
    send::refused,
    text::{note, plain},
    validator::Owner,
    validators::{RegisteredValidator, list},
    voting_key,
};
use ande_config::NodeConfig;
use ande_deploy::nodes::start_check::check_node_starts;
use ande_haproxy::{Backend, Trust};
use ande_net::http_client::is_loopback;
use eyre::{Result, WrapErr as _, bail, ensure};
use url::Url;

use crate::{
    fitness::{Fitness, Role},
    nodes::{ask_one, direct_client},
};

/// Timeout for the status of the validator's node.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);
const NOT_SENT: &str = "nothing was sent (--force skips this check)";

/// The checks of one transaction.
#[derive(Debug)]
pub struct Checks {
    /// Skip all checks.
    pub force: bool,
    /// The configuration of the validator's node, without which the node is not checked.
    pub config: Option<NodeConfig>,
}

impl Checks {
    /// Before a validator registers with a node ID and an endpoint.
    pub async fn registering(&self, owner: &Owner, node: (B256, &str)) -> Result<()> {
        self.publishing(owner, node).await?;
        self.staking(owner).await?;
        self.earning(owner).await
    }

    /// Before stake is locked: the configured node must be able to start with these contracts.
    pub async fn staking(&self, owner: &Owner) -> Result<()> {
        let Some(config) = self.config.as_ref().filter(|_| !self.force) else { return Ok(()) };
        let mut config = config.clone().since_contract();
        config.l1.rpc_urls = vec![owner.deployment.url.clone()];
        config.l1.consensus = *owner.deployment.consensus.address();
        check_node_starts(&config).await.wrap_err(NOT_SENT)
    }

    /// Before an account takes over a validator: its tips must not fall to the voting key.
    pub async fn earning(&self, owner: &Owner) -> Result<()> {
        if self.force || self.config.as_ref().is_none_or(|it| it.fee_recipient.is_some()) {
            return Ok(());
        }
        let account = owner.sender.address().unwrap_or(owner.address);
        ensure!(
            owner.deployment.client.tip_recipient(account).await?.is_some(),
            "{NOT_SENT}: {account} is a contract that may not exist on the rollup, so it cannot \
             receive the tips; set consensus.fee_recipient to an account that you control there"
        );
        Ok(())
    }

    /// Before a node ID and endpoint are published, which the contract allows once per hour.
    pub async fn publishing(&self, owner: &Owner, (node_id, endpoint): (B256, &str)) -> Result<()> {
        if self.force {
            return Ok(());
        }
        let checked = async {
            Backend::from_endpoint("own", endpoint, None, Trust::Operator).wrap_err_with(|| {
                format!("cannot use the endpoint {endpoint}; register http(s)://host:port")
            })?;
            let own = owner.validator().await?;
            let all = list(&owner.deployment).await?;
            if let Some(other) = staying(&all, own).find(|it| it.node.0 == node_id) {
                bail!(
                    "validator {} is registered with this node ID: generate a node key with `ande \
                     keys new`",
                    other.id
                );
            }
            match &self.config {
                Some(config) => is_configured_node(config, node_id, endpoint).await,
                None => Ok(()),
            }
        };
        checked.await.wrap_err(NOT_SENT)
    }

    /// Before an exit: the contract cannot freeze an empty validator set, so the chain would stall.
    pub async fn exiting(&self, owner: &Owner) -> Result<()> {
        let consensus = &owner.deployment.consensus;
        let Some(own) = owner.validator().await?.filter(|_| !self.force) else { return Ok(()) };
        let all = list(&owner.deployment).await?;
        let stays = staying(&all, None).any(|it| it.id == own);
        if !stays || !consensus.launched().call().await.map_err(refused)? {
            return Ok(());
        }
        let others = staying(&all, Some(own)).count();
        ensure!(
            others > 0,
            "{NOT_SENT}: validator {own} is the last validator, and the chain would stall without \
             it; register another validator first"
        );
        let least = consensus.config().call().await.map_err(refused)?.minValidators;
        if others < usize::from(least) {
            note(&format!("this exit leaves {others} validators; minValidators is {least}"));
        }
        Ok(())
    }

    /// Before a validator gets its duties back: its node must be able to do them.
    pub async fn returning(&self) -> Result<()> {
        let Some(config) = self.config.as_ref().filter(|_| !self.force) else { return Ok(()) };
        let signer = voting_key::address(config);
        let answer = ask_one(&direct_client(STATUS_TIMEOUT)?, &local_url(config.ops_listen)).await;
        let own = answer.clone().unwrap_or_default();
        // The owner may be unable to read the node's key.
        let signer = signer.ok().or(own.node.signer).unwrap_or(Address::ZERO);
        match Fitness::new(&own, 0).obstacle(&answer, signer, Role::Newcomer) {
            Some(why) => bail!("{NOT_SENT}: the configured node {why}; run `ande doctor`"),
            None => Ok(()),
        }
    }
}

/// The validators that future validator sets can contain, except `own`.
fn staying(
    all: &[RegisteredValidator],
    own: Option<u32>,
) -> impl Iterator<Item = &RegisteredValidator> {
    all.iter().filter(move |it| it.stays() && Some(it.id) != own)
}

/// Requires the node ID and the endpoint to be those of the configured node, which need not run yet.
async fn is_configured_node(config: &NodeConfig, node_id: B256, endpoint: &str) -> Result<()> {
    // The owner may be unable to read the node's keys.
    let key =
        config.keys.node.as_ref().and_then(|file| ande_signing::keys::read_node_key(file).ok());
    if let Some(own) = key.map(|key| key.id()) {
        ensure!(own.0 == node_id, "--node-id differs from keys.node, whose ID is {own}");
    }
    let url: Url = endpoint.parse()?;
    let advertised = config.p2p.advertise.rsplit_once(':').map_or("", |(host, _)| host);
    ensure!(
        !is_loopback(advertised) || is_loopback(url.host_str().unwrap_or_default()),
        "p2p.advertise = \"{}\" is a loopback address, which other machines cannot reach: set it \
         to the address at which they reach p2p.listen",
        config.p2p.advertise
    );
    let Ok(status) = ask_one(&direct_client(STATUS_TIMEOUT)?, endpoint).await else {
        return Ok(());
    };
    // During a rotation of the node key, the node still runs with the old key.
    let has_signer =
        || voting_key::address(config).is_ok_and(|key| Some(key) == status.node.signer);
    ensure!(
        status.node.node_id.is_some_and(|id| id.0 == node_id) || has_signer(),
        "a different node, \"{}\", responds at {endpoint}",
        plain(&status.node.name)
    );
    Ok(())
}
