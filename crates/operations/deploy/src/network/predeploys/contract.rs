//! One pinned contract, and how its code on L1 becomes its genesis account.

use alloy::{
    primitives::{Address, B256, U256, keccak256},
    sol_types::Eip712Domain,
};
use alloy_genesis::GenesisAccount;

/// The chain whose code the pins are hashes of, so that `cast codehash` confirms each pin.
const MAINNET: u64 = 1;

/// A contract with a well-known address.
pub(super) struct Contract {
    pub(super) name: &'static str,
    pub(super) address: Address,
    /// The L1 addresses that may hold the code. If empty, the code is at `address` on L1 too.
    pub(super) l1_addresses: &'static [Address],
    /// Hash of the code on Ethereum mainnet.
    pub(super) code_hash: B256,
    pub(super) variation: Variation,
    /// The slots that the constructor sets. L1's storage is never copied: it holds users' funds.
    pub(super) storage: &'static [(u8, B256)],
    /// 1, plus the number of contracts that the constructor creates (EIP-161).
    pub(super) nonce: u64,
}

/// The words of the code that differ between chains. Positions are byte offsets.
pub(super) enum Variation {
    None,
    /// The constructor caches the chain ID and the EIP-712 domain separator in immutables.
    Domain {
        name: &'static str,
        version: Option<&'static str>,
        chain_id_at: usize,
        separator_at: usize,
    },
    /// Each deployment has its own hash of the compiler's metadata, which is never executed.
    Metadata {
        at: usize,
        mainnet: B256,
    },
}

impl Contract {
    /// Describes a contract that has no storage, and the same code and address on every chain.
    pub(super) const fn new(name: &'static str, address: Address, code_hash: B256) -> Self {
        let variation = Variation::None;
        Self { name, address, l1_addresses: &[], code_hash, variation, storage: &[], nonce: 1 }
    }

    /// Returns the account that a deployment on the chain `chain_id` would leave, given the
    /// contract's code on any chain. Returns `None` for the code of another contract.
    pub(super) fn account(&self, code: &[u8], chain_id: u64) -> Option<GenesisAccount> {
        if keccak256(self.code_on(code, MAINNET)?) != self.code_hash {
            return None;
        }
        let slots = self.storage.iter().map(|&(slot, value)| (B256::with_last_byte(slot), value));
        Some(GenesisAccount {
            nonce: Some(self.nonce),
            code: Some(self.code_on(code, chain_id)?.into()),
            storage: (!self.storage.is_empty()).then(|| slots.collect()),
            ..GenesisAccount::default()
        })
    }

    /// Overwrites the words that vary, so no byte of the result escapes the comparison with the pin.
    fn code_on(&self, code: &[u8], chain_id: u64) -> Option<Vec<u8>> {
        let words = match self.variation {
            Variation::None => Vec::new(),
            Variation::Domain { name, version, chain_id_at, separator_at } => {
                let chain_id = U256::from(chain_id);
                let (name, version) = (Some(name.into()), version.map(Into::into));
                let domain =
                    Eip712Domain::new(name, version, Some(chain_id), Some(self.address), None);
                vec![(chain_id_at, chain_id.into()), (separator_at, domain.separator())]
            }
            Variation::Metadata { at, mainnet } => vec![(at, mainnet)],
        };
        let mut code = code.to_vec();
        for (at, word) in words {
            code.get_mut(at..at + word.len())?.copy_from_slice(word.as_slice());
        }
        Some(code)
    }
}
