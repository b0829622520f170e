//! Alerts about batch posting and forced transactions.

use crate::{Alert, Case, Severity::*, alerts::NODE_4};

pub(super) const FORCED_LATE: Alert = Alert {
    name: "AndeForcedLate",
    severity: Page,
    expr: "min(ande_forced_due_in_seconds) < 900 \
           or (min(ande_forced_due_in_seconds) < 1200 unless max(ande_fees_active) == 1)",
    hold: "1m",
    summary: "a forced transaction is due within 20 minutes and is not in an accepted batch",
    meaning: "A forced transaction is due one hour after it was queued on L1, or later if many \
              were queued together. After that the contract rejects batches that omit it, \
              except while posting catches up after an outage. One day later anyone can force \
              its inclusion, which reorgs out all blocks after the last batch. With fees on, a \
              batch can wait 20 minutes, so the alert fires only 15 minutes before the deadline.",
    look: &[
        "promtool query instant $PROM 'ande_forced_waiting'",
        "cast call $COORDINATOR 'forcedState()(uint64,uint64,uint64,uint256)' --rpc-url $L1",
        "grep 'forced transaction' $LOG | tail -n 5",
    ],
    act: &[
        "If `ande_forced_waiting` is 0 on all nodes, the transaction is in a block that is not \
         posted yet (see AndeBatchLag), or its L1 block is not final (see \
         AndeSettlementNotFinal).",
        "If `ande_forced_waiting` differs between nodes, the nodes with the lower value cannot \
         read L1. See AndeSettlementDown and AndeSettlementNotFinal.",
        "Search the logs for `is not final on L1 for this node yet` and `is due and left out`. \
         These lines show which validators reject each other's blocks.",
        "If the chain produces no blocks at all, see AndeChainStalled.",
    ],
    hides: &[],
    cases: &[Case {
        set: &[(
            "ande_forced_due_in_seconds{job=\"sequencer\",instance=\"node-4\"}",
            "3000x20 1100-15x180",
        )],
        down: &[],
        at: "10m",
        fires: &[&[]],
        also: &[],
    }],
};

pub(super) const BATCH_LAG: Alert = Alert {
    name: "AndeBatchLag",
    severity: Page,
    expr: "max(ande_da_waiting_seconds and ande_l1_view_age_seconds < 60) \
           > ande:batch:lag_limit_seconds \
           unless on () (max_over_time(ande:validators:too_few[1m]) == 1) \
           unless on () (max(avg_over_time(ande_l1_up[1m])) < 0.8)",
    hold: "15s",
    summary: "a batch has waited three times as long as expected to be accepted on L1",
    meaning: "The nodes create batches and can read L1, but the contract has accepted no batch \
              for three times the sum of `batcher.interval_ms` and `batcher.takeover_ms`, or \
              with fees on for at most 15 minutes. The `safe` and `finalized` heads do not \
              advance. After two epochs the chain stalls because it has no next validator set.",
    look: &[
        "curl -s $OPS/status | jq '.posting, .settlement'",
        "cast call $COORDINATOR 'tip()((uint64,uint64,uint64,uint64))' --rpc-url $L1",
        "grep 'posting failed' $LOG | tail -n 5",
    ],
    act: &[
        "If the log says `insufficient funds`, see AndeSignerBalanceLow.",
        "If the contract rejected the batch, `settlement.last_error` in the status has the \
         reason. See AndePostFailures.",
        "If the checkpoint has no quorum of signatures, the validators differ in \
         `batcher.interval_ms`, `batcher.idle_interval_ms` or `batcher.max_data_bytes`, and \
         the log says in which. Set the same values on all validators and restart them. If \
         some validators have already signed the batch, the others must use those validators' \
         values until the batch is posted.",
        "If the last batch of an epoch has no quorum after a key rotation, run the old keys \
         with their slashing protection files until the batch is posted.",
        "If L1 fees are very high, the node replaces its transaction automatically, up to \
         `l1.max_fee_wei` and `l1.max_blob_fee_wei`. Wait, or raise these caps.",
    ],
    hides: &["AndePostFailures"],
    cases: &[Case {
        set: &[("ande_da_waiting_seconds{job=\"sequencer\",instance=\"node-1\"}", "0+15x200")],
        down: &[],
        at: "10m",
        fires: &[&[]],
        also: &[],
    }],
};

pub(super) const BATCHES_NOT_CUT: Alert = Alert {
    name: "AndeBatchesNotCut",
    severity: Page,
    expr: "ande_da_cutting_failed == 1",
    hold: "5m",
    summary: "{{ $labels.instance }} cannot create batches",
    meaning: "The node fails to build the next batch from its blocks, so it neither posts nor \
              signs that batch. If this affects a third of the validators, nothing is posted \
              and the chain stalls after two epochs.",
    look: &[
        "grep 'batches cannot be cut' $LOG | tail -n 5",
        "curl -s $OPS/status | jq .settlement",
    ],
    act: &[
        "Find the cause in the log.",
        "If all nodes fail at once, the cause is a bug. Keep the logs and data directories for \
         the bug report.",
    ],
    hides: &[],
    cases: &[Case {
        set: &[("ande_da_cutting_failed{job=\"sequencer\",instance=\"node-4\"}", "0x10 1x190")],
        down: &[],
        at: "10m",
        fires: &[NODE_4],
        also: &[],
    }],
};

