//! Malachite's network actor on top of the platform's transport.

use ande_consensus_api::PeerAddress;
use async_trait::async_trait;
use malachitebft_engine::{
    network::{self as library, NetworkIdentity, NetworkMsg, NetworkRef, State},
    util::output_port::OutputPort,
};
use malachitebft_metrics::SharedRegistry;
use malachitebft_network::handle::Handle;
use ractor::{Actor, ActorProcessingErr, SpawnErr};
use tokio::sync::watch;

use super::{
    admission::{Admission, Progress},
    inbound::Policy,
    rates::Rates,
};
use crate::{BftConfig, codec::Codec, context::Ctx, platform::Platform, signing::EngineVerifier};

/// Number of events that an actor may lag behind before it loses some. One round of a large
/// validator set could exceed Malachite's default of 128.
const EVENTS: usize = 16 * ande_primitives::MAX_COMMITTEE;

/// Malachite's network actor, which encodes and decodes, on top of the platform's transport.
pub(crate) struct Network(library::Network<Ctx, Codec>);

impl Network {
    /// Starts listening, and keeps connections with `peers` only.
    pub(crate) async fn start(
        platform: &dyn Platform,
        engine: &BftConfig,
        identity: &NetworkIdentity,
        peers: watch::Receiver<Vec<PeerAddress>>,
        progress: watch::Receiver<Option<Progress>>,
        verifier: EngineVerifier,
        registry: &SharedRegistry,
    ) -> Result<NetworkRef<Ctx>, SpawnErr> {
        let rates = Rates::new(engine);
        let admission = Box::new(Admission::new(verifier, rates.clone()));
        let policy = Policy { admission, progress, rates, metrics: engine.metrics.clone() };
        let handle = platform.start_transport(engine, identity, peers, policy, registry);
        let handle = handle.map_err(SpawnErr::StartupFailed)?;
        let network = Self(library::Network::new(Codec, tracing::Span::current()));
        Ok(Actor::spawn(None, network, handle).await?.0)
    }
}

#[async_trait]
impl Actor for Network {
    type Msg = NetworkMsg<Ctx>;
    type State = State<Ctx>;
    type Arguments = Handle;

    async fn pre_start(
        &self,
        myself: NetworkRef<Ctx>,
        handle: Handle,
    ) -> Result<Self::State, ActorProcessingErr> {
        let (mut events, orders) = handle.split();
        let recv_task = tokio::spawn(async move {
            while let Some(event) = events.recv().await
                && myself.cast(NetworkMsg::NewEvent(event)).is_ok()
            {}
        });
        Ok(State::Running {
            listen_addrs: Vec::new(),
            peers: Default::default(),
            subscriptions: Box::default(),
            output_port: OutputPort::with_capacity(EVENTS),
            ctrl_handle: Box::new(orders),
            recv_task,
            inbound_requests: Default::default(),
        })
    }

    async fn handle(
        &self,
        myself: NetworkRef<Ctx>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        self.0.handle(myself, message, state).await
    }

    async fn post_stop(
        &self,
        myself: NetworkRef<Ctx>,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        self.0.post_stop(myself, state).await
    }
}
