//! The series of a healthy network, into which the unit tests of the alerts inject their faults.

use std::collections::BTreeMap;

use crate::alert::Case;

const NODES: [&str; 4] = ["node-1", "node-2", "node-3", "node-4"];
/// Samples per minute, 15 s apart.
const PER_MINUTE: usize = 4;

/// Series of every node: name, labels beside the target's, first value and step.
const NODE_SERIES: &[(&str, &str, &str)] = &[
    ("up", "", "1"),
    ("l2_uptime_ms", "", "0+15000"),
    ("ande_node_time_seconds", "", "0+15"),
    ("ande_node_disk_free_bytes", "", "80e9"),
    ("ande_node_disk_size_bytes", "", "100e9"),
    ("ande_consensus_active_validators", "", "4"),
    ("ande_consensus_fault_tolerance", "", "1"),
    ("ande_consensus_is_validator", "", "1"),
    ("ande_consensus_halted", "", "0"),
    ("ande_consensus_paused", "", "0"),
    ("ande_consensus_waiting_for_set", "", "0"),
    ("ande_consensus_epoch", "", "3"),
    ("ande_consensus_timeout_events_total", "", "0"),
    ("ande_consensus_leader_failures_total", "", "0"),
    ("ande_consensus_refusals_total", "", "0"),
    ("ande_consensus_equivocations_total", "", "0"),
    ("ande_inclusion_objections_total", "proposer=\"3\"", "1"),
    ("ande_inclusion_abandoned_total", "", "0"),
    ("ande_chain_block_height", "", "0+5"),
    ("ande_chain_head_height", "head=\"latest\"", "0+5"),
    ("ande_chain_head_height", "head=\"safe\"", "0+5"),
    ("ande_chain_head_height", "head=\"finalized\"", "0+5"),
    ("ande_chain_sync_lag_blocks", "", "0"),
    ("ande_execution_client_up", "", "0"),
    ("ande_execution_client_failures_total", "", "0"),
    ("ande_signer_down", "", "0"),
    ("ande_signer_standby", "", "0"),
    ("ande_signer_rejections_total", "", "0"),
    ("ande_p2p_peers_count", "", "3"),
    ("ande_evm_transactions_total", "", "0+50"),
    ("ande_evm_txpool_pending", "", "5"),
    ("l2_batcher_queue_depth", "", "5"),
    ("l2_admission_queue_capacity", "", "20000"),
    ("ande_l1_up", "", "1"),
    ("ande_l1_endpoints", "", "3"),
    ("ande_l1_endpoints_agreeing", "", "3"),
    ("ande_l1_endpoints_size_limited", "", "0"),
    ("ande_l1_view_age_seconds", "", "1"),
    ("ande_l1_final_block", "", "100+1"),
    ("ande_l1_frozen_epoch", "", "5"),
    ("ande_fork_stop_timestamp_seconds", "", "0"),
    ("ande_bridge_mismatches_total", "", "0"),
    ("ande_bridge_unrecorded_age_seconds", "", "0"),
    ("ande_bridge_unverified_roots", "", "0"),
    ("ande_bridge_record_age_seconds", "", "200000"),
    ("ande_bridge_strike_timestamp_seconds", "", "0"),
    ("ande_bridge_unreadable", "", "0"),
    ("ande_bridge_open_proposal", "", "0"),
    ("ande_bridge_verifier_change_timestamp_seconds", "", "0"),
    ("ande_bridge_successor_timestamp_seconds", "", "0"),
    ("ande_bridge_attester_threshold", "", "3"),
    ("ande_bridge_attester_up", "attester=\"0xA1\"", "1"),
    ("ande_bridge_attester_up", "attester=\"0xA2\"", "1"),
    ("ande_bridge_attester_up", "attester=\"0xA3\"", "1"),
    ("ande_bridge_attester_up", "attester=\"0xA4\"", "1"),
    ("ande_bridge_attester_up", "attester=\"0xA5\"", "1"),
    ("ande_bridge_attester_disagrees", "attester=\"0xA1\"", "0"),
    ("ande_attester_outside_committee", "", "0"),
    ("ande_forced_due_in_seconds", "", "3000"),
    ("ande_l1_signer_balance_wei", "", "1e18"),
    ("ande_l1_signer_runway_seconds", "", "5000000"),
    ("ande_fees_active", "", "0"),
    ("ande_fees_fund_missing", "", "0"),
    ("ande_fees_fund_debt_wei", "", "0"),
    ("ande_fees_fund_runway_seconds", "", "5000000"),
    ("ande_fees_report_due", "", "0"),
    ("ande_fees_report_age_seconds", "", "200"),
    ("ande_l1_validators", "status=\"active\"", "4"),
    ("ande_l1_validators", "status=\"jailed\"", "0"),
    ("ande_l1_validators", "status=\"tombstoned\"", "0"),
    ("ande_da_interval_seconds", "", "90"),
    ("ande_da_waiting_seconds", "", "0"),
    ("ande_da_cutting_failed", "", "0"),
    ("l2_batches_pending", "", "0"),
    ("l2_batches_posted", "", "0+1"),
    ("l2_post_failures_total", "", "0"),
    ("l2_settlement_failed_total", "", "0"),
];

