//! Reads the body of a request within the request budget.

use std::time::Duration;

use axum::{
    body::{Body, Bytes, HttpBody as _},
    http::{HeaderMap, header},
};
use http_body_util::BodyExt as _;
use tokio::time::timeout;

use crate::http_server::{Reservation, Shed, capacity::CHECK_INTERVAL, request_budget::Account};

/// A rejected body is read and discarded up to this multiple of the maximum size.
const DISCARD_FACTOR: usize = 8;
/// Timeout for discarding a body.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);
/// Discarding ends earlier when the client sends nothing for this long.
const DISCARD_IDLE: Duration = Duration::from_secs(1);

/// Why a body was not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// It is larger than the maximum size.
    TooLarge,
    /// The server has no capacity for it now.
    Shed(Shed),
    /// The client broke off.
    Broken,
}

/// See [`Client::read_body`](crate::http_server::Client::read_body).
pub(crate) async fn read(
    account: &Account,
    headers: &HeaderMap,
    mut body: Body,
) -> Result<(Bytes, Reservation), Unread> {
    let most = account.capacity.limits.body_bytes;
    let declared = headers.get(header::CONTENT_LENGTH);
    let declared = declared.and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    let outcome = match declared {
        // The client asked first and has sent nothing.
        Some(length) if length > most && headers.contains_key(header::EXPECT) => {
            return Err(Unread::TooLarge);
        }
        Some(length) if length > most => Err(Unread::TooLarge),
        _ => collect(&mut body, Reservation::new(account.clone()), most).await,
    };
    if matches!(outcome, Err(Unread::TooLarge | Unread::Shed(_))) {
        let _ = timeout(DISCARD_TIMEOUT, discard(body, most.saturating_mul(DISCARD_FACTOR))).await;
    }
    outcome
}

async fn collect(
    body: &mut Body,
    mut reservation: Reservation,
    most: usize,
) -> Result<(Bytes, Reservation), Unread> {
    let mut bytes = Vec::new();
    while !body.is_end_stream() {
        if reservation.must_abort() {
            return Err(Unread::Shed(Shed::SlowRequest));
        }
        let Ok(frame) = timeout(CHECK_INTERVAL, body.frame()).await else { continue };
        let Some(frame) = frame else { break };
        let Ok(data) = frame.map_err(|_| Unread::Broken)?.into_data() else { continue };
        let length = bytes.len() + data.len();
        if length > most {
            return Err(Unread::TooLarge);
        }
        if !reservation.grow_to(length) {
            return Err(Unread::Shed(Shed::RequestBytes));
        }
        bytes.extend_from_slice(&data);
    }
    Ok((bytes.into(), reservation))
}

/// A client that is still writing when its connection is closed never sees the response.
async fn discard(mut body: Body, mut most: usize) {
    while most > 0
        && let Ok(Some(Ok(frame))) = timeout(DISCARD_IDLE, body.frame()).await
    {
        most = most.saturating_sub(frame.data_ref().map_or(0, Bytes::len));
    }
}

#[cfg(test)]
mod tests {
    use std::{io, sync::atomic::Ordering::SeqCst};

    use axum::http::HeaderValue;
    use futures::{StreamExt as _, stream};

    use super::*;
    use crate::http_server::request_budget::{
        ALLOWANCE, UPLOAD_TIMEOUT,
        tests::{BODY, account, capacity, reserve},
    };

    fn in_parts(lengths: &[usize]) -> Body {
        let parts: Vec<_> =
            lengths.iter().map(|length| io::Result::Ok(vec![*length as u8; *length])).collect();
        Body::from_stream(stream::iter(parts))
    }

    fn unfinished(length: usize) -> Body {
        Body::from_stream(stream::iter([io::Result::Ok(vec![0; length])]).chain(stream::pending()))
    }

    fn declaring(length: usize) -> HeaderMap {
        HeaderMap::from_iter([(header::CONTENT_LENGTH, length.into())])
    }

    #[tokio::test]
    async fn bodies_are_put_together_and_bounded() {
        let (account, none) = (account(&capacity(), 1), HeaderMap::new());
        let (body, _) = read(&account, &none, in_parts(&[1, 2, 0, 3])).await.unwrap();
        assert_eq!(body, [1, 2, 2, 3, 3, 3][..]);
        assert_eq!(read(&account, &none, in_parts(&[BODY])).await.unwrap().0.len(), BODY);
        for parts in [&[BODY, 1][..], &[BODY; 20]] {
            assert_eq!(read(&account, &none, in_parts(parts)).await.err(), Some(Unread::TooLarge));
        }
        let mut asks = declaring(BODY + 1);
        asks.insert(header::EXPECT, HeaderValue::from_static("100-continue"));
        assert_eq!(read(&account, &asks, unfinished(0)).await.err(), Some(Unread::TooLarge));
    }

    #[tokio::test]
    async fn a_body_counts_until_its_reservation_is_dropped() {
        let (account, none) = (account(&capacity(), 1), HeaderMap::new());
        let first = read(&account, &none, in_parts(&[BODY])).await.unwrap();
        let second = read(&account, &none, in_parts(&[BODY])).await;
        assert_eq!(second.err(), Some(Unread::Shed(Shed::RequestBytes)));
        drop(first);
        assert!(read(&account, &none, in_parts(&[BODY])).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_upload_is_aborted_only_when_its_bytes_are_needed() {
        let (capacity, headers) = (capacity(), declaring(BODY));
        let (one, other) = (account(&capacity, 1), account(&capacity, 2));
        let mut large = Box::pin(read(&one, &headers, unfinished(BODY - 1)));
        let mut small = Box::pin(read(&other, &headers, unfinished(ALLOWANCE)));
        let long = 10 * UPLOAD_TIMEOUT;
        assert!(timeout(long, &mut large).await.is_err());
        assert!(timeout(long, &mut small).await.is_err());
        assert_eq!(capacity.request_bytes.load(SeqCst), BODY - 1, "declared bytes do not count");

        let _others = [3, 4, 5].map(|host| reserve(&account(&capacity, host), BODY).unwrap());
        let aborted = timeout(long, large).await.unwrap();
        assert_eq!(aborted.err(), Some(Unread::Shed(Shed::SlowRequest)));
        assert!(timeout(long, small).await.is_err());
        assert_eq!(capacity.request_bytes.load(SeqCst), 3 * BODY);
    }
}
