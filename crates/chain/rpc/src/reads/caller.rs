//! The client on whose behalf the present task works.

use std::{cell::Cell, future::poll_fn, net::IpAddr, pin::pin};

use ande_net::http_server::Client;
use tokio::sync::OwnedSemaphorePermit;

tokio::task_local! {
    static SCOPE: Scope;
}

struct Scope {
    caller: Caller,
    /// See [`keep_until_encoded`].
    kept: Cell<Option<OwnedSemaphorePermit>>,
}

/// The address that work is charged to. The node itself has none, and neither has a trusted proxy
/// that names no client. Only the totals limit their work.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Caller(pub(super) Option<IpAddr>);

impl From<&Client> for Caller {
    fn from(client: &Client) -> Self {
        Self(client.address())
    }
}

impl Caller {
    /// Returns the caller of the enclosing [`scope`](Self::scope).
    pub(crate) fn current() -> Self {
        SCOPE.try_with(|scope| scope.caller).unwrap_or_default()
    }

    /// Runs `work`, and charges the quotas that it uses to this caller.
    pub(crate) async fn scope<T>(self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let work = poll_fn(|cx| {
            let poll = work.as_mut().poll(cx);
            drop(SCOPE.with(|scope| scope.kept.take()));
            poll
        });
        SCOPE.scope(Scope { caller: self, kept: Cell::default() }, work).await
    }
}

/// Keeps the share of a finished read until its call waits again or ends. The JSON-RPC library
/// encodes the response before that, which can take longer than the read did.
pub(super) fn keep_until_encoded(share: Option<OwnedSemaphorePermit>) {
    let _ = SCOPE.try_with(|scope| scope.kept.set(share));
}
