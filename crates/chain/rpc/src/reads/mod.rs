//! The one rule for reads: no client takes more than its share, or more than it still waits for.
//!
//! - **Shares.** Everything that clients compete for is a [`Quota`], of which one address gets a
//!   part: half of the threads, and a quarter of the calls, filters and subscriptions. The address
//!   travels with the call as its [`Caller`], so a method cannot forget to charge it.
//!   Even parsing and small reads [take turns](Quota::in_turns) on the async threads.
//! - **Cancellation.** A call is dropped at its timeout or when its client disconnects. A read that
//!   waits in a [`ReadPool`] then never starts, and a running one ends before its next EVM
//!   execution. It holds its share until it ends.
//! - **Memory.** A [`BlockCache`] and the feed of new blocks are bounded in bytes, and a call or
//!   subscription that waits for its client holds no block. [`memory`] adds up the limits.

mod cache;
mod memory;
mod pool;

pub(crate) use ande_net::http_server::{Caller, Permit, Quota};

pub(crate) use self::{
    cache::BlockCache,
    memory::{CACHE_BYTES, TRIE_REBUILDS},
    pool::ReadPool,
};
