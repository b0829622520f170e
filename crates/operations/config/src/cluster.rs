//! `[[cluster]]`: the validator set of a chain, or of a range of heights, without an L1 contract.

use std::{collections::BTreeSet, fmt::Write as _, path::Path};

use alloy_primitives::{Address, B256, hex};
use ande_primitives::{Epoch, Era, Height, MAX_COMMITTEE, NodeId, Signature};
use figment::{
    Figment,
    providers::{Format as _, Toml},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use super::{
    ConfigError,
    checker::{Checker, ConfigProblems, http_url},
    mode::Mode,
};

/// Default of `rotation_interval`, in blocks.
const ROTATION_INTERVAL: u32 = 100;

/// `[[cluster]]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawCluster {
    /// First block height that this cluster produces. A node removes any blocks at or above this
    /// height that it has from an earlier cluster.
    pub first_height: u64,
    /// Consensus mode of this cluster. The default is the top-level `mode`.
    pub mode: Option<Mode>,
    /// Number of blocks after which the leader changes (mode `rotating`) or the first node is tried
    /// again (mode `health`). The default is 100.
    pub rotation_interval: Option<u32>,
    /// Nodes of the cluster, with the preferred leader first. Each has the address of its validator
    /// key (`signer`), the public key of its node key (`node_id`) and the JSON-RPC URL at which the
    /// other nodes reach it (`endpoint`).
    pub members: Vec<RawMember>,
    /// Signatures that authorize this cluster to take the chain over from the `[l1]` contract in an
    /// emergency. `ande cluster fallback` writes this key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fallback: Option<RawFallback>,
}

impl Default for RawCluster {
    fn default() -> Self {
        Self {
            first_height: 1,
            mode: None,
            rotation_interval: None,
            members: Vec::new(),
            fallback: None,
        }
    }
}

/// The authorization for a cluster to take the chain over from a contract, as written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawFallback {
    /// The cluster's era, which is above every era that the contract has started.
    pub era: u32,
    /// The contract's era of the validator set that signed.
    pub contract_era: u32,
    /// The epoch of the validator set that signed.
    pub epoch: u64,
    /// Owner of the contract.
    pub owner: String,
    /// Signatures of the owner and of a quorum of the validators.
    pub signatures: Vec<String>,
}

/// A cluster member, as written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawMember {
    /// The address of the member's validator key.
    pub signer: String,
    /// The public key of the member's node key.
    pub node_id: String,
    /// The JSON-RPC URL at which other nodes reach the member.
    pub endpoint: String,
}

/// The nodes that produce the chain from a given height on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterConfig {
    /// First height.
    pub first: Height,
    /// The cluster's era.
    pub era: Era,
    /// The consensus mode.
    pub mode: Mode,
    /// The length of a leader's turn in blocks, in modes that rotate.
    pub rotation_interval: Option<u32>,
    /// The nodes in order of preference.
    pub members: Vec<ClusterMember>,
    /// The authorization, if this cluster takes the chain over from a contract.
    pub fallback: Option<Fallback>,
}

/// The authorization for a cluster to take the chain over from a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fallback {
    /// The contract's era of the validator set that signed.
    pub contract_era: Era,
    /// The epoch of the validator set that signed.
    pub epoch: Epoch,
    /// Owner of the contract.
    pub owner: Address,
    /// The signatures of the owner and of the validators.
    pub signatures: Vec<Signature>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterMember {
    /// The address of the member's validator key.
    pub signer: Address,
    /// The public key of the member's node key.
    pub node_id: NodeId,
    /// The member's JSON-RPC URL.
    pub endpoint: Url,
}

impl ClusterConfig {
    /// Validates the full list of a chain's clusters. A cluster without a mode gets mode `raft`.
    ///
    /// # Errors
    /// The problems that the same text would cause in a configuration file.
    pub fn read(raw: Vec<RawCluster>) -> Result<Vec<Self>, ConfigProblems> {
        let mut checker = Checker::new(Path::new("."), None);
        let clusters = checker.clusters(Mode::Raft, false, raw);
        checker.finish(clusters)
    }

