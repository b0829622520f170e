//! Adapts the block range of `eth_getLogs` requests to the provider's limit. Limits range from 5
//! blocks to unlimited, and each provider words its error differently.

use std::time::Duration;

use tracing::debug;

use alloy::rpc::types::{Filter, Log};

use crate::{
    L1Client, L1Error,
    endpoint::{NO_RESPONSE, TOO_LARGE, is_throttled},
};

/// The initial and maximum block range.
const MAX_RANGE: u64 = 10_000;
/// A timeout for a range up to this size is not blamed on the range.
const SMALL_RANGE: u64 = 200;
/// Initial delay of the exponential backoff after a rate limit error.
const INITIAL_RETRY_DELAY: Duration = Duration::from_millis(500);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(8);
/// Number of consecutive rate limit errors after which the request fails, which takes a minute.
const MAX_THROTTLED_RETRIES: u32 = 11;

/// The block range of the next log request. It shrinks after a rejection and grows after a success.
#[derive(Clone, Copy, Debug)]
pub struct LogSpan {
    blocks: u64,
    /// The range that a provider says it allows, or is expected to serve in time.
    allowed: u64,
    /// Number of consecutive rate limit errors.
    throttled: u32,
    /// Lowest block of a search backwards.
    floor: u64,
    /// Whether any request has succeeded.
    has_answer: bool,
}

impl Default for LogSpan {
    fn default() -> Self {
        Self { blocks: MAX_RANGE, allowed: MAX_RANGE, throttled: 0, floor: 0, has_answer: false }
    }
}

impl LogSpan {
    /// Starts a backward search that ends at block `floor`.
    #[must_use]
    pub fn down_to(floor: u64) -> Self {
        Self { floor, ..Self::default() }
    }

    /// Fetches one range of logs up to block `end`, and moves `end` below that range. Returns
    /// `None` after the lowest block.
    ///
    /// # Errors
    /// See [`refused`](Self::refused).
    pub async fn back(
        &mut self,
        client: &L1Client,
        filter: &Filter,
        end: &mut Option<u64>,
    ) -> Result<Option<Vec<Log>>, L1Error> {
        let Some(last) = end.filter(|last| *last >= self.floor) else { return Ok(None) };
        loop {
            let start = last.saturating_sub(self.blocks() - 1).max(self.floor);
            match client.logs(&filter.clone().from_block(start).to_block(last)).await {
                Ok(logs) => {
                    self.answered();
                    *end = start.checked_sub(1);
                    return Ok(Some(logs));
                }
                Err(error) => tokio::time::sleep(self.refused(error)?).await,
            }
        }
    }

    /// Like [`back`](Self::back), but also returns `None` when the endpoints, after serving newer
    /// logs, report that older logs are pruned. `end` is then the first rejected block.
    ///
    /// # Errors
    /// Any other rejection.
    pub async fn back_while_kept(
        &mut self,
        client: &L1Client,
        filter: &Filter,
        end: &mut Option<u64>,
    ) -> Result<Option<Vec<Log>>, L1Error> {
        match self.back(client, filter, end).await {
            Err(error) if self.has_answer && is_pruned(&error) => {
                debug!(%error, block = end, "the L1 endpoint has pruned older logs");
                Ok(None)
            }
            logs => logs,
        }
    }

    /// The block range of the next request, at least 1.
    #[must_use]
    pub const fn blocks(self) -> u64 {
        self.blocks
    }

    /// Records a successful request.
    pub fn answered(&mut self) {
        (self.throttled, self.has_answer) = (0, true);
        self.blocks = self.blocks.saturating_mul(2).min(self.allowed);
    }

