//! The reaction to a bridge forgery: the node logs it, leaves the load balancer and stops taking
//! blocks.
//!
//! The process keeps running, because otherwise it could neither raise alerts nor serve proofs of
//! the honest chain.

use std::sync::{Arc, OnceLock};

use ande_rpc::Draining;
use ande_util::telemetry::Metrics;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use crate::fraud_log::FraudLog;

/// Reacts to the findings of all services of a node.
#[derive(Clone, Debug)]
pub struct FraudAlarm {
    metrics: Metrics,
    draining: Draining,
    /// Stops the consensus engine.
    freeze: CancellationToken,
    findings: FraudLog,
    first: Arc<OnceLock<String>>,
}

impl FraudAlarm {
    /// Creates the alarm, and sounds it at once if the fraud log has findings from an earlier run.
    /// The alarm cancels `freeze`, which must stop the consensus engine.
    #[must_use]
    pub fn new(
        findings: FraudLog,
        draining: Draining,
        freeze: CancellationToken,
        metrics: Metrics,
    ) -> Self {
        let alarm = Self { metrics, draining, freeze, findings, first: Arc::default() };
        alarm.findings.read().lines().for_each(|finding| alarm.sound(finding));
        alarm
    }

    /// Logs a finding durably and sounds the alarm, unless the log already has that finding.
    pub fn raise(&self, finding: &str) {
        let finding = finding.replace('\n', " ");
        if self.findings.read().lines().any(|kept| kept == finding) {
            return;
        }
        if let Err(error) = self.findings.add(&finding) {
            warn!(%error, "cannot write the finding to the fraud log");
        }
        self.sound(&finding);
    }

    /// The finding that first sounded the alarm, if it has sounded.
    pub(crate) fn first_finding(&self) -> Option<&str> {
        self.first.get().map(String::as_str)
    }

    /// Whether the consensus engine was told to stop, by this alarm or by a shutdown.
    pub(crate) fn has_frozen(&self) -> bool {
        self.freeze.is_cancelled()
    }

    fn sound(&self, finding: &str) {
        self.first.get_or_init(|| finding.to_owned());
        let kept_in = self.findings.files();
        error!(
            finding,
            kept_in = %kept_in.display(),
            "forgery detected: alert the guardian; this node accepts no more blocks"
        );
        self.metrics.bridge_mismatches.inc();
        self.draining.stop();
        self.freeze.cancel();
    }
}
