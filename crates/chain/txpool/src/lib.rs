//! The in-memory mempool: decides which transactions are accepted, evicted and offered to a block.
//!
//! This crate is a synchronous data structure. It does no I/O, reads no clock, and no result
//! depends on randomness. `ande-sequencer` adds the lock, signature recovery, the journal on disk
//! and gossip.
//!
//! # The life of a transaction
//!
//! 1. The caller decodes an [`UnrecoveredTransaction`], which runs the stateless checks, and
//!    recovers the sender to get a [`PooledTransaction`]. These expensive steps need no access to
//!    the mempool, so they run outside its lock.
//! 2. [`Pool::insert`] applies this node's [`AdmissionPolicy`], and checks nonce and balance
//!    against the sender's account from an [`AccountSource`]. A transaction that reuses a nonce
//!    replaces the earlier one only with a sufficient fee bump (replace-by-fee). Accounts delegated
//!    under EIP-7702 are limited by geth's rules.
//! 3. Each sender has a queue in nonce order. A transaction is *executable* (pending, in geth's
//!    terms) if no nonce is missing before it and the balance covers it together with its
//!    predecessors. Otherwise it is queued.
//! 4. [`Pool::best`] selects executable transactions for a block by effective tip. Senders with
//!    equal tips take turns, so one sender's backlog cannot starve the others.
//!    [`Pool::longest_waiting`] selects by waiting time, for blocks that slow transactions fill.
//! 5. [`Pool::commit`] removes the transactions that a block included or invalidated, and
//!    [`Pool::expire`] removes those that have been unincludable for too long.
//!
//! # Eviction
//!
//! [`PoolLimits`] bounds the number and the size of transactions, and the number per sender. A full
//! mempool evicts queued transactions first, then executable ones beyond their sender's guaranteed
//! number, and guaranteed ones last. Within a class the lowest tip goes first. A new transaction
//! evicts only lower-ranked transactions of other senders.
//!
//! # Order inside a block
//!
//! The proposer chooses which transactions a block has, but that set determines their order:
//! highest effective tip first, each sender in nonce order, and the lower hash on a tie.
//! [`order_by_tip`] produces this order, and validators verify it with [`check_order`].
//! [`InclusionRules`] say which transactions of the validators' inclusion lists a block must have.
//!
//! # Invariants
//!
//! * An insertion that fails adds, replaces and evicts nothing.
//! * The caller learns of every transaction that leaves, so that it can keep its journal in step.
//! * [`PoolError`] uses geth's texts wherever geth has one, because JSON-RPC clients match on them.

mod account;
mod delegation;
mod error;
mod horizon;
mod inclusion;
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
mod waiting;

pub use account::{Account, AccountError, AccountSource, NextBlock, UnknownAccounts};
pub use error::PoolError;
pub use horizon::GossipPriority;
pub use inclusion::{InclusionRules, Space};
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
