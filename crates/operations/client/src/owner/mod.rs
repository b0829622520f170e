//! The tasks of the account that owns the consensus contract. A task is a list of changes. A key or
//! a Safe makes the calls directly. A timelock first schedules them as one operation, which
//! [`execute`] runs after the delay.

mod action;
mod chain_parameters;
mod chain_values;
mod change;
mod fork;
mod operation;
mod overview;
mod parameters;
mod pending;
mod removal;
mod session;
mod tasks;
mod timelock;

pub use self::{
    chain_parameters::{ChainSetting, Launched, ScheduledValue},
    change::{Change, apply},
    fork::{announce_fork, cancel_fork},
    operation::State,
    overview::{Overview, Pending, Setting, overview},
    parameters::{Assignment, date, format_duration},
    pending::{cancel, execute},
    removal::{cancel_removal, request_removal},
    session::{Outcome, Session},
    tasks::{open_registration, set, set_allowed, set_cap, set_guardian},
};
