//! Support for the environment variables of IPPAN-L2 (`L2_LEADER` and so on), for operators who
//! migrate from it.
//!
//! A variable for a per-node setting overrides the file and is overridden by `ANDE_*`. Settings
//! that all nodes share stay in the file, and a variable that contradicts the file is an error. For
//! a variable that has no effect in ANDE, the node prints a warning at startup.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use ande_primitives::NodeId;
use ande_signing::keys::read_node_key;
use figment::{
    Metadata,
    value::{Empty, Value},
};
use url::Url;

use super::{
    ClusterConfig, ClusterMember, ConfigProblems, Mode, NodeConfig, checker::whole_millis,
    ignored_variables, origin::Variable,
};

/// IPPAN-L2 variables that do not start with `L2_` or `IPPAN_`.
const OTHERS: [&str; 4] = ["BATCHER_ENABLED", "BRIDGE_ENABLED", "LEADER_ID", "LEADER_TERM"];

/// Variables that either have the same effect as in IPPAN-L2 or cause an error.
const SAME: [&str; 11] = [
    "BATCHER_ENABLED",
    "LEADER_ID",
    "L2_DB_PATH",
    "L2_EPOCH_MS",
    "L2_FORWARD_TO_LEADER",
    "L2_LEADER",
    "L2_LEADER_ENDPOINTS",
    "L2_LEADER_MODE",
    "L2_LEADER_SET",
    "L2_NODE_KEY_PATH",
    "L2_NODE_PUBKEY",
];

/// Configuration keys that are cleared to make the node a follower.
const VOTING: [&str; 5] = [
    "keys.validator",
    "keys.validator_password",
    "keys.guard",
    "keys.poster",
    "keys.poster_password",
];

/// Returns whether a variable belongs to IPPAN-L2.
pub(super) fn is_l2_variable(name: &str) -> bool {
    name.starts_with("L2_") || name.starts_with("IPPAN_") || OTHERS.contains(&name)
}

/// The IPPAN-L2 variables that are set to a non-empty value.
#[derive(Debug)]
pub(super) struct L2Variables(BTreeMap<String, String>);

impl L2Variables {
    pub(super) fn of_process() -> Self {
        let texts = std::env::vars_os()
            .filter_map(|(name, text)| Some((name.into_string().ok()?, text.into_string().ok()?)));
        Self::new(texts)
    }

    fn new(variables: impl Iterator<Item = (String, String)>) -> Self {
        let trimmed = variables.map(|(name, text)| (name, text.trim().to_owned()));
        let mut all: BTreeMap<_, _> =
            trimmed.filter(|(name, text)| is_l2_variable(name) && !text.is_empty()).collect();
        if all.get("L2_LEADER_MODE").is_some_and(|mode| mode == Mode::Rotating.name()) {
            // `L2_LEADER` applies only with a single leader, in IPPAN-L2 as in ANDE.
            all.remove("L2_LEADER");
        }
        Self(all)
    }

    /// Returns the configuration values that the variables set.
    ///
    /// # Errors
    /// Every variable with an invalid value.
    pub(super) fn settings(&self) -> Result<Vec<Variable>, ConfigProblems> {
        let (mut settings, mut problems) = (Vec::new(), Vec::new());
        for (name, text) in &self.0 {
            let metadata = Metadata::named(format!("environment variable {name}"));
            match self.values(name, text) {
                Ok(values) => settings.extend(values.into_iter().map(|(key, value)| Variable {
                    metadata: metadata.clone(),
                    key: key.to_owned(),
                    value,
                })),
                Err(expected) => problems.push(format!("{name} = \"{text}\" is not {expected}")),
            }
        }
        if problems.is_empty() { Ok(settings) } else { Err(ConfigProblems(problems)) }
    }

