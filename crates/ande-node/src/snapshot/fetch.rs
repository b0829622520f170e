//! Copies the state of another node into a new data directory, and goes on after an interruption.

use std::path::Path;

use ande_primitives::Height;
use ande_store::{ChainIdentity, ChainReader};
use url::Url;

use crate::{
    config::NodeConfig,
    data_dir::identity,
    draft_dir::{check_vacant, draft_of, publish},
    execution::Genesis,
    file_error::FileError,
    snapshot::{
        Imported, SnapshotError,
        import::discard,
        remote::{Extent, Remote},
        state::{make, with_state},
    },
};

/// Suffix of a data directory that is not complete. An interrupted copy goes on there.
const DRAFT: &str = "fetching";
/// In that directory: which state it is of.
const OFFER: &str = "offer.json";

/// Makes the data directory of a configuration out of the newest state of another node, which nobody
/// need trust: a quorum of the validators must have signed its block, and every piece must have the hash
/// that the block names. Costs what the state costs, and not what the history does. `told` hears how many
/// pieces are there. After an interruption the next call goes on.
///
/// # Errors
/// The directory is not empty, the node does not answer, or what it has is not this chain.
pub async fn fetch_snapshot(
    config: &NodeConfig,
    source: &Url,
    told: impl FnMut(u64),
) -> Result<Imported, SnapshotError> {
    let genesis = with_state(config, Genesis::read(config)?)?;
    check_vacant(&config.data_dir)?;
    let draft = draft_of(&config.data_dir, DRAFT);
    let is_proved = has_blocks(&draft).await;
    let before = std::fs::read(draft.join(OFFER)).ok().filter(|_| is_proved);
    let before: Option<Extent> = before.and_then(|text| serde_json::from_slice(&text).ok());
    let chain = identity(config, genesis.0.hash());
    let mut remote = Remote::connect(source, &chain, before.map(|extent| extent.offer)).await?;
    let config = &config.clone().at(Height(remote.offer.height));
    let identity = identity(config, genesis.0.hash());
    let resumed = before.filter(|extent| extent.offer == remote.offer);
    let resumes = resumed.is_some();
    let extent = match resumed {
        Some(extent) => extent,
        None => remote.extent(config.settles()).await?,
    };
    let beginning = remote.beginning(extent).await?;
    if !resumes {
        begin_anew(&draft, identity).await?;
        std::fs::create_dir_all(&draft).map_err(FileError::when("make", &draft))?;
        let note = serde_json::to_vec(&extent).unwrap_or_default();
        std::fs::write(draft.join(OFFER), note).map_err(FileError::when("write", &draft))?;
    }
    let drafted = NodeConfig { data_dir: draft.clone(), ..config.clone() };
    let made = make(&drafted, &genesis, identity, beginning, &mut remote, resumes, told).await;
    if let Err(
        SnapshotError::Copied(_)
        | SnapshotError::TooFewBlocks
        | SnapshotError::Refused { .. }
        | SnapshotError::NoSet(_),
    ) = &made
    {
        begin_anew(&draft, identity).await?;
    }
    let imported = made?;
    publish(&draft, &config.data_dir)?;
    let offer = config.data_dir.join(OFFER);
    std::fs::remove_file(&offer).map_err(FileError::when("remove", &offer))?;
    Ok(imported)
}

/// Until it has, a draft has only what the source said of its blocks.
async fn has_blocks(draft: &Path) -> bool {
    let Ok(Some(chain)) = ChainReader::find(draft).await else { return false };
    let tip = chain.tip().await;
    chain.close().await;
    tip.is_ok_and(|tip| tip.is_some())
}

/// Removes what was copied. First what says that it can go on.
async fn begin_anew(draft: &Path, identity: ChainIdentity) -> Result<(), SnapshotError> {
    let offer = draft.join(OFFER);
    if offer.exists() {
        std::fs::remove_file(&offer).map_err(FileError::when("remove", &offer))?;
    }
    discard(draft, identity).await
}
