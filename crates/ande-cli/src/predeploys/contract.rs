//! One pinned contract, and its genesis account.

use alloy::primitives::{Address, B256, Bytes, keccak256};
use alloy_genesis::GenesisAccount;
use eyre::{Result, ensure};

/// A contract with a well-known address.
pub(super) struct Contract {
    pub(super) name: &'static str,
    pub(super) address: Address,
    pub(super) code_hash: B256,
}

impl Contract {
    /// Returns the genesis account with this code.
    pub(super) fn account(&self, code: &Bytes, _l2_chain_id: u64) -> Result<GenesisAccount> {
        ensure!(
            keccak256(code) == self.code_hash,
            "the code at {} is not {}",
            self.address,
            self.name
        );
        Ok(GenesisAccount::default().with_nonce(Some(1)).with_code(Some(code.clone())))
    }
}
