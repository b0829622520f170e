//! The parameters that `setParam` changes, and their values as people write them.

use std::time::{Duration, UNIX_EPOCH};

use alloy::primitives::{B256, U256};
use ande_contracts::AndeConsensus::ConsensusConfig;
use ande_primitives::forks;
use eyre::{ContextCompat as _, Result, ensure};

use super::chain_values;
use crate::amount::{format_tokens, parse_units};

/// The values of `ScheduleMode`, in order.
const MODES: [&str; 5] = ["round-robin", "weighted", "ranked", "wheel", "standing"];
/// The first Unix time that RFC 3339 cannot express.
const YEAR_10_000: u64 = 253_402_300_800;

/// A parameter of the consensus contract.
#[derive(Debug)]
pub(super) struct Parameter {
    /// The key of `setParam`.
    pub(super) name: &'static str,
    unit: Unit,
    /// Returns the value as `setParam` takes it.
    pub(super) read: fn(&ConsensusConfig) -> U256,
}

#[derive(Clone, Copy, Debug)]
enum Unit {
    Number,
    Tokens,
    Seconds,
    Mode,
    /// The numerator in the upper 16 bits, and the denominator in the lower 16 bits.
    Fraction,
}

macro_rules! field {
    ($name:ident, $unit:ident) => {
        Parameter { name: stringify!($name), unit: Unit::$unit, read: |it| U256::from(it.$name) }
    };
}

/// The two `downtimeSlashBps` parameters are left out, because they have no effect.
pub(super) static PARAMETERS: [Parameter; 14] = [
    field!(minValidators, Number),
    field!(maxValidators, Number),
    field!(minStake, Tokens),
    field!(maxWeightBps, Number),
    field!(mode, Mode),
    Parameter {
        name: "quorum",
        unit: Unit::Fraction,
        read: |it| fraction(it.quorumNum, it.quorumDen),
    },
    field!(timeoutBlocks, Number),
    field!(evidenceWindow, Seconds),
    field!(unbondingDelay, Seconds),
    field!(haltTimeout, Seconds),
    field!(jailDuration, Number),
    field!(baseSlashBps, Number),
    field!(correlationFactor, Number),
    field!(reporterShareBps, Number),
];

/// A parameter with a new value.
#[derive(Clone, Debug)]
pub struct Assignment(pub(super) Target);

/// The contract that holds a parameter.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    /// The consensus contract.
    Consensus(&'static Parameter, U256),
    /// `AndeForks`.
    Chain(forks::Parameter, u128),
}

impl Assignment {
    /// Parses `NAME=VALUE`. The name may also be in kebab case or snake case.
    pub fn parse(text: &str) -> Result<Self> {
        let (name, value) =
            text.split_once('=').wrap_err("write NAME=VALUE, as in minStake=2000")?;
        let name = name.replace(['-', '_'], "");
        let of_chain = forks::Parameter::ALL;
        if let Some(parameter) =
            of_chain.into_iter().find(|it| it.name().eq_ignore_ascii_case(&name))
        {
            return Ok(Self(Target::Chain(parameter, chain_values::parse(parameter, value)?)));
        }
        let parameter = PARAMETERS.iter().find(|it| it.name.eq_ignore_ascii_case(&name));
        let parameter = parameter.wrap_err_with(|| {
            let names = PARAMETERS.iter().map(|it| it.name).chain(of_chain.map(|it| it.name()));
            format!("the parameters are {}", names.collect::<Vec<_>>().join(", "))
        })?;
        Ok(Self(Target::Consensus(parameter, parameter.parse(value)?)))
    }

    pub(super) const fn name(&self) -> &'static str {
        match self.0 {
            Target::Consensus(parameter, _) => parameter.name,
            Target::Chain(parameter, _) => parameter.name(),
        }
    }
}

