//! The transport, over real sockets.

mod admission;

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use ande_net::peer::PROTOCOL_VERSION;
use ande_primitives::NodeKey;
use ande_util::telemetry::RejectionLabels;
use bytes::Bytes;
use malachitebft_network::{
    Channel, Config, Event, PeerIdExt as _,
    handle::{CtrlHandle, RecvHandle},
};
use malachitebft_sync::RawMessage;

use super::{
    admission::{Admit, Decision, Envelope},
    forwarding::LARGE,
    handshakes::advertised_name,
    rates::Rates,
    rejection::Rejection,
    roster::Roster,
    *,
};
use crate::{
    address::{keypair, peer_id},
    test_support::key,
};

const TIMEOUT: Duration = Duration::from_secs(60);
/// A block time at which gossip uses a mesh.
const FAST_BLOCKS: Duration = Duration::from_millis(200);
const DATA: Bytes = Bytes::from_static(b"data");
const FORGED: Bytes = Bytes::from_static(b"forged");

type Running = (RecvHandle, CtrlHandle);

/// Rejects the message `FORGED` as badly signed, and accepts all other bytes.
struct Lenient;

impl Admit for Lenient {
    fn admit(
        &mut self,
        message: &Envelope,
        _: &Roster,
        _: Option<&Progress>,
        _: Instant,
    ) -> Decision {
        if message.data == FORGED {
            Decision::Reject(Rejection::Signature)
        } else {
            Decision::Accept
        }
    }
}

/// A node that is not started yet.
struct Node(BftConfig);

impl Node {
    fn new(seed: u8) -> Self {
        let (listen, node_key) = (unused(), NodeKey::from_seed(&[seed; 32]));
        Self(BftConfig {
            listen,
            node_key,
            timing: crate::Timing {
                block_time: FAST_BLOCKS,
                ..crate::config::tests::config().timing.now()
            }
            .into(),
            ..crate::config::tests::config()
        })
    }

    fn identity(&self) -> NetworkIdentity {
        let keys = keypair(&self.0.node_key).unwrap();
        NetworkIdentity::new_validator("node".into(), keys, String::new(), DATA)
    }

    fn rates(&self) -> Rates {
        Rates::new(&self.0)
    }

    /// The node's port tells its metrics apart from those of other nodes.
    fn registry(&self) -> SharedRegistry {
        SharedRegistry::global().with_moniker(self.0.listen.port().to_string())
    }

    fn at(&self, address: impl ToString) -> PeerAddress {
        let (node_id, signer) = (self.0.node_key.id(), key(1).address());
        PeerAddress { node_id, signer, address: address.to_string() }
    }

    fn start(&self, peers: &watch::Sender<Vec<PeerAddress>>) -> Handle {
        self.start_with(config::forwarding_delay(self.0.timing.now()), peers)
    }

    fn start_with(&self, delay: Duration, peers: &watch::Sender<Vec<PeerAddress>>) -> Handle {
        let config = config::config(&self.0);
        let policy = Policy {
            admission: Box::new(Lenient),
            progress: watch::channel(None).1,
            rates: self.rates(),
            metrics: self.0.metrics.clone(),
        };
        traffic::start(
            config,
            delay,
            &self.identity(),
            peers.subscribe(),
            self.0.endpoints.clone(),
            policy,
            &self.registry(),
        )
        .unwrap()
    }

    /// With peers of these seeds. Only it dials, so it has one connection to each.
    fn start_among(&self, seeds: [u8; 4]) -> (Running, [Running; 4]) {
        let others = seeds.map(Self::new);
        let listed = watch::Sender::new(others.iter().map(|it| it.at(it.0.listen)).collect());
        let of_others = watch::Sender::new(vec![self.at(unused())]);
        let others = others.map(|it| it.start(&of_others).split());
        (self.start(&listed).split(), others)
    }

    /// Starts Malachite's own network loop, which advertises the name `moniker` and dials `other`.
    async fn start_malachite(&self, moniker: String, other: &Self) -> Handle {
        let address = other.0.listen;
        let other = peer_id(other.0.node_key.id()).unwrap().to_libp2p();
        let persistent_peers = vec![swarm::multiaddr(address).with_p2p(other).unwrap()];
        let mut config = Config { persistent_peers, ..config::config(&self.0) };
        config.discovery.persistent_peers_only = true;
        let identity = NetworkIdentity { moniker, ..self.identity() };
        malachitebft_network::spawn(identity, config, self.registry()).await.unwrap()
    }
}

