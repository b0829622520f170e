//! Traces in Parity's format: calls, state differences and VM steps.

use alloy_primitives::map::HashSet;
use alloy_rpc_types_trace::parity::{TraceResults, TraceType};
use revm::context_interface::result::EVMError;
use revm_inspectors::tracing::{
    TraceLimitBehavior, TraceLimits, TracingInspector, TracingInspectorConfig,
};

use super::{
    Traced,
    budget::{Budget, MAX_TRACE_BYTES, Recorded},
    tracer::inspect,
    transaction::Transaction,
};
use crate::evm::overlay::Overlay;

/// The parts of a trace that a client asks for.
pub type TraceTypes = HashSet<TraceType>;

/// Makes traces that share one memory limit.
#[derive(Debug)]
pub(super) struct ParityTracer {
    types: TraceTypes,
    bytes_left: usize,
}

impl ParityTracer {
    pub(super) const fn new(types: TraceTypes) -> Self {
        Self { types, bytes_left: MAX_TRACE_BYTES }
    }

    pub(super) fn trace(&mut self, state: &Overlay, one: &Transaction) -> Traced<TraceResults> {
        let limits = TraceLimits::default()
            .set_max_recorded_bytes(Some(self.bytes_left))
            .set_behavior(TraceLimitBehavior::Halt);
        let config = TracingInspectorConfig::from_parity_config(&self.types);
        let inspector = TracingInspector::new(config).with_limits(limits);
        let recorded = match self.types.contains(&TraceType::VmTrace) {
            true => Recorded::vm_trace(),
            false => Recorded::default(),
        };
        let (inspector, done) = inspect(state, one, inspector, recorded, &mut self.bytes_left)?;
        // The first call has the gas of the whole transaction, intrinsic gas included.
        let results = inspector
            .with_transaction_gas_limit(one.tx.gas_limit)
            .with_transaction_gas_used(done.result.tx_gas_used())
            .into_parity_builder()
            .into_trace_results_with_state(&done, &self.types, state)
            .map_err(EVMError::Database)?;
        // These hold code, which was read after the execution.
        Budget::charge(&mut self.bytes_left, &(&results.state_diff, &results.vm_trace))
            .map_err(EVMError::Custom)?;
        Ok((results, done))
    }
}
