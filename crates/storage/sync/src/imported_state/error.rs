//! The errors of dumps and state files.

use std::{io, path::PathBuf};

use alloy_primitives::{Address, B256};
use ande_execution::{
    GenesisError,
    state::{BadEntry, StateError},
};
use ande_util::file_error::FileError;

use crate::error::{FormatError, SnapshotError};

/// A dump cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum DumpError {
    /// A line is malformed, or contradicts another part of the dump.
    #[error("line {line}: {problem}")]
    Line {
        /// The line, counted from 1.
        line: u64,
        /// Description of the problem, with the remedy.
        problem: String,
    },
    /// The accounts are not those of the old chain.
    #[error(
        "the {accounts} accounts of the dump have the state root {found}, but the old chain has \
         {expected}. The dump is incomplete or of another block. `geth dump` omits accounts whose \
         addresses the node has not recorded: use `geth snapshot dump`"
    )]
    Root {
        /// The number of accounts in the dump.
        accounts: u64,
        /// The root of the dump.
        found: B256,
        /// The root of the old chain.
        expected: B256,
    },
    /// The dump has no account in a known form.
    #[error(
        "the file has no account in a form that the import knows: dump the state with `geth \
         snapshot dump`, or see \"State dumps\" in docs/spec/formats.md"
    )]
    NoAccounts,
    /// The dump consists of pages, and its accounts are not all of the old chain.
    #[error(
        "the dump has only pages with {accounts} accounts of the state, as its member `next` \
         shows. `debug_dumpBlock` returns only the first page: use `geth snapshot dump`, or append \
         all pages of `debug_accountRange` for the same block"
    )]
    Pages {
        /// The number of accounts in the dump.
        accounts: u64,
    },
    /// The dump cannot be read.
    #[error("cannot read the dump")]
    Read(#[source] io::Error),
    /// A temporary file failed.
    #[error(
        "cannot use temporary files in the output directory; they need as much space as the dump"
    )]
    Scratch(#[from] io::Error),
    /// The state file cannot be created.
    #[error(transparent)]
    Output(#[from] Box<SnapshotError>),
    /// The state file cannot be written.
    #[error(transparent)]
    File(#[from] FileError),
}

impl DumpError {
    pub(super) fn at(line: u64, problem: impl Into<String>) -> Self {
        Self::Line { line, problem: problem.into() }
    }
}

/// A state file cannot be used, or does not fit a genesis.
#[derive(Debug, thiserror::Error)]
pub enum StateFileError {
    /// The file does not exist.
    #[error(
        "the genesis continues an imported state, and its state file {0} does not exist: get the \
         file from the chain's owner or from another node. A node that needs no old blocks can \
         run `ande snapshot fetch` instead"
    )]
    Missing(PathBuf),
    /// The file cannot be opened or copied.
    #[error(transparent)]
    File(#[from] FileError),
    /// The file is truncated, corrupt or of another kind.
    #[error("{path} is damaged or is no state file; get a new copy")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        source: StateFileFault,
    },
    /// The file has the state of another chain or block.
    #[error("{path} has the state with root {found}, but the genesis names {expected}")]
    OtherState {
        /// The file.
        path: PathBuf,
        /// The root of the file.
        found: B256,
        /// `config.importedState.root`.
        expected: B256,
    },
    /// `alloc` was edited after `genesisRoot` had been computed.
    #[error(
        "the imported state and the accounts in alloc have the root {found}, but the genesis names \
         {expected}: use the genesis file of the other nodes, and do not edit its alloc"
    )]
    OtherAlloc {
        /// The computed root.
        found: B256,
        /// `config.importedState.genesisRoot`.
        expected: B256,
    },
    /// Every block would call an unknown account.
    #[error(
        "the imported state has another account at {0}, the address of a system contract that \
         every block calls"
    )]
    SystemContract(Address),
    /// The state needs a later fork than the genesis has.
    #[error("the imported state has EIP-7702 delegations: set config.pragueTime to 0")]
    NeedsPrague,
    /// The genesis is invalid, or cannot have an imported state.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// The imported state and `alloc` together are no valid state.
    #[error(transparent)]
    Entry(#[from] BadEntry),
    /// The state database cannot be filled.
    #[error("cannot load the imported state")]
    State(#[from] StateError),
}

/// The kind of damage of a state file.
#[derive(Debug, thiserror::Error)]
pub enum StateFileFault {
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(transparent)]
    Entry(#[from] BadEntry),
    #[error("an entry cannot be decoded")]
    Encoding,
    #[error("its entries do not have the state root in its header")]
    Root,
}
