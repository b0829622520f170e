//! Hard fork schedules, and the validators' readiness for them.
//!
//! A [`Fork`] is a version of Ethereum's rules that this binary can execute. A [`ForkSchedule`]
//! maps fork names to activation timestamps, and may include names that this binary does not know.
//!
//! [`ForkOutlook`] compares a node's schedule with those of the validators and reports each
//! [`Upgrade`]. It sets a [`Stop`] at the first unknown fork, or where so much stake has other
//! rules that the rest is not a quorum. A node takes part in no block from that time on.
//!
//! The module is pure: no I/O and no clock. All times are Unix seconds, as in Ethereum headers.

mod fork;
mod outlook;
mod schedule;

pub use fork::Fork;
pub use outlook::{Announcement, ForkOutlook, Stop, Upgrade, Voter};
pub use schedule::{ChangeList, ForkSchedule, date};
