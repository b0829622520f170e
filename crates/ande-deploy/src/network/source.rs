//! Reads typed values from a TOML file, and collects every problem with its line.
//!
//! A key is a path such as `bridge.attesters[0].url`. A reader that finds a problem returns a
//! placeholder, so that one run reports all problems.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    fmt::Display,
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

use alloy::primitives::{Address, U256};
use ande_client::{address::parse_address, amount::parse_units, text::plain};
use eyre::{Context as _, Result, ensure, eyre};
use toml_edit::{ImDocument, Item};

/// Maximum size of the file. The longest lists need a tenth of it.
const MAX_BYTES: u64 = 1 << 20;

/// A parsed file.
pub(super) struct Source {
    pub(super) path: PathBuf,
    document: ImDocument<String>,
    /// The keys that were requested, and their parents. All other keys are unknown.
    known: RefCell<BTreeSet<String>>,
    /// Each problem with its line.
    problems: RefCell<BTreeSet<(usize, String)>>,
}

impl Source {
    pub(super) fn open(path: &Path) -> Result<Self> {
        let name = path.display();
        let found = std::fs::metadata(path).wrap_err_with(|| {
            format!("cannot read {name}; pass --file, or create it with `ande network init`")
        })?;
        ensure!(found.is_file() && found.len() <= MAX_BYTES, "{name} is no file of at most 1 MiB");
        let text = ande_keys::read_text(path).wrap_err_with(|| format!("cannot read {name}"))?;
        let document = ImDocument::parse(text.to_string())
            .map_err(|error| eyre!("{name}: {}", ande_keys::toml_error(&error)))?;
        let (known, problems) = Default::default();
        Ok(Self { path: path.into(), document, known, problems })
    }

    /// Records a problem. The text continues a sentence that starts with the key.
    pub(super) fn problem(&self, key: &str, text: impl Display) {
        let span = self.descend(key).into_iter().rev().find_map(|(_, item)| item.span());
        let start = span.map_or(0, |span| span.start);
        let line = 1 + self.document.raw().bytes().take(start).filter(|it| *it == b'\n').count();
        self.problems.borrow_mut().insert((line, format!("{} {text}", plain(key))));
    }

    /// Fails with all problems that were recorded, and all keys that were not requested.
    pub(super) fn check(&self) -> Result<()> {
        self.reject_unknown("", self.document.as_item());
        let name = self.path.display();
        let problems = self.problems.borrow();
        let lines: Vec<_> =
            problems.iter().map(|(line, text)| format!("  {name}:{line}: {text}")).collect();
        ensure!(lines.is_empty(), "correct these values in {name}:\n{}", lines.join("\n"));
        Ok(())
    }

    /// Returns the item of a key, if the file has one.
    pub(super) fn item(&self, key: &str) -> Option<&Item> {
        let parents = key.match_indices(['.', '[']).map(|(end, _)| &key[..end]);
        self.known.borrow_mut().extend(parents.chain([key]).map(str::to_owned));
        let (end, item) = self.descend(key).pop()?;
        if key[end..].starts_with('.') && !item.is_table_like() {
            self.problem(&key[..end], "must be a table with keys");
        }
        (end == key.len()).then_some(item)
    }

    /// Reads a whole number. Without a default, the key is required.
    pub(super) fn number(
        &self,
        key: &str,
        default: Option<u64>,
        range: RangeInclusive<u64>,
    ) -> u64 {
        let number = match self.item(key) {
            Some(item) => item.as_integer().and_then(|number| u64::try_from(number).ok()),
            None => default,
        };
        number.filter(|number| range.contains(number)).unwrap_or_else(|| {
            let (least, most) = (range.start(), range.end());
            self.problem(key, format!("must be a whole number from {least} to {most}"));
            default.unwrap_or(*least)
        })
    }

    /// Reads a required text of at most `max_bytes`.
    pub(super) fn text(&self, key: &str, max_bytes: usize) -> String {
        let text = self.item(key).and_then(Item::as_str).unwrap_or_default();
        if text.is_empty() || text.len() > max_bytes || text.contains(char::is_control) {
            self.problem(key, format!("must be one line of 1 to {max_bytes} bytes, in quotes"));
            return String::new();
        }
        text.to_owned()
    }

    /// Reads a required address. The placeholder is the zero address.
    pub(super) fn address(&self, key: &str) -> Address {
        // The text is not repeated, because it may be a private key that was pasted by mistake.
        let text = self.item(key).and_then(Item::as_str).unwrap_or_default();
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

    /// Reads whole tokens or ether into wei. Without a default, the key is required.
    pub(super) fn amount(&self, key: &str, default: Option<U256>) -> U256 {
        let amount = self.item(key).map_or(default, |item| {
            let text = item.as_integer().map(|number| number.to_string());
            parse_units(text.as_deref().or(item.as_str())?, 18).ok()
        });
        amount.filter(|amount| amount.bit_len() <= 128).unwrap_or_else(|| {
            self.problem(key, "must be an amount above 0 and below 10^20, such as 1000 or \"0.5\"");
            default.unwrap_or_default()
        })
    }

    /// Returns the keys of a list's elements. `what` describes the elements.
    pub(super) fn list(&self, key: &str, count: RangeInclusive<usize>, what: &str) -> Vec<String> {
        let length = self.item(key).map_or(Some(0), length);
        let (least, most) = (count.start(), count.end());
        if length.is_none_or(|length| !count.contains(&length)) {
            self.problem(key, format!("must be a list of {least} to {most} {what}"));
        }
        (0..length.unwrap_or(0).min(*most)).map(|index| format!("{key}[{index}]")).collect()
    }

    /// Returns the items on the way to a key as far as they exist, each with the length of its key.
    fn descend(&self, key: &str) -> Vec<(usize, &Item)> {
        let (mut items, mut item, mut start) = (Vec::new(), self.document.as_item(), 0);
        for end in key.match_indices(['.', '[']).map(|(end, _)| end).chain([key.len()]) {
            let name = &key[start..end];
            let index = name.strip_suffix(']').and_then(|index| index.parse::<usize>().ok());
            let Some(next) = index.map_or_else(|| item.get(name), |index| item.get(index)) else {
                break;
            };
            items.push((end, next));
            (item, start) = (next, end + 1);
        }
        items
    }

    fn reject_unknown(&self, key: &str, item: &Item) {
        for (name, inner) in item.as_table_like().into_iter().flat_map(|table| table.iter()) {
            let key = if key.is_empty() { name.to_owned() } else { format!("{key}.{name}") };
            if self.known.borrow().contains(&key) && !name.contains(['.', '[']) {
                self.reject_unknown(&key, inner);
            } else {
                self.problem(&key, "is unknown here; see docs/reference/network-file.md");
            }
        }
        for (index, inner) in (0..).map_while(|index: usize| Some((index, item.get(index)?))) {
            let key = format!("{key}[{index}]");
            if self.known.borrow().contains(&key) {
                self.reject_unknown(&key, inner);
            }
        }
    }
}

/// Returns the length of a list, in either of TOML's notations.
fn length(item: &Item) -> Option<usize> {
    let tables = || item.as_array_of_tables().map(toml_edit::ArrayOfTables::len);
    item.as_array().map(toml_edit::Array::len).or_else(tables)
}
