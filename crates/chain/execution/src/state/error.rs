//! Errors of the state database.

use std::{path::PathBuf, sync::Arc};

use alloy_primitives::{Address, B256, Bytes};

use super::{BadEntry, BlockMeta};

/// Why the state was not read or not changed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StateError {
    /// Another process has the directory open.
    #[error("the state directory {path} is in use: stop the other process, or use another one")]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// The directory holds something else.
    #[error("the state directory {path} holds files that are not a database: use another one")]
    Occupied {
        /// The directory.
        path: PathBuf,
    },
    /// The database failed.
    #[error("the state database failed to {doing}: {cause}")]
    Disk {
        /// What was tried.
        doing: &'static str,
        /// Why it failed.
        cause: Arc<fjall::Error>,
    },
    /// The writing thread could not be started.
    #[error("the thread that writes the state cannot be started: {0}")]
    Thread(String),
    /// An earlier write failed: what is on disk is behind and stays so.
    #[error("the state database stopped writing after an error: {0}")]
    Failed(String),
    /// The database holds something this software did not write.
    #[error(
        "the state database is damaged: {0}. Run `ande-node resync` to rebuild it from the blocks"
    )]
    Damaged(Damage),
    /// Written by a newer version of this software.
    #[error(
        "a newer version has written the state database (format {found}, this version reads \
         format {known}): run that version, or rebuild the state with `ande-node resync`"
    )]
    Format {
        /// Format in the database.
        found: u32,
        /// Format of this software.
        known: u32,
    },
    /// Nothing was stored yet.
    #[error("the state has no genesis yet")]
    NoGenesis,
    /// The database belongs to another chain.
    #[error("the state belongs to the chain of genesis {}, not {}", stored.hash, given.hash)]
    WrongGenesis {
        /// Genesis in the database.
        stored: Box<BlockMeta>,
        /// Genesis asked for.
        given: Box<BlockMeta>,
    },
    /// The change of an account is inconsistent.
    #[error("the change of account {address} is wrong: {reason}")]
    BadChange {
        /// The account.
        address: Address,
        /// What is wrong.
        reason: &'static str,
    },
    /// New code does not match the hash under which it was given.
    #[error("the code given as {given} has hash {found}")]
    BadCode {
        /// Hash it was given under.
        given: B256,
        /// Its hash.
        found: B256,
    },
    /// The state was prepared on a block that is no longer the head.
    #[error("the state was prepared on block {base} {base_hash}, the head is {head} {head_hash}")]
    NotOnHead {
        /// Number of the block it was prepared on.
        base: u64,
        /// Its hash.
        base_hash: B256,
        /// Number of the head.
        head: u64,
        /// Its hash.
        head_hash: B256,
    },
    /// A block that does not follow the head.
    #[error("block {given} does not follow the head {head}")]
    NotNext {
        /// Number of the block.
        given: u64,
        /// Number of the head.
        head: u64,
    },
    /// The changes lead to another root than the block says.
    #[error("block {number} has state root {expected}, its changes lead to {found}")]
    WrongRoot {
        /// Number of the block.
        number: u64,
        /// Root in the block.
        expected: B256,
        /// Root after the changes.
        found: B256,
    },
    /// The block is above the head or below the genesis.
    #[error("block {number} is not known, the head is {head}")]
    Unknown {
        /// Block asked for.
        number: u64,
        /// Newest block.
        head: u64,
    },
    /// The block is older than the retained history.
    #[error("the state of block {number} is pruned, the oldest kept is {oldest}")]
    Pruned {
        /// Block asked for.
        number: u64,
        /// Oldest block with state.
        oldest: u64,
    },
    /// Too much has changed since the block to rebuild its trie.
    #[error("block {number} cannot be proven any more, proofs reach from block {oldest} to {head}")]
    NotProvable {
        /// Block asked for.
        number: u64,
        /// Oldest block that can be proven.
        oldest: u64,
        /// Newest block.
        head: u64,
    },
    /// The caller no longer needs the result.
    #[error("the read was cancelled")]
    Cancelled,
    /// The receipts of the block are no longer kept.
    #[error("the receipts of block {number} are pruned, the oldest kept are of block {oldest}")]
    NoReceipts {
        /// Block asked for.
        number: u64,
        /// Oldest block with receipts.
        oldest: u64,
    },
    /// A state sync chunk is invalid.
    #[error(transparent)]
    Chunk(#[from] BadChunk),
    /// The entries of a genesis state are invalid.
    #[error(transparent)]
    Entry(#[from] BadEntry),
    /// No code has this hash.
    #[error("the code {0} is not stored")]
    NoCode(B256),
}

/// The location and kind of corruption in the state database.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// An entry of a keyspace.
    #[error("key {key} of keyspace {table}: {reason}")]
    Entry {
        /// The name of the keyspace.
        table: &'static str,
        /// The key. Accounts and slots are keyed by their hashes, followed by the block number in
        /// the history keyspaces.
        key: Bytes,
        /// What is wrong.
        reason: &'static str,
    },
    /// The database's files.
    #[error("its files (noticed while trying to {doing}): {reason}")]
    Files {
        /// What was tried.
        doing: &'static str,
        /// The error that fjall reported.
        reason: String,
    },
    /// The stored accounts and slots do not have the state root of the head.
    #[error("the accounts and slots of block {number} have root {found}, expected {expected}")]
    Root {
        /// The newest durable block.
        number: u64,
        /// Root of that block.
        expected: B256,
        /// Root of what is stored.
        found: B256,
    },
}

impl From<Damage> for StateError {
    fn from(damage: Damage) -> Self {
        Self::Damaged(damage)
    }
}

/// The reason why a state sync chunk was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a state sync chunk does not match the request: {0}")]
pub struct BadChunk(pub(super) &'static str);
