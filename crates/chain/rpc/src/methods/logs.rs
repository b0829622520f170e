//! `eth_getLogs`: parses log filters, and turns the result of a search into a response.

use std::{ops::RangeInclusive, sync::Arc};

use alloy::{
    eips::BlockNumberOrTag,
    rpc::types::{Filter, FilterBlockOption, Log},
};
use ande_primitives::Height;
use serde::Deserialize as _;
use serde_json::Value;

use super::{
    args::{Args, invalid, missing},
    log_search::find,
};
use crate::{
    RpcError,
    chain::{LogFilter, Reference, Timed},
    context::Context,
};

/// Maximum number of addresses, and of topics per position, as in geth.
const MAX_ALTERNATIVES: usize = 1000;
/// The members of a filter; geth ignores others.
const MEMBERS: [&str; 5] = ["fromBlock", "toBlock", "blockHash", "address", "topics"];

pub(crate) async fn get_logs(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<Timed<Log>>, RpcError> {
    let filter = filter(&args, 0)?;
    drop(args);
    search(&context, &filter).await
}

/// The filter in argument `index`.
pub(crate) fn filter(args: &Args, index: usize) -> Result<LogFilter, RpcError> {
    parse(args.get(index).ok_or_else(|| missing(index))?, index)
}

/// Reads a filter and checks its size.
pub(crate) fn parse(value: &Value, index: usize) -> Result<LogFilter, RpcError> {
    let object = value.as_object().ok_or_else(|| invalid(index, "not a filter object"))?;
    let known: serde_json::Map<String, Value> = object
        .iter()
        .filter(|(name, value)| MEMBERS.contains(&name.as_str()) && !value.is_null())
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    let filter = Filter::deserialize(Value::Object(known))
        .map_err(|error| invalid(index, &error.to_string()))?;
    if filter.address.len() > MAX_ALTERNATIVES {
        return Err(invalid(index, "exceed max addresses"));
    }
    if filter.topics.iter().any(|topic| topic.len() > MAX_ALTERNATIVES) {
        return Err(invalid(index, "exceed max topics"));
    }
    let positions = object.get("topics").and_then(Value::as_array).map_or(0, Vec::len);
    Ok(LogFilter { filter, positions })
}

pub(crate) fn refuse_pending(
    from: Option<BlockNumberOrTag>,
    to: Option<BlockNumberOrTag>,
) -> Result<(), RpcError> {
    if [from, to].contains(&Some(BlockNumberOrTag::Pending)) {
        return Err(RpcError::InvalidParams("pending logs are not supported".into()));
    }
    Ok(())
}

/// The blocks that a filter names. Some of them may not be there yet.
pub(crate) fn range_of(
    context: &Context,
    from: Option<BlockNumberOrTag>,
    to: Option<BlockNumberOrTag>,
) -> Result<RangeInclusive<u64>, RpcError> {
    refuse_pending(from, to)?;
    let (from, to) = (number_of(context, from), number_of(context, to));
    if from > to {
        return Err(RpcError::InvalidParams("invalid block range params".into()));
    }
    Ok(from..=to)
}

/// The block that a bound of a filter names now.
pub(crate) fn number_of(context: &Context, bound: Option<BlockNumberOrTag>) -> u64 {
    match bound.unwrap_or_default() {
        BlockNumberOrTag::Number(number) => number,
        tag => context.height_of_tag(tag).unwrap_or(context.heads().latest).0,
    }
}

/// All logs that a filter matches.
pub(crate) async fn search(
    context: &Context,
    filter: &LogFilter,
) -> Result<Vec<Timed<Log>>, RpcError> {
    let range = match filter.block_option {
        FilterBlockOption::AtBlockHash(hash) => {
            let height = context.eth_height(Reference::Hash(hash)).await?;
            let Height(number) = height.ok_or_else(|| RpcError::Failed("unknown block".into()))?;
            number..=number
        }
        FilterBlockOption::Range { from_block, to_block } => {
            let range = range_of(context, from_block, to_block)?;
            // An empty response would tell an indexer behind a load balancer that there are no
            // logs.
            if *range.end() > context.heads().latest.0 {
                let text = "block range extends beyond current head block";
                return Err(RpcError::InvalidParams(text.into()));
            }
            range
        }
    };
    let found = find(context, filter, range.clone()).await?;
    match found.stopped_before {
        None => Ok(found.logs),
        Some(stop) if range == (stop..=stop) => Err(too_large(stop)),
        // By the first words graph-node and Subsquid know that a narrower range helps.
        Some(stop) => Err(RpcError::TooLarge(format!(
            "block range too large, query returned more than an answer holds: query exceeds max results {}, retry with the range {}-{}",
            context.services.limits.logs,
            range.start(),
            stop.saturating_sub(1).max(*range.start())
        ))),
    }
}

/// Returns the error for a single block whose logs are too large. Subsquid matches the words in
/// parentheses and then requests receipts instead.
pub(crate) fn too_large(block: u64) -> RpcError {
    RpcError::TooLarge(format!(
        "the logs of block {block:#x} are larger than a response may be: ask for fewer addresses \
         or topics, or use a node with a larger rpc.answer_bytes (response is too big)"
    ))
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;
    use serde_json::json;

    use super::*;

    #[test]
    fn filters_are_read_as_leniently_as_geth_does() {
        let address = alloy_primitives::Address::repeat_byte(1);
        let filter = parse(
            &json!({"fromBlock": "0x1", "address": address, "topics": [null, []], "extra": 1, "blockHash": null}),
            0,
        )
        .unwrap();
        assert_eq!(filter.get_from_block(), Some(1));
        assert!(filter.matches_address(address));
        for bad in [
            json!([]),
            json!({"fromBlock": 1.5}),
            json!({"topics": [null, null, null, null, null]}),
            json!({"address": "0x1"}),
            json!({"blockHash": B256::ZERO, "fromBlock": "0x1"}),
            json!({"address": (0..1001u32).map(|n| format!("0x{n:040x}")).collect::<Vec<_>>()}),
        ] {
            assert!(matches!(parse(&bad, 0), Err(RpcError::InvalidParams(_))), "{bad}");
        }
    }
}
