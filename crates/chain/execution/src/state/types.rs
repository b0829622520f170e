//! Accounts, block metadata and the changes that a block makes.

use std::collections::BTreeMap;

use alloy_consensus::Header;
use alloy_primitives::{B256, Bytes, KECCAK256_EMPTY, U256, map::AddressIndexMap};

/// Number of earlier blocks whose hashes the `BLOCKHASH` opcode can read.
pub const BLOCK_HASHES: u64 = revm::primitives::BLOCK_HASH_HISTORY;

/// An account without its storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Account {
    /// Transactions sent, or contracts created by the contract.
    pub nonce: u64,
    /// Balance in wei.
    pub balance: U256,
    /// Hash of the code; the hash of nothing for an account without code.
    pub code_hash: B256,
}

impl Default for Account {
    fn default() -> Self {
        Self { nonce: 0, balance: U256::ZERO, code_hash: KECCAK256_EMPTY }
    }
}

impl Account {
    /// Whether the account has code.
    #[must_use]
    pub fn has_code(&self) -> bool {
        self.code_hash != KECCAK256_EMPTY
    }

    /// Whether the account counts as absent (EIP-161).
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The change that a block makes to one account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountChange {
    /// The account after the block; none: it is deleted, with its storage.
    pub account: Option<Account>,
    /// The storage is emptied before `slots` are written.
    pub wiped: bool,
    /// Slots after the block; zero removes.
    pub slots: BTreeMap<U256, U256>,
}

/// The changes that a block makes to the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockChanges {
    /// The changed accounts, in any order. Unchanged accounts may be listed too.
    pub accounts: AddressIndexMap<AccountChange>,
    /// New code by its hash.
    pub codes: BTreeMap<B256, Bytes>,
}

/// A block as the state knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockMeta {
    /// The block number.
    pub number: u64,
    /// The hash of the execution header.
    pub hash: B256,
    /// The state root after the block.
    pub state_root: B256,
    /// The Unix timestamp in seconds.
    pub timestamp: u64,
}

impl BlockMeta {
    /// The block with this header.
    pub(crate) fn from_header(header: &Header) -> Self {
        Self {
            number: header.number,
            hash: header.hash_slow(),
            state_root: header.state_root,
            timestamp: header.timestamp,
        }
    }
}
