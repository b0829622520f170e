//! The JSON-RPC server, health endpoints and status page of a node.
//!
//! The node passes its store, mempool, state and consensus view to this crate as [`RpcServices`],
//! and starts two servers:
//!
//! - [`serve_public`] serves clients, load balancers and other nodes: JSON-RPC over HTTP and
//!   WebSocket, `/tx`, `/batch`, `/healthz`, `/readyz`, `/lbz` and `/peer/v1`.
//! - [`serve_ops`] serves operators: `/metrics`, `/status`, the health endpoints, the status page,
//!   and JSON-RPC with the `debug` and `admin` namespaces. Bind it to a private address.
//!
//! [`RpcApis`] selects the [`Namespace`]s of each server, and [`RpcLimits`] bounds the work and
//! memory that clients can cause. [`Draining`] takes the node out of the load balancer.
//! [`openrpc()`] describes the `ande_*` methods, and [`ERROR_CODES`] documents every error code.
//!
//! # Invariants
//!
//! - Clients see only certified blocks. `latest` is the last certified block, `safe` the last one
//!   in a batch accepted on the settlement chain (L1), and `finalized` the last one whose batch is
//!   in a final L1 block.
//! - Error codes and messages follow geth's where geth has one, because clients match on them.
//! - Client requests run on their own runtime ([`Threads`]), so they cannot queue ahead of
//!   consensus, peer requests or liveness probes.
//! - An overloaded node sheds load: it rejects requests and closes subscriptions that fall behind,
//!   instead of buffering without bound.
//! - Every response names the node that served it ([`HEADER_NODE`]) and the current proposer
//!   ([`HEADER_PROPOSER`]).
//!
//! # Modules
//!
//! | Module | Purpose |
//! |---|---|
//! | `server` | listeners, routing, limits and the status page |
//! | `methods` | the JSON-RPC methods, one file per group, and their registration |
//! | `chain` | reads of blocks, transactions, logs and state in Ethereum's JSON form |
//! | `views`, `schema` | ANDE's own response types, such as status, readiness and certificates |
//! | `reads` | the share of one address, cancellation, and caches bounded in bytes |
//! | `context`, `fee_cache`, `filter_table` | the state shared by all methods |
//! | `services`, `attestation`, `bridge_progress`, `finances`, `namespaces`, `draining` | inputs from the node |
//! | `error`, `error_codes` | JSON-RPC errors |

mod attestation;
mod bridge_progress;
mod chain;
mod context;
pub mod delay;
mod draining;
mod error;
mod error_codes;
mod fee_cache;
mod filter_table;
mod finances;
pub mod index;
mod methods;
mod namespaces;
mod reads;
mod schema;
mod server;
mod services;
mod views;

pub use ande_net::http_server::IpNet;
pub use attestation::{AttestationSource, Unattested};
pub use bridge_progress::{BridgeProgress, Unrecorded};
pub use draining::Draining;
use error::RpcError;
pub use error_codes::{ERROR_CODES, ErrorCode};
pub use finances::{Finances, Poster, runway_days};
pub use methods::{needs_fund, openrpc};
pub use namespaces::{Namespace, RpcApis, UnknownNamespace};
#[cfg(feature = "fuzzing")]
pub use server::fuzzing;
pub use server::{
    HEADER_NODE, HEADER_PROPOSER, OpsAccess, PORTAL_INDEX, PORTAL_PATH, Portal, Threads, serve_ops,
    serve_public,
};
pub use services::{NodeInfo, PeerBook, RpcLimits, RpcServices};
pub use views::{
    AnnouncedPrice, AttesterState, AttesterStatus, BridgeStatus, Check, Delay, FeeFund, FeePricing,
    FeeStatus, Fees, LastReport, Problem, ProposalStatus, RecordStatus, ScheduledChange, Severity,
    ValidatorFees,
};
