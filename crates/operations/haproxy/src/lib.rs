//! Renders the configuration of an HAProxy load balancer in front of a chain's nodes.
//!
//! Describe each node as a [`Backend`], collect the nodes, listeners and rate limits in a
//! [`LoadBalancer`], and call [`LoadBalancer::render`]. The routing, retry and rate limit rules are
//! in `haproxy/haproxy.cfg.template`. [`testnet()`] describes the load balancer of the Docker
//! testnet.
//!
//! # Untrusted input
//!
//! Validators register their own endpoints, so an endpoint is untrusted input.
//!
//! [`Backend::from_endpoint`] accepts only a host and a port. For [`Trust::Stranger`] it also rejects
//! `localhost` and IP addresses that are not public, as a defense against
//! server-side request forgery.
//!
//! [`LoadBalancer::render`] accepts only values that HAProxy parses as one plain word, so that no
//! value can inject a directive.

mod backend;
mod render;
mod testnet;

pub use backend::{Backend, EndpointError, MAX_HOST_BYTES, Trust};
pub use render::{LoadBalancer, RenderError, Tls};
pub use testnet::{
    TESTNET_FILE, TESTNET_FOLLOWER, TESTNET_NODES, TESTNET_OPS, TESTNET_P2P, TESTNET_RPC,
    TESTNET_STATS, TESTNET_WS, testnet, testnet_file, testnet_follower,
};
