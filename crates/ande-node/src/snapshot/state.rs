//! A data directory that begins with the state after a certified block, instead of with the genesis.

use std::{io::BufRead, path::Path, sync::Arc};

use alloy::{consensus::Header, eips::BlockId, primitives::B256};
use ande_batch::check_transactions;
use ande_batcher::{begin_after, read_final_batch};
use ande_execution::{
    EvmGenesis, ImportError, Payload, finish_import,
    state::{BLOCK_HASHES, StateImport, StateOptions},
};
use ande_l1::{L1Reader, read_beginning};
use ande_primitives::{Certificate, Commit, CommitError, Domain, Height};
use ande_store::{BatchRow, ChainIdentity, ForcedStart, Store};

use crate::{
    config::NodeConfig,
    data_dir::{self, STATE_DIR},
    deposits::Deposits,
    error::NodeError,
    execution::Genesis,
    restore::history_source,
    snapshot::{
        Imported, Refusal, SnapshotError,
        copy::{Beginning, FinalBatch, Pieces, Tables, copy},
        import::{learn_sets, members},
        links::Links,
        parts::PartReader,
        state_file::StateReader,
    },
};

/// Makes the data directory that `config` names out of a file.
pub(super) async fn import_state(
    config: &NodeConfig,
    genesis: Genesis,
    identity: ChainIdentity,
    parts: PartReader<impl BufRead>,
    file: &Path,
) -> Result<Imported, SnapshotError> {
    let wrong = |source| SnapshotError::Header { path: file.into(), source };
    let mut reader = StateReader::read(parts).map_err(wrong)?;
    let config = &config.clone().at(reader.header.last);
    let identity = data_dir::identity(config, identity.genesis_hash);
    if reader.header.identity != identity {
        let (found, expected) = (Box::new(reader.header.identity), Box::new(identity));
        return Err(SnapshotError::WrongChain { found, expected });
    }
    let genesis = with_state(config, genesis)?;
    let beginning = reader.beginning()?;
    let imported = make(config, &genesis, identity, beginning, &mut reader, false, |_| {}).await?;
    reader.end()?;
    Ok(imported)
}

/// The genesis of a node that can begin with a state.
pub(super) fn with_state(
    config: &NodeConfig,
    genesis: Genesis,
) -> Result<(EvmGenesis, StateOptions), SnapshotError> {
    match genesis {
        Genesis::Evm(..) if config.execution_client.is_some() => Err(SnapshotError::Client),
        Genesis::Evm(genesis, options) => Ok((*genesis, options)),
        Genesis::None(_) => Err(SnapshotError::NoState),
    }
}

pub(super) fn last_block(beginning: &Beginning) -> Result<&Commit, SnapshotError> {
    beginning.blocks.last().ok_or(SnapshotError::Empty)
}

pub(super) fn header_of(commit: &Commit) -> Result<Header, SnapshotError> {
    let header = Payload::of_block(&commit.block).decode_header();
    header.map_err(|error| refused(commit, Refusal::Execution(error.to_string())))
}

fn refused(commit: &Commit, source: Refusal) -> SnapshotError {
    SnapshotError::Refused { height: commit.block.height(), source }
}

