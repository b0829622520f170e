//! `[log]`: what is logged, and how.

use ande_telemetry::{LogConfig, LogFormat};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tracing::level_filters::LevelFilter;

use super::checker::Checker;

/// What the log calls the engine library. It reports every try to reach a peer that is away.
const ENGINE_TARGETS: &str = "arc_malachitebft";
/// Its error for each message of a node without peers. The node itself says when it lacks some.
const ALONE: &str = "NoPeersSubscribedToTopic";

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
        let words = || raw.filter.split(',').filter(|word| !word.is_empty() && !word.contains('='));
        if !words().any(|word| word.parse::<LevelFilter>().is_ok())
            && !raw.filter.split(',').any(|directive| directive.starts_with("ande"))
            && let Some(word) = words().next()
        {
            self.remarks.push(format!(
                "log.filter: \"{word}\" is no level, so the node logs nothing of its own; write error, warn, info, debug or trace"
            ));
        }
        let log = LogConfig {
            filter: raw.filter,
            format: raw.format,
            repetitive: &[ENGINE_TARGETS],
            harmless: &[ALONE],
        };
        if let Err(error) = log.check() {
            self.problem(format!("log.filter: {error}"));
        }
        log
    }
}
