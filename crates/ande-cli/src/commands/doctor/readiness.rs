//! Reports every reason and warning in the `/readyz` response of the running node.

use ande_config::NodeConfig;
use serde::Deserialize;
use serde_json::Value;

use super::finding::{Findings, whole};
use crate::{config_file::local_url, output::printable};

#[derive(Debug, Deserialize)]
struct Readiness {
    ready: bool,
    /// Older versions send only `checks`.
    #[serde(default)]
    reasons: Vec<Reason>,
    checks: Value,
    warnings: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Reason {
    what: String,
    remedy: String,
}

const SEE_MANUAL: &str = "see docs/operators/troubleshooting.md";

pub(super) async fn readiness(
    http: &reqwest::Client,
    config: &NodeConfig,
    findings: &mut Findings,
) {
    let url = format!("{}/readyz", local_url(config.ops_listen).trim_end_matches('/'));
    match async { http.get(url).send().await?.json().await }.await {
        Ok(readiness) => report(&readiness, findings),
        Err(error) => findings.fault(
            "not-ready",
            format!("the node runs, but /readyz does not respond: {}", whole(&error)),
            "check the node's log and the machine's load",
        ),
    }
}

fn report(readiness: &Readiness, findings: &mut Findings) {
    for Reason { what, remedy } in &readiness.reasons {
        findings.fault("not-ready", printable(what), printable(remedy));
    }
    if !readiness.ready && readiness.reasons.is_empty() {
        let what = format!("the node is not ready; its checks are {}", readiness.checks);
        findings.fault("not-ready", printable(&what), SEE_MANUAL);
    }
    for warning in readiness.warnings.iter().map(|warning| printable(warning)) {
        if !findings.mention(&warning) {
            findings.warning("node-warning", warning, SEE_MANUAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{super::finding::Severity, *};

    fn found(response: Value) -> Vec<(Severity, String)> {
        let mut findings = Findings::default();
        report(&serde_json::from_value(response).unwrap(), &mut findings);
        findings.0.into_iter().map(|it| (it.severity, it.what)).collect()
    }

    #[test]
    fn reasons_are_faults_and_other_warnings_are_warnings() {
        let reason = |what| json!({ "check": "new", "what": what, "remedy": "act" });
        let response = json!({
            "ready": false,
            "reasons": [reason("behind: pruned"), reason("drained")],
            "checks": {},
            "warnings": ["pruned", "paused"],
        });
        let wanted = [
            (Severity::Fault, "behind: pruned".to_owned()),
            (Severity::Fault, "drained".to_owned()),
            (Severity::Warning, "paused".to_owned()),
        ];
        assert_eq!(found(response), wanted);
    }

    #[test]
    fn an_older_node_that_is_not_ready_is_a_fault() {
        let response = |ready| json!({ "ready": ready, "checks": { "db": ready }, "warnings": [] });
        assert_eq!(found(response(true)), []);
        let found = found(response(false));
        assert!(matches!(&found[..], [(Severity::Fault, what)] if what.contains("\"db\":false")));
    }
}
