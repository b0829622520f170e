//! A transaction before it is signed, and out of the journal again.

use std::thread;

use alloy::{
    consensus::{
        SignableTransaction as _, Transaction as _, TxEip1559, TxEip4844, TxEip4844Variant,
        TxEip4844WithSidecar, TxEnvelope,
    },
    eips::{
        Decodable2718 as _, Encodable2718 as _,
        eip4844::DATA_GAS_PER_BLOB,
        eip7594::{BlobTransactionSidecarVariant as Sidecar, CELLS_PER_EXT_BLOB},
    },
    primitives::{Address, B256, Bytes, TxKind, U256},
};
use ande_store::L1TxRow;

use super::{Fees, TxError, TxRequest, fees::calldata_floor, key::TxKey};

/// Everything that is signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Draft {
    pub(super) nonce: u64,
    pub(super) to: TxKind,
    pub(super) input: Bytes,
    pub(super) value: U256,
    pub(super) gas: u64,
    pub(super) fees: Fees,
    /// With what the pools get.
    pub(super) blobs: Option<Sidecar>,
}

impl Draft {
    /// The transaction that makes a call.
    pub(super) fn new(request: &TxRequest, nonce: u64, gas: u64, fees: Fees) -> Self {
        let blobs = request.blobs.as_ref().map(|blobs| blobs.sidecar());
        Self {
            nonce,
            to: request.to,
            input: request.input.clone(),
            value: request.value,
            gas,
            fees,
            blobs,
        }
    }

    /// What a journaled transaction contains.
    pub(super) fn from_row(row: &L1TxRow) -> Result<Self, TxError> {
        let unreadable =
            |why: &str| TxError::Signing(format!("journaled transaction {}: {why}", row.hash));
        let envelope = decode(&row.raw).map_err(|error| unreadable(&error))?;
        let mut draft = Self {
            nonce: envelope.nonce(),
            to: envelope.kind(),
            input: envelope.input().clone(),
            value: envelope.value(),
            gas: envelope.gas_limit(),
            fees: Fees {
                tip: envelope.max_priority_fee_per_gas().unwrap_or_default(),
                cap: envelope.max_fee_per_gas(),
                blob_cap: envelope.max_fee_per_blob_gas(),
            },
            blobs: None,
        };
        if let TxEnvelope::Eip4844(signed) = envelope {
            match signed.into_parts().0 {
                TxEip4844Variant::TxEip4844WithSidecar(with) => draft.blobs = Some(with.sidecar),
                TxEip4844Variant::TxEip4844(_) => return Err(unreadable("it lacks its blobs")),
            }
        }
        Ok(draft)
    }

    /// The cheapest transaction of the same nonce and pool: one to `own` account without input, with
    /// one blob where there are blobs, because their pool takes nothing else.
    pub(super) fn emptied(mut self, own: Address) -> Self {
        (self.to, self.input, self.gas) = (own.into(), Bytes::new(), calldata_floor(&[]));
        self.value = U256::ZERO;
        match &mut self.blobs {
            None => {}
            Some(Sidecar::Eip4844(sidecar)) => {
                sidecar.blobs.truncate(1);
                sidecar.commitments.truncate(1);
                sidecar.proofs.truncate(1);
            }
            Some(Sidecar::Eip7594(sidecar)) => {
                sidecar.blobs.truncate(1);
                sidecar.commitments.truncate(1);
                sidecar.cell_proofs.truncate(CELLS_PER_EXT_BLOB);
            }
        }
        self
    }

    /// Returns the balance that L1 requires of the sender.
    pub(super) fn max_cost(&self) -> U256 {
        let blobs = self.blobs.as_ref().map_or(0, |blobs| blobs.versioned_hashes().count());
        let blob_gas = U256::from(blobs as u64 * DATA_GAS_PER_BLOB);
        self.value
            + U256::from(self.gas) * U256::from(self.fees.cap)
            + blob_gas * U256::from(self.fees.blob_cap.unwrap_or_default())
    }

    /// Hash and bytes of the signed transaction, as pools take it.
    pub(super) async fn sign(&self, chain_id: u64, key: &TxKey) -> Result<(B256, Bytes), TxError> {
        let envelope: TxEnvelope = match &self.blobs {
            None => {
                let transaction = TxEip1559 {
                    chain_id,
                    nonce: self.nonce,
                    gas_limit: self.gas,
                    max_fee_per_gas: self.fees.cap,
                    max_priority_fee_per_gas: self.fees.tip,
                    to: self.to,
                    value: self.value,
                    input: self.input.clone(),
                    ..Default::default()
                };
                let signature = key.sign(&transaction).await?;
                transaction.into_signed(signature).into()
            }
            Some(sidecar) => {
                let transaction = TxEip4844 {
                    chain_id,
                    nonce: self.nonce,
                    gas_limit: self.gas,
                    max_fee_per_gas: self.fees.cap,
                    max_priority_fee_per_gas: self.fees.tip,
                    max_fee_per_blob_gas: self.fees.blob_cap.unwrap_or_default(),
                    to: self.to.into_to().unwrap_or_default(),
                    value: self.value,
                    input: self.input.clone(),
                    blob_versioned_hashes: sidecar.versioned_hashes().collect(),
                    ..Default::default()
                };
                let signature = key.sign_locally(&transaction)?;
                let with = TxEip4844WithSidecar::from_tx_and_sidecar(transaction, sidecar.clone());
                TxEip4844Variant::TxEip4844WithSidecar(with).into_signed(signature).into()
            }
        };
        Ok((*envelope.tx_hash(), envelope.encoded_2718().into()))
    }
}

/// Reads a transaction with its blobs. The library moves blobs of 128 KiB over the stack, more of them in a
/// build with little optimisation than a thread of the runtime has room for.
pub(crate) fn decode(raw: &Bytes) -> Result<TxEnvelope, String> {
    const STACK: usize = 32 << 20;
    let decode = || TxEnvelope::decode_2718(&mut raw.as_ref()).map_err(|error| error.to_string());
    thread::scope(|scope| {
        let reader = thread::Builder::new().stack_size(STACK).spawn_scoped(scope, decode);
        let decoded = reader.map_err(|error| error.to_string())?.join();
        decoded.unwrap_or_else(|_| Err("its decoder panicked".to_owned()))
    })
}

/// Whether a journaled transaction is this request; its blobs are, when their hashes are.
pub(super) fn same_call(row: &L1TxRow, request: &TxRequest) -> Result<bool, TxError> {
    let draft = Draft::from_row(row)?;
    let journaled = draft.blobs.map(|blobs| blobs.versioned_hashes().collect::<Vec<_>>());
    let wanted = request.blobs.as_ref().map(|blobs| blobs.versioned_hashes());
    Ok((draft.to, draft.value) == (request.to, request.value)
        && draft.input == request.input
        && journaled == wanted)
}

/// Whether an open nonce is held by a transaction with blobs and the request has none, or the
/// other way round.
pub(super) fn is_of_the_other_pool(slot: &[L1TxRow], request: &TxRequest) -> Result<bool, TxError> {
    let Some(last) = slot.last() else { return Ok(false) };
    Ok(Draft::from_row(last)?.blobs.is_some() != request.blobs.is_some())
}
