//! The schemas that cannot be derived: parameters, the status, and the types of other crates.

use serde_json::{Map, Value, json};

/// An object field: name, schema, and whether it is required and non-null.
type Field = (&'static str, Value, bool);

pub(super) fn component(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

pub(super) fn nullable(schema: Value) -> Value {
    json!({ "oneOf": [{ "type": "null" }, schema] })
}

pub(super) fn list(schema: Value) -> Value {
    json!({ "type": "array", "items": schema })
}

fn object(description: &str, fields: Vec<Field>) -> Value {
    let required: Vec<&str> =
        fields.iter().filter(|(_, _, always)| *always).map(|(name, _, _)| *name).collect();
    let properties: Map<String, Value> = fields
        .into_iter()
        .map(|(name, schema, always)| {
            (name.to_owned(), if always { schema } else { nullable(schema) })
        })
        .collect();
    json!({
        "type": "object",
        "description": description,
        "required": required,
        "properties": properties,
    })
}

fn hex(description: &str, pattern: &str) -> Value {
    json!({ "type": "string", "description": description, "pattern": pattern })
}

pub(super) fn schemas() -> Value {
    let number = || json!({ "type": "integer", "minimum": 0 });
    let hash = || component("Hash");
    let address = || component("Address");
    let bytes = || component("Bytes");
    let text = || json!({ "type": "string" });
    let flag = || json!({ "type": "boolean" });
    let any = || json!({ "type": "object" });
    json!({
        "Hash": hex("32 bytes", "^0x[0-9a-fA-F]{64}$"),
        "Address": hex("20 bytes", "^0x[0-9a-fA-F]{40}$"),
        "Bytes": hex("Arbitrary bytes", "^0x([0-9a-fA-F]{2})*$"),
        "Quantity": hex("A number in hexadecimal", "^0x[0-9a-f]+$"),
        "Wei": hex("An amount in wei", "^0x[0-9a-f]+$"),
        "SignedDecimal": hex("A signed decimal integer", "^-?[0-9]+$"),
        "Object": any(),
        "Count": {
            "description": "A non-negative integer: a JSON number, a decimal string or a \
                0x-prefixed hex string",
            "oneOf": [
                { "type": "integer", "minimum": 0 },
                { "type": "string", "pattern": "^(0x[0-9a-fA-F]+|[0-9]+)$" },
            ],
        },
        "Block": {
            "description": "A hash, a number, or one of earliest, latest, safe, finalized, pending",
            "oneOf": [
                { "type": "integer", "minimum": 0 },
                {
                    "type": "string",
                    "pattern": "^(0x[0-9a-fA-F]+|[0-9]+|earliest|latest|safe|finalized|pending)$",
                },
            ],
        },
        "Header": object("The consensus header, whose hash validators vote on", vec![
            ("l2ChainId", number(), true),
            ("era", number(), true),
            ("epoch", number(), true),
            ("height", number(), true),
            ("skip", number(), true),
            ("parentHash", hash(), true),
            ("proposer", address(), true),
            ("timestampMs", number(), true),
            ("forcedUpTo", number(), true),
            ("forcedAcc", hash(), true),
            ("executionHash", hash(), true),
        ]),
        "Member": object("A member of a validator set", vec![
            ("signer", address(), true),
            ("weight", number(), true),
            ("id", number(), true),
        ]),
        "BatchHeader": object("The batch header that the L1 contract verifies", vec![
            ("era", number(), true),
            ("epoch", number(), true),
            ("batchIndex", number(), true),
            ("startHeight", number(), true),
            ("endHeight", number(), true),
            ("txCount", number(), true),
            ("txRoot", hash(), true),
        ]),
        "RootClaim": object("The roots after the last block of a batch", vec![
            ("batchHash", hash(), true),
            ("stateRoot", hash(), true),
            ("messageRoot", hash(), true),
        ]),
        "BridgeRecord": object("The input with which the bridge records a batch", vec![
            ("batchIndex", number(), true),
            ("height", number(), true),
            ("claim", component("RootClaim"), true),
            ("record", bytes(), true),
        ]),
        "Attestation": object("An attester's EIP-712 signature for the bridge's verifier", vec![
            ("claim", component("RootClaim"), true),
            ("verifier", address(), true),
            ("attester", address(), true),
            ("signature", bytes(), true),
        ]),
        "Acceptance": object("A validator's EIP-712 signature that it holds a transaction as executable", vec![
            ("l2ChainId", number(), true),
            ("era", number(), true),
            ("height", number(), true),
            ("timestampMs", number(), true),
            ("txHash", hash(), true),
            ("sender", address(), true),
            ("nonce", number(), true),
            ("maxFeePerGas", component("Wei"), true),
            ("maxCost", component("Wei"), true),
            ("signer", address(), true),
            ("signature", bytes(), true),
        ]),
        "Status": object("The status of the node", vec![
            ("service", any(), false),
            ("node", any(), true),
            ("mode", text(), true),
            ("executor", text(), true),
            ("uptime_ms", number(), true),
            ("ready", flag(), true),
            ("draining", flag(), true),
            ("paused", flag(), true),
            ("problems", list(any()), true),
            ("checks", any(), true),
            ("warnings", list(text()), true),
            ("chain", any(), true),
            ("leader", any(), true),
            ("consensus", any(), true),
            ("queue", any(), true),
            ("time_ms", number(), true),
            ("validators", list(any()), false),
            ("blocks", list(any()), true),
            ("batches", list(any()), true),
            ("forced", any(), false),
            ("batcher", any(), true),
            ("poster", component("Poster"), false),
            ("settlement", any(), true),
            ("l1", any(), true),
            ("exitBlock", number(), false),
            ("bridge", any(), false),
            ("fees", any(), false),
        ]),
    })
}
