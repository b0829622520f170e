//! The description of `ande_getAcceptances`.

use serde_json::{Value, json};

use super::{component, hex, list, method, object};

pub(super) fn get_acceptances() -> Value {
    method(
        "ande_getAcceptances",
        "Returns the signed receipts of all validators that the node reaches, for a pending \
         transaction that the next block could include; empty if no validator signs",
        &[
            ("transaction", "Transaction hash", component("Hash"), true),
            (
                "ownOnly",
                "Return only this node's own acceptance; defaults to false",
                json!({ "type": "boolean" }),
                false,
            ),
        ],
        list(component("Acceptance")),
    )
}

pub(super) fn schema() -> Value {
    let number = || json!({ "type": "integer", "minimum": 0 });
    let wei = || hex("Wei", "^0x[0-9a-f]+$");
    object(
        "A validator's EIP-712 signature that it holds a transaction as executable",
        vec![
            ("l2ChainId", number(), true),
            ("era", number(), true),
            ("height", number(), true),
            ("timestampMs", number(), true),
            ("txHash", component("Hash"), true),
            ("sender", component("Address"), true),
            ("nonce", number(), true),
            ("maxFeePerGas", wei(), true),
            ("maxCost", wei(), true),
            ("signer", component("Address"), true),
            ("signature", component("Bytes"), true),
        ],
    )
}
