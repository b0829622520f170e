//! Connects to L1 and L2 endpoints, and interprets failed calls.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use alloy::{
    contract::Error as CallError,
    eips::BlockId,
    providers::{DynProvider, Provider as _, ProviderBuilder},
    rpc::client::RpcClient,
};
use ande_l1::{oversized_response, rpc_client};
use eyre::{ContextCompat as _, Result};
use url::Url;

/// Creates a JSON-RPC client for an L1 or L2 endpoint, with a timeout and response size limits.
pub fn client(url: &Url) -> reqwest::Result<RpcClient> {
    Ok(rpc_client(ande_net::http_client::for_rpc(url)?, url.clone()))
}

/// Creates a provider for an L1 or L2 endpoint.
pub fn provider(url: &Url) -> Result<DynProvider> {
    Ok(ProviderBuilder::new().connect_client(client(url)?).erased())
}

/// Returns the URL at which a local listener is reached.
pub fn local_url(listen: SocketAddr) -> String {
    let ip: IpAddr = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    format!("http://{}/", SocketAddr::new(ip, listen.port()))
}

/// Returns `None` if the call reverted. Any other failure stays an error, so that an outage never
/// skips a check.
pub fn unless_reverted<T>(result: Result<T, CallError>) -> Result<Option<T>> {
    // Clients differ in how they report a revert without data.
    let is_revert = |text: &str| text.to_lowercase().contains("revert");
    match result {
        Err(CallError::TransportError(error))
            if error.as_error_resp().is_some_and(|it| {
                is_revert(&it.message) || it.data.as_ref().is_some_and(|it| is_revert(it.get()))
            }) =>
        {
            Ok(None)
        }
        result => Ok(Some(result?)),
    }
}

/// Returns `None` if a call to an untrusted contract failed in any way, such as by running out of
/// gas or returning garbage. A missing response or a rate limit stays an error.
pub fn unless_failed<T>(result: Result<T, CallError>) -> Result<Option<T>> {
    match result {
        // The contract chooses the size of its return data.
        Err(CallError::TransportError(error)) if oversized_response(&error).is_some() => Ok(None),
        Err(CallError::TransportError(error))
            if error.as_error_resp().is_none_or(|it| {
                // A contract chooses its revert reason, which can look like a rate limit.
                it.is_retry_err() && !it.message.contains("revert")
            }) =>
        {
            Err(error.into())
        }
        result => Ok(result.ok()),
    }
}

/// Returns the timestamp of the latest L1 block, which is the clock of the contracts.
pub async fn l1_time(l1: &DynProvider) -> Result<u64> {
    let latest = l1.get_block(BlockId::latest()).await?;
    Ok(latest.wrap_err("the L1 endpoint returned no latest block")?.header.timestamp)
}