    /// Validates a cluster that follows `last`, in the next era.
    ///
    /// # Errors
    /// The problems that the same text would cause in a configuration file.
    pub fn after(last: &Self, raw: RawCluster) -> Result<Self, ConfigProblems> {
        let mut checker = Checker::new(Path::new("."), None);
        if raw.first_height <= last.first.0 {
            checker.problem(format!(
                "another [[cluster]] is already scheduled for height {}",
                last.first
            ));
        }
        let next = checker.cluster("[[cluster]]", last.mode, last.era.next(), raw);
        checker.finish(next)
    }

    /// Parses a TOML text that consists of exactly one `[[cluster]]` section.
    ///
    /// # Errors
    /// The problems that the same text would cause in a configuration file.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            cluster: [RawCluster; 1],
        }
        let read = Figment::from(Toml::string(text)).extract::<File>();
        let File { cluster: [cluster] } = read?;
        let mut checker = Checker::new(Path::new("."), None);
        let cluster = checker.cluster("[[cluster]]", Mode::Raft, Era(0), cluster);
        Ok(checker.finish(cluster)?)
    }

    /// Renders the cluster as a `[[cluster]]` section of TOML.
    #[must_use]
    pub fn section(&self) -> String {
        let Self { first, mode, rotation_interval, members, era, fallback } = self;
        let mut text = format!("[[cluster]]\nfirst_height = {first}\nmode = \"{}\"\n", mode.name());
        if let Some(interval) = rotation_interval {
            let _ = writeln!(text, "rotation_interval = {interval}");
        }
        text.push_str("members = [\n");
        for RawMember { signer, node_id, endpoint } in members.iter().map(RawMember::from) {
            // A URL may have quotes and backslashes.
            let endpoint = endpoint.replace('\\', "\\\\").replace('"', "\\\"");
            let _ = writeln!(
                text,
                "    {{ signer = \"{signer}\", node_id = \"{node_id}\", endpoint = \"{endpoint}\" }},"
            );
        }
        text.push_str("]\n");
        if let Some(Fallback { contract_era, epoch, owner, signatures }) = fallback {
            let _ = writeln!(
                text,
                "[cluster.fallback]\nera = {era}\ncontract_era = {contract_era}\nepoch = {epoch}\n\
                 owner = \"{owner}\"\nsignatures = ["
            );
            for signature in signatures {
                let _ = writeln!(text, "    \"{}\",", hex::encode_prefixed(signature.as_bytes()));
            }
            text.push_str("]\n");
        }
        text
    }
}

impl From<&ClusterConfig> for RawCluster {
    fn from(it: &ClusterConfig) -> Self {
        Self {
            first_height: it.first.0,
            mode: Some(it.mode),
            rotation_interval: it.rotation_interval,
            members: it.members.iter().map(RawMember::from).collect(),
            fallback: it.fallback.as_ref().map(|fallback| RawFallback {
                era: it.era.0,
                contract_era: fallback.contract_era.0,
                epoch: fallback.epoch.0,
                owner: fallback.owner.to_string(),
                signatures: fallback
                    .signatures
                    .iter()
                    .map(|signature| hex::encode_prefixed(signature.as_bytes()))
                    .collect(),
            }),
        }
    }
}

impl From<&ClusterMember> for RawMember {
    fn from(it: &ClusterMember) -> Self {
        Self {
            signer: it.signer.to_string(),
            node_id: it.node_id.to_string(),
            endpoint: match it.endpoint.path() {
                "/" => it.endpoint.as_str().trim_end_matches('/').to_owned(),
                _ => it.endpoint.to_string(),
            },
        }
    }
}

