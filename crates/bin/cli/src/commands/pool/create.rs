//! `ande pool create`.

use alloy::primitives::U256;
use ande_client::{
    amount::{parse_tokens, parse_units},
    pool::create,
    text::note,
    voting_key,
};
use clap::Args;
use eyre::Result;

use super::session::Done;
use crate::{commands::validator::args::OwnerKey, deployment::ChainArgs, output::Output};

pub(super) const DAY_SECONDS: u64 = 86_400;

/// A percentage with this many decimals is a whole number of basis points.
pub(super) const PERCENT_DECIMALS: u8 = 2;

#[derive(Debug, Args)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    key: OwnerKey,
    /// The operator's own stake in tokens (not wei); a slash takes it first
    #[arg(long, value_name = "TOKENS", value_parser = parse_tokens)]
    bond: U256,
    /// Days from the launch until anyone may end the pool, at most 730
    #[arg(long, value_name = "DAYS", default_value_t = 180)]
    term_days: u16,
    /// The operator's commission on the delegators' rewards, for example 10 or 7.5
    #[arg(long, value_name = "PERCENT", default_value = "10", value_parser = basis_points)]
    commission: U256,
}

fn basis_points(percent: &str) -> Result<U256, &'static str> {
    if percent == "0" {
        return Ok(U256::ZERO);
    }
    let points = parse_units(percent, PERCENT_DECIMALS).ok().filter(|it| *it <= U256::from(10_000));
    points.ok_or("give a number from 0 to 100 with at most two decimals, such as 10 or 7.5")
}

impl CreateArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let operator = self.key.open(chain).await?;
        // The operator may be unable to read the node's key.
        if let Some(voting) = chain.node()?.and_then(|node| voting_key::address(&node).ok()) {
            operator.require_apart(voting).await?;
        }
        let term = u64::from(self.term_days) * DAY_SECONDS;
        let pool = create(&operator, self.bond, term, self.commission).await?;
        let done = Done::new(chain, operator, pool).await?;
        if done.dry_run {
            note(&format!("the pool's address will be {pool}"));
        } else if !output.json {
            output.text(&format!("pool {pool}\n"))?;
        }
        done.show(output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commission_is_a_percentage_with_two_decimals() {
        for (percent, points) in [("0", 0), ("7.5", 750), ("0.01", 1), ("100", 10_000)] {
            assert_eq!(basis_points(percent), Ok(U256::from(points)));
        }
        for percent in ["100.01", "0.001", "-1", "10%", ""] {
            assert!(basis_points(percent).is_err(), "{percent}");
        }
    }
}