pub(super) const POST_FAILURES: Alert = Alert {
    name: "AndePostFailures",
    severity: Ticket,
    expr: "increase(l2_post_failures_total[10m]) > 3 \
           or increase(l2_settlement_failed_total[10m]) > 0 \
           or (l2_batches_pending and on () min(min_over_time(l2_batches_pending[5m])) > 10) \
           or (max without (head) (changes(ande_chain_head_height{head=\"safe\"}[15m])) == 0 \
           and on (job, instance) changes(ande_chain_head_height{head=\"latest\"}[15m]) > 0 \
           and on (job, instance) (min_over_time(l2_batches_pending[15m]) > 0 \
           or changes(l2_batches_posted[15m]) > 1 and resets(l2_batches_posted[15m]) == 0))",
    hold: "1m",
    summary: "{{ $labels.instance }} fails to post its batches, or does not see them accepted",
    meaning: "This node's attempts to post a batch fail, the contract rejected one of its \
              batches, more than ten batches are waiting, or its `safe` head has not advanced \
              for 15 minutes. Another validator takes over a batch after \
              `batcher.takeover_ms`. AndeBatchLag pages if no validator succeeds.",
    look: &[
        "grep 'posting failed' $LOG | tail -n 10",
        "curl -s $OPS/status | jq .settlement",
        "curl -s $OPS/status | jq '.chain, .l1.tip'",
        "cast call $COORDINATOR 'tip()((uint64,uint64,uint64,uint64))' --rpc-url $L1",
    ],
    act: &[
        "Find the cause in the log, or in `settlement.last_error` of the status.",
        "If the posting key has no funds, see AndeSignerBalanceLow.",
        "If L1 or the Celestia node does not respond, repair it. See AndeSettlementDown.",
        "If the checkpoint has too few signatures, see AndeBatchLag.",
        "If a forced transaction `is left out`, it waited too long behind unposted blocks. \
         The error says whether the contract will accept the batch later, or whether the chain \
         needs the [escape hatch](../chain-owners/halt-and-relaunch.md#use-the-escape-hatch). \
         If the error repeats, lower `batcher.max_unposted_bytes`.",
        "If the contract keeps rejecting a batch for another reason, the node and the contract \
         disagree. Keep the log and the data directory for the bug report.",
        "If batches pile up without an outage, raise `batcher.interval_ms` on all validators, \
         one at a time.",
        "If the contract's `tip()` advances but the node's `safe` head does not, search the \
         log for `cannot track the accepted batches`.",
    ],
    hides: &[],
    cases: &[
        Case {
            set: &[(
                "l2_post_failures_total{job=\"sequencer\",instance=\"node-4\"}",
                "0x20 1+1x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
        Case {
            set: &[(
                "l2_settlement_failed_total{job=\"sequencer\",instance=\"node-4\"}",
                "0x30 1x170",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
        Case {
            set: &[("l2_batches_pending", "12x200")],
            down: &[],
            at: "10m",
            fires: &[
                &[("job", "sequencer"), ("instance", "node-1")],
                &[("job", "sequencer"), ("instance", "node-2")],
                &[("job", "sequencer"), ("instance", "node-3")],
                NODE_4,
            ],
            also: &[],
        },
        Case {
            set: &[(
                "ande_chain_head_height{job=\"sequencer\",instance=\"node-4\",head=\"safe\"}",
                "5x200",
            )],
            down: &[],
            at: "20m",
            fires: &[NODE_4],
            also: &[],
        },
    ],
};

pub(super) const SIGNER_BALANCE_LOW: Alert = Alert {
    name: "AndeSignerBalanceLow",
    severity: Page,
    expr: "ande_l1_signer_balance_wei < 5e16 and ande_l1_up == 1",
    hold: "10s",
    summary: "the posting key of {{ $labels.instance }} has less than 0.05 ether",
    meaning: "The account that pays for batches on L1 is running out of funds. Without funds \
              the node cannot post batches.",
    look: &[
        "promtool query instant $PROM 'ande_l1_signer_balance_wei / 1e18'",
        "cast balance --ether $POSTER --rpc-url $L1",
    ],
    act: &[
        "Send funds to the posting key (`keys.poster`, or the validator's own key): `cast send $POSTER --value 1ether --rpc-url $L1`.",
    ],
    hides: &[],
    cases: &[Case {
        set: &[(
            "ande_l1_signer_balance_wei{job=\"sequencer\",instance=\"node-4\"}",
            "1e18x20 1e16x180",
        )],
        down: &[],
        at: "10m",
        fires: &[NODE_4],
        also: &[],
    }],
};
