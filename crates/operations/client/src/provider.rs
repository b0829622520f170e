//! Connects to L1 and L2 endpoints, and interprets failed calls.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use alloy::{
    contract::{Error as CallError, SolCallBuilder},
    eips::BlockId,
    providers::{DynProvider, Provider},
    sol_types::SolCall,
};
use ande_l1::{ANY_CHAIN, L1Client, decoder_limits, is_oversized};
use ande_net::http_client::for_rpc;
use eyre::{Context as _, ContextCompat as _, Result};
use url::Url;

use crate::text::note;

/// Creates a command's client for an L1 or L2 endpoint that must serve this chain.
pub fn client(url: &Url, chain_id: u64) -> Result<L1Client> {
    Ok(L1Client::for_command(for_rpc(url)?, url, chain_id, note))
}

/// Creates a command's client for the chain that an L1 endpoint serves.
pub async fn connect(url: &Url) -> Result<L1Client> {
    let http = for_rpc(url)?;
    let client = |chain_id| L1Client::for_command(http.clone(), url, chain_id, note);
    let served = client(ANY_CHAIN).provider().get_chain_id().await;
    let client =
        client(served.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?);
    client.note_start().await?;
    Ok(client)
}

/// Creates a provider for an L1 or L2 endpoint of any chain.
pub fn provider(url: &Url) -> Result<DynProvider> {
    Ok(client(url, ANY_CHAIN)?.provider().erased())
}

/// Makes a call whose result has a list of strings or of other lists. All items of such a list can
/// point to the same bytes, for which alloy's own `call` would allocate up to 1 GiB.
pub async fn call_bounded<P: Provider, C: SolCall>(
    call: SolCallBuilder<P, C>,
) -> Result<C::Return, CallError> {
    let data = call.call_raw().await?;
    Ok(C::abi_decode_returns_with_config(&data, decoder_limits(&data))?)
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
            if error.as_error_resp().is_some_and(|it| is_revert(&it.message)) =>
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
        Err(CallError::TransportError(error)) if is_oversized(&error) => Ok(None),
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
