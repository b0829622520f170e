//! A validator's signed receipt for a pending transaction. See `docs/spec/delay-proofs.md`.

use alloy_primitives::{Address, B256, U256};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use alloy_sol_types::SolStruct as _;
use serde::{Deserialize, Serialize};

use crate::{Canonical, Domain, Era, Height, Signature};

mod typed {
    alloy_sol_types::sol! {
        struct Acceptance {
            uint64 l2ChainId;
            uint32 era;
            uint64 height;
            uint64 timestampMs;
            bytes32 txHash;
            address sender;
            uint64 nonce;
            uint256 maxFeePerGas;
            uint256 maxCost;
        }
    }
}

/// A validator's statement that a transaction is in its mempool, and that the block after `height`
/// could include it.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable, Serialize, Deserialize,
)]
#[serde(rename_all = "camelCase")]
pub struct Acceptance {
    /// The validator's current era.
    pub era: Era,
    /// The height of the validator's latest certified block.
    pub height: Height,
    /// The validator's clock, in Unix milliseconds.
    pub timestamp_ms: u64,
    /// The hash of the transaction.
    pub tx_hash: B256,
    /// The sender of the transaction.
    pub sender: Address,
    /// The nonce of the transaction, which is the sender's next one.
    pub nonce: u64,
    /// The transaction's fee cap or gas price, in wei.
    pub max_fee_per_gas: U256,
    /// `gas limit * max_fee_per_gas + value`, in wei.
    pub max_cost: U256,
}

impl Acceptance {
    /// Returns the EIP-712 digest that the validator signs.
    #[must_use]
    pub fn digest(&self, domain: &Domain) -> B256 {
        let message = typed::Acceptance {
            l2ChainId: domain.l2_chain_id(),
            era: self.era.0,
            height: self.height.0,
            timestampMs: self.timestamp_ms,
            txHash: self.tx_hash,
            sender: self.sender,
            nonce: self.nonce,
            maxFeePerGas: self.max_fee_per_gas,
            maxCost: self.max_cost,
        };
        domain.digest(message.eip712_type_hash(), &message)
    }
}

/// An [`Acceptance`] with its signature. The JSON form is an entry of `ande_getAcceptances`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SignedAcceptance {
    /// The chain ID of the L2.
    pub l2_chain_id: u64,
    /// The signed statement.
    #[serde(flatten)]
    pub acceptance: Acceptance,
    /// The address of the validator key.
    pub signer: Address,
    /// The signature of the acceptance's digest.
    pub signature: Signature,
}

impl SignedAcceptance {
    /// Whether `signer` has signed this acceptance for the chain of `domain`.
    #[must_use]
    pub fn is_authentic(&self, domain: &Domain) -> bool {
        self.l2_chain_id == domain.l2_chain_id()
            && self.signature.recover(self.acceptance.digest(domain)) == Ok(self.signer)
    }
}

impl Canonical for SignedAcceptance {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = 512;
}
