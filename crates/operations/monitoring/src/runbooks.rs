//! Renders one runbook page per alert, and their index.

use std::fmt::Write as _;

use crate::{
    Alert, Severity,
    alerts::{ALERTS, all},
};

/// Note for Markdown readers.
const HEADER: &str =
    "<!-- Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit. -->\n\n";

/// The shell variables that runbook commands use: name, example value and meaning.
const VARIABLES: [(&str, &str, &str); 11] = [
    ("PROM", "http://127.0.0.1:9093", "Prometheus"),
    ("OPS", "http://127.0.0.1:9090", "ops listener of the affected node (`ops.listen`)"),
    ("RPC", "http://127.0.0.1:8545", "public JSON-RPC of that node"),
    ("LOG", "node-1/node.log", "file that receives that node's log (standard error)"),
    ("DATA", "node-1/data", "that node's data directory"),
    ("SIGNER", "0x...", "address of its validator key, `.node.signer` of `/status`"),
    ("POSTER", "0x...", "address of the key that pays for batches"),
    ("LB_STATS", "http://127.0.0.1:8404", "statistics listener of HAProxy"),
    ("L1", "http://127.0.0.1:18545", "JSON-RPC of the settlement chain (L1)"),
    ("CONSENSUS", "0x...", "`AndeConsensus`, `.l1.consensus` of `/status`"),
    (
        "COORDINATOR",
        "0x...",
        "current coordinator: `cast call $CONSENSUS 'coordinator()(address)' --rpc-url $L1`",
    ),
];

pub(crate) fn index() -> String {
    let mut out = format!(
        "{HEADER}# Runbooks\n\nEach alert in `monitoring/rules/alerts.yml` has a runbook. Severity \
         `page` needs an immediate response, typically because the chain has stalled or soon will. \
         Severity `ticket` can wait for working hours.\n\nThe commands need `curl`, `jq`, \
         `promtool` (part of Prometheus), `cast` (part of Foundry) and the following variables. \
         The values shown are those of a local devnet.\n\n"
    );
    for (name, value, what) in VARIABLES {
        let _ = writeln!(out, "    {name}={value:<24} # {}", what.replace('`', ""));
    }
    for (group, alerts) in ALERTS {
        let _ = write!(out, "\n## {group}\n\n| Alert | Severity | Summary |\n|---|---|---|\n");
        for alert in *alerts {
            let name = alert.name;
            let summary = plain(alert.summary);
            let _ =
                writeln!(out, "| [{name}]({name}.md) | {} | {summary} |", alert.severity.name());
        }
    }
    out
}

/// Returns a summary with Prometheus's template syntax replaced by plain words.
fn plain(summary: &str) -> String {
    summary
        .replace("{{ $labels.instance }}", "a node")
        .replace("{{ $labels.", "*")
        .replace(" }}", "*")
}

pub(crate) fn page(alert: &Alert) -> String {
    let hold =
        if alert.hold == "0s" { "immediately".into() } else { format!("after {}", alert.hold) };
    let mut out = format!(
        "{HEADER}# {}\n\nSeverity `{}`. Fires {hold}: {}.\n\n## What it means\n\n{}\n\n\
         ## Diagnosis\n\nEvaluate the alert's condition:\n\n    \
         promtool query instant $PROM '{}'\n",
        alert.name,
        alert.severity.name(),
        plain(alert.summary),
        alert.meaning,
        alert.expr,
    );
    if !alert.look.is_empty() {
        out.push_str(
            "\nThese commands show more. The [index](README.md) explains `$OPS` and the other \
             variables.\n\n",
        );
        for command in alert.look {
            let _ = writeln!(out, "    {command}");
        }
    }
    out.push_str("\n## What to do\n\n");
    for (number, step) in alert.act.iter().enumerate() {
        let _ = writeln!(out, "{}. {step}", number + 1);
    }
    let hidden: Vec<&str> =
        all().filter(|other| other.hides.contains(&alert.name)).map(|other| other.name).collect();
    if !hidden.is_empty() {
        let _ = write!(
            out,
            "\nAlertmanager suppresses this alert while one of these more specific alerts fires: \
             {}.\n",
            hidden.join(", ")
        );
    }
    if alert.severity == Severity::Heartbeat {
        out.push_str("\nThis is the only alert that always fires.\n");
    }
    out
}
