//! Which envelopes are [anonymous](crate::network::anonymous).

use super::*;

/// Version and tag of a share.
const SHARE: &str = "\x01\x14";

/// Publishes until the message comes with or without its publisher.
async fn send(
    from: &CtrlHandle,
    to: &mut RecvHandle,
    (channel, text): (Channel, &'static str),
    is_signed: bool,
) {
    let heard = next(to, |event| {
        let Event::ConsensusMessage(on, _, by, data) = event else { return None };
        (on == channel && data == text && by == is_signed.then(|| from.peer_id())).then_some(())
    });
    tokio::select! {
        () = repeat(from, channel, text.into()) => {}
        () = heard => {}
    }
}

async fn vote(from: &CtrlHandle, to: &mut RecvHandle, text: &'static str, is_signed: bool) {
    send(from, to, (Channel::Consensus, text), is_signed).await;
}

#[tokio::test]
async fn anonymous_votes_are_repeated_and_counted_as_before() {
    let node = Node::new(1);
    let ((_events, from), [(mut to, _orders), _others @ ..]) = node.start_among([2, 3, 4, 5]);
    let published = || {
        let (text, own) = (crate::export_metrics(), format!("\"{}\"", node.0.listen.port()));
        assert!(!text.contains("_anonymous_"));
        let parts = ["network_gossipsub_topic_msg_published_total", "/votes", &own];
        let line = text.lines().find(|line| parts.iter().all(|part| line.contains(part)));
        line.unwrap().rsplit(' ').next().unwrap().parse::<u64>().unwrap()
    };
    vote(&from, &mut to, "first", false).await;
    let before = published();
    for _ in 0..2 {
        vote(&from, &mut to, "twice", false).await;
    }
    assert!(published() >= before + 2);
}

#[tokio::test]
async fn votes_are_signed_while_a_peer_may_be_of_the_first_release() {
    let [node, second, third] = [1, 2, 3].map(Node::new);
    let peers = watch::Sender::new(vec![second.at(unused())]);
    let of_others = watch::Sender::new(vec![node.at(node.0.listen)]);
    let (mut events, from) = node.start(&peers).split();
    let (mut to, _second) = second.start(&of_others).split();
    vote(&from, &mut to, "among two", false).await;

    peers.send_modify(|peers| peers.push(third.at(unused())));
    vote(&from, &mut to, "the third was never seen", true).await;
    let new = third.start(&of_others);
    vote(&from, &mut to, "it has come", false).await;
    drop(new);
    while comes(&mut events).await {}
    vote(&from, &mut to, "it has gone", false).await;
    let (mut old, _old) = Node::new(3).start_old(&node, node.0.listen).await.split();
    vote(&from, &mut old, "it is back with the first release", true).await;
}

#[tokio::test]
async fn votes_and_without_a_mesh_shares_get_around_a_missing_link_anonymously() {
    for block_time in [FAST_BLOCKS, Duration::from_secs(8)] {
        let ((_first, from), (mut to, _last)) = ends_of_a_line(block_time, Duration::ZERO);
        vote(&from, &mut to, "vote", false).await;
        send(&from, &mut to, (Channel::ProposalParts, SHARE), block_time == FAST_BLOCKS).await;
        send(&from, &mut to, (Channel::ProposalParts, "another part"), true).await;
    }
}

#[tokio::test]
async fn other_parts_than_shares_are_not_taken_without_their_publisher() {
    let [node, other] = [1, 2].map(Node::new);
    let config = config::config(&other.0);
    let mut sender = swarm::listen(&config, &other.identity(), &mut Default::default()).unwrap();
    let (mut events, orders) =
        node.start(&watch::Sender::new(vec![other.at(other.0.listen)])).split();
    sender.behaviour_mut().listed.allow_peer(orders.peer_id().to_libp2p());
    tokio::spawn(async move {
        while sender.next().await.is_some() {
            for part in ["another part", SHARE] {
                let topic = Channel::ProposalParts.to_gossipsub_topic(&config.channel_names);
                let data = anonymous::with_nonce(part.as_bytes());
                // Fails until the node has named its topics.
                let _ = sender.behaviour_mut().anonymous.publish(topic, data);
            }
        }
    });
    let part =
        |event| if let Event::ConsensusMessage(.., part) = event { Some(part) } else { None };
    assert_eq!(next(&mut events, part).await, SHARE);
}
