//! Imports a snapshot file of either kind into a new data directory.

use std::{
    fs::File,
    io::{BufRead, BufReader},
    path::Path,
    sync::Arc,
    time::Duration,
};

use ande_bridge::ExitRetention;
use ande_config::{Genesis, NodeConfig};
use ande_execution::Executor;
use ande_membership::{Members, chain_identity};
use ande_primitives::{Domain, Height, Lineage};
use ande_sequencer::{Replay, SenderCache, SequencerError};
use ande_store::{ChainIdentity, Store};
use ande_util::file_error::FileError;

use crate::{
    data_dir::remove_dir,
    draft_dir::{check_vacant, draft_of, publish},
    error::{Refusal, SnapshotError, SyncError},
    execution,
    links::Links,
    snapshot::{
        format::SnapshotReader,
        parts::PartReader,
        state_file::{self, StateReader},
    },
    state_sync::install::{Imported, discard, install, syncable_genesis},
    validator_sets::{learn_sets, members},
};

/// Suffix of the incomplete data directory.
const DRAFT: &str = "importing";
/// Interval at which an import releases old states for pruning.
const RELEASE_INTERVAL: Duration = Duration::from_secs(1);

/// Creates the data directory of a configuration from a snapshot file.
///
/// The file need not be trusted. In a chain snapshot every block must extend the previous one,
/// execute to the result in its header, and be certified by a quorum of its epoch's validators. A
/// state snapshot is verified like a [state sync](crate::fetch_snapshot). For a chain snapshot,
/// `on_progress` receives the height of each block and that of the last block.
///
/// # Errors
/// The directory is not empty, or the snapshot does not belong to this chain. The error names the
/// block and the reason. Nothing is left behind.
pub async fn import_snapshot(
    config: &NodeConfig,
    file: &Path,
    on_progress: impl FnMut(Height, Height),
) -> Result<Imported, SnapshotError> {
    let genesis = Genesis::read(config)?;
    let identity = chain_identity(config, genesis.payload().hash());
    let input = BufReader::new(File::open(file).map_err(FileError::when("read", file))?);
    let wrong = |source| SnapshotError::Header { path: file.into(), source };
    let parts = PartReader::open(input).map_err(wrong)?;
    check_vacant(&config.data_dir)?;
    let draft = draft_of(&config.data_dir, DRAFT);
    discard(&draft, identity).await?;
    let drafted = NodeConfig { data_dir: draft.clone(), ..config.clone() };
    let made = match parts.magic() {
        state_file::MAGIC => import_state(&drafted, genesis, identity, parts, file).await,
        _ => {
            let snapshot = SnapshotReader::read(parts).map_err(wrong)?;
            import_chain(&drafted, genesis, identity, snapshot, on_progress).await
        }
    };
    let made = made.and_then(|imported| {
        publish(&draft, &config.data_dir)?;
        Ok(imported)
    });
    if made.is_err()
        && let Err(error) = remove_dir(&draft)
    {
        tracing::warn!(%error, dir = %draft.display(), "cannot remove the partly imported data directory");
    }
    made.map_err(|error| error.with_cause(config))
}

/// Fills the data directory from a chain snapshot.
async fn import_chain(
    config: &NodeConfig,
    genesis: Genesis,
    identity: ChainIdentity,
    snapshot: SnapshotReader<impl BufRead>,
    on_progress: impl FnMut(Height, Height),
) -> Result<Imported, SnapshotError> {
    let found = snapshot.header().identity;
    if found != identity {
        let (found, expected) = (Box::new(found), Box::new(identity));
        return Err(SnapshotError::WrongChain { found, expected });
    }
    if snapshot.header().last == Height(0) {
        return Err(SnapshotError::Empty);
    }
    let store = Store::open(&config.data_dir, identity).await?;
    let made = async {
        let settlement = learn_sets(config, &store, None).await?;
        let members = members(config, &store).await?;
        let senders = Arc::new(SenderCache::new());
        let execution = execution::open(genesis, None, config, &store, senders).await?;
        let settled = settlement.map_or(Height(u64::MAX), |it| it.settled);
        let imported = tokio::select! {
            biased;
            Err(error) = release_states(execution.retention(config, &store), settled) => {
                Err(error.into())
            }
            imported = fill(&store, &*execution.executor, members, snapshot, on_progress) => imported,
        };
        execution.close().await;
        imported
    };
    let made = made.await;
    store.close().await;
    made
}

