//! Sends this node's blocks as [shares](crate::shares), and relays and reassembles the shares of
//! other proposers.

use std::{collections::HashMap, sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_consensus_api::{PeerAddress, StartHeight};
use ande_primitives::{EpochSet, Era, NodeId, Round};
use bytes::Bytes;
use malachitebft_codec::Codec as _;
use tokio::{sync::Semaphore, task::JoinSet, time::Instant};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::{Service, shared::Shared, stake::is_quorum, state::Report, streamed::StreamedBlock};
use crate::{
    codec::Codec,
    shares::{Coding, Collector, Enough, Manifest, Share, Way},
    wire::{Init, ProposalPart, StreamKey},
};

/// Once half of the shares are delivered and no further delivery finishes within this timeout, the
/// proposer publishes the rest itself. Before that, the proposer's uplink is the bottleneck, and
/// publishing would send each share to every peer over that uplink.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum number of concurrent share requests to one node. A node accepts few requests at a time,
/// and a validator with a large stake gets a hundred shares.
const MAX_SHARES_IN_FLIGHT: usize = 16;

impl Service {
    /// Returns the connected validators that accept shares, with their node ids. The list is empty
    /// unless those validators and this node form a quorum, because the others cannot vote for a
    /// block that is sent in shares.
    pub(super) fn relays(&self, set: &EpochSet) -> Vec<(Address, NodeId)> {
        let Some(links) = &self.shared.links else { return Vec::new() };
        let connected = self.shared.view.borrow().peers.clone();
        let takes_shares = |peer: &&PeerAddress| {
            connected.contains(&peer.node_id) && links.takes_shares(peer.node_id)
        };
        let peers = self.peers.borrow();
        let relays: Vec<_> =
            peers.iter().filter(takes_shares).map(|peer| (peer.signer, peer.node_id)).collect();
        let signers = relays.iter().map(|(signer, _)| *signer).chain([self.shared.address]);
        if is_quorum(set, &signers.collect()) { relays } else { Vec::new() }
    }

    pub(super) fn on_handed(&mut self, from: NodeId, message: Bytes) {
        match Codec.decode(message) {
            Ok(ProposalPart::Share(share)) => self.on_handed_share(from, *share),
            _ => debug!(%from, "a peer sent an invalid message instead of a share"),
        }
    }

    /// Starts collecting shares for the next height, beginning with those that arrived early.
    pub(super) fn collect_shares(&mut self, start: StartHeight) {
        let early = self.state.early_shares.take(start.height);
        self.state.shares = Some(Collector::new(start, self.shared.address));
        early.into_iter().for_each(|(from, share)| self.on_handed_share(from, share));
    }

    fn on_handed_share(&mut self, from: NodeId, share: Share) {
        let height = share.manifest.height;
        let known = self.state.shares.as_ref().map(|collector| &collector.start);
        let Some(start) = known.filter(|start| start.height >= height) else {
            self.state.early_shares.push(from, height, share.bytes.len(), (from, share));
            return;
        };
        if self.node_of(start.proposer(Round(0))).is_none_or(|node| node == from) {
            self.on_share(&share, Way::Handed);
        }
    }

    pub(super) fn on_share(&mut self, share: &Share, way: Way) {
        let Some(collector) = &mut self.state.shares else { return };
        let (proposer, era) = (collector.start.proposer(Round(0)), collector.start.set.era);
        if collector.start.height != share.manifest.height || proposer == self.shared.address {
            return;
        }
        let taken = match collector.take(&self.shared.verifier, share, way) {
            Ok(taken) => taken,
            Err(error) => return debug!(%error, "a share was dropped"),
        };
        if taken.publish {
            publish(&self.shared, share.clone());
        }
        if let Some(enough) = taken.enough {
            let report = self.report.clone();
            self.spawn_blocking(move || match join(&enough, proposer, era) {
                Ok(streamed) => _ = report.send(streamed),
                Err(error) => {
                    warn!(%proposer, error, "a block reassembled from shares was dropped")
                }
            });
        }
    }
}

/// Decodes the shares into a block, reported as if its proposer had streamed it.
fn join(enough: &Enough, proposer: Address, era: Era) -> Result<Report, String> {
    let Manifest { height, block_hash, length, signature, .. } = enough.manifest;
    let init =
        Init { height, round: Round(0), pol_round: None, proposer, block_hash, length, signature };
    let bytes = enough.join().map_err(|error| error.to_string())?;
    Ok(Report::Streamed(Box::new(StreamedBlock::decode(init, proposer, era, &bytes)?)))
}

fn publish(shared: &Shared, share: Share) {
    let key = StreamKey { height: share.manifest.height, round: Round(0), nonce: 0 };
    shared.publish(key, ProposalPart::Share(Box::new(share)));
}

/// Sends this node's block for round 0 in shares. Returns `None` if the block must be streamed.
pub(super) async fn send(
    shared: &Arc<Shared>,
    relays: &[(Address, NodeId)],
    coding: Coding,
) -> Option<()> {
    let shares = coding.sign(&shared.signer).await?;
    let Manifest { height, needed, total, .. } = shares.first()?.1.manifest;
    let (mut sending, is_late) = (JoinSet::new(), CancellationToken::new());
    let mut turns = HashMap::new();
    for (relay, share) in shares {
        let (_, node) = relays.iter().find(|(signer, _)| *signer == relay)?;
        let turns =
            turns.entry(*node).or_insert_with(|| Arc::new(Semaphore::new(MAX_SHARES_IN_FLIGHT)));
        sending.spawn(hand_over(shared.clone(), (*node, turns.clone()), share, is_late.clone()));
    }
    let latest =
        Instant::now() + HAND_OVER_TIMEOUT.max(shared.config.timing.now().propose_timeout / 4);
    let mut late = latest;
    let mut handed_over = 0;
    while !sending.is_empty() {
        tokio::select! {
            Some(is_taken) = sending.join_next() => handed_over += usize::from(is_taken.unwrap_or(false)),
            () = tokio::time::sleep_until(late), if !is_late.is_cancelled() => is_late.cancel(),
        }
        if 2 * sending.len() <= total {
            late = latest.min(Instant::now() + HAND_OVER_TIMEOUT);
        }
    }
    info!(height = height.0, shares = total, needed, handed_over, "block sent in shares");
    Some(())
}

/// Sends a share to its relay, or publishes it if that fails. Returns whether the relay accepted
/// it.
async fn hand_over(
    shared: Arc<Shared>,
    (node, turns): (NodeId, Arc<Semaphore>),
    share: Share,
    is_late: CancellationToken,
) -> bool {
    let message = Codec.encode(&ProposalPart::Share(Box::new(share.clone())));
    if let (Some(links), Ok(message)) = (&shared.links, message) {
        let handing = async {
            let _turn = turns.acquire().await;
            links.hand_over(node, message).await
        };
        if is_late.run_until_cancelled(handing).await == Some(true) {
            return true;
        }
    }
    publish(&shared, share);
    false
}
