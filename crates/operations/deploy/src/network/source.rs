//! Parses `network.toml`, and collects every wrong value with its line.
//!
//! A key is a path such as `bridge.attesters[0].url`. A check that finds a problem returns a
//! placeholder, so that one run reports all problems.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    fmt::Display,
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

use alloy::primitives::{Address, U256};
use ande_client::{
    address::parse_address,
    amount::{parse_tokens, parse_units},
    text::plain,
};
use ande_util::amount::ETHER;
use eyre::{Context as _, Result, ensure, eyre};
use toml::{
    Value,
    de::{DeTable, DeValue},
};

use super::file::File;

/// Maximum size of the file. The longest lists need a tenth of it.
const MAX_BYTES: u64 = 1 << 20;
/// The most whole tokens in an amount, as a power of ten. A larger amount is plainly in wei.
const MAX_TOKENS_EXPONENT: u8 = 15;
/// The same for ether, of which far less exists. A larger amount is plainly in wei or gwei.
const MAX_ETHER_EXPONENT: u8 = 10;

/// The text of the file, and its problems.
pub(super) struct Source {
    pub(super) path: PathBuf,
    text: String,
    /// Each problem with its line.
    problems: RefCell<BTreeSet<(usize, String)>>,
}

impl Source {
    /// Reads the file, and fails at the first syntax error, unknown key or wrong type.
    pub(super) fn open(path: &Path) -> Result<(Self, File)> {
        let name = path.display();
        let found = std::fs::metadata(path).wrap_err_with(|| {
            format!("cannot read {name}; pass --file, or create it with `ande network init`")
        })?;
        ensure!(found.is_file() && found.len() <= MAX_BYTES, "{name} is no file of at most 1 MiB");
        let text = ande_util::text_file::read_text(path)
            .wrap_err_with(|| format!("cannot read {name}"))?;
        let source =
            Self { path: path.into(), text: text.to_string(), problems: RefCell::default() };
        let file = toml::from_str(&text).map_err(|mut error| {
            let line = source.line_at(error.span().map_or(0, |span| span.start));
            // Without the input, the error names the key instead of quoting the line.
            error.set_input(None);
            eyre!("{name}, line {line}: {}", plain(&ande_util::secrets::toml_error(&error)))
        })?;
        Ok((source, file))
    }

    /// Records a problem. The text continues a sentence that starts with the key.
    pub(super) fn problem(&self, key: &str, text: impl Display) {
        let line = self.line_at(self.offset(key).unwrap_or(0));
        self.problems.borrow_mut().insert((line, format!("{} {text}", plain(key))));
    }

    /// Fails with all problems that were recorded.
    pub(super) fn check(&self) -> Result<()> {
        let name = self.path.display();
        let problems = self.problems.borrow();
        let lines: Vec<_> =
            problems.iter().map(|(line, text)| format!("  {name}:{line}: {text}")).collect();
        ensure!(lines.is_empty(), "correct these values in {name}:\n{}", lines.join("\n"));
        Ok(())
    }

    /// Checks that a number is in a range.
    pub(super) fn number(&self, key: &str, number: u64, range: RangeInclusive<u64>) -> u64 {
        let (least, most) = range.into_inner();
        if !(least..=most).contains(&number) {
            self.problem(key, format!("must be a whole number from {least} to {most}"));
        }
        number.max(least).min(most)
    }

    /// Checks a required text of at most `max_bytes`.
    pub(super) fn text(&self, key: &str, text: &str, max_bytes: usize) -> String {
        if text.is_empty() || text.len() > max_bytes || text.contains(char::is_control) {
            self.problem(key, format!("must be one line of 1 to {max_bytes} bytes, in quotes"));
            return String::new();
        }
        text.to_owned()
    }

    /// Parses a required address. The placeholder is the zero address.
    pub(super) fn address(&self, key: &str, text: &str) -> Address {
        // The text is not repeated, because it may be a private key that was pasted by mistake.
        match parse_address(text) {
            Ok(address) if !address.is_zero() => return address,
            Ok(_) => self.problem(key, "must not be the zero address"),
            Err(error) if text.parse::<Address>().is_ok() => {
                self.problem(key, format!("is invalid: {error}"));
            }
            Err(_) => self.problem(key, "must be an address in quotes: 0x and 40 hex digits"),
        }
        Address::ZERO
    }

