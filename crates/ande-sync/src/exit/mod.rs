//! The exit state: the state after the block of the bridge's last ready record. If the bridge ends,
//! holders prove their funds against that state.

mod messages;
mod retention;
mod state;
#[cfg(test)]
mod tests;

pub use retention::ExitRetention;
pub(crate) use retention::kept_height;
pub use state::{ExitState, ExitStateError};
