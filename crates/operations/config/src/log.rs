//! `[log]`: what is logged, and how.

use ande_util::telemetry::{LogConfig, LogFormat};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tracing::level_filters::LevelFilter;

use super::checker::Checker;

/// Log targets that repeat the same warning for each retry or request while a fault lasts. The
/// first is Malachite, the consensus library.
const REPETITIVE: &[&str] = &[
    "arc_malachitebft",
    "ande_consensus_bft::network",
    "ande_sync::follower::blocks",
    "ande_sync::follower::engine",
    "ande_net::http_server::server",
    "ande_rpc::error",
    "ande_sequencer::chain::application",
    "ande_sequencer::pool::admission",
    "ande_store::journal",
];

/// `[log]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawLog {
    /// Log filter in the syntax of `tracing`: a level, optionally followed by levels for single
    /// modules, as in `info,ande_l1=debug`.
    pub filter: String,
    /// Format of log lines.
    pub format: LogFormat,
}

impl Default for RawLog {
    fn default() -> Self {
        // Malachite logs every vote of every validator at `info`. Gossipsub warns about each
        // message that a slow peer misses, and includes the whole message.
        Self {
            filter: "info,arc_malachitebft=warn,libp2p_gossipsub=error".into(),
            format: LogFormat::Text,
        }
    }
}

impl Checker {
    pub(super) fn log(&mut self, mut raw: RawLog) -> LogConfig {
        // Treat an empty filter as unset, like an empty environment variable.
        if raw.filter.trim().is_empty() {
            raw.filter = RawLog::default().filter;
        }
        // `EnvFilter` would treat a space as part of a target, and the directive would match
        // nothing.
        raw.filter = raw.filter.split(',').map(str::trim).collect::<Vec<_>>().join(",");
        let words = || raw.filter.split(',').filter(|word| !word.is_empty() && !word.contains('='));
        if !words().any(|word| word.parse::<LevelFilter>().is_ok())
            && !raw.filter.split(',').any(|directive| directive.starts_with("ande"))
            && let Some(word) = words().next()
        {
            self.remarks.push(format!(
                "log.filter: \"{word}\" is not a log level, so the node's own messages are not \
                 logged; use error, warn, info, debug or trace"
            ));
        }
        let log = LogConfig { filter: raw.filter, format: raw.format, repetitive: REPETITIVE };
        if let Err(error) = log.check() {
            self.problem(format!("log.filter: {error}"));
        }
        log
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;

    #[test]
    fn a_filter_may_have_spaces() {
        let mut raw = crate::usable();
        raw.log.filter = "ande_l1=debug, info ".into();
        let config = crate::NodeConfig::check(raw, Path::new("."), None).unwrap();
        assert_eq!(config.log.filter, "ande_l1=debug,info");
    }

    #[test]
    fn the_modules_that_repeat_themselves_exist() {
        for (name, module) in REPETITIVE.iter().filter_map(|target| target.split_once("::")) {
            let dir = name.trim_start_matches("ande_").replace('_', "-");
            let path = format!("{dir}/src/{}", module.replace("::", "/"));
            let mut paths = fs::read_dir("../..").unwrap().map(|g| g.unwrap().path().join(&path));
            let exists = paths.any(|path| path.is_dir() || path.with_extension("rs").is_file());
            assert!(exists, "{name}::{module}");
        }
    }
}
