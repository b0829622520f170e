//! Fills a node's empty state from the state file beside its genesis.

use std::{
    fs::{self, File},
    io::{self, BufReader},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use ande_config::{ExecutorConfig, NodeConfig};
use ande_execution::{
    EvmConfig, EvmGenesis, ImportedState,
    state::{StateEntry, StateError, StateHasher, StateStore, load_genesis},
};
use ande_util::file_error::FileError;
use tracing::info;

use super::{StateFileError, file::EntryReader};
use crate::data_dir::{remove_whole, state_dir};

/// Interval between progress messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// The state file that a genesis needs.
#[derive(Clone, Debug)]
pub struct GenesisStateFile {
    path: PathBuf,
    root: B256,
}

impl GenesisStateFile {
    /// Returns the file beside `other` that should have the state with this root.
    #[must_use]
    pub fn new(other: &Path, root: B256) -> Self {
        Self { path: other.with_file_name(ImportedState::FILE), root }
    }

    /// Returns the state file beside `genesis_path`, or `None` if the genesis imports no state.
    #[must_use]
    pub fn beside(genesis_path: &Path, genesis: &EvmGenesis) -> Option<Self> {
        genesis.imported().map(|imported| Self::new(genesis_path, imported.root))
    }

    /// Returns the state file of a node, or `None` if its genesis imports no state.
    #[must_use]
    pub fn locate(config: &NodeConfig, genesis: &EvmGenesis) -> Option<Self> {
        let ExecutorConfig::Evm { genesis: path, .. } = &config.chain.executor else { return None };
        Self::beside(path, genesis)
    }

    /// The path of the file.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Checks that the file exists and that its header names the right state.
    ///
    /// # Errors
    /// The file is missing, unreadable or of another state.
    pub fn check(&self) -> Result<(), StateFileError> {
        self.open().map(drop)
    }

    /// Reads the whole file, and verifies its state root.
    ///
    /// # Errors
    /// As [`check`](Self::check), or the file is damaged.
    pub fn verify(&self) -> Result<(), StateFileError> {
        self.open()?.try_for_each(|entry| entry.map(drop))
    }

    /// Checks a node's state file as its next start would, and changes nothing. Only a node without
    /// a state loads the file, so this reads the file only on such a node.
    ///
    /// # Errors
    /// The start would reject the file.
    pub fn check_start(config: &NodeConfig, genesis: &EvmGenesis) -> Result<(), StateFileError> {
        let has_state = match fs::read_dir(state_dir(&config.data_dir)) {
            Ok(mut entries) => entries.next().is_some(),
            // The node may run as another user.
            Err(error) => error.kind() == io::ErrorKind::PermissionDenied,
        };
        let file = Self::locate(config, genesis).filter(|_| !has_state);
        file.map_or(Ok(()), |file| file.verify_with(genesis))
    }

    /// Verifies the file, and the root of block 0, which also has the accounts of `alloc`.
    pub(super) fn verify_with(&self, genesis: &EvmGenesis) -> Result<(), StateFileError> {
        let mut hasher = StateHasher::default();
        for entry in genesis.entries(self.open()?) {
            hasher.push(&entry?)?;
        }
        let (found, expected) = (hasher.finish()?.state_root, genesis.header().state_root);
        if found == expected { Ok(()) } else { Err(StateFileError::OtherAlloc { found, expected }) }
    }

    /// Replaces each of `files` that is missing or damaged with a verified copy of `source`. All
    /// files must be of one state.
    ///
    /// # Errors
    /// `source` is missing, damaged or of another state, or a copy cannot be written.
    pub fn copy(source: &Path, files: &[Self]) -> Result<(), StateFileError> {
        let needed: Vec<_> = files.iter().filter(|file| file.verify().is_err()).collect();
        let Some(first) = needed.first() else { return Ok(()) };
        Self { path: source.to_owned(), root: first.root }.verify()?;
        needed.iter().try_for_each(|file| file.copy_from(source))
    }

    fn copy_from(&self, source: &Path) -> Result<(), StateFileError> {
        let part = self.path.with_added_extension("part");
        // `fs::copy` would also copy the permissions, which are private for a temporary file.
        let copied = File::create(&part)
            .and_then(|mut out| io::copy(&mut File::open(source)?, &mut out).and(out.sync_all()))
            .and_then(|()| fs::rename(&part, &self.path))
            .inspect_err(|_| drop(fs::remove_file(&part)));
        Ok(copied.map_err(FileError::when("write", &self.path))?)
    }

    fn open(&self) -> Result<EntryReader<BufReader<File>>, StateFileError> {
        if matches!(self.path.try_exists(), Ok(false)) {
            return Err(StateFileError::Missing(self.path.clone()));
        }
        let reader = EntryReader::open(&self.path)?;
        let (found, expected) = (reader.root, self.root);
        if found != expected {
            return Err(StateFileError::OtherState { path: self.path.clone(), found, expected });
        }
        Ok(reader)
    }

    /// Loads block 0 into the state database, unless the database has a state already.
    pub(crate) fn load_if_empty(&self, settings: &EvmConfig) -> Result<(), StateFileError> {
        let EvmConfig { dir, state, .. } = settings;
        // The caller reports a database that cannot be opened.
        if !StateStore::open(dir, state.clone()).is_ok_and(|store| store.genesis().is_none()) {
            return Ok(());
        }
        // An interrupted load may have left entries of another file.
        remove_whole(dir).map_err(FileError::when("remove", dir))?;
        // `check_start` would take the remains of a failed load for a state.
        self.load(settings).inspect_err(|_| drop(remove_whole(dir)))
    }

    fn load(&self, settings: &EvmConfig) -> Result<(), StateFileError> {
        let EvmConfig { genesis, dir, state } = settings;
        let reader = self.open()?;
        info!(file = %self.path.display(), "loading the imported state");
        let (mut accounts, mut slots, mut reported) = (0_u64, 0_u64, Instant::now());
        let entries = genesis.entries(reader).inspect(|entry| {
            accounts += u64::from(matches!(entry, Ok(StateEntry::Account { .. })));
            slots += u64::from(matches!(entry, Ok(StateEntry::Slot { .. })));
            if reported.elapsed() >= PROGRESS_INTERVAL {
                reported = Instant::now();
                info!(accounts, slots, "loading the imported state");
            }
        });
        load_genesis(dir, state, genesis.meta(), entries).map_err(|error| match error {
            StateFileError::State(StateError::WrongRoot { found, expected, .. }) => {
                StateFileError::OtherAlloc { found, expected }
            }
            other => other,
        })?;
        info!(accounts, slots, "loaded the imported state and verified its root");
        Ok(())
    }
}
