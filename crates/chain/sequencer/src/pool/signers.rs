//! Validates transactions and finds their senders, from the cache or by signature recovery.

use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::Transactions;
use ande_txpool::{
    AdmissionPolicy, PoolError, PooledTransaction, SigningChain, TransactionSummary,
    UnrecoveredTransaction,
};
use ande_util::parallel::on_all_cores;

use super::SenderCache;

/// Number of transactions that one thread checks before it takes more work.
const CHUNK: usize = 8;

/// The hash of a block's transaction, with its summary or the reason why it is invalid.
pub(crate) type LookedUp = (B256, Result<TransactionSummary, PoolError>);

/// A transaction that was checked, or the first rule that it breaks.
pub(crate) type Recovered = Result<PooledTransaction, PoolError>;

/// A transaction that has not been checked yet.
#[derive(Clone)]
pub(crate) struct Arrived {
    pub(super) hash: B256,
    pub(super) raw: Bytes,
    /// The sender, if it has already been recovered.
    pub(super) sender: Option<Address>,
    /// The policy to check before any recovery. With a policy, the authorizations are left for a
    /// [second pass](super::screening).
    pub(super) policy: Option<AdmissionPolicy>,
    /// The number of authorizations that the second pass recovers.
    pub(super) authorizations: usize,
}

impl Arrived {
    pub(crate) const fn new(hash: B256, raw: Bytes) -> Self {
        Self { hash, raw, sender: None, policy: None, authorizations: 0 }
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
            Self::SenderOnly(transaction, sender) => transaction.with_sender(Some(sender)),
        }
    }
}

/// Decodes and checks transactions, and finds their senders. Every method blocks.
pub(super) struct Signers {
    pub(super) cache: Arc<SenderCache>,
    pub(super) chain: SigningChain,
}

impl Signers {
    /// Returns the summaries of a block's transactions. Asks the cache, then the mempool through
    /// `pooled`, and recovers the remaining senders on all cores.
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
        let mut missing: Vec<Arrived> = missing.collect();
        let found = on_all_cores(missing.chunks_mut(CHUNK), |chunk| self.find_and_cache(chunk));
        let mut found = found.into_iter().flatten();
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
        let arrived = raws.hashes().iter().zip(raws);
        let mut arrived: Vec<_> =
            arrived.map(|(hash, raw)| Arrived::new(*hash, raw.clone())).collect();
        self.fill_cached_senders(&mut arrived);
        on_all_cores(arrived.iter(), |arrived| self.not_of_courier(self.find(arrived).finish()))
    }

    /// Rejects a transaction that the bridge system account signed. Only the executor may put one into a block.
    pub(super) fn not_of_courier(&self, recovered: Recovered) -> Recovered {
        let transaction = recovered?;
        match self.chain.courier {
            Some(courier) if transaction.sender() == courier => Err(PoolError::Courier(courier)),
            _ => Ok(transaction),
        }
    }

    /// Sets the sender of each transaction that is in the cache.
    pub(super) fn fill_cached_senders(&self, arrived: &mut [Arrived]) {
        let known = self.cache.get_all(arrived.iter().map(|it| &it.hash));
        for (arrived, known) in arrived.iter_mut().zip(known) {
            arrived.sender = known.map(|summary| summary.sender).or(arrived.sender);
        }
    }

    /// Runs [`find`](Self::find) on each transaction, and caches the senders. Reads the cache again
    /// first, because a busy node checks transactions and their block concurrently.
    ///
    /// Block validation takes a cached transaction as valid, so only fully checked ones are cached.
    pub(super) fn find_and_cache(&self, arrived: &mut [Arrived]) -> Vec<Found> {
        self.fill_cached_senders(arrived);
        let found: Vec<Found> = arrived.iter().map(|arrived| self.find(arrived)).collect();
        self.cache.put_all(found.iter().filter_map(|found| match found {
            Found::Done(Ok(transaction)) => Some((transaction.hash(), transaction.summary())),
            _ => None,
        }));
        found
    }

    /// Checks one transaction, and recovers its sender unless the sender is known.
    pub(super) fn find(&self, arrived: &Arrived) -> Found {
        let transaction = match self.decode(arrived) {
            Ok(transaction) => transaction,
            Err(error) => return Found::Done(Err(error)),
        };
        let sender = arrived.sender.or_else(|| transaction.recover_sender());
        if arrived.policy.is_some() && transaction.authorizations() > 0 {
            return match sender {
                Some(sender) => Found::SenderOnly(Box::new(transaction), sender),
                None => Found::Done(Err(PoolError::InvalidSender)),
            };
        }
        Found::Done(transaction.with_sender(sender))
    }

    /// Runs the checks that need no signature recovery.
    fn decode(&self, arrived: &Arrived) -> Result<UnrecoveredTransaction, PoolError> {
        let transaction =
            UnrecoveredTransaction::decode(arrived.raw.clone(), arrived.hash, self.chain)?;
        if let Some(policy) = &arrived.policy {
            transaction.check_policy(policy)?;
        }
        Ok(transaction)
    }
}

/// Fills the gaps in `known` from the mempool.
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
