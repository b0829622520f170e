//! Logging setup. Logs go to standard error, which leaves standard output to command results.

use std::io::IsTerminal as _;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tracing_subscriber::{EnvFilter, fmt, layer::SubscriberExt as _, util::SubscriberInitExt as _};

use crate::telemetry::{TelemetryError, repeats::Repeats};

/// Appended to every filter. Below `info`, this crate logs whole URLs, including keys and
/// passwords.
const WITH_SECRETS: &str = "alloy_transport_http=info";

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// Writes human-readable lines.
    #[default]
    Text,
    /// Writes one JSON object per line.
    Json,
}

/// What is logged, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// Filter directives, for example `info,ande_l1=debug`.
    pub filter: String,
    /// The format of log lines.
    pub format: LogFormat,
    /// Target prefixes whose identical warnings and errors are logged at most once in ten minutes.
    pub repetitive: &'static [&'static str],
}

impl LogConfig {
    /// Validates the filter.
    ///
    /// # Errors
    /// A malformed filter.
    pub fn check(&self) -> Result<(), TelemetryError> {
        parse_filter(&self.filter).map(drop)
    }
}

impl Default for LogConfig {
    fn default() -> Self {
        Self { filter: "info".to_owned(), format: LogFormat::Text, repetitive: &[] }
    }
}

/// Installs the process-wide subscriber. Call once, before anything logs.
///
/// # Errors
/// A malformed filter, or a subscriber that is already installed.
pub fn init_tracing(config: &LogConfig) -> Result<(), TelemetryError> {
    let filter = parse_filter(&config.filter)?;
    let registry =
        tracing_subscriber::registry().with(filter).with(Repeats::new(config.repetitive));
    let installed = match config.format {
        LogFormat::Text => {
            let colour = std::io::stderr().is_terminal();
            registry.with(fmt::layer().with_writer(std::io::stderr).with_ansi(colour)).try_init()
        }
        LogFormat::Json => registry
            .with(fmt::layer().json().flatten_event(true).with_writer(std::io::stderr))
            .try_init(),
    };
    installed.map_err(|_| TelemetryError::AlreadySet)
}

fn parse_filter(filter: &str) -> Result<EnvFilter, TelemetryError> {
    EnvFilter::try_new(format!("{filter},{WITH_SECRETS}")).map_err(|error| TelemetryError::Filter {
        filter: filter.to_owned(),
        reason: error.to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_are_checked() {
        assert!(parse_filter("info,ande_l1=debug").is_ok());
        let refused = parse_filter("info,ande_l1=loud");
        std::assert_matches!(refused, Err(TelemetryError::Filter { .. }));
    }

    #[test]
    fn no_filter_shows_the_urls_of_endpoints() {
        for filter in ["trace", "debug,alloy_transport_http=trace"] {
            let registry = tracing_subscriber::registry().with(parse_filter(filter).unwrap());
            tracing::subscriber::with_default(registry, || {
                assert!(!tracing::debug_span!(target: "alloy", "other").is_disabled());
                let span = tracing::debug_span!(target: "alloy_transport_http::reqwest", "url");
                assert!(span.is_disabled(), "{filter}");
            });
        }
    }

    #[test]
    fn second_installation_is_refused() {
        let config = LogConfig::default();
        assert!(init_tracing(&config).is_ok());
        assert!(matches!(init_tracing(&config), Err(TelemetryError::AlreadySet)));
    }
}
