//! The transactions of a block.

use std::{
    fmt,
    ops::Deref,
    sync::{Arc, OnceLock},
};

use alloy_primitives::{B256, Bytes, keccak256};
use alloy_rlp::{BufMut, Encodable};
use alloy_trie::root::ordered_trie_root_encoded;

/// Signed transactions in EIP-2718 form, in the order of their block.
///
/// Every step from the proposal to the commit needs the hashes and the root. Clones share the bytes
/// and what was computed of them, so a node computes both once for a block.
#[derive(Clone, Default)]
pub struct Transactions(Arc<Shared>);

#[derive(Default)]
struct Shared {
    raws: Vec<Bytes>,
    hashes: OnceLock<Vec<B256>>,
    root: OnceLock<B256>,
}

impl Transactions {
    /// Transactions that this process has hashed before, each with its hash.
    #[must_use]
    pub fn with_hashes(hashed: impl Iterator<Item = (Bytes, B256)>) -> Self {
        let (raws, hashes): (Vec<_>, Vec<_>) = hashed.unzip();
        debug_assert!(raws.iter().map(keccak256).eq(hashes.iter().copied()));
        Self(Arc::new(Shared { raws, hashes: hashes.into(), root: OnceLock::new() }))
    }

    /// Returns the transaction hashes, in order.
    #[must_use]
    pub fn hashes(&self) -> &[B256] {
        self.0.hashes.get_or_init(|| self.iter().map(keccak256).collect())
    }

    /// Root of the ordered transaction trie, as in an Ethereum header.
    #[must_use]
    pub fn root(&self) -> B256 {
        *self.0.root.get_or_init(|| ordered_trie_root_encoded(&self.0.raws))
    }
}

impl Deref for Transactions {
    type Target = [Bytes];

    fn deref(&self) -> &Self::Target {
        &self.0.raws
    }
}

impl From<Vec<Bytes>> for Transactions {
    fn from(raws: Vec<Bytes>) -> Self {
        Self(Arc::new(Shared { raws, ..Shared::default() }))
    }
}

impl FromIterator<Bytes> for Transactions {
    fn from_iter<I: IntoIterator<Item = Bytes>>(raws: I) -> Self {
        raws.into_iter().collect::<Vec<_>>().into()
    }
}

impl<'a> IntoIterator for &'a Transactions {
    type Item = &'a Bytes;
    type IntoIter = std::slice::Iter<'a, Bytes>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl PartialEq for Transactions {
    fn eq(&self, other: &Self) -> bool {
        *self == other.0.raws
    }
}

impl Eq for Transactions {}

impl<T: AsRef<[Bytes]> + ?Sized> PartialEq<T> for Transactions {
    fn eq(&self, other: &T) -> bool {
        // A clone is known without comparing its bytes.
        std::ptr::eq(self.0.raws.as_slice(), other.as_ref()) || **self == *other.as_ref()
    }
}

impl fmt::Debug for Transactions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.raws.fmt(f)
    }
}

impl Encodable for Transactions {
    fn encode(&self, out: &mut dyn BufMut) {
        self.0.raws.encode(out);
    }

    fn length(&self) -> usize {
        self.0.raws.length()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_and_root_are_those_of_the_bytes_and_shared_by_clones() {
        let raws = vec![Bytes::from_static(&[1, 2]), Bytes::from_static(&[3])];
        let transactions = Transactions::from(raws.clone());
        let clone = transactions.clone();
        assert_eq!(transactions.hashes(), [keccak256([1, 2]), keccak256([3])]);
        assert!(std::ptr::eq(transactions.hashes(), clone.hashes()));
        assert_eq!(clone.root(), ordered_trie_root_encoded(&raws));
        assert_eq!(alloy_rlp::encode(&clone), alloy_rlp::encode(&raws));
        assert_eq!(Transactions::default().root(), alloy_trie::EMPTY_ROOT_HASH);
    }
}
