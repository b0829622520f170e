//! How many blocks a question for logs may reach over. Providers allow from 5 blocks to any number, and
//! say so in words of their own.

use std::time::Duration;

use tracing::debug;

use alloy::rpc::types::{Filter, Log};

use crate::{L1Client, L1Error, endpoint::NO_ANSWER, transport::TOO_LARGE};

/// Blocks of the first question, and of any other at most.
const WIDEST: u64 = 10_000;
/// A question over so few blocks that gets no answer in time is not too wide.
const QUICK: u64 = 200;
/// First pause after a refusal for too many questions; each further one is twice as long.
const PAUSE: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_secs(8);
/// Refusals in a row for too many questions after which the question is given up, after a minute.
const PATIENCE: u32 = 11;

/// The width of the next question for logs: narrower after a refusal, wider after an answer.
#[derive(Clone, Copy, Debug)]
pub struct LogSpan {
    blocks: u64,
    /// What a provider said that it allows, or is expected to answer in time.
    allowed: u64,
    /// Refusals in a row for too many questions.
    throttled: u32,
    /// Lowest block of a search backwards.
    floor: u64,
    /// Whether any question was answered.
    has_answer: bool,
}

impl Default for LogSpan {
    fn default() -> Self {
        Self { blocks: WIDEST, allowed: WIDEST, throttled: 0, floor: 0, has_answer: false }
    }
}

impl LogSpan {
    /// For a search backwards that ends with this block.
    #[must_use]
    pub fn down_to(floor: u64) -> Self {
        Self { floor, ..Self::default() }
    }

    /// The logs of the blocks up to `end` that one question gets; `end` moves below them. None after the lowest block.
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

    /// As [`back`](Self::back), and none also below the blocks that the endpoints have told of, where they say that
    /// they keep no older logs. `end` is the first refused block then.
    ///
    /// # Errors
    /// Any other refusal.
    pub async fn back_while_kept(
        &mut self,
        client: &L1Client,
        filter: &Filter,
        end: &mut Option<u64>,
    ) -> Result<Option<Vec<Log>>, L1Error> {
        match self.back(client, filter, end).await {
            Err(error) if self.has_answer && is_pruned(&error) => {
                debug!(%error, block = end, "no older logs are kept");
                Ok(None)
            }
            logs => logs,
        }
    }

    /// Blocks that the next question may reach over, at least one.
    #[must_use]
    pub const fn blocks(self) -> u64 {
        self.blocks
    }

    /// Notes an answer.
    pub fn answered(&mut self) {
        (self.throttled, self.has_answer) = (0, true);
        self.blocks = self.blocks.saturating_mul(2).min(self.allowed);
    }

    /// Learns from a refusal; returns the time to wait before the next question.
    ///
    /// # Errors
    /// The refusal, when neither a narrower question nor waiting helps.
    pub fn refused(&mut self, error: L1Error) -> Result<Duration, L1Error> {
        if is_throttled(&error) {
            if self.throttled == PATIENCE {
                return Err(error);
            }
            let pause = PAUSE.saturating_mul(1 << self.throttled).min(LONGEST_PAUSE);
            self.throttled += 1;
            debug!(%error, ?pause, "the settlement chain wants fewer questions");
            return Ok(pause);
        }
        let narrower = (self.blocks / 4).max(1);
        let allowed = match &error {
            L1Error::Rpc { message, .. } if self.blocks > 1 => stated(message, self.blocks),
            L1Error::Unreachable { reason, .. }
                if self.blocks > QUICK && reason.starts_with(NO_ANSWER)
                    || self.blocks > 1 && reason == TOO_LARGE =>
            {
                Some(narrower)
            }
            // One of them may be too slow for so many.
            L1Error::NoMajority { .. } if self.blocks > QUICK => None,
            _ => return Err(error),
        };
        self.allowed = allowed.unwrap_or(self.allowed);
        self.blocks = allowed.unwrap_or(narrower);
        debug!(%error, blocks = self.blocks, "logs are asked for in narrower ranges");
        Ok(Duration::ZERO)
    }
}

/// Whether an endpoint refuses because it no longer keeps what was asked for (EIP-4444).
pub(crate) fn is_pruned(error: &L1Error) -> bool {
    let L1Error::Rpc { code, message, .. } = error else { return false };
    *code == 4_444 || message.to_ascii_lowercase().contains("prun")
}

/// Whether an endpoint refuses because it was asked too often, whatever was asked.
pub(crate) fn is_throttled(error: &L1Error) -> bool {
    let text = match error {
        L1Error::Rpc { message, .. } => message,
        L1Error::Unreachable { reason, .. } => reason,
        _ => return false,
    };
    let text = text.to_ascii_lowercase();
    ["rate limit", "rate-limit", "too many requests", "status 429", "compute units", "throttl"]
        .iter()
        .any(|words| text.contains(words))
}

/// The number of blocks that a refusal allows, when it names one: the largest number below `blocks`.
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
            ("query returned more than 10000 results", WIDEST / 4),
        ] {
            let mut span = LogSpan::default();
            span.refused(refusal(message)).unwrap();
            assert_eq!(span.blocks(), next, "{message}");
            span.answered();
            let wider = if next == WIDEST / 4 { WIDEST / 2 } else { next };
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
    fn a_question_that_takes_too_long_gets_narrower_and_stays_so() {
        let late = || L1Error::Unreachable {
            tried: 1,
            url: String::new(),
            reason: format!("{NO_ANSWER} 10s"),
        };
        let mut span = LogSpan::default();
        span.refused(late()).unwrap();
        span.answered();
        assert_eq!(span.blocks(), WIDEST / 4);
        let further = std::iter::from_fn(|| span.refused(late()).ok()).count();
        assert_eq!(further, 2, "an endpoint that hangs is given up");
    }

    #[test]
    fn too_many_questions_are_no_reason_for_narrower_ones() {
        let limited = || refusal("429 Too Many Requests");
        let mut span = LogSpan::default();
        let mut waited = Duration::ZERO;
        while let Ok(pause) = span.refused(limited()) {
            waited += pause;
        }
        assert!(waited >= Duration::from_secs(60), "{waited:?}");
        assert_eq!(span.blocks(), WIDEST);
        span.answered();
        assert_eq!(span.refused(limited()).unwrap(), PAUSE);
        let status = "HTTP status 429".to_owned();
        let silent = L1Error::Unreachable { tried: 1, url: String::new(), reason: status };
        assert_eq!(span.refused(silent).unwrap(), 2 * PAUSE);
        let down = L1Error::Unreachable { tried: 1, url: String::new(), reason: "x".to_owned() };
        assert!(span.refused(down).is_err());
    }
}
