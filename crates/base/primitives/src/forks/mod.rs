//! The schedule of hard forks and parameter changes, and the validators' readiness for them.
//!
//! A [`Fork`] is a version of Ethereum's rules that this binary can execute. A [`ForkSchedule`]
//! maps fork names to activation timestamps, and may include names that this binary does not know.
//!
//! A [`ParameterChange`] gives some [`Parameter`]s new values from a time on, and a
//! [`ParameterSchedule`] accumulates such changes. Each change also has a name in the fork schedule.
//!
//! [`ForkOutlook`] compares a node's schedule with those of the validators and reports each
//! [`Upgrade`]. It sets a [`Stop`] at the first unknown fork, or where so much stake has other
//! rules that the rest is not a quorum. A node takes part in no block from that time on.
//!
//! The module is pure: no I/O and no clock. All times are Unix seconds, as in Ethereum headers.

mod changes;
mod entries;
mod fork;
mod outlook;
mod parameter;
mod schedule;

pub use changes::{ParameterChange, ParameterSchedule, ParameterValues};
pub(crate) use entries::entries;
pub use fork::Fork;
pub use outlook::{Announcement, ForkOutlook, Stop, Upgrade, Voter};
pub use parameter::{DATA_PLACES, Parameter, Unit};
pub use schedule::{ChangeList, ForkSchedule, date};
