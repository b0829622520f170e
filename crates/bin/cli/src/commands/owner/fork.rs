//! The arguments of `ande owner schedule-fork` and `cancel-fork`.

use std::time::UNIX_EPOCH;

use alloy::primitives::Address;
use ande_client::address::parse_address;
use ande_primitives::forks::Fork;
use clap::Args;
use eyre::{ContextCompat as _, Result};

/// A fork and its time.
#[derive(Debug, Args)]
pub(crate) struct Announcement {
    /// Name of the fork, such as osaka
    #[arg(value_name = "FORK", value_parser = parse_fork)]
    pub(super) fork: Fork,
    /// Earliest activation: a time in UTC such as 2027-03-01T12:00:00Z, or a Unix time
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(super) at: u64,
}

/// Selects the `AndeForks` contract.
#[derive(Debug, Args)]
pub(crate) struct ForksContract {
    /// Address of AndeForks on L1 [default: config.forkContractAddress of the genesis]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub(super) forks: Option<Address>,
}

/// Accepts only known forks, because no validator would ever signal for a mistyped name.
fn parse_fork(text: &str) -> Result<Fork> {
    Fork::TIMED.into_iter().find(|fork| fork.name().eq_ignore_ascii_case(text)).wrap_err_with(
        || {
            let known = Fork::TIMED.map(Fork::name).join(", ");
            format!("this version knows the forks {known}; for a newer fork, upgrade ANDE")
        },
    )
}

pub(super) fn parse_time(text: &str) -> Result<u64> {
    let parsed = || {
        let time = humantime::parse_rfc3339(text).ok()?;
        Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
    };
    let time = text.parse().ok().or_else(parsed);
    time.wrap_err("write a time in UTC such as 2027-03-01T12:00:00Z, or a Unix time in seconds")
}
