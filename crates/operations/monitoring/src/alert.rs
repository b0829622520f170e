//! The definition of an alert, its runbook and its test.

/// How urgently an alert is routed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Needs an immediate response, typically because the chain has stalled or soon will.
    Page,
    /// Can wait for working hours.
    Ticket,
    /// Always fires, as a dead man's switch for the alerting pipeline.
    Heartbeat,
}

impl Severity {
    /// Returns the value of the `severity` label.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Page => "page",
            Self::Ticket => "ticket",
            Self::Heartbeat => "heartbeat",
        }
    }
}

/// An alert rule with its runbook and its unit tests.
#[derive(Clone, Copy, Debug)]
pub struct Alert {
    /// The name, by which operators route the alert.
    pub name: &'static str,
    /// The urgency.
    pub severity: Severity,
    /// The condition, in PromQL.
    pub expr: &'static str,
    /// How long the condition must hold before the alert fires (Prometheus's `for`).
    pub hold: &'static str,
    /// One line; `{{ $labels.x }}` stands for a label.
    pub summary: &'static str,
    /// The description, in a few sentences. It must not contain templates or relative links.
    pub meaning: &'static str,
    /// Diagnostic commands. The runbook index explains `$OPS` and the other variables.
    pub look: &'static [&'static str],
    /// The runbook's numbered steps. Links are relative to `docs/runbooks/`.
    pub act: &'static [&'static str],
    /// The alerts that Alertmanager suppresses while this alert fires.
    pub hides: &'static [&'static str],
    /// Faults that must trigger the alert, one for each alternative of the condition.
    pub cases: &'static [Case],
}

/// A fault in an otherwise healthy network, for the unit test of an alert.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// Series that differ from the healthy network, in `promtool` notation. Empty values remove a
    /// series. A name without labels applies to every running node.
    pub set: &'static [(&'static str, &'static str)],
    /// Nodes that are down.
    pub down: &'static [&'static str],
    /// When the alert must fire.
    pub at: &'static str,
    /// Labels of each firing alert, apart from the severity.
    pub fires: &'static [&'static [(&'static str, &'static str)]],
    /// Other `page` alerts that the same fault may trigger.
    pub also: &'static [&'static str],
}
