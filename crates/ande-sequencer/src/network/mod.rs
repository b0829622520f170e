//! What this node has to do with the others besides consensus: passing transactions on, how many
//! each peer may bring, and where the peers are.

mod gossip;
mod gossip_horizon;
mod gossip_pace;
mod gossip_queue;
pub(crate) mod hinted;
mod peer_directory;
mod peer_quota;
mod regossip;
#[cfg(test)]
pub(crate) mod test_support;

pub use gossip::Gossip;
pub(crate) use gossip_horizon::GossipHorizon;
pub use gossip_pace::GossipPace;
pub use peer_directory::PeerDirectory;
pub(crate) use peer_quota::{PeerQuotas, Worth};
pub(crate) use regossip::Regossip;
