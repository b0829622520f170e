//! Decodes the transactions of a block and finds their senders: from the mempool's cache, or else
//! by signature recovery on all cores.

use alloy_consensus::{
    TxEnvelope,
    transaction::{Recovered, SignerRecoverable as _},
};
use alloy_eips::eip2718::{Decodable2718 as _, Encodable2718 as _};
use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::Transactions;
use ande_util::parallel::{Pieces, on_all_cores};

use crate::payload::is_allowed_length;

/// Number of transactions that one thread decodes before it takes more work.
const CHUNK: usize = 64;

/// Knows the senders of transactions whose encodings and signatures the mempool has already checked.
pub trait SenderSource: Send + Sync + 'static {
    /// Returns the sender of each transaction, if it is known.
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>>;
}

/// A source without any senders, so that every signature is recovered.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoSenders;

impl SenderSource for NoSenders {
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>> {
        vec![None; hashes.len()]
    }
}

/// A decoded transaction with its signer.
#[derive(Clone, Debug)]
pub(crate) struct RecoveredTx {
    pub(crate) hash: B256,
    pub(crate) raw: Bytes,
    pub(crate) tx: Recovered<TxEnvelope>,
}

/// A transaction, or its hash with the reason why it cannot be in any block of the chain.
type Decoded = Result<RecoveredTx, (B256, String)>;

/// Decodes transactions and finds their signers.
pub(crate) fn decode_and_recover(
    transactions: &Transactions,
    source: &dyn SenderSource,
) -> Pieces<Decoded> {
    let hashes = transactions.hashes();
    let senders = source.senders(hashes);
    let chunks = transactions.chunks(CHUNK).zip(hashes.chunks(CHUNK)).zip(senders.chunks(CHUNK));
    Pieces(on_all_cores(chunks, |((raws, hashes), senders)| {
        let chunk = raws.iter().zip(hashes).zip(senders);
        chunk.map(|((raw, hash), sender)| decode_with_sender(raw, *hash, *sender)).collect()
    }))
}

/// Decodes a transaction, and recovers its sender unless the sender is known.
fn decode_with_sender(raw: &Bytes, hash: B256, sender: Option<Address>) -> Decoded {
    let tx = match sender {
        Some(sender) => decode(raw).map(|tx| Recovered::new_unchecked(tx, sender)),
        None => recover(raw),
    };
    Ok(RecoveredTx { hash, raw: raw.clone(), tx: tx.map_err(|reason| (hash, reason))? })
}

/// Decodes a transaction and recovers its sender on this thread. Rejects a high `s` (EIP-2).
pub(super) fn recover(raw: &Bytes) -> Result<Recovered<TxEnvelope>, String> {
    let tx = decode(raw)?;
    // Two encodings of one transaction would have two hashes.
    if tx.encoded_2718() != *raw {
        return Err("not the canonical encoding".into());
    }
    tx.try_into_recovered().map_err(|_| "no sender can be recovered from its signature".into())
}

/// Returns all transactions, or an error that names the first one that no block may include.
pub(crate) fn all_of(decoded: &Pieces<Decoded>) -> Result<Vec<&RecoveredTx>, String> {
    let all: Result<_, _> = decoded.iter().map(Result::as_ref).collect();
    all.map_err(|(hash, reason)| format!("transaction {hash}: {reason}"))
}

fn decode(raw: &Bytes) -> Result<TxEnvelope, String> {
    if !is_allowed_length(raw.len()) {
        return Err(format!("a transaction cannot have {} bytes", raw.len()));
    }
    let tx = TxEnvelope::decode_2718_exact(raw).map_err(|error| error.to_string())?;
    if matches!(tx, TxEnvelope::Eip4844(_)) {
        return Err("the chain has no blobs".into());
    }
    Ok(tx)
}
