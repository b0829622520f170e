//! Ids that the library of JSON-RPC cannot carry.
//!
//! It reads a call with the id -1, 0.5, 2^64 or `true` as one without an id, and answers nothing.
//! Such an id is replaced by a text before the library sees the call, and put back into the answer.

use axum::body::Bytes;
use memchr::memmem;
use serde::Deserialize;
use serde_json::value::RawValue;

/// A call that cannot have an answer with its id: the library refuses it.
const NO_CALL: &str = r#"{"id":null}"#;

/// How the text begins that stands for an id; its number follows.
const PLACEHOLDER: &str = "\"ande:id:";

/// What took the place of the ids, in the order of the calls.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ReplacedIds(Vec<String>);

#[derive(Deserialize)]
struct Call<'a> {
    #[serde(borrow)]
    id: Option<&'a RawValue>,
}

/// Replaces the ids of a request, a single call or a batch, that the library cannot carry.
pub(super) fn replace(body: Bytes) -> (Bytes, ReplacedIds) {
    let mut replaced = ReplacedIds::default();
    if memmem::find_iter(&body, b"\"id\"").all(|at| is_carried(&body[at + 4..])) {
        return (body, replaced);
    }
    let Ok(text) = std::str::from_utf8(&body) else { return (body, replaced) };
    let calls: Vec<&RawValue> = if text.trim_start().starts_with('[') {
        serde_json::from_str(text).unwrap_or_default()
    } else {
        serde_json::from_str(text).map(|call| vec![call]).unwrap_or_default()
    };
    let mut out = String::with_capacity(text.len() + 32);
    let mut copied = 0;
    for call in calls {
        let Ok(Call { id: Some(id) }) = serde_json::from_str(call.get()) else { continue };
        let (old, new) = match id.get().as_bytes() {
            [b'"', ..] => continue,
            [b'{' | b'[', ..] => (call.get(), NO_CALL.to_owned()),
            _ if id.get().parse::<u64>().is_ok() => continue,
            _ => {
                replaced.0.push(id.get().to_owned());
                (id.get(), format!("{PLACEHOLDER}{}\"", replaced.0.len() - 1))
            }
        };
        // Both are parts of `text`.
        let start = old.as_ptr().addr() - text.as_ptr().addr();
        out.push_str(&text[copied..start]);
        out.push_str(&new);
        copied = start + old.len();
    }
    out.push_str(&text[copied..]);
    (out.into(), replaced)
}

impl ReplacedIds {
    /// Whether the answer is right as it is.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Puts the ids back into the answer, in one pass: it may be large, and they many.
    pub(super) fn restore(&self, answer: &str) -> String {
        let member = format!("\"id\":{PLACEHOLDER}");
        let mut parts = answer.split(&member);
        let mut out = String::with_capacity(answer.len());
        out.extend(parts.next());
        for part in parts {
            let replaced = part
                .split_once('"')
                .and_then(|(index, rest)| Some((self.0.get(index.parse::<usize>().ok()?)?, rest)));
            match replaced {
                Some((id, rest)) => out.extend(["\"id\":", id, rest]),
                None => out.extend([member.as_str(), part]),
            }
        }
        out
    }
}

/// Whether what follows `"id"` is a text, null or a whole number of 64 bits, or no value at all.
fn is_carried(rest: &[u8]) -> bool {
    let Some(value) = rest.trim_ascii_start().strip_prefix(b":") else { return true };
    let value = value.trim_ascii_start();
    match value.first() {
        Some(b'"' | b'n') | None => true,
        Some(b'0'..=b'9') => {
            let digits = value.iter().take_while(|byte| byte.is_ascii_digit()).count();
            digits < 20 && !matches!(value.get(digits), Some(b'.' | b'e' | b'E'))
        }
        Some(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(request: &str) -> (String, ReplacedIds) {
        let (body, ids) = replace(Bytes::copy_from_slice(request.as_bytes()));
        (String::from_utf8(body.to_vec()).unwrap(), ids)
    }

    #[test]
    fn usual_requests_stay_as_they_are() {
        for request in [
            r#"{"jsonrpc":"2.0","id":1,"method":"m"}"#,
            r#"{"id": "a", "method":"m"}"#,
            r#"{"id":null}"#,
            r#"{"id":18446744073709551615}"#,
            r#"{"method":"m","params":["id"]}"#,
            r#"{"id":1,"params":[{"id":-1}]}"#,
            "no JSON \"id\":-1",
            "",
        ] {
            assert_eq!(round(request), (request.to_owned(), ReplacedIds::default()));
        }
    }

    #[test]
    fn other_ids_are_put_back() {
        for id in ["-1", "0.5", "18446744073709551616", "true", "1e3"] {
            let (request, ids) = round(&format!(r#"{{"id" : {id}, "method":"m"}}"#));
            assert_eq!(request, r#"{"id" : "ande:id:0", "method":"m"}"#);
            let answer = r#"{"jsonrpc":"2.0","id":"ande:id:0","result":"ande:id:0"}"#;
            let wanted = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":"ande:id:0"}}"#);
            assert_eq!(ids.restore(answer), wanted);
        }
        let (request, ids) = round(r#" [{"id":-1},{"id":2},{"id":{}},{"id":[1]},{"id":false}]"#);
        let wanted = r#" [{"id":"ande:id:0"},{"id":2},{"id":null},{"id":null},{"id":"ande:id:1"}]"#;
        assert_eq!(request, wanted);
        assert_eq!(ids, ReplacedIds(vec!["-1".into(), "false".into()]));
        let answer = r#"[{"id":"ande:id:1"},{"id":"ande:id:2"},{"id":"ande:id:0"}]"#;
        assert_eq!(ids.restore(answer), r#"[{"id":false},{"id":"ande:id:2"},{"id":-1}]"#);
    }
}
