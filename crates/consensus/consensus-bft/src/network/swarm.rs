//! Builds the libp2p swarm: TCP, Noise, Yamux, the allowlist of peers, and Malachite's protocols.

#![expect(unreachable_code, reason = "the derive macro converts events that cannot occur")]

use std::net::SocketAddr;

use libp2p::{
    Multiaddr, SwarmBuilder, Transport,
    allow_block_list::{self, AllowedPeers},
    core::upgrade::Version,
    multiaddr::Protocol,
    noise,
    swarm::NetworkBehaviour,
    tcp, yamux,
};
use malachitebft_metrics::Registry;
use malachitebft_network::{
    BoxError, Config, NetworkIdentity, PubSubProtocol,
    behaviour::{self as library, NetworkEvent},
};

use super::{
    gossip::gossip,
    handshakes::advertised_name,
    keep_warm::{KeepWarm, Warmth},
    metered::MeteredGossip,
    rates::Rates,
    slots::Slots,
};

pub(super) type Swarm = libp2p::Swarm<Behaviour>;

#[derive(NetworkBehaviour)]
#[behaviour(to_swarm = "NetworkEvent")]
pub(super) struct Behaviour {
    /// Comes first, so that no protocol learns of a connection that it rejects.
    pub listed: allow_block_list::Behaviour<AllowedPeers>,
    pub slots: Slots,
    /// All protocols except gossip.
    pub protocols: library::Behaviour,
    pub gossip: MeteredGossip,
}

/// Creates a listening swarm whose allowlist is empty.
pub(super) fn listen(
    config: &Config,
    rates: Rates,
    warmth: Warmth,
    identity: &NetworkIdentity,
    registry: &mut Registry,
) -> Result<Swarm, BoxError> {
    let without_gossip = Config { pubsub_protocol: PubSubProtocol::Broadcast, ..config.clone() };
    let advertised =
        NetworkIdentity { moniker: advertised_name(&identity.moniker), ..identity.clone() };
    let mut protocols =
        library::Behaviour::new_with_metrics(&without_gossip, &advertised, registry)?;
    // Malachite's limits do not tell members from other peers, so `Slots` replaces them.
    *protocols.connection_limits.limits_mut() = Default::default();
    let gossip = MeteredGossip::new(gossip(config, &identity.keypair, registry)?, rates);
    let proof = identity.validator.as_ref().and_then(|validator| validator.proof_bytes.clone());
    if let Some((proofs, proof)) = protocols.validator_proof.as_mut().zip(proof) {
        proofs.set_proof(proof);
    }
    let transport = sockets()
        .upgrade(Version::V1Lazy)
        .authenticate(noise::Config::new(&identity.keypair)?)
        .multiplex(yamux::Config::default())
        .map(move |(peer, muxer), _| (peer, KeepWarm::new(muxer, warmth)));
    let mut swarm = SwarmBuilder::with_existing_identity(identity.keypair.clone())
        .with_tokio()
        .with_other_transport(|_| transport)?
        .with_bandwidth_metrics(registry)
        .with_behaviour(|_| Behaviour {
            listed: Default::default(),
            slots: Slots::default(),
            protocols,
            gossip,
        })?
        .with_swarm_config(|it| it.with_idle_connection_timeout(config.idle_connection_timeout))
        .build();
    swarm.listen_on(config.listen_addr.clone())?;
    Ok(swarm)
}

/// How long sent bytes may stay unconfirmed, in milliseconds: as long as the protocols wait before they close a
/// connection. Closing waits for these bytes, which the system would send again for a quarter of an hour.
#[cfg(target_os = "linux")]
const UNCONFIRMED_MS: u32 = 10_000;

fn sockets() -> impl Transport<
    Output = tcp::tokio::TcpStream,
    Error: Send + Sync + 'static,
    Dial: Send,
    ListenerUpgrade: Send,
> + Send
+ Unpin {
    tcp::tokio::Transport::new(tcp::Config::new().nodelay(true)).and_then(|socket, _| async {
        #[cfg(target_os = "linux")]
        rustix::net::sockopt::set_tcp_user_timeout(&socket.0, UNCONFIRMED_MS)?;
        std::io::Result::Ok(socket)
    })
}

pub(super) fn multiaddr(address: SocketAddr) -> Multiaddr {
    Multiaddr::from(address.ip()).with(Protocol::Tcp(address.port()))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::{io::ErrorKind, time::Duration};

    use futures::AsyncWriteExt as _;
    use libp2p::core::{
        Endpoint,
        transport::{DialOpts, PortUse},
    };

    use super::*;

    #[tokio::test]
    async fn a_socket_whose_bytes_nobody_takes_ends() {
        let deaf = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let options = DialOpts { role: Endpoint::Dialer, port_use: PortUse::New };
        let dial = sockets().dial(multiaddr(deaf.local_addr().unwrap()), options).unwrap();
        let mut socket = dial.await.unwrap();
        let send = async {
            loop {
                if let Err(error) = socket.write_all(&[0; 4096]).await {
                    return error.kind();
                }
            }
        };
        let end = tokio::time::timeout(Duration::from_secs(60), send).await;
        assert_eq!(end, Ok(ErrorKind::TimedOut));
    }
}
