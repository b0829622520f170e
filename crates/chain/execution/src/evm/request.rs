//! Requests to run calls, and their JSON form.
//!
//! alloy's types skip JSON fields that they do not know. The types here match field names in any
//! case, as geth does, and reject an override that would have no effect.

use alloy_eips::eip4895::Withdrawal;
use alloy_primitives::Address;
use alloy_rpc_types_eth::{TransactionRequest, state::StateOverride};
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeOwned, Error},
};
use serde_json::{Map, Value};

const CALL_FIELDS: &[&str] = &[
    "from",
    "to",
    "gas",
    "gasPrice",
    "maxFeePerGas",
    "maxPriorityFeePerGas",
    "maxFeePerBlobGas",
    "value",
    "data",
    "input",
    "nonce",
    "chainId",
    "type",
    "accessList",
    "authorizationList",
    "blobVersionedHashes",
];
const ACCOUNT_FIELDS: &[&str] =
    &["balance", "nonce", "code", "state", "stateDiff", "movePrecompileToAddress"];
const BLOCK_FIELDS: &[&str] = &[
    "number",
    "blockNumber",
    "time",
    "timestamp",
    "gasLimit",
    "feeRecipient",
    "coinbase",
    "prevRandao",
    "random",
    "baseFeePerGas",
    "baseFee",
    "blobBaseFee",
    "difficulty",
    "beaconRoot",
    "parentBeaconBlockRoot",
    "blockHash",
    "withdrawals",
];

/// A message to run on the state of a block without changing anything.
#[derive(Clone, Debug, Default)]
pub struct CallRequest {
    /// The message. Missing fields have geth's defaults.
    pub tx: TransactionRequest,
    /// The state is the one after this block. With `pending` it is the head, whatever this says.
    pub at: u64,
    /// Run in the environment of the block after the head instead of that of block `at`.
    pub pending: bool,
    /// Fields of the block environment to replace.
    pub block_overrides: Option<BlockOverrides>,
    /// Accounts to replace before the run.
    pub state_overrides: Option<StateOverride>,
    /// Maximum gas that the run may use; 0 stands for the gas limit of a block.
    pub gas_cap: u64,
}

/// The parameter of `eth_simulateV1`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SimulationRequest {
    /// The blocks, each on top of the one before.
    pub block_state_calls: Vec<BlockRequest>,
    /// Whether transfers of ether appear as logs.
    pub trace_transfers: bool,
    /// Whether nonces and fees are checked as in a real block.
    pub validation: bool,
    /// Whether the blocks of the response have transactions instead of their hashes.
    pub return_full_transactions: bool,
}

/// One block of a simulation.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct BlockRequest {
    /// Fields of the block to replace.
    pub block_overrides: Option<BlockOverrides>,
    /// Accounts to replace before the block.
    pub state_overrides: Option<StateOverrides>,
    /// The calls of the block.
    pub calls: Vec<Call>,
}

/// The JSON form of a call. Unknown fields are skipped, because wallets send fields of their own.
#[derive(Clone, Debug, Default)]
pub struct Call(pub TransactionRequest);

/// The JSON form of state overrides.
#[derive(Clone, Debug, Default)]
pub struct StateOverrides(pub StateOverride);

/// Fields of a block to replace.
#[derive(Clone, Debug, Default)]
pub struct BlockOverrides {
    /// The fields of the header.
    pub header: alloy_rpc_types_eth::BlockOverrides,
    /// Withdrawals that are paid at the end of a simulated block.
    pub withdrawals: Vec<Withdrawal>,
}

impl<'de> Deserialize<'de> for Call {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let fields = respelled(Map::deserialize(deserializer)?, CALL_FIELDS);
        if fields.get("blobs").is_some_and(|blobs| !blobs.is_null()) {
            return Err(Error::custom("blobs are not supported, pass blobVersionedHashes"));
        }
        let mut call: TransactionRequest = parse(fields)?;
        // A blob fee without blobs costs nothing in geth, but alloy would reject the call.
        call.max_fee_per_blob_gas.take_if(|_| call.blob_versioned_hashes.is_none());
        Ok(Self(call))
    }
}

impl<'de> Deserialize<'de> for StateOverrides {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let accounts = std::collections::BTreeMap::<Address, _>::deserialize(deserializer)?;
        let parse = |(address, fields)| Ok((address, parse(respelled(fields, ACCOUNT_FIELDS))?));
        accounts.into_iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl<'de> Deserialize<'de> for BlockOverrides {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = respelled(Map::deserialize(deserializer)?, BLOCK_FIELDS);
        fields.retain(|_, value| !value.is_null());
        if let Some(name) = fields.keys().find(|name| !BLOCK_FIELDS.contains(&name.as_str())) {
            return Err(Error::unknown_field(name, BLOCK_FIELDS));
        }
        let withdrawals = fields.remove("withdrawals").map(parse).transpose()?;
        Ok(Self { header: parse(fields)?, withdrawals: withdrawals.unwrap_or_default() })
    }
}

/// Spells each field that is among `names` in another case as `names` does.
fn respelled(fields: Map<String, Value>, names: &[&str]) -> Map<String, Value> {
    let respell = |(given, value): (String, Value)| {
        let name = names.iter().find(|name| name.eq_ignore_ascii_case(&given));
        (name.map_or(given, |name| (*name).to_owned()), value)
    };
    fields.into_iter().map(respell).collect()
}

fn parse<T: DeserializeOwned, E: Error>(json: impl Into<Value>) -> Result<T, E> {
    serde_json::from_value(json.into()).map_err(E::custom)
}
