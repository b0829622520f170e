//! `eth_subscribe` inside a batch.
//!
//! jsonrpsee writes the response to a subscription to the socket by itself, and then the events. In
//! a batch the response must appear only in the batch's array, and the events must follow that array.
//! Such a subscription therefore writes to a channel, which is forwarded once the array is sent.

use std::sync::Arc;

use jsonrpsee::{
    MethodCallback, MethodSink, RpcModule,
    server::{MethodResponse, RegisterMethodError},
};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::mpsc;

use crate::methods::SUBSCRIBE;

/// The socket of a subscription, and the messages that the subscription has for it.
type Diverted = (MethodSink, mpsc::Receiver<Box<RawValue>>);

/// The subscriptions that one batch has opened, as an extension of its calls. Dropping it ends them.
#[derive(Clone, Debug, Default)]
pub(super) struct BatchSubscriptions(Arc<Mutex<Vec<Diverted>>>);

impl BatchSubscriptions {
    /// Makes the module's `eth_subscribe` write to a channel when a call has this extension.
    pub(super) fn install<C: Send + Sync + 'static>(
        module: &mut RpcModule<C>,
    ) -> Result<(), RegisterMethodError> {
        let Some(MethodCallback::Subscription(subscribe)) = module.remove_method(SUBSCRIBE) else {
            return Ok(());
        };
        let diverting = MethodCallback::Subscription(Arc::new(
            move |id, params, sink, state, mut extensions| {
                let sink = match extensions.remove::<Self>() {
                    Some(batch) => batch.divert(sink),
                    None => sink,
                };
                subscribe(id, params, sink, state, extensions)
            },
        ));
        module.verify_and_insert(SUBSCRIBE, diverting).map(drop)
    }

    fn divert(&self, socket: MethodSink) -> MethodSink {
        let (sender, messages) = mpsc::channel(1);
        let sink = MethodSink::new_with_limit(sender, socket.max_response_size());
        self.0.lock().push((socket, messages));
        sink
    }

    /// Sends the batch's response, and then the events of its subscriptions. Returns what is left
    /// for the library to send.
    pub(super) async fn release(self, response: MethodResponse) -> MethodResponse {
        let diverted = std::mem::take(&mut *self.0.lock());
        // If an error has replaced the array, the client never learns the subscriptions' IDs.
        let Some((socket, _)) = diverted.first().filter(|_| response.is_batch()) else {
            return response;
        };
        if socket.send(response.into_json()).await.is_ok() {
            diverted.into_iter().map(forward).map(tokio::spawn).for_each(drop);
        }
        MethodResponse::notification()
    }
}

async fn forward((socket, mut messages): Diverted) {
    // The first message is the response, which the array contains.
    messages.recv().await;
    loop {
        let message = tokio::select! {
            () = socket.closed() => return,
            message = messages.recv() => message,
        };
        let Some(message) = message else { return };
        if socket.send(message).await.is_err() {
            return;
        }
    }
}
