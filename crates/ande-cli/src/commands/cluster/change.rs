//! A change of the members: checked, signed, sent, and waited for.

use std::{
    collections::BTreeSet,
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    network::{EthereumWallet, TransactionBuilder as _},
    primitives::B256,
    providers::{Provider as _, ProviderBuilder},
    rpc::types::TransactionRequest,
};
use ande_devnet::{parse_duration, wait_for_receipt};
use ande_node::{
    CLUSTER_ADDRESS, ClusterChange,
    config::{ClusterConfig, ClusterMember, Mode, NodeConfig},
    read_configured_key, read_validator_key,
};
use ande_primitives::Height;
use clap::Args;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde::Serialize;

use super::members::{ANSWER, local_provider, voters};
use crate::{
    config_file::ConfigFile,
    deployment::signer,
    nodes::{Asked, ask_all, direct_client},
};

/// Pause between two looks at the configuration.
const POLL: Duration = Duration::from_millis(50);
/// Until a node has written what is in a block.
const WRITTEN: Duration = Duration::from_secs(5);

/// How the cluster changes, whatever changes.
#[derive(Debug, Args)]
pub(crate) struct Change {
    /// Configuration of the member on this machine, whose key signs the change
    #[command(flatten)]
    config: ConfigFile,
    /// Who decides from then on; as before when left out
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Key file of an account with ether on this chain, which pays for the transaction; the member's when left
    /// out
    #[arg(long, value_name = "FILE")]
    pay_with: Option<PathBuf>,
    /// Say who the members would be, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Change although the chain may stand: too few of the new voters answer, or contracts wait for the old ones
    #[arg(long)]
    force: bool,
    /// Longest wait for the block that has the change
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

/// The answer.
#[derive(Debug, Serialize)]
pub(super) struct Changed {
    /// None when nothing was changed.
    transaction: Option<B256>,
    first_height: Option<u64>,
    mode: Mode,
    /// The most wanted leader first.
    members: Vec<String>,
}

impl Change {
    /// The configuration, and its last cluster.
    pub(super) async fn read(&self) -> Result<(NodeConfig, ClusterConfig)> {
        let config = self.config.node_with_members().await?;
        let last = config.clusters.last().cloned().wrap_err(
            "the contract names the validators of this chain: see `ande validator register`",
        )?;
        Ok((config, last))
    }

    /// Has the chain take these members after a time under load, and waits until all know it.
    pub(super) async fn make(
        &self,
        members: Vec<ClusterMember>,
        delay: Duration,
    ) -> Result<Changed> {
        let (config, last) = self.read().await?;
        let mode = self.mode.unwrap_or(last.mode);
        let http = direct_client(ANSWER)?;
        let endpoints = last.members.iter().chain(&members).map(|it| it.endpoint.to_string());
        let asked = ask_all(&http, endpoints.collect::<BTreeSet<_>>()).await;
        all_read_changes(&asked)?;
        if !self.force {
            ensure!(
                config.later_contract.is_none(),
                "the contracts of [l1] will seat the members that registered there, whatever changes before; --force \
                 changes it until then"
            );
            can_go_on(voters(mode, &members), &asked)?;
        }
        let provider = local_provider(&config)?;
        let latest = provider.get_block_number().await;
        let latest = latest.wrap_err("the node on this machine does not answer")?;
        let blocks = delay.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        let next = ClusterConfig {
            // The change before may not count yet.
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
                since.elapsed() < WRITTEN,
                "the change is in a block, and not in {}: the log of the node says whether it cannot \
                 write there, or why the change does not count",
                config.file.display()
            );
            tokio::time::sleep(POLL).await;
        };
        ensure!(changed.members == next.members, "another change came first; try again");
        answer.first_height = Some(changed.first.0);
        Ok(answer)
    }

    /// Sends the signed change to the node on this machine, and waits for its block.
    async fn send(&self, config: &NodeConfig, change: &ClusterChange) -> Result<B256> {
        let key = config.keys.validator.as_ref();
        let key = read_configured_key(key.wrap_err("only a member can change the cluster")?)?;
        let input = change.signed(ande_node::genesis_hash(config)?, &key)?;
        let payer = match &self.pay_with {
            Some(file) => read_validator_key(file)?,
            None => key,
        };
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
        let receipt = receipt.wrap_err("the change is in no block yet")??;
        Ok(receipt.transaction_hash)
    }
}

/// The first release takes a change for an ordinary transaction. A majority of such nodes would go on with a chain of
/// its own.
fn all_read_changes(asked: &[Asked]) -> Result<()> {
    for Asked { url, document, .. } in asked {
        ensure!(
            document.as_ref().is_none_or(|status| status.get("forks").is_some()),
            "{url} runs the first release, which would not follow the change: upgrade all members first"
        );
    }
    Ok(())
}

/// Taking a change back needs a block.
fn can_go_on(voters: &[ClusterMember], asked: &[Asked]) -> Result<()> {
    let is_up = |url: &&str| asked.iter().any(|it| it.url == *url && it.answer.is_ok());
    let (up, down): (Vec<_>, Vec<_>) =
        voters.iter().map(|it| it.endpoint.as_str()).partition(is_up);
    ensure!(
        up.len() > down.len(),
        "the chain would stand without {}, from where no answer comes; --force changes it anyway",
        down.join(", ")
    );
    Ok(())
}

impl Changed {
    pub(super) fn lines(&self) -> String {
        let mode = self.mode.name();
        let mut text = match self.first_height {
            Some(first) => format!("mode {mode} from height {first} on, with\n"),
            None => format!("would be mode {mode}, with\n"),
        };
        for member in &self.members {
            text.push_str(&format!("  {member}\n"));
        }
        text
    }
}
