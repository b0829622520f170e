//! The consensus dashboard: rounds, proposers and the consensus network.

use super::{Dashboard, Row, lines, q, stat, states};

pub(super) const DASHBOARD: Dashboard = Dashboard {
    uid: "ande-consensus",
    title: "ANDE consensus",
    rows: &[
        Row {
            title: "Current status",
            panels: &[
                stat("Epoch", "none", &[q("max(ande_consensus_epoch)", "epoch")]),
                stat(
                    "Proposer windows since genesis",
                    "none",
                    &[q("max(ande_consensus_rotation_count)", "windows")],
                ),
                stat("Blocks per second", "none", &[q("ande:blocks:rate1m", "blocks/s")]),
                stat(
                    "Round timeouts in the last hour",
                    "none",
                    &[q("max(increase(ande_consensus_timeout_events_total[1h]))", "timeouts")],
                ),
                stat(
                    "Equivocation evidence",
                    "none",
                    &[q("max(ande_consensus_equivocations_total)", "proofs")],
                ),
                stat(
                    "Waiting for a validator set",
                    "none",
                    &[q("max(ande_consensus_waiting_for_set)", "waiting")],
                ),
            ],
        },
        Row {
            title: "Rounds",
            panels: &[
                lines(
                    "Block time",
                    "s",
                    &[q(
                        "ande_consensus_block_time_seconds{instance=~\"$instance\"}",
                        "{{instance}}",
                    )],
                ),
                states(
                    "Round",
                    &[q("ande_consensus_round{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Round timeouts per minute",
                    "none",
                    &[q(
                        "rate(ande_consensus_timeout_events_total{instance=~\"$instance\"}[$__rate_interval]) * 60",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Rounds per block",
                    "none",
                    &[q(
                        "rate(malachitebft_core_consensus_consensus_round_sum{instance=~\"$instance\"}[$__rate_interval]) / (rate(malachitebft_core_consensus_consensus_round_count{instance=~\"$instance\"}[$__rate_interval]) > 0)",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Consensus step duration",
                    "s",
                    &[q(
                        "sum by (step) (rate(malachitebft_core_consensus_time_per_step_sum{instance=~\"$instance\"}[$__rate_interval])) / (sum by (step) (rate(malachitebft_core_consensus_time_per_step_count{instance=~\"$instance\"}[$__rate_interval])) > 0)",
                        "{{step}}",
                    )],
                ),
                lines(
                    "Queued messages for future heights",
                    "none",
                    &[q(
                        "malachitebft_core_consensus_queue_size{instance=~\"$instance\"}",
                        "{{instance}}",
                    )],
                ),
            ],
        },
        Row {
            title: "Roles",
            panels: &[
                lines(
                    "Proposer windows since genesis",
                    "none",
                    &[q("ande_consensus_rotation_count{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "Proposer seen by each node (contract ID)",
                    &[q(
                        "ande_consensus_current_proposer{instance=~\"$instance\"}",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Leader changes in 10 minutes",
                    "none",
                    &[
                        q("max(increase(ande_consensus_leader_changes_total[10m]))", "all"),
                        q("max(increase(ande_consensus_leader_failures_total[10m]))", "failures"),
                    ],
                ),
                lines(
                    "Rejected proposals in 10 minutes",
                    "none",
                    &[q(
                        "increase(ande_consensus_refusals_total{instance=~\"$instance\"}[10m])",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Objections in 10 minutes, by proposer (contract ID)",
                    "none",
                    &[q(
                        "max by (proposer) (increase(ande_inclusion_objections_total[10m]))",
                        "{{proposer}}",
                    )],
                ),
                lines(
                    "Transactions on the inclusion list",
                    "none",
                    &[
                        q("ande_inclusion_listed{instance=~\"$instance\"}", "{{instance}}"),
                        q("max(increase(ande_inclusion_abandoned_total[10m]))", "abandoned"),
                    ],
                ),
                states(
                    "Leader",
                    &[q("l2_leader_is_leader{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "In the validator set",
                    &[q("ande_consensus_is_validator{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Proposer window by node",
                    "none",
                    &[q("l2_epoch_idx{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "Paused",
                    &[q("ande_consensus_paused{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "Halted",
                    &[
                        q("ande_consensus_halted{instance=~\"$instance\"}", "{{instance}}"),
                        q(
                            "malachitebft_core_consensus_node_safety_failure{instance=~\"$instance\"}",
                            "{{instance}} WAL failure",
                        ),
                    ],
                ),
            ],
        },
        Row {
            title: "Network",
            panels: &[
                lines(
                    "Peers",
                    "none",
                    &[q("ande_p2p_peers_count{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Rejected consensus messages",
                    "ops",
                    &[q(
                        "sum by (reason) (rate(ande_p2p_rejected_messages_total{instance=~\"$instance\"}[$__rate_interval])) or vector(0)",
                        "{{reason}}",
                    )],
                ),
                lines(
                    "Misbehaving peers disconnected in 10 minutes",
                    "none",
                    &[q(
                        "increase(ande_p2p_bans_total{instance=~\"$instance\"}[10m])",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Consensus network traffic",
                    "Bps",
                    &[q(
                        "sum by (instance, direction) (rate(malachitebft_network_libp2p_bandwidth_bytes_total{instance=~\"$instance\"}[$__rate_interval]))",
                        "{{instance}} {{direction}}",
                    )],
                ),
                lines(
                    "Round-trip time to peers",
                    "s",
                    &[q(
                        "rate(malachitebft_network_libp2p_ping_rtt_seconds_sum{instance=~\"$instance\"}[5m]) / (rate(malachitebft_network_libp2p_ping_rtt_seconds_count{instance=~\"$instance\"}[5m]) > 0)",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Block sync requests",
                    "ops",
                    &[q(
                        "rate(malachitebft_sync_value_requests_sent_total{instance=~\"$instance\"}[$__rate_interval])",
                        "{{instance}}",
                    )],
                ),
            ],
        },
    ],
};
