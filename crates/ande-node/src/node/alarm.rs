//! What a node does about a forgery. It does not end: then it could neither alert nor prove what the chain was.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use ande_primitives::Era;
use ande_rpc::Draining;
use ande_telemetry::Metrics;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::Node;

/// The findings that no new era ends.
const LASTING: &str = "forgeries.txt";

#[derive(Clone)]
pub(super) struct Alarm {
    metrics: Metrics,
    draining: Draining,
    /// Stops the consensus engine.
    freeze: CancellationToken,
    /// The findings of this era, a line each. Without the settlement chain a start would not make them again.
    file: PathBuf,
}

fn findings_file(data_dir: &Path, era: Era) -> PathBuf {
    data_dir.join(format!("forgeries-{}.txt", era.0))
}

/// Whether the node stays with the blocks that it has, in all eras.
pub(crate) fn is_held(data_dir: &Path) -> bool {
    data_dir.join(LASTING).exists()
}

pub(crate) fn has_findings(data_dir: &Path, era: Era) -> bool {
    is_held(data_dir) || findings_file(data_dir, era).exists()
}

/// [Holds](is_held) the node, with the findings of an era if it has any.
pub(crate) fn hold(data_dir: &Path, era: Era) -> io::Result<()> {
    let (of_era, lasting) = (findings_file(data_dir, era), data_dir.join(LASTING));
    match (lasting.exists(), of_era.exists()) {
        (true, _) => Ok(()),
        (false, true) => {
            fs::rename(of_era, &lasting).and_then(|()| ande_store::sync_parent(&lasting))
        }
        (false, false) => keep(&lasting, "held by `rewind --force`"),
    }
}

fn keep(path: &Path, finding: &str) -> io::Result<()> {
    let mut file = File::options().append(true).create(true).open(path)?;
    file.write_all(format!("{finding}\n").as_bytes())?;
    file.sync_all()?;
    ande_store::sync_parent(path)
}

impl Alarm {
    /// It sounds at once if it did before this start.
    pub(super) fn of(node: &Node, draining: Draining) -> Self {
        let (metrics, freeze) = (node.metrics.clone(), node.freeze.clone());
        let file = findings_file(&node.config.data_dir, node.era);
        let alarm = Self { metrics, draining, freeze, file };
        alarm.kept().lines().for_each(|finding| alarm.sound(finding));
        alarm
    }

    pub(super) fn raise(&self, finding: &str) {
        let finding = finding.replace('\n', " ");
        if self.kept().lines().any(|kept| kept == finding) {
            return;
        }
        if let Err(error) = keep(&self.file, &finding) {
            warn!(%error, "the finding cannot be kept for the next start");
        }
        self.sound(&finding);
    }

    /// Also true while the node stops.
    pub(super) fn has_frozen(&self) -> bool {
        self.freeze.is_cancelled()
    }

    fn sound(&self, finding: &str) {
        let kept_in = self.file.with_file_name("forgeries*.txt");
        error!(finding, kept_in = %kept_in.display(), "the guardian must pause the bridge; this node takes no more blocks");
        self.metrics.bridge_mismatches.inc();
        self.draining.stop();
        self.freeze.cancel();
    }

    fn kept(&self) -> String {
        let read = |file: PathBuf| match fs::read(file) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            // Only a finding makes the file.
            Err(error) => format!("earlier findings cannot be read: {error}\n"),
        };
        read(self.file.with_file_name(LASTING)) + &read(self.file.clone())
    }
}
