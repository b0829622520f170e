//! Parses and formats amounts. Ether and the stake token have 18 decimals.

use alloy::primitives::U256;
use ande_util::amount::{AmountError, ETHER, parse_decimal, parse_wei};
use eyre::{Result, bail};

/// Parses whole tokens or ether, such as `1000` or `0.5`, or an amount with a unit, into wei.
pub fn parse_tokens(text: &str) -> Result<U256> {
    positive(text, parse_wei(text, ETHER), "an amount such as 1000, 0.5 or 20gwei")
}

/// Parses whole tokens into the smallest unit of a token with these decimals, without rounding.
pub fn parse_units(text: &str, decimals: u8) -> Result<U256> {
    positive(text, parse_decimal(text, decimals), "a token amount such as 1000 or 0.5")
}

fn positive(text: &str, amount: Result<U256, AmountError>, form: &str) -> Result<U256> {
    match amount {
        Ok(U256::ZERO) => bail!("the amount is zero"),
        Err(AmountError::Syntax) => bail!("{text:?} is not {form}"),
        amount => Ok(amount?),
    }
}

/// Whole tokens (or ether) in their smallest unit.
#[must_use]
pub fn wei(tokens: u64) -> U256 {
    U256::from(tokens) * U256::from(10u64).pow(U256::from(18u64))
}

/// Token wei as whole tokens, without trailing zeros.
pub fn format_tokens(amount: U256) -> String {
    format_units(amount, 18)
}

/// Formats an amount of a token with these decimals as whole tokens, without trailing zeros.
pub fn format_units(amount: U256, decimals: u8) -> String {
    let decimals = usize::from(decimals);
    let digits = format!("{:0>width$}", amount.to_string(), width = decimals + 1);
    let (whole, fraction) = digits.split_at(digits.len() - decimals);
    format!("{whole}.{}", fraction.trim_end_matches('0')).trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_and_written_in_tokens() {
        let wei = |text: &str| parse_tokens(text).unwrap().to_string();
        assert_eq!(wei("1000"), "1000000000000000000000");
        assert_eq!(wei("0.5"), "500000000000000000");
        for text in ["1000", "0.5", "1.000000000000000001"] {
            assert_eq!(format_tokens(parse_tokens(text).unwrap()), text);
        }
        assert_eq!(wei("1_000"), wei("1000"));
        assert_eq!((wei("0.5 ether"), wei("20gwei")), (wei("0.5"), "20000000000".into()));
        assert!(parse_tokens("1.0000000000000000019").is_err(), "the amount would be rounded");
        let odd = ["1.000_5", "0.00000000000000000é", "1.000000000000000000x", "1.2.3", "1,5"];
        for text in ["", "0", "-1", "+1", "1e18", "ten", "0.0000000000000000001"].iter().chain(&odd)
        {
            assert!(parse_tokens(text).is_err(), "{text}");
        }
    }

    #[test]
    fn amounts_follow_the_decimals_and_are_never_rounded() {
        for (text, decimals, units) in [("1.5", 6, 1_500_000), ("100", 0, 100), ("0.01", 2, 1)] {
            assert_eq!(parse_units(text, decimals).unwrap(), U256::from(units));
            assert_eq!(format_units(U256::from(units), decimals), text);
        }
        assert_eq!(parse_units("1_000.00", 0).unwrap(), U256::from(1000));
        assert_eq!(format_units(U256::ZERO, 6), "0");
        let error = parse_units("1.0000001", 6).unwrap_err().to_string();
        assert!(error.contains("6 decimals"), "{error}");
        for text in ["", ".", "0.0", "-1", "_1", "1e3", "0x10", "1.2.3", "1.0_1", &"9".repeat(75)] {
            assert!(parse_units(text, 6).is_err(), "{text}");
        }
    }
}
