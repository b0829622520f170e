//! `net_*`, `web3_*` and `rpc_modules`: what wallets ask a node for first.

use std::{collections::BTreeMap, sync::Arc};

use alloy_primitives::{B256, Bytes, U64, keccak256};

use super::args::Args;
use crate::{RpcError, context::Context};

pub(crate) async fn net_version(context: Arc<Context>, _: Args) -> Result<String, RpcError> {
    Ok(context.services.info.l2_chain_id.to_string())
}

pub(crate) async fn net_listening(_: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    Ok(true)
}

pub(crate) async fn net_peer_count(context: Arc<Context>, _: Args) -> Result<U64, RpcError> {
    let peers = context.services.view.borrow().peers.len();
    Ok(U64::from(peers))
}

pub(crate) async fn client_version(context: Arc<Context>, _: Args) -> Result<String, RpcError> {
    let info = &context.services.info;
    let platform = format!("{}-{}", std::env::consts::OS, std::env::consts::ARCH);
    Ok(format!("ande/v{}-{}/{platform}", info.version, info.git_sha))
}

pub(crate) async fn sha3(_: Arc<Context>, args: Args) -> Result<B256, RpcError> {
    let data: Bytes = args.required(0)?;
    Ok(keccak256(data))
}

/// The namespaces served here, as geth's `rpc_modules` lists them.
pub(crate) async fn rpc_modules(
    context: Arc<Context>,
    _: Args,
) -> Result<BTreeMap<&'static str, &'static str>, RpcError> {
    let names = context.namespaces.iter().map(|namespace| namespace.name());
    Ok(names.chain(["rpc"]).map(|name| (name, "1.0")).collect())
}
