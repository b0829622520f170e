//! An inverted index that finds transactions by their logs and addresses. It serves `eth_getLogs`
//! and Otterscan's search by address.
//!
//! A *term* is the hash of a log's address, of a topic with its position, or of an address that
//! takes part in a transaction. The *postings* of a term list the transactions that have the term.
//!
//! [`Indexer`] follows the chain at low priority, and never delays a commit. It indexes the newest
//! blocks in memory, and then writes them to a fjall database as one *group*, with one entry for
//! each distinct term. After a restart it indexes the blocks since the last group again.
//!
//! [`Index::search`] runs a [`Query`]. It intersects the terms with a leapfrog join over the
//! groups, so the rarest term decides how many groups are read.
//!
//! # Invariants
//!
//! * The index is derived data. Its directory may be deleted while the node is stopped, and the
//!   indexer rebuilds a damaged index.
//! * A search never fails and misses nothing. It returns [`Step::Scan`] for the blocks that the
//!   index does not cover or cannot read.
//! * A search may return a transaction that does not match, so the caller checks each one.
//! * No group is served before its last block was found in the chain by its hash. A chain is rolled
//!   back only while its services are stopped, so the check when the index opens is sufficient.

mod block;
mod disk;
mod error;
mod indexer;
mod join;
mod postings;
mod query;
mod search;
#[cfg(test)]
mod tests;
mod view;
mod writer;

pub use block::{BlockSummary, involves};
pub use indexer::Indexer;
pub use query::{Order, Query};
pub use search::{Search, Step};
pub use view::Index;
