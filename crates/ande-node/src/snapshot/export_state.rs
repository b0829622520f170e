//! Writes the state of a running node into a file.

use std::path::Path;

use ande_primitives::Height;
use url::Url;

use crate::{
    config::NodeConfig,
    data_dir::identity,
    execution::Genesis,
    file_error::FileError,
    snapshot::{
        Exported, SnapshotError,
        copy::copy,
        new_file::NewFile,
        remote::Remote,
        state::{header_of, last_block},
        state_file::StateWriter,
    },
};

/// Writes the newest state of a running node into a new file.
///
/// # Errors
/// The node does not answer, or the file cannot be written. Then there is no file.
pub async fn export_state(
    config: &NodeConfig,
    source: &Url,
    file: &Path,
    told: impl FnMut(u64),
) -> Result<Exported, SnapshotError> {
    let new = NewFile::begin(file)?;
    let genesis_hash = Genesis::read(config)?.payload().hash();
    let mut remote = Remote::connect(source, &identity(config, genesis_hash), None).await?;
    let config = &config.clone().at(Height(remote.offer.height));
    let identity = identity(config, genesis_hash);
    let beginning = remote.beginning(remote.extent(config.settles()).await?).await?;
    let last = last_block(&beginning)?;
    let failed = || FileError::when("write", new.part());
    let writer = StateWriter::begin(new.create()?, identity, &beginning);
    let mut writer = writer.map_err(failed())?;
    let root = header_of(last)?.state_root;
    copy(root, beginning.accounts, &mut remote, &mut writer, told).await?;
    let out = writer.finish().map_err(failed())?;
    Ok(Exported {
        height: last.block.height().0,
        transactions: beginning.transactions(),
        block_hash: last.certificate.block_hash,
        bytes: new.finish(out)?,
    })
}
