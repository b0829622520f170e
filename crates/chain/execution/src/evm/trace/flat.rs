//! geth's `flatCallTracer`: the tree of calls as a list, in depth-first order.

use alloy_primitives::{Address, B256, Bytes, U64, U256};
use serde::{Deserialize, Serialize};

use super::{
    calls::{CallFrame, CallType},
    transaction::Transaction,
};

const REVERTED: &str = "execution reverted";

/// The beginnings of geth's errors, each with Parity's text.
const PARITY_ERRORS: [(&str, &str); 11] = [
    ("contract creation code storage out of gas", "Out of gas"),
    ("out of gas", "Out of gas"),
    ("gas uint64 overflow", "Out of gas"),
    ("max code size exceeded", "Out of gas"),
    ("invalid jump destination", "Bad jump destination"),
    (REVERTED, "Reverted"),
    ("return data out of bounds", "Out of bounds"),
    ("stack limit reached", "Out of stack"),
    ("precompiled failed", "Built-in failed"),
    ("invalid opcode", "Bad instruction"),
    ("stack underflow", "Stack underflow"),
];

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct FlatConfig {
    convert_parity_errors: bool,
    include_precompiles: bool,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct FlatCall {
    action: Action,
    block_hash: Option<B256>,
    block_number: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<Outcome>,
    subtraces: usize,
    trace_address: Vec<usize>,
    transaction_hash: Option<B256>,
    transaction_position: usize,
    #[serde(rename = "type")]
    kind: &'static str,
}

#[derive(Clone, Debug, Serialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
enum Action {
    Call {
        call_type: &'static str,
        from: Address,
        gas: U64,
        input: Bytes,
        to: Option<Address>,
        value: U256,
    },
    Create {
        creation_method: &'static str,
        from: Address,
        gas: U64,
        init: Bytes,
        value: U256,
    },
    SelfDestruct {
        address: Address,
        balance: U256,
        refund_address: Option<Address>,
    },
}

#[derive(Clone, Debug, Serialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
enum Outcome {
    Call {
        gas_used: U64,
        output: Bytes,
    },
    Create {
        #[serde(skip_serializing_if = "Option::is_none")]
        address: Option<Address>,
        code: Bytes,
        gas_used: U64,
    },
}

pub(super) fn flatten(root: CallFrame, config: FlatConfig, one: &Transaction) -> Vec<FlatCall> {
    let is_shown = |call: &CallFrame| {
        config.include_precompiles
            || !(call.is_precompile && matches!(call.kind, CallType::Call | CallType::StaticCall))
    };
    let (mut flat, mut frames) = (Vec::new(), vec![(root, Vec::new())]);
    while let Some((mut frame, trace_address)) = frames.pop() {
        let calls: Vec<_> = frame.calls.drain(..).filter(is_shown).collect();
        let subtraces = calls.len();
        let below = |(index, call)| (call, [&trace_address[..], &[index]].concat());
        frames.extend(calls.into_iter().enumerate().rev().map(below));

        let error = frame.error.take();
        let (kind, action, result) = action(frame);
        flat.push(FlatCall {
            action,
            block_hash: one.position.map(|position| position.block_hash),
            block_number: one.position.map_or(0, |_| one.env.block_env.number.saturating_to()),
            result: result.filter(|_| error.as_ref().is_none_or(|error| error == REVERTED)),
            error: error.map(|text| if config.convert_parity_errors { parity(text) } else { text }),
            subtraces,
            trace_address,
            transaction_hash: one.position.map(|position| position.tx_hash),
            transaction_position: one.position.map_or(0, |position| position.index),
            kind,
        });
    }
    flat
}

fn action(frame: CallFrame) -> (&'static str, Action, Option<Outcome>) {
    let CallFrame { kind, from, to, gas, gas_used, input, output, value, .. } = frame;
    let value = value.unwrap_or_default();
    let name = match kind {
        CallType::Call => "call",
        CallType::CallCode => "callcode",
        CallType::DelegateCall => "delegatecall",
        CallType::StaticCall => "staticcall",
        CallType::Create => "create",
        CallType::Create2 => "create2",
        CallType::SelfDestruct => {
            let action = Action::SelfDestruct { address: from, balance: value, refund_address: to };
            return ("suicide", action, None);
        }
    };
    if matches!(kind, CallType::Create | CallType::Create2) {
        let action = Action::Create { creation_method: name, from, gas, init: input, value };
        return ("create", action, Some(Outcome::Create { address: to, code: output, gas_used }));
    }
    let action = Action::Call { call_type: name, from, gas, input, to, value };
    ("call", action, Some(Outcome::Call { gas_used, output }))
}

fn parity(error: String) -> String {
    let known = PARITY_ERRORS.iter().find(|(geth, _)| error.starts_with(geth));
    known.map_or(error, |(_, parity)| (*parity).to_owned())
}
