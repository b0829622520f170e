//! `[[cluster]]`: the nodes that make the chain, where no contract names them.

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

/// Blocks after which the leader changes or the first node is tried again, when not given.
const ROTATION_INTERVAL: u32 = 100;

/// `[[cluster]]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawCluster {
    /// First height it counts for. Blocks that a node has of it or later are void and removed.
    pub first_height: u64,
    /// What decides in it; the node's mode when absent.
    pub mode: Option<Mode>,
    /// Blocks after which the leader changes (`rotating`) or the first node is tried again
    /// (`health`); 100 when absent.
    pub rotation_interval: Option<u32>,
    /// The nodes, the most wanted leader first.
    pub members: Vec<RawMember>,
    /// Who let it take the chain over from the contract of `[l1]`, in an emergency: `ande cluster fallback`
    /// writes it.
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

/// Who let a cluster take the chain over from a contract.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawFallback {
    /// Era of the cluster, above all that the contract has begun.
    pub era: u32,
    /// The contract's era in which validators agree.
    pub contract_era: u32,
    /// The epoch of these validators.
    pub epoch: u64,
    /// Owner of the contract.
    pub owner: String,
    /// Signatures of the owner and of a quorum of the validators.
    pub signatures: Vec<String>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawMember {
    /// Address of the key that signs its votes.
    pub signer: String,
    /// Its node identity.
    pub node_id: String,
    /// Where the others reach its JSON-RPC.
    pub endpoint: String,
}

/// Who makes the chain from a height on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterConfig {
    /// First height.
    pub first: Height,
    /// Its era.
    pub era: Era,
    /// What decides.
    pub mode: Mode,
    /// Blocks of one leader, where that is limited.
    pub rotation_interval: Option<u32>,
    /// The nodes in order of preference.
    pub members: Vec<ClusterMember>,
    /// Who let it take the chain over from a contract, if it does.
    pub fallback: Option<Fallback>,
}

/// Who let a cluster take the chain over from a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fallback {
    /// The contract's era in which validators agree.
    pub contract_era: Era,
    /// The epoch of these validators.
    pub epoch: Epoch,
    /// Owner of the contract.
    pub owner: Address,
    /// Of the owner and the validators.
    pub signatures: Vec<Signature>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterMember {
    /// Address of the key that signs its votes.
    pub signer: Address,
    /// Its identity.
    pub node_id: NodeId,
    /// Its JSON-RPC.
    pub endpoint: Url,
}

impl ClusterConfig {
    /// All clusters of a chain, each with its mode.
    ///
    /// # Errors
    /// What would be wrong with them in a configuration.
    pub(crate) fn read(raw: Vec<RawCluster>) -> Result<Vec<Self>, ConfigProblems> {
        let mut checker = Checker::new(Path::new("."), None);
        let clusters = checker.clusters(Mode::Raft, false, raw);
        checker.finish(clusters)
    }

    /// The one after `last`.
    ///
    /// # Errors
    /// What would be wrong with it in a configuration.
    pub(crate) fn after(last: &Self, raw: RawCluster) -> Result<Self, ConfigProblems> {
        let mut checker = Checker::new(Path::new("."), None);
        if raw.first_height <= last.first.0 {
            checker.problem(format!("another [[cluster]] is to begin with height {}", last.first));
        }
        let next = checker.cluster("[[cluster]]", last.mode, last.era.next(), raw);
        checker.finish(next)
    }

