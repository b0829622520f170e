//! Polls the other validators until they know the new entries of the forced queue, so that the next
//! block can include them.
//!
//! A validator that does not know an entry cannot vote for its block, and the proposer would lose
//! its window. So a quorum must confirm the entry and no validator may deny it. A false
//! confirmation then changes nothing, and a false denial delays the entry by the
//! [propagation time](ande_l1::L1Config::propagation_time).

use std::collections::HashMap;

use ande_l1::L1View;
use ande_primitives::Member;
use futures::future::join_all;
use tokio::sync::watch;

use crate::parts::ValidatorParts;

/// Publishes in `shared` how many entries of the forced queue the other validators know. Never
/// returns.
pub async fn watch_forced_queue(node: ValidatorParts, shared: watch::Sender<u64>) {
    let pause = node.config.poll_interval / 4;
    let mut watch = ForcedWatch { node, responses: HashMap::new(), shared };
    while let Some(tail) = watch.new_tail().await {
        if let Some(known) = watch.poll_all(tail).await {
            watch.shared.send_modify(|shared| *shared = known.max(*shared));
        }
        tokio::time::sleep(pause).await;
    }
    // The L1 reader has ended, and its service reports the error.
    std::future::pending().await
}

struct ForcedWatch {
    node: ValidatorParts,
    /// The number of entries that each validator last reported, by validator id.
    responses: HashMap<u32, u64>,
    shared: watch::Sender<u64>,
}

impl ForcedWatch {
    /// Waits until the final queue has an entry that blocks may not include yet. Returns the length
    /// of the queue.
    async fn new_tail(&mut self) -> Option<u64> {
        let (shared, settling) = (*self.shared.borrow(), self.node.config.propagation_time());
        let has_new = |view: &L1View| view.forced.tail > view.forced.settled(settling).max(shared);
        self.node.l1.wait_for(has_new).await.ok().map(|view| view.forced.tail)
    }

    async fn poll_all(&mut self, tail: u64) -> Option<u64> {
        let set = self.node.store.set_at(self.node.store.latest().next()).await.ok()??;
        set.committee.index_of(self.node.signer)?;
        let members = set.committee.members();
        let responses = join_all(members.iter().map(|member| self.poll(member, tail))).await;
        let responses =
            || members.iter().zip(&responses).filter_map(|(who, it)| Some((who, (*it)?)));
        self.responses = responses().map(|(who, known)| (who.id, known)).collect();
        let weight = responses().map(|(who, _)| who.weight).sum();
        let least = responses().map(|(_, known)| known).min();
        least.filter(|_| set.quorum.is_reached(weight, set.committee.total_weight()))
    }

    /// Returns how many of `tail` entries a member knows.
    async fn poll(&self, member: &Member, tail: u64) -> Option<u64> {
        if member.signer == self.node.signer || self.responses.get(&member.id) == Some(&tail) {
            return Some(tail);
        }
        Some(self.node.hello(member).await?.forced.min(tail))
    }
}
