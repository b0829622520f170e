//! Signals: the first one drains and stops, the second one stops at once.

use std::time::Duration;

use ande_rpc::Draining;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::listeners::Sockets;

/// A shutdown has two steps: the node leaves the load balancer, and then it stops.
#[derive(Clone, Debug, Default)]
pub(super) struct Shutdown {
    /// Cancelled by the first signal.
    pub(super) asked: CancellationToken,
    /// Signals that the node should get no new clients.
    pub(super) draining: Draining,
    /// Cancelled when everything must stop.
    pub(super) stop: CancellationToken,
}

impl Shutdown {
    /// Handles SIGTERM and SIGINT. A second signal ends the process with code 130.
    ///
    /// # Errors
    /// The signal handlers cannot be installed.
    pub(super) fn on_signals(&self, drain: Duration, sockets: Sockets) -> std::io::Result<()> {
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let this = self.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
            info!(drain_ms = drain.as_millis() as u64, "stopping; a second signal stops at once");
            this.asked.cancel();
            this.draining.stop();
            tokio::select! {
                () = tokio::time::sleep(drain) => {}
                _ = terminate.recv() => at_once(),
                _ = interrupt.recv() => at_once(),
            }
            sockets.close();
            this.stop.cancel();
            tokio::select! {
                _ = terminate.recv() => at_once(),
                _ = interrupt.recv() => at_once(),
            }
        });
        Ok(())
    }
}

fn at_once() -> ! {
    warn!("stopped by a second signal");
    std::process::exit(130)
}
