//! The handles that the bridge's services need from a node.

use alloy::sol_types::SolCall;
use alloy_primitives::B256;
use ande_contracts::AndeGate;
use ande_execution::{CallError, EvmReader, Payload};
use ande_l1::L1View;
use ande_primitives::{Era, Height};
use ande_rpc::BridgeProgress;
use ande_store::Store;
use ande_util::telemetry::Metrics;
use tokio::{sync::watch, task::JoinError};

use crate::{error::BridgeError, fraud_alarm::FraudAlarm};

/// The dependencies of the services that compare a node's chain with the bridge contract.
#[derive(Clone, Debug)]
pub struct BridgeParts {
    /// The node's database.
    pub store: Store,
    /// The era that the store was opened in.
    pub era: Era,
    /// Reads the gate contract on L2.
    pub evm: EvmReader,
    /// The node's view of L1.
    pub l1: watch::Receiver<L1View>,
    /// Receives the findings.
    pub alarm: FraudAlarm,
    /// Receives the facts for the node's status.
    pub progress: watch::Sender<BridgeProgress>,
    /// The node's metrics.
    pub metrics: Metrics,
}

impl BridgeParts {
    /// Returns the message root in this chain's block at `height`, which is at most `head`.
    ///
    /// The gate is asked only for a pruned block. Its code can be faulty, and a false alarm would
    /// stop the blocks that bring the repair.
    pub(crate) async fn root_in(&self, height: u64, head: u64) -> Result<B256, BridgeError> {
        let commit = self.store.commit_at(Height(height)).await?;
        if let Some(Ok(header)) = commit.map(|it| Payload::of_block(&it.block).decode_header()) {
            return Ok(header.mix_hash);
        }
        let root = self.call_gate(head, AndeGate::rootInCall { height }).await;
        Ok(root.map_err(|_| BridgeError::Task("a call of the gate"))??)
    }

    /// Calls the gate contract on the state after block `at`, on a blocking thread.
    pub(crate) async fn call_gate<C: SolCall<Return: Send> + Send + 'static>(
        &self,
        at: u64,
        call: C,
    ) -> Result<Result<C::Return, CallError>, JoinError> {
        let evm = self.evm.clone();
        tokio::task::spawn_blocking(move || evm.ask_gate(at, &call)).await
    }
}
