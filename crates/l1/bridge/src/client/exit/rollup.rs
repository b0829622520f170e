//! Reads the exit state from a node or from a local database.

use std::time::Duration;

use alloy::{
    eips::BlockNumberOrTag,
    primitives::{Address, B256, Bytes, U256, keccak256},
    providers::{DynProvider, Provider as _},
    rpc::types::EIP1186AccountProofResponse as Proof,
    sol_types::SolCall,
    transports::{TransportError, TransportResult},
};
use ande_client::provider::provider;
use ande_contracts::AndeGate;
use ande_execution::{EvmReader, GATE};
use async_trait::async_trait;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use url::Url;

use crate::client::{
    connection::PRUNED,
    l1_bridge::Ending,
    withdrawal_status::{Message, Withdrawal},
};

/// The remedy that works whatever the nodes have kept.
pub const FROM_L1: &str = "rebuild the chain from L1 with `--config node.toml --from-l1 DIR` \
    (docs/tutorials/bridge-exit.md)";
/// Attempts of a request that the node rate limits, and the delay between them.
const ATTEMPTS: usize = 20;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The proof of a contract's account, and the proof of one of its slots.
pub(super) type SlotProof = (Vec<Bytes>, Vec<Bytes>);

/// An exit state in a local database.
#[async_trait(?Send)]
pub trait LocalState: std::fmt::Debug {
    /// Returns the reader of accounts and proofs.
    fn evm(&self) -> &EvmReader;
    /// Returns a message to L1, or `None` if the database lacks its receipt.
    async fn withdrawal(&self, number: u64) -> Result<Option<AndeGate::Message>>;
}

/// The exit state.
#[derive(Debug)]
pub enum Rollup<'a> {
    /// No record has become ready, so the exit contract treats the state as empty.
    Empty,
    /// A node, and the exit block.
    Node(DynProvider, BlockNumberOrTag),
    /// A local database, and the height of the exit block.
    Stored(&'a dyn LocalState, u64),
}

impl Rollup<'_> {
    /// Reads the state at `height` from the node at `url`.
    pub fn node(url: &Url, height: u64) -> Result<Self> {
        Ok(Self::Node(provider(url)?, height.into()))
    }

    /// Proves an account, and checks that the proof leads to the bridge's state root.
    pub(super) async fn verified_account(
        &self,
        account: Address,
        ending: &Ending,
    ) -> Result<Proof> {
        let proof = self.proof(account, &[]).await?;
        let root = proof.account_proof.first().map_or(B256::ZERO, keccak256);
        ensure!(
            root == ending.state_root,
            "block {} has the state root {root} here, but {} in the bridge. Use another node, or {FROM_L1}",
            ending.height,
            ending.state_root
        );
        Ok(proof)
    }

    async fn proof(&self, address: Address, slots: &[B256]) -> Result<Proof> {
        match self {
            Self::Empty => Ok(Proof::default()),
            Self::Node(node, at) => {
                request(node, "eth_getProof", json!([address, slots, at])).await.wrap_err(format!(
                    "the node cannot prove the exit block. If it is your node, stop it and pass \
                     --config, which has no limit on the block's age. Otherwise {FROM_L1}"
                ))
            }
            Self::Stored(state, height) => Ok(state.evm().proof(*height, address, slots)?),
        }
    }

    /// Proves one storage slot.
    pub(super) async fn slot_proof(&self, address: Address, slot: B256) -> Result<SlotProof> {
        let proof = self.proof(address, &[slot]).await?;
        let slot = proof.storage_proof.into_iter().next().map(|slot| slot.proof);
        Ok((proof.account_proof, slot.unwrap_or_default()))
    }

    pub(super) async fn storage(&self, address: Address, slot: B256) -> Result<U256> {
        let value: B256 = match self {
            Self::Empty => B256::ZERO,
            Self::Node(node, at) => {
                request(node, "eth_getStorageAt", json!([address, slot, at])).await?
            }
            Self::Stored(state, height) => state.evm().storage(*height, address, slot.into())?,
        };
        Ok(value.into())
    }

    /// Calls a view function of the gate.
    pub(super) async fn ask_gate<C: SolCall>(&self, call: &C) -> Result<C::Return> {
        match self {
            Self::Empty => bail!("the empty state has no gate"),
            Self::Node(node, at) => {
                let call = json!({ "to": GATE, "input": Bytes::from(call.abi_encode()) });
                let output: Bytes = request(node, "eth_call", json!([call, at])).await?;
                Ok(C::abi_decode_returns(&output)?)
            }
            Self::Stored(state, height) => Ok(state.evm().ask_gate(*height, call)?),
        }
    }

    /// Returns a message to L1, or `None` if the source lacks its receipt.
    pub(super) async fn withdrawal(&self, number: u64) -> Result<Option<Message>> {
        let node = match self {
            Self::Empty => return Ok(None),
            Self::Node(node, _) => node,
            Self::Stored(state, _) => {
                let found = state.withdrawal(number).await?;
                return Ok(found.map(|AndeGate::Message { number, from, to, amount, payload }| {
                    Message { number, from, to, amount, payload }
                }));
            }
        };
        let found: Option<Withdrawal> =
            match request(node, "ande_getMessageProof", json!([number])).await {
                Err(error) if error.as_error_resp().is_some_and(|it| it.code == PRUNED) => {
                    return Ok(None);
                }
                found => found?,
            };
        Ok(Some(found.wrap_err_with(|| format!("the node has no withdrawal {number}"))?.message))
    }
}

/// Sends a request to a node, and waits while the node rate limits it.
async fn request<T>(node: &DynProvider, method: &'static str, params: Value) -> TransportResult<T>
where
    T: DeserializeOwned + std::fmt::Debug + Send + Sync + Unpin + 'static,
{
    for _ in 1..ATTEMPTS {
        match node.client().request(method, params.clone()).await {
            Err(error) if is_rate_limit(&error) => tokio::time::sleep(RETRY_DELAY).await,
            response => return response,
        }
    }
    node.client().request(method, params).await
}

fn is_rate_limit(error: &TransportError) -> bool {
    error.as_error_resp().is_some_and(|it| it.is_retry_err())
        || error.as_transport_err().is_some_and(|it| it.is_retry_err())
}
