//! The consensus network: Malachite's protocols over connections that this module manages.
//!
//! Malachite's own network loop talks to an unauthenticated peer until that peer identifies itself,
//! keeps dead connections, and gives up dialling. This module replaces the loop. It also checks each
//! peer's [protocol version](handshakes), limits [connections](slots) and their [rates](metered), and
//! applies [admission control](admission) before Malachite sees a message or the node relays it.

mod actor;
mod admission;
mod bans;
mod config;
mod enforcement;
#[cfg(feature = "test-support")]
mod flooder;
mod forwarding;
mod gossip;
mod handshakes;
mod inbound;
mod keep_warm;
mod key_proofs;
mod message;
mod metered;
mod peers;
mod rates;
mod redials;
mod rejection;
mod roster;
mod slots;
mod status_pace;
mod swarm;
#[cfg(test)]
mod tests;
mod traffic;

use ande_consensus_api::PeerAddress;
use malachitebft_engine::network::NetworkIdentity;
use malachitebft_metrics::SharedRegistry;
use malachitebft_network::{BoxError, handle::Handle};
use tokio::sync::watch;

#[cfg(feature = "test-support")]
pub use self::flooder::Flooder;
pub(crate) use self::{actor::Network, admission::QUEUED_PER_HEIGHT};
pub use self::{
    admission::{Decision, Envelope, Progress},
    bans::Bans,
    inbound::Policy,
    rejection::Rejection,
    roster::Roster,
};
use crate::BftConfig;

/// Starts the [`traffic`] task, the transport of a real node.
pub(crate) fn start_libp2p(
    engine: &BftConfig,
    identity: &NetworkIdentity,
    peers: watch::Receiver<Vec<PeerAddress>>,
    policy: Policy,
    registry: &SharedRegistry,
) -> Result<Handle, BoxError> {
    let (config, delay) = (config::config(engine), config::forwarding_delay(engine.timing.now()));
    traffic::start(config, delay, identity, peers, engine.endpoints.clone(), policy, registry)
}
