//! The findings that `ande doctor` reports.

use serde::Serialize;

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Severity {
    /// The node does not work with it.
    Fault,
    /// The node works, but an operator should check the finding.
    Warning,
    /// Nothing is wrong, and it is worth knowing.
    Note,
}

/// One thing, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Finding {
    /// Name of the check.
    pub(super) check: &'static str,
    pub(super) severity: Severity,
    pub(super) what: String,
    pub(super) remedy: String,
}

/// Everything that was found.
#[derive(Debug, Default)]
pub(super) struct Findings(pub(super) Vec<Finding>);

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
        let what = ande_keys::without_secrets(&what);
        self.0.push(Finding { check, severity, what, remedy });
    }

    /// Returns whether a finding already contains this text.
    pub(super) fn mention(&self, text: &str) -> bool {
        let text = ande_keys::without_secrets(text);
        self.0.iter().any(|finding| finding.what.contains(&text))
    }

    pub(super) fn has_fault(&self) -> bool {
        self.0.iter().any(|finding| finding.severity == Severity::Fault)
    }
}

/// An error with its causes in one line.
pub(super) fn whole(error: &dyn std::error::Error) -> String {
    ande_client::text::printable(&ande_primitives::with_causes(error))
}