/// Series of Malachite, which adds the node's name as the label `moniker`.
const MALACHITE_SERIES: &[(&str, &str, &str)] =
    &[("malachitebft_core_consensus_node_safety_failure", "", "0")];

/// Series of the load balancer.
const HAPROXY_SERIES: &[(&str, &str, &str)] = &[
    ("up", "", "1"),
    ("haproxy_backend_active_servers", "proxy=\"be_write\"", "4"),
    ("haproxy_backend_active_servers", "proxy=\"be_read\"", "4"),
    ("haproxy_frontend_http_responses_total", "proxy=\"fe_rpc\",code=\"2xx\"", "0+600"),
    ("haproxy_frontend_http_responses_total", "proxy=\"fe_rpc\",code=\"4xx\"", "0+1"),
    ("haproxy_frontend_http_responses_total", "proxy=\"fe_rpc\",code=\"5xx\"", "0"),
];

/// Series of Prometheus.
const PROMETHEUS_SERIES: &[(&str, &str, &str)] =
    &[("prometheus_rule_evaluation_failures_total", "rule_group=\"alerts.yml;ande-nodes\"", "0")];

/// A situation in which only the heartbeat alert may fire.
pub(crate) struct Quiet {
    pub(crate) name: &'static str,
    /// Series that differ from the healthy network, as in [`Case::set`].
    pub(crate) set: &'static [(&'static str, &'static str)],
    /// The times at which the alerts are checked.
    pub(crate) times: &'static [&'static str],
}

pub(crate) const QUIET: &[Quiet] = &[
    Quiet { name: "without a fault", set: &[], times: &["5m", "30m", "65m"] },
    // node-4 is the standby of node-3, and takes over after 12 minutes. Prometheus does not scrape
    // the fourth validator, so counting the standby would make that validator seem to be missing.
    Quiet {
        name: "for a standby or a failover",
        set: &[
            ("l2_uptime_ms{job=\"sequencer\",instance=\"node-3\"}", "0+15000x48 0+15000x50"),
            ("ande_signer_down{job=\"sequencer\",instance=\"node-3\"}", "0x48 1 0x50"),
            ("ande_signer_standby{job=\"sequencer\",instance=\"node-3\"}", "0x49 1x50"),
            ("ande_consensus_is_validator{job=\"sequencer\",instance=\"node-3\"}", "1x48 0x50"),
            ("ande_p2p_peers_count{job=\"sequencer\",instance=\"node-3\"}", "3x48 0x50"),
            ("ande_signer_standby{job=\"sequencer\",instance=\"node-4\"}", "1x48 0x50"),
            ("ande_consensus_is_validator{job=\"sequencer\",instance=\"node-4\"}", "0x49 1x50"),
            ("ande_p2p_peers_count{job=\"sequencer\",instance=\"node-4\"}", "0x49 3x50"),
        ],
        times: &["11m", "12m30s", "13m", "15m", "20m"],
    },
];