/// Lets the states before block `settled` be pruned while an import runs.
async fn release_states(
    retention: Option<ExitRetention>,
    settled: Height,
) -> Result<(), SyncError> {
    let Some(mut retention) = retention else { return Ok(()) };
    loop {
        retention.advance(settled).await?;
        tokio::time::sleep(RELEASE_INTERVAL).await;
    }
}

/// Fills the data directory from a state snapshot.
async fn import_state(
    config: &NodeConfig,
    genesis: Genesis,
    identity: ChainIdentity,
    parts: PartReader<impl BufRead>,
    file: &Path,
) -> Result<Imported, SnapshotError> {
    let wrong = |source| SnapshotError::Header { path: file.into(), source };
    let mut reader = StateReader::read(parts).map_err(wrong)?;
    let config = &config.clone().at(reader.header.last);
    let identity = chain_identity(config, identity.genesis_hash);
    if reader.header.identity != identity {
        let (found, expected) = (Box::new(reader.header.identity), Box::new(identity));
        return Err(SnapshotError::WrongChain { found, expected });
    }
    let genesis = syncable_genesis(config, genesis)?;
    let target = reader.target(&config.data_dir)?;
    let imported = install(config, &genesis, identity, target, &mut reader, false, |_| {}).await?;
    reader.end()?;
    Ok(imported)
}

