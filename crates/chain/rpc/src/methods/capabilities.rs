//! `eth_capabilities`: which blocks this node has data for, so that a router can choose a node.

use std::sync::Arc;

use alloy_primitives::{B256, U64};
use serde::Serialize;

use super::args::Args;
use crate::{RpcError, context::Context};

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Capabilities {
    head: Head,
    state: Resource,
    tx: Resource,
    logs: Resource,
    receipts: Resource,
    blocks: Resource,
    stateproofs: Resource,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Head {
    number: U64,
    hash: B256,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Resource {
    disabled: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    oldest_block: Option<U64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delete_strategy: Option<Window>,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "type", rename = "window", rename_all = "camelCase")]
struct Window {
    retention_blocks: U64,
}

impl Resource {
    const DISABLED: Self = Self { disabled: true, oldest_block: None, delete_strategy: None };

    /// A resource from block `oldest` on, of which pruning keeps the last `window` blocks.
    fn from(oldest: u64, window: Option<u64>) -> Self {
        let window = window.filter(|blocks| *blocks < u64::MAX).map(U64::from);
        Self {
            disabled: false,
            oldest_block: Some(U64::from(oldest)),
            delete_strategy: window.map(|retention_blocks| Window { retention_blocks }),
        }
    }
}

pub(crate) async fn capabilities(context: Arc<Context>, _: Args) -> Result<Capabilities, RpcError> {
    let heads = context.heads();
    let head = context.sealed(heads.latest).await?.ok_or_else(RpcError::header_not_found)?;
    // Every node has the genesis, so a node that has block 1 has all blocks.
    let stored = context.services.store.oldest().await?.0;
    let oldest = if stored <= 1 { 0 } else { stored };
    let blocks = Resource::from(oldest, context.services.info.kept_blocks);
    let (mut state, mut receipts, mut stateproofs) =
        (Resource::DISABLED, Resource::DISABLED, Resource::DISABLED);
    if context.services.evm.is_some() {
        let kept = context.read(|evm| Ok(evm.retention()?)).await?;
        let oldest_receipts = if kept.oldest_receipts <= 1 { 0 } else { kept.oldest_receipts };
        state = Resource::from(kept.oldest_state, Some(kept.options.history_blocks));
        receipts = Resource::from(oldest_receipts.max(oldest), kept.options.receipt_blocks);
        // Older blocks can be proven only if little has changed since.
        let provable = kept.oldest_trie.min(heads.finalized.0).max(kept.oldest_state);
        stateproofs = Resource::from(provable, Some(kept.options.recent as u64));
    }
    let head = Head { number: U64::from(heads.latest.0), hash: head.hash };
    Ok(Capabilities { head, state, tx: blocks, logs: receipts, receipts, blocks, stateproofs })
}
