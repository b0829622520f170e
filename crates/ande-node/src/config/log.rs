//! `[log]`: what is logged, and how.

use ande_telemetry::{LogConfig, LogFormat};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// What the log calls the engine library. It reports every try to reach a peer that is away.
const ENGINE_TARGETS: &str = "arc_malachitebft";

/// `[log]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawLog {
    /// `tracing` filter.
    pub filter: String,
    /// Form.
    pub format: LogFormat,
}

impl Default for RawLog {
    fn default() -> Self {
        Self { filter: "info,arc_malachitebft_network=warn".into(), format: LogFormat::Text }
    }
}

impl Checker {
    pub(super) fn log(&mut self, raw: RawLog) -> LogConfig {
        let log =
            LogConfig { filter: raw.filter, format: raw.format, repetitive: &[ENGINE_TARGETS] };
        if let Err(error) = log.check() {
            self.problem(format!("log.filter: {error}"));
        }
        log
    }
}
