//! Rule files and their unit tests.

use std::{collections::BTreeSet, fmt::Write as _};

use crate::{
    Alert, Severity,
    alert::Case,
    alerts::{ALERTS, all},
    healthy,
    names::read,
    recording::RECORDINGS,
};

/// First line of every generated YAML file.
pub(crate) const HEADER: &str =
    "# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.\n";
/// The time between the samples of the unit tests.
const INTERVAL: &str = "15s";

/// The cause of this alert ends the process, and so its series, within seconds. The alert must keep
/// firing, because Alertmanager sends no notification for an alert that resolves within `group_wait`.
const OUTLIVES_ITS_NODE: &str = "AndeEngineHalted";
const KEEP_FIRING: &str = "        keep_firing_for: 15m\n";

/// A JSON string is a YAML string.
pub(crate) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Returns the path of an alert's runbook.
pub(crate) fn runbook(alert: &str) -> String {
    format!("docs/runbooks/{alert}.md")
}

pub(crate) fn recording_rules() -> String {
    let mut out = format!("{HEADER}groups:\n  - name: ande-recording\n    rules:\n");
    for rule in RECORDINGS {
        let _ = write!(out, "      - record: {}\n        expr: {}\n", rule.name, quoted(rule.expr));
    }
    out
}

pub(crate) fn alert_rules() -> String {
    let mut out = format!("{HEADER}groups:\n");
    for (group, alerts) in ALERTS {
        let _ = write!(out, "  - name: ande-{group}\n    rules:\n");
        for alert in *alerts {
            let keep = if alert.name == OUTLIVES_ITS_NODE { KEEP_FIRING } else { "" };
            let _ = write!(
                out,
                "      - alert: {}\n        expr: {}\n        for: {}\n{keep}        labels:\n          \
                 severity: {}\n        annotations:\n          summary: {}\n          \
                 description: {}\n          runbook: {}\n",
                alert.name,
                quoted(alert.expr),
                alert.hold,
                alert.severity.name(),
                quoted(alert.summary),
                quoted(alert.meaning),
                runbook(alert.name),
            );
        }
    }
    out
}

/// Returns the name and text of one test file per group of alerts, and of one for a healthy network.
pub(crate) fn tests() -> Vec<(String, String)> {
    const NO_FAULT: Case = Case { set: &[], down: &[], at: "65m", fires: &[], also: &[] };
    let quiet: Vec<&Alert> = all().filter(|alert| alert.severity != Severity::Heartbeat).collect();
    let mut healthy = test_file_head();
    for healthy::Quiet { name, set, times } in healthy::QUIET {
        test_head(&mut healthy, &format!("no alert {name}"), &Case { set, ..NO_FAULT }, &quiet);
        for at in *times {
            quiet.iter().for_each(|alert| silent(&mut healthy, alert, at));
        }
    }
    for (name, set) in healthy::LOOKALIKES {
        let case = Case { set, at: "12m", ..NO_FAULT };
        let alerts: Vec<&Alert> = all().filter(|alert| alert.name == *name).collect();
        test_head(&mut healthy, &format!("no {name} for what only looks like it"), &case, &alerts);
        alerts.iter().for_each(|alert| silent(&mut healthy, alert, case.at));
    }
    let mut files = vec![("healthy.yml".to_owned(), healthy)];
    for (group, alerts) in ALERTS {
        let mut text = test_file_head();
        for alert in *alerts {
            alert.cases.iter().for_each(|case| test(&mut text, alert, case));
        }
        files.push((format!("{group}.yml"), text));
    }
    files
}

fn test_file_head() -> String {
    format!(
        "{HEADER}rule_files:\n  - ../rules/recording.yml\n  - ../rules/alerts.yml\n\
         evaluation_interval: {INTERVAL}\ntests:\n"
    )
}

/// Starts a test with the input series that these alerts read.
fn test_head(out: &mut String, name: &str, case: &Case, alerts: &[&Alert]) {
    let _ = write!(out, "  - name: {name}\n    interval: {INTERVAL}\n    input_series:\n");
    let minutes = case.at.trim_end_matches('m').parse().unwrap_or(0);
    let read: BTreeSet<String> = alerts.iter().flat_map(|alert| read(alert.expr)).collect();
    for (series, values) in healthy::under(case, minutes) {
        if series.split_once('{').is_some_and(|(name, _)| read.contains(name)) {
            let _ = writeln!(out, "      - {{series: '{series}', values: '{values}'}}");
        }
    }
    out.push_str("    alert_rule_test:\n");
}

/// Writes a test that the fault fires the alert, and no other page except those in [`Case::also`].
fn test(out: &mut String, alert: &Alert, case: &Case) {
    let others: Vec<&Alert> = all()
        .filter(|other| other.severity == Severity::Page && other.name != alert.name)
        .filter(|other| !case.also.contains(&other.name))
        .collect();
    let together: Vec<&Alert> = others.iter().copied().chain([alert]).collect();
    test_head(out, alert.name, case, &together);
    others.iter().for_each(|other| silent(out, other, case.at));
    let _ = write!(
        out,
        "      - eval_time: {}\n        alertname: {}\n        exp_alerts:\n",
        case.at, alert.name
    );
    for labels in case.fires {
        let _ = write!(
            out,
            "          - exp_labels:\n              severity: {}\n",
            alert.severity.name()
        );
        let mut summary = alert.summary.to_owned();
        for (label, value) in *labels {
            let _ = writeln!(out, "              {label}: {}", quoted(value));
            summary = summary.replace(&format!("{{{{ $labels.{label} }}}}"), value);
        }
        let _ = write!(
            out,
            "            exp_annotations:\n              summary: {}\n              \
             description: {}\n              runbook: {}\n",
            quoted(&summary),
            quoted(alert.meaning),
            runbook(alert.name),
        );
    }
}

fn silent(out: &mut String, alert: &Alert, at: &str) {
    let _ = writeln!(out, "      - {{eval_time: {at}, alertname: {}, exp_alerts: []}}", alert.name);
}
