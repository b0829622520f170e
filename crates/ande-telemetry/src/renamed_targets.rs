//! Keeps log filters working that name a crate or module of v0.2.0.
//!
//! `EnvFilter` matches a directive against an event's target by string prefix, and the directive
//! with the longest target wins. [`with_renamed_targets`] works out which level each moved module
//! had under its old path, and adds a directive if the module would get another level under its
//! new path.

use std::collections::BTreeSet;

use tracing::level_filters::LevelFilter;

/// Moved crates and modules, as (old path, new path). An entry covers the submodules too, so a
/// module needs its own entry only if it logs and its path changed below the parent's entry.
const RENAMED: &[(&str, &str)] = &[
    ("ande_batch", "ande_batch_codec"),
    ("ande_consensus", "ande_consensus_api"),
    ("ande_cores", "ande_parallel"),
    ("ande_follow", "ande_follower"),
    ("ande_pool", "ande_txpool"),
    ("ande_ports", "ande_test_ports"),
    ("ande_node", "ande_keys"),
    ("ande_node", "ande_membership"),
    ("ande_node", "ande_sync"),
    ("ande_node::config", "ande_config"),
    ("ande_node::data_layer", "ande_config::data_layer"),
    ("ande_node::node::alarm", "ande_node::node::fraud_alarm"),
    ("ande_node::node::departure", "ande_membership::departure"),
    ("ande_node::node::history", "ande_sync::pruner"),
    ("ande_node::node::sign_guard", "ande_node::node::slashing_protection"),
    ("ande_node::settlement", "ande_node::node::l1"),
    ("ande_node::settlement", "ande_node::preflight::deployment"),
    ("ande_batcher::follower", "ande_batcher::batch_tracker"),
    ("ande_follow::state", "ande_follower::state_sync"),
    ("ande_store::guard", "ande_slashing_protection"),
];

/// One directive of a filter: `target[selector]=level`.
#[derive(Clone, Copy)]
struct Directive<'a> {
    /// The target prefix. Empty for the default level.
    target: &'a str,
    /// The span and field selector with its brackets, or empty.
    selector: &'a str,
    level: &'a str,
}

impl<'a> Directive<'a> {
    /// Splits a directive without validating it. `EnvFilter` reports syntax errors.
    fn parse(text: &'a str) -> Self {
        if text.parse::<LevelFilter>().is_ok() {
            return Self { target: "", selector: "", level: text };
        }
        let (target, rest) = text.split_at(text.find(['[', '=']).unwrap_or(text.len()));
        let (selector, level) = rest.split_at(rest.rfind(']').map_or(0, |at| at + 1));
        Self { target, selector, level: level.strip_prefix('=').unwrap_or("trace") }
    }
}

/// Returns `filter` plus the directives that make its old paths apply to the new ones.
///
/// A directive that names a module's new path wins over every directive for its old path.
pub(crate) fn with_renamed_targets(filter: &str) -> String {
    let texts = filter.split(',').map(str::trim).filter(|text| !text.is_empty());
    let directives: Vec<Directive<'_>> = texts.map(Directive::parse).collect();
    let moves = moves(&directives);
    let mut expanded = filter.to_owned();
    for selector in directives.iter().map(|it| it.selector).collect::<BTreeSet<_>>() {
        let given: Vec<_> =
            directives.iter().copied().filter(|it| it.selector == selector).collect();
        let mut effective = given.clone();
        for (old, new) in &moves {
            if given.iter().any(|it| new.starts_with(it.target) && !old.starts_with(it.target)) {
                continue;
            }
            let wanted = level_of(&given, old);
            if wanted == level_of(&effective, new) {
                continue;
            }
            // `off` keeps a directive that was added for the new parent from enabling this module.
            if let Some(level) = wanted.or_else(|| selector.is_empty().then_some("off")) {
                effective.push(Directive { target: new, selector, level });
                expanded.push_str(&format!(",{new}{selector}={level}"));
            }
        }
    }
    expanded
}

/// Returns [`RENAMED`] plus an entry for each directive that names a submodule of an old path.
/// A parent comes before its submodules.
fn moves<'a>(directives: &[Directive<'a>]) -> Vec<(&'a str, String)> {
    let mut moves = Vec::new();
    for &(old, new) in RENAMED {
        for Directive { target, .. } in directives {
            if let Some(rest) = target.strip_prefix(old).filter(|rest| rest.starts_with("::")) {
                moves.push((*target, format!("{new}{rest}")));
            }
        }
    }
    // The sort is stable, so an entry of the table overrides a derived entry for the same path.
    moves.extend(RENAMED.iter().map(|&(old, new)| (old, new.to_owned())));
    moves.sort_by_key(|(_, new)| new.len());
    moves
}

