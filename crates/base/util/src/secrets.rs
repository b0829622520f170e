//! Redacts keys and passwords from messages, which end up in logs and bug reports.

use std::{fmt::Display, path::Path};

use alloy_primitives::{Address, B128, B256};

/// A URL path segment or a word of at least this length is treated as a key.
const KEY_LENGTH: usize = 20;
/// The base64 prefix of every JSON Web Token.
const TOKEN_START: &str = "eyJ";
/// The text that replaces a secret in a message.
const HIDDEN: &str = "(hidden)";
/// The beginnings of serde's and figment's messages that quote a rejected value.
const QUOTING: [&str; 3] = ["invalid type", "invalid value", "unknown variant"];

/// Returns `text` with passwords and API keys redacted from every URL in it, also from a URL that
/// lacks its scheme.
#[must_use]
pub fn without_secrets(text: &str) -> String {
    let shown = |word: &str| {
        let (opening, word) = word.split_at(word.len() - word.trim_start_matches('\'').len());
        let address = word.trim_end_matches(|c| ends_word(c) || "):;]',?".contains(c));
        let closing = &word[address.len()..];
        let address = if is_url(address) { address_shown(address) } else { address.to_owned() };
        [opening, &address, closing].concat()
    };
    text.split_inclusive(ends_word).map(shown).collect()
}

fn ends_word(c: char) -> bool {
    c.is_whitespace() || "(\"`".contains(c)
}

/// Tells a URL from a file path. Without a scheme, a URL starts with a host name, or with a user
/// name and a password.
fn is_url(word: &str) -> bool {
    let start = word.split(['/', '?']).next().unwrap_or_default();
    let is_host = start == "localhost" || (start.contains('.') && !start.starts_with('.'));
    is_host || start.contains(':')
}

/// Returns an endpoint address with its password and API key redacted. The address need not be a
/// valid URL, because errors quote mistyped addresses.
#[must_use]
pub fn address_shown(address: &str) -> String {
    let scheme_end = address.find("://").filter(|at| !address[..*at].contains(['/', '?', '@']));
    let (scheme, rest) = address.split_at(scheme_end.map_or(0, |at| at + 3));
    let place = rest.split('?').next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    let (host, path) = place.split_once('/').unwrap_or((place, ""));
    let has_key = path.split('/').any(|part| part.len() >= KEY_LENGTH);
    if has_key || place != rest { format!("{scheme}{host}/{HIDDEN}") } else { address.to_owned() }
}

/// Like [`without_secrets`], and also redacts every word that could be a key or a token. This is for
/// messages that quote rejected input, where a user may have pasted a secret in the wrong place.
/// Other messages must keep such words, because hashes look the same.
#[must_use]
pub fn without_keys(text: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric();
    let shown = |part: &str| {
        let word = part.trim_end_matches(is_separator);
        let is_key = word.len() >= KEY_LENGTH && word.parse::<Address>().is_err();
        if is_key { [HIDDEN, &part[word.len()..]].concat() } else { part.to_owned() }
    };
    without_secrets(text).split_inclusive(is_separator).map(shown).collect()
}

/// Describes an error of `toml`, `toml_edit` or `figment` by position and cause. Omits the source
/// line and the rejected value, which these libraries quote, and which may be a PIN or a key.
///
/// Report the result in place of the error, and do not keep the error as a source.
#[must_use]
pub fn toml_error(error: &impl Display) -> String {
    let text = error.to_string();
    let is_excerpt = |line: &str| {
        line.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ').starts_with('|')
    };
    let lines: Vec<&str> = text.lines().filter(|it| !it.is_empty() && !is_excerpt(it)).collect();
    let mut text = lines.join(": ").replace(":  in ", " in ");
    if let Some(start) = QUOTING.iter().filter_map(|words| text.find(words)).min()
        && let Some(end) = text.rfind(", expected ")
        && let Some(quote) = text.get(start..end).and_then(|part| part.find(['"', '`', '\'']))
    {
        text.replace_range(start + quote..end, HIDDEN);
    }
    without_keys(&text)
}

