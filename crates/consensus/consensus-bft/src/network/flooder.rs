//! A hostile peer for tests: it floods the consensus network with forged votes.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use alloy_primitives::{U256, keccak256};
use ande_primitives::NodeId;
use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _};
use libp2p::{
    PeerId, gossipsub,
    swarm::{SwarmEvent, dial_opts::DialOpts},
};
use malachitebft_codec::Codec as _;
use malachitebft_core_consensus::SignedConsensusMsg;
use malachitebft_core_types::{NilOrVal, SignedMessage};
use malachitebft_network::{
    BoxError, Channel, NetworkIdentity, PeerIdExt as _, behaviour::NetworkEvent,
};
use tokio_util::task::AbortOnDropHandle;

use super::{config::config, message::Message, rates::Rates, swarm};
use crate::{
    BftConfig,
    address::{keypair, peer_id},
    codec::Codec,
    context::{BlockHash, Ctx, Vote},
};

const REDIAL: Duration = Duration::from_millis(250);
/// Pause while there is nothing to forge, nobody to send to, or no free space in the send queues.
const PAUSE: Duration = Duration::from_millis(2);
/// Votes that are published between two polls of the connections.
const BATCH: usize = 32;

/// Takes the last vote that it has heard, and republishes it with changing block hashes as fast as it can. It stops when it
/// is dropped.
#[derive(Debug)]
pub struct Flooder {
    sent: Arc<AtomicU64>,
    _task: AbortOnDropHandle<()>,
}

impl Flooder {
    /// Joins the network with the node key and the address of `engine`, and keeps dialling `targets`.
    ///
    /// # Errors
    /// A key is invalid, or the address is in use.
    pub fn start(engine: &BftConfig, targets: &[(NodeId, SocketAddr)]) -> Result<Self, BoxError> {
        // Any proof will do: a node ignores a proof that it cannot decode.
        let (keys, proof) = (keypair(&engine.node_key)?, Bytes::from_static(b"proof"));
        let identity = NetworkIdentity::new_validator("flooder".into(), keys, String::new(), proof);
        let (config, rates) = (config(engine), Rates::new(engine));
        let mut swarm =
            swarm::listen(&config, rates, Default::default(), &identity, &mut Default::default())?;
        let mut peers: Vec<(PeerId, SocketAddr)> = Vec::new();
        for (node, address) in targets {
            let peer = peer_id(*node)?.to_libp2p();
            swarm.behaviour_mut().listed.allow_peer(peer);
            peers.push((peer, *address));
        }
        let topic = Channel::Consensus.to_gossipsub_topic(&config.channel_names);
        let sent = Arc::new(AtomicU64::new(0));
        let counter = sent.clone();
        let task = tokio::spawn(async move {
            let (mut heard, mut next_dial) = (None, Instant::now());
            loop {
                while let Some(Some(event)) = swarm.next().now_or_never() {
                    heard = vote_in(event).or(heard);
                }
                if Instant::now() >= next_dial {
                    next_dial = Instant::now() + REDIAL;
                    for (peer, address) in &peers {
                        let addresses = vec![swarm::multiaddr(*address)];
                        let options =
                            DialOpts::peer_id(*peer).addresses(addresses).allocate_new_port();
                        // Fails while the peer is connected.
                        let _ = swarm.dial(options.build());
                    }
                }
                let is_connected = swarm.connected_peers().next().is_some();
                let mut publish = |vote| {
                    let forged = forge(vote, counter.load(Ordering::Relaxed))?;
                    swarm.behaviour_mut().gossip.publish(topic.clone(), forged).ok()?;
                    Some(counter.fetch_add(1, Ordering::Relaxed))
                };
                match heard.as_ref().filter(|_| is_connected) {
                    Some(vote) if (0..BATCH).all(|_| publish(vote).is_some()) => {
                        tokio::task::yield_now().await;
                    }
                    _ => tokio::time::sleep(PAUSE).await,
                }
            }
        });
        Ok(Self { sent, _task: AbortOnDropHandle::new(task) })
    }

    /// The number of forged votes that it has published.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }
}

fn vote_in(event: SwarmEvent<NetworkEvent>) -> Option<SignedMessage<Ctx, Vote>> {
    let SwarmEvent::Behaviour(NetworkEvent::GossipSub(gossipsub::Event::Message {
        message, ..
    })) = event
    else {
        return None;
    };
    match Message::decode(Channel::Consensus, message.data.into())? {
        Message::Vote(vote) => Some(vote),
        _ => None,
    }
}

fn forge(vote: &SignedMessage<Ctx, Vote>, count: u64) -> Option<Bytes> {
    let mut forged = vote.clone();
    forged.message.value =
        NilOrVal::Val(BlockHash(keccak256(U256::from(count).to_be_bytes::<32>())));
    Codec.encode(&SignedConsensusMsg::Vote(forged)).ok()
}