impl Checker {
    /// Validates the clusters, oldest first. The result is empty if only a contract defines the
    /// validator set.
    pub(super) fn clusters(
        &mut self,
        mode: Mode,
        settles: bool,
        raw: Vec<RawCluster>,
    ) -> Vec<ClusterConfig> {
        let of_members = raw.first().is_some_and(|first| first.fallback.is_none());
        match (settles, raw.is_empty()) {
            (true, false) if of_members => self.problem(
                "[[cluster]] cannot be used while the [l1] contract defines the validator set; if \
                 the contract takes over at a later height, set l1.first_height"
                    .into(),
            ),
            (false, true) => self.problem(format!(
                "mode \"{}\" needs [[cluster]] with its members (`ande init cluster` writes the \
                 section), or [l1] with a contract that lists them",
                mode.name()
            )),
            _ => {}
        }
        let (mut last, mut era) = (Height(0), Era(0));
        let mut clusters = Vec::with_capacity(raw.len());
        for (index, raw) in raw.into_iter().enumerate() {
            let key = format!("[[cluster]] {}", index + 1);
            let first = Height(raw.first_height);
            if index == 0 && first != Height(1) && raw.fallback.is_none() {
                self.problem(format!(
                    "{key}: first_height = {first}, but the first cluster must start at height 1"
                ));
            } else if first < last || first <= Height(1) && index > 0 {
                // Equal heights are allowed: a cluster may replace one that produced no block.
                self.problem(format!(
                    "{key}: first_height = {first} is not above that of the previous [[cluster]]"
                ));
            }
            last = first;
            let cluster = self.cluster(&key, mode, era, raw);
            if cluster.era < era {
                self.problem(format!(
                    "{key}: fallback.era = {} is not above the era of the previous [[cluster]]",
                    cluster.era
                ));
            }
            era = cluster.era.next();
            clusters.push(cluster);
        }
        clusters
    }

    /// Validates one cluster. Its era is `era`, unless it is a fallback with an era of its own.
    fn cluster(&mut self, key: &str, mode: Mode, era: Era, raw: RawCluster) -> ClusterConfig {
        let mode = raw.mode.unwrap_or(mode);
        let rotation_interval = match (mode.has_rotation(), raw.rotation_interval) {
            (true, interval) => Some(interval.unwrap_or(ROTATION_INTERVAL)),
            (false, None) => None,
            (false, Some(_)) => {
                self.problem(format!(
                    "{key}: rotation_interval applies to the modes \"rotating\" and \"health\" \
                     only"
                ));
                None
            }
        };
        if rotation_interval == Some(0) {
            self.problem(format!("{key}: rotation_interval must be at least 1"));
        }
        if mode == Mode::Contract {
            self.problem(format!(
                "{key}: a cluster cannot have mode \"contract\"; if the chain started with this \
                 cluster, set its original mode in the section"
            ));
        }
        self.within(&format!("{key}: members"), raw.members.len() as u64, 1, MAX_COMMITTEE as u64);
        let mut seen = BTreeSet::new();
        let mut members = Vec::with_capacity(raw.members.len());
        for member in raw.members {
            let Some(member) = self.member(key, &member) else { continue };
            // Members must not share keys, or they would equivocate.
            if !seen.insert(member.signer.into_word()) || !seen.insert(member.node_id.0) {
                self.problem(format!("{key}: {} uses a key of another member", member.endpoint));
            }
            if members.iter().any(|other: &ClusterMember| other.endpoint == member.endpoint) {
                self.remarks
                    .push(format!("{key}: two members have the endpoint {}", member.endpoint));
            }
            members.push(member);
        }
        let era = raw.fallback.as_ref().map_or(era, |fallback| Era(fallback.era));
        let fallback = raw.fallback.map(|raw| self.fallback(key, &raw));
        ClusterConfig {
            first: Height(raw.first_height),
            era,
            mode,
            rotation_interval,
            members,
            fallback,
        }
    }

    fn fallback(&mut self, key: &str, raw: &RawFallback) -> Fallback {
        let owner = raw.owner.parse().unwrap_or_else(|_| {
            self.problem(format!("{key}: fallback.owner = \"{}\" is not an address", raw.owner));
            Address::ZERO
        });
        let mut signatures = Vec::with_capacity(raw.signatures.len());
        for text in &raw.signatures {
            match hex::decode_to_array(text) {
                Ok(bytes) => signatures.push(Signature::from_bytes(bytes)),
                Err(error) => self.problem(format!("{key}: invalid fallback signature: {error}")),
            }
        }
        let (contract_era, epoch) = (Era(raw.contract_era), Epoch(raw.epoch));
        Fallback { contract_era, epoch, owner, signatures }
    }

