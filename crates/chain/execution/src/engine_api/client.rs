//! The questions that a node asks its execution client.

use std::time::Duration;

use alloy_primitives::{B256, Bytes, U64};
use alloy_rpc_types_engine::ForkchoiceState;
use url::Url;

use super::{
    BlockBuilder, ExecutionClientError, JwtSecret,
    error::quoted,
    transport::Transport,
    wire::{WireBlock, WireForkchoice, WireStatus, WireVerdict, execution_payload},
};
use crate::Payload;

/// Where the execution client is and how patient this node is with it.
#[derive(Clone, Debug)]
pub struct ExecutionClientConfig {
    /// Its Engine API, usually `http://127.0.0.1:8551`.
    pub url: Url,
    /// The secret that it shares with this node.
    pub secret: JwtSecret,
    /// How long to wait for one answer. The Engine API asks for 8 s.
    pub request_timeout: Duration,
    /// Who builds the blocks that this node proposes.
    pub builder: BlockBuilder,
}

impl ExecutionClientConfig {
    /// The limits of the Engine API.
    #[must_use]
    pub const fn new(url: Url, secret: JwtSecret) -> Self {
        Self {
            url,
            secret,
            request_timeout: Duration::from_secs(8),
            builder: BlockBuilder::Embedded,
        }
    }
}

/// What an execution client thinks of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutionClientVerdict {
    /// Executed with equal results.
    Valid,
    /// Wrong, with the client's reason.
    Invalid(String),
    /// The client lacks a block before it.
    Syncing,
    /// Kept without executing it.
    Accepted,
}

/// A block of the client's chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientBlock {
    /// Its number.
    pub number: u64,
    /// Its hash.
    pub hash: B256,
}

/// An execution client behind its Engine API. Every question is asked once.
#[derive(Debug)]
pub struct ExecutionClient {
    pub(super) transport: Transport,
    /// Where `testing_buildBlockV1` is, if not there.
    pub(super) testing: Option<Transport>,
    pub(super) builder: BlockBuilder,
    pub(super) request_timeout: Duration,
}

impl ExecutionClient {
    /// A client that was not yet connected to.
    ///
    /// # Errors
    /// [`ExecutionClientError::Setup`] for a URL that is none of HTTP.
    pub fn new(config: ExecutionClientConfig) -> Result<Self, ExecutionClientError> {
        let transport = Transport::new(config.url, Some(config.secret))?;
        let testing = match &config.builder {
            BlockBuilder::Testing { url: Some(url) } => Some(Transport::new(url.clone(), None)?),
            _ => None,
        };
        let (builder, request_timeout) = (config.builder, config.request_timeout);
        Ok(Self { transport, testing, builder, request_timeout })
    }

    /// Who builds the blocks that this node proposes.
    #[must_use]
    pub const fn builder(&self) -> &BlockBuilder {
        &self.builder
    }

    /// Has a block executed: `engine_newPayloadV3`, or since Prague V4 with the block's requests.
    ///
    /// # Errors
    /// No verdict, for the reason given.
    pub async fn new_payload(
        &self,
        payload: &Payload,
        requests: &[Bytes],
    ) -> Result<ExecutionClientVerdict, ExecutionClientError> {
        const V3: &str = "engine_newPayloadV3";
        const V4: &str = "engine_newPayloadV4";
        let header = payload.decode_header()?;
        let (wire, root) = (execution_payload(&header, payload), header.parent_beacon_block_root);
        let (blobs, limit) = ([B256::ZERO; 0], self.request_timeout);
        let (method, status) = match header.requests_hash {
            None => (V3, self.transport.ask(V3, (&wire, blobs, root), limit).await?),
            Some(_) => (V4, self.transport.ask(V4, (&wire, blobs, root, requests), limit).await?),
        };
        verdict(method, status, payload.hash())
    }

    /// Makes a block the head, safe and final: `engine_forkchoiceUpdatedV3`.
    ///
    /// # Errors
    /// No verdict, for the reason given.
    pub async fn forkchoice(
        &self,
        hash: B256,
    ) -> Result<ExecutionClientVerdict, ExecutionClientError> {
        let no_attributes: Option<()> = None;
        let params = (forkchoice_state(hash), no_attributes);
        let answer: WireForkchoice =
            self.transport.ask(FORKCHOICE, params, self.request_timeout).await?;
        verdict(FORKCHOICE, answer.payload_status, hash)
    }

    /// The client's chain id.
    ///
    /// # Errors
    /// No answer, for the reason given.
    pub async fn chain_id(&self) -> Result<u64, ExecutionClientError> {
        // A parameter type of size zero would omit the member `params`.
        let no_params = Vec::<()>::new();
        let id: U64 = self.transport.ask("eth_chainId", no_params, self.request_timeout).await?;
        Ok(id.to())
    }

    /// The client's head.
    ///
    /// # Errors
    /// No answer, for the reason given.
    pub async fn head(&self) -> Result<ClientBlock, ExecutionClientError> {
        self.block_by("latest").await?.ok_or_else(|| ExecutionClientError::Malformed {
            method: BLOCK_BY_NUMBER,
            problem: "the client returned no latest block".into(),
        })
    }

    /// A block of the client's chain, if it has one with this number.
    ///
    /// # Errors
    /// No answer, for the reason given.
    pub async fn block(&self, number: u64) -> Result<Option<ClientBlock>, ExecutionClientError> {
        let block = self.block_by(&format!("{number:#x}")).await?;
        match block {
            Some(block) if block.number != number => Err(ExecutionClientError::Malformed {
                method: BLOCK_BY_NUMBER,
                problem: format!("requested block {number}, received block {}", block.number),
            }),
            block => Ok(block),
        }
    }

    async fn block_by(&self, tag: &str) -> Result<Option<ClientBlock>, ExecutionClientError> {
        let block: Option<WireBlock> =
            self.transport.ask(BLOCK_BY_NUMBER, (tag, false), self.request_timeout).await?;
        Ok(block.map(|block| ClientBlock { number: block.number.to(), hash: block.hash }))
    }
}

/// Everything up to a block is final.
pub(super) const fn forkchoice_state(hash: B256) -> ForkchoiceState {
    ForkchoiceState { head_block_hash: hash, safe_block_hash: hash, finalized_block_hash: hash }
}

pub(super) const FORKCHOICE: &str = "engine_forkchoiceUpdatedV3";
const BLOCK_BY_NUMBER: &str = "eth_getBlockByNumber";

fn verdict(
    method: &'static str,
    status: WireStatus,
    hash: B256,
) -> Result<ExecutionClientVerdict, ExecutionClientError> {
    Ok(match status.status {
        // A verdict about another block must not count for this one.
        WireVerdict::Valid => match status.latest_valid_hash {
            Some(valid) if valid != hash => {
                return Err(ExecutionClientError::Malformed {
                    method,
                    problem: format!(
                        "requested the status of {hash}, but the client reports {valid} as valid"
                    ),
                });
            }
            _ => ExecutionClientVerdict::Valid,
        },
        WireVerdict::Invalid | WireVerdict::InvalidBlockHash => {
            let reason = status.validation_error.as_deref().unwrap_or("no reason given");
            ExecutionClientVerdict::Invalid(quoted(reason))
        }
        WireVerdict::Syncing => ExecutionClientVerdict::Syncing,
        WireVerdict::Accepted => ExecutionClientVerdict::Accepted,
    })
}
