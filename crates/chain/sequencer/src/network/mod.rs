//! Networking outside consensus: transaction gossip, per-peer quotas and peer discovery.

mod gossip;
mod gossip_horizon;
mod gossip_pace;
mod gossip_queue;
mod peer_directory;
mod peer_quota;
mod regossip;
#[cfg(test)]
pub(crate) mod test_support;

pub use gossip::Gossip;
pub(crate) use gossip_horizon::GossipHorizon;
pub use gossip_pace::GossipPace;
pub use peer_directory::PeerDirectory;
pub(crate) use peer_quota::{GossipOutcome, PeerQuotas};
pub(crate) use regossip::Regossip;
