//! The error that ended a node's last run, kept in the data directory for `ande doctor`.
//!
//! Some faults show only when the node opens its databases for writing or executes blocks, which a
//! read-only tool must not do. The record is a diagnostic aid: no decision of the node depends on
//! it, so failures to write or remove it are ignored.

use std::{fs, path::Path, time::SystemTime};

const FILE: &str = "last-failure.txt";

/// The error that ended the last run.
#[derive(Clone, Debug)]
pub struct LastFailure {
    /// The error with its causes.
    pub message: String,
    /// When the node recorded the error.
    pub time: SystemTime,
}

impl LastFailure {
    /// Records an error, unless the directory is missing or empty: state sync needs an empty one.
    pub fn record(data_dir: &Path, message: &str) {
        if fs::read_dir(data_dir).is_ok_and(|mut entries| entries.next().is_some()) {
            let _ = fs::write(data_dir.join(FILE), format!("{message}\n"));
        }
    }

    /// Removes the record after a successful start or a repair.
    pub fn clear(data_dir: &Path) {
        let _ = fs::remove_file(data_dir.join(FILE));
    }

    /// Returns the record, if there is one. A full disk can leave an empty file, which is no record.
    #[must_use]
    pub fn read(data_dir: &Path) -> Option<Self> {
        let file = data_dir.join(FILE);
        let message = fs::read_to_string(&file).ok()?.trim_end().to_owned();
        let time = fs::metadata(file).and_then(|it| it.modified()).ok()?;
        (!message.is_empty()).then_some(Self { message, time })
    }
}
