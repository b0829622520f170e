//! The key that signs a manager's transactions.

use std::sync::Arc;

use alloy::{
    consensus::{SignableTransaction, TxEip1559},
    primitives::{Address, Signature, U256},
};
use ande_primitives::{Domain, ValidatorKey};
use ande_signing::remote_signer::{L1Transaction, Statement, StatementSigner};

use super::TxError;

/// The key of a [`TxManager`](super::TxManager).
#[derive(Clone, Debug)]
pub enum TxKey {
    /// A key in this process.
    Local(ValidatorKey),
    /// A validator key in a remote signer, which signs only a few calls for the domain's contract.
    Remote(Arc<dyn StatementSigner>, Domain),
}

impl From<&ValidatorKey> for TxKey {
    fn from(key: &ValidatorKey) -> Self {
        Self::Local(key.clone())
    }
}

impl TxKey {
    pub(super) fn address(&self) -> Address {
        match self {
            Self::Local(key) => key.address(),
            Self::Remote(signer, _) => signer.validator(),
        }
    }

    pub(super) async fn sign(&self, transaction: &TxEip1559) -> Result<Signature, TxError> {
        let Self::Remote(signer, domain) = self else { return self.sign_locally(transaction) };
        let statement = Statement::Transaction(L1Transaction {
            chain_id: transaction.chain_id,
            nonce: transaction.nonce,
            tip: U256::from(transaction.max_priority_fee_per_gas),
            max_fee: U256::from(transaction.max_fee_per_gas),
            gas: transaction.gas_limit,
            to: transaction.to.into_to().unwrap_or_default(),
            value: transaction.value,
            input: transaction.input.clone(),
        });
        signer.sign(domain, statement).await.map_err(failed)?.parts().map_err(failed)
    }

    pub(super) fn sign_locally(
        &self,
        transaction: &impl SignableTransaction<Signature>,
    ) -> Result<Signature, TxError> {
        let Self::Local(key) = self else { return Err(failed("a remote signer signs no blobs")) };
        key.sign_digest(transaction.signature_hash()).map_err(failed)?.parts().map_err(failed)
    }
}

fn failed(error: impl std::fmt::Display) -> TxError {
    TxError::Signing(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_signer_computes_the_digest_that_l1_verifies() {
        let key = ValidatorKey::from_bytes(&[7; 32]).unwrap();
        let remote = TxKey::Remote(Arc::new(key.clone()), Domain::new(1, Address::ZERO, 2));
        let full = TxEip1559 {
            chain_id: 1,
            nonce: 2,
            gas_limit: 300_000,
            max_fee_per_gas: u128::MAX,
            max_priority_fee_per_gas: 5,
            to: Address::repeat_byte(6).into(),
            value: U256::from(700),
            input: vec![8; 60].into(),
            ..TxEip1559::default()
        };
        for transaction in [TxEip1559 { to: full.to, ..TxEip1559::default() }, full] {
            let signature = remote.sign(&transaction).await.unwrap();
            let sender = signature.recover_address_from_prehash(&transaction.signature_hash());
            assert_eq!(sender.unwrap(), key.address());
        }
    }
}