    fn member(&mut self, key: &str, raw: &RawMember) -> Option<ClusterMember> {
        let signer = self.address(&format!("{key}: signer"), &raw.signer);
        let node_id = raw.node_id.parse::<B256>().ok().filter(|id| !id.is_zero());
        let endpoint = http_url(&raw.endpoint);
        for (name, value, good) in [
            ("signer", &raw.signer, signer.is_some()),
            ("node_id", &raw.node_id, node_id.is_some()),
            ("endpoint", &raw.endpoint, endpoint.is_some()),
        ] {
            if !good {
                self.problem(format!("{key}: {name} = \"{value}\" is not valid"));
            }
        }
        Some(ClusterMember { signer: signer?, node_id: NodeId(node_id?), endpoint: endpoint? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::{ConfigProblems, checked};

    fn members(keys: &[u8]) -> String {
        let members: Vec<String> = keys
            .iter()
            .map(|key| {
                format!(
                    "{{ signer = \"{}\", node_id = \"{}\", endpoint = \"http://10.0.0.{key}:8545\" }}",
                    Address::repeat_byte(*key),
                    B256::repeat_byte(*key)
                )
            })
            .collect();
        format!("members = [{}]", members.join(", "))
    }

    fn check(mode: Mode, text: &str) -> Result<Vec<ClusterConfig>, ConfigProblems> {
        #[derive(Deserialize)]
        struct File {
            #[serde(default)]
            cluster: Vec<RawCluster>,
        }
        let file: File = toml::from_str(text).unwrap();
        checked(None, |checker| checker.clusters(mode, mode == Mode::Contract, file.cluster))
    }

    #[test]
    fn members_change_by_a_further_cluster() {
        let (three, other) = (members(&[1, 2, 3]), members(&[2, 3, 4]));
        let text = format!(
            "[[cluster]]\nmode = \"rotating\"\n{three}\n[[cluster]]\nfirst_height = 50\n{other}"
        );
        let clusters = check(Mode::Raft, &text).unwrap();
        assert_eq!((clusters[0].first, clusters[0].mode), (Height(1), Mode::Rotating));
        assert_eq!(clusters[0].rotation_interval, Some(ROTATION_INTERVAL));
        assert_eq!((clusters[1].first, clusters[1].mode), (Height(50), Mode::Raft));
        assert_eq!(clusters[1].rotation_interval, None);
        let signers: Vec<Address> = clusters[1].members.iter().map(|it| it.signer).collect();
        assert_eq!(signers, [2, 3, 4].map(Address::repeat_byte));
        assert_eq!(check(Mode::Contract, ""), Ok(Vec::new()));
    }

    #[test]
    fn a_section_is_read_back_whatever_its_endpoints_are() {
        let mut cluster =
            check(Mode::Raft, &format!("[[cluster]]\n{}", members(&[1]))).unwrap().remove(0);
        cluster.members[0].endpoint = r#"http://a",x="b/?\q"#.parse().unwrap();
        assert_eq!(check(Mode::Raft, &cluster.section()).unwrap(), [cluster]);
    }

    #[test]
    fn what_makes_no_cluster_is_refused_with_advice() {
        let one = members(&[1]);
        for (mode, text, words) in [
            (Mode::Raft, String::new(), "needs [[cluster]]"),
            (Mode::Contract, format!("[[cluster]]\n{one}"), "[[cluster]] cannot be used"),
            (Mode::Raft, "[[cluster]]".into(), "members = 0 is outside"),
            (Mode::Raft, format!("[[cluster]]\nfirst_height = 2\n{one}"), "start at height 1"),
            (Mode::Raft, format!("[[cluster]]\n{one}\n[[cluster]]\n{one}"), "is not above"),
            (Mode::Raft, format!("[[cluster]]\nrotation_interval = 9\n{one}"), "\"health\" only"),
            (Mode::Health, format!("[[cluster]]\nrotation_interval = 0\n{one}"), "at least 1"),
            (Mode::Raft, format!("[[cluster]]\n{}", members(&[1, 1])), "a key of another"),
            (Mode::Raft, format!("[[cluster]]\n{}", one.replace("http", "ftp")), "endpoint = "),
            (Mode::Raft, format!("[[cluster]]\n{}", one.replace("0x", "1x")), "node_id = "),
        ] {
            let problems = check(mode, &text).unwrap_err().to_string();
            assert!(problems.contains(words), "{words} not in {problems}");
        }
    }
}
