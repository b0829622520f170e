//! Who signed a transaction: from the pool's memory, else recovered here on all cores.

use alloy_consensus::{
    TxEnvelope,
    transaction::{Recovered, SignerRecoverable as _},
};
use alloy_eips::eip2718::{Decodable2718 as _, Encodable2718 as _};
use alloy_primitives::{Address, B256, Bytes};
use ande_ecdsa::{AT_ONCE, Signed, recover_all};
use ande_primitives::Transactions;
use rayon::prelude::*;

use crate::payload::is_allowed_length;

/// Below this many transactions the threads cost more than they save.
const PARALLEL_FROM: usize = 8;

/// Knows the senders of transactions whose signatures were checked before, at admission to the
/// pool or when they came by gossip.
pub trait SenderSource: Send + Sync + 'static {
    /// For each hash the signer of the transaction, if it is known.
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>>;
}

/// Knows nobody: every signature is recovered.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoSenders;

impl SenderSource for NoSenders {
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>> {
        vec![None; hashes.len()]
    }
}

/// A decoded transaction with its signer.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) hash: B256,
    pub(crate) raw: Bytes,
    pub(crate) tx: Recovered<TxEnvelope>,
}

/// Decodes transactions and finds their signers. What cannot be in any block of the chain comes
/// back with the reason.
pub(crate) fn candidates(
    transactions: &Transactions,
    source: &dyn SenderSource,
) -> Vec<Result<Candidate, (B256, String)>> {
    let hashes = transactions.hashes();
    let mut senders = source.senders(hashes);
    if transactions.len() >= PARALLEL_FROM && senders.contains(&None) {
        let lists = transactions.par_chunks(AT_ONCE).zip(senders.par_chunks_mut(AT_ONCE));
        lists.for_each(|(raws, senders)| recover_missing(raws, senders));
    }
    let one = |((raw, hash), sender): ((&Bytes, &B256), Option<Address>)| {
        decode(*hash, raw.clone(), sender).map_err(|reason| (*hash, reason))
    };
    if transactions.len() < PARALLEL_FROM {
        transactions.iter().zip(hashes).zip(senders).map(one).collect()
    } else {
        transactions.par_iter().zip(hashes).zip(senders).map(one).collect()
    }
}

/// Recovers them as one list. [`decode`] says what is wrong with those that stay unknown.
fn recover_missing(raws: &[Bytes], senders: &mut [Option<Address>]) {
    let missing = raws.iter().zip(senders).filter(|(_, sender)| sender.is_none());
    let missing = missing.filter_map(|(raw, sender)| {
        let tx = TxEnvelope::decode_2718_exact(raw).ok()?;
        Some((Signed { digest: tx.signature_hash(), signature: *tx.signature() }, sender))
    });
    let (signed, senders): (Vec<_>, Vec<_>) = missing.unzip();
    for (sender, found) in senders.into_iter().zip(recover_all(&signed)) {
        *sender = found;
    }
}

/// All of these, unless one cannot be in a block: then which, and why.
pub(crate) fn all_of(
    decoded: &[Result<Candidate, (B256, String)>],
) -> Result<Vec<&Candidate>, String> {
    let all: Result<_, _> = decoded.iter().map(Result::as_ref).collect();
    all.map_err(|(hash, reason)| format!("transaction {hash}: {reason}"))
}

pub(super) fn decode(hash: B256, raw: Bytes, sender: Option<Address>) -> Result<Candidate, String> {
    if !is_allowed_length(raw.len()) {
        return Err(format!("a transaction cannot have {} bytes", raw.len()));
    }
    let tx = TxEnvelope::decode_2718_exact(&raw).map_err(|error| error.to_string())?;
    if matches!(tx, TxEnvelope::Eip4844(_)) {
        return Err("the chain has no blobs".into());
    }
    // Two encodings of one transaction would have two hashes.
    if tx.encoded_2718() != raw {
        return Err("not the canonical encoding".into());
    }
    let sender = match sender {
        Some(sender) => sender,
        None => tx.recover_signer().map_err(|error| error.to_string())?,
    };
    Ok(Candidate { hash, raw, tx: Recovered::new_unchecked(tx, sender) })
}
