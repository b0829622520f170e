//! A client with an address of its own, as a node sees it behind a load balancer.

use std::{net::SocketAddr, time::Duration};

use alloy_primitives::Bytes;
use eyre::{ContextCompat as _, Result, bail, ensure};
use futures::{SinkExt as _, StreamExt as _};
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use tokio::net::TcpStream;
use tokio_tungstenite::{WebSocketStream, tungstenite::client::IntoClientRequest as _};

const FORWARDED_FOR: &str = "x-forwarded-for";
/// Longer than the node's timeout for a call.
const TIMEOUT: Duration = Duration::from_secs(17);

/// Sends requests to the node on loopback.
#[derive(Clone, Debug)]
pub(super) struct Client {
    http: reqwest::Client,
    rpc: SocketAddr,
    ws: SocketAddr,
    /// The value of `X-Forwarded-For`.
    address: &'static str,
}

pub(super) fn request(method: &str, params: &Value, id: usize) -> String {
    format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"{method}","params":{params}}}"#)
}

/// Returns the result of a response, without parsing it.
fn result(response: &[u8]) -> Result<&RawValue> {
    #[derive(Deserialize)]
    struct Response<'a> {
        #[serde(borrow)]
        result: Option<&'a RawValue>,
        error: Option<Value>,
    }
    let Response { result, error } = serde_json::from_slice(response)?;
    if let Some(error) = error {
        bail!("{:.100}", error["message"].as_str().unwrap_or_default());
    }
    Ok(result.unwrap_or(RawValue::NULL))
}

impl Client {
    pub(super) fn new(rpc: SocketAddr, ws: SocketAddr, address: &'static str) -> Result<Self> {
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).timeout(TIMEOUT);
        Ok(Self { http: http.build()?, rpc, ws, address })
    }

    pub(super) async fn post(&self, body: Bytes) -> Result<reqwest::Response> {
        let request = self.http.post(format!("http://{}", self.rpc)).body(body.0);
        let request = request.header("content-type", "application/json");
        Ok(request.header(FORWARDED_FOR, self.address).send().await?.error_for_status()?)
    }

    /// Sends one [`request`], and returns its result.
    pub(super) async fn send(&self, request: Bytes) -> Result<Box<RawValue>> {
        Ok(result(&self.post(request).await?.bytes().await?)?.to_owned())
    }

    pub(super) async fn call(&self, method: &str, params: Value) -> Result<Value> {
        Ok(json!(self.send(request(method, &params, 1).into_bytes().into()).await?))
    }

    /// Opens a WebSocket, sends a call `count` times, and waits for the responses.
    ///
    /// # Errors
    /// The node rejects the socket or all calls.
    pub(super) async fn socket(
        &self,
        method: &str,
        params: &Value,
        count: usize,
    ) -> Result<WebSocketStream<TcpStream>> {
        let mut handshake = format!("ws://{}", self.ws).into_client_request()?;
        handshake.headers_mut().insert(FORWARDED_FOR, self.address.parse()?);
        let stream = TcpStream::connect(self.ws).await?;
        stream.set_nodelay(true)?;
        let (mut socket, _) = tokio_tungstenite::client_async(handshake, stream).await?;
        for id in 0..count {
            socket.feed(request(method, params, id).into()).await?;
        }
        socket.flush().await?;
        let (mut responses, mut errors) = (0, Vec::new());
        while responses < count {
            let message = socket.next().await.wrap_err("the node closed the WebSocket")??;
            if message.is_text() {
                responses += 1;
                errors.extend(result(&message.into_data()).err());
            }
        }
        ensure!(errors.len() < count, "{}", errors[0]);
        Ok(socket)
    }
}
