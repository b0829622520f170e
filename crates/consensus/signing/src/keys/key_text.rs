//! Recognizes the form of a key in a text.

use zeroize::Zeroizing;

/// Whether a text looks like a keystore rather than a bare key.
#[must_use]
pub fn is_keystore(text: &str) -> bool {
    text.trim_start().starts_with('{')
}

pub(crate) fn hex_key(text: &str) -> Option<Zeroizing<[u8; 32]>> {
    let mut bytes = Zeroizing::new([0u8; 32]);
    hex::decode_to_slice(digits(text), bytes.as_mut_slice()).ok()?;
    Some(bytes)
}

/// Extracts the hexadecimal digits of a key that was pasted with a `0x` prefix, with quotes, or as
/// a `NAME=value` line.
pub(crate) fn digits(text: &str) -> &str {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let value = match text.trim().split_once('=') {
        Some((name, value)) if name.trim_end().chars().all(is_name) => value,
        _ => text,
    };
    let value = value.trim().trim_matches(['"', '\'']);
    value.strip_prefix("0x").or_else(|| value.strip_prefix("0X")).unwrap_or(value)
}
