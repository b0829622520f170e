//! Amounts of the stake token, which has 18 decimals.

use alloy::primitives::{
    U256,
    utils::{ParseUnits, format_ether, parse_ether},
};
use eyre::{Result, bail};

/// Parses whole tokens, such as `1000` or `0.5`, into token wei.
pub(crate) fn parse_tokens(text: &str) -> Result<U256> {
    // alloy reads `_` as a decimal digit, and ignores anything after the last decimal.
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    let is_plain = whole.starts_with(|c: char| c.is_ascii_digit()) || text.starts_with('.');
    let is_plain = is_plain && decimals.bytes().all(|byte| byte.is_ascii_digit());
    match is_plain.then(|| parse_ether(text)) {
        Some(Ok(amount)) if !amount.is_zero() => Ok(amount),
        Some(Ok(_)) => bail!("the amount is zero"),
        _ => bail!("{text:?} is not a token amount such as 1000 or 0.5"),
    }
}

/// Token wei as whole tokens, without trailing zeros.
pub(crate) fn format_tokens(amount: U256) -> String {
    let text = format_ether(ParseUnits::U256(amount).get_absolute());
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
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
        let odd = ["1.000_5", "0.00000000000000000é", "1.000000000000000000x", "1.2.3", "1,5"];
        for text in ["", "0", "-1", "+1", "1e18", "ten", "0.0000000000000000001"].iter().chain(&odd)
        {
            assert!(parse_tokens(text).is_err(), "{text}");
        }
    }
}
