//! The handles that the bridge's services need from a node.

use alloy::sol_types::SolCall;
use ande_execution::{CallError, EvmReader};
use ande_l1::L1View;
use ande_primitives::Era;
use ande_store::Store;
use ande_util::telemetry::Metrics;
use tokio::{sync::watch, task::JoinError};

use crate::fraud_alarm::FraudAlarm;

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
    /// The node's metrics.
    pub metrics: Metrics,
}

impl BridgeParts {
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