    /// The one of a file that has nothing else.
    ///
    /// # Errors
    /// What would be wrong with it in a configuration.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            cluster: [RawCluster; 1],
        }
        let read = Figment::from(Toml::string(text)).extract::<File>();
        let File { cluster: [cluster] } = read.map_err(|error| ConfigError::Parse(error.into()))?;
        let mut checker = Checker::new(Path::new("."), None);
        let cluster = checker.cluster("[[cluster]]", Mode::Raft, Era(0), cluster);
        Ok(checker.finish(cluster)?)
    }

    /// The section that says it in a configuration.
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
    /// The clusters of a chain, oldest first; none where a contract names the validators.
    pub(super) fn clusters(
        &mut self,
        mode: Mode,
        settles: bool,
        raw: Vec<RawCluster>,
    ) -> Vec<ClusterConfig> {
        let of_members = raw.first().is_some_and(|first| first.fallback.is_none());
        match (settles, raw.is_empty()) {
            (true, false) if of_members => self.problem(
                "[[cluster]] has no meaning where the contract of [l1] names the validators; if it is to do so \
                 later, say from when on with l1.first_height"
                    .into(),
            ),
            (false, true) => self.problem(format!(
                "mode \"{}\" needs [[cluster]] with its members, which `ande init cluster` writes, or \
                 [l1] with a contract that names them",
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
                self.problem(format!("{key}: first_height = {first}, but a chain begins with 1"));
            } else if first < last || first <= Height(1) && index > 0 {
                // The same height is that of a cluster that replaces one which made no block.
                self.problem(format!("{key}: first_height = {first} is not above that before it"));
            }
            last = first;
            let cluster = self.cluster(&key, mode, era, raw);
            if cluster.era < era {
                self.problem(format!(
                    "{key}: fallback.era = {} is not above that before it",
                    cluster.era
                ));
            }
            era = cluster.era.next();
            clusters.push(cluster);
        }
        clusters
    }

    /// One of them, in that era unless it names another.
    fn cluster(&mut self, key: &str, mode: Mode, era: Era, raw: RawCluster) -> ClusterConfig {
        let mode = raw.mode.unwrap_or(mode);
        let rotation_interval = match (mode.has_rotation(), raw.rotation_interval) {
            (true, interval) => Some(interval.unwrap_or(ROTATION_INTERVAL)),
            (false, None) => None,
            (false, Some(_)) => {
                self.problem(format!(
                    "{key}: rotation_interval has a meaning in the modes \"rotating\" and \"health\" only"
                ));
                None
            }
        };
        if rotation_interval == Some(0) {
            self.problem(format!("{key}: rotation_interval must be at least 1"));
        }
        if mode == Mode::Contract {
            self.problem(format!(
                "{key}: mode \"contract\" has no [[cluster]]; if the chain began with it, write the mode of that time into the section"
            ));
        }
        self.within(&format!("{key}: members"), raw.members.len() as u64, 1, MAX_COMMITTEE as u64);
        let mut seen = BTreeSet::new();
        let mut members = Vec::with_capacity(raw.members.len());
        for member in raw.members {
            let Some(member) = self.member(key, &member) else { continue };
            // One key each: a shared one would sign contradictions.
            if !seen.insert(member.signer.into_word()) || !seen.insert(member.node_id.0) {
                self.problem(format!("{key}: {} has a key of another member", member.endpoint));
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
            self.problem(format!("{key}: fallback.owner = \"{}\" is no address", raw.owner));
            Address::ZERO
        });
        let mut signatures = Vec::with_capacity(raw.signatures.len());
        for text in &raw.signatures {
            match hex::decode_to_array(text) {
                Ok(bytes) => signatures.push(Signature::from_bytes(bytes)),
                Err(error) => self.problem(format!("{key}: a signature is none: {error}")),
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
                self.problem(format!("{key}: {name} = \"{value}\" is none"));
            }
        }
        Some(ClusterMember { signer: signer?, node_id: NodeId(node_id?), endpoint: endpoint? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::checker::{ConfigProblems, checked};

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
            (Mode::Contract, format!("[[cluster]]\n{one}"), "has no meaning"),
            (Mode::Raft, "[[cluster]]".into(), "members = 0 is outside"),
            (Mode::Raft, format!("[[cluster]]\nfirst_height = 2\n{one}"), "begins with 1"),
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
