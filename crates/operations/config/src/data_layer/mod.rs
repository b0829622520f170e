//! The external data availability (DA) layer: Celestia.
//!
//! Celestia support is behind the feature `celestia` because its crates take minutes to compile.
//! Without the feature this module has the same interface, and rejects a `[celestia]` section.

#[cfg(feature = "celestia")]
mod celestia;
#[cfg(not(feature = "celestia"))]
mod left_out;

#[cfg(feature = "celestia")]
pub use celestia::{CelestiaConfig, open, token};
#[cfg(feature = "celestia")]
pub(crate) use celestia::{check, namespace};
#[cfg(not(feature = "celestia"))]
pub use left_out::{CelestiaConfig, open, token};
#[cfg(not(feature = "celestia"))]
pub(crate) use left_out::{check, namespace};

/// The client for the configured Celestia node cannot be created.
#[derive(Debug, thiserror::Error)]
#[error("[celestia] cannot be used")]
pub struct OpenError(#[source] Box<dyn std::error::Error + Send + Sync>);
