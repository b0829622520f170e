//! Prometheus rules, alerts, runbooks and Grafana dashboards, defined as Rust data.
//!
//! [`files`] renders the definitions, and `cargo xtask gen` writes the result to `monitoring/`,
//! `docs/runbooks/` and `docs/metrics.md`. Edit the definitions here, never the generated files.
//! [`export()`] renders them for an operator's own nodes.
//!
//! An [`Alert`] in [`ALERTS`] holds its PromQL condition, its runbook and its test [`Case`]s. A
//! [`Recording`] in [`RECORDINGS`] is a recording rule that several alerts or panels share. A
//! [`Dashboard`] in [`DASHBOARDS`] consists of [`Row`]s of [`Panel`]s.
//!
//! # Invariants
//!
//! [`files`] fails if a query or runbook names an unknown metric or alert, or if a metric of
//! `ande_util::telemetry` appears on no dashboard.
//!
//! Each [`Case`] becomes a `promtool` unit test, which injects one fault into the series of a
//! healthy four-node network. The fault must fire the alert, and no other `page` alert except those
//! in [`Case::also`]. Without a fault, only the heartbeat alert may fire.
//!
//! Alert names and dashboard UIDs are a stable interface, because operators route and link by them.

mod alert;
mod alerts;
mod check;
mod dashboards;
mod error;
mod export;
mod healthy;
mod names;
mod prometheus;
mod recording;
mod rules;
mod runbooks;

use std::collections::BTreeMap;

pub use alert::{Alert, Case, Severity};
pub use alerts::ALERTS;
pub use dashboards::{DASHBOARDS, Dashboard, Kind, Panel, Row, Target};
pub use error::MonitoringError;
pub use export::{ExportedFile, ScrapeTarget, Site, export};
pub use prometheus::{follower_target, targets_file};
pub use recording::{RECORDINGS, Recording};

/// Directories whose files all come from [`files`].
pub const GENERATED_DIRS: [&str; 5] = [
    "monitoring/rules",
    "monitoring/tests",
    "monitoring/targets",
    "monitoring/grafana/dashboards",
    "docs/runbooks",
];

/// Returns the text of every generated file, keyed by its path in the repository.
///
/// # Errors
/// The definitions are inconsistent with each other or with the metrics table.
pub fn files() -> Result<BTreeMap<String, String>, MonitoringError> {
    let faults = check::faults();
    if !faults.is_empty() {
        return Err(MonitoringError { faults });
    }
    let mut files = BTreeMap::new();
    let mut add = |path: String, text: String| files.insert(path, text);
    let labels = [("cluster", "ande-testnet"), ("environment", "testnet")];
    add("monitoring/prometheus.yml".into(), prometheus::prometheus(&labels));
    add("monitoring/alertmanager.yml".into(), prometheus::alertmanager());
    for (name, text) in prometheus::targets() {
        add(format!("monitoring/targets/{name}"), text);
    }
    add("monitoring/rules/recording.yml".into(), rules::recording_rules());
    add("monitoring/rules/alerts.yml".into(), rules::alert_rules());
    for (name, text) in rules::tests() {
        add(format!("monitoring/tests/{name}"), text);
    }
    for alert in alerts::all() {
        add(rules::runbook(alert.name), runbooks::page(alert));
    }
    add("docs/runbooks/README.md".into(), runbooks::index());
    add("docs/metrics.md".into(), ande_util::telemetry::metrics_markdown());
    for (name, text) in dashboards::files() {
        add(format!("monitoring/grafana/{name}"), text);
    }
    Ok(files)
}

/// Returns `(location, expression)` for every panel query and recording rule, with Grafana's
/// variables substituted.
#[must_use]
pub fn live_queries() -> Vec<(String, String)> {
    let rules = RECORDINGS.iter().map(|rule| (rule.name.to_owned(), rule.name.to_owned()));
    dashboards::queries().into_iter().chain(rules).collect()
}

/// Every query of every panel as a file of recording rules, so that `promtool` can check their
/// syntax.
#[must_use]
pub fn panel_queries_as_rules() -> String {
    dashboards::queries_as_rules()
}
