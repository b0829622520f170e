//! The error of [`files`](crate::files).

/// The definitions are inconsistent with each other or with the metrics table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("monitoring definitions:\n  {}", faults.join("\n  "))]
pub struct MonitoringError {
    /// One message per problem.
    pub faults: Vec<String>,
}
