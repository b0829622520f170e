//! Who signed transactions, in the cheapest way: remembered, confirmed by the hints of a peer, or recovered.

use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes};
use ande_ecdsa::{AT_ONCE, Hint, LANES, Signed, confirm_all, recover_with_hints};
use ande_parallel::on_all_cores;
use ande_primitives::Transactions;
use ande_telemetry::Counter;
use ande_txpool::{
    AdmissionPolicy, PoolError, PooledTransaction, SigningChain, TransactionSummary,
    UnrecoveredTransaction,
};
use rayon::prelude::*;

use super::SenderCache;

/// A transaction of a block: its hash, and what is known of it or why it is none.
pub(crate) type LookedUp = (B256, Result<TransactionSummary, PoolError>);

/// A transaction that was checked, or the first rule that it breaks.
pub(crate) type Recovered = Result<PooledTransaction, PoolError>;

/// A transaction that came in.
#[derive(Clone)]
pub(crate) struct Arrived {
    pub(super) hash: B256,
    pub(super) raw: Bytes,
    /// What a peer says of its signature.
    pub(super) hint: Option<Hint>,
    /// Who signed it, if that was found out before.
    pub(super) sender: Option<Address>,
    /// Checked before any recovery. With a policy, the authorizations are left for a [second pass](super::screening).
    pub(super) policy: Option<AdmissionPolicy>,
    /// In the second pass, how many authorizations there are to recover.
    pub(super) authorizations: usize,
}

impl Arrived {
    pub(crate) const fn new(hash: B256, raw: Bytes) -> Self {
        Self { hash, raw, hint: None, sender: None, policy: None, authorizations: 0 }
    }
}

/// The result of one pass over a transaction.
// Nearly every value is the large variant, so boxing it would only add an allocation.
#[allow(clippy::large_enum_variant)]
pub(super) enum Found {
    /// Nothing is left to recover.
    Done(Recovered),
    /// The sender is known. The authorizations have not been recovered.
    SenderOnly(Box<UnrecoveredTransaction>, Address),
}

impl Found {
    /// Recovers what is left, on this thread.
    pub(super) fn finish(self) -> Recovered {
        match self {
            Self::Done(recovered) => recovered,
            Self::SenderOnly(transaction, sender) => transaction.by_sender(Some(sender)),
        }
    }
}

/// Decodes and checks transactions, and names their signers. All of it blocks.
pub(super) struct Signers {
    pub(super) cache: Arc<SenderCache>,
    pub(super) chain: SigningChain,
    pub(super) uses_hints: bool,
    pub(super) confirmed: Counter,
}

impl Signers {
    /// What is known of the transactions of a block, recovering the rest on all cores.
    /// `pooled` gives the summaries of those that a pool knows.
    pub(super) fn look_up(
        &self,
        transactions: &Transactions,
        pooled: impl FnOnce(&[B256]) -> Vec<Option<TransactionSummary>>,
    ) -> Vec<LookedUp> {
        let hashes = transactions.hashes();
        let mut known = self.cache.get_all(hashes.iter());
        let new: Vec<usize> = (0..hashes.len()).filter(|index| known[*index].is_none()).collect();
        fill(&mut known, hashes, pooled);
        self.cache
            .put_all(new.into_iter().filter_map(|index| Some((hashes[index], known[index]?))));
        let missing = hashes.iter().zip(transactions).zip(&known);
        let missing = missing.filter(|(_, known)| known.is_none());
        let missing = missing.map(|((hash, raw), _)| Arrived::new(*hash, raw.clone()));
        let mut found = self.find_all(missing.collect()).into_iter();
        let looked = hashes.iter().zip(known).map(|(hash, known)| {
            let found = || found.next().map(|found| Ok(found.finish()?.summary()));
            (*hash, known.map(Ok).or_else(found).unwrap_or(Err(PoolError::InvalidSender)))
        });
        let looked: Vec<LookedUp> = looked.collect();
        if let Ok(summaries) = looked.iter().map(|(_, found)| found.as_ref().copied()).collect() {
            self.cache.put_block(transactions, summaries);
        }
        looked
    }

    /// Fully checks transactions that are exempt from the mempool's policy, on all cores.
    pub(super) fn recover_exempt(&self, raws: &Transactions) -> Vec<Recovered> {
        let pieces = raws.hashes().chunks(LANES).zip(raws.chunks(LANES));
        let found = on_all_cores(pieces, |(hashes, raws)| {
            let arrived = hashes.iter().zip(raws);
            let mut arrived: Vec<_> =
                arrived.map(|(hash, raw)| Arrived::new(*hash, raw.clone())).collect();
            self.name_known(&mut arrived);
            self.find(arrived)
        });
        found.into_iter().flatten().map(|found| self.not_of_courier(found.finish())).collect()
    }

