//! Reads response bodies up to a limit, so that a faulty server cannot exhaust memory.
//!
//! A limit on bytes alone is not enough for JSON. `serde_json::Value`, and every flattened or
//! untagged type, needs 32 bytes or more for the two bytes of `0,`. [`json_body`] therefore also
//! counts values before anything is parsed, which bounds the memory for every target type.

use reqwest::Response;

/// The bytes that a parser allocates for one element of an array or object.
const VALUE_BYTES: usize = 32;
/// The bytes that a parser allocates for a new array or object: a `Vec` starts with four elements.
const CONTAINER_BYTES: usize = 4 * VALUE_BYTES;

/// A response exceeds its limit.
#[derive(Debug, thiserror::Error)]
#[error(
    "the response from {server} is too large to read within {limit} bytes; check the URL, or use \
     another server"
)]
pub struct TooLarge {
    /// Host and port. The rest of a URL may contain an API key.
    server: String,
    /// The limit in bytes.
    pub limit: usize,
}

impl TooLarge {
    fn new(response: &Response, limit: usize) -> Self {
        let url = response.url();
        let (host, port) = (url.host_str(), url.port_or_known_default());
        Self { server: format!("{}:{}", host.unwrap_or_default(), port.unwrap_or_default()), limit }
    }
}

/// The reason why a body was not read.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// The connection broke or timed out. The error does not contain the URL.
    #[error(transparent)]
    Connection(reqwest::Error),
    /// The body exceeds the caller's limit.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
}

/// Reads a body of at most `limit` bytes.
///
/// # Errors
/// See [`BodyError`].
#[expect(clippy::disallowed_methods, reason = "this is the bounded reader")]
pub async fn body(mut response: Response, limit: usize) -> Result<Vec<u8>, BodyError> {
    let broken = |error: reqwest::Error| BodyError::Connection(error.without_url());
    let mut bytes = Vec::new();
    while let Some(part) = response.chunk().await.map_err(broken)? {
        if bytes.len() + part.len() > limit {
            return Err(TooLarge::new(&response, limit).into());
        }
        bytes.extend_from_slice(&part);
    }
    Ok(bytes)
}

/// Reads a body whose [`parsed_size`] is at most `limit`. Parsing the result into any type takes a
/// small multiple of `limit`.
///
/// # Errors
/// See [`BodyError`].
pub async fn json_body(response: Response, limit: usize) -> Result<Vec<u8>, BodyError> {
    let too_large = TooLarge::new(&response, limit);
    let json = body(response, limit).await?;
    if parsed_size(&json) > limit { Err(too_large.into()) } else { Ok(json) }
}

/// Estimates the memory that parsing takes: the length of the text, plus 128 bytes for each array
/// or object, plus 32 bytes for each element after the first. The text need not be valid JSON.
#[must_use]
pub fn parsed_size(json: &[u8]) -> usize {
    let (mut size, mut rest) = (json.len(), json);
    while let [byte, tail @ ..] = rest {
        rest = tail;
        match byte {
            b',' => size = size.saturating_add(VALUE_BYTES),
            b'[' | b'{' => size = size.saturating_add(CONTAINER_BYTES),
            b'"' => rest = after_string(rest),
            _ => {}
        }
    }
    size
}

/// Skips the content and the closing quote of a string.
fn after_string(mut rest: &[u8]) -> &[u8] {
    loop {
        match memchr::memchr2(b'"', b'\\', rest).and_then(|at| rest.get(at..)) {
            Some([b'"', tail @ ..]) => return tail,
            Some([_backslash, _escaped, tail @ ..]) => rest = tail,
            _ => return &[],
        }
    }
}
