//! A node without a vote: it takes certified blocks from any node, verifies them against the validator
//! sets, and hands the transactions of its clients to validators.

mod blocks;
mod engine;
mod relay;
mod request;
mod scout;
mod sources;
mod state;

pub use blocks::router;
pub use engine::FollowEngine;
pub use relay::Relay;
pub use request::{SourceError, certified_block};
pub use sources::Sources;
pub use state::{StateOffer, state_router};
