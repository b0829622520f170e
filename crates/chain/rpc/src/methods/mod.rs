//! The methods of JSON-RPC: a file for each group, and here the table of them.

mod acceptances;
mod admin;
mod ande;
mod args;
mod bridge;
mod capabilities;
mod debug;
mod eth;
mod execution;
mod fee_summary;
mod fees;
mod fill;
mod filters;
mod forced;
mod least_tip;
mod log_search;
mod logs;
mod node;
mod openrpc;
mod ots;
mod ots_search;
mod receipts;
mod returned_deposit;
mod state;
mod submit;
mod subscriptions;
mod trace;
mod txpool;

use std::{collections::HashSet, future::Future, sync::Arc};

use jsonrpsee::{RpcModule, server::RegisterMethodError, types::ErrorObjectOwned};
use serde::Serialize;

use self::args::Args;
pub(crate) use self::{
    args::MAX_VALUES, fee_summary::summary as fee_summary, submit::counted, subscriptions::HexIds,
};
pub use self::{fee_summary::needs_fund, openrpc::openrpc};
use crate::{Namespace, RpcError, context::Context};

/// Opens a subscription.
pub(crate) const SUBSCRIBE: &str = "eth_subscribe";
/// Ends one.
pub(crate) const UNSUBSCRIBE: &str = "eth_unsubscribe";
/// Tells what a filter has not told yet.
pub(crate) const FILTER_CHANGES: &str = "eth_getFilterChanges";
/// Takes a transaction.
pub(crate) const SEND: &str = "eth_sendRawTransaction";
/// Answers only when a block came.
pub(crate) const WAITING: &str = "eth_sendRawTransactionSync";

/// The methods of one listener.
pub(crate) struct Table {
    pub(crate) module: RpcModule<Context>,
    pub(crate) names: HashSet<&'static str>,
    context: Arc<Context>,
}

impl Table {
    /// What the context's namespaces and executor allow.
    pub(crate) fn new(context: Arc<Context>) -> Result<Self, RegisterMethodError> {
        let module = RpcModule::from_arc(context.clone());
        let mut table = Self { module, names: HashSet::new(), context };
        table.chain()?;
        table.transactions()?;
        table.filters()?;
        table.node()?;
        if table.context.services.evm.is_some() {
            table.state()?;
            table.debug()?;
            table.otterscan()?;
        }
        Ok(table)
    }

    fn chain(&mut self) -> Result<(), RegisterMethodError> {
        self.add("eth_chainId", 0, eth::chain_id)?;
        self.add("eth_blockNumber", 0, eth::block_number)?;
        self.add("eth_syncing", 0, eth::syncing)?;
        self.add("eth_capabilities", 0, capabilities::capabilities)?;
        self.add("eth_accounts", 0, eth::accounts)?;
        self.add("eth_getBlockByNumber", 2, eth::get_block_by_number)?;
        self.add("eth_getBlockByHash", 2, eth::get_block_by_hash)?;
        self.add("eth_getBlockTransactionCountByHash", 1, eth::get_transaction_count_by_hash)?;
        self.add("eth_getBlockTransactionCountByNumber", 1, eth::get_transaction_count_by_number)?;
        self.add("eth_getUncleCountByBlockHash", 1, eth::get_uncle_count_by_hash)?;
        self.add("eth_getUncleCountByBlockNumber", 1, eth::get_uncle_count_by_number)?;
        self.add("eth_getUncleByBlockHashAndIndex", 2, eth::get_uncle_by_hash)?;
        self.add("eth_getUncleByBlockNumberAndIndex", 2, eth::get_uncle_by_number)
    }

    fn transactions(&mut self) -> Result<(), RegisterMethodError> {
        self.add(SEND, 1, submit::send_raw_transaction)?;
        self.add("eth_getTransactionByHash", 1, eth::get_transaction_by_hash)?;
        self.add("eth_getRawTransactionByHash", 1, eth::get_raw_transaction)?;
        self.add("eth_getTransactionByBlockHashAndIndex", 2, eth::get_transaction_by_block_hash)?;
        self.add(
            "eth_getTransactionByBlockNumberAndIndex",
            2,
            eth::get_transaction_by_block_number,
        )?;
        self.add("txpool_status", 0, txpool::status)?;
        self.add("txpool_content", 0, txpool::content)?;
        self.add("txpool_contentFrom", 1, txpool::content_from)?;
        self.add("txpool_inspect", 0, txpool::inspect)
    }

