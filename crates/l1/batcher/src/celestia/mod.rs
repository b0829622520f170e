//! Celestia as a data availability (DA) layer for batches.
//!
//! [`CelestiaLayer`] implements [`DataLayer`](ande_consensus_api::DataLayer) over the JSON-RPC of a
//! Celestia node, given by [`CelestiaOptions`]. All of a chain's data is in one [`BlobNamespace`].
//!
//! The Celestia node must be the operator's own. This module checks the data that it reads against
//! the commitment, but trusts the node to check inclusion against the Celestia block header.
//!
//! A Celestia node responds to a submission once the data is in a block. Its errors have no codes,
//! so a failed submission may still be included. The data is therefore always searched for before
//! it is submitted again.

mod failure;
mod layer;
mod namespace;
#[cfg(feature = "celestia-test-support")]
pub mod test_support;

pub use layer::{CelestiaError, CelestiaLayer, CelestiaOptions};
pub use namespace::{BlobNamespace, NamespaceError};
