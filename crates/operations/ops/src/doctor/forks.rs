//! Reports hard fork readiness as the running node sees it.

use ande_client::text::printable;

use super::finding::Findings;
use crate::nodes::NodeStatus;

pub(super) fn forks(status: &NodeStatus, findings: &mut Findings) {
    if let Some(warning) = status.forks.warning(status.time_ms / 1_000) {
        findings.fault(
            "fork-stop",
            printable(&warning),
            "remove that cause; the node then catches up by itself",
        );
    }
    for upgrade in &status.forks.upgrades {
        let what = printable(&upgrade.to_string());
        if upgrade.not_ready.is_empty() && upgrade.unheard.is_empty() {
            findings.note("fork-ready", what);
        } else {
            findings.warning(
                "fork-not-ready",
                what,
                "all validators need a version that supports the change, access to L1, and the same \
                 `config` in their genesis files; the log of each says why it does not signal",
            );
        }
    }
}