    /// Parses whole tokens or ether, or an amount with a unit, into wei. The name of a key in ether
    /// ends with `_ether`. Without a default, the key is required.
    pub(super) fn amount(&self, key: &str, value: Option<&Value>, default: Option<U256>) -> U256 {
        let (unit, exponent) = match key.ends_with("_ether") {
            true => ("ether", MAX_ETHER_EXPONENT),
            false => ("tokens", MAX_TOKENS_EXPONENT),
        };
        match value.map_or(default, |value| parse_tokens(&digits(value)?).ok()) {
            Some(amount) if amount <= power_of_ten(exponent + ETHER) => return amount,
            Some(_) => self.wrong_unit(key, unit, exponent),
            None => self.problem(
                key,
                format!("must be {unit} above 0, such as 1000, or a fraction in quotes: \"0.5\""),
            ),
        }
        default.unwrap_or_default()
    }

    /// Parses required whole tokens into the smallest unit of a token with these decimals.
    pub(super) fn units(&self, key: &str, value: Option<&Value>, decimals: u8) -> U256 {
        match value.and_then(|value| parse_units(&digits(value)?, decimals).ok()) {
            Some(amount) if amount <= power_of_ten(MAX_TOKENS_EXPONENT + decimals) => {
                return amount;
            }
            Some(_) => self.wrong_unit(key, "tokens", MAX_TOKENS_EXPONENT),
            None => self.problem(
                key,
                format!(
                    "must be whole tokens above 0, with at most {decimals} decimals, and in quotes \
                     if it has any"
                ),
            ),
        }
        U256::ZERO
    }

    fn wrong_unit(&self, key: &str, unit: &str, exponent: u8) {
        self.problem(
            key,
            format!("is above 10^{exponent}: write whole {unit}, not a smaller unit"),
        );
    }

    /// Checks the length of a list, and returns its elements with their keys. `what` describes them.
    pub(super) fn list<'a, T>(
        &self,
        key: &str,
        list: &'a [T],
        count: RangeInclusive<usize>,
        what: &str,
    ) -> Vec<(String, &'a T)> {
        let (least, most) = (count.start(), count.end());
        if !count.contains(&list.len()) {
            self.problem(key, format!("must be a list of {least} to {most} {what}"));
        }
        (0..*most).map(|index| format!("{key}[{index}]")).zip(list).collect()
    }

    /// Returns the position of a key's value, or else of its nearest parent in the file.
    fn offset(&self, key: &str) -> Option<usize> {
        let root = DeValue::Table(DeTable::parse(&self.text).ok()?.into_inner());
        let (mut value, mut offset) = (&root, None);
        for name in key.split(['.', '[']) {
            let index = name.strip_suffix(']').and_then(|index| index.parse::<usize>().ok());
            let Some(next) = index.map_or_else(|| value.get(name), |index| value.get(index)) else {
                break;
            };
            (value, offset) = (next.get_ref(), Some(next.span().start));
        }
        offset
    }

    fn line_at(&self, offset: usize) -> usize {
        1 + self.text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
    }
}

fn power_of_ten(exponent: u8) -> U256 {
    U256::from(10).pow(U256::from(exponent))
}

/// Returns the text of a number that is written with or without quotes.
pub(super) fn digits(value: &Value) -> Option<String> {
    let number = value.as_integer().map(|number| number.to_string());
    number.or_else(|| value.as_str().map(str::to_owned))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(text: &str) -> Result<Source> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, text)?;
        Ok(Source::open(file.path())?.0)
    }

    #[test]
    fn a_wrong_key_or_type_is_named_with_its_line_and_without_its_value() {
        for (text, key) in [
            ("[chain]\ngas_limit = '83920174'", "chain.gas_limit"),
            ("[chain]\nblock_time = 83920174", "`block_time`"),
            ("[batches]\ndata = '83920174'", "batches.data"),
            ("[owner]\nproposers = '83920174'", "owner.proposers"),
            ("\nname = '83920174", ""),
        ] {
            let error = format!("{:#}", open(text).err().unwrap());
            assert!(error.contains("line 2: ") && error.contains(key), "{error}");
            assert!(!error.contains("83920174"), "{error}");
        }
    }

    #[test]
    fn a_problem_has_the_line_of_its_key_or_of_the_nearest_parent() {
        let source = open("\n[bridge]\nattesters = [\n{ url = 'a' },\n{ url = 'b' }]").unwrap();
        for (key, line) in [
            ("name", 1),
            ("bridge.threshold", 2),
            ("bridge.attesters[0].address", 4),
            ("bridge.attesters[1].url", 5),
        ] {
            source.problem(key, "is wrong");
            let error = source.check().unwrap_err().to_string();
            assert!(error.contains(&format!(":{line}: {key} is wrong")), "{error}");
        }
    }
}
