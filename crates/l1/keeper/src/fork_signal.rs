//! Signals to the fork contract that this validator is ready for the announced hard fork or
//! change of parameters.

use std::sync::Arc;

use ande_config::NodeConfig;
use ande_execution::EvmReader;
use ande_l1::{AnnouncedFork, ForkContract, L1Reader, TxError};
use ande_preflight::check_parameter_change;
use ande_primitives::with_causes;
use ande_signing::remote_signer::StatementSigner;
use ande_sync::Forks;
use tokio::sync::watch;
use tracing::{info, warn};

use crate::parts::ValidatorParts;

/// Signals readiness for a fork, and locks the fork in when enough validators are ready.
#[derive(Debug)]
pub struct ForkSignaller {
    /// The validator's node.
    pub node: ValidatorParts,
    /// The fork contract.
    pub contract: ForkContract,
    /// Signs the signal with the voting key.
    pub statements: Arc<dyn StatementSigner>,
    /// The node's configuration.
    pub config: NodeConfig,
    /// The node's EVM.
    pub evm: EvmReader,
    /// Reads L1 to check a change of parameters.
    pub reader: L1Reader,
}

impl ForkSignaller {
    /// Acts on every change of the schedule, until its sender is dropped.
    pub async fn run(self, mut forks: watch::Receiver<Forks>) {
        while forks.changed().await.is_ok() {
            let now = forks.borrow_and_update().clone();
            if self.node.key.is_active()
                && let Err(error) = self.step(&now).await
            {
                warn!(
                    error = with_causes(&error),
                    "cannot signal readiness for the fork; retrying"
                );
            }
        }
    }

    async fn step(&self, forks: &Forks) -> Result<(), TxError> {
        let Some(announced) = &forks.read.announced else { return Ok(()) };
        let (fork, block) = (&announced.name, forks.read.block);
        let key = &self.statements;
        if !announced.signalled.contains(&key.validator()) {
            if let Err(reason) = self.check(forks, announced).await {
                warn!(fork, reason, "this validator is not ready for the announced fork");
                return Ok(());
            }
            let signed = key.sign(&self.config.domain(), self.contract.readiness(announced)).await;
            if let Ok(signature) =
                signed.inspect_err(|error| warn!(%error, "cannot sign the fork signal"))
                && self.contract.signal(&self.node.transactions, block, &signature).await?
            {
                info!(fork, "told the contract that this validator is ready");
            }
        }
        self.contract.lock_in(&self.node.transactions, block).await.map(drop)
    }

    /// Returns the reason why this node could not follow the announcement.
    async fn check(&self, forks: &Forks, announced: &AnnouncedFork) -> Result<(), String> {
        let change = &forks.read.announced_change;
        if !change.settings.is_empty() {
            let contract = self.node.l1.borrow().config.ok_or("L1 has not been read yet")?;
            let (l1, earlier) = ((&self.reader, &contract), forks.parameters().at(u64::MAX));
            return check_parameter_change(&self.config, l1, &self.evm, earlier, change).await;
        }
        let schedule = forks.schedule();
        schedule.check_addition(&announced.name, announced.earliest)?;
        let rules = schedule.with(&announced.name, announced.earliest).at(u64::MAX);
        match self.config.execution_client.as_ref().and(self.evm.missing_for_clients(rules).pop()) {
            Some(missing) => Err(format!("its execution client needs {missing}")),
            None => Ok(()),
        }
    }
}
