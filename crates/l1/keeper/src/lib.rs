//! A validator's duties on L1 besides posting batches: slashing, jail, validator sets, fees and forks.
//!
//! [`Keeper`] sends the maintenance calls of the contracts, one at a time. Validators take turns, so
//! normally only one of them pays for a call. Only the calls that keep a validator's own seat come
//! from its voting key, and a separate posting key pays for those too.
//!
//! | Duty, the most urgent first | File |
//! |---|---|
//! | Report double votes and conflicting checkpoints, which slashes the validator | `evidence.rs` |
//! | Freeze large validator sets | `freeze.rs` |
//! | Settle downtime, which jails absent validators | `downtime.rs` |
//! | Confirm this validator's presence after a halt | `presence.rs` |
//! | Confirm this validator's presence when the owner requests its removal, and complete other removals | `removal.rs` |
//! | Record withdrawal roots and release debts | `ande-bridge` |
//! | Unjail this validator, and remove those that stay in jail | `jail.rs` |
//! | Record a slash in a delegation pool | `pools.rs` |
//!
//! The keeper never halts or relaunches a chain. It only logs the command (`halt_advice.rs`).
//!
//! The other services are separate tasks. [`watch_forced_queue`] and [`watch_fee_reports`] tell a
//! proposer which L1 data the other validators have read too. [`claim_payouts`] collects refunds,
//! and [`ForkSignaller`] signals readiness for a hard fork.

mod downtime;
mod evidence;
mod fees;
mod forced_watch;
mod fork_signal;
mod freeze;
mod halt_advice;
mod jail;
mod keeper;
mod parts;
mod pools;
mod presence;
mod removal;

pub use fees::{
    claim_payouts, follow_tip_recipient, sample_fee_fund, sample_posting_account, watch_fee_reports,
};
pub use forced_watch::watch_forced_queue;
pub use fork_signal::ForkSignaller;
pub use keeper::Keeper;
pub use parts::ValidatorParts;
