//! Bounded pool of signed Ethereum transactions that wait for a block.
//!
//! The expensive part needs no pool, so callers do it outside of their lock: to decode and check an
//! [`UnrecoveredTransaction`] and to recover who signed it. [`Pool::insert`] compares, and reads one
//! account through an [`AccountSource`]. The pool is synchronous and pure: no I/O, no clock, no randomness
//! that decides anything. Every transaction that leaves it is named to the caller: replaced,
//! evicted, expired, made impossible by a block, or removed on request.
//!
//! [`order_by_tip`] and [`check_order`] are the order inside a block that every node can check.

mod account;
mod delegation;
mod error;
mod horizon;
mod insertion;
mod intrinsic;
mod limits;
mod order;
mod policy;
mod pool;
mod queue;
mod removal;
mod selection;
mod transaction;
mod unrecovered;

pub use account::{Account, AccountError, AccountSource, UnknownAccounts};
pub use error::PoolError;
pub use horizon::Prospect;
pub use insertion::{InsertKind, Inserted};
pub use limits::PoolLimits;
pub use order::{Rank, check_order, order_by_tip};
pub use policy::AdmissionPolicy;
pub use pool::Pool;
pub use selection::BlockRoom;
pub use transaction::{
    PooledTransaction, SigningChain, TransactionSummary, check_type, is_set_code,
};
pub use unrecovered::UnrecoveredTransaction;
