//! Keeps strangers from the engine's block sync.
//!
//! The network closes a stranger's connection only when it has said who it is, which it need not do. Until then the sync
//! would serve it blocks, and would ask it alone for blocks if it claimed more of them than honest peers have.

use ande_consensus::PeerAddress;
use async_trait::async_trait;
use malachitebft_engine::{
    network::{NetworkEvent, NetworkMsg, NetworkRef},
    sync::{SyncMsg, SyncRef},
};
use malachitebft_sync::PeerId;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::watch;

use crate::{address::node_id, context::Ctx};

/// The network as the sync gets it: one to which it cannot subscribe.
pub(crate) struct Outgoing(pub NetworkRef<Ctx>);

#[async_trait]
impl Actor for Outgoing {
    type Msg = NetworkMsg<Ctx>;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<Self::Msg>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        if !matches!(message, NetworkMsg::Subscribe(_)) {
            self.0.cast(message)?;
        }
        Ok(())
    }
}

/// Subscribes to the network in its place.
pub(crate) struct Incoming {
    pub network: NetworkRef<Ctx>,
    pub sync: SyncRef<Ctx>,
    pub peers: watch::Receiver<Vec<PeerAddress>>,
}

impl Incoming {
    fn is_stranger(&self, peer: &PeerId) -> bool {
        node_id(peer).is_none_or(|node| self.peers.borrow().iter().all(|it| it.node_id != node))
    }
}

#[async_trait]
impl Actor for Incoming {
    type Msg = NetworkEvent<Ctx>;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<Self::Msg>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _myself: ActorRef<Self::Msg>,
        event: Self::Msg,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        match event {
            // Not for the sync.
            NetworkEvent::Vote(..) | NetworkEvent::ProposalPart(..) => {}
            NetworkEvent::Status(peer, _) | NetworkEvent::PeerSubscribed(peer, _)
                if self.is_stranger(&peer) => {}
            NetworkEvent::SyncRequest(request, peer, _) if self.is_stranger(&peer) => {
                self.network.cast(NetworkMsg::CancelInboundRequest(request))?;
            }
            event => self.sync.cast(SyncMsg::NetworkEvent(event))?,
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use ande_primitives::{Height, NodeKey};
    use malachitebft_engine::network::Status;
    use malachitebft_sync::{InboundRequestId, Request, ValueRequest};
    use tokio::sync::mpsc;

    use super::*;
    use crate::{actors::Forward, address::peer_id, test_support::key};

    async fn inbox<M: ractor::Message>() -> (ActorRef<M>, mpsc::UnboundedReceiver<M>) {
        let (sender, inbox) = mpsc::unbounded_channel();
        (Actor::spawn(None, Forward(sender), ()).await.unwrap().0, inbox)
    }

    #[tokio::test]
    async fn only_listed_peers_are_heard_and_served() {
        let [listed, stranger] = [1, 2].map(|seed| NodeKey::from_seed(&[seed; 32]).id());
        let address =
            PeerAddress { node_id: listed, signer: key(1).address(), address: "a:1".into() };
        let ((network, mut sent), (sync, mut heard)) = (inbox().await, inbox().await);
        let gate = Incoming { network, sync, peers: watch::channel(vec![address]).1 };
        let (gate, _) = Actor::spawn(None, gate, ()).await.unwrap();
        for node in [stranger, listed] {
            let peer = PeerId::from_bytes(&peer_id(node).unwrap().to_bytes()).unwrap();
            let (first, tip) = (Height(1).into(), Height(9).into());
            let request = Request::ValueRequest(ValueRequest::new(first..=tip));
            gate.cast(NetworkEvent::Status(peer, Status::new(tip, first))).unwrap();
            gate.cast(NetworkEvent::SyncRequest(InboundRequestId::new(node), peer, request))
                .unwrap();
        }

        for _ in 0..2 {
            let Some(SyncMsg::NetworkEvent(
                NetworkEvent::Status(peer, _) | NetworkEvent::SyncRequest(_, peer, _),
            )) = heard.recv().await
            else {
                panic!("neither status nor request");
            };
            assert_eq!(node_id(&peer), Some(listed));
        }
        let refused = InboundRequestId::new(stranger);
        let sent = sent.recv().await;
        assert!(matches!(sent, Some(NetworkMsg::CancelInboundRequest(id)) if id == refused));
    }
}
