//! What a node does about a forgery. It does not end: then it could neither alert nor prove what the chain was.

use ande_rpc::Draining;
use ande_telemetry::Metrics;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::Node;
use crate::findings::Findings;

#[derive(Clone)]
pub(super) struct Alarm {
    metrics: Metrics,
    draining: Draining,
    /// Stops the consensus engine.
    freeze: CancellationToken,
    findings: Findings,
}

impl Alarm {
    /// It sounds at once if it did before this start.
    pub(super) fn of(node: &Node, draining: Draining) -> Self {
        let (metrics, freeze) = (node.metrics.clone(), node.freeze.clone());
        let findings = Findings::of(&node.config.data_dir, node.era);
        let alarm = Self { metrics, draining, freeze, findings };
        alarm.findings.read().lines().for_each(|finding| alarm.sound(finding));
        alarm
    }

    pub(super) fn raise(&self, finding: &str) {
        let finding = finding.replace('\n', " ");
        if self.findings.read().lines().any(|kept| kept == finding) {
            return;
        }
        if let Err(error) = self.findings.add(&finding) {
            warn!(%error, "the finding cannot be kept for the next start");
        }
        self.sound(&finding);
    }

    /// Also true while the node stops.
    pub(super) fn has_frozen(&self) -> bool {
        self.freeze.is_cancelled()
    }

    fn sound(&self, finding: &str) {
        let kept_in = self.findings.files();
        error!(finding, kept_in = %kept_in.display(), "the guardian must pause the bridge; this node takes no more blocks");
        self.metrics.bridge_mismatches.inc();
        self.draining.stop();
        self.freeze.cancel();
    }
}
