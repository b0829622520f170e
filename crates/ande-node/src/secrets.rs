//! Keeps the keys of providers out of messages, which end in journals and bug reports.

use url::Url;

/// A part of a path that is so long may be the key of a provider.
const KEY_LENGTH: usize = 20;

/// A text whose URLs show no passwords and keys.
#[must_use]
pub fn without_secrets(text: &str) -> String {
    let shown = |word: &str| {
        let address = word.trim_end_matches([' ', '\n', '(', ')', ':', ';', ',', '"']);
        let url = Url::parse(address).ok().filter(Url::has_host)?;
        let has_key = url.path().split('/').any(|part| part.len() >= KEY_LENGTH);
        (has_key || url.query().is_some() || url.authority().contains('@')).then(|| {
            let host = url.authority().rsplit('@').next().unwrap_or_default();
            format!("{}://{host}/(hidden){}", url.scheme(), &word[address.len()..])
        })
    };
    let words = text.split_inclusive([' ', '\n', '(', '"']);
    words.map(|word| shown(word).unwrap_or_else(|| word.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_show_no_keys_of_endpoints() {
        for url in ["a.example/v2/0123456789abcdef0123", "a.example/?key=1", "me:word@a.example"] {
            let text = without_secrets(&format!("at https://{url} no: for url (https://{url}): x"));
            let hidden = "https://a.example/(hidden)";
            assert_eq!(text, format!("at {hidden} no: for url ({hidden}): x"));
        }
        let quoted = "l1.rpc_urls: \"wss://a.example/v2/0123456789abcdef0123\" is not";
        assert_eq!(without_secrets(quoted), "l1.rpc_urls: \"wss://a.example/(hidden)\" is not");
        let plain = "config: http://127.0.0.1:9000/status does not answer";
        assert_eq!(without_secrets(plain), plain);
    }
}
