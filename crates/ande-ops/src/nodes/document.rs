//! The fields of a node's status document that commands read.

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256};
use ande_forks::ForkOutlook;
use ande_l1::LaunchProgress;
use ande_primitives::{NodeId, QuorumFraction};
use ande_rpc::{Check, Poster, Problem};
use serde::Deserialize;

/// A node's response to `ande_status` or `/status`. A public listener leaves out the peers, the
/// posting account, the remote signer and the causes of errors.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct NodeStatus {
    pub(crate) time_ms: u64,
    pub(crate) uptime_ms: u64,
    pub(crate) ready: bool,
    pub(crate) draining: bool,
    /// The results of the node's own health checks, the most severe first.
    pub(crate) problems: Vec<Problem>,
    pub(crate) node: NodeName,
    pub(crate) fault_tolerance: Option<u64>,
    pub(crate) chain: Chain,
    /// The settings that all validators must share, by configuration key.
    pub(crate) settings: BTreeMap<String, serde_json::Value>,
    pub(crate) forks: ForkOutlook,
    pub(crate) consensus: Consensus,
    pub(crate) validators: Option<Vec<Validator>>,
    /// The other registered or configured nodes.
    pub(crate) peers: Vec<Validator>,
    pub(crate) blocks: Vec<Block>,
    pub(crate) queue: Queue,
    pub(crate) posting: Option<Posting>,
    pub(crate) poster: Option<Poster>,
    pub(crate) forced: Option<Forced>,
    /// None where the chain is not settled.
    pub(crate) l1: Option<Settlement>,
    pub(crate) remote_signer: Option<RemoteSigner>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct NodeName {
    pub(crate) name: String,
    pub(crate) node_id: Option<NodeId>,
    pub(crate) signer: Option<Address>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Chain {
    pub(crate) l2_chain_id: u64,
    pub(crate) genesis_hash: B256,
    pub(crate) block_time_ms: u64,
    pub(crate) heartbeat_ms: u64,
    pub(crate) latest: u64,
    pub(crate) since_block_ms: Option<u64>,
    pub(crate) safe: u64,
    pub(crate) finalized: u64,
    pub(crate) lag_blocks: u64,
}

impl Chain {
    /// Whether both are the same chain.
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.l2_chain_id == other.l2_chain_id && self.genesis_hash == other.genesis_hash
    }
}

/// Phase of the engine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    #[default]
    Starting,
    WaitingForSet,
    Idle,
    Deciding,
    Following,
    CutOff,
    Halted,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Consensus {
    pub(crate) phase: Phase,
    pub(crate) height: u64,
    pub(crate) round: u32,
    pub(crate) round_ms: Option<u64>,
    pub(crate) proposer_wait_ms: u64,
    pub(crate) proposal: bool,
    pub(crate) epoch: u64,
    pub(crate) window: Option<u64>,
    pub(crate) skip: u64,
    pub(crate) proposer: Option<Address>,
    pub(crate) quorum: Option<QuorumFraction>,
    pub(crate) total_weight: Option<u64>,
    pub(crate) rotation: Option<Rotation>,
    pub(crate) peers: u64,
}

/// The distance to the next scheduled proposer.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Rotation {
    pub(crate) blocks: u64,
    pub(crate) millis: u64,
}

/// A member of the validator set.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Validator {
    pub(crate) id: u32,
    pub(crate) signer: Address,
    pub(crate) weight: u64,
    pub(crate) name: Option<String>,
    pub(crate) endpoint: Option<String>,
    /// None if the responding node only follows the chain.
    pub(crate) connected: Option<bool>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Block {
    pub(crate) timestamp_ms: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Queue {
    pub(crate) pending: u64,
    pub(crate) depth: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Posting {
    pub(crate) pending: u64,
    pub(crate) posted: u64,
    pub(crate) confirmed: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Forced {
    pub(crate) waiting: u64,
    pub(crate) oldest_time: Option<u64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Settlement {
    pub(crate) up: bool,
    pub(crate) age_ms: Option<u64>,
    pub(crate) error: Option<String>,
    pub(crate) latest: u64,
    #[serde(rename = "final")]
    pub(crate) final_block: u64,
    pub(crate) chain_id: u64,
    pub(crate) consensus: Address,
    pub(crate) coordinator: Address,
    pub(crate) era: u32,
    pub(crate) launched: bool,
    /// Set until the chain launches.
    pub(crate) launch: Option<LaunchProgress>,
    pub(crate) last_frozen_epoch: Option<u64>,
    pub(crate) tip: Option<Tip>,
}

/// The last accepted batch.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Tip {
    pub(crate) index: u64,
    pub(crate) end_height: u64,
    pub(crate) accepted_at: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct RemoteSigner {
    pub(crate) role: String,
    pub(crate) error: Option<String>,
}

impl NodeStatus {
    pub(crate) fn problem(&self, check: Check) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.check == check)
    }

    /// Whether the node's remote signer serves it, or the node has none.
    pub(crate) fn is_active(&self) -> bool {
        self.remote_signer.as_ref().is_none_or(|signer| signer.role == "active")
    }

    /// Age of the latest block by the node's own clock, or since it came if its timestamp is older;
    /// time since the node's start before the first one.
    pub(crate) fn block_age_ms(&self) -> u64 {
        let age = match self.blocks.first() {
            Some(block) => self.time_ms.saturating_sub(block.timestamp_ms),
            None => self.uptime_ms,
        };
        self.chain.since_block_ms.map_or(age, |since| since.min(age))
    }

    /// Takes each validator's endpoint, name and connection from the peer with its key. Nodes look
    /// them up by ID, which after a membership change can be the ID of another member.
    pub(crate) fn with_peers_by_key(mut self) -> Self {
        for validator in self.validators.iter_mut().flatten() {
            if let Some(peer) = self.peers.iter().find(|peer| peer.signer == validator.signer) {
                let Validator { id, weight, connected, .. } = *validator;
                *validator = Validator {
                    id,
                    weight,
                    connected: connected.and(peer.connected),
                    ..peer.clone()
                };
            }
        }
        self
    }

    /// The highest block that the node has or knows to exist.
    pub(crate) const fn known_height(&self) -> u64 {
        self.chain.latest.saturating_add(self.chain.lag_blocks)
    }

    pub(crate) fn validators(&self) -> &[Validator] {
        self.validators.as_deref().unwrap_or_default()
    }
}
