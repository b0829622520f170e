//! Handles that the service shares with the tasks that it spawns.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::{Application, View};
use ande_primitives::Domain;
use malachitebft_core_types::ValueOrigin;
use malachitebft_engine::{
    consensus::{ConsensusMsg, ConsensusRef},
    host::ProposedValue,
    network::{NetworkMsg, NetworkRef},
    sync::SyncMsg,
    util::{
        output_port::OutputPort,
        streaming::{StreamContent, StreamId, StreamMessage},
    },
};
use tokio::sync::watch;
use tracing::debug;

use crate::{
    BftConfig,
    context::Ctx,
    height_sets::HeightSets,
    shares::ShareLinks,
    signing::{EngineSigner, EngineVerifier},
    wire::{ProposalPart, StreamKey},
};

/// Configuration, keys and actor references, which never change while the service runs.
pub(super) struct Shared {
    pub app: Arc<dyn Application>,
    pub config: BftConfig,
    pub domain: Domain,
    pub address: Address,
    pub height_sets: HeightSets,
    pub signer: EngineSigner,
    pub verifier: EngineVerifier,
    pub consensus: ConsensusRef<Ctx>,
    pub network: NetworkRef<Ctx>,
    pub sync: Arc<OutputPort<SyncMsg<Ctx>>>,
    pub links: Option<Arc<dyn ShareLinks>>,
    pub view: watch::Sender<View>,
}

impl Shared {
    /// Publishes a part that needs no stream: a wake call, a pass or a share.
    pub(super) fn publish(&self, key: StreamKey, part: ProposalPart) {
        let content = StreamContent::Data(part);
        let message = StreamMessage::new(StreamId::new(key.to_bytes()), 0, content);
        if self.network.cast(NetworkMsg::PublishProposalPart(message)).is_err() {
            debug!("the network stopped before a wake call or a share was sent");
        }
    }

    /// Passes the result of validating a block to Malachite.
    pub(super) fn deliver(&self, value: ProposedValue<Ctx>) {
        debug!(
            height = %value.height, round = %value.round, hash = %value.value,
            validity = ?value.validity, "block validated"
        );
        let message = ConsensusMsg::ReceivedProposedValue(value, ValueOrigin::Consensus);
        if self.consensus.cast(message).is_err() {
            debug!("the engine stopped before a validated block reached it");
        }
    }
}