    /// Returns the keys that one variable sets, or a description of the expected value.
    fn values(&self, name: &str, text: &str) -> Result<Vec<(&'static str, Value)>, &'static str> {
        Ok(match name {
            "LEADER_ID" => vec![("name", text.into())],
            "L2_DB_PATH" => vec![("data_dir", path(text)?)],
            "L2_NODE_KEY_PATH" => vec![("keys.node", path(text)?)],
            "L2_LISTEN_ADDR" => {
                vec![("rpc.listen", text.into()), ("rpc.serve_status", true.into())]
            }
            "BATCHER_ENABLED" => vec![("batcher.enabled", switch(text)?.into())],
            "L2_FORWARD_TO_LEADER" if switch(text)? => vec![("rpc.read_only", false.into())],
            "L2_LEADER" if !switch(text)? => {
                let forwards = self.0.get("L2_FORWARD_TO_LEADER").is_some_and(|it| is_on(it));
                let no_vote = VOTING.map(|key| (key, Empty::None.into()));
                no_vote.into_iter().chain([("rpc.read_only", (!forwards).into())]).collect()
            }
            _ => Vec::new(),
        })
    }

    /// Rejects a configuration that contradicts the variables.
    ///
    /// # Errors
    /// Every variable that contradicts the file, with what the file says.
    pub(super) fn check(&self, config: &NodeConfig) -> Result<(), ConfigProblems> {
        let problems = self.0.iter().filter_map(|(name, text)| {
            let file = contradiction(name, text, config)?;
            Some(format!("{name} = \"{text}\" contradicts the configuration: {file}"))
        });
        let problems: Vec<_> = problems.collect();
        if problems.is_empty() { Ok(()) } else { Err(ConfigProblems(problems)) }
    }

    /// Returns a warning if the leader of an idle chain would change later than `L2_EPOCH_MS` says.
    pub(super) fn idle_remark(&self, config: &NodeConfig) -> Option<String> {
        let mode = config.clusters.last().map_or(config.mode, |cluster| cluster.mode);
        let is_slower = mode == Mode::Rotating && config.chain.heartbeat > config.chain.block_time;
        (is_slower && self.0.contains_key("L2_EPOCH_MS")).then(|| {
            format!(
                "L2_EPOCH_MS holds only under load, because leaders change after a number of \
                 blocks; set chain.heartbeat_ms = {} to rotate as often on an idle chain",
                whole_millis(config.chain.block_time)
            )
        })
    }

    /// Returns one warning for each variable that behaves differently than in IPPAN-L2.
    fn remarks(&self) -> Vec<String> {
        let remark = |(name, text): (&String, &String)| {
            let instead = match name.as_str() {
                "L2_LISTEN_ADDR" => {
                    "also serves /status and /metrics; set ANDE_RPC__SERVE_STATUS=false to keep \
                     them at ops.listen only"
                }
                "L2_CHAIN_ID" => "has no effect: set chain.l2_chain_id instead",
                "L2_FORWARD_TO_LEADER" if !is_on(text) => {
                    "has no effect: a node forwards every transaction that it accepts to the \
                     validators; set rpc.read_only = true to reject transactions"
                }
                "L2_FORWARD_FALLBACK" => {
                    "has no effect: a transaction is acknowledged only once a validator has it"
                }
                "L2_GENESIS_MS" => "has no effect: leaders change after a number of blocks",
                "L2_SEQUENCER_KEY_PATH" => "has no effect: keys.validator signs blocks and batches",
                "LEADER_TERM" => {
                    "has no effect: the term advances automatically and is shown in /status"
                }
                name if SAME.contains(&name) => return None,
                _ => "has no effect",
            };
            Some(format!("{name} {instead}"))
        };
        self.0.iter().filter_map(remark).collect()
    }
}

/// Returns the startup warnings about other sequencers' variables in the process environment.
#[must_use]
pub fn remarks() -> Vec<String> {
    [L2Variables::of_process().remarks(), ignored_variables()].concat()
}

/// Describes how the configuration contradicts a variable, and how to fix it.
fn contradiction(name: &str, text: &str, config: &NodeConfig) -> Option<String> {
    let cluster = config.clusters.last();
    let mode = cluster.map_or(config.mode, |cluster| cluster.mode);
    // An unreadable key file is reported later, where the key is needed.
    let me = || Some(read_node_key(config.keys.node.as_ref()?).ok()?.id());
    match name {
        "L2_LEADER_MODE" if text != mode.name() => {
            Some(format!("mode = \"{}\"; set the intended mode on all nodes", mode.name()))
        }
        "L2_LEADER" if is_on(text) && config.keys.validator.is_none() => {
            Some("the node has no keys.validator, which a leader needs".into())
        }
        "L2_LEADER" if !is_on(text) && config.keys.validator.is_some() => {
            Some("ANDE_KEYS__VALIDATOR makes the node a validator; unset it".into())
        }
        "L2_LEADER" if mode == Mode::Single => {
            let (first, me) = (cluster?.members.first()?.node_id, me()?);
            let wanted = if is_on(text) { "this node" } else { "another node" };
            (is_on(text) != (first == me)).then(|| {
                format!(
                    "the leader is {first}, the first member of the last [[cluster]]; on all \
                     nodes, append a [[cluster]] with {wanted} first"
                )
            })
        }
        "L2_NODE_PUBKEY" => {
            let me = me().filter(|me| id(text) != Some(*me))?;
            Some(format!("keys.node is the key of {me}; set it to the file of the intended key"))
        }
        "L2_EPOCH_MS" | "L2_LEADER_ENDPOINTS" | "L2_LEADER_SET" if mode == Mode::Rotating => {
            let Some(cluster) = cluster else {
                return Some("the [l1] contract defines this value; unset the variable".into());
            };
            match name {
                "L2_EPOCH_MS" => other_epoch(text, cluster, whole_millis(config.chain.block_time)),
                "L2_LEADER_SET" => other_leaders(text, cluster),
                _ => other_endpoints(text, cluster),
            }
        }
        _ => None,
    }
}

fn other_epoch(text: &str, cluster: &ClusterConfig, block_ms: u64) -> Option<String> {
    let blocks = text.parse::<u64>().ok().map(|epoch| epoch.div_ceil(block_ms).max(1));
    let interval = cluster.rotation_interval.map(u64::from);
    (blocks != interval).then(|| {
        let wanted = blocks.map_or_else(String::new, |it| format!("; write {it} on all nodes"));
        let interval = interval.unwrap_or_default();
        format!("rotation_interval = {interval}, in blocks of {block_ms} ms{wanted}")
    })
}

fn other_leaders(text: &str, cluster: &ClusterConfig) -> Option<String> {
    let members = || cluster.members.iter().map(|member| member.node_id);
    (!text.split(',').map(id).eq(members().map(Some))).then(|| {
        let members: Vec<_> = members().map(|it| it.to_string()).collect();
        format!("the last [[cluster]] has, in this order, {}", members.join(","))
    })
}

/// Entries are `KEY:URL` or `KEY=URL`.
fn other_endpoints(text: &str, cluster: &ClusterConfig) -> Option<String> {
    let is_member = |entry: &str| {
        let (key, url) = entry.split_once([':', '=']).unwrap_or_default();
        let (key, url) = (id(key), url.trim().parse::<Url>().ok());
        cluster
            .members
            .iter()
            .any(|it| Some(it.node_id) == key && Some(&it.endpoint) == url.as_ref())
    };
    (!text.split(',').all(is_member)).then(|| {
        let member = |it: &ClusterMember| format!("{}:{}", it.node_id, it.endpoint);
        let members: Vec<_> = cluster.members.iter().map(member).collect();
        format!("the last [[cluster]] has {}", members.join(","))
    })
}

fn switch(text: &str) -> Result<bool, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "true" => Ok(true),
        "0" | "false" => Ok(false),
        _ => Err("1, true, 0 or false"),
    }
}

fn is_on(text: &str) -> bool {
    switch(text) == Ok(true)
}

/// Resolves a path against the working directory, as IPPAN-L2 does.
fn path(text: &str) -> Result<Value, &'static str> {
    std::path::absolute(text).map(|path| path.display().to_string().into()).map_err(|_| "a path")
}

/// An ed25519 public key, 64 hexadecimal digits.
fn id(text: &str) -> Option<NodeId> {
    text.trim().parse::<B256>().ok().map(NodeId)
}

#[cfg(test)]
mod tests;