/// Verifies, executes and stores each block in turn.
async fn fill<E: Executor + ?Sized>(
    store: &Store,
    executor: &E,
    members: Option<Members>,
    mut snapshot: SnapshotReader<impl BufRead>,
    mut on_progress: impl FnMut(Height, Height),
) -> Result<Imported, SnapshotError> {
    let header = *snapshot.header();
    let chain = header.identity;
    let domain = Domain::new(chain.l1_chain_id, chain.consensus, chain.l2_chain_id);
    executor.recover(None).await?;
    let mut replay = Replay::from_genesis(executor);
    let mut links = Links::from_genesis(chain.genesis_hash);
    let (mut lineage, mut transactions, mut void_blocks) = (Lineage::default(), 0, 0);
    loop {
        let height = snapshot.height();
        let next = snapshot.next();
        let Some(commit) = next.map_err(|source| SnapshotError::Damaged { height, source })? else {
            break;
        };
        if commit.block.header.era < store.era_of(height) {
            void_blocks = header.last.next().0 - height.0;
            break;
        }
        let refused = |source| SnapshotError::Refused { height, source };
        let set = store.set_at(height).await?.ok_or(SnapshotError::NoSet(height))?;
        links.extend(&commit.block).map_err(refused)?;
        let proved = lineage.add(commit, &domain, &set).map_err(Refusal::from).map_err(refused)?;
        for commit in proved {
            let height = commit.block.height();
            replay.append(store, &commit).await.map_err(|error| match error {
                SequencerError::Inconsistent(source) => {
                    SnapshotError::Refused { height, source: Refusal::Execution(source) }
                }
                error => SyncError::from(error).into(),
            })?;
            if let Some(members) = &members {
                members.read(&commit.block).await?;
            }
            transactions += commit.block.transactions.len() as u64;
            on_progress(height, header.last);
        }
    }
    lineage
        .finish()
        .map_err(|error| SnapshotError::Refused { height: header.last, source: error.into() })?;
    let (expected, got) = (header.last_hash, links.hash());
    if expected != got && void_blocks == 0 {
        let source = Refusal::Last { expected, got };
        return Err(SnapshotError::Refused { height: header.last, source });
    }
    let head = executor.head().await;
    Ok(Imported {
        height: header.last.0 - void_blocks,
        transactions,
        block_hash: got,
        execution_hash: head.hash,
        state_root: head.state_root,
        void_blocks,
    })
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;
    use ande_execution::NoneExecutor;
    use ande_membership::test_support::{certified, chain, genesis, identity, keys, set};
    use ande_primitives::{Certificate, CertificateError, Commit, CommitError};
    use ande_sequencer::StoreIndex;

    use super::*;
    use crate::snapshot::format::written;

    /// Imports a snapshot into a new store, with or without the validator set.
    async fn taken(bytes: &[u8], with_set: bool) -> (Result<Imported, SnapshotError>, Height) {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        if with_set {
            store.put_set(&set()).await.unwrap();
        }
        let executor = NoneExecutor::new(genesis(), Arc::new(StoreIndex(store.clone())));
        let snapshot = SnapshotReader::open(bytes).unwrap();
        let mut heights = Vec::new();
        let result = fill(&store, &executor, None, snapshot, |at, of| heights.push((at, of))).await;
        let latest = store.latest();
        assert_eq!(heights.last().map_or(Height(0), |(at, _)| *at), latest);
        store.close().await;
        (result, latest)
    }

    /// Returns the reason why the last of these blocks is rejected.
    async fn refusal(commits: &[Commit]) -> Refusal {
        let (result, latest) = taken(&written(commits), true).await;
        let last = Height(commits.len() as u64);
        assert_eq!(latest.next(), last, "what came before is taken");
        match result.unwrap_err() {
            SnapshotError::Refused { height, source } if height == last => source,
            error => panic!("{error:?}"),
        }
    }

    #[tokio::test]
    async fn a_snapshot_gives_the_chain_that_it_was_made_of() {
        let commits = chain(6);
        let (result, latest) = taken(&written(&commits), true).await;
        let (imported, last) = (result.unwrap(), &commits[5].block);
        assert_eq!((latest, imported.height, imported.transactions), (Height(6), 6, 12));
        assert_eq!(imported.block_hash, last.hash());
        assert_eq!(imported.execution_hash, last.header.execution_hash);
    }

    #[tokio::test]
    async fn blocks_without_votes_are_taken_with_the_next_that_has_some() {
        let mut commits = chain(6);
        for commit in &mut commits[..3] {
            commit.certificate = Certificate::without_votes(&commit.block.header);
        }
        let (result, latest) = taken(&written(&commits), true).await;
        assert_eq!((latest, result.unwrap().height), (Height(6), 6));
        let last = Certificate::without_votes(&commits[5].block.header);
        commits[5].certificate = last;
        assert_eq!(taken(&written(&commits), true).await.1, Height(5), "proved by nobody");
    }

    #[tokio::test]
    async fn forged_blocks_are_refused_with_their_height() {
        let honest = chain(4);
        let with_last = |commit: Commit| [&honest[..3], &[commit]].concat();

        // Signed by two of four.
        let few = certified(honest[3].block.clone(), &keys()[..2]);
        let source = refusal(&with_last(few)).await;
        let no_quorum =
            CommitError::Certificate(CertificateError::NoQuorum { signed: 2, total: 4 });
        assert!(matches!(&source, Refusal::Commit(error) if *error == no_quorum), "{source}");

        // A changed header with the old signatures.
        let mut more = honest[3].clone();
        more.block.header.timestamp_ms += 1;
        let source = refusal(&with_last(more)).await;
        assert!(matches!(source, Refusal::Commit(CommitError::WrongBlock { .. })), "{source}");

        // Signatures of the block before.
        let mut swapped = honest[3].clone();
        swapped.certificate = honest[2].certificate.clone();
        let source = refusal(&with_last(swapped)).await;
        assert!(matches!(source, Refusal::Commit(CommitError::WrongBlock { .. })), "{source}");

        // Signed by all, but with another parent.
        let mut apart = honest[3].block.clone();
        apart.header.parent_hash = B256::repeat_byte(9);
        let source = refusal(&with_last(certified(apart, &keys()))).await;
        assert!(matches!(source, Refusal::Parent { .. }), "{source}");

        // A block left out.
        let source = refusal(&[&honest[..2], &honest[3..]].concat()).await;
        assert!(matches!(source, Refusal::Height { .. }), "{source}");

        // Signed by all, but execution gives another result.
        let mut wrong = honest[3].block.clone();
        wrong.transactions = wrong.transactions[..1].to_vec().into();
        let source = refusal(&with_last(certified(wrong, &keys()))).await;
        assert!(matches!(source, Refusal::Execution(_)), "{source}");
    }

    #[tokio::test]
    async fn nothing_is_believed_without_the_set_of_its_epoch() {
        let (result, latest) = taken(&written(&chain(2)), false).await;
        std::assert_matches!(result, Err(SnapshotError::NoSet(Height(1))));
        assert_eq!(latest, Height(0));
    }

    #[tokio::test]
    async fn a_damaged_part_is_named_by_its_height() {
        let bytes = written(&chain(3));
        let plain = zstd::decode_all(bytes.as_slice()).unwrap();
        let cut = zstd::encode_all(&plain[..plain.len() - 40], 3).unwrap();
        let (result, latest) = taken(&cut, true).await;
        assert!(matches!(result, Err(SnapshotError::Damaged { height: Height(3), .. })));
        assert_eq!(latest, Height(2));
    }
}