/// Starts three nodes of which the ends know only the middle one, where large parts wait for
/// `delay`. Returns the ends.
fn line([first, middle, last]: &[Node; 3], delay: Duration) -> (Running, Running) {
    let of_ends = watch::Sender::new(vec![middle.at(middle.0.listen)]);
    let of_middle = watch::Sender::new(vec![first.at(unused()), last.at(unused())]);
    let mut middle = middle.start_with(delay, &of_middle);
    tokio::spawn(async move { while middle.recv().await.is_some() {} });
    [first, last].map(|it| it.start(&of_ends).split()).into()
}

fn unused() -> SocketAddr {
    ([127, 0, 0, 1], ande_test_ports::reserve().unwrap()).into()
}

/// What `pick` makes of the first event that it takes.
async fn next<T>(events: &mut RecvHandle, mut pick: impl FnMut(Event) -> Option<T>) -> T {
    let first = async {
        loop {
            if let Some(picked) = pick(events.recv().await.unwrap()) {
                return picked;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, first).await.unwrap()
}

/// Whether the next news of a peer is that it has come.
async fn comes(events: &mut RecvHandle) -> bool {
    let news = |event| match event {
        Event::PeerConnected(_) => Some(true),
        Event::PeerDisconnected(_) => Some(false),
        _ => None,
    };
    next(events, news).await
}

/// Waits until the one peer has said who it is, proved its key and asked for statuses.
async fn meet(events: &mut RecvHandle) {
    let (mut is_connected, mut has_proved, mut has_asked) = (false, false, false);
    let all = |event| {
        match event {
            Event::PeerConnected(_) => is_connected = true,
            Event::ValidatorProofReceived { proof_bytes, .. } => has_proved = proof_bytes == DATA,
            Event::PeerSubscribed(_, Channel::Sync) => has_asked = true,
            _ => {}
        }
        (is_connected && has_proved && has_asked).then_some(())
    };
    next(events, all).await;
}

/// Waits until a peer asks for statuses.
async fn is_asked(events: &mut RecvHandle) {
    next(events, |it| matches!(it, Event::PeerSubscribed(..)).then_some(())).await;
}

async fn repeat(from: &CtrlHandle, channel: Channel, data: Bytes) {
    loop {
        from.publish(channel, data.clone()).await.unwrap();
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Nothing tells when a peer has named its topics, so this publishes until it is heard.
async fn publish(from: &CtrlHandle, to: &mut RecvHandle, channel: Channel) {
    let heard = next(to, |event| match event {
        Event::ConsensusMessage(on, by, publisher, data) if on == channel => {
            assert_eq!(publisher, Some(by));
            Some((by, data))
        }
        Event::LivenessMessage(on, by, data) if on == channel => Some((by, data)),
        _ => None,
    });
    tokio::select! {
        () = repeat(from, channel, DATA) => {}
        heard = heard => assert_eq!(heard, (from.peer_id(), DATA)),
    }
}

/// One message of each kind.
async fn talk(from: &mut Running, to: &mut Running) {
    for channel in Channel::consensus() {
        publish(&from.1, &mut to.0, *channel).await;
    }
    from.1.broadcast(Channel::Sync, DATA).await.unwrap();
    let status = |event| match event {
        Event::ConsensusMessage(Channel::Sync, _, _, status) => Some(status),
        _ => None,
    };
    assert_eq!(next(&mut to.0, status).await, DATA);

    let sync = |event| if let Event::Sync(message) = event { Some(message) } else { None };
    let asked = from.1.sync_request(to.1.peer_id(), DATA).await.unwrap();
    let RawMessage::Request { request_id, body, .. } = next(&mut to.0, sync).await else {
        panic!("no request");
    };
    to.1.sync_reply(request_id, body).await.unwrap();
    let RawMessage::Response { request_id, body, .. } = next(&mut from.0, sync).await else {
        panic!("no answer");
    };
    assert_eq!((request_id, body), (asked, DATA));
}

#[tokio::test]
async fn a_peer_is_dialled_by_its_host_name_and_both_sides_talk() {
    let (dialer, listener) = (Node::new(1), Node::new(2));
    let by_name = listener.at(format!("localhost:{}", listener.0.listen.port()));
    let mut theirs = listener.start(&watch::Sender::new(vec![dialer.at(unused())])).split();
    let mut ours = dialer.start(&watch::Sender::new(vec![by_name])).split();
    meet(&mut ours.0).await;
    meet(&mut theirs.0).await;
    talk(&mut ours, &mut theirs).await;
    talk(&mut theirs, &mut ours).await;
}

#[tokio::test]
async fn a_peer_with_another_protocol_version_is_disconnected_until_it_is_upgraded() {
    for moniker in ["node,wire=2".to_owned(), format!("node,protocol={}", PROTOCOL_VERSION + 1)] {
        let (node, other) = (Node::new(1), Node::new(2));
        let listed = watch::Sender::new(vec![other.at(unused())]);
        let (mut events, _orders) = node.start(&listed).split();
        let (mut seen, theirs) = other.start_malachite(moniker, &node).await.split();
        // The peer receives this node's identify message, so it can report the mismatch too.
        assert!(comes(&mut seen).await);
        assert!(!comes(&mut events).await, "the peer never counts as connected");
        drop(seen);
        let _ = theirs.wait_shutdown().await;

        let _upgraded = Node::new(2).start(&watch::Sender::new(vec![node.at(node.0.listen)]));
        next(&mut events, |event| matches!(event, Event::PeerConnected(_)).then_some(())).await;
    }
}

#[tokio::test]
async fn messages_get_around_a_missing_link_and_only_large_parts_wait() {
    use Channel::{Liveness, ProposalParts};
    for delay in [Duration::from_secs(1), 2 * TIMEOUT] {
        let ((_first, from), (mut to, _last)) = line(&[1, 2, 3].map(Node::new), delay);
        let mut time_of = async |channel, bytes| {
            let (start, sent) = (Instant::now(), Bytes::from(vec![0; bytes]));
            let heard = next(&mut to, |event| match event {
                Event::ConsensusMessage(on, .., data) | Event::LivenessMessage(on, _, data) => {
                    (on == channel && data == sent).then_some(())
                }
                _ => None,
            });
            tokio::select! {
                () = repeat(&from, channel, sent.clone()) => {}
                () = heard => {}
            }
            start.elapsed()
        };
        time_of(ProposalParts, LARGE - 1).await;
        time_of(Liveness, LARGE).await;
        if delay < TIMEOUT {
            assert!(time_of(ProposalParts, LARGE).await >= delay);
        }
    }
}

#[tokio::test]
async fn a_rejected_message_is_not_relayed() {
    let nodes = [1, 2, 3].map(Node::new);
    let ((_first, from), (mut to, _last)) = line(&nodes, Duration::ZERO);
    let send_both = async {
        loop {
            for message in [FORGED, DATA] {
                from.publish(Channel::Liveness, message).await.unwrap();
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let hear_three = async {
        for _ in 0..3 {
            next(&mut to, |it| matches!(it, Event::LivenessMessage(..)).then_some(())).await;
        }
    };
    tokio::select! {
        () = send_both => {}
        () = hear_three => {}
    }
    let [_, middle, last] =
        nodes.map(|it| it.0.metrics.p2p_rejected.get(&RejectionLabels::new("signature")));
    assert!(middle > 0 && last == 0, "rejected in the middle: {middle}, at the end: {last}");
}

#[tokio::test]
async fn a_peer_that_keeps_sending_invalid_messages_is_banned() {
    let (node, rude) = (Node::new(1), Node::new(2));
    let (mut events, _orders) = node.start(&watch::Sender::new(vec![rude.at(unused())])).split();
    let (mut seen, orders) = rude.start(&watch::Sender::new(vec![node.at(node.0.listen)])).split();
    tokio::spawn(async move { while seen.recv().await.is_some() {} });
    assert!(comes(&mut events).await);
    let flood = async {
        loop {
            orders.publish(Channel::Consensus, FORGED).await.unwrap();
        }
    };
    tokio::select! {
        () = flood => {}
        has_come = comes(&mut events) => assert!(!has_come),
    }
    assert_eq!(node.0.metrics.p2p_bans.get(), 1);
}

#[tokio::test]
async fn a_node_with_many_peers_does_not_send_every_repeat_of_its_status() {
    let ((mut events, orders), mut others) = Node::new(1).start_among([2, 3, 4, 5]);
    for _ in &others {
        is_asked(&mut events).await;
    }
    let (start, mut repeats) = (Instant::now(), 0);
    for status in [DATA; 500].into_iter().chain(["new".into()]) {
        orders.broadcast(Channel::Sync, status).await.unwrap();
    }
    let new = |event| {
        let Event::ConsensusMessage(Channel::Sync, _, _, status) = event else { return None };
        repeats += u32::from(status == DATA);
        (status != DATA).then_some(())
    };
    next(&mut others[0].0, new).await;
    assert!(status_pace::SHORT * repeats.saturating_sub(1) <= start.elapsed(), "{repeats}");
}

#[tokio::test]
async fn a_status_request_right_after_another_is_not_lost() {
    let node = Node::new(1);
    let (_running, mut others) = node.start_among([2, 3, 4, 5]);
    for (events, _) in &mut others {
        is_asked(events).await;
    }
    // A second connection of one peer comes and goes.
    let twin = Node::new(5).start(&watch::Sender::new(vec![node.at(node.0.listen)]));
    is_asked(&mut others[0].0).await;
    drop(twin);
    is_asked(&mut others[0].0).await;
}

#[tokio::test]
async fn a_node_on_a_public_network_dials_no_private_address() {
    let (node, member) = (Node::new(1), Node::new(2));
    node.0.endpoints.restrict();
    let private = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    private.set_nonblocking(true).unwrap();
    let port = private.local_addr().unwrap().port();
    let by_name = Node::new(3).at(format!("localhost:{port}"));
    let listed = watch::Sender::new(vec![member.at(format!("127.0.0.1:{port}")), by_name]);
    let mut ours = node.start(&listed).split();
    // The member can still dial this node.
    let mut theirs = member.start(&watch::Sender::new(vec![node.at(node.0.listen)])).split();
    meet(&mut ours.0).await;
    meet(&mut theirs.0).await;
    talk(&mut ours, &mut theirs).await;
    assert!(private.accept().is_err(), "the node has dialled a private address");

    // The member has also named its listener in the identify protocol.
    let gone = theirs.1.peer_id();
    theirs.1.wait_shutdown().await.unwrap();
    while comes(&mut ours.0).await {}
    let identified = std::net::TcpListener::bind(member.0.listen).unwrap();
    identified.set_nonblocking(true).unwrap();
    ours.1.sync_request(gone, DATA).await.unwrap();
    next(&mut ours.0, |it| matches!(it, Event::SyncRequestFailed { .. }).then_some(())).await;
    assert!(identified.accept().is_err(), "a sync request has dialled a private address");

    node.0.endpoints.adapt(Some(&"http://127.0.0.1".parse().unwrap()), &[]).await;
    let private = tokio::net::TcpListener::from_std(private).unwrap();
    let dialled = tokio::time::timeout(TIMEOUT, private.accept()).await;
    dialled.expect("a node on a private network dials").unwrap();
}

#[tokio::test]
async fn only_listed_peers_get_past_the_handshake() {
    let (node, stranger) = (Node::new(1), Node::new(2));
    let peers = watch::Sender::new(Vec::new());
    let (mut events, _orders) = node.start(&peers).split();
    let (mut seen, _theirs) =
        stranger.start_malachite(advertised_name("node"), &node).await.split();
    let first = next(&mut seen, |event| (!matches!(event, Event::Listening(_))).then_some(event));
    assert!(matches!(first.await, Event::PeerDisconnected(_)));

    peers.send_replace(vec![stranger.at(stranger.0.listen)]);
    assert!(comes(&mut events).await);
    peers.send_replace(Vec::new());
    assert!(!comes(&mut events).await);
}

#[tokio::test]
async fn a_peer_with_a_full_queue_gets_a_new_one() {
    let (node, slow) = (Node::new(1), Node::new(2));
    let (mut events, orders) =
        node.start(&watch::Sender::new(vec![slow.at(slow.0.listen)])).split();
    let (mut seen, _theirs) = slow.start(&watch::Sender::new(vec![node.at(unused())])).split();
    assert!(comes(&mut events).await);
    publish(&orders, &mut seen, Channel::Consensus).await;
    // Nobody reads what it sees.
    let flood = async {
        loop {
            orders.publish(Channel::Consensus, vec![0; 1_000].into()).await.unwrap();
        }
    };
    tokio::select! {
        () = flood => {}
        has_come = comes(&mut events) => assert!(!has_come),
    }
    publish(&orders, &mut seen, Channel::Liveness).await;
}
