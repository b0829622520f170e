//! Redacts keys and passwords from messages, which end up in logs and bug reports.

use std::path::Path;

use alloy_primitives::B256;

/// A URL path segment of at least this length is treated as a provider's API key.
const KEY_LENGTH: usize = 20;
/// The base64 prefix of every JSON Web Token.
const TOKEN_START: &str = "eyJ";

/// Returns `text` with passwords and API keys redacted from every URL in it.
#[must_use]
pub fn without_secrets(text: &str) -> String {
    let shown = |word: &str| {
        let address = word.trim_end_matches(|c| ends_word(c) || "):;]',".contains(c));
        let rest = &word[address.len()..];
        if address.contains("://") { address_shown(address) + rest } else { word.to_owned() }
    };
    text.split_inclusive(ends_word).map(shown).collect()
}

fn ends_word(c: char) -> bool {
    c.is_whitespace() || "(\"`".contains(c)
}

/// Returns an endpoint address with its password and API key redacted. The address need not be a
/// valid URL, because errors quote mistyped addresses.
#[must_use]
pub fn address_shown(address: &str) -> String {
    let (scheme, rest) = address.split_at(address.find("://").map_or(0, |at| at + 3));
    let place = rest.split('?').next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    let (host, path) = place.split_once('/').unwrap_or((place, ""));
    let has_key = path.split('/').any(|part| part.len() >= KEY_LENGTH);
    if has_key || place != rest { format!("{scheme}{host}/(hidden)") } else { address.to_owned() }
}

/// Returns whether a path is really a private key or token that was written in place of a file
/// name.
#[must_use]
pub fn is_secret(file: &Path) -> bool {
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    (name.parse::<B256>().is_ok() || name.starts_with(TOKEN_START)) && !file.exists()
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
    }
}
