//! A signed rollup transaction, given by its hash or its bytes.

use alloy::{
    consensus::{Transaction as _, TxEnvelope, transaction::SignerRecoverable as _},
    eips::Decodable2718 as _,
    primitives::{Address, B256, Bytes, U256, keccak256},
};
use ande_primitives::Acceptance;
use eyre::{Result, ensure, eyre};

/// A transaction's hash or its signed bytes.
#[derive(Clone, Debug)]
pub enum Named {
    /// The hash of a transaction that a node has.
    Hash(B256),
    /// The EIP-2718 encoding.
    Raw(Bytes),
}

impl std::str::FromStr for Named {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let bytes: Bytes = text.parse().map_err(|error| format!("not hex: {error}"))?;
        Ok(B256::try_from(&*bytes.0).map_or(Self::Raw(bytes), Self::Hash))
    }
}

/// A decoded transaction with its sender.
#[derive(Debug)]
pub struct Signed {
    /// The EIP-2718 encoding.
    pub raw: Bytes,
    /// The transaction hash.
    pub hash: B256,
    /// The account that signed.
    pub sender: Address,
    decoded: TxEnvelope,
}

impl Signed {
    /// # Errors
    /// The bytes are not a signed transaction for the chain `l2_chain_id`.
    pub fn decode(raw: Bytes, l2_chain_id: u64) -> Result<Self> {
        let malformed =
            || eyre!("the transaction is neither a 32-byte hash nor a signed transaction");
        let decoded = TxEnvelope::decode_2718_exact(&raw).map_err(|_| malformed())?;
        let sender = decoded.recover_signer().map_err(|_| malformed())?;
        if let Some(signed_for) = decoded.chain_id() {
            ensure!(
                signed_for == l2_chain_id,
                "the transaction is signed for chain {signed_for}; sign it for chain {l2_chain_id}"
            );
        }
        Ok(Self { hash: keccak256(&raw), raw, sender, decoded })
    }

    /// Whether an acceptance describes this transaction correctly. A single wrong one would
    /// invalidate a proof.
    pub fn matches(&self, acceptance: &Acceptance) -> bool {
        let max_fee_per_gas = U256::from(self.decoded.max_fee_per_gas());
        let max_fee = max_fee_per_gas * U256::from(self.decoded.gas_limit());
        *acceptance
            == Acceptance {
                tx_hash: self.hash,
                sender: self.sender,
                nonce: self.decoded.nonce(),
                max_fee_per_gas,
                max_cost: max_fee.saturating_add(self.decoded.value()),
                ..*acceptance
            }
    }
}
