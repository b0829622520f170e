//! The overview dashboard: health of the chain and of the machines.

use super::{Dashboard, Row, lines, q, stat, states, table};

pub(super) const DASHBOARD: Dashboard = Dashboard {
    uid: "ande-overview",
    title: "ANDE overview",
    rows: &[
        Row {
            title: "Current status",
            panels: &[
                stat("Block height", "none", &[q("ande:chain_height:max", "height")]),
                stat(
                    "Block time",
                    "s",
                    &[q("avg(avg_over_time(ande_consensus_block_time_seconds[1m]))", "average")],
                ),
                stat("Transactions per second", "none", &[q("ande:transactions:rate1m", "tx/s")]),
                stat("Nodes up", "none", &[q("sum(up{job=\"sequencer\"})", "up")]),
                stat(
                    "Validators online",
                    "none",
                    &[
                        q("ande:validators:working", "online"),
                        q("ande:validators:expected", "in the set"),
                    ],
                ),
                stat("Fault tolerance", "none", &[q("ande:validators:tolerated", "validators")]),
                stat(
                    "Proposer (contract ID)",
                    "none",
                    &[q("max(ande_consensus_current_proposer)", "proposer")],
                ),
                stat(
                    "Alerts",
                    "none",
                    &[q(
                        "count(ALERTS{alertstate=\"firing\", severity!=\"heartbeat\"}) or vector(0)",
                        "firing",
                    )],
                ),
            ],
        },
        Row {
            title: "Chain",
            panels: &[
                lines(
                    "Height by node",
                    "none",
                    &[q("ande_chain_block_height{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Heads",
                    "none",
                    &[q(
                        "max by (head) (ande_chain_head_height{instance=~\"$instance\"})",
                        "{{head}}",
                    )],
                ),
                lines(
                    "Blocks behind",
                    "none",
                    &[
                        q(
                            "ande_chain_sync_lag_blocks{instance=~\"$instance\"}",
                            "{{instance}} self-reported",
                        ),
                        q(
                            "ande:chain_height:behind{instance=~\"$instance\"}",
                            "{{instance}} behind the highest node",
                        ),
                    ],
                ),
                lines(
                    "Transactions in blocks",
                    "ops",
                    &[q(
                        "rate(ande_evm_transactions_total{instance=~\"$instance\"}[$__rate_interval])",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Gas per second",
                    "none",
                    &[
                        q(
                            "rate(ande_evm_gas_used_total{instance=~\"$instance\"}[$__rate_interval])",
                            "{{instance}}",
                        ),
                        q("ande:gas:rate1m", "highest, 1 min"),
                    ],
                ),
                lines(
                    "Share of time spent processing blocks",
                    "percentunit",
                    &[
                        q(
                            "rate(ande_block_build_duration_seconds_sum{instance=~\"$instance\"}[$__rate_interval])",
                            "build {{instance}}",
                        ),
                        q(
                            "rate(ande_block_validate_duration_seconds_sum{instance=~\"$instance\"}[$__rate_interval])",
                            "validate {{instance}}",
                        ),
                        q(
                            "rate(ande_block_commit_duration_seconds_sum{instance=~\"$instance\"}[$__rate_interval])",
                            "commit {{instance}}",
                        ),
                        q(
                            "rate(ande_block_build_parallel_seconds_sum{instance=~\"$instance\"}[$__rate_interval]) + rate(ande_block_validate_parallel_seconds_sum{instance=~\"$instance\"}[$__rate_interval])",
                            "parallelizable {{instance}}",
                        ),
                    ],
                ),
                lines(
                    "Size limit of the last proposal",
                    "bytes",
                    &[q("ande_block_limit_bytes{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Mempool",
                    "none",
                    &[
                        q(
                            "ande_evm_txpool_pending{instance=~\"$instance\"}",
                            "{{instance}} pending",
                        ),
                        q("ande_evm_txpool_queued{instance=~\"$instance\"}", "{{instance}} queued"),
                    ],
                ),
                states(
                    "Proposer",
                    &[q("ande_consensus_is_proposer{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states("Nodes up", &[q("up{job=\"sequencer\"}", "{{instance}}")]),
            ],
        },
        Row {
            title: "Machines",
            panels: &[
                lines(
                    "Uptime",
                    "ms",
                    &[q("l2_uptime_ms{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Resident memory",
                    "bytes",
                    &[q(
                        "ande_node_resident_memory_bytes{instance=~\"$instance\"}",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Free disk",
                    "percentunit",
                    &[q("ande:disk_free:ratio{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Disk",
                    "bytes",
                    &[
                        q(
                            "ande_node_disk_free_bytes{instance=~\"$instance\"}",
                            "{{instance}} free",
                        ),
                        q(
                            "ande_node_disk_size_bytes{instance=~\"$instance\"}",
                            "{{instance}} size",
                        ),
                    ],
                ),
                lines(
                    "Clock offset from Prometheus",
                    "s",
                    &[q("ande:clock:offset_seconds{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "Draining",
                    &[q("ande_node_draining{instance=~\"$instance\"}", "{{instance}}")],
                ),
                table("Versions", &[q("ande_build_info{instance=~\"$instance\"}", "{{instance}}")]),
            ],
        },
        Row {
            title: "Log index",
            panels: &[
                lines(
                    "Newest indexed block",
                    "none",
                    &[q("ande_index_height{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Index size",
                    "bytes",
                    &[q("ande_index_size_bytes{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Index rebuilds since startup",
                    "none",
                    &[q("ande_index_rebuilds_total{instance=~\"$instance\"}", "{{instance}}")],
                ),
            ],
        },
        Row {
            title: "External execution client (if configured)",
            panels: &[
                states(
                    "Client up",
                    &[q("ande_execution_client_up{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Client head",
                    "none",
                    &[q("ande_execution_client_head{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Client failures and backfilled blocks since startup",
                    "none",
                    &[
                        q(
                            "ande_execution_client_failures_total{instance=~\"$instance\"}",
                            "{{instance}} failures",
                        ),
                        q(
                            "ande_execution_client_blocks_fed_total{instance=~\"$instance\"}",
                            "{{instance}} blocks",
                        ),
                    ],
                ),
                lines(
                    "Block building by the client since startup",
                    "none",
                    &[
                        q(
                            "ande_execution_client_blocks_taken_total{instance=~\"$instance\"}",
                            "{{instance}} proposed unchanged",
                        ),
                        q(
                            "ande_execution_client_blocks_rebuilt_total{instance=~\"$instance\"}",
                            "{{instance}} rebuilt",
                        ),
                        q(
                            "ande_execution_client_builds_failed_total{instance=~\"$instance\"}",
                            "{{instance}} failed",
                        ),
                    ],
                ),
            ],
        },
    ],
};