/// Fills the data directory with the blocks of `beginning`, which are proved first, and the state after the last.
pub(super) async fn make(
    config: &NodeConfig,
    (genesis, options): &(EvmGenesis, StateOptions),
    identity: ChainIdentity,
    mut beginning: Beginning,
    pieces: &mut impl Pieces,
    resumes: bool,
    told: impl FnMut(u64),
) -> Result<Imported, SnapshotError> {
    let store = Store::open(&config.data_dir, identity).await?;
    let made = async {
        let first = beginning.blocks.first().ok_or(SnapshotError::Empty)?.block.header.clone();
        // A node with all blocks can execute them again, in a new era, and needs the whole queue for that.
        let is_late = first.height > Height(1);
        if is_late && !resumes {
            let position = last_block(&beginning)?.block.header.forced();
            store.put_forced_start(&ForcedStart { position, ..ForcedStart::default() }).await?;
        }
        let settlement = learn_sets(config, &store, is_late.then_some(&first)).await?;
        let batch = match &settlement {
            Some(it) => final_batch(config, &it.reader, &store, beginning.batch, is_late).await?,
            None => None,
        };
        let settled = batch.as_ref().map(|row| row.header.last_block_hash);
        prove(&mut beginning.blocks, settled, &store).await?;
        let headers = beginning.blocks.iter().map(header_of).collect::<Result<Vec<_>, _>>()?;
        let last = last_block(&beginning)?;
        let state_root = header_of(last)?.state_root;
        for commit in &beginning.blocks {
            // What an interrupted call stored is there already.
            match store.latest() {
                Height(0) => store.commit_first(commit).await?,
                latest if commit.block.height() > latest => store.commit(commit).await?,
                _ => {}
            }
        }
        if let Some(members) = members(config, &store).await? {
            for commit in &beginning.blocks {
                members.read(&commit.block).await?;
            }
        }
        if let Some(batch) = batch {
            begin_after(&store, batch).await.map_err(NodeError::from)?;
        }
        let import = StateImport::open(&config.data_dir.join(STATE_DIR), options)?;
        let import = Arc::new(import);
        let mut tables = Tables { import, resumes };
        copy(state_root, beginning.accounts, pieces, &mut tables, told).await?;
        let has_bridge = genesis.bridge().is_some();
        let (record, genesis) = (beginning.record.clone(), genesis.clone());
        let import = Arc::into_inner(tables.import).ok_or(SnapshotError::Interrupted)?;
        let transactions = last.block.transactions.clone();
        let finish = move || finish_import(&genesis, import, &headers, &transactions, record);
        let finished = tokio::task::spawn_blocking(finish).await;
        finished.map_err(|_| SnapshotError::Interrupted)?.map_err(|error| match error {
            ImportError::Wrong(reason) => SnapshotError::Copied(reason),
            ImportError::State(error) => error.into(),
        })?;
        if is_late && has_bridge {
            note_deposits(config, &store).await?;
        }
        Ok(Imported {
            height: last.block.height().0,
            transactions: beginning.transactions(),
            block_hash: last.certificate.block_hash,
            execution_hash: last.block.header.execution_hash,
            state_root,
            void_blocks: 0,
        })
    };
    let made = made.await;
    store.close().await;
    made
}

/// The batch that the next ones follow, as the settlement chain has it; none before the first.
async fn final_batch(
    config: &NodeConfig,
    reader: &L1Reader,
    store: &Store,
    named: Option<FinalBatch>,
    is_late: bool,
) -> Result<Option<BatchRow>, SnapshotError> {
    let Some(FinalBatch { index, l1_block }) = named else {
        // The next batch begins with block 1 then, unless the contracts came later.
        let client = reader.client().by_majority();
        let begins = read_beginning(&client, config.l1.coordinator, BlockId::latest());
        if is_late || begins.await.map_err(NodeError::from)?.is_some() {
            return Err(SnapshotError::TooFewBlocks);
        }
        return Ok(None);
    };
    let source = history_source(config, reader, store.identity().genesis_hash)?;
    let until = reader.final_block().await.map_err(NodeError::from)?;
    let row = read_final_batch(&source, store, (index, l1_block), until.number).await;
    Ok(Some(row.map_err(NodeError::from)?))
}

/// Notes which deposits the copied state has: the node compares only the later ones with the queue.
async fn note_deposits(config: &NodeConfig, store: &Store) -> Result<(), NodeError> {
    let Deposits { count, hash } = Deposits::arrived(config, store).await?;
    let start = ForcedStart { deposits: count, arrived_hash: hash, ..store.forced_start().await? };
    Ok(store.put_forced_start(&start).await?)
}

/// Checks that a quorum signed the last block, or that it is the `settled` one, and that the others lead to it. Votes
/// that cannot be checked, because their validators are no longer known, are dropped: nothing depends on them.
async fn prove(
    blocks: &mut [Commit],
    settled: Option<B256>,
    store: &Store,
) -> Result<(), SnapshotError> {
    let identity = store.identity();
    let domain = Domain::new(identity.l1_chain_id, identity.consensus, identity.l2_chain_id);
    let Some(last) = blocks.last() else { return Err(SnapshotError::Empty) };
    let height = last.block.height();
    // After a halt nodes stand at that block, and the contract has forgotten its validators.
    if settled != Some(last.block.hash()) {
        let set = store.set_at(height).await?.ok_or(SnapshotError::NoSet(height))?;
        last.verify(&domain, &set).map_err(|error| refused(last, error.into()))?;
    }
    let first = blocks[0].block.height();
    if first > Height(1) && height.0.saturating_sub(first.0) < BLOCK_HASHES {
        return Err(SnapshotError::TooFewBlocks);
    }
    let mut links = Links::before(&blocks[0].block);
    for commit in blocks {
        links.extend(&commit.block).map_err(|error| refused(commit, error))?;
        commit.block.check().map_err(|error| refused(commit, CommitError::from(error).into()))?;
        check_transactions(&commit.block)
            .map_err(|error| refused(commit, Refusal::Execution(error.to_string())))?;
        let set = store.set_at(commit.block.height()).await?;
        if set.is_none_or(|set| commit.verify(&domain, &set).is_err()) {
            commit.certificate = Certificate::without_votes(&commit.block.header);
        }
    }
    Ok(())
}
