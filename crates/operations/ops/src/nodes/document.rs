//! The fields of a node's status document that commands read.

#![allow(missing_docs, reason = "the fields are the documented keys of `ande_status`")]

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256};
use ande_l1::LaunchProgress;
use ande_primitives::{NodeId, QuorumFraction, forks::ForkOutlook};
use ande_rpc::{BridgeStatus, Check, FeeStatus, Poster, Problem};
use serde::Deserialize;

/// A node's response to `ande_status` or `/status`. A public listener leaves out the peers, the
/// posting account, the remote signer and the causes of errors.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct NodeStatus {
    pub time_ms: u64,
    pub uptime_ms: u64,
    pub ready: bool,
    pub draining: bool,
    /// The results of the node's own health checks, the most severe first.
    pub problems: Vec<Problem>,
    pub node: NodeName,
    pub fault_tolerance: Option<u64>,
    pub chain: Chain,
    /// The settings that all validators must share, by configuration key.
    pub settings: BTreeMap<String, serde_json::Value>,
    pub forks: ForkOutlook,
    pub consensus: Consensus,
    pub validators: Option<Vec<Validator>>,
    /// The other registered or configured nodes.
    pub peers: Vec<Validator>,
    pub blocks: Vec<Block>,
    pub queue: Queue,
    pub posting: Option<Posting>,
    pub poster: Option<Poster>,
    pub forced: Option<Forced>,
    /// None where the chain is not settled.
    pub l1: Option<Settlement>,
    pub bridge: Option<BridgeStatus>,
    pub fees: Option<FeeStatus>,
    pub remote_signer: Option<RemoteSigner>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct NodeName {
    pub name: String,
    pub node_id: Option<NodeId>,
    pub signer: Option<Address>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Chain {
    pub l2_chain_id: u64,
    pub genesis_hash: B256,
    pub block_time_ms: u64,
    pub heartbeat_ms: u64,
    pub latest: u64,
    pub since_block_ms: Option<u64>,
    pub safe: u64,
    pub finalized: u64,
    pub lag_blocks: u64,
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
pub enum Phase {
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
pub struct Consensus {
    pub phase: Phase,
    pub height: u64,
    pub round: u32,
    pub round_ms: Option<u64>,
    pub proposer_wait_ms: u64,
    pub proposal: bool,
    pub epoch: u64,
    pub window: Option<u64>,
    pub skip: u64,
    pub proposer: Option<Address>,
    pub quorum: Option<QuorumFraction>,
    pub total_weight: Option<u64>,
    pub rotation: Option<Rotation>,
    pub peers: u64,
}

/// The distance to the next scheduled proposer.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Rotation {
    pub blocks: u64,
    pub millis: u64,
}

/// A member of the validator set.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Validator {
    pub id: u32,
    pub signer: Address,
    pub weight: u64,
    pub name: Option<String>,
    pub endpoint: Option<String>,
    /// None if the responding node only follows the chain.
    pub connected: Option<bool>,
    /// This validator's blocks that omitted a due entry of the responding node's inclusion list.
    pub objections: Option<u64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Block {
    pub timestamp_ms: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Queue {
    pub pending: u64,
    pub depth: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Posting {
    pub pending: u64,
    pub posted: u64,
    pub confirmed: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Forced {
    pub waiting: u64,
    pub oldest_time: Option<u64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Settlement {
    pub up: bool,
    pub age_ms: Option<u64>,
    pub error: Option<String>,
    pub latest: u64,
    #[serde(rename = "final")]
    pub final_block: u64,
    pub chain_id: u64,
    pub consensus: Address,
    pub coordinator: Address,
    pub era: u32,
    pub launched: bool,
    /// Set until the chain launches.
    pub launch: Option<LaunchProgress>,
    pub last_frozen_epoch: Option<u64>,
    pub tip: Option<Tip>,
}

/// The last accepted batch.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Tip {
    pub index: u64,
    pub end_height: u64,
    pub accepted_at: u64,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct RemoteSigner {
    pub role: String,
    pub error: Option<String>,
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
    pub fn block_age_ms(&self) -> u64 {
        self.timestamp_age_ms().min(self.chain.since_block_ms.unwrap_or(u64::MAX))
    }

    /// Returns the age of the latest block's timestamp, or the uptime before the first block.
    pub(crate) fn timestamp_age_ms(&self) -> u64 {
        match self.blocks.first() {
            Some(block) => self.time_ms.saturating_sub(block.timestamp_ms),
            None => self.uptime_ms,
        }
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

    pub fn validators(&self) -> &[Validator] {
        self.validators.as_deref().unwrap_or_default()
    }
}
