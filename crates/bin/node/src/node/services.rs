//! Supervision: a service that ends before the order to stop takes the node down.

use std::time::Duration;

use ande_primitives::Era;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use crate::error::NodeError;

/// Time that services have to stop, which exceeds the maximum `rpc.grace_ms`. The rest of
/// [`STOP_TIMEOUT`](super::STOP_TIMEOUT) is for the node's own clean-up.
const SERVICE_STOP_TIMEOUT: Duration = Duration::from_secs(11);

/// The services of a node, by name.
pub(super) struct Services {
    running: JoinSet<(&'static str, Result<(), NodeError>)>,
    stop: CancellationToken,
}

impl Services {
    pub(super) fn new(stop: CancellationToken) -> Self {
        Self { running: JoinSet::new(), stop }
    }

    /// Starts a service that may fail.
    pub(super) fn spawn<E: Into<NodeError>>(
        &mut self,
        name: &'static str,
        service: impl Future<Output = Result<(), E>> + Send + 'static,
    ) {
        self.running.spawn(async move { (name, service.await.map_err(Into::into)) });
    }

    /// Starts a service that handles its own errors.
    pub(super) fn spawn_steady(
        &mut self,
        name: &'static str,
        service: impl Future<Output = ()> + Send + 'static,
    ) {
        self.running.spawn(async move {
            service.await;
            (name, Ok(()))
        });
    }

    /// Starts a service that handles its own errors, and is cancelled when the node stops.
    pub(super) fn spawn_until_stop(
        &mut self,
        name: &'static str,
        service: impl Future<Output = ()> + Send + 'static,
    ) {
        let service = self.stop.clone().run_until_cancelled_owned(service);
        self.spawn_steady(name, async { service.await.unwrap_or(()) });
    }

    /// Starts a watcher that restarts the node when it returns an era.
    pub(super) fn spawn_era_watch(
        &mut self,
        name: &'static str,
        watch: impl Future<Output = Option<Era>> + Send + 'static,
    ) {
        self.spawn(name, async { NodeError::on_new_era(watch.await) });
    }

    /// Waits for all services, and aborts those that do not stop in time.
    ///
    /// # Errors
    /// The first failure of a service.
    pub(super) async fn supervise(mut self) -> Result<(), NodeError> {
        let mut failure = None;
        let stop = self.stop.clone();
        let mut too_late = std::pin::pin!(async {
            stop.cancelled().await;
            tokio::time::sleep(SERVICE_STOP_TIMEOUT).await;
        });
        loop {
            let joined = tokio::select! {
                joined = self.running.join_next() => joined,
                () = &mut too_late => {
                    warn!(services = self.running.len(), "aborting services that did not stop in time");
                    self.running.shutdown().await;
                    None
                }
            };
            let Some(joined) = joined else { break };
            let asked = self.stop.is_cancelled();
            let problem = match joined {
                Ok((_, Ok(()))) if asked => None,
                Ok((name, Ok(()))) => Some(NodeError::Service(name)),
                Ok((_, Err(restart))) if restart.is_restart() => Some(restart),
                Ok((name, Err(error))) => {
                    error!(service = name, %error, "service failed");
                    Some(error)
                }
                Err(panic) => {
                    error!(%panic, "a service panicked");
                    Some(NodeError::Service("a service"))
                }
            };
            if let Some(problem) = problem {
                self.stop.cancel();
                failure.get_or_insert(problem);
            }
        }
        failure.map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_service_that_does_not_stop_hides_no_reason_to_stop() {
        let mut services = Services::new(CancellationToken::new());
        services.spawn_steady("deaf", std::future::pending());
        services.spawn("eras", async { Err(NodeError::NewEra(Era(1))) });
        let outcome = tokio::time::timeout(crate::node::STOP_TIMEOUT, services.supervise()).await;
        std::assert_matches!(outcome, Ok(Err(NodeError::NewEra(Era(1)))));
    }
}