/// Returns whether a path is really a private key or token that was written in place of a file
/// name.
#[must_use]
pub fn is_secret(file: &Path) -> bool {
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let is_hex = name.parse::<B256>().is_ok() || name.parse::<B128>().is_ok();
    (is_hex || name.starts_with(TOKEN_START)) && !file.exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    const WITH_KEYS: [&str; 5] = [
        "a.example/v2/0123456789abcdef0123",
        "a.example/?key=1",
        "me:word@a.example",
        "me:wo/rd@a.example",
        "me:w,o'rd@a.example",
    ];

    #[test]
    fn errors_show_no_keys_of_endpoints() {
        let hidden = "https://a.example/(hidden)";
        for form in ["at _ no: for url (_): x", "\"_\" is not", "urls = ['_', '_']", "urls = [_]\n"]
        {
            for url in WITH_KEYS {
                let text = without_secrets(&form.replace('_', &format!("https://{url}")));
                assert_eq!(text, form.replace('_', hidden));
            }
        }
        let plain = "config: http://127.0.0.1:9000/status and http://[::1] do not answer me@home";
        assert_eq!(without_secrets(plain), plain);
    }

    #[test]
    fn nor_of_those_that_lack_a_scheme() {
        assert_eq!(WITH_KEYS.map(address_shown), ["a.example/(hidden)"; 5]);
        assert_eq!(address_shown("a.example:8545/rpc"), "a.example:8545/rpc");
        for form in ["at _ no: for url (_): x", "invalid value '_' for"] {
            for url in WITH_KEYS {
                let text = without_secrets(&form.replace('_', url));
                assert_eq!(text, form.replace('_', "a.example/(hidden)"));
            }
        }
        let key = "0123456789abcdef0123";
        for host in ["localhost", "localhost:8545", "127.0.0.1:8545", "[::1]:8545"] {
            assert_eq!(without_secrets(&format!("{host}/v3/{key}")), format!("{host}/(hidden)"));
        }
        let list = format!("a.example/{key},https://b.example");
        assert_eq!(without_secrets(&list), "a.example/(hidden)");
        let paths = format!("is it node.toml? See /var/{key}, ./{key}, ../{key} and data/{key}");
        assert_eq!(without_secrets(&paths), paths);
    }

    #[test]
    fn an_admin_token_is_not_taken_for_a_file() {
        assert!(is_secret(Path::new("/etc/ande/0123456789abcdef0123456789abcdef")));
        assert!(!is_secret(Path::new("/etc/ande/admin.token")));
    }

    #[test]
    fn rejected_input_shows_addresses_but_no_keys() {
        let (key, address) = (B256::repeat_byte(0xab), Address::repeat_byte(0xcd));
        let text = without_keys(&format!("'{key}' is not {address}: é"));
        assert_eq!(text, format!("'(hidden)' is not {address}: é"));
    }

    #[test]
    fn toml_errors_keep_position_and_cause() {
        let excerpt =
            "TOML parse error at line 12, column 1\n   |\n12 | pin = \"8392\"\n   | ^^^\n";
        for (cause, expected) in [
            ("unknown field `pin`, expected `key`", "unknown field `pin`, expected `key`"),
            (
                "invalid type: integer `8392`, expected a string",
                "invalid type: integer (hidden), expected a string",
            ),
            (
                "invalid type: string \"83, expected 92\", expected u64",
                "invalid type: string (hidden), expected u64",
            ),
            ("unknown variant `83\n92`, expected `a`", "unknown variant (hidden), expected `a`"),
            ("invalid type: map, expected `a`", "invalid type: map, expected `a`"),
        ] {
            let shown = toml_error(&format!("{excerpt}{cause}\n"));
            assert_eq!(shown, format!("TOML parse error at line 12, column 1: {expected}"));
        }
    }
}
