//! The batches dashboard: posting to L1, fees, the bridge and forced transactions.

use super::{Dashboard, Row, fees, lines, q, stat, states};

pub(super) const DASHBOARD: Dashboard = Dashboard {
    uid: "ande-batches",
    title: "ANDE batches and settlement",
    rows: &[
        Row {
            title: "Current status",
            panels: &[
                stat("Batches accepted", "none", &[q("max(l2_batches_posted)", "batches")]),
                stat("Batches finalized", "none", &[q("max(l2_batches_confirmed)", "batches")]),
                stat("Batches pending", "none", &[q("max(l2_batches_pending)", "batches")]),
                stat("Time since the last batch", "s", &[q("ande:batch:age_seconds", "age")]),
                stat(
                    "Lowest poster balance",
                    "none",
                    &[q("min(ande_l1_signer_balance_wei) / 1e18", "ether")],
                ),
                stat(
                    "Blocks not yet safe",
                    "none",
                    &[q(
                        "max(ande_chain_head_height{head=\"latest\"}) - max(ande_chain_head_height{head=\"safe\"})",
                        "blocks",
                    )],
                ),
            ],
        },
        Row {
            title: "Batches",
            panels: &[
                lines(
                    "Batches",
                    "none",
                    &[
                        q("max(l2_batches_posted{instance=~\"$instance\"})", "accepted"),
                        q("max(l2_batches_confirmed{instance=~\"$instance\"})", "finalized"),
                    ],
                ),
                lines(
                    "Pending batches by node",
                    "none",
                    &[q("l2_batches_pending{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Batches by state",
                    "none",
                    &[q(
                        "max by (state) (ande_batcher_batches{instance=~\"$instance\", state!~\"finalized\"})",
                        "{{state}}",
                    )],
                ),
                lines(
                    "Time since the last batch",
                    "s",
                    &[q(
                        "time() - (ande_da_last_posted_timestamp_seconds{instance=~\"$instance\"} > 0)",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Age of the oldest pending batch",
                    "s",
                    &[
                        q("ande_da_waiting_seconds{instance=~\"$instance\"}", "{{instance}}"),
                        q("ande:batch:lag_limit_seconds", "alert threshold"),
                    ],
                ),
                states(
                    "Batch creation failing",
                    &[q("ande_da_cutting_failed{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Heads behind the latest block",
                    "none",
                    &[
                        q(
                            "max(ande_chain_head_height{head=\"latest\"}) - max(ande_chain_head_height{head=\"safe\"})",
                            "safe",
                        ),
                        q(
                            "max(ande_chain_head_height{head=\"latest\"}) - max(ande_chain_head_height{head=\"finalized\"})",
                            "finalized",
                        ),
                    ],
                ),
                lines(
                    "Batch data published",
                    "Bps",
                    &[q("rate(ande_da_bytes_total{instance=~\"$instance\"}[5m])", "{{instance}}")],
                ),
            ],
        },
        Row {
            title: "Posting since startup",
            panels: &[
                lines(
                    "Batch lifecycle",
                    "none",
                    &[
                        q("sum(l2_settlement_created_total{instance=~\"$instance\"})", "created"),
                        q(
                            "sum(l2_settlement_submitted_total{instance=~\"$instance\"})",
                            "submitted",
                        ),
                        q("sum(l2_settlement_included_total{instance=~\"$instance\"})", "accepted"),
                        q(
                            "sum(l2_settlement_finalised_total{instance=~\"$instance\"})",
                            "finalized",
                        ),
                        q("sum(l2_settlement_failed_total{instance=~\"$instance\"})", "rejected"),
                        q(
                            "sum(l2_settlement_recovered_total{instance=~\"$instance\"})",
                            "taken over",
                        ),
                    ],
                ),
                lines(
                    "Posting attempts",
                    "none",
                    &[
                        q("sum(l2_contract_submit_total{instance=~\"$instance\"})", "attempts"),
                        q(
                            "sum(l2_contract_submit_retries_total{instance=~\"$instance\"})",
                            "retries",
                        ),
                        q(
                            "sum(l2_contract_submit_failed_total{instance=~\"$instance\"})",
                            "failed",
                        ),
                        q(
                            "sum(l2_contract_already_known_total{instance=~\"$instance\"})",
                            "posted by another validator",
                        ),
                    ],
                ),
                lines(
                    "Batches published by node and DA type",
                    "none",
                    &[q(
                        "ande_da_submissions_total{instance=~\"$instance\"}",
                        "{{instance}} {{place}}",
                    )],
                ),
                lines(
                    "Failures per hour",
                    "none",
                    &[q(
                        "increase(l2_post_failures_total{instance=~\"$instance\"}[1h])",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Poster balance",
                    "none",
                    &[q(
                        "ande_l1_signer_balance_wei{instance=~\"$instance\"} / 1e18",
                        "{{instance}}",
                    )],
                ),
                lines(
                    "Time since pending L1 transactions were reconciled",
                    "s",
                    &[q(
                        "time() - (l2_last_reconcile_ms{instance=~\"$instance\"} > 0) / 1000",
                        "{{instance}}",
                    )],
                ),
            ],
        },
        fees::ROW,
        Row {
            title: "Bridge",
            panels: &[
                lines(
                    "Deposits and messages from L1",
                    "none",
                    &[
                        q("max(ande_bridge_deposits_total)", "arrived"),
                        q("max(ande_bridge_undelivered)", "undelivered"),
                    ],
                ),
                lines(
                    "Withdrawals waiting for a recorded root",
                    "s",
                    &[q("max(ande_bridge_unrecorded_age_seconds)", "oldest")],
                ),
                lines(
                    "Age of the newest ready record (transactions stop at 21 days)",
                    "s",
                    &[q("max(ande_bridge_record_age_seconds)", "age")],
                ),
                lines(
                    "Strike, proposal and faults",
                    "none",
                    &[
                        q(
                            "clamp_max(max(ande_bridge_strike_timestamp_seconds), 1)",
                            "strike holds",
                        ),
                        q("max(ande_bridge_open_proposal)", "number of the open proposal"),
                        q("sum(ande_bridge_unreadable)", "nodes that cannot read the bridge"),
                    ],
                ),
                lines(
                    "Signs of forgery",
                    "none",
                    &[
                        q("max(ande_bridge_mismatches_total)", "mismatches"),
                        q("min(ande_bridge_unverified_roots)", "unverified roots"),
                    ],
                ),
                lines(
                    "Attesters that sign",
                    "none",
                    &[
                        q("sum(max by (attester) (ande_bridge_attester_up))", "signing"),
                        q("max(ande_bridge_attester_threshold)", "needed"),
                    ],
                ),
                lines(
                    "Attesters with a problem",
                    "none",
                    &[
                        q(
                            "1 - max by (attester) (ande_bridge_attester_up)",
                            "{{attester}} is late",
                        ),
                        q(
                            "max by (attester) (ande_bridge_attester_disagrees)",
                            "{{attester}} disagrees",
                        ),
                        q("sum(ande_attester_outside_committee)", "keys outside the committee"),
                    ],
                ),
                lines(
                    "Time until the bridge can change (0 if nothing is ahead)",
                    "s",
                    &[
                        q("max(ande_bridge_ends_in_seconds)", "end"),
                        q(
                            "clamp_min(max(ande_bridge_proposal_due_timestamp_seconds) - time(), 0)",
                            "proposal",
                        ),
                        q(
                            "clamp_min(max(ande_bridge_verifier_change_timestamp_seconds) - time(), 0)",
                            "verifier",
                        ),
                        q(
                            "clamp_min(max(ande_bridge_successor_timestamp_seconds) - time(), 0)",
                            "successor",
                        ),
                    ],
                ),
            ],
        },
        Row {
            title: "Forced transactions",
            panels: &[
                lines(
                    "Waiting for inclusion",
                    "none",
                    &[q("ande_forced_waiting{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Age of the oldest forced transaction",
                    "s",
                    &[q("ande_forced_oldest_age_seconds{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Time to the inclusion deadline",
                    "s",
                    &[q("ande_forced_due_in_seconds{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Processed per hour",
                    "none",
                    &[
                        q(
                            "max(increase(ande_forced_included_total{instance=~\"$instance\"}[1h]))",
                            "included",
                        ),
                        q(
                            "max(increase(ande_forced_skipped_total{instance=~\"$instance\"}[1h]))",
                            "skipped",
                        ),
                    ],
                ),
            ],
        },
    ],
};
