//! A simulated process as the host of the product's start-up sequence.

use std::{sync::Arc, time::Duration};

use ande_consensus_bft::platform::usable_wal;
use ande_primitives::{EpochSet, Era, Height, Member, Signature};
use ande_signing::slashing_protection::{Host, LastBlock, PeerReport, Posted, Wait};
use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use crate::{Invariant, fault::Kind, node::Node, process::Process, world::sleep};

pub(crate) struct SimulatedHost {
    pub(crate) process: Arc<Process>,
    /// Cancelled when the start-up has shown a reason to wait.
    pub(crate) waits: CancellationToken,
}

impl SimulatedHost {
    /// Twins are Byzantine: they ignore what the peers and the certificates say about their key.
    fn is_honest(&self) -> bool {
        self.process.world.is_honest(self.process.node.key)
    }

    /// The node at a member's endpoint. A load balancer prefers the holder of a signer's lease.
    fn endpoint(&self, member: Member) -> Option<&'static Node> {
        let (world, node) = (self.process.world, self.process.node);
        let nodes = world.reachable(node.index);
        let nodes = nodes.filter(|other| world.keys[other.key].address == member.signer);
        nodes.max_by_key(|other| other.is_active())
    }
}

#[async_trait]
impl Host for SimulatedHost {
    type Error = eyre::Report;

    fn latest(&self) -> Height {
        self.process.node.store.lock().parent().height
    }

    fn era_of(&self, height: Height) -> Era {
        self.process.node.store.lock().era_of(height)
    }

    async fn last_block(&self) -> eyre::Result<Option<LastBlock>> {
        let (world, node) = (self.process.world, self.process.node);
        let store = node.store.lock();
        Ok(store.commits.last().filter(|_| self.is_honest()).map(|last| {
            let age = world.wall_clock(node.index).saturating_sub(last.block.header.timestamp_ms);
            LastBlock { certificate: last.certificate.clone(), age: Duration::from_millis(age) }
        }))
    }

    async fn set_at(&self, height: Height) -> eyre::Result<Option<Arc<EpochSet>>> {
        Ok(self.process.node.store.lock().set_at(height))
    }

    async fn last_set(&self) -> eyre::Result<Option<Arc<EpochSet>>> {
        let store = self.process.node.store.lock();
        Ok(store.l1.as_ref().and_then(|l1| l1.sets.values().next_back().cloned()))
    }

    fn recover_wal(&self, last_vote: Option<(Height, Signature)>) -> eyre::Result<Option<Height>> {
        self.process.check_running()?;
        let (world, node) = (self.process.world, self.process.node);
        let (mut wal, store) = (node.wal.lock(), node.store.lock());
        let usable = usable_wal(&wal.cached, last_vote);
        let end = usable.map_or(0, |(_, end)| end);
        if end < wal.cached.len() {
            world.count("torn WAL repaired");
            wal.truncate(end);
        }
        let logged = usable.map(|(height, _)| height);
        // No crash loses synced data. Only a standby may lack the votes of its key.
        let lacks_votes = node.highest_vote().is_some_and(|vote| {
            vote.height >= store.next()
                && vote.era >= store.era_of(vote.height)
                && logged != Some(vote.height)
        });
        if lacks_votes && !world.signers.contains_key(&node.key) {
            let detail = format!("the WAL of {:?} lacks its votes", self.process);
            world.fail(Invariant::Durability, detail);
        }
        Ok(logged)
    }

    fn remove_wal(&self) -> eyre::Result<()> {
        self.process.node.wal.lock().truncate(0);
        Ok(())
    }

    async fn drop_candidates(&self) -> eyre::Result<()> {
        self.process.world.count("WAL of an ended era removed");
        self.process.node.store.lock().drop_candidates();
        Ok(())
    }

    fn posted(&self) -> Posted {
        match self.process.has_fault(|kind| matches!(kind, Kind::L1Outage)) {
            true => Posted::Unknown,
            false => Posted::UpTo(self.process.world.l1.lock().latest().tip.end_height),
        }
    }

    fn has_block_sources(&self) -> bool {
        false
    }

    async fn ask(&self, member: Member) -> Option<PeerReport> {
        let (world, node) = (self.process.world, self.process.node);
        let delay = 1 + world.random().within(0..world.scenario.latency);
        sleep(delay).await;
        let other = self.endpoint(member)?;
        let vote = other.seen()?.latest(world.keys[node.key].address).filter(|_| self.is_honest());
        let tip = other.store.lock().parent();
        Some(PeerReport { tip: (tip.era, tip.height), vote, has_twin: false })
    }

    fn show(&self, wait: &Wait) {
        self.process.log(format_args!("waits: {wait:?}"));
        match wait {
            Wait::Peers => self.process.world.count("start-up waits for a quorum"),
            Wait::Block(_) => self.process.world.count("start-up finds the records behind"),
            _ => {}
        }
        self.waits.cancel();
    }
}
