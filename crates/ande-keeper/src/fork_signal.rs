//! Follows the fork contract, which schedules hard forks, and signals to it when this validator is
//! ready.

use std::time::Duration;

use ande_execution::EvmReader;
use ande_forks::date;
use ande_l1::{ForkContract, L1Reader, L1View, TxError, TxManager};
use ande_primitives::{Domain, with_causes};
use ande_store::Store;
use ande_sync::Forks;
use tokio::sync::watch;
use tracing::{info, warn};

use super::{Node, chain::ChainServices, services::Services, voting_key::VotingKey};
use crate::error::NodeError;

/// Starts the reader and the signaller, if the genesis names a fork contract. They are separate
/// tasks, so that reading never waits for a transaction.
///
/// # Errors
/// The L1 endpoints are invalid.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    transactions: TxManager,
    services: &mut Services,
) -> Result<(), NodeError> {
    let (Some(contract), Some(evm)) = (chain.execution.forks.contract, chain.execution.reader())
    else {
        return Ok(());
    };
    let Node { config, store, l1, stop, .. } = node;
    let (reader, forks) = (L1Reader::connect(config.l1.clone())?, chain.forks.clone());
    let pause = config.l1.idle_interval;
    let following = follow(reader, l1.clone(), pause, store.clone(), evm.clone(), forks);
    let following = stop.clone().run_until_cancelled_owned(following);
    services.spawn("fork contract", async { following.await.unwrap_or(Ok(())) });
    if let Some(key) = node.signer.clone() {
        let beside_client = config.execution_client.is_some().then_some(evm);
        let signaller =
            Signaller { contract, transactions, key, domain: config.domain(), beside_client };
        let signalling = signaller.run(chain.forks.subscribe());
        let signalling = stop.clone().run_until_cancelled_owned(signalling);
        services.spawn_steady("fork signal", async { signalling.await.unwrap_or(()) });
    }
    Ok(())
}

async fn follow(
    reader: L1Reader,
    l1: watch::Receiver<L1View>,
    pause: Duration,
    store: Store,
    evm: EvmReader,
    published: watch::Sender<Forks>,
) -> Result<(), NodeError> {
    let mut forks = published.borrow().clone();
    loop {
        tokio::time::sleep(pause).await;
        let known = forks.read.locked_in.len();
        let is_newer = l1.borrow().final_block > forks.read.block;
        if !is_newer || !forks.read_again(&reader).await {
            continue;
        }
        // The schedule must be on disk before a signal is sent, and in the EVM before the
        // announcement stops holding back votes.
        forks.store(&store).await?;
        evm.set_forks(forks.schedule());
        published.send_replace(forks.clone());
        for (fork, time) in forks.read.locked_in.iter().skip(known) {
            info!(fork, time = date(*time), "a fork is locked in; execution clients need its time");
        }
    }
}

struct Signaller {
    contract: ForkContract,
    transactions: TxManager,
    key: VotingKey,
    domain: Domain,
    /// Present if an external execution client must support the fork too.
    beside_client: Option<EvmReader>,
}

impl Signaller {
    async fn run(self, mut forks: watch::Receiver<Forks>) {
        while forks.changed().await.is_ok() {
            let now = forks.borrow_and_update().clone();
            if self.key.consensus.is_active()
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
        let key = &self.key.statements;
        if !announced.signalled.contains(&key.validator()) {
            let signed = key.sign(&self.domain, self.contract.readiness(announced)).await;
            if let Ok(signature) =
                signed.inspect_err(|error| warn!(%error, "cannot sign the fork signal"))
                && self.contract.signal(&self.transactions, block, &signature).await?
            {
                info!(fork, "told the contract that this validator is ready");
            }
        }
        self.contract.lock_in(&self.transactions, block).await.map(drop)
    }
}
