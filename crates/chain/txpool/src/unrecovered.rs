//! Decoding a transaction, and every check that comes before signature recovery.

use alloy_consensus::{
    EthereumTxEnvelope, Transaction as _, TxEip4844, transaction::SignerRecoverable as _,
};
use alloy_eips::eip2718::{Decodable2718 as _, Encodable2718 as _};
use alloy_primitives::{Address, B256, Bytes, U256};
use ande_primitives::MAX_TRANSACTION_BYTES;

use crate::{
    AdmissionPolicy, PoolError, PooledTransaction, SigningChain, TransactionSummary,
    delegation::authorities,
    intrinsic::{floor_gas, intrinsic_gas},
    transaction::TYPE_SET_CODE,
};

const TYPE_BLOB: u8 = 3;
/// First byte of an RLP list: a legacy transaction has no type byte.
const RLP_LIST: u8 = 0xc0;

/// A well-formed transaction whose sender and EIP-7702 authorities have not been recovered.
#[derive(Clone, Debug)]
pub struct UnrecoveredTransaction {
    envelope: EthereumTxEnvelope<TxEip4844>,
    /// Complete except for the sender and the authorities.
    transaction: PooledTransaction,
    chain: SigningChain,
}

impl UnrecoveredTransaction {
    /// Decodes and checks EIP-2718 bytes with this Keccak-256. Recovers no signature.
    ///
    /// # Errors
    /// The first rule that the transaction breaks.
    pub fn decode(
        raw: Bytes,
        hash: B256,
        chain: impl Into<SigningChain>,
    ) -> Result<Self, PoolError> {
        let (tx, chain) = (decode(&raw)?, chain.into());
        match tx.chain_id() {
            Some(have) if have != chain.id => {
                return Err(PoolError::ChainId { have, want: chain.id });
            }
            None if !chain.or_any => return Err(PoolError::Unprotected),
            _ => {}
        }
        let max_fee_per_gas = tx.max_fee_per_gas();
        let max_priority_fee_per_gas = tx.priority_fee_or_price();
        if max_priority_fee_per_gas > max_fee_per_gas {
            return Err(PoolError::TipAboveMaxFee {
                tip: max_priority_fee_per_gas,
                max_fee: max_fee_per_gas,
            });
        }
        if tx.nonce() == u64::MAX {
            return Err(PoolError::NonceMax);
        }
        let (gas, needed) = (tx.gas_limit(), intrinsic_gas(&tx)?);
        if gas < needed {
            return Err(PoolError::IntrinsicGas { gas, needed });
        }
        let authorizations = tx.authorization_list().map(<[_]>::len);
        if authorizations == Some(0) {
            return Err(PoolError::NoAuthorization);
        }
        let transaction = PooledTransaction {
            hash,
            raw,
            summary: TransactionSummary {
                sender: Address::ZERO,
                nonce: tx.nonce(),
                max_fee_per_gas,
                max_priority_fee_per_gas,
            },
            gas_limit: gas,
            intrinsic_gas: needed,
            floor_gas: floor_gas(&tx),
            authorizations: authorizations.unwrap_or(0),
            authorities: Box::default(),
            is_copy: false,
            // A 64-bit and a 128-bit number: only the sum can overflow.
            cost: (U256::from(gas) * U256::from(max_fee_per_gas)).saturating_add(tx.value()),
        };
        Ok(Self { envelope: tx, transaction, chain })
    }

    /// Checks the transaction against the mempool's policy.
    ///
    /// # Errors
    /// The first rule that the transaction breaks.
    pub fn check_policy(&self, policy: &AdmissionPolicy) -> Result<(), PoolError> {
        policy.check(&self.transaction)
    }

    /// Returns the length of the authorization list. [`with_sender`](Self::with_sender) recovers one
    /// signature for each entry.
    #[must_use]
    pub const fn authorizations(&self) -> usize {
        self.transaction.authorizations
    }

    /// Recovers the sender. Returns `None` if the signature is invalid or has a high `s` (EIP-2).
    #[must_use]
    pub fn recover_sender(&self) -> Option<Address> {
        self.envelope.recover_signer().ok()
    }

    /// Recovers the authorities and completes the transaction. `sender` is the result of
    /// [`recover_sender`](Self::recover_sender), which the caller may have cached.
    ///
    /// # Errors
    /// An authority is the bridge system account, or there is no sender. This order decides the outcome of forced
    /// transactions, so it is a consensus rule.
    pub fn with_sender(self, sender: Option<Address>) -> Result<PooledTransaction, PoolError> {
        let mut transaction = self.transaction;
        transaction.authorities = authorities(&self.envelope, self.chain)?;
        transaction.summary.sender = sender.ok_or(PoolError::InvalidSender)?;
        Ok(transaction)
    }

    /// The transaction with this sender and no authorities, for checks that do not read them.
    pub(crate) fn without_authorities(&self, sender: Address) -> PooledTransaction {
        let mut transaction = self.transaction.clone();
        transaction.summary.sender = sender;
        transaction
    }
}

fn decode(raw: &Bytes) -> Result<EthereumTxEnvelope<TxEip4844>, PoolError> {
    let first = *raw.first().ok_or(PoolError::Empty)?;
    if raw.len() > MAX_TRANSACTION_BYTES {
        return Err(PoolError::Oversized { size: raw.len(), limit: MAX_TRANSACTION_BYTES });
    }
    match first {
        1 | 2 | TYPE_SET_CODE | RLP_LIST.. => {}
        TYPE_BLOB => return Err(PoolError::Blob),
        other => return Err(PoolError::UnknownType(other)),
    }
    let tx = EthereumTxEnvelope::<TxEip4844>::decode_2718_exact(raw)
        .map_err(|error| PoolError::Malformed(error.to_string()))?;
    // Two encodings of one transaction would have two hashes.
    if tx.encoded_2718() != raw.as_ref() {
        return Err(PoolError::Malformed("not the canonical encoding".to_owned()));
    }
    Ok(tx)
}
