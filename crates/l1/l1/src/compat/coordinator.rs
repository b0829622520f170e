//! Substitutes for the functions and events that earlier coordinators lack. An upgrade can change
//! the coordinator, so its capabilities are not cached.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Bytes},
};
use ande_contracts::AndeSequencerCoordinator::recoveryEndCall;
use serde::Deserialize;
use serde_json::json;

use crate::{L1Client, L1Error};

/// Returns the end of the oldest forced transaction's recovery (rule R195) in Unix seconds. A
/// coordinator before version 0.4.1 lacks both the function and the rule, so the result is then 0.
///
/// # Errors
/// L1 cannot be read.
pub async fn recovery_end(client: &L1Client, coordinator: Address) -> Result<u64, L1Error> {
    match client.call(coordinator, &recoveryEndCall {}, BlockId::latest()).await {
        Err(L1Error::Reverted(_)) => Ok(0),
        end => end,
    }
}

/// A call in the output of `callTracer`.
#[derive(Debug, Deserialize)]
struct Frame {
    #[serde(rename = "type")]
    kind: String,
    to: Option<Address>,
    #[serde(default)]
    input: Bytes,
    error: Option<String>,
    #[serde(default)]
    calls: Vec<Frame>,
}

impl Frame {
    fn collect(self, contracts: &[Address], inputs: &mut Vec<Bytes>) {
        // A failed call reverts its inner calls too.
        if self.error.is_some() {
            return;
        }
        if self.kind == "CALL" && self.to.is_some_and(|to| contracts.contains(&to)) {
            inputs.push(self.input);
        }
        self.calls.into_iter().for_each(|call| call.collect(contracts, inputs));
    }
}

/// Returns the inputs of a transaction's successful calls to these coordinators. A coordinator of
/// v0.1.0 emits no `BatchRelayed`, so only a trace shows a batch that another contract submitted.
/// The trace comes from a single endpoint, so the caller must verify the inputs.
///
/// # Errors
/// No endpoint traces the transaction. Tracing needs the `debug` methods and the state before the
/// transaction's block.
pub async fn trace_submissions(
    client: &L1Client,
    transaction: B256,
    coordinators: &[Address],
) -> Result<Vec<Bytes>, L1Error> {
    let params = (transaction, json!({ "tracer": "callTracer" }));
    let frame: Frame = client.request("debug_traceTransaction", params).await?;
    let mut inputs = Vec::new();
    frame.collect(coordinators, &mut inputs);
    Ok(inputs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_calls_that_took_effect_count() {
        let (contract, other) = (Address::repeat_byte(1), Address::repeat_byte(2));
        let call = |input: &str| json!({ "type": "CALL", "to": contract, "input": input });
        let trace = json!({ "type": "CALL", "to": other, "input": "0x01", "calls": [
            { "type": "CALL", "to": other, "error": "execution reverted", "calls": [call("0x02")] },
            { "type": "CALL", "to": contract, "input": "0x03", "error": "out of gas" },
            { "type": "DELEGATECALL", "to": contract, "input": "0x04" },
            { "type": "CREATE", "calls": [call("0x05")] },
        ]});
        let mut inputs = Vec::new();
        Frame::deserialize(trace).unwrap().collect(&[contract], &mut inputs);
        assert_eq!(inputs, [Bytes::from([5])]);
    }
}
