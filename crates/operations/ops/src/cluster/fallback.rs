//! Proposes and signs a fallback, which continues the chain without its L1 contract.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::{eips::BlockId, primitives::Address, providers::Provider as _};
use ande_client::{text::note, voting_key};
use ande_config::{ClusterConfig, Mode, NodeConfig};
use ande_contracts::AndeConsensus;
use ande_execution::GATE;
use ande_l1::{L1Config, L1Reader};
use ande_membership::{Agreement, agreement, last_named_height, propose_fallback, sign_fallback};
use ande_primitives::Height;
use ande_signing::keys::read_validator_key;
use ande_util::text_file::{read_text, replace_text};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use super::{
    members::{
        REQUEST_TIMEOUT, local_provider, newcomer, provider_of, rpc, voters, with_present_pace,
    },
    readiness::require_fit,
};
use crate::fitness::Role;

/// A fallback proposal and the weight that has signed it.
#[derive(Debug, Serialize)]
pub struct Proposal {
    /// The file that holds the proposal.
    pub file: PathBuf,
    /// The first block of the new members.
    pub first_height: u64,
    /// The mode after the fallback.
    pub mode: Mode,
    /// Endpoints in order of leader priority.
    pub members: Vec<String>,
    /// Weight of the validators that agree.
    pub signed: u64,
    /// Weight of all validators.
    pub total: u64,
    /// Whether a quorum agrees.
    pub is_enough: bool,
}

/// Writes a proposal to the new `file`: after `time`, the `nodes` produce the blocks in `mode`.
/// Without `force`, fails unless a majority of the new voters is fit.
pub async fn propose(
    config: &NodeConfig,
    owner_key: &Path,
    time: Duration,
    mode: Mode,
    nodes: Vec<Url>,
    force: bool,
    file: PathBuf,
) -> Result<Proposal> {
    ensure!(
        config.settles(),
        "this chain's validator set does not come from a contract: use `ande cluster add` and \
         `remove`"
    );
    ensure!(!file.exists(), "{} already exists", file.display());
    let rollup = local_provider(config)?;
    let gate = tokio::time::timeout(REQUEST_TIMEOUT, rollup.get_code_at(GATE).into_future()).await;
    if matches!(gate, Ok(Ok(code)) if !code.is_empty()) {
        note(
            "a fallback ends the bridge: no root is recorded afterwards, so holders leave with \
             their balances at the last recorded root. Stop deposits now, as \
             docs/chain-owners/add-l1-settlement.md#emergency-fallback describes",
        );
    }
    // A block that any of the nodes has is certified.
    let mut latest = height(&rpc(config)?).await?;
    let mut members = Vec::with_capacity(nodes.len());
    for url in nodes {
        latest = latest.max(height(&url).await?);
        members.push(newcomer(config, url).await?);
    }
    if !force {
        require_fit(config, voters(mode, &members), |_| Role::Voter).await?;
    }
    let block_time = with_present_pace(config.clone()).await?.chain.block_time;
    let blocks = time.as_millis().div_ceil(block_time.as_millis().max(1));
    let mut first = Height(latest + 1 + u64::try_from(blocks)?);
    let key = read_validator_key(owner_key)?;
    match owner(&config.l1).await {
        Ok(owner) => ensure!(
            owner == key.address(),
            "the owner of the contract is {owner}: pass that account's key, or, if it is a timelock, \
             have it transfer the ownership to a key first"
        ),
        // Without L1, the chain stalls after the last epoch whose validator set is known.
        Err(_) => {
            first = first.min(last_named_height(config).await?.next());
            note(&format!("L1 does not respond: the new members take over at block {first}"));
        }
    }
    let cluster = propose_fallback(config, first, mode, members, &key).await?;
    std::fs::write(&file, file_text(&cluster))
        .wrap_err_with(|| format!("cannot write {}", file.display()))?;
    tally(config, &cluster, file).await
}

