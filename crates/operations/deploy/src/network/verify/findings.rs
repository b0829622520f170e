//! The result of a verification.

use std::fmt::Debug;

use serde::Serialize;

/// The result of a comparison, in whole sentences.
#[derive(Debug, Default, Serialize)]
pub struct Findings {
    /// Facts that contradict the file.
    pub differences: Vec<String>,
    /// Facts that a user should know, and that do not contradict the file.
    pub notes: Vec<String>,
    /// The known implementations that the bridge's proxies run. An unknown one is a difference.
    pub implementations: Vec<String>,
}

impl Findings {
    pub(super) fn expect<T: PartialEq + Debug>(&mut self, what: &str, found: &T, expected: &T) {
        self.explain(what, found, expected, "");
    }

    /// Like [`expect`](Self::expect). `cause` names the transaction that has set the value.
    pub(super) fn explain<T: PartialEq + Debug>(
        &mut self,
        what: &str,
        found: &T,
        expected: &T,
        cause: &str,
    ) {
        if found != expected {
            self.differences.push(format!("{what} is {found:?}, expected {expected:?}{cause}"));
        }
    }
}