    /// Rejects a transaction that the bridge system account signed. Only the executor may put one into a block.
    pub(super) fn not_of_courier(&self, recovered: Recovered) -> Recovered {
        let transaction = recovered?;
        match self.chain.courier {
            Some(courier) if transaction.sender() == courier => Err(PoolError::Courier(courier)),
            _ => Ok(transaction),
        }
    }

    /// Notes the senders that are remembered.
    pub(super) fn name_known(&self, arrived: &mut [Arrived]) {
        let known = self.cache.get_all(arrived.iter().map(|it| &it.hash));
        for (arrived, known) in arrived.iter_mut().zip(known) {
            arrived.sender = known.map(|summary| summary.sender).or(arrived.sender);
        }
    }

    /// As [`find_once`](Self::find_once) on all cores.
    fn find_all(&self, arrived: Vec<Arrived>) -> Vec<Found> {
        if arrived.len() <= AT_ONCE {
            return self.find_once(arrived);
        }
        arrived.into_par_iter().chunks(AT_ONCE).flat_map_iter(|list| self.find_once(list)).collect()
    }

    /// As [`find`](Self::find), with a last look into the cache, which learns the signers at once: on a busy node
    /// transactions and their block are worked on side by side.
    ///
    /// Block validation takes a cached transaction as valid, so only fully checked ones are cached.
    pub(super) fn find_once(&self, mut arrived: Vec<Arrived>) -> Vec<Found> {
        self.name_known(&mut arrived);
        let found = self.find(arrived);
        self.cache.put_all(found.iter().filter_map(|found| match found {
            Found::Done(Ok(transaction)) => Some((transaction.hash(), transaction.summary())),
            _ => None,
        }));
        found
    }

    /// One outcome for each, in order.
    pub(super) fn find(&self, arrived: Vec<Arrived>) -> Vec<Found> {
        let decode = |arrived: Arrived| {
            let transaction =
                UnrecoveredTransaction::decode(arrived.raw.clone(), arrived.hash, self.chain)?;
            if let Some(policy) = &arrived.policy {
                transaction.check_policy(policy)?;
            }
            Ok((transaction, arrived))
        };
        let decoded: Vec<Result<_, PoolError>> = arrived.into_iter().map(decode).collect();
        let unknown = decoded.iter().flatten().filter(|(_, arrived)| arrived.sender.is_none());
        let (unknown, hints): (Vec<_>, Vec<_>) =
            unknown.map(|(transaction, arrived)| (transaction, arrived.hint)).unzip();
        let mut found = self
            .confirm_or_recover(&UnrecoveredTransaction::all_signed(&unknown), &hints)
            .into_iter();
        let named = decoded.into_iter().map(|decoded| {
            let (transaction, arrived) = match decoded {
                Ok(decoded) => decoded,
                Err(error) => return Found::Done(Err(error)),
            };
            let known = arrived.sender.map(|sender| (sender, None));
            let (sender, hint) = known.or_else(|| found.next().flatten()).unzip();
            if arrived.policy.is_some() && transaction.authorizations() > 0 {
                return match sender {
                    Some(sender) => Found::SenderOnly(Box::new(transaction), sender),
                    None => Found::Done(Err(PoolError::InvalidSender)),
                };
            }
            let hint = hint.flatten().filter(|_| self.uses_hints);
            Found::Done(transaction.by_sender(sender).map(|it| it.with_hint(hint)))
        });
        named.collect()
    }

    /// The signers, with the hints that were made here. Wrong hints cost time, and change no outcome.
    fn confirm_or_recover(
        &self,
        signed: &[Signed],
        hints: &[Option<Hint>],
    ) -> Vec<Option<(Address, Option<Hint>)>> {
        let all = || signed.iter().copied().zip(hints);
        let hinted: Vec<_> = all().filter_map(|(signed, hint)| Some((signed, (*hint)?))).collect();
        let Some(confirmed) = confirm_all(&hinted) else { return recover_with_hints(signed) };
        self.confirmed.inc_by(confirmed.len() as u64);
        let rest: Vec<_> =
            all().filter_map(|(signed, hint)| hint.is_none().then_some(signed)).collect();
        let (mut confirmed, mut rest) =
            (confirmed.into_iter(), recover_with_hints(&rest).into_iter());
        let found = hints.iter().map(|hint| match hint {
            Some(_) => confirmed.next().map(|signer| (signer, None)),
            None => rest.next().flatten(),
        });
        found.collect()
    }
}

/// Asks the pool for what is not known.
fn fill(
    known: &mut [Option<TransactionSummary>],
    hashes: &[B256],
    pooled: impl FnOnce(&[B256]) -> Vec<Option<TransactionSummary>>,
) {
    let (places, missing): (Vec<usize>, Vec<B256>) = (0..hashes.len())
        .filter(|index| known[*index].is_none())
        .map(|index| (index, hashes[index]))
        .unzip();
    if missing.is_empty() {
        return;
    }
    for (place, summary) in places.into_iter().zip(pooled(&missing)) {
        known[place] = summary;
    }
}
