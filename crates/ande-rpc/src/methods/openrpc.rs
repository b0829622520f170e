//! The OpenRPC document of the `ande_*` methods.

mod acceptances;
mod fees;

use serde_json::{Map, Value, json};

/// Version of the described interface: raised when a method or a field changes or goes.
const VERSION: &str = "1.0.0";

/// An object field: name, schema, and whether it is required and non-null.
type Field = (&'static str, Value, bool);

/// The [OpenRPC](https://spec.open-rpc.org) description of every `ande_*` method.
#[must_use]
pub fn openrpc() -> Value {
    let mut schemas = schemas();
    schemas["Acceptance"] = acceptances::schema();
    for (name, schema) in fees::schemas() {
        schemas[name] = schema;
    }
    json!({
        "openrpc": "1.3.2",
        "info": {
            "title": "ANDE JSON-RPC",
            "description": "ANDE's extensions to Ethereum's JSON-RPC: certificates, validator \
                sets, the proposer schedule, L1 batches, signed receipts, forced transactions, \
                bridge messages and fees.",
            "version": VERSION,
            "license": { "name": "MIT OR Apache-2.0" },
        },
        "methods": methods(),
        "components": { "schemas": schemas },
    })
}

fn methods() -> Vec<Value> {
    vec![
        method(
            "ande_status",
            "Returns the node's status. The ops listener returns the same document as `/status`, and \
             the public listeners only its part about the chain",
            &[],
            component("Status"),
        ),
        method(
            "ande_getCertificate",
            "Returns a block's consensus header and certificate; null for genesis and unknown \
             blocks",
            &[(
                "block",
                "Block hash, number or tag; defaults to the latest block",
                component("Block"),
                false,
            )],
            nullable(component("Certificate")),
        ),
        method(
            "ande_getValidators",
            "Returns the frozen validator set of an epoch; null if the node does not know it yet",
            &[
                ("epoch", "Defaults to the current epoch", component("Count"), false),
                (
                    "era",
                    "Defaults to the latest era that has this epoch; a relaunch freezes the \
                     epoch's set again",
                    component("Count"),
                    false,
                ),
            ],
            nullable(component("Committee")),
        ),
        method(
            "ande_getSchedule",
            "Returns the scheduled proposers from a height on, as far as validator sets are known",
            &[
                ("height", "First height; defaults to the next height", component("Count"), false),
                (
                    "count",
                    "Number of heights; defaults to 1, at most 1000",
                    component("Count"),
                    false,
                ),
            ],
            list(component("ScheduleEntry")),
        ),
        method(
            "ande_getBatch",
            "Returns a batch; null if it is unknown",
            &[("batch", "Batch number, batch hash or `latest`", component("Block"), true)],
            nullable(component("Batch")),
        ),
        method(
            "ande_getBatches",
            "Returns consecutive batches in ascending order",
            &[
                ("from", "First batch number; defaults to 1", component("Count"), false),
                (
                    "limit",
                    "Maximum number of batches; defaults to 20, at most 100",
                    component("Count"),
                    false,
                ),
            ],
            list(component("Batch")),
        ),
        method(
            "ande_getTransactionProof",
            "Returns the Merkle proof that a transaction is in a batch, for the coordinator \
             contract's `verifyInclusion`; null until the transaction is in a batch",
            &[("transaction", "Transaction hash", component("Hash"), true)],
            nullable(component("TransactionProof")),
        ),
        method(
            "ande_forcedTransaction",
            "Returns a forced transaction from the L1 queue and its outcome; null until it is \
             final on L1",
            &[("index", "Index in the queue, from 0", component("Count"), true)],
            nullable(component("ForcedTransaction")),
        ),
        method(
            "ande_getDeposit",
            "Returns a bridge message from L1 to the rollup and its status; null until it is \
             final on L1",
            &[("number", "Message number, from 0", component("Count"), true)],
            nullable(component("Deposit")),
        ),
        method(
            "ande_getMessageProof",
            "Returns a bridge message from the rollup to L1, with the calldata for the bridge's \
             `record` or `claim`; null if it is unknown",
            &[("number", "Message number, from 0", component("Count"), true)],
            nullable(component("MessageProof")),
        ),
        method(
            "ande_getBridgeRecord",
            "Returns the roots of a batch, with the calldata for the bridge's `record`; null if \
             the node lacks the batch's last block",
            &[("index", "Defaults to the newest settled batch", component("Count"), false)],
            nullable(component("BridgeRecord")),
        ),
        method(
            "ande_getAttestation",
            "Returns an attester's signature of a recent batch's roots; null until the batch is \
             settled and executed",
            &[("index", "Batch index", component("Count"), true)],
            nullable(component("Attestation")),
        ),
        fees::get_fees(),
        acceptances::get_acceptances(),
    ]
}

fn method(name: &str, summary: &str, params: &[(&str, &str, Value, bool)], result: Value) -> Value {
    let params: Vec<Value> = params
        .iter()
        .map(|(name, description, schema, required)| {
            json!({
                "name": name,
                "description": description,
                "required": required,
                "schema": schema,
            })
        })
        .collect();
    json!({
        "name": name,
        "summary": summary,
        "paramStructure": "by-position",
        "params": params,
        "result": { "name": "result", "schema": result },
    })
}

fn component(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn nullable(schema: Value) -> Value {
    json!({ "oneOf": [{ "type": "null" }, schema] })
}

fn list(schema: Value) -> Value {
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

fn schemas() -> Value {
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
        "Certificate": object("A block's header with the precommits of a quorum", vec![
            ("height", number(), true),
            ("blockHash", hash(), true),
            ("executionHash", hash(), true),
            ("header", component("Header"), true),
            ("headerBytes", bytes(), true),
            ("vote", any(), true),
            ("voteDigest", hash(), true),
            ("typedData", any(), true),
            ("signatures", list(component("Signature")), true),
        ]),
        "Signature": object("One precommit", vec![
            ("signer", address(), true),
            ("signature", bytes(), true),
        ]),
        "Member": object("A member of a validator set", vec![
            ("signer", address(), true),
            ("weight", number(), true),
            ("id", number(), true),
        ]),
        "Committee": object("The frozen validator set of an epoch", vec![
            ("era", number(), true),
            ("epoch", number(), true),
            ("startHeight", number(), true),
            ("endHeight", number(), true),
            ("setId", number(), true),
            ("seed", hash(), true),
            ("rules", any(), true),
            ("quorum", any(), true),
            ("totalWeight", number(), true),
            ("faultTolerance", number(), true),
            ("members", list(component("Member")), true),
            ("l1Block", number(), true),
        ]),
        "ScheduleEntry": object("The scheduled proposer of a height", vec![
            ("height", number(), true),
            ("epoch", number(), true),
            ("window", number(), true),
            ("skip", number(), true),
            ("proposer", address(), true),
            ("validatorId", number(), true),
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
        "Batch": object("A batch as this node knows it", vec![
            ("index", number(), true),
            ("batchHash", hash(), true),
            (
                "state",
                json!({ "enum": ["created", "submitted", "included", "finalized", "failed"] }),
                true,
            ),
            ("header", component("BatchHeader"), true),
            ("da", any(), true),
            ("attempt", number(), true),
            ("skips", bytes(), true),
            ("dataBytes", number(), true),
            ("signers", text(), false),
            ("signatures", bytes(), false),
            ("l1Tx", hash(), false),
            ("l1Block", number(), false),
            ("createdAtMs", number(), true),
            ("updatedAtMs", number(), true),
            ("error", text(), false),
        ]),
        "TransactionProof": object("Merkle proof of a transaction in a batch", vec![
            ("batchIndex", number(), true),
            ("batchHash", hash(), true),
            ("txRoot", hash(), true),
            ("txCount", number(), true),
            ("index", number(), true),
            ("txHash", hash(), true),
            ("proof", list(hash()), true),
        ]),
        "ForcedTransaction": object("A transaction in the L1 forced inclusion queue", vec![
            ("index", number(), true),
            ("sender", address(), true),
            ("txHash", hash(), true),
            ("l1Block", number(), true),
            ("enqueuedAt", number(), true),
            ("deadline", number(), true),
            ("status", json!({ "type": "string", "enum": ["waiting", "included", "skipped"] }), true),
            ("outcome", text(), false),
            ("reason", text(), false),
            ("blockNumber", number(), false),
            ("blockHash", hash(), false),
        ]),
        "Message": object("A bridge message: ether for an account, or data for a contract", vec![
            ("number", number(), true),
            ("from", address(), true),
            ("to", address(), true),
            ("amount", hex("Wei", "^0x[0-9a-f]+$"), true),
            ("payload", bytes(), true),
        ]),
        "Deposit": object("A message from L1 to the rollup; `retry` is calldata for the gate \
            contract", vec![
            ("message", component("Message"), true),
            ("entry", number(), true),
            ("blockNumber", number(), false),
            ("txHash", hash(), false),
            ("delivered", flag(), true),
            ("retry", bytes(), false),
        ]),
        "MessageProof": object("A message from the rollup to L1, whether or not it has been \
            claimed", vec![
            ("message", component("Message"), true),
            ("blockNumber", number(), true),
            ("state", json!({ "type": "string", "enum": ["sent", "posted", "recorded", "ready"] }), true),
            ("readyAt", number(), false),
            ("record", bytes(), false),
            ("claim", bytes(), false),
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
        ]),
    })
}
