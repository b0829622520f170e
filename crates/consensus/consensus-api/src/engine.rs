//! The [`OrderingEngine`] trait, through which the node runs a consensus engine.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{AppError, Application, View};

/// Why an engine stopped before it was asked to.
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    /// The engine could not start.
    #[error("the consensus engine cannot start: {0}")]
    Start(String),
    /// The engine stopped by itself, and its state is in doubt until a restart.
    #[error("the consensus engine stopped: {0}")]
    Stopped(String),
    /// The chain reported a fatal fault.
    #[error("the chain cannot continue: {0}")]
    Application(#[from] AppError),
}

/// A consensus engine, which decides the order of blocks. It owns its network and its WAL.
#[async_trait]
pub trait OrderingEngine: Send + 'static {
    /// Returns the engine's status. It is a hint for RPC, metrics and forwarding, and no decision
    /// may depend on it.
    fn view(&self) -> watch::Receiver<View>;

    /// Runs until `shutdown`, then leaves nothing half-written and returns `Ok`.
    ///
    /// # Errors
    /// [`EngineError`]: the caller must exit the process with a non-zero code.
    async fn run(
        self: Box<Self>,
        app: Arc<dyn Application>,
        shutdown: CancellationToken,
    ) -> Result<(), EngineError>;
}