/// Returns the level of the longest directive that matches `target`. The last of equals wins.
fn level_of<'a>(directives: &[Directive<'a>], target: &str) -> Option<&'a str> {
    let matching = directives.iter().filter(|it| target.starts_with(it.target));
    matching.max_by_key(|it| it.target.len()).map(|it| it.level)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tracing::{Level, enabled};
    use tracing_subscriber::{EnvFilter, layer::SubscriberExt as _};

    use super::*;

    fn filtered<T>(filter: &str, run: impl FnOnce() -> T) -> T {
        let filter = EnvFilter::try_new(with_renamed_targets(filter)).unwrap();
        tracing::subscriber::with_default(tracing_subscriber::registry().with(filter), run)
    }

    /// Asserts the most verbose level that a subscriber with this filter enables for each target.
    macro_rules! assert_levels {
        ($filter:expr, $($target:literal => $level:literal),+ $(,)?) => {
            filtered($filter, || {$(
                let levels = [
                    (enabled!(target: $target, Level::TRACE), "trace"),
                    (enabled!(target: $target, Level::DEBUG), "debug"),
                    (enabled!(target: $target, Level::INFO), "info"),
                    (enabled!(target: $target, Level::WARN), "warn"),
                    (enabled!(target: $target, Level::ERROR), "error"),
                ];
                let level = levels.iter().find(|it| it.0).map_or("off", |it| it.1);
                assert_eq!(level, $level, "{} under {}", $target, $filter);
            )+})
        };
    }

    #[test]
    fn an_old_crate_name_applies_to_the_renamed_crate() {
        assert_levels!("info,ande_pool=debug", "ande_txpool::pool" => "debug", "ande_l1" => "info");
        assert_levels!("ande_pool", "ande_txpool" => "trace", "ande_l1" => "off");
        assert_levels!("debug,ande_pool=off", "ande_txpool" => "off");
        assert_levels!("ande_pool=trace,ande_pool=warn", "ande_txpool" => "warn");
        assert_levels!(
            "info,ande_follow::relay=trace",
            "ande_follower::relay" => "trace",
            "ande_follower::engine" => "info",
        );
    }

    #[test]
    fn ande_node_covers_the_crates_that_were_split_from_it() {
        assert_levels!(
            "warn,ande_node=debug",
            "ande_node::node" => "debug",
            "ande_config::data_layer::celestia" => "debug",
            "ande_keys" => "debug",
            "ande_membership::cluster" => "debug",
            "ande_sync::pruner" => "debug",
            "ande_store" => "warn",
        );
    }

    #[test]
    fn an_old_module_path_enables_only_what_it_enabled_before() {
        assert_levels!(
            "info,ande_batcher::follower=debug",
            "ande_batcher::batch_tracker" => "debug",
            "ande_batcher::poster" => "info",
        );
        assert_levels!(
            "ande_node::config=debug",
            "ande_config::layers" => "debug",
            "ande_config::data_layer::celestia" => "off",
        );
        assert_levels!(
            "info,ande_node::node=debug,ande_node::cluster=trace",
            "ande_sync::pruner" => "debug",
            "ande_sync::rewind" => "info",
            "ande_membership::cluster::members" => "trace",
        );
    }

    #[test]
    fn the_longest_old_path_wins() {
        assert_levels!(
            "ande_node::node::history=trace,ande_node::node=warn,ande_node=debug",
            "ande_sync::pruner" => "trace",
            "ande_membership::departure" => "warn",
            "ande_sync::rewind" => "debug",
        );
    }

    #[test]
    fn a_directive_for_a_new_path_wins() {
        for filter in ["ande_pool=trace,ande_txpool=warn", "ande_txpool=warn,ande_pool=trace"] {
            assert_levels!(filter, "ande_txpool::pool" => "warn");
        }
        assert_levels!(
            "ande_sync=warn,ande_node=debug,ande_node::node::history=trace",
            "ande_sync::pruner" => "warn",
            "ande_membership" => "debug",
        );
    }

    #[test]
    fn span_selectors_are_carried_over() {
        filtered("warn,ande_pool[insert]=debug", || {
            assert!(!enabled!(target: "ande_txpool", Level::DEBUG));
            let _entered = tracing::info_span!(target: "ande_txpool", "insert").entered();
            assert!(enabled!(target: "ande_txpool", Level::DEBUG));
        });
    }

    #[test]
    fn a_filter_without_old_paths_is_unchanged() {
        for filter in ["", "info", "info,ande=debug,hyper=warn", "ande_follower::relay=trace"] {
            assert_eq!(with_renamed_targets(filter), filter);
        }
    }

    #[test]
    fn every_new_path_exists() {
        for (_, new) in RENAMED {
            let (name, module) = new.split_once("::").unwrap_or((new, "lib"));
            let path = format!("../{}/src/{}", name.replace('_', "-"), module.replace("::", "/"));
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
            assert!(path.is_dir() || path.with_extension("rs").is_file(), "{new}");
        }
    }
}
