//! The service between Malachite's actors and the application.
//!
//! One task owns the state and never blocks. It replies to an actor at once, or it passes the
//! request and its reply port to a spawned task, which sends back a [`Report`](state::Report). An
//! actor may be blocked on a reply, so one slow reply must not delay another.
//!
//! Imports between the files go in one direction:
//!
//! 1. `delays`, `leaders`, `proposers`, `shared`, `stake` and `streamed` hold types and functions
//!    that do not know the service.
//! 2. `state` and `definition` build the [`Service`] from those types.
//! 3. Each other file adds the methods for one topic. Start reading at `event_loop`.

mod calls;
mod decide;
mod definition;
mod delays;
mod event_loop;
mod leaders;
mod next_height;
mod overtaken;
mod peer_activity;
mod peer_heights;
mod proposals;
mod propose;
mod proposer_wait;
mod proposers;
mod shared;
mod shares;
mod stake;
mod start;
mod state;
mod streamed;
mod sync;

pub(crate) use definition::{Service, Setup};

/// Maximum memory of the blocks that wait for their height or their round.
pub(crate) const BUFFERED_BLOCK_BYTES: usize = state::EARLY_BYTES + streamed::WAITING_BYTES;