/// Healthy states that resemble an alert's fault, with the series that differ. The alert must be silent after 12 minutes.
pub(crate) const LOOKALIKES: &[(&str, &[(&str, &str)])] = &[
    (
        "AndeWaitingForSet",
        &[
            ("ande_consensus_waiting_for_set{job=\"sequencer\",instance=\"node-4\"}", "1x200"),
            ("ande_chain_block_height{job=\"sequencer\",instance=\"node-4\"}", "0x200"),
        ],
    ),
    (
        "AndeBatchLag",
        &[
            ("ande_da_waiting_seconds{job=\"sequencer\",instance=\"node-4\"}", "0+15x200"),
            ("ande_l1_view_age_seconds{job=\"sequencer\",instance=\"node-4\"}", "0+15x200"),
        ],
    ),
    // With fees on, a forced transaction waits for L1 finality and then for an unpaid batch.
    (
        "AndeForcedLate",
        &[("ande_fees_active", "1x200"), ("ande_forced_due_in_seconds", "1080x200")],
    ),
    (
        "AndeLbDown",
        &[
            (
                "haproxy_frontend_http_responses_total{job=\"haproxy\",instance=\"lb\",proxy=\"fe_rpc\",code=\"2xx\"}",
                "0+1x200",
            ),
            (
                "haproxy_frontend_http_responses_total{job=\"haproxy\",instance=\"lb\",proxy=\"fe_rpc\",code=\"5xx\"}",
                "0x34 1x160",
            ),
        ],
    ),
    // An idle chain whose withdrawal delay is a week.
    ("AndeBridgeEndsSoon", &[("ande_bridge_record_age_seconds", "780000x200")]),
    // Slashing protection rejects a few requests after each of two restarts.
    ("AndeSignerRejects", &[("ande_signer_rejections_total", "0x15 3x19 6x20")]),
    // AndeSignerDown reports this fault.
    (
        "AndeValidatorJailed",
        &[("ande_signer_down", "0x20 1x60"), ("ande_consensus_is_validator", "1x20 0x60")],
    ),
    // A node that is far behind but catches up needs nobody.
    (
        "AndeNodeStuck",
        &[("ande_chain_sync_lag_blocks{job=\"sequencer\",instance=\"node-4\"}", "5000-20x200")],
    ),
];

fn series(name: &str, job: &str, instance: &str, labels: &str) -> String {
    let comma = if labels.is_empty() { "" } else { "," };
    format!("{name}{{job=\"{job}\",instance=\"{instance}\"{comma}{labels}}}")
}

/// Returns the series under a fault, with their values until `minutes` have passed.
pub(crate) fn under(case: &Case, minutes: usize) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    let samples = minutes * PER_MINUTE + 1;
    let values = |course: &str| format!("{course}x{samples}");
    for node in NODES {
        if case.down.contains(&node) {
            // The other series of a node end when it does.
            all.insert(series("up", "sequencer", node, ""), values("0"));
            continue;
        }
        for (name, labels, course) in NODE_SERIES {
            all.insert(series(name, "sequencer", node, labels), values(course));
        }
        for (name, labels, course) in MALACHITE_SERIES {
            let moniker = format!("{labels}moniker=\"{node}\"");
            all.insert(series(name, "sequencer", node, &moniker), values(course));
        }
    }
    for (name, labels, course) in HAPROXY_SERIES {
        all.insert(series(name, "haproxy", "lb", labels), values(course));
    }
    for (name, labels, course) in PROMETHEUS_SERIES {
        all.insert(series(name, "prometheus", "prometheus", labels), values(course));
    }
    let running = || NODES.iter().filter(|node| !case.down.contains(node));
    for (name, course) in case.set {
        let names: Vec<String> = match name.contains('{') {
            true => vec![(*name).to_owned()],
            false => running().map(|node| series(name, "sequencer", node, "")).collect(),
        };
        for name in names {
            if course.is_empty() {
                all.remove(&name);
            } else {
                all.insert(name, (*course).to_owned());
            }
        }
    }
    all
}
