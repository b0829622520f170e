//! The batch file that Safe's Transaction Builder imports.
//!
//! The format is defined by `apps/tx-builder` in github.com/safe-global/safe-react-apps: `BatchFile`
//! in `typings/models.ts`, and `lib/checksum.ts`.

use std::{fs::File, io::Write as _, path::Path};

use alloy::primitives::{Address, keccak256};
use eyre::{Context as _, Result};
use serde_json::{Value, json};

use super::Call;

/// Writes `calls` as one batch for the Safe at `safe`. An existing file is never replaced.
pub fn write(file: &Path, chain_id: u64, safe: Address, calls: &[Call]) -> Result<()> {
    let text = format!("{:#}\n", batch(chain_id, safe, calls, ande_util::clock::now_ms()));
    let written = File::create_new(file).and_then(|mut file| file.write_all(text.as_bytes()));
    written.wrap_err_with(|| format!("cannot create {}", file.display()))
}

/// The file holds calldata, so the Safe executes exactly the bytes that `ande` would send.
fn batch(chain_id: u64, safe: Address, calls: &[Call], created_ms: u64) -> Value {
    let transaction = |call: &Call| json!({ "to": call.to.to_string(), "value": call.value.to_string(), "data": call.input });
    let mut batch = json!({
        "version": "1.0",
        "chainId": chain_id.to_string(),
        "createdAt": created_ms,
        "meta": {
            // The checksum covers the file with a null name, so that a batch can be renamed.
            "name": null,
            "description": calls.iter().map(Call::cast_arguments).collect::<Vec<_>>().join("; "),
            "createdFromSafeAddress": safe.to_string(),
        },
        "transactions": calls.iter().map(transaction).collect::<Vec<_>>(),
    });
    batch["meta"]["checksum"] = json!(keccak256(checksum_input(&batch)));
    batch["meta"]["name"] = json!("ANDE");
    batch
}

/// Serializes a value for the checksum: an object is the array of its sorted keys, followed by each
/// value with a trailing comma.
fn checksum_input(value: &Value) -> String {
    match value {
        Value::Array(items) => {
            format!("[{}]", items.iter().map(checksum_input).collect::<Vec<_>>().join(","))
        }
        Value::Object(fields) => {
            let mut keys: Vec<&String> = fields.keys().collect();
            keys.sort();
            let values: String = keys.iter().map(|key| checksum_input(&value[key]) + ",").collect();
            format!("{{{}{values}}}", json!(keys))
        }
        scalar => scalar.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::U256;

    use super::*;

    /// The Transaction Builder's own code computed the expected checksum.
    #[test]
    fn the_checksum_is_the_one_that_the_transaction_builder_expects() {
        let call = Call::raw(Address::repeat_byte(0x11), [0xab].into()).value(U256::from(10));
        let batch = batch(1, Address::repeat_byte(0x22), &[call.clone(), call], 1_700_000_000_000);
        assert_eq!(batch["transactions"][0]["value"], "10");
        assert_eq!(
            batch["meta"]["checksum"],
            "0x4ef873cd997392fb07a5f3d4a380c379af8c8b67355d2ec291a7069e84299e0a"
        );
    }
}
