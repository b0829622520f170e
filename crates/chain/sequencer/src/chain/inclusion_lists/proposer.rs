//! Keeps the lists of the other validators, and adds their entries to this node's blocks (IL6, IL7).
//!
//! The entries stay outside the mempool, so its policy, eviction and replacement rules cannot reject one.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::map::AddressMap;
use ande_execution::Listed;
use ande_net::peer::{InclusionList, PeerRefusal};
use ande_primitives::{Height, NodeId, fees::ClosingSpace};
use ande_txpool::{PooledTransaction, Space, is_set_code};

use super::delivery::{ATTEMPT_INTERVAL, REFRESH_INTERVAL};
use crate::{
    chain::{Chain, frame::Frame, selection::is_censored},
    pool::RLP_LIST_HEADER,
};

/// The time for which a list counts after it last arrived.
const LIFETIME: Duration = REFRESH_INTERVAL.saturating_mul(10);
/// The shortest time between two versions of a member's list, each of which costs signature recoveries.
const MIN_INTERVAL: Duration = ATTEMPT_INTERVAL.checked_div(2).unwrap();

/// The latest list of one member.
#[derive(Debug)]
pub(super) struct Received {
    version: Height,
    /// When this version first arrived, and when it last did.
    first: Instant,
    last: Instant,
    /// The valid entries of the latest version that has been checked.
    checked: (Height, Vec<Arc<PooledTransaction>>),
}

/// The listed transactions that a block owes, one for each sender.
#[derive(Debug, Default)]
pub(in crate::chain) struct Owed {
    by_sender: AddressMap<Arc<PooledTransaction>>,
    quota: Space,
}

impl Owed {
    pub(in crate::chain) fn is_empty(&self) -> bool {
        self.by_sender.is_empty()
    }

    /// Adds the transactions to a selection, in place of any that conflict with them.
    pub(in crate::chain) fn add_to(&self, chosen: &mut Vec<Arc<PooledTransaction>>) {
        chosen.retain(|it| {
            self.by_sender.get(&it.sender()).is_none_or(|owed| owed.nonce() < it.nonce())
        });
        chosen.extend(self.by_sender.values().cloned());
    }

    /// Returns the executor's orders for a block that otherwise has at most `max_bytes`.
    pub(in crate::chain) fn listed(&self, max_bytes: usize) -> Option<Listed> {
        let hashes = self.by_sender.values().map(|it| it.hash()).collect();
        let Space { gas, bytes } = self.quota;
        (!self.is_empty()).then_some(Listed { hashes, gas, bytes, max_bytes })
    }
}

impl Chain {
    /// Keeps the list of a member, unless it has sent a later one. Invalid entries are left out.
    ///
    /// # Errors
    /// The member's lists change too often, or the node is shutting down.
    pub async fn receive_list(&self, from: NodeId, list: InclusionList) -> Result<(), PeerRefusal> {
        let (InclusionList { version, transactions }, now) = (list, Instant::now());
        {
            let mut received = self.lists.received.lock();
            received.retain(|_, list| list.last.elapsed() < LIFETIME);
            match received.get_mut(&from) {
                Some(known) if known.version > version => return Ok(()),
                Some(known) if known.version == version => {
                    known.last = now;
                    return Ok(());
                }
                Some(known) if known.first.elapsed() < MIN_INTERVAL => {
                    return Err(PeerRefusal::Unavailable("the list changes too often".into()));
                }
                Some(known) => (known.version, known.first, known.last) = (version, now, now),
                None => {
                    let checked = Default::default();
                    received.insert(from, Received { version, first: now, last: now, checked });
                }
            }
        }
        // A transaction with authorizations is never eligible, and each would cost a recovery.
        let raws = transactions.0.into_iter().filter(|raw| !is_set_code(raw));
        let recovered = self.parts.pool.recover_exempt(raws.collect()).await;
        let recovered = recovered.map_err(PeerRefusal::Unavailable)?.into_iter().flatten();
        let mut received = self.lists.received.lock();
        if let Some(known) = received.get_mut(&from).filter(|known| known.checked.0 <= version) {
            known.checked = (version, recovered.map(Arc::new).collect());
        }
        Ok(())
    }

    /// Returns the eligible entries of all lists for a block whose forced transactions are executed.
    ///
    /// Of the transactions with one sender and nonce, the block owes the highest tip: an excuse for that
    /// one is an excuse for the others. A replacement in the mempool competes too.
    pub(in crate::chain) fn owed(&self, frame: &Frame) -> Owed {
        let Some(rules) = self.inclusion_rules(frame.rules) else { return Owed::default() };
        let (pool, quota) = (&self.parts.pool, rules.quota());
        // The measures of the forced transactions include a closing call and the header of their list.
        let (forced, closing) = (&frame.forced, ClosingSpace::PLAIN);
        if forced.gas >= quota.gas + closing.gas
            || forced.bytes >= quota.bytes + closing.bytes + RLP_LIST_HEADER
        {
            return Owed::default();
        }
        let mut entries: AddressMap<Vec<_>> = AddressMap::default();
        let received = self.lists.received.lock();
        let lists = received.values().filter(|list| list.last.elapsed() < LIFETIME);
        for entry in lists.flat_map(|list| &list.checked.1).filter(|it| !is_censored(it)) {
            entries.entry(entry.sender()).or_default().push(entry.clone());
        }
        drop(received);
        let best = entries.into_iter().filter_map(|(sender, entries)| {
            let account = pool.account(sender)?;
            let tipped = |it: Arc<PooledTransaction>| Some((rules.eligible_tip(&it, account)?, it));
            let listed = entries.into_iter().filter_map(tipped).max_by_key(|(tip, _)| *tip)?;
            let pooled = pool.next_of(sender).and_then(tipped).filter(|(tip, _)| *tip >= listed.0);
            Some((sender, pooled.unwrap_or(listed).1))
        });
        Owed { by_sender: best.collect(), quota }
    }
}
