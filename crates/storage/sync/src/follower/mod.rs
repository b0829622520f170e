//! Lets a node follow the chain without voting, and serves the data that such followers need.
//!
//! # Following
//!
//! [`FollowEngine`] is an [`OrderingEngine`](ande_consensus_api::OrderingEngine) that imports
//! blocks instead of deciding them. It long-polls its [`Sources`] over HTTP, one at a time, and
//! moves to another source when one fails or lags. Validators also use it at startup to catch up.
//!
//! Sources are not trusted. Each block must be covered by a certificate of its validator set, and
//! is executed before it is committed. A faulty source can delay a follower, but cannot make it
//! accept an uncertified block.
//!
//! [`Relay`] forwards clients' transactions to the validators. It acknowledges a transaction only
//! after a validator has, and resends transactions that stay pending.
//!
//! # Serving
//!
//! [`router`] serves certified blocks and the genesis file, and [`certified_block`] is the matching
//! request. [`state_router`] serves the chunks of a recent state for state sync. These routes need
//! no authentication, because the client verifies what it receives.

mod blocks;
mod engine;
mod relay;
mod request;
mod scout;
mod sources;
mod state_sync;

pub use blocks::{ReadGenesis, router};
pub use engine::FollowEngine;
pub use relay::Relay;
pub use request::{SourceError, certified_block};
pub use sources::Sources;
pub use state_sync::{StateOffer, state_router};
