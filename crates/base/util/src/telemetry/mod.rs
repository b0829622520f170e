//! Metrics and logging for a node.
//!
//! # Metrics
//!
//! One table, [`METRICS`], defines the name, kind, unit, labels and help text of every metric. The
//! handles in [`Metrics`], the Prometheus export ([`Metrics::render`]), the reference page
//! ([`metrics_markdown`]) and the checks of dashboards and alerts all derive from that table.
//! Metric names and label values are a stable interface. Add a metric only if a service updates it.
//!
//! Label values come from fixed sets, or from the validator set, so that no client can inflate the
//! number of series. [`openmetrics_to_text`] converts OpenMetrics output, such as that of the
//! consensus library, to Prometheus's text format 0.0.4.
//!
//! # Logging
//!
//! [`init_tracing`] installs the process-wide `tracing` subscriber from a [`LogConfig`]. It logs to
//! standard error, suppresses repeated warnings from the targets in [`LogConfig::repetitive`], and
//! never enables the HTTP transport's debug output, which contains credentials.
//!
//! A log target is a module path, so moving a module changes its target.

mod error;
mod export;
mod handles;
mod labels;
mod logging;
mod repeats;
mod table;

pub use error::TelemetryError;
pub use export::{METRICS_CONTENT_TYPE, metrics_markdown, openmetrics_to_text, sample};
pub use handles::{Counter, CounterFamily, FloatGauge, Gauge, GaugeFamily, Histogram, Labels};
pub use labels::{
    AcceptanceLabels, AttesterLabels, BatchStateLabels, BuildLabels, DaLabels, HeadLabels,
    MethodLabels, PeerLabels, PoolDropLabels, PoolRefusalLabels, ProposerLabels, RejectionLabels,
    SubscriptionEndLabels, TopicLabels, ValidatorLabels, ValidatorStatusLabels,
};
pub use logging::{LogConfig, LogFormat, init_tracing};
pub use table::{METRICS, MetricKind, MetricSpec, MetricTable, Metrics};
