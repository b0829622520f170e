//! The validation helpers that all sections share.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy_primitives::Address;
use ande_util::secrets::{address_shown, without_keys};
use url::Url;

/// All problems found in a configuration, one message each.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("configuration is not usable:\n  - {}", .0.join("\n  - "))]
pub struct ConfigProblems(pub Vec<String>);

/// Validates raw values. It records each problem and continues with a placeholder value, so that
/// one run reports all problems.
pub(crate) struct Checker {
    problems: Vec<String>,
    /// Warnings about values that are valid but probably mistakes.
    pub(super) remarks: Vec<String>,
    /// The directory against which relative paths are resolved.
    base: PathBuf,
    /// Bytes of memory that the process may use, where that is known.
    memory: Option<u64>,
}

/// Returns whether `text` has mixed case and fails the EIP-55 checksum of `address`.
#[must_use]
pub fn has_wrong_checksum(address: Address, text: &str) -> bool {
    let digits = text.trim_start_matches("0x").trim_start_matches("0X");
    let is_mixed = digits.contains(char::is_uppercase) && digits.contains(char::is_lowercase);
    is_mixed && !address.to_string().ends_with(digits)
}

impl Checker {
    pub(crate) fn new(base: &Path, memory: Option<u64>) -> Self {
        Self { problems: Vec::new(), remarks: Vec::new(), base: base.into(), memory }
    }

    /// Returns `checked`, or the recorded problems if there are any. Problems quote rejected values,
    /// so everything that could be a key is redacted.
    pub(crate) fn finish<T>(self, checked: T) -> Result<T, ConfigProblems> {
        let problems: Vec<_> = self.problems.iter().map(|text| without_keys(text)).collect();
        if problems.is_empty() { Ok(checked) } else { Err(ConfigProblems(problems)) }
    }

    pub(crate) fn problem(&mut self, text: String) {
        self.problems.push(text);
    }

    pub(super) fn within(&mut self, key: &str, value: u64, min: u64, max: u64) {
        if !(min..=max).contains(&value) {
            self.problem(format!("{key} = {value} is outside {min} to {max}"));
        }
    }

    pub(crate) fn millis(&mut self, key: &str, value: u64, min: u64, max: u64) -> Duration {
        self.within(key, value, min, max);
        Duration::from_millis(value)
    }

    pub(super) fn count(&mut self, key: &str, value: usize, min: usize, max: usize) -> usize {
        self.within(key, value as u64, min as u64, max as u64);
        value
    }

    /// Records a problem if `low` exceeds `high`. `why` states the consequence.
    pub(super) fn not_above(&mut self, low: (&str, u64), high: (&str, u64), why: &str) {
        if low.1 > high.1 {
            self.problem(format!(
                "{} = {} is above {} = {}: {why}; lower {} or raise {}",
                low.0, low.1, high.0, high.1, low.0, high.0
            ));
        }
    }

    /// Records a problem if `bytes` exceeds `1 / share` of the available memory.
    pub(super) fn memory(&mut self, key: &str, bytes: u64, share: u64) {
        let Some(memory) = self.memory.filter(|memory| bytes > memory / share) else { return };
        self.problem(format!(
            "{key} can use {bytes} bytes, more than 1/{share} of this machine's memory of {memory} \
             bytes: lower the limit"
        ));
    }

    pub(crate) fn required<T: Default>(&mut self, key: &str, value: Option<T>) -> T {
        value.unwrap_or_else(|| {
            self.problem(format!("{key} is required"));
            T::default()
        })
    }

    /// Resolves a path against the directory of the configuration file.
    pub(crate) fn path(&mut self, path: PathBuf) -> PathBuf {
        let whole = self.base.join(&path);
        // Do not quote a single word: it may be a password that was written in place of a path.
        if path.to_string_lossy().starts_with(['~', '$']) && path.components().count() > 1 {
            let (path, whole) = (path.display(), whole.display());
            self.remarks.push(format!(
                "\"{path}\" is not expanded as in a shell and resolves to {whole}; write the full \
                 path"
            ));
        }
        whole
    }

