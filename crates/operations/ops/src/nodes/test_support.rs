//! Status documents for tests.

use alloy::primitives::{Address, B256};
use serde_json::{Value, json};

use super::{ask::Asked, document::NodeStatus};

pub(crate) fn signer(id: u8) -> Address {
    Address::repeat_byte(id)
}

/// A healthy node at block 100, in a cluster of three that node 1 leads, with `change` merged in.
pub(crate) fn status(id: u8, change: Value) -> NodeStatus {
    let validator = |id: u8| {
        json!({
            "id": id, "signer": signer(id), "weight": 1, "name": format!("node-{id}"),
            "connected": true,
        })
    };
    let mut document = json!({
        "time_ms": 1_000_000, "ready": true, "node": { "signer": signer(id) },
        "chain": { "l2_chain_id": 6174, "genesis_hash": B256::repeat_byte(1), "latest": 100 },
        "consensus": { "proposer": signer(1), "quorum": { "num": 1, "den": 2 } },
        "validators": [validator(1), validator(2), validator(3)],
    });
    merge(&mut document, change);
    serde_json::from_value(document).unwrap()
}

/// The response of [`status`] at `http://node-ID/`.
pub(crate) fn asked(id: u8, change: Value) -> Asked {
    Asked {
        url: format!("http://node-{id}/"),
        answer: Ok(status(id, change)),
        document: None,
        client: None,
    }
}

/// An entry of `problems`.
pub(crate) fn problem(check: &str, severity: &str, what: &str) -> Value {
    json!({ "check": check, "severity": severity, "what": what, "remedy": "act" })
}

fn merge(document: &mut Value, change: Value) {
    match change {
        Value::Object(fields) => {
            for (name, value) in fields {
                merge(&mut document[name], value);
            }
        }
        value => *document = value,
    }
}
