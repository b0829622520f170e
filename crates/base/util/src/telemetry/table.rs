//! The table that defines every metric.

use std::sync::Arc;

use prometheus_client::registry::Registry;

use crate::telemetry::{
    AcceptanceLabels, AttesterLabels, BatchStateLabels, BuildLabels, Counter, CounterFamily,
    DaLabels, FloatGauge, Gauge, GaugeFamily, HeadLabels, Histogram, MethodLabels, PeerLabels,
    PoolDropLabels, PoolRefusalLabels, ProposerLabels, RejectionLabels, SubscriptionEndLabels,
    TopicLabels, ValidatorLabels, ValidatorStatusLabels, handles::Handle,
};

/// Kind of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// Goes up and down.
    Gauge,
    /// Only grows while the process lives.
    Counter,
    /// Distribution over buckets.
    Histogram,
}

impl std::fmt::Display for MetricKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Gauge => "gauge",
            Self::Counter => "counter",
            Self::Histogram => "histogram",
        })
    }
}

/// One row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetricSpec {
    /// Name as exported, counters with `_total`.
    pub name: &'static str,
    /// Kind.
    pub kind: MetricKind,
    /// What is counted.
    pub unit: &'static str,
    /// The help text, without a final period.
    pub help: &'static str,
    /// Names of the labels.
    pub labels: &'static [&'static str],
}

