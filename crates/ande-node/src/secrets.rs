//! Keeps keys and passwords out of messages, which end in journals and bug reports.

use std::path::Path;

use alloy_primitives::B256;

/// A part of a path that is so long may be the key of a provider.
const KEY_LENGTH: usize = 20;
/// How the JSON of every web token begins, in base64.
const TOKEN_START: &str = "eyJ";

/// A text whose URLs show no passwords and keys.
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

/// An address without password and key. It need not be a URL: errors quote the mistyped ones.
pub(crate) fn address_shown(address: &str) -> String {
    let (scheme, rest) = address.split_at(address.find("://").map_or(0, |at| at + 3));
    let place = rest.split('?').next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    let (host, path) = place.split_once('/').unwrap_or((place, ""));
    let has_key = path.split('/').any(|part| part.len() >= KEY_LENGTH);
    if has_key || place != rest { format!("{scheme}{host}/(hidden)") } else { address.to_owned() }
}

/// Whether this is a key or a token, written where the name of its file belongs.
pub(crate) fn is_secret(file: &Path) -> bool {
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
