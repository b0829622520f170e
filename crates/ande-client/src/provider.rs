//! The connection to an L1 or L2 endpoint.

use alloy::providers::{DynProvider, Provider as _, ProviderBuilder};
use eyre::Result;
use url::Url;

/// Creates a provider for an L1 or L2 endpoint.
pub fn provider(url: &Url) -> Result<DynProvider> {
    Ok(ProviderBuilder::new()
        .connect_reqwest(ande_http_client::for_rpc(url)?, url.clone())
        .erased())
}
