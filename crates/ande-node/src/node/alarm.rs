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

/// Has the findings of an era stop the node in all later ones too. False when it has made none.
pub(crate) fn make_findings_last(data_dir: &Path, era: Era) -> io::Result<bool> {
    let (of_era, lasting) = (findings_file(data_dir, era), data_dir.join(LASTING));
    if of_era.exists() && !lasting.exists() {
        fs::rename(of_era, &lasting)?;
        ande_store::sync_parent(&lasting)?;
    }
    Ok(lasting.exists())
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
        if let Err(error) = self.keep(&finding) {
            warn!(%error, "the finding cannot be kept for the next start");
        }
        self.sound(&finding);
    }

    /// Also true while the node stops.
    pub(super) fn has_frozen(&self) -> bool {
        self.freeze.is_cancelled()
    }

    fn sound(&self, finding: &str) {
        let kept_in = self.file.display();
        error!(finding, %kept_in, "the guardian must pause the bridge; this node takes no more blocks");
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

    fn keep(&self, finding: &str) -> io::Result<()> {
        let mut file = File::options().append(true).create(true).open(&self.file)?;
        file.write_all(format!("{finding}\n").as_bytes())?;
        file.sync_all()?;
        ande_store::sync_parent(&self.file)
    }
}
