//! HTTP and WebSocket surface of a node.
//!
//! Two kinds of listeners. The **public** ones serve clients, the load balancer and other nodes:
//! JSON-RPC over HTTP and WebSocket, `/tx`, `/batch`, `/healthz`, `/readyz`, `/lbz`, `/peer/v1`. The
//! **ops** one serves operators: `/metrics`, `/status`, the health endpoints, a page, and JSON-RPC
//! with the `debug` and `admin` namespaces. It belongs on a private address. Every answer says which
//! node gave it (`x-ande-node`) and who proposes now (`x-ande-proposer`).
//!
//! | Where | What |
//! |---|---|
//! | `server` | listeners, paths, limits: how a request comes in and its answer goes out |
//! | `methods` | the methods of JSON-RPC: a file for each group, and the table of them |
//! | `chain` | blocks, transactions, logs and state as clients see them |
//! | `views` | the documents that methods and endpoints answer with |
//! | `context` | what every method gets |
//! | `services`, `namespaces`, `draining` | what the node gives the surface, and what it may serve |
//! | `error`, `error_codes` | errors of calls, with geth's codes and strings |

mod chain;
mod context;
mod draining;
mod error;
mod error_codes;
mod methods;
mod namespaces;
mod server;
mod services;
mod views;

pub use ande_http::{IpNet, private_networks};
pub use draining::Draining;
pub use error_codes::{ERROR_CODES, ErrorCode};
pub use methods::openrpc;
pub use namespaces::{Namespace, RpcApis, UnknownNamespace};
#[cfg(feature = "fuzzing")]
pub use server::fuzzing;
pub use server::{HEADER_NODE, HEADER_PROPOSER, Threads, serve_ops, serve_public};
pub use services::{NodeInfo, PeerBook, RpcLimits, RpcServices};

use error::RpcError;