    fn filters(&mut self) -> Result<(), RegisterMethodError> {
        self.add("eth_newBlockFilter", 0, filters::new_block_filter)?;
        self.add("eth_newPendingTransactionFilter", 1, filters::new_pending_transaction_filter)?;
        self.add(FILTER_CHANGES, 1, filters::get_filter_changes)?;
        self.add("eth_uninstallFilter", 1, filters::uninstall_filter)?;
        if self.serves(SUBSCRIBE) {
            self.names.extend([SUBSCRIBE, UNSUBSCRIBE]);
            self.module.register_subscription(
                SUBSCRIBE,
                "eth_subscription",
                UNSUBSCRIBE,
                subscriptions::subscribe,
            )?;
        }
        Ok(())
    }

    fn node(&mut self) -> Result<(), RegisterMethodError> {
        self.add("net_version", 0, node::net_version)?;
        self.add("net_listening", 0, node::net_listening)?;
        self.add("net_peerCount", 0, node::net_peer_count)?;
        self.add("web3_clientVersion", 0, node::client_version)?;
        self.add("web3_sha3", 1, node::sha3)?;
        self.add("rpc_modules", 0, node::rpc_modules)?;
        self.add("ande_status", 0, ande::get_status)?;
        self.add("ande_getCertificate", 1, ande::get_certificate)?;
        self.add("ande_getValidators", 2, ande::get_validators)?;
        self.add("ande_getSchedule", 2, ande::get_schedule)?;
        self.add("ande_getBatch", 1, ande::get_batch)?;
        self.add("ande_getBatches", 2, ande::get_batches)?;
        self.add("ande_getTransactionProof", 1, ande::get_transaction_proof)?;
        self.add("ande_forcedTransaction", 1, forced::forced_transaction)?;
        self.add("ande_getAcceptances", 2, acceptances::get_acceptances)?;
        self.add("ande_getDeposit", 1, bridge::get_deposit)?;
        self.add("ande_getMessageProof", 1, bridge::get_message_proof)?;
        self.add("ande_getBridgeRecord", 1, bridge::get_bridge_record)?;
        self.add("ande_getAttestation", 1, bridge::get_attestation)?;
        self.add("ande_getFees", 0, fee_summary::get_fees)?;
        self.add("admin_nodeInfo", 0, admin::node_info)?;
        self.add("admin_peers", 0, admin::peers)?;
        self.add("admin_drain", 0, admin::drain)?;
        self.add("admin_undrain", 0, admin::undrain)?;
        self.add("admin_restart", 0, admin::restart)?;
        self.add("admin_transfer", 1, admin::transfer)?;
        self.add("admin_pause", 0, admin::pause)?;
        self.add("admin_resume", 0, admin::resume)
    }

    fn state(&mut self) -> Result<(), RegisterMethodError> {
        self.add("eth_getBalance", 2, state::get_balance)?;
        self.add("eth_getTransactionCount", 2, state::get_transaction_count)?;
        self.add("eth_getCode", 2, state::get_code)?;
        self.add("eth_getStorageAt", 3, state::get_storage_at)?;
        self.add("eth_getStorageValues", 2, state::get_storage_values)?;
        self.add("eth_getProof", 3, state::get_proof)?;
        self.add("eth_config", 0, eth::config)?;
        self.add("eth_call", 4, execution::call)?;
        self.add("eth_simulateV1", 2, execution::simulate)?;
        self.add("eth_estimateGas", 4, execution::estimate_gas)?;
        self.add("eth_createAccessList", 3, execution::create_access_list)?;
        self.add("eth_fillTransaction", 1, fill::fill_transaction)?;
        self.add("eth_baseFee", 0, fees::base_fee)?;
        self.add("eth_gasPrice", 0, fees::gas_price)?;
        self.add("eth_maxPriorityFeePerGas", 0, fees::max_priority_fee)?;
        self.add("eth_feeHistory", 3, fees::fee_history)?;
        self.add("eth_blobBaseFee", 0, fees::blob_base_fee)?;
        self.add("eth_getTransactionReceipt", 1, receipts::get_transaction_receipt)?;
        self.add("eth_getBlockReceipts", 1, receipts::get_block_receipts)?;
        self.add("eth_getLogs", 1, logs::get_logs)?;
        self.add("eth_newFilter", 1, filters::new_filter)?;
        self.add("eth_getFilterLogs", 1, filters::get_filter_logs)?;
        self.add(WAITING, 2, submit::send_raw_transaction_sync)
    }

