//! Dials nodes, accepts nodes, and passes their requests to the service.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use ande_signing::remote_signer::{Channel, Identity, LinkError, Listener, Response};
use eyre::{Result, WrapErr as _};
use tokio::{
    sync::Mutex,
    task::JoinSet,
    time::{sleep, timeout},
};
use tracing::{debug, info, warn};

use crate::{config::Config, lease::ConnectionId, service::Service};

/// Delay before the signer dials a node again.
const REDIAL_DELAY: Duration = Duration::from_millis(50);
/// A connection is closed after this time without a request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of accepted connections.
const MAX_CONNECTIONS: usize = 32;

type Shared = Arc<Mutex<Service>>;

/// Checks that this machine has the IP address of `listen`. A running signer may hold the port.
pub(crate) fn check_listen(config: &Config) -> Result<()> {
    let Some(address) = config.listen else { return Ok(()) };
    let mut any_port = address;
    any_port.set_port(0);
    let bound = std::net::TcpListener::bind(any_port).map(drop);
    bound.wrap_err_with(|| format!("cannot listen on {address}; use 0.0.0.0 for all addresses"))
}

/// Starts the tasks that serve nodes. They end only by a panic.
pub(crate) async fn start(
    config: &Config,
    identity: Identity,
    service: Service,
) -> Result<JoinSet<!>> {
    let (service, mut tasks) = (Arc::new(Mutex::new(service)), JoinSet::new());
    if let Some(address) = config.listen {
        let listener = Listener::bind(address, identity.clone()).await;
        let listener = listener.wrap_err_with(|| format!("cannot listen on {address}"))?;
        info!(%address, "listening");
        tasks.spawn(accept(listener, service.clone()));
    }
    for address in &config.dial {
        tasks.spawn(dial(address.clone(), identity.clone(), service.clone()));
    }
    Ok(tasks)
}

async fn accept(mut listener: Listener, service: Shared) -> ! {
    let (mut connections, mut last_rejected) = (JoinSet::new(), None);
    loop {
        let accepted = listener.accept().await;
        while connections.try_join_next().is_some() {}
        match accepted {
            Ok(channel) if connections.len() < MAX_CONNECTIONS => {
                connections.spawn(serve(channel, service.clone()));
            }
            Ok(_) => warn!("rejected a node: too many connections"),
            Err(LinkError::UnknownPeer(id)) if last_rejected.replace(id) != Some(id) => {
                warn!(%id, "rejected a client whose ID is not in nodes of signer.toml");
            }
            Err(error) => debug!(%error, "a handshake failed"),
        }
    }
}

async fn dial(address: String, identity: Identity, service: Shared) -> ! {
    let mut last_error = None;
    loop {
        let error = match identity.dial(&address).await {
            Ok(channel) => serve(channel, service.clone()).await,
            Err(error) => error,
        };
        let error = Some(error.to_string());
        if error != last_error {
            warn!(address, error, "no connection to a node; dialling again");
            last_error = error;
        }
        sleep(REDIAL_DELAY).await;
    }
}

/// Serves a connection until it fails.
async fn serve(mut channel: Channel, service: Shared) -> LinkError {
    static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
    let connection = CONNECTIONS.fetch_add(1, Ordering::Relaxed);
    let error = loop {
        if let Err(error) = serve_request(&mut channel, connection, &service).await {
            break error;
        }
    };
    service.lock().await.on_closed(connection);
    error
}

async fn serve_request(
    channel: &mut Channel,
    connection: ConnectionId,
    service: &Shared,
) -> Result<(), LinkError> {
    let response = match timeout(IDLE_TIMEOUT, channel.receive()).await {
        Ok(Ok(request)) => service.lock().await.handle(connection, request).await,
        Ok(Err(error @ LinkError::Malformed(_))) => {
            warn!(%error, "rejected a request");
            Response::Rejected { what: "an unknown request".into(), reason: error.to_string() }
        }
        Ok(Err(error)) => return Err(error),
        Err(_) => return Err(LinkError::Timeout),
    };
    timeout(IDLE_TIMEOUT, channel.send(&response)).await.or(Err(LinkError::Timeout))?
}
