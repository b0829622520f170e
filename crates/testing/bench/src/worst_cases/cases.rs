//! The worst known request for each method. A group is a row of the table.

use alloy_primitives::{Bytes, U64};
use serde_json::{Value, json};

use super::{
    chain::Chain,
    programs::{CALLER, HOARDER, LOGGER, RARE, SLOW, WRITER},
};

/// Builds the parameters of a call from the chain and the call's number in its batch.
type Params = fn(&Chain, usize) -> Value;

/// Methods that get the same parameters.
#[derive(Debug)]
pub(super) struct Case {
    /// Separated by spaces. A subscription is written as `eth_subscribe:TOPIC`.
    names: &'static str,
    pub(super) kind: Kind,
    pub(super) params: Params,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Call,
    /// A call whose cost does not depend on the size. It is measured only at the largest one.
    Fixed,
    /// A call that installs a filter.
    Install,
    /// A call with the ID of a log filter, which the parameters describe, after a block of logs.
    Poll,
    /// A call on a WebSocket, which stays open while transactions arrive.
    Socket {
        traffic: Traffic,
        reads_slowly: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traffic {
    /// This many blocks of logs.
    Logs(usize),
    /// This many large transactions.
    Large(usize),
}

#[derive(Debug)]
pub(super) struct Group {
    pub(super) name: &'static str,
    pub(super) cases: &'static [Case],
}

impl Case {
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.names.split_whitespace()
    }
}

const fn case(kind: Kind, names: &'static str, params: Params) -> Case {
    Case { names, kind, params }
}

const fn call(names: &'static str, params: Params) -> Case {
    case(Kind::Call, names, params)
}

const fn socket(traffic: Traffic, names: &'static str, params: Params) -> Case {
    case(Kind::Socket { traffic, reads_slowly: false }, names, params)
}

const fn group(name: &'static str, cases: &'static [Case]) -> Group {
    Group { name, cases }
}

const ALL_TRACES: [&str; 3] = ["trace", "stateDiff", "vmTrace"];

/// The cases that add blocks come last.
#[rustfmt::skip]
pub(super) const GROUPS: &[Group] = &[
    group("Chain ID, height, versions, status, fees", &[
        case(Kind::Fixed, "eth_chainId eth_blockNumber eth_syncing eth_capabilities eth_accounts eth_config
            eth_baseFee eth_blobBaseFee eth_gasPrice eth_maxPriorityFeePerGas net_version net_listening
            net_peerCount web3_clientVersion rpc_modules txpool_status debug_getBadBlocks ots_getApiLevel
            ande_status ande_getValidators ande_getFees", |_, _| json!([])),
    ]),
    group("Account, code, slot, in an old block", &[
        call("eth_getBalance eth_getCode ots_hasCode", |c, _| json!([WRITER, c.oldest.block_hash])),
        call("eth_getTransactionCount", |c, _| json!([c.hoarder, "pending"])),
        call("eth_getStorageAt", |c, n| json!([WRITER, c.slots()[n], c.oldest.block_hash])),
        call("eth_getStorageValues", |c, _| json!([{ WRITER.to_string(): c.slots() }, c.oldest.block_hash])),
    ]),
    group("`web3_sha3`, `eth_sendRawTransaction*`", &[
        call("web3_sha3", |c, _| json!([Bytes::from(vec![1; 260_000 * c.size])])),
        call("eth_sendRawTransaction eth_sendRawTransactionSync", |c, _| json!([c.unfunded])),
    ]),
    group("Header, count or one transaction of a full block", &[
        call("eth_getBlockTransactionCountByHash eth_getUncleCountByBlockHash ande_getCertificate",
            |c, n| json!([c.full(n).block_hash])),
        call("eth_getBlockTransactionCountByNumber eth_getUncleCountByBlockNumber debug_getRawHeader
            ots_getHeaderByNumber erigon_getHeaderByNumber", |c, n| json!([c.full(n).block_number])),
        call("eth_getTransactionByBlockHashAndIndex eth_getUncleByBlockHashAndIndex",
            |c, n| json!([c.full(n).block_hash, c.full(n).transaction_index])),
        call("eth_getTransactionByBlockNumberAndIndex eth_getUncleByBlockNumberAndIndex",
            |c, n| json!([c.full(n).block_number, c.full(n).transaction_index])),
        call("eth_getTransactionByHash eth_getRawTransactionByHash debug_getRawTransaction
            eth_getTransactionReceipt", |c, n| json!([c.full(n).hash])),
    ]),
    group("Small receipt in a block of logs", &[
        call("eth_getTransactionReceipt", |c, n| json!([c.beside_logs(n).hash])),
    ]),
    group("Full block", &[
        call("eth_getBlockByNumber", |c, n| json!([c.full(n).block_number, true])),
        call("eth_getBlockByHash", |c, n| json!([c.full(n).block_hash, true])),
        call("debug_getRawBlock", |c, n| json!([c.full(n).block_number])),
    ]),
    group("Receipts with many logs", &[
        call("eth_getTransactionReceipt", |c, n| json!([c.with_logs(n).hash])),
        call("eth_getBlockReceipts debug_getRawReceipts", |c, n| json!([c.with_logs(n).block_number])),
    ]),
    group("`eth_feeHistory`", &[
        call("eth_feeHistory", |c, _| json!([U64::from(102 * c.size), "latest", Vec::from_iter(0..10 * c.size)])),
    ]),
    group("`eth_getLogs`", &[
        call("eth_getLogs", |c, _| json!([c.rare_logs()])),
        call("eth_getLogs", |c, _| json!([c.no_logs()])),
        call("eth_getLogs", |c, n| json!([{ "blockHash": c.with_logs(n).block_hash }])),
    ]),
    group("`eth_call`, `eth_simulateV1`", &[
        call("eth_call", |c, _| json!([c.call(SLOW)])),
        call("eth_call", |c, _| json!([c.call(HOARDER)])),
        call("eth_simulateV1", |c, _| json!([{ "blockStateCalls": [{ "calls": [c.call(LOGGER)] }] }])),
    ]),
    group("`eth_estimateGas`, `eth_fillTransaction`", &[
        call("eth_estimateGas eth_fillTransaction", |c, _| json!([c.hard_to_estimate()])),
    ]),
    group("`eth_createAccessList`", &[call("eth_createAccessList", |c, _| json!([c.call(SLOW)]))]),
    group("`eth_getProof`, latest block", &[call("eth_getProof", |c, _| json!([WRITER, c.slots(), "latest"]))]),
    group("`eth_getProof`, `debug_executionWitness`, oldest block", &[
        call("eth_getProof", |c, _| json!([WRITER, c.slots(), c.oldest.block_number])),
        call("debug_executionWitness", |c, _| json!([c.oldest.block_number])),
    ]),
    group("`ande_*`: batches, schedule, acceptances", &[
        call("ande_getSchedule", |c, _| json!([1, 100 * c.size])),
        call("ande_getBatches", |c, _| json!([1, 10 * c.size])),
        case(Kind::Fixed, "ande_getBatch", |_, _| json!(["latest"])),
        case(Kind::Fixed, "ande_getAttestation", |_, _| json!([1])),
        case(Kind::Fixed, "ande_getAcceptances", |c, n| json!([c.slots()[n]])),
    ]),
    group("`ande_getTransactionProof`", &[call("ande_getTransactionProof", |c, n| json!([c.full(n).hash]))]),
    group("`ande_*`: bridge and forced transactions", &[
        call("ande_getDeposit ande_forcedTransaction", |_, _| json!([0])),
        call("ande_getMessageProof", |c, n| json!([n % c.beside_logs.len()])),
        call("ande_getBridgeRecord", |_, _| json!([])),
    ]),
    group("`txpool_*`", &[
        call("txpool_content txpool_inspect", |_, _| json!([])),
        call("txpool_contentFrom", |c, _| json!([c.hoarder])),
    ]),
    group("`ots_*`: blocks, transaction by nonce", &[
        call("ots_getBlockDetails", |c, n| json!([c.with_logs(n).block_number])),
        call("ots_getBlockDetailsByHash", |c, n| json!([c.full(n).block_hash])),
        call("ots_getBlockTransactions", |c, n| json!([c.with_logs(n).block_number, 0, 25])),
        call("ots_getBlockTransactions", |c, n| json!([c.full(n).block_number, 0, 25])),
        call("ots_getTransactionBySenderAndNonce", |c, n| json!([c.beside_logs(n).from, c.beside_logs(n).nonce])),
    ]),
    group("`ots_searchTransactions*`", &[
        call("ots_searchTransactionsBefore", |c, _| json!([RARE, 0, 100 * c.size])),
        call("ots_searchTransactionsAfter", |c, _| json!([WRITER, 0, 100 * c.size])),
    ]),
    group("Traces of a transaction or call", &[
        call("debug_traceTransaction trace_transaction ots_traceTransaction ots_getInternalOperations
            ots_getTransactionError", |c, _| json!([c.with_calls.hash])),
        call("trace_replayTransaction", |c, _| json!([c.with_calls.hash, ALL_TRACES])),
        call("debug_traceCall", |c, _| json!([c.call(CALLER), "latest", { "tracer": "callTracer" }])),
        call("trace_call", |c, _| json!([c.call(SLOW), ALL_TRACES])),
    ]),
    group("Traces of blocks, `ots_getContractCreator`", &[
        call("debug_traceBlockByNumber", |c, _| json!([c.with_calls.block_number, { "tracer": "callTracer" }])),
        call("debug_traceBlockByHash", |c, _| json!([c.with_calls.block_hash])),
        call("trace_block", |c, _| json!([c.with_calls.block_number])),
        call("trace_replayBlockTransactions", |c, _| json!([c.with_calls.block_number, ALL_TRACES])),
        call("ots_getContractCreator", |c, _| json!([c.creation.from.create(c.creation.nonce.to()).create(1)])),
        call("trace_filter", |c, _| {
            let (last, blocks) = (c.slow.block_number, U64::from(10 * c.size - 1));
            json!([{ "fromBlock": last - blocks, "toBlock": last, "toAddress": [HOARDER] }])
        }),
    ]),
    group("Polling a filter", &[
        case(Kind::Poll, "eth_getFilterLogs eth_getFilterChanges", |_, _| json!([{ "fromBlock": "0x1", "address": RARE }])),
        case(Kind::Fixed, "eth_uninstallFilter", |_, _| json!(["0x1"])),
    ]),
    group("Installing filters", &[
        case(Kind::Install, "eth_newFilter", |c, _| json!([c.no_logs()])),
        case(Kind::Install, "eth_newBlockFilter eth_newPendingTransactionFilter", |_, _| json!([])),
    ]),
    group("Subscriptions to heads and sync status", &[
        socket(Traffic::Logs(1), "eth_subscribe:newHeads", |_, _| json!(["newHeads"])),
        socket(Traffic::Logs(0), "eth_subscribe:syncing", |_, _| json!(["syncing"])),
        socket(Traffic::Logs(0), "eth_unsubscribe", |_, _| json!(["0x1"])),
    ]),
    group("Subscriptions to rare logs, one block", &[
        socket(Traffic::Logs(1), "eth_subscribe:logs", |_, _| json!(["logs", { "address": [RARE, SLOW] }])),
    ]),
    group("Subscriptions to all logs, read slowly, ten blocks", &[
        case(Kind::Socket { traffic: Traffic::Logs(10), reads_slowly: true }, "eth_subscribe:logs", |_, _| json!(["logs", {}])),
    ]),
    group("Subscriptions to pending transactions, 30 large ones", &[
        socket(Traffic::Large(30), "eth_subscribe:newPendingTransactions", |_, _| json!(["newPendingTransactions", true])),
    ]),
];
