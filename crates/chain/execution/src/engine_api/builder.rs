//! Blocks that the execution client builds, in the dialect that it speaks.

use std::time::Duration;

use alloy_primitives::{B64, B256, Bytes};
use ande_primitives::forks::Fork;
use url::Url;

use super::{
    ExecutionClient, ExecutionClientError,
    client::{FORKCHOICE, forkchoice_state},
    wire::{WireAttributes, WireBuilt, WireForkchoice, payload_of},
};
use crate::{Attributes, Payload};

const BUILD_BLOCK: &str = "testing_buildBlockV1";

/// Transactions handed over with one request: no client takes batches without limit.
const PER_BATCH: usize = 100;

/// Who builds the blocks that this node proposes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum BlockBuilder {
    /// The embedded EVM.
    #[default]
    Embedded,
    /// The client out of its own pool, as every Ethereum client can: it is given the transactions
    /// by `eth_sendRawTransaction` and asked by `engine_forkchoiceUpdatedV3` with attributes and
    /// `engine_getPayload`.
    Eth {
        /// How long the client fills its block before it is asked for.
        fill: Duration,
    },
    /// The client out of exactly the given transactions: `testing_buildBlockV1`, which clients
    /// serve only when told to, and beside their Engine API.
    Testing {
        /// The client's JSON-RPC, which asks for no token; its Engine API if absent.
        url: Option<Url>,
    },
    /// The client out of the given transactions, which the attributes of
    /// `engine_forkchoiceUpdatedV3` carry with the gas limit, as ev-reth takes them.
    Evolve,
}

/// The block that is wanted.
#[derive(Clone, Copy, Debug)]
pub(super) struct BuildOrder<'a> {
    pub(super) attributes: &'a Attributes,
    pub(super) fork: Fork,
    pub(super) message_root: B256,
    pub(super) gas_limit: u64,
    pub(super) transactions: &'a [Bytes],
}

impl ExecutionClient {
    /// A block of the client on the parent that the attributes name, which must be its head. Only
    /// its hash is checked.
    ///
    /// # Errors
    /// No block, for the reason given.
    pub(super) async fn build(
        &self,
        order: BuildOrder<'_>,
    ) -> Result<Payload, ExecutionClientError> {
        let attributes = WireAttributes::new(order.attributes, order.message_root);
        match &self.builder {
            BlockBuilder::Embedded => {
                Err(ExecutionClientError::Setup("no block builder is configured".into()))
            }
            BlockBuilder::Eth { fill } => {
                for batch in order.transactions.chunks(PER_BATCH) {
                    self.hand_over(batch).await?;
                }
                let id = self.begin(order.attributes, &attributes).await?;
                tokio::time::sleep(*fill).await;
                self.finish(order, id).await
            }
            BlockBuilder::Testing { .. } => {
                let parent = order.attributes.parent_execution_hash;
                let transport = self.testing.as_ref().unwrap_or(&self.transport);
                let no_extra_data = Bytes::new();
                let params = (parent, &attributes, order.transactions, no_extra_data);
                let built = transport.ask(BUILD_BLOCK, params, self.request_timeout).await?;
                read(BUILD_BLOCK, built, order)
            }
            BlockBuilder::Evolve => {
                let attributes = attributes.with(order.transactions, order.gas_limit);
                let id = self.begin(order.attributes, &attributes).await?;
                self.finish(order, id).await
            }
        }
    }

    /// Puts transactions into the client's pool. What it refuses, and most of all what it has
    /// already, is its own affair: the block shows what it took.
    async fn hand_over(&self, transactions: &[Bytes]) -> Result<(), ExecutionClientError> {
        const SEND: &str = "eth_sendRawTransaction";
        let params = transactions.iter().map(|raw| (raw,));
        let refused = self.transport.tell(SEND, params, self.request_timeout).await?;
        tracing::debug!(
            given = transactions.len(),
            refused,
            "sent transactions to the execution client"
        );
        Ok(())
    }

    async fn begin(
        &self,
        attributes: &Attributes,
        wire: &WireAttributes<'_>,
    ) -> Result<B64, ExecutionClientError> {
        let parent = attributes.parent_execution_hash;
        let state = forkchoice_state(parent);
        let answer: WireForkchoice =
            self.transport.ask(FORKCHOICE, (state, wire), self.request_timeout).await?;
        answer.payload_id.ok_or(ExecutionClientError::NoBlock)
    }

    async fn finish(
        &self,
        order: BuildOrder<'_>,
        id: B64,
    ) -> Result<Payload, ExecutionClientError> {
        let method = match order.fork {
            Fork::Cancun => "engine_getPayloadV3",
            Fork::Prague => "engine_getPayloadV4",
            Fork::Osaka => "engine_getPayloadV5",
        };
        read(method, self.transport.ask(method, (id,), self.request_timeout).await?, order)
    }
}

fn read(
    method: &'static str,
    built: WireBuilt,
    order: BuildOrder<'_>,
) -> Result<Payload, ExecutionClientError> {
    payload_of(built, order.fork, order.attributes.parent_consensus_hash)
        .map_err(|problem| ExecutionClientError::Malformed { method, problem: problem.into() })
}
