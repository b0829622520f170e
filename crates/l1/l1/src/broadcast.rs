//! Sends a transaction to all endpoints and combines their responses.

use std::cmp::Reverse;

use alloy::primitives::{B256, Bytes};
use futures::stream::FuturesUnordered;
use serde::de::IgnoredAny;
use tokio::time::Instant;

use crate::{
    Broadcast, L1Client, L1Error, SizeLimit, Standing, classify_refusal,
    endpoint::{Endpoint, SizeCheck, is_silent},
    endpoints::{Endpoints, SLOW_ENDPOINT_WAIT, next_before},
    size_limit::{is_too_large, request_bytes},
};

/// Size of a transaction from which a lookup by hash is much cheaper than a second upload.
const LARGE_BYTES: usize = 32 << 10;
/// Number of rejections that are remembered per endpoint.
const MAX_REJECTIONS: usize = 32;

/// A signed transaction to broadcast.
#[derive(Clone, Copy, Debug)]
pub struct Outgoing<'a> {
    /// The transaction hash.
    pub hash: B256,
    /// The network encoding, with blobs if there are any.
    pub raw: &'a Bytes,
    /// Whether the transaction may have been sent before.
    pub is_repeated: bool,
}

/// How an endpoint responded to a transaction.
enum Response {
    Accepted,
    /// The endpoint had the transaction already.
    Known,
    TooLarge(SizeLimit),
    Failed(L1Error),
}

impl Response {
    /// Orders the responses by how much they say about the transaction. A size limit comes last,
    /// because it decides only if no other endpoint can have received the transaction.
    fn rank(&self, standing: Standing) -> (u8, Reverse<Standing>, u8) {
        let (kind, mempool) = match self {
            Self::Accepted => (3, 0),
            Self::Known => (2, 2),
            Self::Failed(error) if is_silent(error) => (1, 0),
            Self::Failed(error) => (2, u8::from(verdict(error) == Broadcast::Underpriced)),
            Self::TooLarge(_) => (0, 0),
        };
        (kind, Reverse(standing), mempool)
    }
}

fn verdict(error: &L1Error) -> Broadcast {
    match error {
        L1Error::Rpc { message, .. } => classify_refusal(message),
        // Some endpoints execute a transaction before they accept it.
        L1Error::Reverted(reverted) => Broadcast::Refused(reverted.to_string()),
        other => Broadcast::Unclear(other.to_string()),
    }
}

impl L1Client {
    /// Sends a signed transaction to every endpoint. It is enough if one endpoint accepts it.
    pub async fn broadcast(&self, transaction: Outgoing<'_>) -> Broadcast {
        let endpoints = self.shared();
        let mut sent = FuturesUnordered::new();
        for (index, endpoint) in endpoints.iter().enumerate() {
            sent.push(async move {
                let response = endpoints.submit(endpoint, transaction).await;
                ((response.rank(endpoint.standing()), Reverse(index)), response)
            });
        }
        let (mut responses, mut until) = (Vec::new(), None);
        while let Some((rank, response)) = next_before(&mut sent, until).await {
            // The other endpoints should get the transaction too, but must not delay the caller.
            if matches!(response, Response::Accepted) {
                until = until.or_else(|| Some(Instant::now() + SLOW_ENDPOINT_WAIT));
            }
            responses.push((rank, response));
        }
        let tried = responses.len();
        match responses.into_iter().max_by_key(|(rank, _)| *rank).map(|(_, response)| response) {
            Some(Response::Accepted | Response::Known) => Broadcast::Accepted,
            Some(Response::TooLarge(limit)) => Broadcast::Refused(limit.with_remedy()),
            Some(Response::Failed(L1Error::Unreachable { url, reason, .. })) => {
                verdict(&L1Error::Unreachable { tried, url, reason })
            }
            Some(Response::Failed(error)) => verdict(&error),
            None => verdict(&L1Error::NoEndpoint),
        }
    }
}

impl Endpoints {
    async fn submit(&self, endpoint: &Endpoint, transaction: Outgoing<'_>) -> Response {
        let Outgoing { hash, raw, is_repeated } = transaction;
        if is_repeated && raw.len() >= LARGE_BYTES && self.has(endpoint, hash).await {
            return Response::Known;
        }
        let bytes = request_bytes(raw);
        let (params, upload) = ((raw.clone(),), self.upload_time(bytes));
        let send =
            || endpoint.ask_large(self.chain_id(), "eth_sendRawTransaction", &params, upload);
        // A node has other endpoints, and rebroadcasts anyway.
        let sent: Result<B256, _> =
            if self.is_patient() { self.retrying(send).await } else { send().await };
        let error = match sent {
            Ok(_) => {
                endpoint.set_rejection(hash, None);
                return Response::Accepted;
            }
            Err(error) => error,
        };
        if is_too_large(&error) {
            endpoint.set_size_check(SizeCheck::Rejected(bytes));
            return Response::TooLarge(SizeLimit { url: endpoint.shown().to_owned(), bytes });
        }
        if verdict(&error) == Broadcast::Accepted {
            // Nethermind caches a hash before it validates the transaction, so it also says
            // "already known" of a transaction that it has just rejected.
            return match endpoint.rejection(hash) {
                Some(rejection) if !self.has(endpoint, hash).await => Response::Failed(rejection),
                _ => Response::Known,
            };
        }
        if !is_silent(&error) {
            endpoint.set_rejection(hash, Some(error.clone()));
        }
        Response::Failed(error)
    }

    /// Whether an endpoint returns the transaction with this hash.
    async fn has(&self, endpoint: &Endpoint, hash: B256) -> bool {
        let found: Result<Option<IgnoredAny>, _> =
            endpoint.ask(self.chain_id(), "eth_getTransactionByHash", &(hash,)).await;
        matches!(found, Ok(Some(_)))
    }
}

impl Endpoint {
    /// The error with which this endpoint recently rejected a transaction.
    fn rejection(&self, hash: B256) -> Option<L1Error> {
        let memory = self.memory();
        memory.rejections.iter().find(|(of, _)| *of == hash).map(|(_, error)| error.clone())
    }

    fn set_rejection(&self, hash: B256, error: Option<L1Error>) {
        let mut memory = self.memory();
        memory.rejections.retain(|(of, _)| *of != hash);
        if let Some(error) = error {
            memory.rejections.push_front((hash, error));
            memory.rejections.truncate(MAX_REJECTIONS);
        }
    }
}
