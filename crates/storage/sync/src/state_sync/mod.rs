//! State sync: a node starts from the state after a certified block instead of from the genesis.
//!
//! [`fetch`] runs a sync and resumes it after an interruption. [`remote`] is the client of the
//! source node, [`blocks`] holds the blocks that accompany the state, [`chunks`] walks the trie,
//! and [`install`] verifies the certificates and writes the data directory. The chunk format and
//! its verification are in `ande_execution::state`, and the serving side is
//! `crate::follower::state_router`.

pub(crate) mod blocks;
pub(crate) mod chunks;
pub(crate) mod fetch;
pub(crate) mod install;
pub(crate) mod remote;
