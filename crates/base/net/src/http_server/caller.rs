//! The client on whose behalf the present task works.

use std::{cell::Cell, future::poll_fn, net::IpAddr, pin::pin};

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
pub struct Caller(pub Option<IpAddr>);

impl Caller {
    /// Returns the caller of the enclosing [`scope`](Self::scope).
    #[must_use]
    pub fn current() -> Self {
        SCOPE.try_with(|scope| scope.caller).unwrap_or_default()
    }

    /// Runs `work`, and charges the quotas that it uses to this caller.
    pub async fn scope<T>(self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let work = poll_fn(|cx| {
            let poll = work.as_mut().poll(cx);
            drop(SCOPE.with(|scope| scope.kept.take()));
            poll
        });
        SCOPE.scope(Scope { caller: self, kept: Cell::default() }, work).await
    }
}

/// Keeps a share until the work of the enclosing scope waits again or ends.
pub(super) fn keep_until_encoded(share: Option<OwnedSemaphorePermit>) {
    let _ = SCOPE.try_with(|scope| scope.kept.set(share));
}
