//! Bounds HTTP/2 streams.
//!
//! A client can stall a response with flow control while its socket stays writable, so a stream needs a deadline of its
//! own. A stream counts from its request until its response has been written.

use std::sync::Arc;

use axum::{
    body::{Body, Bytes},
    response::Response,
};
use http_body_util::BodyExt as _;
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use crate::http_server::{
    Shed,
    budget::Held,
    capacity::{CHECK_INTERVAL, STALL_TIMEOUT},
    client::Link,
};

/// One open stream.
#[derive(Debug)]
pub(crate) struct Stream(OwnedSemaphorePermit);

impl Stream {
    /// None if the connection has an open stream and the server has no extra ones left.
    pub(crate) fn open(link: &Link) -> Option<Self> {
        let sources = [&link.first_stream, &link.capacity.extra_streams];
        sources.into_iter().find_map(|it| it.clone().try_acquire_owned().ok()).map(Self)
    }

    /// Makes the stream count until `response` is written, and closes the connection if that takes too long.
    pub(crate) fn respond(self, link: &Link, response: Response) -> Response {
        let (capacity, abort) = (link.capacity.clone(), link.abort.clone());
        let (written, started) = (CancellationToken::new(), Instant::now());
        let guard = Arc::new((self.0, written.clone().drop_guard()));
        tokio::spawn(written.run_until_cancelled_owned(async move {
            loop {
                sleep(CHECK_INTERVAL).await;
                let waited = started.elapsed();
                if waited >= STALL_TIMEOUT || capacity.must_evict_reader(waited) {
                    capacity.count(Shed::SlowResponse);
                    return abort.cancel();
                }
            }
        }));
        let hold = move |data| Bytes::from_owner(Held(data, guard.clone()));
        response.map(|body| Body::new(body.map_frame(move |frame| frame.map_data(&hold))))
    }
}
