//! Polls the other validators until they know the new entries of the forced queue, so that the next
//! block can include them.
//!
//! A validator that does not know an entry cannot vote for its block, and the proposer would lose
//! its window. So a quorum must confirm the entry and no validator may deny it. A false
//! confirmation then changes nothing, and a false denial delays the entry by [`settling`].

use std::{collections::HashMap, sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_l1::{L1Config, L1View};
use ande_peer::{Hello, PeerClient, PeerTarget};
use ande_primitives::Member;
use ande_store::Store;
use futures::future::join_all;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Node, chain::ChainServices};

/// A validator that takes longer to respond counts as offline.
const HELLO_TIMEOUT: Duration = Duration::from_millis(750);

/// The time after which every other node has polled L1 too.
pub(super) fn settling(config: &L1Config) -> Duration {
    config.idle_interval.max(config.poll_interval).saturating_mul(2)
}

pub(super) struct ForcedWatch {
    signer: Address,
    store: Store,
    client: Arc<PeerClient>,
    l1: watch::Receiver<L1View>,
    settling: Duration,
    /// Delay between two requests to one node.
    pause: Duration,
    /// The number of entries that each validator last reported, by validator id.
    answers: HashMap<u32, u64>,
    shared: watch::Sender<u64>,
}

impl ForcedWatch {
    /// None for a node that proposes nothing.
    pub(super) fn of(node: &Node, chain: &ChainServices) -> Option<Self> {
        Some(Self {
            signer: node.keys.signer()?,
            store: node.store.clone(),
            client: node.peer_client.clone(),
            l1: node.l1.clone(),
            settling: settling(&node.config.l1),
            pause: node.config.l1.poll_interval / 4,
            answers: HashMap::new(),
            shared: chain.shared_forced.clone(),
        })
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        let asking = async {
            while let Some(tail) = self.new_tail().await {
                if let Some(known) = self.ask_all(tail).await {
                    self.shared.send_modify(|shared| *shared = known.max(*shared));
                }
                tokio::time::sleep(self.pause).await;
            }
            // The L1 reader has ended, and its service reports the error.
            std::future::pending::<()>().await;
        };
        stop.run_until_cancelled(asking).await;
    }

    /// Waits until the final queue has an entry that blocks may not include yet. Returns the length
    /// of the queue.
    async fn new_tail(&mut self) -> Option<u64> {
        let (shared, settling) = (*self.shared.borrow(), self.settling);
        let has_new = |view: &L1View| view.forced.tail > view.forced.settled(settling).max(shared);
        self.l1.wait_for(has_new).await.ok().map(|view| view.forced.tail)
    }

    async fn ask_all(&mut self, tail: u64) -> Option<u64> {
        let set = self.store.set_at(self.store.latest().next()).await.ok()??;
        set.committee.index_of(self.signer)?;
        let members = set.committee.members();
        let answers = join_all(members.iter().map(|member| self.ask(member, tail))).await;
        let answers = || members.iter().zip(&answers).filter_map(|(who, it)| Some((who, (*it)?)));
        self.answers = answers().map(|(who, known)| (who.id, known)).collect();
        let weight = answers().map(|(who, _)| who.weight).sum();
        let least = answers().map(|(_, known)| known).min();
        least.filter(|_| set.quorum.is_reached(weight, set.committee.total_weight()))
    }

    /// How many of `tail` entries a member knows.
    async fn ask(&self, member: &Member, tail: u64) -> Option<u64> {
        if member.signer == self.signer || self.answers.get(&member.id) == Some(&tail) {
            return Some(tail);
        }
        Some(hello_of(member, &self.client, &self.l1).await?.forced.min(tail))
    }
}

/// Requests a member's hello. Returns `None` if its node does not respond in time.
pub(super) async fn hello_of(
    member: &Member,
    client: &PeerClient,
    l1: &watch::Receiver<L1View>,
) -> Option<Hello> {
    let validator = l1.borrow().endpoint_of(member)?.clone();
    let target = PeerTarget::new(validator.node_id, &validator.rpc_endpoint).ok()?;
    let hello = tokio::time::timeout(HELLO_TIMEOUT, client.hello(&target.url, target.node_id));
    hello.await.ok()?.ok()
}
