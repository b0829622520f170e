//! The calls inside a transaction, which only a trace shows.

use alloy::primitives::{Address, B256, Bytes};
use serde::Deserialize;
use serde_json::json;

use crate::{L1Client, L1Error};

/// A call as a `callTracer` shows it.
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
        // What a call did that failed in the end is taken back.
        if self.error.is_some() {
            return;
        }
        if self.kind == "CALL" && self.to.is_some_and(|to| contracts.contains(&to)) {
            inputs.push(self.input);
        }
        self.calls.into_iter().for_each(|call| call.collect(contracts, inputs));
    }
}

/// Inputs of the calls of a transaction to these contracts that took effect, by the word of one endpoint.
///
/// # Errors
/// When no endpoint traces the transaction: that takes the `debug` methods, and the state before its block.
pub async fn inner_calls(
    client: &L1Client,
    transaction: B256,
    contracts: &[Address],
) -> Result<Vec<Bytes>, L1Error> {
    let params = (transaction, json!({ "tracer": "callTracer" }));
    let frame: Frame = client.request("debug_traceTransaction", params).await?;
    let mut inputs = Vec::new();
    frame.collect(contracts, &mut inputs);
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
