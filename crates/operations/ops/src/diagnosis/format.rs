//! Formats validators, durations and L1 outages for display.

use ande_client::text::plain;

use crate::nodes::{Settlement, Validator};

/// Formats a validator as `validator 2 (node-2)`.
pub fn named(validator: &Validator) -> String {
    match &validator.name {
        Some(name) => format!("validator {} ({})", validator.id, plain(name)),
        None => format!("validator {}", validator.id),
    }
}

/// Formats a duration as `0.4 s`, `12 s` or `3 min`.
pub fn time(millis: u64) -> String {
    match millis {
        0..10_000 => format!("{}.{} s", millis / 1_000, millis % 1_000 / 100),
        10_000..600_000 => format!("{} s", millis / 1_000),
        _ => format!("{} min", millis / 60_000),
    }
}

/// Describes when L1 was last read, and the latest error if the node shows it.
pub fn trouble(l1: &Settlement) -> String {
    let age =
        l1.age_ms.map_or("never read".to_owned(), |age| format!("last read {} ago", time(age)));
    let error = l1.error.as_deref().map(|error| format!(": {}", plain(error)));
    format!("it was {age}{}", error.unwrap_or_default())
}
