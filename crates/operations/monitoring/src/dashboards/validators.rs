//! The validators dashboard: the validator set, L1 and hard forks.

use super::{Dashboard, Row, lines, q, stat, states};

pub(super) const DASHBOARD: Dashboard = Dashboard {
    uid: "ande-validators",
    title: "ANDE validators and contracts",
    rows: &[
        Row {
            title: "Current status",
            panels: &[
                stat(
                    "Validators in the set",
                    "none",
                    &[q("max(ande_consensus_active_validators)", "validators")],
                ),
                stat(
                    "Fault tolerance",
                    "none",
                    &[q("max(ande_consensus_fault_tolerance)", "validators")],
                ),
                stat("Validators missing", "none", &[q("ande:validators:missing", "validators")]),
                stat(
                    "Active stake",
                    "none",
                    &[q("max(ande_l1_active_stake_wei) / 1e18", "tokens")],
                ),
                stat(
                    "Future epochs with a final set",
                    "none",
                    &[q("max(ande_l1_frozen_epoch) - max(ande_consensus_epoch)", "epochs")],
                ),
                stat(
                    "Registered and active",
                    "none",
                    &[q("max(ande_l1_validators{status=\"active\"})", "validators")],
                ),
            ],
        },
        Row {
            title: "Validator set",
            panels: &[
                lines(
                    "Size and fault tolerance",
                    "none",
                    &[
                        q(
                            "ande_consensus_active_validators{instance=~\"$instance\"}",
                            "{{instance}} members",
                        ),
                        q(
                            "ande_consensus_fault_tolerance{instance=~\"$instance\"}",
                            "{{instance}} may fail",
                        ),
                    ],
                ),
                lines(
                    "Registered validators by status",
                    "none",
                    &[q(
                        "max by (status) (ande_l1_validators{instance=~\"$instance\"})",
                        "{{status}}",
                    )],
                ),
                lines(
                    "Epochs",
                    "none",
                    &[
                        q("max(ande_consensus_epoch{instance=~\"$instance\"})", "current"),
                        q(
                            "max(ande_l1_frozen_epoch{instance=~\"$instance\"})",
                            "last with a final set",
                        ),
                    ],
                ),
                lines(
                    "Active stake",
                    "none",
                    &[q(
                        "ande_l1_active_stake_wei{instance=~\"$instance\"} / 1e18",
                        "{{instance}}",
                    )],
                ),
                states(
                    "Waiting for a validator set",
                    &[q("ande_consensus_waiting_for_set{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Equivocation evidence",
                    "none",
                    &[
                        q(
                            "ande_consensus_equivocations_total{instance=~\"$instance\"}",
                            "{{instance}} stored",
                        ),
                        q(
                            "ande_evidence_reported_total{instance=~\"$instance\"}",
                            "{{instance}} led to slashing",
                        ),
                    ],
                ),
            ],
        },
        Row {
            title: "Remote signer (if configured)",
            panels: &[
                states(
                    "Signer down",
                    &[q("ande_signer_down{instance=~\"$instance\"}", "{{instance}}")],
                ),
                states(
                    "Standby",
                    &[q("ande_signer_standby{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "Signatures and rejections",
                    "ops",
                    &[
                        q(
                            "rate(ande_signer_signatures_total{instance=~\"$instance\"}[$__rate_interval])",
                            "{{instance}} signatures",
                        ),
                        q(
                            "rate(ande_signer_rejections_total{instance=~\"$instance\"}[$__rate_interval])",
                            "{{instance}} rejections",
                        ),
                    ],
                ),
                lines(
                    "Mean wait per signature",
                    "s",
                    &[q(
                        "rate(ande_signer_wait_microseconds_total{instance=~\"$instance\"}[$__rate_interval]) / 1e6 \
                         / rate(ande_signer_signatures_total{instance=~\"$instance\"}[$__rate_interval])",
                        "{{instance}}",
                    )],
                ),
            ],
        },
        Row {
            title: "Settlement chain (L1)",
            panels: &[
                states("L1 reachable", &[q("ande_l1_up{instance=~\"$instance\"}", "{{instance}}")]),
                lines(
                    "L1 endpoints in agreement",
                    "none",
                    &[
                        q("ande_l1_endpoints_agreeing{instance=~\"$instance\"}", "{{instance}}"),
                        q("max(ande_l1_endpoints)", "configured"),
                        q(
                            "ande_l1_endpoints_size_limited{instance=~\"$instance\"}",
                            "{{instance}} with too low a size limit",
                        ),
                    ],
                ),
                lines(
                    "Age of the last L1 read",
                    "s",
                    &[q("ande_l1_view_age_seconds{instance=~\"$instance\"}", "{{instance}}")],
                ),
                lines(
                    "L1 blocks",
                    "none",
                    &[
                        q("ande_l1_latest_block{instance=~\"$instance\"}", "{{instance}} latest"),
                        q("ande_l1_final_block{instance=~\"$instance\"}", "{{instance}} final"),
                    ],
                ),
                lines(
                    "L1 finality lag in blocks",
                    "none",
                    &[q(
                        "ande_l1_latest_block{instance=~\"$instance\"} - ande_l1_final_block{instance=~\"$instance\"}",
                        "{{instance}}",
                    )],
                ),
            ],
        },
        Row {
            title: "Hard forks",
            panels: &[
                states(
                    "Ready for all forks",
                    &[q(
                        "max by (validator) (ande_fork_unready_timestamp_seconds) == bool 0",
                        "{{validator}}",
                    )],
                ),
                states(
                    "Keeps voting through all forks",
                    &[q(
                        "ande_fork_stop_timestamp_seconds{instance=~\"$instance\"} == bool 0",
                        "{{instance}}",
                    )],
                ),
            ],
        },
    ],
};
