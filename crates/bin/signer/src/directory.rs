//! The files in a signer's directory.

use std::{
    fs::{File, OpenOptions, TryLockError},
    io::{self, ErrorKind},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use ande_primitives::NodeKey;
use ande_signing::keys::read_node_key;
use ande_util::{disk::sync_parent, file_error::FileError, text_file::read_text};
use eyre::{Result, WrapErr as _, bail};

use crate::config::Config;

pub(crate) const CONFIG: &str = "signer.toml";
/// The ed25519 key that the signer proves to nodes.
pub(crate) const IDENTITY: &str = "identity.key";
pub(crate) const VALIDATOR_KEY: &str = "validator.key";
/// The process that holds the lease. The running signer locks this file.
const HOLDER: &str = "lease";
/// Exists from the export of the key until its deletion.
const EXPORTED: &str = "exported";
/// Its modification time is when the operator allowed an export.
const EXPORT_ALLOWED: &str = "export-allowed";
/// Exists only while the signer checks that it can write.
const TRIAL: &str = "trial";
/// Space for the slashing protection files of both signing domains, and for the rewrite of one.
const TRIAL_BYTES: usize = 6 << 20;
/// Time for which an export stays allowed.
pub(crate) const EXPORT_WINDOW: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
pub(crate) struct Directory(pub(crate) PathBuf);

impl Directory {
    pub(crate) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.join(name)
    }

    /// Locates a password or PIN file. A systemd credential with the file's name takes precedence,
    /// because the service cannot read the file that root uses for the other commands.
    pub(crate) fn secret(&self, file: &Path) -> PathBuf {
        let credentials = std::env::var_os("CREDENTIALS_DIRECTORY").map(PathBuf::from);
        let credential = credentials.zip(file.file_name()).map(|(dir, name)| dir.join(name));
        credential.filter(|path| path.exists()).unwrap_or_else(|| self.path(file))
    }

    pub(crate) fn config(&self) -> Result<Config> {
        let path = self.path(CONFIG);
        let text = read_text(&path).wrap_err_with(|| {
            format!("cannot read {}: pass --dir, or run `ande-signer init`", path.display())
        })?;
        Config::parse(&text).wrap_err_with(|| format!("{} is invalid", path.display()))
    }

    pub(crate) fn identity(&self) -> Result<NodeKey> {
        Ok(read_node_key(&self.path(IDENTITY))?)
    }

    /// Opens the record of the lease holder, and so locks the directory.
    pub(crate) fn holder_file(&self) -> Result<HolderFile> {
        let path = self.path(HOLDER);
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(FileError::when("open", &path))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => bail!("another signer uses {}", self.0.display()),
            locked => locked.map_err(io::Error::from).map_err(FileError::when("lock", &path))?,
        }
        sync_parent(&path).map_err(FileError::when("create", &path))?;
        Ok(HolderFile(file))
    }

    /// Checks that the directory takes a new slashing protection file.
    pub(crate) fn check_writable(&self) -> Result<(), FileError> {
        let path = self.path(TRIAL);
        let written = std::fs::write(&path, vec![0; TRIAL_BYTES]);
        let removed = remove(&path);
        written.map_err(FileError::when("write", &path)).and(removed)
    }

    pub(crate) fn allow_export(&self) -> Result<(), FileError> {
        let path = self.path(EXPORT_ALLOWED);
        let touched = File::create(&path).and_then(|file| file.set_modified(SystemTime::now()));
        touched.map_err(FileError::when("write", path))
    }

    pub(crate) fn is_export_allowed(&self) -> bool {
        let allowed = self.path(EXPORT_ALLOWED).metadata().and_then(|file| file.modified());
        allowed.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < EXPORT_WINDOW))
    }

    /// Fails closed if the directory cannot be read.
    pub(crate) fn is_exported(&self) -> bool {
        self.path(EXPORTED).try_exists().unwrap_or(true)
    }

    pub(crate) fn record_export(&self) -> Result<(), FileError> {
        let path = self.path(EXPORTED);
        let created = File::create(&path).and_then(|_| sync_parent(&path));
        created.map_err(FileError::when("create", path))
    }

    /// Forgets an export and the permission for it.
    pub(crate) fn clear_export(&self) -> Result<(), FileError> {
        [EXPORT_ALLOWED, EXPORTED].into_iter().try_for_each(|name| remove(&self.path(name)))
    }
}

/// Durably removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), FileError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => {
            removed.and_then(|()| sync_parent(path)).map_err(FileError::when("remove", path))
        }
    }
}

/// Remembers the lease holder across restarts, so that a node can tell whether another node has
/// voted in between. The record is overwritten in place, which needs no free disk space.
#[derive(Debug)]
pub(crate) struct HolderFile(File);

impl HolderFile {
    pub(crate) fn read(&self) -> Option<u64> {
        let mut bytes = [0; 8];
        self.0.read_exact_at(&mut bytes, 0).ok().map(|()| u64::from_be_bytes(bytes))
    }

    pub(crate) fn write(&self, process: u64) -> io::Result<()> {
        self.0.write_all_at(&process.to_be_bytes(), 0)?;
        self.0.sync_data()
    }
}
