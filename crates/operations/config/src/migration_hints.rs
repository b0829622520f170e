//! Names the ANDE equivalent of a flag, variable or key of ev-node, arturo or op-conductor.

use clap::error::{ContextKind, ContextValue};

const GUIDE: &str = "docs/chain-owners/migrate.md";

/// Prefixes of the other sequencers' environment variables.
const VARIABLES: [&str; 3] = ["OP_CONDUCTOR_", "CONDUCTOR_", "EVNODE_"];
/// Prefixes of ev-node's flags.
const FLAGS: [&str; 2] = ["evnode_", "rollkit_"];

/// Returns what replaces a setting. The name has no prefix and is in [`normal_form`].
fn replacement(name: &str) -> Option<&'static str> {
    Some(match name {
        "start" => "run `ande-node --config node.toml`",
        "raft" | "raft_enable" | "node_aggregator" => "set mode = \"raft\" on all nodes",
        "raft_node_id" | "raft_server_id" => "set name",
        "raft_raft_addr" | "consensus_addr" | "consensus_port" | "consensus_advertised" => {
            "set p2p.listen and p2p.advertise"
        }
        "peers" | "raft_peers" => "list all nodes as members of [[cluster]]",
        "raft_raft_dir" | "raft_storage_dir" => "set data_dir",
        "raft_bootstrap" | "health_interval_ms" | "healthcheck_interval" => "ANDE does not need it",
        "raft_heartbeat_timeout"
        | "raft_election_timeout"
        | "raft_leader_lease_timeout"
        | "raft_lease_timeout" => "set consensus.propose_timeout_ms",
        "raft_send_timeout" => "set consensus.vote_timeout_ms",
        "raft_snapshot_threshold" | "raft_trailing_logs" | "raft_snap_count" => "set evm.history",
        "node_block_time" => "set chain.block_time_ms",
        "identity" => "set keys.node",
        "bind_addr" => "pass --listen to `ande payloads`",
        "quorum_threshold" => "the quorum is a majority of the members of [[cluster]]",
        _ => return None,
    })
}

fn normal_form(name: &str) -> String {
    name.trim_start_matches('-').replace(['-', '.'], "_").to_ascii_lowercase()
}

fn advice(replacement: Option<&str>) -> String {
    replacement.map_or_else(|| format!("see {GUIDE}"), |text| format!("{text}; see {GUIDE}"))
}

/// Returns a hint if a flag, subcommand or key belongs to another sequencer. Omits a flag's value.
fn hint(word: &str) -> Option<String> {
    let word = word.split('=').next()?;
    let name = normal_form(word);
    let instead = match FLAGS.iter().find_map(|prefix| name.strip_prefix(prefix)) {
        Some(name) => replacement(name),
        None => Some(replacement(&name)?),
    };
    Some(format!("`{word}` belongs to another sequencer: {}", advice(instead)))
}

/// Returns a hint to append to a parse error if the unknown key belongs to another sequencer.
pub(crate) fn key_hint(error: &figment::Error) -> String {
    let figment::error::Kind::UnknownField(key, _) = &error.kind else { return String::new() };
    hint(key).map_or_else(String::new, |hint| format!("; {hint}"))
}

/// Returns hints for a command line that was rejected for another sequencer's flag or subcommand.
#[must_use]
pub fn flag_hints(error: &clap::Error, words: impl Iterator<Item = String>) -> Vec<String> {
    let kinds = [ContextKind::InvalidArg, ContextKind::InvalidSubcommand];
    let is_foreign =
        |kind| matches!(error.get(kind), Some(ContextValue::String(word)) if hint(word).is_some());
    if !kinds.into_iter().any(is_foreign) {
        return Vec::new();
    }
    words
        .filter(|word| word.starts_with("--") || word == "start")
        .filter_map(|it| hint(&it))
        .collect()
}

/// Returns a warning for each non-empty variable of ev-node, arturo or op-conductor in the process
/// environment.
#[must_use]
pub fn ignored_variables() -> Vec<String> {
    let set = std::env::vars_os().filter(|(_, value)| !value.is_empty());
    set.filter_map(|(name, _)| variable_remark(name.to_str()?)).collect()
}

fn variable_remark(name: &str) -> Option<String> {
    let setting = VARIABLES.iter().find_map(|prefix| name.strip_prefix(prefix))?;
    Some(format!("{name} has no effect: {}", advice(replacement(&normal_form(setting)))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_of_other_sequencers_get_a_warning() {
        for (name, words) in [
            ("OP_CONDUCTOR_IDENTITY", "keys.node"),
            ("CONDUCTOR_BIND_ADDR", "--listen"),
            ("OP_CONDUCTOR_RAFT_STORAGE_DIR", "data_dir"),
            ("EVNODE_ANYTHING", GUIDE),
        ] {
            let remark = variable_remark(name).unwrap();
            assert!(remark.starts_with(name) && remark.contains(words), "{remark}");
        }
        assert_eq!(variable_remark("HOME"), None);
    }

    #[test]
    fn flags_of_other_sequencers_get_a_hint() {
        let hints = |line: &str| {
            let command = clap::Command::new("ande-node").subcommand(clap::Command::new("resync"));
            let error = command.try_get_matches_from(line.split(' ')).unwrap_err();
            flag_hints(&error, line.split(' ').map(str::to_owned)).join("\n")
        };
        let start = hints("ande-node start --evnode.raft.raft_dir=SECRET --rollkit.da.address x");
        assert_eq!(start.lines().count(), 3, "{start}");
        assert!(start.contains("data_dir") && !start.contains("SECRET"), "{start}");
        assert!(hints("ande-node --health-interval-ms 5").contains("does not need"));
        assert_eq!(hints("ande-node --typo --peers a"), "");
    }
}
