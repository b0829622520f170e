//! Decodes the transactions of a block and finds their senders: from the mempool's cache, or else
//! by signature recovery on all cores.

use alloy_consensus::{TxEnvelope, transaction::Recovered};
use alloy_eips::eip2718::{Decodable2718 as _, Encodable2718 as _};
use alloy_primitives::{Address, B256, Bytes};
use ande_ecdsa::{AT_ONCE, Signed, recover_all};
use ande_parallel::{Pieces, on_all_cores};
use ande_primitives::Transactions;

use crate::payload::is_allowed_length;

const NO_SIGNER: &str = "no sender can be recovered from its signature";

/// Knows the senders of transactions whose encodings and signatures were checked before, at admission to the
/// pool or when they came by gossip.
pub trait SenderSource: Send + Sync + 'static {
    /// For each hash the signer of the transaction, if it is known.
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
    let lists =
        transactions.chunks(AT_ONCE).zip(hashes.chunks(AT_ONCE)).zip(senders.chunks(AT_ONCE));
    Pieces(on_all_cores(lists, |((raws, hashes), senders)| decode_list(raws, hashes, senders)))
}

/// The signers that are not known are recovered together.
fn decode_list(raws: &[Bytes], hashes: &[B256], senders: &[Option<Address>]) -> Vec<Decoded> {
    let unknown = raws.iter().zip(senders).filter(|(_, sender)| sender.is_none());
    let mut recovered = recover(unknown.map(|(raw, _)| raw)).into_iter();
    let all = raws.iter().zip(hashes).zip(senders).map(|((raw, &hash), sender)| {
        let tx = match sender {
            Some(sender) => decode(raw).map(|tx| Recovered::new_unchecked(tx, *sender)),
            None => recovered.next().unwrap_or_else(|| Err(NO_SIGNER.into())),
        };
        Ok(RecoveredTx { hash, raw: raw.clone(), tx: tx.map_err(|reason| (hash, reason))? })
    });
    all.collect()
}

/// Checks transactions that were not seen before, on this thread.
pub(super) fn recover<'a>(
    raws: impl Iterator<Item = &'a Bytes>,
) -> Vec<Result<Recovered<TxEnvelope>, String>> {
    let decoded: Vec<_> = raws.map(decode_canonical).collect();
    let signed =
        |tx: &TxEnvelope| Signed { digest: tx.signature_hash(), signature: *tx.signature() };
    let mut signers =
        recover_all(&decoded.iter().flatten().map(signed).collect::<Vec<_>>()).into_iter();
    let recovered = decoded
        .into_iter()
        .map(|tx| Ok(Recovered::new_unchecked(tx?, signers.next().flatten().ok_or(NO_SIGNER)?)));
    recovered.collect()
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

/// Two encodings of one transaction would have two hashes.
fn decode_canonical(raw: &Bytes) -> Result<TxEnvelope, String> {
    let tx = decode(raw)?;
    if tx.encoded_2718() == *raw { Ok(tx) } else { Err("not the canonical encoding".into()) }
}
