//! The values of the chain's parameters as people write them.

use ande_primitives::forks::{DATA_PLACES, Parameter, Unit};
use ande_util::amount::{WEI, parse_wei};
use eyre::{ContextCompat as _, Result};

/// Parses a whole number in the parameter's own unit, or a value with a unit.
pub(super) fn parse(parameter: Parameter, text: &str) -> Result<u128> {
    let number = || text.replace('_', "").parse::<u128>().ok();
    let duration = |nanos_per_unit| {
        let nanos = humantime::parse_duration(text).ok()?.as_nanos();
        nanos.is_multiple_of(nanos_per_unit).then_some(nanos / nanos_per_unit)
    };
    let amount = || parse_wei(text, WEI).ok()?.try_into().ok();
    let (value, form) = match parameter.unit() {
        Unit::Number => (number(), "a whole number".to_owned()),
        Unit::Wei => (amount(), "wei, or an amount such as 0.02gwei".to_owned()),
        Unit::Seconds => {
            (number().or_else(|| duration(1_000_000_000)), "whole seconds, or 2m".to_owned())
        }
        Unit::Millis => {
            (number().or_else(|| duration(1_000_000)), "whole milliseconds, or 2s".to_owned())
        }
        Unit::Place => (
            DATA_PLACES.iter().position(|place| *place == text).map(|index| index as u128),
            format!("one of {}", DATA_PLACES.join(", ")),
        ),
    };
    let name = parameter.name();
    value.wrap_err_with(|| format!("write {name} as {form}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_take_their_own_unit_or_a_named_one() {
        for (parameter, text, value) in [
            (Parameter::MinFee, "20000000", 20_000_000),
            (Parameter::MinFee, "0.02gwei", 20_000_000),
            (Parameter::MinFee, "7 wei", 7),
            (Parameter::Reserve, "30ether", 3 * 10u128.pow(19)),
            (Parameter::GasLimit, "100_000_000", 100_000_000),
            (Parameter::BlockTime, "500", 500),
            (Parameter::BlockTime, "1s 500ms", 1_500),
            (Parameter::Doubling, "2m", 120),
            (Parameter::BatchData, "blobs", 2),
        ] {
            assert_eq!(parse(parameter, text).unwrap(), value, "{text}");
        }
        for (parameter, text, remedy) in [
            (Parameter::MinFee, "0.02", "0.02gwei"),
            (Parameter::MinFee, "0.5wei", "0.02gwei"),
            (Parameter::GasLimit, "100M", "a whole number"),
            (Parameter::Doubling, "1500ms", "whole seconds"),
            (Parameter::BatchData, "2", "auto, calldata"),
        ] {
            assert!(parse(parameter, text).unwrap_err().to_string().contains(remedy), "{text}");
        }
    }
}
