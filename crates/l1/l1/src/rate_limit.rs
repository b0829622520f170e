//! Recognizes the responses with which endpoints limit the rate of requests.

use std::time::Duration;

use alloy::rpc::json_rpc::ErrorPayload;
use reqwest::StatusCode;

use crate::endpoint::RATE_LIMITED;

/// The code of QuickNode's rate limit. jsonrpsee, and so reth, uses it for an oversized request.
const REQUEST_LIMIT: i64 = -32_007;
/// Other codes, such as Infura's -32005, also stand for oversized results, so only words tell.
const WORDS: [&str; 7] = [
    "rate limit",
    "rate-limit",
    "request rate",
    "request limit",
    "too many requests",
    "compute units",
    "throttl",
];

/// An endpoint has rejected a request because it gets too many.
#[derive(Debug, thiserror::Error)]
#[error("{RATE_LIMITED}: {reason}")]
pub(crate) struct RateLimit {
    /// The endpoint's message, or else its HTTP status.
    pub(crate) reason: String,
    /// The delay that the endpoint asks for, or zero.
    pub(crate) retry_after: Duration,
}

/// Whether a response is a rate limit, which does not depend on the request.
pub(crate) fn is_rate_limit(status: StatusCode, error: Option<&ErrorPayload>) -> bool {
    let is_limit = |error: &ErrorPayload| {
        let text = error.message.to_ascii_lowercase();
        match error.code {
            429 => true,
            REQUEST_LIMIT => !text.contains("too big"),
            // A contract chooses its revert reason.
            _ => !text.contains("revert") && WORDS.iter().any(|words| text.contains(words)),
        }
    };
    status == StatusCode::TOO_MANY_REQUESTS || error.is_some_and(is_limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_and_code_decide_before_the_words() {
        for (status, code, message, expected) in [
            (429, -32_000, "slow down", true),
            (200, 429, "please wait", true),
            (200, -32_007, "15/second reached", true),
            (200, -32_005, "project ID request rate exceeded", true),
            (200, -32_005, "query returned more than 10000 results", false),
            (413, -32_007, "Request is too big", false),
            (200, 3, "execution reverted: rate limit", false),
        ] {
            let error = ErrorPayload { code, message: message.into(), data: None };
            let status = StatusCode::from_u16(status).unwrap();
            assert_eq!(is_rate_limit(status, Some(&error)), expected, "{message}");
        }
        assert!(is_rate_limit(StatusCode::TOO_MANY_REQUESTS, None));
    }
}
