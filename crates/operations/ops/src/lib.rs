//! Diagnoses and operates running nodes. The functions take plain values and return data or errors;
//! the `ande` command parses the arguments and prints the results.
//!
//! [`nodes`] finds the nodes of a chain and reads their status. [`diagnosis`] explains a stall from
//! those responses, [`doctor`] checks one node's setup, and [`delay`] proves that a transaction is
//! being delayed. [`drain`], [`leadership`], [`cluster`] and [`signer`] change a running chain, after
//! [`fitness`] has shown that the change will not stall it. [`registration`] checks a
//! node before its owner sends a transaction.
//!
//! Responses of nodes are untrusted, so their text is made printable before it enters a result.
//! Progress notes go to standard error.

pub mod cluster;
pub mod config;
pub mod delay;
pub mod diagnosis;
pub mod doctor;
pub mod drain;
pub mod fitness;
pub mod leadership;
pub mod nodes;
pub mod payloads;
pub mod registration;
pub mod signer;
