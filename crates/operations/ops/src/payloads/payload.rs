//! Execution payloads as the clients send them.

use alloy::primitives::{B256, U64};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

/// An execution payload of any version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload {
    inner: Block,
    parent: Option<B256>,
}

/// What the order depends on, and everything else as it came.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Block {
    parent_hash: B256,
    block_number: U64,
    block_hash: B256,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

impl Payload {
    /// Number of its block.
    #[must_use]
    pub fn height(&self) -> u64 {
        self.inner.block_number.to()
    }

    /// What the next payload must name as its parent.
    #[must_use]
    pub fn digest(&self) -> B256 {
        digest(self.inner.block_hash)
    }

    /// Digest of the payload before; none when the client names another one than the block does.
    #[must_use]
    pub fn parent(&self) -> Option<B256> {
        let hash = self.inner.parent_hash;
        self.parent.is_none_or(|named| named == hash).then(|| digest(hash))
    }
}

fn digest(hash: B256) -> B256 {
    B256::from(<[u8; 32]>::from(Sha256::digest(hash)))
}

#[cfg(test)]
mod tests {
    use alloy::primitives::b256;
    use serde_json::json;

    use super::*;

    #[test]
    fn payloads_of_all_versions_come_back_as_they_were() {
        let mut json = json!({
            "inner": {
                "parentHash": B256::ZERO,
                "blockNumber": "0x2a",
                "blockHash": B256::repeat_byte(1),
                "transactions": ["0x02"],
            },
            "parent": null,
        });
        for (key, value) in [("timestamp", json!("0x1")), ("withdrawals", json!([]))] {
            json["inner"][key] = value;
            let payload: Payload = serde_json::from_value(json.clone()).unwrap();
            assert_eq!(serde_json::to_value(&payload).unwrap(), json);
            assert_eq!(payload.height(), 42);
            // SHA-256 of 32 zero bytes.
            let zero = b256!("66687aadf862bd776c8fc18b8e9f8e20089714856ee233b3902a591d0d5f2925");
            assert_eq!(payload.parent(), Some(zero));
            assert_ne!(payload.digest(), zero);
        }
        json["parent"] = json!(B256::repeat_byte(2));
        assert_eq!(serde_json::from_value::<Payload>(json).unwrap().parent(), None);
    }
}
