//! The JSON-RPC error codes, from which `docs/errors.md` is generated.

use ande_execution::simulation_code;
use jsonrpsee::types::error;

/// An error code and its documentation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrorCode {
    /// `code` of the error object.
    pub code: i32,
    /// The cases in which the code is returned, and the content of `data`, if any.
    pub meaning: &'static str,
    /// Whether, when and where the same request may succeed.
    pub again: &'static str,
}

const fn code(code: i32, meaning: &'static str, again: &'static str) -> ErrorCode {
    ErrorCode { code, meaning, again }
}

/// Describes an error code of `eth_simulateV1`.
const fn simulation(number: i32, meaning: &'static str) -> ErrorCode {
    code(number, meaning, "`eth_simulateV1`: with different input")
}

pub(crate) const REVERTED: i32 = 3;
pub(crate) const NOT_YET_INCLUDED: i32 = 4;
pub(crate) const PRUNED: i32 = 4444;
pub(crate) const FAILED: i32 = -32000;
pub(crate) const UNAVAILABLE: i32 = -32002;
pub(crate) const LIMIT_EXCEEDED: i32 = -32005;
pub(crate) const NOT_SERVED: i32 = error::METHOD_NOT_FOUND_CODE;
pub(crate) const INVALID_PARAMS: i32 = error::INVALID_PARAMS_CODE;
pub(crate) const INTERNAL: i32 = error::INTERNAL_ERROR_CODE;

/// Every code that a node returns.
pub const ERROR_CODES: &[ErrorCode] = &[
    code(
        REVERTED,
        "`execution reverted`, with the revert reason if there is one; `data` is the revert data",
        "when the state has changed",
    ),
    code(
        NOT_YET_INCLUDED,
        "`eth_sendRawTransactionSync`: the transaction is in the mempool but was not included \
         before the timeout (EIP-7966); `data` is its hash",
        "not needed: the transaction is still pending; poll for its receipt",
    ),
    code(
        PRUNED,
        "`pruned history unavailable`: the node does not have that forced transaction or deposit, \
         or the receipts or logs of that block (EIP-4444)",
        "on a node with longer retention (`evm.receipt_blocks`)",
    ),
    code(
        FAILED,
        "geth's generic code: a rejected transaction (`nonce too low`), an unknown block (`header \
         not found`), pruned state (`required historical state unavailable`), a failed call. The \
         message is geth's where geth has one",
        "when the condition in the message has changed",
    ),
    code(
        UNAVAILABLE,
        "temporarily unavailable: the node is at capacity or shutting down, the call timed out, or \
         the validator's key cannot sign an acceptance",
        "later, or on another node",
    ),
    code(
        LIMIT_EXCEEDED,
        "limit exceeded: a query over too many blocks or logs, too many filters, too many \
         requests for acceptances, too many concurrent requests (HTTP status 429 if the whole \
         request is rejected), or too many large responses that clients have not read yet",
        "with a smaller request, or later",
    ),
    simulation(simulation_code::NONCE_TOO_LOW, "`nonce too low`"),
    simulation(simulation_code::NONCE_TOO_HIGH, "`nonce too high`"),
    simulation(simulation_code::FEE_BELOW_BASE_FEE, "`max fee per gas less than block base fee`"),
    simulation(simulation_code::INTRINSIC_GAS, "`intrinsic gas too low`"),
    simulation(simulation_code::INSUFFICIENT_FUNDS, "`insufficient funds for gas * price + value`"),
    simulation(simulation_code::BLOCK_GAS_LIMIT, "`block gas limit reached`"),
    simulation(simulation_code::BLOCK_NUMBER, "`block numbers must be in order`"),
    simulation(simulation_code::BLOCK_TIMESTAMP, "`block timestamps must be in order`"),
    simulation(simulation_code::INITCODE_TOO_LARGE, "`max initcode size exceeded`"),
    simulation(simulation_code::TOO_MUCH, "`too many blocks` or calls"),
    code(error::TOO_MANY_SUBSCRIPTIONS_CODE, "too many subscriptions on one connection", "later"),
    code(
        error::OVERSIZED_REQUEST_CODE,
        "the request is larger than `rpc.body_bytes`",
        "with a smaller request",
    ),
    code(
        error::OVERSIZED_RESPONSE_CODE,
        "the response is larger than `rpc.answer_bytes`",
        "with a narrower query",
    ),
    code(
        error::TOO_BIG_BATCH_REQUEST_CODE,
        "the batch has more calls than `rpc.batch_calls`",
        "with a smaller batch",
    ),
    code(
        error::TOO_BIG_BATCH_RESPONSE_CODE,
        "the responses of a batch are larger than `rpc.answer_bytes`",
        "with a smaller batch",
    ),
    code(error::INVALID_REQUEST_CODE, "the JSON is not a valid request", "no"),
    code(
        NOT_SERVED,
        "an unknown method, a method of a disabled namespace, a subscription over HTTP, or a \
         transaction sent to a read-only node (HTTP status 403)",
        "on a node that serves the method (`rpc.namespaces`, `rpc.read_only`), or over WebSocket",
    ),
    code(INVALID_PARAMS, "invalid parameters; the message names the argument", "no"),
    code(INTERNAL, "internal error; the node's log has the cause", "on another node"),
    code(error::PARSE_ERROR_CODE, "the request is not valid JSON", "no"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_code_has_two_meanings() {
        for (index, one) in ERROR_CODES.iter().enumerate() {
            assert!(ERROR_CODES[..index].iter().all(|other| other.code != one.code), "{one:?}");
        }
    }
}
