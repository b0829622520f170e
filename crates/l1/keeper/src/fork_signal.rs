//! Signals to the fork contract that this validator is ready for the announced hard fork.

use std::sync::Arc;

use ande_execution::EvmReader;
use ande_l1::{ForkContract, TxError};
use ande_primitives::{Domain, with_causes};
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
    /// The signing domain of the chain.
    pub domain: Domain,
    /// Present if an external execution client must support the fork too.
    pub beside_client: Option<EvmReader>,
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
        if let Err(reason) = forks.schedule().check_addition(fork, announced.earliest) {
            warn!(fork, reason, "this validator is not ready for the announced fork");
            return Ok(());
        }
        let rules = forks.schedule().with(fork, announced.earliest).at(u64::MAX);
        if let Some(missing) =
            self.beside_client.as_ref().and_then(|evm| evm.missing_for_clients(rules).pop())
        {
            warn!(
                fork,
                missing,
                "this validator is not ready for the announced fork: the chain lacks something \
                 that its execution client needs"
            );
            return Ok(());
        }
        let key = &self.statements;
        if !announced.signalled.contains(&key.validator()) {
            let signed = key.sign(&self.domain, self.contract.readiness(announced)).await;
            if let Ok(signature) =
                signed.inspect_err(|error| warn!(%error, "cannot sign the fork signal"))
                && self.contract.signal(&self.node.transactions, block, &signature).await?
            {
                info!(fork, "told the contract that this validator is ready");
            }
        }
        self.contract.lock_in(&self.node.transactions, block).await.map(drop)
    }
}
