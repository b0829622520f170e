//! Syncs the state of another node into a new data directory, and resumes after an interruption.

use std::path::Path;

use ande_config::{Genesis, NodeConfig};
use ande_membership::chain_identity;
use ande_primitives::Height;
use ande_store::{ChainIdentity, ChainReader};
use ande_util::file_error::FileError;
use url::Url;

use crate::{
    draft_dir::{check_vacant, draft_of, publish},
    error::SnapshotError,
    state_sync::{
        install::{Imported, discard, install, syncable_genesis},
        remote::{Extent, Remote},
    },
};

/// Suffix of the incomplete data directory, in which an interrupted sync resumes.
const DRAFT: &str = "fetching";
/// The file in the draft that records which state is being synced.
const OFFER: &str = "offer.json";

/// Creates the data directory of a configuration from the latest state of another node.
///
/// The source need not be trusted: a quorum of validators must have signed the state's block, and
/// every chunk must match that block's state root. The time depends on the size of the state, not
/// on the length of the chain. After an interruption the next call resumes. `on_progress` receives
/// the number of chunks stored.
///
/// # Errors
/// The directory is not empty, the source does not respond, or its data does not belong to this
/// chain.
pub async fn fetch_snapshot(
    config: &NodeConfig,
    source: &Url,
    on_progress: impl FnMut(u64),
) -> Result<Imported, SnapshotError> {
    let genesis = syncable_genesis(config, Genesis::read(config)?)?;
    check_vacant(&config.data_dir)?;
    let draft = draft_of(&config.data_dir, DRAFT);
    let is_proved = has_blocks(&draft).await;
    let before = std::fs::read(draft.join(OFFER)).ok().filter(|_| is_proved);
    let before: Option<Extent> = before.and_then(|text| serde_json::from_slice(&text).ok());
    let chain = chain_identity(config, genesis.0.hash());
    let mut remote = Remote::connect(source, &chain, before.map(|extent| extent.offer)).await?;
    let config = &config.clone().at(Height(remote.offer.height));
    let identity = chain_identity(config, genesis.0.hash());
    let resumed = before.filter(|extent| extent.offer == remote.offer);
    let resumes = resumed.is_some();
    let extent = match resumed {
        Some(extent) => extent,
        None => remote.extent(config.settles()).await?,
    };
    let target = remote.target(extent, &draft).await?;
    if !resumes {
        discard_draft(&draft, identity).await?;
        std::fs::create_dir_all(&draft).map_err(FileError::when("make", &draft))?;
        let note = serde_json::to_vec(&extent).unwrap_or_default();
        std::fs::write(draft.join(OFFER), note).map_err(FileError::when("write", &draft))?;
    }
    let drafted = NodeConfig { data_dir: draft.clone(), ..config.clone() };
    let made =
        install(&drafted, &genesis, identity, target, &mut remote, resumes, on_progress).await;
    if let Err(
        SnapshotError::Copied(_)
        | SnapshotError::TooFewBlocks
        | SnapshotError::Refused { .. }
        | SnapshotError::NoSet(_),
    ) = &made
    {
        discard_draft(&draft, identity).await?;
    }
    let imported = made.map_err(|error| error.with_cause(config))?;
    publish(&draft, &config.data_dir)?;
    let offer = config.data_dir.join(OFFER);
    std::fs::remove_file(&offer).map_err(FileError::when("remove", &offer))?;
    Ok(imported)
}

/// Whether the draft has verified blocks. Until then it has only the source's claims, and must not
/// be resumed.
async fn has_blocks(draft: &Path) -> bool {
    let Ok(Some(chain)) = ChainReader::find(draft).await else { return false };
    let tip = chain.tip().await;
    chain.close().await;
    tip.is_ok_and(|tip| tip.is_some())
}

/// Removes the draft. The offer file goes first, so that a partly removed draft is never resumed.
async fn discard_draft(draft: &Path, identity: ChainIdentity) -> Result<(), SnapshotError> {
    let offer = draft.join(OFFER);
    if offer.exists() {
        std::fs::remove_file(&offer).map_err(FileError::when("remove", &offer))?;
    }
    discard(draft, identity).await
}