macro_rules! metrics {
    ($($field:ident: $handle:ty = $name:literal, $unit:literal, $help:literal;)+) => {
        /// Every metric of a node.
        pub const METRICS: &[MetricSpec] = &[$(MetricSpec {
            name: $name,
            kind: <$handle as Handle>::KIND,
            unit: $unit,
            help: $help,
            labels: <$handle as Handle>::LABELS,
        },)+];

        /// Handles to every metric of the table.
        #[derive(Debug)]
        pub struct MetricTable {
            registry: Registry,
            $(#[doc = $help] pub $field: $handle,)+
        }

        impl MetricTable {
            fn new() -> Self {
                let mut registry = Registry::default();
                $(let $field = <$handle as Handle>::new();
                $field.register(&mut registry, $name, $help);)+
                Self { registry, $($field,)+ }
            }
        }
    };
}

/// The metrics of a node. Clones share the same values and are cheap enough to make per request.
#[derive(Clone, Debug)]
pub struct Metrics(Arc<MetricTable>);

impl std::ops::Deref for Metrics {
    type Target = MetricTable;

    fn deref(&self) -> &MetricTable {
        &self.0
    }
}

impl Metrics {
    /// A fresh set with all values zero.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(MetricTable::new()))
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.registry
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

metrics! {
    // Consensus.
    consensus_active_validators: Gauge = "ande_consensus_active_validators", "validators",
        "Size of the validator set at the current height";
    consensus_fault_tolerance: Gauge = "ande_consensus_fault_tolerance", "validators",
        "Number of validators that can fail without stalling the chain, counting those with the \
         most voting weight first";
    consensus_current_proposer: Gauge = "ande_consensus_current_proposer", "contract id",
        "Contract ID of the proposer at the current height, or 0 if unknown";
    consensus_is_proposer: Gauge = "ande_consensus_is_proposer", "flag",
        "1 while this node is the proposer at the current height";
    consensus_is_validator: Gauge = "ande_consensus_is_validator", "flag",
        "1 while this node is in the validator set at the current height";
    consensus_rotation_count: Gauge = "ande_consensus_rotation_count", "windows",
        "Proposer windows started between genesis and the latest block";
    consensus_timeout_events: Counter = "ande_consensus_timeout_events_total", "rounds",
        "Consensus rounds above round 0 since startup. Each means that a proposer was skipped";
    consensus_leader_changes: Counter = "ande_consensus_leader_changes_total", "blocks",
        "Blocks since startup that were built by a different validator than their parent";
    consensus_leader_failures: Counter = "ande_consensus_leader_failures_total", "leaders",
        "Leaders since startup that were replaced during their turn without handing over";
    consensus_refusals: Counter = "ande_consensus_refusals_total", "heights",
        "Heights since startup at which this node found a proposed block invalid or could not \
         validate it";
    consensus_block_time: FloatGauge = "ande_consensus_block_time_seconds", "seconds",
        "Time between the two latest blocks";
    consensus_epoch: Gauge = "ande_consensus_epoch", "epoch",
        "Epoch of the current height";
    consensus_round: Gauge = "ande_consensus_round", "round",
        "Consensus round at the current height";
    consensus_halted: Gauge = "ande_consensus_halted", "flag",
        "1 if the consensus engine has halted and the node needs a restart";
    consensus_paused: Gauge = "ande_consensus_paused", "flag",
        "1 while the node is paused by `ande pause`";
    consensus_waiting_for_set: Gauge = "ande_consensus_waiting_for_set", "flag",
        "1 while the node waits for the next epoch's validator set to become final on L1";
    consensus_equivocations: Counter = "ande_consensus_equivocations_total", "evidence",
        "Pieces of equivocation (double signing) evidence stored since startup";
    evidence_reported: Counter = "ande_evidence_reported_total", "evidence",
        "Pieces of equivocation evidence that this node submitted since startup and that led to \
         slashing";

    // Chain.
    chain_block_height: Gauge = "ande_chain_block_height", "blocks",
        "Height of the latest certified block";
    chain_head: GaugeFamily<HeadLabels> = "ande_chain_head_height", "blocks",
        "Height of each head: latest is certified, applied is in the local state, safe is posted \
         to L1, finalized is final on L1";
    chain_sync_lag: Gauge = "ande_chain_sync_lag_blocks", "blocks",
        "Blocks by which this node lags behind the highest height that it has heard of";
    evm_transactions: Counter = "ande_evm_transactions_total", "transactions",
        "Transactions in blocks committed since startup";
    evm_gas_used: Counter = "ande_evm_gas_used_total", "gas",
        "Gas used by blocks committed since startup";
    block_limit: Gauge = "ande_block_limit_bytes", "bytes",
        "Limit on transaction bytes in this node's last proposal, or 0 before the first. The limit \
         drops after a block was late or lost its round, and while batch posting lags";
    block_build: Histogram = "ande_block_build_duration_seconds", "seconds",
        "Time to select, execute and store the transactions of a block that this node proposes";
    block_build_parallel: Histogram = "ande_block_build_parallel_seconds", "seconds",
        "Part of the block building time that more CPU cores could save";
    block_validate: Histogram = "ande_block_validate_duration_seconds", "seconds",
        "Time to validate, execute and store another validator's proposal";
    block_validate_parallel: Histogram = "ande_block_validate_parallel_seconds", "seconds",
        "Part of the block validation time that more CPU cores could save";
    block_commit: Histogram = "ande_block_commit_duration_seconds", "seconds",
        "Time to store and apply a certified block and remove its transactions from the mempool";
    evm_txpool_pending: Gauge = "ande_evm_txpool_pending", "transactions",
        "Mempool transactions that are executable in the next block";
    evm_txpool_queued: Gauge = "ande_evm_txpool_queued", "transactions",
        "Mempool transactions that wait behind a nonce gap";
    pool_bytes: Gauge = "ande_pool_bytes", "bytes",
        "Total size of the transactions in the mempool";
    pool_refused: CounterFamily<PoolRefusalLabels> = "ande_pool_refused_total", "transactions",
        "Transactions from clients and peers that the mempool rejected";
    pool_dropped: CounterFamily<PoolDropLabels> = "ande_pool_dropped_total", "transactions",
        "Transactions removed from the mempool without being included in a block";
    acceptances: CounterFamily<AcceptanceLabels> = "ande_acceptances_total", "requests",
        "Requests for this validator's signed receipt of a transaction in its mempool";
    inclusion_listed: Gauge = "ande_inclusion_listed", "transactions",
        "Transactions on this validator's inclusion list";
    inclusion_objections: CounterFamily<ProposerLabels> = "ande_inclusion_objections_total", "blocks",
        "Proposed blocks that omitted a due entry of this validator's inclusion list, by the id of \
         their proposer. They count also while the parameter inclusionLists is 0";
    inclusion_abandoned: Counter = "ande_inclusion_abandoned_total", "transactions",
        "Entries that this validator took off its inclusion list because proposers with more than a \
         third of the stake had omitted them";

    // Network.
    p2p_peers: Gauge = "ande_p2p_peers_count", "peers",
        "Peers with an open consensus connection";
    p2p_rejected: CounterFamily<RejectionLabels> = "ande_p2p_rejected_messages_total", "messages",
        "Messages on the consensus network that were neither processed nor relayed";
    p2p_bans: Counter = "ande_p2p_bans_total", "peers",
        "Peers that were disconnected from the consensus network for invalid messages or flooding";
    gossip_dropped: Counter = "ande_gossip_dropped_total", "transactions",
        "Transaction copies that gossip did not deliver because a peer's queue was full or the \
         peer did not accept them. Transactions that stay in the mempool are sent again";

    // Leadership, under the names that operators know from earlier systems.
    leader_is_leader: Gauge = "l2_leader_is_leader", "flag",
        "1 while this node is the proposer";
    epoch_idx: Gauge = "l2_epoch_idx", "window",
        "Proposer window of the current height, shown as epoch_idx in /status";
    uptime_ms: Gauge = "l2_uptime_ms", "milliseconds",
        "Time since the process started";

    // Transaction admission.
    queue_depth: Gauge = "l2_batcher_queue_depth", "transactions",
        "Transactions in the mempool, pending and queued";
    queue_capacity: Gauge = "l2_admission_queue_capacity", "transactions",
        "Maximum number of transactions in the mempool";
    tx_submitted: Counter = "l2_tx_submitted_total", "transactions",
        "Client transactions that this node accepted";
    tx_rejected: Counter = "l2_tx_rejected_total", "transactions",
        "Client transactions that this node rejected";
    tx_forwarded: Counter = "l2_tx_forwarded_total", "transactions",
        "Transactions that this node forwarded to other validators, counted once per validator \
         that accepted them";
    tx_forwarded_gauge: Gauge = "l2_tx_forwarded", "transactions",
        "Same as l2_tx_forwarded_total under its older name";

    // Batches.
    batches_pending: Gauge = "l2_batches_pending", "batches",
        "Batches created by this node that are not on L1 yet";
    batches_posted: Gauge = "l2_batches_posted", "batches",
        "Index of the last batch that the contract accepted";
    batches_confirmed: Gauge = "l2_batches_confirmed", "batches",
        "Index of the last batch in a final L1 block";
    post_failures: Counter = "l2_post_failures_total", "attempts",
        "Failed attempts to post a batch since startup";
    contract_submits: Counter = "l2_contract_submit_total", "attempts",
        "Attempts to submit a batch to the contract since startup";
    contract_submit_retries: Counter = "l2_contract_submit_retries_total", "attempts",
        "Batch submissions that retried a failed attempt";
    contract_already_known: Counter = "l2_contract_already_known_total", "attempts",
        "Batch submissions that found the batch already posted by another validator";
    contract_submit_failed: Counter = "l2_contract_submit_failed_total", "attempts",
        "Batch submissions that the contract rejected or that were not included in an L1 block";
    settlement_created: Counter = "l2_settlement_created_total", "batches",
        "Batches created since startup";
    settlement_submitted: Counter = "l2_settlement_submitted_total", "batches",
        "Batches that this node started to post since startup";
    settlement_included: Counter = "l2_settlement_included_total", "batches",
        "Batches that the contract accepted while this node was posting them";
    settlement_finalised: Counter = "l2_settlement_finalised_total", "batches",
        "Batches that became final on L1 since startup";
    settlement_failed: Counter = "l2_settlement_failed_total", "batches",
        "Times that the contract rejected a batch from this node";
    settlement_recovered: Counter = "l2_settlement_recovered_total", "batches",
        "Batches that this node posted in place of a validator that did not post in time";
    last_reconcile: Gauge = "l2_last_reconcile_ms", "milliseconds since 1970",
        "Time at which the node last reconciled its pending L1 transactions with L1";
    da_submissions: CounterFamily<DaLabels> = "ande_da_submissions_total", "batches",
        "Batches whose data this node started to publish, by data availability (DA) type";
    da_bytes: Counter = "ande_da_bytes_total", "bytes",
        "Size of the batch data that this node started to publish";
    batcher_batches: GaugeFamily<BatchStateLabels> = "ande_batcher_batches", "batches",
        "Recent batches in this node's database, by state";
    batcher_last_posted: Gauge = "ande_da_last_posted_timestamp_seconds", "seconds since 1970",
        "Time at which the contract accepted the last batch";
    batcher_waiting: FloatGauge = "ande_da_waiting_seconds", "seconds",
        "Age of the oldest batch that the contract has not accepted, or 0 if there is none";
    batcher_cutting_failed: Gauge = "ande_da_cutting_failed", "flag",
        "1 while the node fails to create the next batch from its blocks";
    batcher_interval: FloatGauge = "ande_da_interval_seconds", "seconds",
        "Maximum expected time between two batches: `batcher.interval_ms`, or the fees' \
         `idleIntervalMs` if longer, plus one takeover delay for each L1 transaction of the \
         largest batch";

    // Remote signer.
    signer_down: Gauge = "ande_signer_down", "flag",
        "1 while the node's remote signer is unreachable or cannot sign, and 0 if it works or none \
         is configured";
    signer_standby: Gauge = "ande_signer_standby", "flag",
        "1 while the node's remote signer serves another node";
    signer_signatures: Counter = "ande_signer_signatures_total", "signatures",
        "Consensus signatures that the node has received from its remote signer";
    signer_wait: Counter = "ande_signer_wait_microseconds_total", "microseconds",
        "Time that the node has waited for the signatures of its remote signer";
    signer_rejections: Counter = "ande_signer_rejections_total", "requests",
        "Requests of this node that the remote signer's slashing protection has rejected";

    // External execution client.
    client_up: Gauge = "ande_execution_client_up", "flag",
        "1 while the external execution client validates blocks, and 0 if it fails or none is \
         configured";
    client_head: Gauge = "ande_execution_client_head", "blocks",
        "Latest known block of the external execution client";
    client_failures: Counter = "ande_execution_client_failures_total", "exchanges",
        "Exchanges with the external execution client that did not produce the requested result";
    client_blocks_fed: Counter = "ande_execution_client_blocks_fed_total", "blocks",
        "Stored blocks sent to the external execution client because it was missing them";
    client_blocks_taken: Counter = "ande_execution_client_blocks_taken_total", "blocks",
        "Blocks that the external execution client built and this node proposed unchanged";
    client_blocks_rebuilt: Counter = "ande_execution_client_blocks_rebuilt_total", "blocks",
        "Blocks that the embedded EVM rebuilt from the transactions that the external execution \
         client selected";
    client_builds_failed: Counter = "ande_execution_client_builds_failed_total", "blocks",
        "Blocks that the embedded EVM built because the external execution client delivered no \
         usable block";

    // Settlement chain.
    l1_up: Gauge = "ande_l1_up", "flag",
        "1 if the last read of the settlement chain (L1) succeeded";
    l1_endpoints: Gauge = "ande_l1_endpoints", "endpoints",
        "Configured L1 endpoints, of which more than half must agree";
    l1_endpoints_agreeing: Gauge = "ande_l1_endpoints_agreeing", "endpoints",
        "L1 endpoints that agreed with the majority in the last poll";
    l1_endpoints_size_limited: Gauge = "ande_l1_endpoints_size_limited", "endpoints",
        "L1 endpoints whose request size limit is too low for this node's largest transaction";
    l1_latest_block: Gauge = "ande_l1_latest_block", "blocks",
        "Number of the latest L1 block seen";
    l1_final_block: Gauge = "ande_l1_final_block", "blocks",
        "Number of the latest final L1 block seen";
    l1_view_age: FloatGauge = "ande_l1_view_age_seconds", "seconds",
        "Time since the last successful L1 read";
    l1_signer_balance: FloatGauge = "ande_l1_signer_balance_wei", "wei",
        "L1 balance of the account that pays for this node's batches";
    l1_signer_spent: FloatGauge = "ande_l1_signer_spent_wei", "wei",
        "Sum of the decreases of that account's balance that this node has seen, across restarts";
    l1_signer_daily_spending: FloatGauge = "ande_l1_signer_daily_spending_wei", "wei",
        "Spending of the posting account per day, or NaN during the first hour of measurement";
    l1_signer_runway: FloatGauge = "ande_l1_signer_runway_seconds", "seconds",
        "Time for which the posting account lasts without refunds or top-ups, or NaN if its \
         spending is unknown or zero";
    l1_validators: GaugeFamily<ValidatorStatusLabels> = "ande_l1_validators", "validators",
        "Validators registered in the contract by status";
    l1_active_stake: FloatGauge = "ande_l1_active_stake_wei", "wei",
        "Stake of the registered validators whose status is active";
    l1_frozen_epoch: Gauge = "ande_l1_frozen_epoch", "epoch",
        "Highest epoch whose validator set is final on L1";
    fork_unready_time: GaugeFamily<ValidatorLabels> = "ande_fork_unready_timestamp_seconds", "seconds",
        "Activation time of the first hard fork, or change of fees or gas limit, that a validator \
         is not ready for, or 0 if there is none";
    fork_stop_time: Gauge = "ande_fork_stop_timestamp_seconds", "seconds",
        "Time at which this node stops voting because of a hard fork or a change of fees or gas \
         limit, or 0 if there is none";
    bridge_deposits: Counter = "ande_bridge_deposits_total", "messages",
        "Deposits and other bridge messages from L1 that arrived on the rollup";
    bridge_undelivered: Gauge = "ande_bridge_undelivered", "messages",
        "Bridge messages that arrived on the rollup but that their recipients have not accepted";
    bridge_unrecorded_age: FloatGauge = "ande_bridge_unrecorded_age_seconds", "seconds",
        "Time that withdrawals have waited for the next root to be recorded on L1, or 0 if none is \
         waiting";
    bridge_unverified: Gauge = "ande_bridge_unverified_roots", "roots",
        "Withdrawal roots recorded on L1 whose blocks or deposits this node has not seen";
    bridge_mismatches: Counter = "ande_bridge_mismatches_total", "findings",
        "Accepted batches, recorded withdrawal roots and arrived deposits that conflict with this \
         node's data";
    bridge_ends_in: FloatGauge = "ande_bridge_ends_in_seconds", "seconds",
        "L1 time until anyone can end the bridge, negative if that is possible now, or 0 if the \
         bridge is unused, closed or has no exit";
    bridge_record_age: Gauge = "ande_bridge_record_age_seconds", "seconds",
        "L1 time that counts towards the end of the bridge, or 0 if the bridge is unused, closed or \
         has no exit; from 21 days on, nodes reject transactions";
    bridge_strike: Gauge = "ande_bridge_strike_timestamp_seconds", "seconds",
        "Time of the guardian's strike while it holds, or 0";
    bridge_unreadable: Gauge = "ande_bridge_unreadable", "flag",
        "1 if L1 responds but the bridge or its admin cannot be read, as after a faulty upgrade";
    bridge_proposal: Gauge = "ande_bridge_open_proposal", "number",
        "Number of the owner's open proposal, or 0 if there is none";
    bridge_proposal_due: Gauge = "ande_bridge_proposal_due_timestamp_seconds", "seconds",
        "Time from which the open proposal can be executed, or 0 while its approvals do not suffice";
    bridge_verifier_change: Gauge = "ande_bridge_verifier_change_timestamp_seconds", "seconds",
        "Time at which a bridge without proposals gets its pending verifier, or 0 if there is none";
    bridge_successor: Gauge = "ande_bridge_successor_timestamp_seconds", "seconds",
        "Time from which the successor of a bridge without proposals may take over, or 0 if there \
         is none";
    bridge_attester_up: GaugeFamily<AttesterLabels> = "ande_bridge_attester_up", "flag",
        "1 if the attester signed the settled batch that this validator last requested";
    bridge_attester_disagrees: GaugeFamily<AttesterLabels> = "ande_bridge_attester_disagrees", "flag",
        "1 if the attester reports a forgery, or signed other roots than this validator has";
    bridge_attester_threshold: Gauge = "ande_bridge_attester_threshold", "attesters",
        "Signatures that a root needs, or 0 if this node monitors no attester committee";
    attester_outside_committee: Gauge = "ande_attester_outside_committee", "flag",
        "1 if this node has an attester key that is not in the bridge's committee";
    forced_waiting: Gauge = "ande_forced_waiting", "transactions",
        "Forced transactions that are final on L1 and not yet in a block";
    forced_oldest_age: FloatGauge = "ande_forced_oldest_age_seconds", "seconds",
        "Age of the oldest forced transaction that waits for a block, or 0 if there is none";
    forced_due_in: FloatGauge = "ande_forced_due_in_seconds", "seconds",
        "Time until the contract's deadline for the first forced transaction that is not in an \
         accepted batch, or NaN if there is none";
    forced_included: Counter = "ande_forced_included_total", "transactions",
        "Forced transactions in blocks committed since startup";
    forced_skipped: Counter = "ande_forced_skipped_total", "transactions",
        "Forced transactions that committed blocks skipped because they cannot be executed";

    // Fees. The amounts are 0 while fees are off.
    fees_active: Gauge = "ande_fees_active", "flag",
        "1 if the fee rules apply to the next block";
    fees_fund_missing: Gauge = "ande_fees_fund_missing", "flag",
        "1 if the genesis file schedules fees and the fee fund is not deployed";
    fees_floor: FloatGauge = "ande_fees_floor_wei", "wei per gas",
        "Lowest tip of a mempool transaction in the next block";
    fees_price: FloatGauge = "ande_fees_price_wei", "wei per gas",
        "The floor without congestion";
    fees_l1_base_fee: FloatGauge = "ande_fees_l1_base_fee_wei", "wei per gas",
        "Mean L1 base fee in the last fee report with prices";
    fees_l1_blob_fee: FloatGauge = "ande_fees_l1_blob_fee_wei", "wei per blob gas",
        "Mean L1 blob base fee in the last fee report with prices";
    fees_report_age: FloatGauge = "ande_fees_report_age_seconds", "seconds",
        "Age of the block with the last fee report, or NaN if this node has no such block";
    fees_report_due: Gauge = "ande_fees_report_due", "flag",
        "1 if the L1 blocks of the next fee report are final";
    fees_fund_available: FloatGauge = "ande_fees_fund_available_wei", "wei",
        "Ether that the fee fund can spend on refunds";
    fees_fund_debt: FloatGauge = "ande_fees_fund_debt_wei", "wei",
        "Refunds that wait until the fee fund has ether";
    fees_fund_income: FloatGauge = "ande_fees_fund_income_wei", "wei",
        "All tips that the fee fund has kept";
    fees_fund_refunds: FloatGauge = "ande_fees_fund_refunds_wei", "wei",
        "All refunds that reports have named";
    fees_fund_runway: FloatGauge = "ande_fees_fund_runway_seconds", "seconds",
        "Time for which the fee fund lasts, or NaN if that is unknown or income covers refunds";
    fees_validator_tips: FloatGauge = "ande_fees_validator_tips_wei", "wei",
        "All tips that the fee fund has passed on to this validator's fee recipient";
    fees_validator_refunds: FloatGauge = "ande_fees_validator_refunds_wei", "wei",
        "All refunds that reports have named for this validator";
    fees_validator_earned: FloatGauge = "ande_fees_validator_earned_wei", "wei",
        "Refunds that this validator can collect from the fee fund";
    fees_validator_owed: FloatGauge = "ande_fees_validator_owed_wei", "wei",
        "Refunds of this validator that wait until the fee fund has ether";

    // JSON-RPC and peer requests.
    rpc_requests: CounterFamily<MethodLabels> = "ande_rpc_requests_total", "calls",
        "JSON-RPC calls served";
    rpc_errors: CounterFamily<MethodLabels> = "ande_rpc_errors_total", "calls",
        "JSON-RPC calls that returned an error";
    rpc_duration: Histogram = "ande_rpc_request_duration_seconds", "seconds",
        "Response time of JSON-RPC calls";
    rpc_connections: Gauge = "ande_rpc_connections", "connections",
        "Open connections of the public listeners";
    rpc_shed: CounterFamily<RejectionLabels> = "ande_rpc_shed_total", "requests",
        "Requests and connections that a listener rejected because a limit was reached";
    rpc_subscriptions: GaugeFamily<TopicLabels> = "ande_rpc_subscriptions", "subscriptions",
        "Open subscriptions of WebSocket clients";
    rpc_notifications: CounterFamily<TopicLabels> = "ande_rpc_notifications_total", "messages",
        "Notifications sent to subscribers";
    rpc_subscriptions_ended: CounterFamily<SubscriptionEndLabels> =
        "ande_rpc_subscriptions_ended_total", "subscriptions",
        "Subscriptions that the node ended without a request from the client";
    peer_requests: CounterFamily<PeerLabels> = "ande_peer_requests_total", "requests",
        "Requests from other nodes, by route and outcome";

    // Log index.
    index_height: Gauge = "ande_index_height", "blocks",
        "The newest block in the index of logs and addresses. 0 while the index is off";
    index_size: Gauge = "ande_index_size_bytes", "bytes",
        "Disk space of the index of logs and addresses, measured after each write";
    index_rebuilds: Counter = "ande_index_rebuilds_total", "rebuilds",
        "Times that the node deleted a damaged or incomplete log index to build it again";

    // Node.
    build_info: GaugeFamily<BuildLabels> = "ande_build_info", "flag",
        "Always 1. The labels give the version and commit of the binary";
    node_draining: Gauge = "ande_node_draining", "flag",
        "1 while the node is draining from the load balancer, during shutdown or after \
         `ande drain`";
    node_time: FloatGauge = "ande_node_time_seconds", "seconds since 1970",
        "The node's clock at the time of the scrape";
    node_disk_free: Gauge = "ande_node_disk_free_bytes", "bytes",
        "Free space of the file system with the data directory";
    node_disk_size: Gauge = "ande_node_disk_size_bytes", "bytes",
        "Size of the file system with the data directory";
    node_resident_memory: Gauge = "ande_node_resident_memory_bytes", "bytes",
        "Resident set size (RSS) of the process";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Names that dashboards, alerts and runbooks of earlier systems use.
    const COMPATIBILITY: [&str; 35] = [
        "ande_consensus_active_validators",
        "ande_consensus_current_proposer",
        "ande_consensus_rotation_count",
        "ande_consensus_timeout_events_total",
        "ande_consensus_block_time_seconds",
        "ande_chain_block_height",
        "ande_chain_sync_lag_blocks",
        "ande_evm_transactions_total",
        "ande_evm_txpool_pending",
        "ande_evm_txpool_queued",
        "ande_evm_gas_used_total",
        "ande_p2p_peers_count",
        "l2_leader_is_leader",
        "l2_epoch_idx",
        "l2_uptime_ms",
        "l2_tx_submitted_total",
        "l2_tx_rejected_total",
        "l2_tx_forwarded",
        "l2_batches_pending",
        "l2_batches_posted",
        "l2_batches_confirmed",
        "l2_post_failures_total",
        "l2_batcher_queue_depth",
        "l2_admission_queue_capacity",
        "l2_contract_submit_total",
        "l2_contract_submit_retries_total",
        "l2_contract_already_known_total",
        "l2_contract_submit_failed_total",
        "l2_settlement_created_total",
        "l2_settlement_submitted_total",
        "l2_settlement_included_total",
        "l2_settlement_finalised_total",
        "l2_settlement_failed_total",
        "l2_settlement_recovered_total",
        "l2_last_reconcile_ms",
    ];

    #[test]
    fn names_are_unique_and_well_formed() {
        let mut seen = BTreeSet::new();
        for metric in METRICS {
            assert!(seen.insert(metric.name), "{} appears twice", metric.name);
            assert!(
                metric.name.starts_with("ande_") || metric.name.starts_with("l2_"),
                "{} has no house prefix",
                metric.name
            );
            assert_eq!(
                metric.kind == MetricKind::Counter,
                metric.name.ends_with("_total"),
                "{}: counters and only counters end in _total",
                metric.name
            );
            assert!(!metric.help.ends_with('.') && !metric.help.contains('\n'), "{}", metric.name);
            assert!(!metric.unit.is_empty(), "{}", metric.name);
        }
    }

    #[test]
    fn compatibility_names_are_present() {
        for name in COMPATIBILITY {
            assert!(METRICS.iter().any(|metric| metric.name == name), "{name} is missing");
        }
    }
}
