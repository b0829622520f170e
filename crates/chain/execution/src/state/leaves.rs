//! The values in the leaves of the account trie and of storage tries.

use alloy_primitives::U256;
use alloy_rlp::Encodable as _;
use alloy_trie::TrieAccount;

use super::{Account, node::Leaf, trie::Trie};

/// The value of a storage slot. Never zero: a zero slot is absent from the trie.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot(pub(super) U256);

impl Leaf for Slot {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

/// An account with its storage.
#[derive(Clone, Debug)]
pub(super) struct AccountLeaf {
    pub(super) account: Account,
    pub(super) storage: Trie<Slot>,
}

impl Leaf for AccountLeaf {
    fn encode(&self, out: &mut Vec<u8>) {
        let Account { nonce, balance, code_hash } = self.account;
        TrieAccount::new(nonce, balance, self.storage.root(), code_hash).encode(out);
    }

    fn nodes(&self) -> usize {
        self.storage.nodes()
    }

    fn evict(&mut self, durable: &Self) {
        self.storage.evict(&durable.storage);
    }
}