    fn debug(&mut self) -> Result<(), RegisterMethodError> {
        self.add("debug_traceTransaction", 2, debug::trace_transaction)?;
        self.add("debug_traceCall", 3, debug::trace_call)?;
        self.add("debug_traceBlockByNumber", 2, debug::trace_block_by_number)?;
        self.add("debug_traceBlockByHash", 2, debug::trace_block_by_hash)?;
        self.add("debug_getRawTransaction", 1, eth::get_raw_transaction)?;
        self.add("debug_getRawHeader", 1, debug::get_raw_header)?;
        self.add("debug_getRawBlock", 1, debug::get_raw_block)?;
        self.add("debug_getRawReceipts", 1, debug::get_raw_receipts)?;
        self.add("debug_getBadBlocks", 0, debug::get_bad_blocks)?;
        self.add("debug_executionWitness", 1, debug::execution_witness)?;
        self.add("trace_call", 5, trace::call)?;
        self.add("trace_replayTransaction", 2, trace::replay_transaction)?;
        self.add("trace_replayBlockTransactions", 2, trace::replay_block_transactions)?;
        self.add("trace_block", 1, trace::block)?;
        self.add("trace_transaction", 1, trace::transaction)?;
        self.add("trace_filter", 1, trace::filter)
    }

    fn otterscan(&mut self) -> Result<(), RegisterMethodError> {
        self.add("ots_getApiLevel", 0, ots::get_api_level)?;
        self.add("ots_hasCode", 2, ots::has_code)?;
        self.add("ots_getHeaderByNumber", 1, ots::get_header_by_number)?;
        self.add("erigon_getHeaderByNumber", 1, ots::get_header_by_number)?;
        self.add("ots_getInternalOperations", 1, ots::get_internal_operations)?;
        self.add("ots_getTransactionError", 1, ots::get_transaction_error)?;
        self.add("ots_traceTransaction", 1, ots::trace_transaction)?;
        self.add("ots_getBlockDetails", 1, ots::get_block_details)?;
        self.add("ots_getBlockDetailsByHash", 1, ots::get_block_details)?;
        self.add("ots_getBlockTransactions", 3, ots::get_block_transactions)?;
        self.add(
            "ots_getTransactionBySenderAndNonce",
            2,
            ots::get_transaction_by_sender_and_nonce,
        )?;
        self.add("ots_searchTransactionsBefore", 3, ots_search::before)?;
        self.add("ots_searchTransactionsAfter", 3, ots_search::after)?;
        self.add("ots_getContractCreator", 1, ots::get_contract_creator)
    }

    fn serves(&self, name: &str) -> bool {
        Namespace::from_method(name)
            .is_none_or(|namespace| self.context.namespaces.contains(&namespace))
    }

    fn add<F, Fut, T>(
        &mut self,
        name: &'static str,
        most_args: usize,
        call: F,
    ) -> Result<(), RegisterMethodError>
    where
        F: Fn(Arc<Context>, Args) -> Fut + Clone + Send + Sync + 'static,
        Fut: Future<Output = Result<T, RpcError>> + Send + 'static,
        T: Serialize + Clone + Send + 'static,
    {
        if !self.serves(name) {
            return Ok(());
        }
        self.names.insert(name);
        self.module
            .register_async_method(name, move |params, context, _| {
                let args = Args::parse(&params, most_args);
                let call = call.clone();
                async move { Ok::<_, ErrorObjectOwned>(call(context, args?).await?) }
            })
            .map(|_| ())
    }
}
