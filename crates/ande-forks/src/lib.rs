//! Which of Ethereum's rules hold from when on ([`ForkSchedule`]), and what becomes of a node whose validators
//! have other schedules ([`ForkOutlook`]).
//!
//! Pure: no I/O and no clock. All times are seconds since the Unix epoch, as in Ethereum's headers.

mod fork;
mod outlook;
mod schedule;

pub use fork::Fork;
pub use outlook::{Announcement, ForkOutlook, Stop, Upgrade, Voter};
pub use schedule::{ForkSchedule, date};