    /// Adapts to a rejected request, and returns the delay before the next request.
    ///
    /// # Errors
    /// Returns `error` if neither a smaller range nor a delay helps.
    pub fn refused(&mut self, error: L1Error) -> Result<Duration, L1Error> {
        if is_throttled(&error) {
            if self.throttled == MAX_THROTTLED_RETRIES {
                return Err(error);
            }
            let pause =
                INITIAL_RETRY_DELAY.saturating_mul(1 << self.throttled).min(MAX_RETRY_DELAY);
            self.throttled += 1;
            debug!(%error, ?pause, "the L1 endpoint is rate limiting log requests");
            return Ok(pause);
        }
        let narrower = (self.blocks / 4).max(1);
        let allowed = match &error {
            L1Error::Rpc { message, .. } if self.blocks > 1 => stated(message, self.blocks),
            L1Error::Unreachable { reason, .. }
                if self.blocks > SMALL_RANGE && reason.starts_with(NO_RESPONSE)
                    || self.blocks > 1 && reason.starts_with(TOO_LARGE) =>
            {
                Some(narrower)
            }
            // One of the endpoints may be too slow for this range.
            L1Error::NoMajority { .. } if self.blocks > SMALL_RANGE => None,
            _ => return Err(error),
        };
        self.allowed = allowed.unwrap_or(self.allowed);
        self.blocks = allowed.unwrap_or(narrower);
        debug!(%error, blocks = self.blocks, "requesting logs in smaller block ranges");
        Ok(Duration::ZERO)
    }
}

/// Whether an error says that the endpoint has pruned the requested history (EIP-4444).
pub(crate) fn is_pruned(error: &L1Error) -> bool {
    let L1Error::Rpc { code, message, .. } = error else { return false };
    *code == 4_444 || message.to_ascii_lowercase().contains("prun")
}

/// Extracts the allowed block range from an error message: its largest number below `blocks`.
fn stated(message: &str, blocks: u64) -> Option<u64> {
    let numbers = message.split(|c: char| !(c.is_ascii_alphanumeric() || c == ','));
    numbers
        .filter_map(|word| word.replace(',', "").parse::<u64>().ok())
        .filter(|number| (1..blocks).contains(number))
        .max()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(message: &str) -> L1Error {
        L1Error::Rpc { method: "eth_getLogs", code: -32_602, message: message.to_owned() }
    }

    #[test]
    fn the_span_is_what_the_provider_says_or_found_by_trying() {
        // Texts of Alchemy, QuickNode, Infura and geth.
        for (message, next) in [
            ("you can make eth_getLogs requests with up to a 10 block range. [0x1, 0xa]", 10),
            ("eth_getLogs is limited to a 5 range", 5),
            ("range 12345 exceeds limit of 1,000", 1_000),
            ("exceed maximum block range: 5000", 5_000),
            ("query returned more than 10000 results", MAX_RANGE / 4),
        ] {
            let mut span = LogSpan::default();
            span.refused(refusal(message)).unwrap();
            assert_eq!(span.blocks(), next, "{message}");
            span.answered();
            let wider = if next == MAX_RANGE / 4 { MAX_RANGE / 2 } else { next };
            assert_eq!(span.blocks(), wider, "{message}");
        }
        let mut span = LogSpan::default();
        let mut questions = 1;
        while span.refused(refusal("block range is too wide")).is_ok() {
            questions += 1;
        }
        assert_eq!((span.blocks(), questions), (1, 8), "the refusal of one block is final");
    }

    #[test]
    fn a_timeout_shrinks_the_range_permanently() {
        let late = || L1Error::Unreachable {
            tried: 1,
            url: String::new(),
            reason: format!("{NO_RESPONSE} 10s"),
        };
        let mut span = LogSpan::default();
        span.refused(late()).unwrap();
        span.answered();
        assert_eq!(span.blocks(), MAX_RANGE / 4);
        let further = std::iter::from_fn(|| span.refused(late()).ok()).count();
        assert_eq!(further, 2, "an endpoint that hangs is given up");
    }

    #[test]
    fn rate_limiting_does_not_shrink_the_range() {
        let reason = || format!("{}: 15/second", crate::endpoint::RATE_LIMITED);
        let limited = || L1Error::Unreachable { tried: 1, url: String::new(), reason: reason() };
        let mut span = LogSpan::default();
        let mut waited = Duration::ZERO;
        while let Ok(pause) = span.refused(limited()) {
            waited += pause;
        }
        assert!(waited >= Duration::from_secs(60), "{waited:?}");
        assert_eq!(span.blocks(), MAX_RANGE);
        span.answered();
        assert_eq!(span.refused(limited()).unwrap(), INITIAL_RETRY_DELAY);
        assert_eq!(span.refused(limited()).unwrap(), 2 * INITIAL_RETRY_DELAY);
        let down = L1Error::Unreachable { tried: 1, url: String::new(), reason: "x".to_owned() };
        assert!(span.refused(down).is_err());
    }
}
