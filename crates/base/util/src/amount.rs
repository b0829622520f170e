//! Parses amounts as people write them. No amount is rounded.

use std::fmt;

use alloy_primitives::U256;
use serde::{
    Deserializer,
    de::{Error, Visitor},
};

/// The decimals of an amount in ether, counted in wei.
pub const ETHER: u8 = 18;
/// The decimals of an amount in gwei, counted in wei.
pub const GWEI: u8 = 9;
/// The decimals of an amount in wei.
pub const WEI: u8 = 0;

/// The reason why a text is not an amount. The caller names the form that it expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AmountError {
    /// The text is not a decimal number, or has an unknown unit.
    #[error("the amount is not a decimal number")]
    Syntax,
    /// The amount is a fraction of the smallest unit.
    #[error("the amount has more than {0} decimals")]
    Decimals(u8),
    /// The amount does not fit into 256 bits.
    #[error("the amount is too large")]
    TooLarge,
}

/// Parses a number such as `1_000` or `0.5`, and multiplies it by `10^decimals`.
///
/// # Errors
/// See [`AmountError`].
pub fn parse_decimal(text: &str, decimals: u8) -> Result<U256, AmountError> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = [&whole.replace('_', ""), fraction].concat();
    if text.starts_with('_') || digits.is_empty() || !digits.bytes().all(|it| it.is_ascii_digit()) {
        return Err(AmountError::Syntax);
    }
    let (fraction, width) = (fraction.trim_end_matches('0'), usize::from(decimals));
    if fraction.len() > width {
        return Err(AmountError::Decimals(decimals));
    }
    let digits = format!("0{}{fraction:0<width$}", whole.replace('_', ""));
    U256::from_str_radix(&digits, 10).map_err(|_| AmountError::TooLarge)
}

/// Parses an amount such as `0.01gwei` or `2 ether` into wei. A number without a unit has
/// `decimals` decimals.
///
/// # Errors
/// See [`AmountError`].
pub fn parse_wei(text: &str, decimals: u8) -> Result<U256, AmountError> {
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let decimals = match text[number.len()..].to_ascii_lowercase().as_str() {
        "" => decimals,
        "ether" | "eth" => ETHER,
        "gwei" => GWEI,
        "wei" => WEI,
        _ => return Err(AmountError::Syntax),
    };
    parse_decimal(number.trim_end(), decimals)
}

/// Deserializes a setting in wei from an integer, or from a string with a unit.
///
/// # Errors
/// The value has another form. The error shows the right forms.
pub fn in_wei<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    deserializer.deserialize_any(Setting { unit: "wei", decimals: WEI, example: "0.01gwei" })
}

/// Like [`in_wei`], for a setting in gwei.
///
/// # Errors
/// The value has another form. The error shows the right forms.
pub fn in_gwei<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    deserializer.deserialize_any(Setting { unit: "gwei", decimals: GWEI, example: "0.05ether" })
}

struct Setting {
    unit: &'static str,
    decimals: u8,
    example: &'static str,
}

impl Setting {
    /// The error omits the value, which may be a secret in the wrong place.
    fn wrong<E: Error>(&self) -> E {
        E::custom(format_args!("expected {}", self as &dyn serde::de::Expected))
    }
}

impl Visitor<'_> for Setting {
    type Value = u64;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { unit, example, .. } = self;
        write!(formatter, "whole {unit} below 2^64, or an amount in quotes such as \"{example}\"")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
        Ok(number)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
        number.try_into().map_err(|_| self.wrong())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
        let wei = parse_wei(text, self.decimals).map_err(|_| self.wrong())?;
        let (whole, rest) = wei.div_rem(U256::from(10u64.pow(self.decimals.into())));
        whole.try_into().ok().filter(|_| rest.is_zero()).ok_or_else(|| self.wrong())
    }
}

#[cfg(test)]
mod tests {
    use serde::de::{IntoDeserializer as _, value};

    use super::*;

    #[test]
    fn amounts_take_units_and_fractions() {
        for (text, wei) in [
            ("0.01gwei", 10_000_000_u64),
            ("1_000 Gwei", 1_000_000_000_000),
            (".5eth", 500_000_000_000_000_000),
            ("2 ether", 2_000_000_000_000_000_000),
            ("7wei", 7),
            ("7", 7_000_000_000),
            ("0", 0),
        ] {
            assert_eq!(parse_wei(text, GWEI), Ok(U256::from(wei)), "{text}");
        }
        for text in ["", ".", "gwei", "1e9", "0x10", "1,5", "-1", "1 finney", "0.5wei", "1é"] {
            assert!(parse_wei(text, GWEI).is_err(), "{text}");
        }
    }

    #[test]
    fn a_setting_is_whole_in_its_unit_or_the_error_shows_the_form() {
        let gwei = |text: &str| -> Result<_, value::Error> { in_gwei(text.into_deserializer()) };
        assert_eq!(gwei("0.05ether"), Ok(50_000_000));
        let float: Result<_, value::Error> = in_gwei(0.05.into_deserializer());
        for wrong in [gwei("1wei"), gwei("0.5"), gwei("99999999999ether"), float] {
            assert!(wrong.unwrap_err().to_string().ends_with("such as \"0.05ether\""));
        }
    }
}
