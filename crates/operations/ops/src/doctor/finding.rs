//! The findings that `ande doctor` reports.

use serde::Serialize;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// The node does not work with it.
    Fault,
    /// The node works, but an operator should check the finding.
    Warning,
    /// Nothing is wrong, and it is worth knowing.
    Note,
}

/// The result of a check, with its remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// Name of the check.
    pub check: &'static str,
    /// Whether the node works despite the finding.
    pub severity: Severity,
    /// The problem, without API keys.
    pub what: String,
    /// The action that the operator should take.
    pub remedy: String,
}

/// The findings of all checks.
#[derive(Debug, Default)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    pub(super) fn fault(
        &mut self,
        check: &'static str,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        self.add(check, Severity::Fault, what.into(), remedy.into());
    }

    pub(super) fn warning(
        &mut self,
        check: &'static str,
        what: impl Into<String>,
        remedy: impl Into<String>,
    ) {
        self.add(check, Severity::Warning, what.into(), remedy.into());
    }

    pub(super) fn note(&mut self, check: &'static str, what: String) {
        self.add(check, Severity::Note, what, "no action needed".to_owned());
    }

    fn add(&mut self, check: &'static str, severity: Severity, what: String, remedy: String) {
        let what = ande_util::secrets::without_secrets(&what);
        self.0.push(Finding { check, severity, what, remedy });
    }

    /// Returns whether a finding already contains this text.
    pub(super) fn mention(&self, text: &str) -> bool {
        let text = ande_util::secrets::without_secrets(text);
        self.0.iter().any(|finding| finding.what.contains(&text))
    }

    /// Returns whether a finding keeps the node from working.
    pub fn has_fault(&self) -> bool {
        self.0.iter().any(|finding| finding.severity == Severity::Fault)
    }
}

/// An error with its causes in one line.
pub(super) fn whole(error: &dyn std::error::Error) -> String {
    ande_client::text::printable(&ande_primitives::with_causes(error))
}
