//! What commands share: amounts, addresses, progress notes, calls to L1 and JSON-RPC to nodes.

pub mod address;
pub mod amount;
pub mod interrupts;
pub mod pending_transaction;
pub mod provider;
pub mod rpc;
pub mod send;
pub mod text;
pub mod wait;
