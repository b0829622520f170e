//! The OpenRPC document of the `ande_*` methods.
//!
//! The schema of a result is derived from the return type of its method, and the doc comments of that
//! type become the descriptions. [`components`] has the remaining schemas.

mod components;

use std::sync::Arc;

use schemars::{JsonSchema, SchemaGenerator, generate::SchemaSettings};
use serde_json::{Value, json};

use self::components::{component, list, nullable};
use super::{ande, args::Args, bridge, fee_summary, forced};
use crate::{RpcError, context::Context};

/// Version of the described interface: raised when a method or a field changes or goes.
const VERSION: &str = "1.0.0";

/// The [OpenRPC](https://spec.open-rpc.org) description of every `ande_*` method.
#[must_use]
pub fn openrpc() -> Value {
    let mut generator = SchemaSettings::draft07()
        .for_serialize()
        .with(|settings| settings.definitions_path = "/components/schemas".into())
        .into_generator();
    let methods = methods(&mut generator);
    let mut schemas = components::schemas();
    for (name, schema) in generator.take_definitions(true) {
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
        "methods": methods,
        "components": { "schemas": schemas },
    })
}

fn methods(generator: &mut SchemaGenerator) -> Vec<Value> {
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
            result(generator, ande::get_certificate),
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
            result(generator, ande::get_validators),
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
            result(generator, ande::get_schedule),
        ),
        method(
            "ande_getBatch",
            "Returns a batch; null if it is unknown",
            &[("batch", "Batch number, batch hash or `latest`", component("Block"), true)],
            result(generator, ande::get_batch),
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
            result(generator, ande::get_batches),
        ),
        method(
            "ande_getTransactionProof",
            "Returns the Merkle proof that a transaction is in a batch, for the coordinator \
             contract's `verifyInclusion`; null until the transaction is in a batch",
            &[("transaction", "Transaction hash", component("Hash"), true)],
            result(generator, ande::get_transaction_proof),
        ),
        method(
            "ande_forcedTransaction",
            "Returns a forced transaction from the L1 queue and its outcome; null until it is \
             final on L1",
            &[("index", "Index in the queue, from 0", component("Count"), true)],
            result(generator, forced::forced_transaction),
        ),
        method(
            "ande_getDeposit",
            "Returns a bridge message from L1 to the rollup and its status; null until it is \
             final on L1",
            &[("number", "Message number, from 0", component("Count"), true)],
            result(generator, bridge::get_deposit),
        ),
        method(
            "ande_getMessageProof",
            "Returns a bridge message from the rollup to L1, with the calldata for the bridge's \
             `record` or `claim`; null if it is unknown",
            &[("number", "Message number, from 0", component("Count"), true)],
            result(generator, bridge::get_message_proof),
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
        method(
            "ande_getFees",
            "Returns the fee floor, the fee fund, and the validators' income and spending",
            &[],
            result(generator, fee_summary::get_fees),
        ),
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
        ),
    ]
}

/// Returns the schema of a method's return type.
fn result<T: JsonSchema, F: Future<Output = Result<T, RpcError>>>(
    generator: &mut SchemaGenerator,
    _method: impl Fn(Arc<Context>, Args) -> F,
) -> Value {
    generator.subschema_for::<T>().to_value()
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