    /// Parses a non-zero address, and warns about a wrong checksum.
    pub(super) fn address(&mut self, key: &str, text: &str) -> Option<Address> {
        let address = text.parse::<Address>().ok().filter(|address| !address.is_zero())?;
        if has_wrong_checksum(address, text) {
            self.remarks
                .push(format!("{key} = \"{text}\" has a wrong checksum; is a digit mistyped?"));
        }
        Some(address)
    }

    pub(super) fn required_path(&mut self, key: &str, path: Option<PathBuf>) -> PathBuf {
        let path = self.required(key, path);
        self.path(path)
    }

    pub(super) fn listen(&mut self, key: &str, value: &str) -> SocketAddr {
        value.parse().unwrap_or_else(|_| {
            self.problem(format!("{key} = \"{value}\" is not an address such as 127.0.0.1:8545"));
            SocketAddr::from(([127, 0, 0, 1], 0))
        })
    }

    pub(super) fn contract(&mut self, key: &str, value: Option<String>) -> Address {
        let value = self.required(key, value);
        let address = self.address(key, &value);
        if address.is_none() && !value.is_empty() {
            self.problem(format!("{key} = \"{value}\" is not a contract address"));
        }
        address.unwrap_or_default()
    }

    pub(crate) fn url(&mut self, key: &str, text: &str, example: &str) -> Option<Url> {
        let url = http_url(text);
        if url.is_none() {
            let text = address_shown(text);
            self.problem(format!("{key} = \"{text}\" is not an http(s) URL such as {example}"));
        }
        url
    }

    pub(super) fn urls(&mut self, key: &str, urls: &[String]) -> Vec<Url> {
        let mut parsed = Vec::with_capacity(urls.len());
        for text in urls {
            match http_url(text) {
                Some(url) => parsed.push(url),
                None => self
                    .problem(format!("{key}: \"{}\" is not an http(s) URL", address_shown(text))),
            }
        }
        parsed
    }
}

/// Parses an HTTP or HTTPS URL. Such a URL always has a host.
pub(super) fn http_url(text: &str) -> Option<Url> {
    Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
}

/// Converts a duration to milliseconds, saturating at `u64::MAX`.
pub(super) fn whole_millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Runs a validation as if the configuration file were in `/etc/ande`.
#[cfg(test)]
pub(crate) fn checked<T>(
    memory: Option<u64>,
    check: impl FnOnce(&mut Checker) -> T,
) -> Result<T, ConfigProblems> {
    let mut checker = Checker::new(Path::new("/etc/ande"), memory);
    let value = check(&mut checker);
    checker.finish(value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::RawLog;

    fn remarks<T>(check: impl FnOnce(&mut Checker) -> T) -> String {
        let all = checked(None, |checker| {
            check(checker);
            checker.remarks.join("\n")
        });
        all.unwrap()
    }

    #[test]
    fn likely_mistakes_are_remarked_on_and_taken() {
        let path = |text: &str| remarks(|it| it.path(text.into()));
        assert!(
            path("~/data").contains("/etc/ande/~/data") && path("$HOME/x").contains("full path")
        );
        assert_eq!(path("data~"), "");

        let right = "0x5FbDB2315678afecb367f032d93F642f64180aa3";
        let address = |text: &str| remarks(|it| it.address("key", text).unwrap());
        assert!(address(&right.replace("678", "679")).contains("checksum"));
        assert_eq!([right, &right[2..], &right.to_lowercase()].map(address), ["", "", ""]);

        let log = |filter: &str| {
            remarks(|it| it.log(RawLog { filter: filter.into(), ..RawLog::default() }))
        };
        assert!(
            log("warning").contains("not a log level") && log("inof,hyper=warn").contains("inof")
        );
        assert_eq!(["WARN", "info,sqlx", "ande", "ande=info,sqlx"].map(log), ["", "", "", ""]);
    }
}
