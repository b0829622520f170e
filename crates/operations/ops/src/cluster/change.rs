//! Checks, signs and sends a membership change, and waits for it to take effect.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    primitives::{Address, B256},
    providers::Provider as _,
};
use ande_client::{
    send::{Call, rollup_manager, send_by},
    voting_key,
};
use ande_config::{ClusterConfig, ClusterMember, Mode, NodeConfig};
use ande_l1::TxKey;
use ande_membership::{CLUSTER_ADDRESS, ClusterChange};
use ande_primitives::Height;
use ande_signing::keys::read_validator_key;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde::Serialize;
use url::Url;

use super::{
    members::{local_provider, member_client, newcomer, position, rpc, voters, with_present_pace},
    readiness::require_fit,
};
use crate::{config::load_with_members, fitness::Role};

/// Interval at which the configuration is re-read.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout for the node to store a change that is in a block.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for a new member to restart and connect to the others.
const JOIN_DELAY: Duration = Duration::from_secs(5);

/// The options of a membership change.
#[derive(Debug)]
pub struct Change {
    /// Configuration file of the local member, whose key signs the change.
    pub file: PathBuf,
    /// The mode after the change, unless it stays.
    pub mode: Option<Mode>,
    /// Key file of the paying account, unless the member pays.
    pub pay_with: Option<PathBuf>,
    /// Only compute the resulting members.
    pub dry_run: bool,
    /// Skip the checks that keep the chain from stalling.
    pub force: bool,
    /// Timeout for the change to be included in a block.
    pub timeout: Duration,
}

/// Result of a membership change.
#[derive(Debug, Serialize)]
pub struct Changed {
    /// None when nothing was changed.
    transaction: Option<B256>,
    /// The first block of the new members; `None` when nothing was changed.
    pub first_height: Option<u64>,
    /// The mode after the change.
    pub mode: Mode,
    /// Members in order of leader priority.
    pub members: Vec<String>,
}

impl Change {
    /// Adds the nodes at these endpoints, with the lowest leader priority.
    pub async fn add(&self, nodes: Vec<Url>) -> Result<Changed> {
        let (config, last) = self.read().await?;
        let mut members = last.members;
        for url in nodes {
            members.push(newcomer(&config, url).await?);
        }
        // New members must restart before their votes are needed.
        self.make(members, None, JOIN_DELAY).await
    }

    /// Removes the members with these endpoints or signer addresses.
    pub async fn remove(&self, gone: &[String]) -> Result<Changed> {
        let mut members = self.read().await?.1.members;
        for member in gone {
            members.remove(position(&members, member)?);
        }
        ensure!(
            !members.is_empty(),
            "cannot remove all members: the chain would produce no blocks"
        );
        self.make(members, None, Duration::ZERO).await
    }

    /// Gives the member with this endpoint or signer address the highest leader priority.
    pub async fn promote(&self, member: &str) -> Result<Changed> {
        let mut members = self.read().await?.1.members;
        let position = position(&members, member)?;
        members[..=position].rotate_right(1);
        let leader = members[0].signer;
        self.make(members, Some(leader), Duration::ZERO).await
    }

    /// Returns the configuration and its latest `[[cluster]]`.
    async fn read(&self) -> Result<(NodeConfig, ClusterConfig)> {
        let config = load_with_members(&self.file).await?;
        let last = config.clusters.last().cloned().wrap_err(
            "the validator set of this chain comes from the L1 contract: see `ande validator \
             register`",
        )?;
        Ok((config, last))
    }

    /// Switches the chain to `members` after the number of blocks that `delay` takes under load,
    /// and waits until the local node has stored the change. `leader` is the promoted member.
    async fn make(
        &self,
        members: Vec<ClusterMember>,
        leader: Option<Address>,
        delay: Duration,
    ) -> Result<Changed> {
        let (config, last) = self.read().await?;
        let mode = self.mode.unwrap_or(last.mode);
        if !self.force {
            ensure!(
                config.later_contract.is_none(),
                "the contracts in [l1] will seat the members that registered there, regardless of \
                 earlier changes; --force changes the members until then"
            );
            let old = voters(last.mode, &last.members);
            let role = |signer| match signer {
                _ if leader == Some(signer) => Role::Leader,
                _ if old.iter().any(|it| it.signer == signer) => Role::Voter,
                _ => Role::Newcomer,
            };
            require_fit(&config, voters(mode, &members), role).await?;
        }
        let provider = local_provider(&config)?;
        let latest = provider.get_block_number().await;
        let latest = latest.wrap_err("the local node does not respond")?;
        let block_time = with_present_pace(config.clone()).await?.chain.block_time;
        let blocks = delay.as_millis().div_ceil(block_time.as_millis().max(1));
        let next = ClusterConfig {
            // The previous change may not have taken effect yet.
            first: Height(latest + 1 + u64::try_from(blocks)?).max(last.first.next()),
            era: last.era.next(),
            mode,
            rotation_interval: last.rotation_interval.filter(|_| mode.has_rotation()),
            members,
            fallback: None,
        };
        let change = ClusterChange::new(&config.clusters, &next)?;
        let mut result = Changed {
            transaction: None,
            first_height: None,
            mode,
            members: next.members.iter().map(|it| it.endpoint.to_string()).collect(),
        };
        if self.dry_run {
            return Ok(result);
        }
        result.transaction = Some(self.send(&config, &change).await?);
        let since = Instant::now();
        let changed = loop {
            let clusters = self.read().await?.0.clusters;
            if let Some(changed) = clusters.get(config.clusters.len()) {
                break changed.clone();
            }
            ensure!(
                since.elapsed() < STORE_TIMEOUT,
                "the change is in a block but not in {}: check the node's log for a write error, \
                 or for the reason it ignored the change",
                config.file.display()
            );
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        ensure!(
            changed.members == next.members,
            "another membership change was included first; try again"
        );
        result.first_height = Some(changed.first.0);
        Ok(result)
    }

    /// Sends the signed change to the local node and waits for its inclusion.
    async fn send(&self, config: &NodeConfig, change: &ClusterChange) -> Result<B256> {
        ensure!(config.keys.validator.is_some(), "only a member can change the cluster");
        let payer = match &self.pay_with {
            Some(file) => read_validator_key(file)?,
            None => voting_key::local(config, "name a paying key with --pay-with")?,
        };
        let (genesis, key) = (ande_config::genesis_hash(config)?, voting_key::open(config)?);
        let input = change.signed(genesis, &config.domain(), &*key).await?;
        let chain = member_client(&rpc(config)?, config.domain().l2_chain_id())?;
        ensure!(
            !chain.balance(payer.address()).await?.is_zero(),
            "{} has no ether on this chain to pay for the transaction: send it some, or name another \
             key with --pay-with",
            payer.address()
        );
        let (call, payer) = (Call::raw(CLUSTER_ADDRESS, input), TxKey::Local(payer));
        let manager = rollup_manager(chain, payer);
        let receipt = tokio::time::timeout(self.timeout, send_by(&manager, &call)).await;
        let receipt =
            receipt.wrap_err("timed out waiting for a block that includes the change")??;
        Ok(receipt.transaction_hash)
    }
}
