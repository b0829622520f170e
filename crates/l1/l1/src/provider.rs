//! Lets alloy's contract bindings send their requests through an [`L1Client`].

use std::{
    borrow::Cow,
    task::{Context, Poll},
};

use alloy::{
    providers::RootProvider,
    rpc::{
        client::RpcClient,
        json_rpc::{ErrorPayload, RequestPacket, Response, ResponsePacket, ResponsePayload},
    },
    transports::{TransportError, TransportErrorKind, TransportFut, TransportResult},
};
use serde_json::{Value, value::to_raw_value};

use crate::{L1Client, L1Error, endpoint::TOO_LARGE, transport::source};

/// The JSON-RPC code of a revert.
const REVERTED: i64 = 3;

impl L1Client {
    /// Returns a provider whose requests go through this client. It cannot send batches.
    #[must_use]
    pub fn provider(&self) -> RootProvider {
        RootProvider::new(RpcClient::new(Adapter(self.clone()), false))
    }
}

/// Returns whether an error of a [provider](L1Client::provider) says that the response exceeds its
/// limit.
#[must_use]
pub fn is_oversized(error: &TransportError) -> bool {
    source(error).is_some_and(|NoResponse { reason, .. }| reason.starts_with(TOO_LARGE))
}

/// The reason why a request has no usable response. Unlike [`L1Error::Unreachable`], it does not
/// call the endpoint L1, because commands also use providers for the rollup.
#[derive(Debug, thiserror::Error)]
#[error("{url}: {reason}")]
struct NoResponse {
    url: String,
    reason: String,
}

#[derive(Clone, Debug)]
struct Adapter(L1Client);

impl Adapter {
    async fn forward(self, request: RequestPacket) -> TransportResult<ResponsePacket> {
        let unsupported = || TransportErrorKind::custom_str("this request is not supported");
        let RequestPacket::Single(request) = request else { return Err(unsupported()) };
        let Cow::Borrowed(method) = request.method_clone() else { return Err(unsupported()) };
        let params = request.params().map_or("[]", |params| params.get());
        let params: Value = serde_json::from_str(params).map_err(TransportError::ser_err)?;
        let payload = match self.0.request(method, params).await {
            Ok(result) => ResponsePayload::Success(result),
            Err(error) => ResponsePayload::Failure(payload(error)?),
        };
        Ok(ResponsePacket::Single(Response { id: request.id().clone(), payload }))
    }
}

/// Turns an error back into the endpoint's error response. Fails if there was none.
fn payload(error: L1Error) -> TransportResult<ErrorPayload> {
    match error {
        L1Error::Rpc { code, message, .. } => {
            Ok(ErrorPayload { code, message: message.into(), data: None })
        }
        L1Error::Reverted(reverted) => Ok(ErrorPayload {
            code: REVERTED,
            message: "execution reverted".into(),
            data: Some(to_raw_value(&reverted.data).map_err(TransportError::ser_err)?),
        }),
        L1Error::Unreachable { url, reason, .. } => {
            Err(TransportErrorKind::custom(NoResponse { url, reason }))
        }
        other => Err(TransportErrorKind::custom(other)),
    }
}

impl tower::Service<RequestPacket> for Adapter {
    type Response = ResponsePacket;
    type Error = TransportError;
    type Future = TransportFut<'static>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<TransportResult<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: RequestPacket) -> Self::Future {
        Box::pin(self.clone().forward(request))
    }
}