/// Signs the proposal in `file` with the local validator's key. `given_owner` replaces the owner
/// read from L1, and `void_blocks` permits a fallback that reorgs out blocks.
pub async fn agree(
    config: &NodeConfig,
    file: PathBuf,
    given_owner: Option<Address>,
    void_blocks: bool,
    dry_run: bool,
) -> Result<Proposal> {
    let text = read_text(&file).wrap_err_with(|| format!("cannot read {}", file.display()))?;
    let mut cluster = ClusterConfig::parse(&text).wrap_err_with(|| {
        format!("{} is not a proposal from `ande cluster fallback`", file.display())
    })?;
    let named = cluster.fallback.as_ref().map(|fallback| fallback.owner);
    let owner = match given_owner {
        Some(owner) => owner,
        None => owner(&config.l1).await?,
    };
    ensure!(
        named == Some(owner),
        "the owner of the contract is {owner}, but a different key signed this proposal"
    );
    if let Ok(latest) = height(&rpc(config)?).await
        && latest >= cluster.first.0
    {
        let first = cluster.first;
        note(&format!(
            "the chain has passed the fallback height: this fallback reorgs out blocks \
             {first} to {latest}"
        ));
        ensure!(
            dry_run || void_blocks,
            "nothing was signed: ask for a proposal with a later height, or pass --void-blocks"
        );
    }
    if !dry_run {
        // Sign nothing that nodes reject, such as a file that drops finalized blocks.
        agreement(config, &cluster).await?;
        cluster = sign_fallback(config, cluster, &*voting_key::open(config)?).await?;
        replace_text::<std::io::Error>(&file, &file_text(&cluster), |_| Ok(()))
            .wrap_err_with(|| format!("cannot write {}", file.display()))?;
    }
    tally(config, &cluster, file).await
}

/// Returns a node's latest block number.
async fn height(url: &Url) -> Result<u64> {
    let provider = provider_of(url.clone())?;
    let latest = async {
        eyre::Ok(tokio::time::timeout(REQUEST_TIMEOUT, provider.get_block_number()).await??)
    };
    latest.await.wrap_err_with(|| format!("{url} does not respond"))
}

/// Reads the contract's current owner from a majority of the L1 endpoints.
pub async fn owner(l1: &L1Config) -> Result<Address> {
    let client = L1Reader::connect(l1.clone())?.client().by_majority();
    let owner = client.call(l1.consensus, &AndeConsensus::ownerCall {}, BlockId::latest()).await;
    owner.wrap_err(
        "cannot read the contract owner from L1: if you know the address, pass it with --owner",
    )
}

/// Starts with a newline, because the text is appended to a file that may not end with one.
fn file_text(cluster: &ClusterConfig) -> String {
    format!("\n{}", cluster.section())
}

/// Counts the weight that has signed a proposal.
async fn tally(config: &NodeConfig, cluster: &ClusterConfig, file: PathBuf) -> Result<Proposal> {
    let agreed = agreement(config, cluster).await?;
    let Agreement { signed, total, is_enough } = agreed
        .wrap_err("this node does not know the validator set that must agree: try another node")?;
    Ok(Proposal {
        file,
        first_height: cluster.first.0,
        mode: cluster.mode,
        members: cluster.members.iter().map(|it| it.endpoint.to_string()).collect(),
        signed,
        total,
        is_enough,
    })
}

#[cfg(test)]
mod tests {
    use ande_l1::{
        Finality,
        test_support::{Liar, Lie, Plan, TestL1},
    };

    use super::*;

    #[tokio::test]
    async fn the_first_endpoint_alone_neither_hides_nor_names_the_owner() {
        let l1 = TestL1::start(Plan { rotation: 10, windows: 3, min_validators: 1 }).await;
        let true_owner = AndeConsensus::new(l1.consensus, l1.bank()).owner().call().await.unwrap();
        let (first, second) =
            (Liar::start(l1.anvil.url()).await, Liar::start(l1.anvil.url()).await);
        let mut config = l1.config(Finality::Finalized);
        config.rpc_urls.splice(..0, [first.url(), second.url()]);
        for lie in [Lie::State, Lie::Throttled] {
            first.tell(lie);
            assert_eq!(owner(&config).await.unwrap(), true_owner, "{lie:?}");
        }
    }
}
