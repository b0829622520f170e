//! Reports the problems that the running node has found itself.

use ande_client::text::printable;

use super::finding::Findings;
use crate::nodes::NodeStatus;

pub(super) fn readiness(status: &NodeStatus, findings: &mut Findings) {
    for problem in &status.problems {
        let (what, remedy) = (printable(&problem.what), printable(&problem.remedy));
        if problem.is_fault() {
            findings.fault("not-ready", what, remedy);
        } else if !findings.mention(&what) {
            findings.warning("node-warning", what, remedy);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        doctor::finding::Severity,
        nodes::test_support::{problem, status},
    };

    fn found(change: Value) -> Vec<(Severity, String)> {
        let mut findings = Findings::default();
        readiness(&status(1, change), &mut findings);
        findings.0.into_iter().map(|it| (it.severity, it.what)).collect()
    }

    #[test]
    fn problems_that_make_the_node_not_ready_are_faults() {
        let problems = [
            problem("a_newer_check", "down", "behind: pruned"),
            problem("signer", "degraded", "no votes"),
            problem("history", "warning", "pruned"),
            problem("paused", "warning", "paused"),
        ];
        let wanted = [
            (Severity::Fault, "behind: pruned".to_owned()),
            (Severity::Fault, "no votes".to_owned()),
            (Severity::Warning, "paused".to_owned()),
        ];
        assert_eq!(found(json!({ "ready": false, "problems": problems })), wanted);
    }
}
