//! Alerts about the node's view of L1.

use crate::{Alert, Case, Severity::*, alerts::NODE_4};

pub(super) const SETTLEMENT_DOWN: Alert = Alert {
    name: "AndeSettlementDown",
    severity: Page,
    expr: "ande_l1_up == 0 and ande_l1_endpoints > 0",
    hold: "30s",
    summary: "{{ $labels.instance }} cannot read L1",
    meaning: "The node gets no valid response from a majority of its L1 endpoints. More than \
              half of the configured endpoints must agree, so the alert also fires if one of \
              two endpoints is down or if two disagree. Batches are not posted. Blocks \
              continue until the node needs the next epoch's validator set from L1.",
    look: &["curl -s $OPS/status | jq .l1", "cast block-number --rpc-url $L1"],
    act: &[
        "If all nodes are affected, check the RPC provider and L1 itself.",
        "If only one node is affected, check its network and its `l1.rpc_urls`.",
        "Give each node [endpoints of three providers](../operators/l1-endpoints.md) in \
         `l1.rpc_urls`, and restart it. With two endpoints the node depends on both.",
    ],
    hides: &["AndeSettlementEndpoints", "AndePostFailures"],
    cases: &[Case {
        set: &[("ande_l1_up{job=\"sequencer\",instance=\"node-4\"}", "1x20 0x180")],
        down: &[],
        at: "10m",
        fires: &[NODE_4],
        also: &[],
    }],
};

pub(super) const SETTLEMENT_ENDPOINTS: Alert = Alert {
    name: "AndeSettlementEndpoints",
    severity: Ticket,
    expr: "ande_l1_endpoints_agreeing < ande_l1_endpoints \
           or ande_l1_view_age_seconds > 60 or ande_l1_endpoints_size_limited > 0",
    hold: "10m",
    summary: "an L1 endpoint of {{ $labels.instance }} fails, disagrees with the others or \
              rejects large batches",
    meaning: "One of the node's L1 endpoints is down, slow or far behind, serves a different \
              chain than the majority, or limits the size of requests (HTTP 413). The node \
              works as long as more than half of the endpoints agree, and one of them accepts \
              its batches.",
    look: &[
        "curl -s $OPS/status | jq '.l1.endpoints'",
        "cast block finalized --field hash --rpc-url $L1",
        "curl -s $OPS/status | jq '.l1 | {up, age_ms, error}'",
        "curl -s $OPS/readyz | jq .warnings",
    ],
    act: &[
        "Read the endpoint's state in the node's status. `silent` and `behind` mean that the \
         provider has an outage or rate limits the node. `differs` means that the endpoint \
         serves a different chain and must not be trusted.",
        "If the node warns about a size limit, raise the limit of the endpoint or its proxy to \
         2 MB (nginx: `client_max_body_size 2m`). nginx allows 1 MB by default, and six blobs \
         need 1.7 MB. Lowering `batcher.max_blobs` does not shrink a certified batch.",
        "Otherwise replace the endpoint in `l1.rpc_urls` and restart the node.",
    ],
    hides: &[],
    cases: &[
        Case {
            set: &[(
                "ande_l1_endpoints_agreeing{job=\"sequencer\",instance=\"node-4\"}",
                "3x20 2x180",
            )],
            down: &[],
            at: "30m",
            fires: &[NODE_4],
            also: &[],
        },
        Case {
            set: &[(
                "ande_l1_view_age_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "1x20 90x180",
            )],
            down: &[],
            at: "20m",
            fires: &[NODE_4],
            also: &[],
        },
        Case {
            set: &[(
                "ande_l1_endpoints_size_limited{job=\"sequencer\",instance=\"node-4\"}",
                "0x20 1x180",
            )],
            down: &[],
            at: "20m",
            fires: &[NODE_4],
            also: &[],
        },
    ],
};

pub(super) const SETTLEMENT_NOT_FINAL: Alert = Alert {
    name: "AndeSettlementNotFinal",
    severity: Page,
    expr: "changes(ande_l1_final_block[20m]) == 0 and ande_l1_final_block offset 15m \
           and max_over_time(ande_l1_up[1m]) == 1",
    hold: "5m",
    summary: "{{ $labels.instance }} sees no new finalized L1 block",
    meaning: "L1 responds, but its finalized block is not advancing. The node cannot read the \
              validator sets of later epochs, so the chain will stall at the end of the epoch.",
    look: &[
        "cast block finalized --field number --rpc-url $L1",
        "curl -s $OPS/status | jq '.l1 | {latest, final}'",
    ],
    act: &[
        "If only one node is affected, its endpoint is stuck. Replace the endpoint in \
         `l1.rpc_urls`.",
        "If all nodes are affected, wait for L1 to finalize. Do not weaken `l1.finality` as a \
         workaround.",
    ],
    hides: &[],
    cases: &[Case {
        set: &[
            ("ande_l1_final_block{job=\"sequencer\",instance=\"node-4\"}", "100x200"),
            // A single failed poll must not reset the alert's timer.
            ("ande_l1_up{job=\"sequencer\",instance=\"node-4\"}", "1x110 0 1x90"),
        ],
        down: &[],
        at: "30m",
        fires: &[NODE_4],
        also: &[],
    }],
};
