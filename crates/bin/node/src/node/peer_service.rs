//! Handles the requests of other nodes: hellos, transactions, inclusion lists, block shares, and
//! checkpoints and acceptances to sign.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes};
use ande_batcher::CheckpointService;
use ande_consensus_api::{SeenVotes, SubmitError, TransactionIngress, View};
use ande_l1::L1View;
use ande_net::peer::{
    CheckpointRequest, Hello, InclusionList, PeerHandler, PeerRefusal, Subject, Witness,
};
use ande_primitives::{
    BatchHeader, NodeId, Signature, SignedAcceptance, fees::report_hash, forks::ForkOutlook,
};
use ande_rpc::delay::Collector;
use ande_sequencer::{Chain, NextReports};
use ande_store::Store;
use async_trait::async_trait;
use tokio::sync::{mpsc, watch};
use tracing::debug;

/// The handler of the peer API.
pub(super) struct PeerService {
    /// The fixed fields of the hello. The others are filled in for each request.
    pub(super) hello: Hello,
    pub(super) l1: watch::Receiver<L1View>,
    pub(super) store: Store,
    pub(super) view: watch::Receiver<View>,
    pub(super) seen: SeenVotes,
    pub(super) forks: watch::Receiver<ForkOutlook>,
    pub(super) reports: watch::Receiver<NextReports>,
    pub(super) ingress: Arc<dyn TransactionIngress>,
    pub(super) chain: Arc<Chain>,
    /// The queue to the consensus engine.
    pub(super) shares: mpsc::Sender<(NodeId, bytes::Bytes)>,
    /// None where there are no batches.
    pub(super) checkpoints: Option<CheckpointService>,
    pub(super) acceptances: Arc<Collector>,
}

impl PeerService {
    fn checkpoints(&self) -> Result<&CheckpointService, PeerRefusal> {
        let none = || PeerRefusal::Invalid("this chain has no batches".into());
        self.checkpoints.as_ref().ok_or_else(none)
    }
}

#[async_trait]
impl PeerHandler for PeerService {
    async fn hello(&self) -> Hello {
        let votes_from = self.store.votes_from().await.unwrap_or_default();
        let forks = self.forks.borrow().schedule.known();
        let forced = self.l1.borrow().forced.tail;
        let reports = self.reports.borrow().known.iter().map(report_hash).collect();
        let height = self.store.latest();
        let (era, time_ms) = (self.store.era_of(height), ande_util::clock::now_ms());
        Hello { height, votes_from, era, forks, forced, reports, time_ms, ..self.hello.clone() }
    }

    fn witness(&self, Subject { signer, node }: Subject) -> Witness {
        let vote = self.seen.latest(signer).map(|signed| (signed.vote, signed.signature));
        Witness::new(vote, self.view.borrow().peers.contains(&node))
    }

    async fn transactions(
        &self,
        from: NodeId,
        transactions: Vec<Bytes>,
    ) -> Result<(), PeerRefusal> {
        let raws = transactions.into_iter().map(|raw| raw.0).collect();
        for outcome in self.ingress.submit_from(from, raws).await {
            match outcome {
                Ok(_) => {}
                // One rejected transaction is no reason for the peer to send the others again.
                Err(SubmitError::Rejected(reason)) => {
                    debug!(peer = %from, reason, "rejected a transaction from a peer");
                }
                Err(SubmitError::Unavailable(reason)) => {
                    return Err(PeerRefusal::Unavailable(reason));
                }
            }
        }
        Ok(())
    }

    async fn inclusion_list(&self, from: NodeId, list: InclusionList) -> Result<(), PeerRefusal> {
        self.chain.receive_list(from, list).await
    }

    async fn share(&self, from: NodeId, share: bytes::Bytes) -> Result<(), PeerRefusal> {
        let taken = self.shares.try_send((from, share));
        taken
            .map_err(|_| PeerRefusal::Unavailable("the consensus engine takes no share now".into()))
    }

    async fn compare_batch(&self, from: NodeId, header: BatchHeader) -> Result<(), PeerRefusal> {
        self.checkpoints()?.compare_batch(from, &header).await
    }

    async fn acceptance(&self, tx_hash: B256) -> Result<Option<SignedAcceptance>, PeerRefusal> {
        let own = self.acceptances.own(tx_hash).await;
        own.map_err(|error| PeerRefusal::Unavailable(error.to_string()))
    }

    async fn checkpoint(
        &self,
        from: NodeId,
        request: CheckpointRequest,
    ) -> Result<Signature, PeerRefusal> {
        self.checkpoints()?.checkpoint(from, request).await
    }
}
