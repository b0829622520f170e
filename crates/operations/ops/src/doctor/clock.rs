//! Compares the local clock with the clocks of other machines.

use std::time::{Duration, SystemTime};

use super::finding::Findings;
use crate::diagnosis::CLOCK_SKEW_MS;

/// Compares a response's `Date` header with its arrival time. Returns whether they differ too much.
pub(super) fn compare(
    answer: &reqwest::Response,
    now: SystemTime,
    whose: &str,
    findings: &mut Findings,
) -> bool {
    let date = answer.headers().get(reqwest::header::DATE).and_then(|date| date.to_str().ok());
    let Some(Ok(theirs)) = date.map(httpdate::parse_http_date) else { return false };
    let off = now.duration_since(theirs).unwrap_or_else(|ahead| ahead.duration());
    let way = if theirs > now { "behind" } else { "ahead of" };
    // The header has a resolution of one second.
    let differ = off > Duration::from_millis(CLOCK_SKEW_MS) + Duration::from_secs(1);
    if differ {
        fault(format!("the clock is {} s {way} that of {whose}", off.as_secs()), findings);
    }
    differ
}

/// Reports that the clock is wrong.
pub(super) fn fault(what: String, findings: &mut Findings) {
    let remedy = "synchronise the clock: `timedatectl set-ntp true`, or chrony";
    findings.fault("clock", what, remedy);
}
