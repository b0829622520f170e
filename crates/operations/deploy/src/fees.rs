//! The fee policy of a new chain, and its effect on the genesis and the nodes' configuration.

use std::{fmt, str::FromStr};

use alloy::primitives::{Address, utils::parse_units};
use ande_contracts::rollup::fund_accounts;
use ande_execution::EvmGenesis;
use ande_primitives::fees::{FEE_RULES_VERSION, FUND};
use eyre::{ContextCompat as _, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::genesis::editable;

/// The highest minimum tip, in wei. A higher amount is probably in the wrong unit.
const MAX_TIP: u64 = 10_000 * 1_000_000_000;
/// The highest base fee of block 0 on a chain with a tip floor, in wei. Hardhat's default fee cap
/// leaves less than the floor while the base fee is near it, so the base fee must start below.
const MAX_FIRST_BASE_FEE: u64 = 1_000_000;

/// The value of `--fees`: how a chain charges for transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fees {
    /// A tip floor that follows L1 prices, and a fund that refunds posters (`config.fees`).
    L1,
    /// A base fee of zero and no minimum tip.
    Free,
    /// A fixed minimum tip, in wei per gas (`pool.min_tip`).
    MinTip(u64),
}

impl FromStr for Fees {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let tip = match (text, text.strip_suffix("gwei"), text.strip_suffix("wei")) {
            ("l1", ..) => return Ok(Self::L1),
            ("free", ..) => return Ok(Self::Free),
            (_, Some(gwei), _) if gwei.chars().all(|c| c.is_ascii_digit() || c == '.') => {
                parse_units(gwei, "gwei").ok().and_then(|it| it.get_absolute().try_into().ok())
            }
            (_, None, Some(wei)) => wei.parse().ok(),
            _ => None,
        };
        tip.filter(|tip| (1..=MAX_TIP).contains(tip)).map(Self::MinTip).ok_or_else(|| {
            "use l1, free, or a minimum tip from 1wei to 10000gwei, such as 0.01gwei".to_owned()
        })
    }
}

impl fmt::Display for Fees {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::L1 => f.write_str("l1"),
            Self::Free => f.write_str("free"),
            Self::MinTip(tip) => write!(f, "{tip}wei"),
        }
    }
}

impl Fees {
    /// Returns the policy of an existing chain, and rejects a request for a different one.
    pub fn kept(stored: Option<Self>, asked: Option<Self>) -> Result<Option<Self>> {
        ensure!(
            asked.is_none() || asked == stored,
            "the chain was created {}; omit --fees, or choose another --dir for a new chain",
            stored.map_or_else(|| "without --fees".to_owned(), |it| format!("with --fees {it}"))
        );
        Ok(stored)
    }

    /// Returns the fixed minimum tip in wei, if the policy has one.
    pub const fn min_tip(self) -> Option<u64> {
        match self {
            Self::L1 => None,
            Self::Free => Some(0),
            Self::MinTip(tip) => Some(tip),
        }
    }

    /// Applies the policy to the text of a new chain's genesis. With [`Fees::L1`], the genesis gets
    /// the fund's code and a low first base fee, and `schedule` becomes `config.fees`, under the
    /// newest version of the rules.
    ///
    /// # Errors
    /// The text is not a genesis, or the chain lacks something that fees need.
    pub fn apply(self, genesis: &str, schedule: &Value) -> Result<String> {
        let (mut genesis, before) = editable(genesis)?;
        match self {
            Self::L1 => {
                add_fund(&mut genesis)?;
                genesis["config"]["fees"] = schedule.clone();
                if let Some(first) = genesis["config"]["fees"].get_mut(0) {
                    first["version"] = FEE_RULES_VERSION.into();
                }
                if before.header().base_fee_per_gas > Some(MAX_FIRST_BASE_FEE) {
                    genesis["baseFeePerGas"] = format!("{MAX_FIRST_BASE_FEE:#x}").into();
                }
            }
            Self::Free => genesis["baseFeePerGas"] = "0x0".into(),
            Self::MinTip(_) => {}
        }
        let text = serde_json::to_string_pretty(&genesis)?;
        EvmGenesis::of_new_chain(&text)?;
        Ok(text)
    }
}

fn add_fund(genesis: &mut Value) -> Result<()> {
    let alloc = genesis["alloc"].as_object_mut().wrap_err("the genesis has no `alloc`")?;
    ensure!(
        alloc.keys().all(|key| key.parse() != Ok(FUND)),
        "the genesis has an account at {FUND}, the fee fund's address; remove it, and sponsor the \
         fund with a deposit instead"
    );
    for (address, account) in fund_accounts() {
        alloc.insert(address.to_string(), serde_json::to_value(account)?);
    }
    Ok(())
}

/// Returns `config.fees` of the Docker testnet. Batches do not wait to be paid for, because its L1
/// is free.
pub fn testnet_schedule(surplus_to: Address) -> Value {
    json!([{ "time": 0, "idleIntervalMs": 0, "surplusTo": surplus_to }])
}

/// Returns `config.fees` of a devnet: the testnet's, with targets that full blocks at the shortest
/// block time do not exceed, so that no load raises the floor.
pub fn devnet_schedule(surplus_to: Address) -> Value {
    let mut schedule = testnet_schedule(surplus_to);
    schedule[0]["gasTarget"] = (10 * ande_preflight::REACHABLE_GAS_LIMIT).into();
    schedule[0]["byteTarget"] = ande_preflight::REACHABLE_GAS_LIMIT.into();
    schedule
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minimum_tip_needs_a_unit_and_a_plausible_size() {
        for (text, fees) in [
            ("l1", Fees::L1),
            ("free", Fees::Free),
            ("0.01gwei", Fees::MinTip(10_000_000)),
            ("7wei", Fees::MinTip(7)),
        ] {
            assert_eq!(text.parse(), Ok(fees));
            assert_eq!(fees.to_string().parse(), Ok(fees));
        }
        for text in ["", "5", "gwei", "0gwei", "-1gwei", "0.5wei", "10001gwei", "1ether", "égwei"]
        {
            assert!(text.parse::<Fees>().unwrap_err().contains("such as 0.01gwei"), "{text}");
        }
    }

    #[test]
    fn the_fund_replaces_no_account() {
        let mut genesis = json!({ "alloc": { format!("{FUND:x}"): { "balance": "0x7" } } });
        assert!(add_fund(&mut genesis).unwrap_err().to_string().contains("remove it"));
    }
}