impl Parameter {
    pub(super) fn with_key(key: B256) -> Option<&'static Self> {
        PARAMETERS.iter().find(|parameter| parameter.key() == key)
    }

    pub(super) fn key(&self) -> B256 {
        B256::right_padding_from(self.name.as_bytes())
    }

    /// Rejects values that do not fit the field, for which the contract names no bounds.
    fn parse(&self, text: &str) -> Result<U256> {
        Ok(match self.unit {
            Unit::Number => {
                U256::from(text.parse::<u16>().ok().wrap_err("write a whole number up to 65535")?)
            }
            Unit::Tokens => {
                let amount = parse_units(text, 18)?;
                ensure!(amount.bit_len() <= 96, "the amount is too large; write tokens, not wei");
                amount
            }
            Unit::Seconds => {
                let duration = humantime::parse_duration(text).ok();
                let duration = duration.filter(|it| it.subsec_nanos() == 0);
                let seconds = duration.and_then(|it| u32::try_from(it.as_secs()).ok());
                U256::from(seconds.wrap_err("write a duration with its unit, such as 21d or 36h")?)
            }
            Unit::Mode => {
                let mode = MODES.iter().position(|mode| *mode == text);
                U256::from(mode.wrap_err_with(|| format!("the modes are {}", MODES.join(", ")))?)
            }
            Unit::Fraction => text
                .split_once('/')
                .and_then(|(above, below)| Some(fraction(above.parse().ok()?, below.parse().ok()?)))
                .wrap_err("write a fraction such as 2/3")?,
        })
    }

    /// Formats a value as [`Assignment::parse`] takes it, or as a number if it fits no field.
    pub(super) fn format(&self, value: U256) -> String {
        let small = u32::try_from(value).ok();
        let text = match self.unit {
            Unit::Number => None,
            Unit::Tokens => Some(format_tokens(value)),
            Unit::Seconds => small.map(|seconds| format_duration(seconds.into())),
            Unit::Mode => small.and_then(|mode| MODES.get(mode as usize)).map(|&it| it.to_owned()),
            Unit::Fraction => small.map(|both| format!("{}/{}", both >> 16, both & 0xffff)),
        };
        text.unwrap_or_else(|| value.to_string())
    }
}

fn fraction(numerator: u16, denominator: u16) -> U256 {
    U256::from(u32::from(numerator) << 16 | u32::from(denominator))
}

/// Formats seconds in days, hours, minutes and seconds, such as `1d12h`.
pub fn format_duration(mut seconds: u64) -> String {
    let mut parts = Vec::new();
    for (unit, length) in [('d', 86_400), ('h', 3_600), ('m', 60), ('s', 1)] {
        parts.extend((seconds >= length).then(|| format!("{}{unit}", seconds / length)));
        seconds %= length;
    }
    if parts.is_empty() { "0s".into() } else { parts.concat() }
}

/// Explains the contract's `ParamOutOfBounds`, if it is about a parameter or a fork's time.
pub(super) fn explain_bounds(key: B256, min: U256, max: U256) -> Option<String> {
    if key.starts_with(b"quorum") {
        return Some("quorum must be 2/3; only the nodes of one operator may keep 1/2".into());
    }
    if key == B256::right_padding_from(b"time") {
        let [min, max] = [min, max].map(|time| date(time.saturating_to()));
        return Some(format!("the time must be from {min} to {max}"));
    }
    let parameter = Parameter::with_key(key)?;
    let (name, least, most) = (parameter.name, parameter.format(min), parameter.format(max));
    Some(match min.cmp(&max) {
        std::cmp::Ordering::Less => format!("{name} must be from {least} to {most}"),
        std::cmp::Ordering::Equal => format!("{name} must be {least}"),
        std::cmp::Ordering::Greater => {
            format!("{name} would have to be at least {least}, but its maximum is {most}")
        }
    })
}

/// Formats a Unix time as `schedule-fork --at` takes it.
pub fn date(time: u64) -> String {
    if time >= YEAR_10_000 {
        return time.to_string();
    }
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(time)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_parsed_in_their_units_and_formatted_the_same_way() {
        for (name, text, value) in [
            ("minStake", "1000.5", 1_000_500_000_000_000_000_000_u128),
            ("unbonding-delay", "21d", 1_814_400),
            ("halt_timeout", "1d12h30m", 131_400),
            ("quorum", "2/3", 0x2_0003),
            ("mode", "weighted", 1),
            ("maxWeightBps", "0", 0),
        ] {
            let parsed = Assignment::parse(&format!("{name}={text}")).unwrap();
            let Target::Consensus(parameter, parsed) = parsed.0 else { panic!("{name}") };
            assert_eq!(parsed, U256::from(value));
            assert_eq!(parameter.format(parsed), text);
        }
    }

    #[test]
    fn ambiguous_and_oversized_values_are_rejected() {
        for (text, reason) in [
            ("minStake", "NAME=VALUE"),
            ("stake=1", "minValidators, maxValidators"),
            ("minStake=1000000000000000000000", "not wei"),
            ("haltTimeout=86400", "with its unit"),
            ("haltTimeout=1500ms", "with its unit"),
            ("haltTimeout=200y", "with its unit"),
            ("maxValidators=65536", "up to 65535"),
            ("quorum=0.67", "2/3"),
            ("mode=1", "round-robin"),
        ] {
            let error = Assignment::parse(text).unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
