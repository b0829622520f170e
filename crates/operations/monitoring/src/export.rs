//! The files that `ande monitoring export` writes for an operator's own nodes.

use std::fmt::Write as _;

use crate::{
    alerts, dashboards, prometheus,
    rules::{self, HEADER, quoted},
    runbooks,
};

const EXPORTED: &str = "# Written by `ande monitoring export`, which replaces this file.\n";
const TEMPLATE: &str = "# Written by `ande monitoring export`. You may edit this file.\n";

/// A listener that Prometheus scrapes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScrapeTarget {
    /// The label `instance`.
    pub name: String,
    /// `host:port`
    pub address: String,
}

/// The targets of one Prometheus server.
#[derive(Clone, Debug, Default)]
pub struct Site {
    /// The label `cluster` of every alert.
    pub cluster: String,
    /// The ops listeners of validators.
    pub validators: Vec<ScrapeTarget>,
    /// The ops listeners of followers and attesters.
    pub followers: Vec<ScrapeTarget>,
    /// The statistics listeners of HAProxy.
    pub haproxy: Vec<ScrapeTarget>,
}

/// One file of an export.
#[derive(Clone, Debug)]
pub struct ExportedFile {
    /// The path inside the export's directory.
    pub path: String,
    /// The content.
    pub text: String,
    /// Whether the operator fills the file in, so that a later export must keep it.
    pub is_template: bool,
}

/// Returns the Prometheus, Alertmanager and Grafana files for `site`, and the runbooks at the paths
/// that the alerts name.
#[must_use]
pub fn export(site: &Site) -> Vec<ExportedFile> {
    let mut files = Vec::new();
    let mut add = |path: &str, text: String, is_template: bool| {
        let text = text.replace(HEADER, if is_template { TEMPLATE } else { EXPORTED });
        files.push(ExportedFile { path: path.to_owned(), text, is_template });
    };
    let labels = [("cluster", &*quoted(&site.cluster))];
    add("prometheus.yml", prometheus::prometheus(&labels), true);
    add("alertmanager.yml", prometheus::alertmanager(), true);
    let nodes = targets(&site.validators, "") + &targets(&site.followers, "    role: follower\n");
    for (name, list) in [("sequencer", nodes), ("haproxy", targets(&site.haproxy, ""))] {
        // An empty file is not a list for Prometheus.
        let text = format!("{HEADER}{}", if list.is_empty() { "[]\n" } else { &list });
        add(&format!("targets/{name}.yml"), text, list.is_empty());
    }
    for (name, address) in prometheus::OWN_LISTENERS {
        let text = prometheus::targets_file(HEADER, &[(name, address)]);
        add(&format!("targets/{name}.yml"), text, true);
    }
    add("rules/recording.yml", rules::recording_rules(), false);
    add("rules/alerts.yml", rules::alert_rules(), false);
    for (name, text) in dashboards::files() {
        add(&format!("grafana/{name}"), text, false);
    }
    for alert in alerts::all() {
        add(&rules::runbook(alert.name), runbooks::page(alert), false);
    }
    files
}

/// Renders entries of a target file. The operator chose the names, so they are quoted.
fn targets(all: &[ScrapeTarget], more_labels: &str) -> String {
    let mut text = String::new();
    for ScrapeTarget { name, address } in all {
        let (name, address) = (quoted(name), quoted(address));
        let _ =
            write!(text, "- targets: [{address}]\n  labels:\n    instance: {name}\n{more_labels}");
    }
    text
}
