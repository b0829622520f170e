//! Alerts about the settlement chain (L1), its contracts and batch posting.

use crate::{Alert, Case, Severity::*};

const NODE_4: &[(&str, &str)] = &[("job", "sequencer"), ("instance", "node-4")];

pub(super) const ALERTS: &[Alert] = &[
    Alert {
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
        hides: &[
            "AndeSettlementStale",
            "AndeSettlementEndpoints",
            "AndePostFailures",
            "AndeSafeHeadStuck",
        ],
        case: Case {
            set: &[("ande_l1_up{job=\"sequencer\",instance=\"node-4\"}", "1x20 0x180")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeSettlementStale",
        severity: Ticket,
        expr: "ande_l1_view_age_seconds > 60",
        hold: "1m",
        summary: "{{ $labels.instance }} has not read L1 successfully for a minute",
        meaning: "The node's view of the contracts is stale because its L1 endpoints respond \
                  slowly or incorrectly.",
        look: &["curl -s $OPS/status | jq '.l1 | {up, age_ms, error}'"],
        act: &[
            "Find the slow endpoint in the node's status.",
            "Replace it in `l1.rpc_urls` and restart the node.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_l1_view_age_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "1x20 90x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeSettlementEndpoints",
        severity: Ticket,
        expr: "ande_l1_endpoints_agreeing < ande_l1_endpoints",
        hold: "10m",
        summary: "an L1 endpoint of {{ $labels.instance }} is failing or disagrees with the others",
        meaning: "One of the node's L1 endpoints is down, is far behind, or serves a different \
                  chain than the majority. The node works without it as long as more than half of \
                  the endpoints agree.",
        look: &[
            "curl -s $OPS/status | jq '.l1.endpoints'",
            "cast block finalized --field hash --rpc-url $L1",
        ],
        act: &[
            "Read the endpoint's state in the node's status. `silent` and `behind` mean that the \
             provider has an outage or rate limits the node. `differs` means that the endpoint \
             serves a different chain and must not be trusted.",
            "Replace the endpoint in `l1.rpc_urls` and restart the node.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_l1_endpoints_agreeing{job=\"sequencer\",instance=\"node-4\"}",
                "3x20 2x180",
            )],
            down: &[],
            at: "30m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeSettlementSizeLimit",
        severity: Ticket,
        expr: "ande_l1_endpoints_size_limited > 0",
        hold: "1m",
        summary: "an L1 endpoint of {{ $labels.instance }} rejects large batches: raise its \
                  request size limit to 2 MB",
        meaning: "An L1 endpoint, or a proxy in front of it, limits the size of request bodies \
                  (HTTP 413). nginx allows 1 MB by default, and six blobs need 1.7 MB. If all \
                  endpoints of the node have such a limit, the node cannot post a large batch. \
                  Raise the limit to 2 MB, or use another endpoint.",
        look: &["curl -s $OPS/readyz | jq .warnings"],
        act: &[
            "Find the endpoint in the node's warnings.",
            "Raise its limit (nginx: `client_max_body_size 2m`). The alert ends within a minute.",
            "Otherwise replace the endpoint in `l1.rpc_urls` and restart the node. Lowering \
             `batcher.max_blobs` does not shrink a certified batch.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_l1_endpoints_size_limited{job=\"sequencer\",instance=\"node-4\"}",
                "0x20 1x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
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
        hides: &["AndeEpochNotFrozen"],
        case: Case {
            set: &[
                ("ande_l1_final_block{job=\"sequencer\",instance=\"node-4\"}", "100x200"),
                // A single failed poll must not reset the alert's timer.
                ("ande_l1_up{job=\"sequencer\",instance=\"node-4\"}", "1x110 0 1x90"),
            ],
            down: &[],
            at: "30m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeWaitingForSet",
        severity: Page,
        expr: "ande:chain:waiting_for_set == 1",
        hold: "15s",
        summary: "the chain is waiting for the validator set of the next epoch",
        meaning: "The epoch has ended and the next validator set is not final on L1, so no \
                  validator may propose. The chain resumes automatically once the set is final.",
        look: &[
            "curl -s $OPS/status | jq '.l1 | {latest, final, last_frozen_epoch}'",
            "cast call $CONSENSUS 'lastFrozenEpoch()(uint64)' --rpc-url $L1",
            "cast call $COORDINATOR 'tip()((uint64,uint64,uint64,uint64))' --rpc-url $L1",
        ],
        act: &[
            "Run `ande why-stalled`. If the contract is halted, there is no new set until someone \
             calls `relaunch()`. See [Halt and relaunch](../chain-owners/halt-and-relaunch.md).",
            "If batches are late, see AndeBatchLag. The contract freezes the set of epoch N when \
             it accepts the first batch of epoch N - 2.",
            "If batches are accepted but not final, see AndeSettlementNotFinal.",
            "If the set is due but not frozen, freeze it from any account: `cast send $CONSENSUS \
             'freezeEpoch(uint64)' $EPOCH --rpc-url $L1`.",
        ],
        hides: &["AndeChainStalled", "AndeEpochNotFrozen", "AndeNodeStuck"],
        case: Case {
            set: &[
                (
                    "ande_consensus_waiting_for_set{job=\"sequencer\",instance=\"node-1\"}",
                    "0x20 1x180",
                ),
                (
                    "ande_consensus_waiting_for_set{job=\"sequencer\",instance=\"node-2\"}",
                    "0x20 1x180",
                ),
                ("ande_chain_block_height", "0+5x20 100x180"),
            ],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeEpochNotFrozen",
        severity: Page,
        expr: "max(ande_l1_frozen_epoch) <= max(ande_consensus_epoch) and max(ande_l1_endpoints) > 0",
        hold: "1m",
        summary: "the next epoch has no final validator set yet",
        meaning: "The chain is in the last epoch whose validator set is known. It will stall at \
                  the end of this epoch unless the next set becomes final on L1 before then.",
        look: &[
            "promtool query instant $PROM 'max(ande_l1_frozen_epoch) - max(ande_consensus_epoch)'",
            "cast call $CONSENSUS 'lastFrozenEpoch()(uint64)' --rpc-url $L1",
        ],
        act: &[
            "If batches are not being accepted on L1, see AndeBatchLag.",
            "If batches are accepted but not final, see AndeSettlementNotFinal.",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_l1_frozen_epoch", "3x200")],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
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
        case: Case {
            set: &[(
                "ande_forced_due_in_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "3000x20 1100-15x180",
            )],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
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
             reason. See AndeBatchRefused.",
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
        hides: &["AndeBatchesPile", "AndeSafeHeadStuck", "AndeEpochNotFrozen"],
        case: Case {
            set: &[("ande_da_waiting_seconds{job=\"sequencer\",instance=\"node-1\"}", "0+15x200")],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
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
        case: Case {
            set: &[("ande_da_cutting_failed{job=\"sequencer\",instance=\"node-4\"}", "0x10 1x190")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeBatchesPile",
        severity: Ticket,
        expr: "min(l2_batches_pending) > 10",
        hold: "5m",
        summary: "more than ten batches are waiting to be posted",
        meaning: "The nodes create batches faster than L1 accepts them.",
        look: &[
            "promtool query instant $PROM 'l2_batches_pending'",
            "cast gas-price --rpc-url $L1",
        ],
        act: &[
            "After an outage, wait for the backlog to clear.",
            "Otherwise raise `batcher.interval_ms` on all validators, one at a time.",
        ],
        hides: &[],
        case: Case {
            set: &[("l2_batches_pending", "12x200")],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndePostFailures",
        severity: Ticket,
        expr: "increase(l2_post_failures_total[10m]) > 3",
        hold: "0s",
        summary: "{{ $labels.instance }} fails to post batches",
        meaning: "This node's attempts to post a batch are failing. Another validator takes over \
                  after `batcher.takeover_ms`.",
        look: &[
            "grep 'posting failed' $LOG | tail -n 10",
            "curl -s $OPS/status | jq .settlement.last_error",
        ],
        act: &[
            "Find the cause in the log.",
            "If the posting key has no funds, see AndeSignerBalanceLow.",
            "If L1 or the Celestia node does not respond, repair it. See AndeSettlementDown.",
            "For too few signatures see AndeBatchLag, and for a rejection see AndeBatchRefused.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "l2_post_failures_total{job=\"sequencer\",instance=\"node-4\"}",
                "0x20 1+1x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeBatchRefused",
        severity: Ticket,
        expr: "increase(l2_settlement_failed_total[10m]) > 0",
        hold: "0s",
        summary: "the contract rejected a batch from {{ $labels.instance }}",
        meaning: "The batch broke a rule of the contract. Losing a race against another validator \
                  does not raise this alert. The node retries, and collects new signatures if the \
                  contract rejected the certificate.",
        look: &["curl -s $OPS/status | jq .settlement", "grep 'posting failed' $LOG | tail -n 5"],
        act: &[
            "Read the contract's error in `last_error`.",
            "If a forced transaction `is left out`, it waited too long behind unposted blocks. \
             The error says whether the contract will accept the batch later, or whether the chain \
             needs the [escape hatch](../chain-owners/halt-and-relaunch.md#use-the-escape-hatch). \
             If the error repeats, lower `batcher.max_unposted_bytes`.",
            "If any other error repeats, the node and the contract disagree. Keep the log and the \
             data directory for the bug report.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "l2_settlement_failed_total{job=\"sequencer\",instance=\"node-4\"}",
                "0x30 1x170",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeBatchesTakenOver",
        severity: Ticket,
        expr: "sum(increase(l2_settlement_recovered_total[1h])) > 3",
        hold: "0s",
        summary: "validators are posting batches in place of others",
        meaning: "More than three times in an hour, the scheduled validator did not post its batch \
                  within `batcher.takeover_ms`, and another validator took over.",
        look: &[
            "grep 'taking over a batch' $LOG | tail -n 10",
            "promtool query instant $PROM 'l2_settlement_included_total'",
        ],
        act: &[
            "Find the validator that never posts.",
            "Check whether it is down, has no funds (AndeSignerBalanceLow), or has \
             `batcher.enabled = false`.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "l2_settlement_recovered_total{job=\"sequencer\",instance=\"node-4\"}",
                "0+1x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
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
        case: Case {
            set: &[(
                "ande_l1_signer_balance_wei{job=\"sequencer\",instance=\"node-4\"}",
                "1e18x20 1e16x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeSafeHeadStuck",
        severity: Ticket,
        expr: "changes(ande_chain_head_height{head=\"safe\"}[15m]) == 0 \
               and on (job, instance) changes(ande_chain_head_height{head=\"latest\"}[15m]) > 0 \
               and on (job, instance) \
               (min_over_time(l2_batches_pending[15m]) > 0 \
               or changes(l2_batches_posted[15m]) > 1 and resets(l2_batches_posted[15m]) == 0)",
        hold: "1m",
        summary: "the `safe` head of {{ $labels.instance }} has not advanced for 15 minutes",
        meaning: "New blocks are certified, but this node does not see any of them posted to L1.",
        look: &[
            "curl -s $OPS/status | jq '.chain, .l1.tip'",
            "cast call $COORDINATOR 'tip()((uint64,uint64,uint64,uint64))' --rpc-url $L1",
        ],
        act: &[
            "Check whether the contract's `tip()` advances.",
            "If it does, this node fails to track the contract. Search its log for \
             `cannot track the accepted batches`.",
            "If it does not, see AndeBatchLag.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_chain_head_height{job=\"sequencer\",instance=\"node-4\",head=\"safe\"}",
                "5x200",
            )],
            down: &[],
            at: "20m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4"), ("head", "safe")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeValidatorJailed",
        severity: Ticket,
        expr: "max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"}) \
               > max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"} offset 10m)",
        hold: "0s",
        summary: "the contract lists a new {{ $labels.status }} validator",
        meaning: "A jailed validator gets no turns to propose because of its downtime. A \
                  tombstoned validator is permanently excluded from the validator set because it \
                  equivocated.",
        look: &[
            "cast call $CONSENSUS 'getValidators(uint32,uint32)' 1 100 --rpc-url $L1",
            "promtool query instant $PROM 'ande_l1_validators'",
        ],
        act: &[
            "If your validator is jailed, repair its node. The node then unjails the validator \
             automatically. With the contracts of v0.1.0, the validator's owner must run \
             `ande validator unjail`.",
            "If your validator is tombstoned, its key can never validate again. See \
             AndeEquivocation.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_l1_validators{job=\"sequencer\",instance=\"node-4\",status=\"jailed\"}",
                "0x60 1x140",
            )],
            down: &[],
            at: "20m",
            fires: &[&[("status", "jailed")]],
            also: &[],
        },
    },
];
