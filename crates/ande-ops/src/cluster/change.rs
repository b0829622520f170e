//! Checks, signs and sends a membership change, and waits for it to take effect.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    network::{EthereumWallet, TransactionBuilder as _},
    primitives::{Address, B256},
    providers::{Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
};
use ande_config::{ClusterConfig, ClusterMember, Mode, NodeConfig};
use ande_devnet::wait_for_receipt;
use ande_keys::read_validator_key;
use ande_membership::{CLUSTER_ADDRESS, ClusterChange};
use ande_primitives::Height;
use clap::Args;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use humantime::parse_duration;
use serde::Serialize;

use super::{
    members::{local_provider, voters},
    readiness::require_fit,
};
use crate::{config_file::ConfigFile, deployment::signer, nodes::Role, voting_key};

/// Interval at which the configuration is re-read.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout for the node to store a change that is in a block.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// Options common to all membership changes.
#[derive(Debug, Args)]
pub(crate) struct Change {
    /// Configuration file of the local member, whose key signs the change
    #[command(flatten)]
    config: ConfigFile,
    /// Consensus mode after the change [default: unchanged]
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Key file of a funded account on this chain that pays for the transaction [default: the
    /// member's key]
    #[arg(long, value_name = "FILE")]
    pay_with: Option<PathBuf>,
    /// Print the resulting members without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Apply the change even though the chain may stall: a new or promoted member, or a
    /// majority of the voters, is down, behind or not ready; or L1 contracts expect the old members
    #[arg(long)]
    force: bool,
    /// Timeout for the change to be included in a block
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

/// Result of a membership change.
#[derive(Debug, Serialize)]
pub(super) struct Changed {
    /// None when nothing was changed.
    transaction: Option<B256>,
    first_height: Option<u64>,
    mode: Mode,
    /// Members in order of leader priority.
    members: Vec<String>,
}

impl Change {
    /// Returns the configuration and its latest `[[cluster]]`.
    pub(super) async fn read(&self) -> Result<(NodeConfig, ClusterConfig)> {
        let config = self.config.node_with_members().await?;
        let last = config.clusters.last().cloned().wrap_err(
            "the validator set of this chain comes from the L1 contract: see `ande validator \
             register`",
        )?;
        Ok((config, last))
    }

    /// Switches the chain to `members` after the number of blocks that `delay` takes under load,
    /// and waits until the local node has stored the change. `leader` is the promoted member.
    pub(super) async fn make(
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
        let blocks = delay.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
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
        let mut answer = Changed {
            transaction: None,
            first_height: None,
            mode,
            members: next.members.iter().map(|it| it.endpoint.to_string()).collect(),
        };
        if self.dry_run {
            return Ok(answer);
        }
        answer.transaction = Some(self.send(&config, &change).await?);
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
        answer.first_height = Some(changed.first.0);
        Ok(answer)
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
        let wallet = EthereumWallet::from(signer(&payer));
        let provider =
            ProviderBuilder::new().wallet(wallet).connect_provider(local_provider(config)?);
        ensure!(
            !provider.get_balance(payer.address()).await?.is_zero(),
            "{} has no ether on this chain to pay for the transaction: send it some, or name another \
             key with --pay-with",
            payer.address()
        );
        let request = TransactionRequest::default().with_to(CLUSTER_ADDRESS).with_input(input);
        let hash = *provider.send_transaction(request).await?.tx_hash();
        let receipt = tokio::time::timeout(self.timeout, wait_for_receipt(&provider, hash)).await;
        let receipt =
            receipt.wrap_err("timed out waiting for a block that includes the change")??;
        Ok(receipt.transaction_hash)
    }
}

impl Changed {
    pub(super) fn lines(&self) -> String {
        let mode = self.mode.name();
        let mut text = match self.first_height {
            Some(first) => format!("mode {mode} from height {first}, with members\n"),
            None => format!("would be mode {mode}, with members\n"),
        };
        for member in &self.members {
            text.push_str(&format!("  {member}\n"));
        }
        text
    }
}
