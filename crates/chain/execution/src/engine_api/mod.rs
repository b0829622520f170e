//! External execution clients, asked by the Engine API.

mod builder;
mod client;
mod error;
mod executor;
mod jwt;
mod status;
mod synced_client;
mod timeouts;
mod transport;
mod wire;

pub use builder::BlockBuilder;
pub use client::{ClientBlock, ExecutionClient, ExecutionClientConfig, ExecutionClientVerdict};
pub use error::ExecutionClientError;
pub use executor::{ExecutionClientExecutor, MIN_CLIENT_BLOCK_TIME, check_client_block_time};
pub use jwt::JwtSecret;
pub use status::{ClientHealth, ClientStatus};
pub use synced_client::PayloadSource;
pub use timeouts::ClientTimeouts;
