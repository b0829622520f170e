//! The result of a diagnosis.

use std::{collections::BTreeMap, fmt::Write as _};

use serde::Serialize;

use super::cause::Cause;

/// Result of the diagnosis.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Diagnosis {
    /// Whether the chain is unusable, unless its operators have paused it.
    pub stalled: bool,
    /// The most important cause.
    pub cause: Cause,
    /// Highest height that is certified.
    pub(crate) height: u64,
    /// Round being decided.
    pub round: u32,
    /// Validators that do not take part, by id.
    pub(crate) missing: BTreeMap<u32, String>,
    /// One-line explanation.
    pub reason: String,
    /// The problems that the nodes report about themselves.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) problems: Vec<String>,
    /// The settings in which the validators differ, although they must not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) differences: Vec<String>,
}

impl Diagnosis {
    /// A stall without any known block or validator set.
    pub(super) fn before_blocks(cause: Cause, reason: String) -> Self {
        let (missing, problems, differences) = (BTreeMap::new(), Vec::new(), Vec::new());
        Self { stalled: true, cause, height: 0, round: 0, missing, reason, problems, differences }
    }

    /// Returns the reason, followed by one line for each problem and each setting that differs.
    pub fn lines(&self) -> String {
        let mut text = format!("{}\n", self.reason);
        for problem in &self.problems {
            let _ = writeln!(text, "{problem}");
        }
        for difference in &self.differences {
            let _ = writeln!(text, "settings differ: {difference}");
        }
        text
    }
}
