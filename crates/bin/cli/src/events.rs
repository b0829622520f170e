//! The flags that limit an event search.

use ande_client::events::EventSearch;
use clap::Args;

/// Limits of an event search.
#[derive(Debug, Args)]
pub(crate) struct Newest {
    /// Number of entries to show, newest first
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    last: u64,
    /// Oldest L1 block to search
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
}

impl Newest {
    pub(crate) const fn search(&self) -> EventSearch {
        EventSearch { last: self.last, from_block: self.from_block }
    }
}
