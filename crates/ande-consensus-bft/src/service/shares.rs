//! Blocks in [shares](crate::shares): ours go out, those of others are passed on and joined.

use std::{collections::HashMap, sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_consensus::StartHeight;
use ande_primitives::{NodeId, Round};
use bytes::Bytes;
use malachitebft_codec::Codec as _;
use tokio::{sync::Semaphore, task::JoinSet, time::Instant};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::{Service, Shared, state::Report, streamed::StreamedBlock};
use crate::{
    codec::Codec,
    shares::{Coding, Collector, Enough, Manifest, Share, Way},
    wire::{Init, ProposalPart, StreamKey},
};

/// When half of the shares are taken and no further one for so long, the proposer publishes the rest itself. While most
/// are under way its own link is the narrow one, and publishing would send each share to everybody over it.
const HAND_OVER: Duration = Duration::from_millis(500);
/// Shares on their way to one node: it takes few requests at a time, and a large validator gets a hundred.
const AT_ONCE: usize = 16;

impl Service {
    /// The validators that are connected, with their nodes; none if one connected node would not understand shares.
    pub(super) fn relays(&self) -> Vec<(Address, NodeId)> {
        let connected = self.shared.view.borrow().peers.clone();
        let links = self.shared.links.as_ref();
        if !links.is_some_and(|links| connected.iter().all(|node| links.takes_shares(*node))) {
            return Vec::new();
        }
        let peers = self.peers.borrow();
        let peers = peers.iter().filter(|peer| connected.contains(&peer.node_id));
        peers.map(|peer| (peer.signer, peer.node_id)).collect()
    }

    pub(super) fn on_handed(&mut self, from: NodeId, message: Bytes) {
        match Codec.decode(message) {
            Ok(ProposalPart::Share(share)) => self.on_share(from, *share, Way::Handed),
            _ => debug!(%from, "what was handed over is no share"),
        }
    }

    /// The next height is known.
    pub(super) fn collect_shares(&mut self, start: StartHeight) {
        let early = self.state.early_shares.take(start.height, &self.peers.borrow());
        self.state.shares = Some(Collector::new(start, self.shared.address));
        early.into_iter().for_each(|(from, share, way)| self.on_share(from, share, way));
    }

    pub(super) fn on_share(&mut self, from: NodeId, share: Share, way: Way) {
        let height = share.manifest.height;
        let known = self.state.shares.as_ref().map(|collector| &collector.start);
        let Some(start) = known.filter(|start| start.height >= height) else {
            return self.state.early_shares.keep(
                &self.shared.domain,
                &self.peers.borrow(),
                (from, share, way),
            );
        };
        let proposer = start.proposer(Round(0));
        if start.height > height
            || proposer == self.shared.address
            || way == Way::Handed && self.node_of(proposer).is_some_and(|node| node != from)
        {
            return;
        }
        let Some(collector) = &mut self.state.shares else { return };
        let taken = match collector.take(&self.shared.domain, &share, way) {
            Ok(taken) => taken,
            Err(error) => return debug!(%from, %error, "a share was dropped"),
        };
        if taken.publish {
            publish(&self.shared, share);
        }
        if let Some(enough) = taken.enough {
            let report = self.report.clone();
            self.tasks.spawn_blocking(move || match join(&enough, proposer) {
                Ok(streamed) => _ = report.send(streamed),
                Err(error) => warn!(%proposer, error, "a block in shares was dropped"),
            });
        }
    }
}

/// The block as if its proposer had streamed it.
fn join(enough: &Enough, proposer: Address) -> Result<Report, String> {
    let Manifest { height, block_hash, length, signature, .. } = enough.manifest;
    let init =
        Init { height, round: Round(0), pol_round: None, proposer, block_hash, length, signature };
    let bytes = enough.join().map_err(|error| error.to_string())?;
    Ok(Report::Streamed(Box::new(StreamedBlock::decode(init, proposer, &bytes)?)))
}

fn publish(shared: &Shared, share: Share) {
    let key = StreamKey { height: share.manifest.height, round: Round(0), nonce: 0 };
    shared.publish(key, ProposalPart::Share(Box::new(share)));
}

/// Sends our block of the first round in shares; none when it has to be streamed.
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
        let turns = turns.entry(*node).or_insert_with(|| Arc::new(Semaphore::new(AT_ONCE)));
        sending.spawn(hand_over(shared.clone(), (*node, turns.clone()), share, is_late.clone()));
    }
    let latest = Instant::now() + HAND_OVER.max(shared.config.propose_timeout / 4);
    let mut late = latest;
    let mut handed_over = 0;
    while !sending.is_empty() {
        tokio::select! {
            Some(is_taken) = sending.join_next() => handed_over += usize::from(is_taken.unwrap_or(false)),
            () = tokio::time::sleep_until(late), if !is_late.is_cancelled() => is_late.cancel(),
        }
        if 2 * sending.len() <= total {
            late = latest.min(Instant::now() + HAND_OVER);
        }
    }
    info!(height = height.0, shares = total, needed, handed_over, "block sent in shares");
    Some(())
}

/// Whether the node took it.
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
