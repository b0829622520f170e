//! From a file into a fresh data directory.

use std::{
    fs::File,
    io::{BufRead, BufReader},
    path::Path,
    sync::Arc,
};

use alloy_primitives::B256;
use ande_execution::Executor;
use ande_l1::L1Reader;
use ande_primitives::{Domain, Header, Height, Lineage};
use ande_sequencer::{Replay, SenderCache, SequencerError};
use ande_store::{ChainIdentity, Store, StoreError};
use serde::Serialize;

use crate::{
    cluster::{self, Members},
    config::NodeConfig,
    data_dir::{identity, remove_dir},
    draft_dir::{check_vacant, draft_of, publish},
    error::NodeError,
    execution::{self, Genesis},
    file_error::FileError,
    settled_sets::store_sets,
    snapshot::{
        Refusal, SnapshotError, format::SnapshotReader, links::Links, parts::PartReader,
        state::import_state, state_file,
    },
};

/// Suffix of a data directory that is not complete.
const DRAFT: &str = "importing";

/// What was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// Height of the last block.
    pub height: u64,
    /// Transactions in all blocks.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Hash of the last block's Ethereum header.
    pub execution_hash: B256,
    /// State root after it.
    pub state_root: B256,
    /// Further blocks of the file, which a new era has made void.
    pub void_blocks: u64,
}

/// Makes the data directory of a configuration out of a snapshot, which nobody need trust: every
/// block must extend the one before it and execute to what it says, and a quorum of its epoch's
/// validators, as the settlement chain names them, must have signed it. `told` hears of every block
/// and of the last one.
///
/// # Errors
/// The directory is not empty, or the snapshot is not this chain; says at which block and why. Then
/// nothing is left behind.
pub async fn import_snapshot(
    config: &NodeConfig,
    file: &Path,
    told: impl FnMut(Height, Height),
) -> Result<Imported, SnapshotError> {
    let genesis = Genesis::read(config)?;
    let identity = identity(config, genesis.payload().hash());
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
            import_chain(&drafted, genesis, identity, snapshot, told).await
        }
    };
    let made = made.and_then(|imported| {
        publish(&draft, &config.data_dir)?;
        Ok(imported)
    });
    if made.is_err()
        && let Err(error) = remove_dir(&draft)
    {
        tracing::warn!(%error, dir = %draft.display(), "what was taken of the snapshot cannot be removed");
    }
    made
}

/// Removes what an interrupted import left, unless one is under way.
pub(super) async fn discard(draft: &Path, identity: ChainIdentity) -> Result<(), SnapshotError> {
    if !draft.exists() {
        return Ok(());
    }
    match Store::open(draft, identity).await {
        Ok(store) => store.close().await,
        Err(error @ StoreError::InUse { .. }) => return Err(error.into()),
        // As far as it was written when it was interrupted.
        Err(_) => {}
    }
    Ok(remove_dir(draft).map_err(FileError::when("remove", draft))?)
}

/// Makes the data directory that `config` names out of all blocks.
async fn import_chain(
    config: &NodeConfig,
    genesis: Genesis,
    identity: ChainIdentity,
    snapshot: SnapshotReader<impl BufRead>,
    told: impl FnMut(Height, Height),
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
        execution.keep_from(settlement.map_or(Height(u64::MAX), |it| it.settled));
        let imported = fill(&store, &*execution.executor, members, snapshot, told).await;
        execution.close().await;
        imported
    };
    let made = made.await;
    store.close().await;
    made
}

/// The settlement chain of a snapshot.
pub(super) struct Settlement {
    pub(super) reader: L1Reader,
    /// Last block of the last final batch.
    settled: Height,
}

/// Stores the validator sets with which blocks are proved: from this one on, or all.
pub(super) async fn learn_sets(
    config: &NodeConfig,
    store: &Store,
    first: Option<&Header>,
) -> Result<Option<Settlement>, SnapshotError> {
    if !config.settles() {
        cluster::store_sets(&config.clusters, store).await?;
        return Ok(None);
    }
    let mut reader = L1Reader::connect(config.l1.clone()).map_err(NodeError::from)?;
    if let Some(first) = first {
        reader = reader.beginning_with(first.height, first.era);
    }
    let genesis_hash = store.identity().genesis_hash;
    let deployed = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await;
    deployed.map_err(NodeError::from)?;
    let view = store_sets(reader.clone(), store).await?;
    // A halted chain has no frozen sets.
    match view.final_tip.filter(|tip| tip.index > 0 || view.last_frozen_epoch.is_some()) {
        Some(tip) => Ok(Some(Settlement { reader, settled: tip.end_height })),
        None => Err(SnapshotError::NotLaunched),
    }
}

/// What takes note of changes of the cluster in the blocks, where no contract names the validators.
pub(super) async fn members(
    config: &NodeConfig,
    store: &Store,
) -> Result<Option<Members>, NodeError> {
    match config.settles() {
        true => Ok(None),
        false => Members::known(config, store.clone()).await.map(Some),
    }
}

/// Proves and executes block after block, and stores it.
async fn fill<E: Executor + ?Sized>(
    store: &Store,
    executor: &E,
    members: Option<Members>,
    mut snapshot: SnapshotReader<impl BufRead>,
    mut told: impl FnMut(Height, Height),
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
                error => NodeError::from(error).into(),
            })?;
            if let Some(members) = &members {
                members.read(&commit.block).await?;
            }
            transactions += commit.block.transactions.len() as u64;
            told(height, header.last);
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
    use ande_execution::NoneExecutor;
    use ande_primitives::{Certificate, CertificateError, Commit, CommitError};
    use ande_sequencer::StoreIndex;

    use super::*;
    use crate::snapshot::sample::{certified, chain, genesis, identity, keys, set, written};

    /// Takes a snapshot into a store that has these sets.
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

    /// What is said against the last of these blocks.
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

        // A transaction more, under the old signatures.
        let mut more = honest[3].clone();
        more.block.header.timestamp_ms += 1;
        let source = refusal(&with_last(more)).await;
        assert!(matches!(source, Refusal::Commit(CommitError::WrongBlock { .. })), "{source}");

        // Signatures of the block before.
        let mut swapped = honest[3].clone();
        swapped.certificate = honest[2].certificate.clone();
        let source = refusal(&with_last(swapped)).await;
        assert!(matches!(source, Refusal::Commit(CommitError::WrongBlock { .. })), "{source}");

        // On another block, though all signed it.
        let mut apart = honest[3].block.clone();
        apart.header.parent_hash = B256::repeat_byte(9);
        let source = refusal(&with_last(certified(apart, &keys()))).await;
        assert!(matches!(source, Refusal::Parent { .. }), "{source}");

        // A block left out.
        let source = refusal(&[&honest[..2], &honest[3..]].concat()).await;
        assert!(matches!(source, Refusal::Height { .. }), "{source}");

        // All signed it, and yet it does not execute to what it says.
        let mut wrong = honest[3].block.clone();
        wrong.transactions = wrong.transactions[..1].to_vec().into();
        let source = refusal(&with_last(certified(wrong, &keys()))).await;
        assert!(matches!(source, Refusal::Execution(_)), "{source}");
    }

    #[tokio::test]
    async fn nothing_is_believed_without_the_set_of_its_epoch() {
        let (result, latest) = taken(&written(&chain(2)), false).await;
        assert!(matches!(result, Err(SnapshotError::NoSet(Height(1)))), "{result:?}");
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
