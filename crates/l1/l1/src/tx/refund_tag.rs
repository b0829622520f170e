//! The tag with which a separate posting key passes its refunds to its validator (rule F15).
//!
//! The tag is the validator's signer address after the encoded call, which the contracts ignore. It
//! needs no signature of the validator, because a sender can only give away its own refund.

use alloy::primitives::{Address, Bytes};

const SELECTOR_BYTES: usize = 4;
const WORD_BYTES: usize = 32;

/// The tag of this node's transactions. It is empty if the validator key sends them.
#[derive(Clone, Copy, Debug)]
pub struct RefundTag(Option<Address>);

impl RefundTag {
    /// Returns the tag for the transactions that `sender` sends for `validator`.
    #[must_use]
    pub fn new(validator: Address, sender: Address) -> Self {
        Self((validator != sender).then_some(validator))
    }

    /// Returns an encoded call with the tag.
    #[must_use]
    pub fn append_to(self, call: &[u8]) -> Bytes {
        call.iter().chain(self.0.iter().flatten()).copied().collect()
    }
}

/// Splits a transaction's input into the call and the address in its tag. An encoded call is a
/// selector and whole words, so the length tells whether there is a tag.
#[must_use]
pub fn split_refund_tag(input: &[u8]) -> (&[u8], Option<Address>) {
    match input.split_last_chunk() {
        Some((call, tag)) if call.len() % WORD_BYTES == SELECTOR_BYTES => {
            (call, Some(Address::new(*tag)))
        }
        _ => (input, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_separate_posting_key_tags_its_calls() {
        let (validator, poster) = (Address::repeat_byte(1), Address::repeat_byte(2));
        for call in [&[7; 4][..], &[7; 36], &[7; 68]] {
            assert_eq!(RefundTag::new(validator, validator).append_to(call), *call);
            assert_eq!(split_refund_tag(call), (call, None));
            let tagged = RefundTag::new(validator, poster).append_to(call);
            assert_eq!(split_refund_tag(&tagged), (call, Some(validator)));
        }
    }
}
