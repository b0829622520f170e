//! What a node does about a forgery. It does not end: then it could neither alert nor prove what the chain was.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::PathBuf,
};

use ande_rpc::Draining;
use ande_telemetry::Metrics;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::Node;

#[derive(Clone)]
pub(super) struct Alarm {
    metrics: Metrics,
    draining: Draining,
    /// Stops the consensus engine.
    freeze: CancellationToken,
    /// The findings of this era, a line each. Without the settlement chain a start would not make them again.
    file: PathBuf,
}

impl Alarm {
    /// It sounds at once if it did before this start.
    pub(super) fn of(node: &Node, draining: Draining) -> Self {
        let (metrics, freeze) = (node.metrics.clone(), node.freeze.clone());
        let file = node.config.data_dir.join(format!("forgeries-{}.txt", node.era.0));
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
        match fs::read(&self.file) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            // Only a finding makes the file.
            Err(error) => format!("earlier findings cannot be read: {error}"),
        }
    }

    fn keep(&self, finding: &str) -> io::Result<()> {
        let mut file = File::options().append(true).create(true).open(&self.file)?;
        file.write_all(format!("{finding}\n").as_bytes())?;
        file.sync_all()?;
        ande_store::sync_parent(&self.file)
    }
}
