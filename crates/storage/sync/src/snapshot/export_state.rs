//! Exports the state of a running node to a state snapshot.

use std::path::Path;

use ande_config::{NodeConfig, genesis_hash};
use ande_membership::chain_identity;
use ande_primitives::Height;
use ande_util::file_error::FileError;
use url::Url;

use crate::{
    error::SnapshotError,
    snapshot::{Exported, new_file::NewFile, state_file::StateWriter},
    state_sync::{chunks::copy_chunks, install::header_of, remote::Remote},
};

/// Writes the latest state of the node at `source` to a new file. `on_progress` receives the number
/// of chunks written.
///
/// # Errors
/// The node does not respond, or the file cannot be written. No file is left behind.
pub async fn export_state(
    config: &NodeConfig,
    source: &Url,
    file: &Path,
    on_progress: impl FnMut(u64),
) -> Result<Exported, SnapshotError> {
    let new = NewFile::begin(file)?;
    let genesis_hash = genesis_hash(config)?;
    let mut remote = Remote::connect(source, &chain_identity(config, genesis_hash), None).await?;
    let config = &config.clone().at(Height(remote.offer.height));
    let identity = chain_identity(config, genesis_hash);
    let target = remote.target(remote.extent(config.settles()).await?, new.part()).await?;
    let last = target.blocks.last()?;
    let failed = || FileError::when("write", new.part());
    let mut writer = StateWriter::begin(new.create()?, identity, &target)?;
    let root = header_of(last)?.state_root;
    copy_chunks(root, target.accounts, &mut remote, &mut writer, on_progress).await?;
    let out = writer.finish().map_err(failed())?;
    Ok(Exported {
        height: last.block.height().0,
        transactions: target.blocks.transactions(),
        block_hash: last.certificate.block_hash,
        execution_hash: last.block.header.execution_hash,
        bytes: new.finish(out)?,
    })
}
