//! Alerts about consensus and block production.

use super::NODE_4;
use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeQuorumLost",
        severity: Page,
        expr: "ande:validators:too_few == 1",
        hold: "5s",
        summary: "too few validators are online to certify a block",
        meaning: "More validators are down, halted or outside the validator set than the set \
                  tolerates. The chain stalls until a quorum is back. This alert works only if \
                  this Prometheus scrapes every validator.",
        look: &[
            "promtool query instant $PROM 'up{job=\"sequencer\"}'",
            "promtool query instant $PROM 'ande_consensus_is_validator == 1 and ande_consensus_halted == 0'",
            "cast call $CONSENSUS 'getActiveValidators()(address[])' --rpc-url $L1",
        ],
        act: &[
            "Find the missing validators. AndeNodeDown and AndeEngineHalted name them and explain \
             how to recover them.",
            "Bring back any of them until there is a quorum. The chain then resumes by itself, \
             and the validators work off the waiting deposits and forced transactions. Acknowledged \
             transactions are not lost: they are on disk, and the nodes gossip them again.",
            "Restore the quorum within a day. After that, anyone can reorg out the unposted blocks \
             with the escape hatch. A chain with older contracts may then need \
             the escape hatch to post again, and `ande why-stalled` says so (see [Halt and \
             relaunch](../chain-owners/halt-and-relaunch.md)).",
        ],
        hides: &[
            "AndeNodeDown",
            "AndeNodeStuck",
            "AndeChainStalled",
            "AndeRoundChurn",
            "AndeNodeIsolated",
            "AndeQuorumAtRisk",
            "AndeBatchLag",
            "AndePostFailures",
        ],
        cases: &[Case {
            set: &[("ande_chain_block_height", "0+5x20 100x180")],
            down: &["node-3", "node-4"],
            at: "10m",
            fires: &[&[]],
            also: &["AndeNodeDown"],
        }],
    },
    Alert {
        name: "AndeQuorumAtRisk",
        severity: Ticket,
        expr: "(ande:validators:missing == ande:validators:tolerated and ande:validators:missing > 0) \
               or (ande:validators:tolerated == 0 and max_over_time(ande:validators:tolerated[1h]) > 0)",
        hold: "2m",
        summary: "the loss of one more validator will stall the chain",
        meaning: "The number of missing validators equals the number that the validator set \
                  tolerates, or the set has lost its fault tolerance within the last hour.",
        look: &[
            "promtool query instant $PROM 'ande:validators:missing'",
            "curl -s $OPS/status | jq .fault_tolerance",
        ],
        act: &[
            "Do not restart or upgrade any other validator.",
            "Bring the missing validators back. See AndeNodeDown.",
            "If a validator has left the set, register another. Of `n` validators with equal \
             weight, `(n - 1) / 3` may fail, rounded down.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_consensus_is_validator{job=\"sequencer\",instance=\"node-4\"}",
                    "0x200",
                )],
                down: &[],
                at: "10m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_consensus_fault_tolerance", "1x20 0x180")],
                down: &[],
                at: "20m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeChainStalled",
        severity: Page,
        expr: "changes(ande:chain_height:max[1m]) == 0 \
               unless on () (ande:validators:too_few == 1) \
               unless on () (sum(ande_consensus_paused and ande_consensus_is_validator == 1) \
               > ande:validators:tolerated) \
               unless on () (ande:chain:waiting_for_set == 1)",
        hold: "30s",
        summary: "the chain has produced no block for a minute although enough validators are up",
        meaning: "Even an idle chain produces a block every `chain.heartbeat_ms` (10 s by \
                  default). Prometheus can scrape enough validators, but they do not reach \
                  consensus. They cannot reach each other, their clocks differ, or they disagree \
                  on the validity of blocks.",
        look: &[
            "curl -s $OPS/status | jq '.consensus, .peers'",
            "promtool query instant $PROM 'ande_consensus_round'",
            "promtool query instant $PROM 'ande_p2p_peers_count'",
            "grep -E 'not voting for|timestamp' $LOG | tail -n 20",
            "promtool query instant $PROM 'count by (version, git_sha, instance) (ande_build_info)'",
        ],
        act: &[
            "If peers are missing, check that the consensus ports (30303 and up) are open between \
             all nodes.",
            "If the logs say that a timestamp is `ahead of this node's clock`, see AndeClockSkew.",
            "If nodes reject each other's blocks for another reason, compare their versions. Keep \
             all logs and data directories.",
            "If you find no cause, restart the nodes one at a time.",
        ],
        hides: &["AndeNodeStuck", "AndeBatchLag"],
        cases: &[Case {
            set: &[("ande_chain_block_height", "0+5x20 100x180")],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        }],
    },
    Alert {
        name: "AndePaused",
        severity: Ticket,
        expr: "ande_consensus_paused == 1",
        hold: "10m",
        summary: "{{ $labels.instance }} is paused",
        meaning: "An operator paused the node with `ande pause`, or the node could not read its \
                  pause state. A paused node neither proposes nor votes. The chain stalls if the \
                  remaining validators have no quorum.",
        look: &["ande why-stalled --node $OPS", "grep -i paused $LOG | tail -n 5"],
        act: &[
            "Find out who paused the node, and whether the maintenance is over.",
            "Run `ande resume --config node.toml` on each paused node.",
        ],
        hides: &["AndeRoundChurn"],
        cases: &[Case {
            set: &[
                ("ande_consensus_paused{job=\"sequencer\",instance=\"node-3\"}", "0x20 1x180"),
                ("ande_consensus_paused{job=\"sequencer\",instance=\"node-4\"}", "0x20 1x180"),
                ("ande_chain_block_height", "0+5x20 100x180"),
            ],
            down: &[],
            at: "20m",
            fires: &[&[("job", "sequencer"), ("instance", "node-3")], NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeNodeStuck",
        severity: Page,
        expr: "(changes(ande_chain_block_height[1m]) == 0 and on () changes(ande:chain_height:max[1m]) > 0) \
               or (min_over_time(ande_chain_sync_lag_blocks[10m]) > 10 \
               and ande_chain_sync_lag_blocks >= ande_chain_sync_lag_blocks offset 10m)",
        hold: "30s",
        summary: "{{ $labels.instance }} does not keep up with the chain",
        meaning: "The chain is advancing but this node's height is not, or the node has been more \
                  than ten blocks behind for ten minutes without catching up. The node does not \
                  count toward the quorum.",
        look: &[
            "curl -s $OPS/status | jq '.consensus, .chain'",
            "grep -E 'WARN|ERROR' $LOG | tail -n 20",
        ],
        act: &[
            "If the log says `forgery detected`, do not restart the node. See \
             AndeBridgeForged.",
            "If the node has no peers, see AndeNodeIsolated.",
            "If the height still advances, check the machine for a slow disk or a saturated CPU.",
            "Otherwise restart the node. It catches up by downloading certified blocks from its \
             peers.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_chain_block_height{job=\"sequencer\",instance=\"node-4\"}",
                    "0+5x20 100x180",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "ande_chain_sync_lag_blocks{job=\"sequencer\",instance=\"node-4\"}",
                    "0x20 50x180",
                )],
                down: &[],
                at: "20m",
                fires: &[NODE_4],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeRoundChurn",
        severity: Ticket,
        expr: "max(increase(ande_consensus_timeout_events_total[1m])) > 5 \
               or max(increase(ande_consensus_leader_failures_total[10m])) > 5",
        hold: "0s",
        summary: "consensus rounds time out, or leaders fail, again and again",
        meaning: "More than five rounds timed out in a minute, or more than five leaders were \
                  replaced during their turn in ten minutes. Proposals and votes arrive too late, or \
                  a proposer is offline, which costs a round in each of its windows.",
        look: &[
            "promtool query instant $PROM 'increase(ande_consensus_timeout_events_total[1m])'",
            "promtool query instant $PROM 'increase(ande_consensus_leader_failures_total[10m])'",
            "curl -s $OPS/status | jq '.consensus | {round, skip, proposer}'",
            "grep -E 'skipping the proposer|after a timeout|no block was built' $LOG | tail -n 20",
        ],
        act: &[
            "Find the skipped proposers in the logs. If it is always the same node, check that \
             machine for a slow disk, CPU or network, and for process restarts. If `ande validator \
             list --config node.toml` shows objections to it, check its registered endpoint.",
            "Check whether the machines are overloaded: compare their CPU usage with \
             `ande_evm_txpool_pending`.",
            "If the network is slow, raise `consensus.propose_timeout_ms` on all validators.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_consensus_timeout_events_total{job=\"sequencer\",instance=\"node-1\"}",
                    "0x20 3+3x180",
                )],
                down: &[],
                at: "10m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[(
                    "ande_consensus_leader_failures_total{job=\"sequencer\",instance=\"node-1\"}",
                    "0x20 1+1x180",
                )],
                down: &[],
                at: "10m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeEquivocation",
        severity: Page,
        expr: "increase(ande_consensus_equivocations_total[10m]) > 0",
        hold: "0s",
        summary: "{{ $labels.instance }} has evidence that a validator equivocated",
        meaning: "A validator signed two conflicting messages for the same height, round and step. \
                  Either two processes run with the same key, a slashing protection file was \
                  restored from a backup, or the validator is malicious. The chain stays safe \
                  while less than a third of the voting weight equivocates.",
        look: &[
            "grep 'two conflicting messages' $LOG | tail -n 5",
            "cast call $CONSENSUS 'idOfSigner(address)(uint32)' $SIGNER --rpc-url $L1",
        ],
        act: &[
            "Find the signer in the log.",
            "If the key is yours, immediately stop every process that uses it. Then find out which \
             of them should not exist. See [Slashing \
             protection](../validators/slashing-protection.md).",
            "If the key is not yours, tell its operator. A node submits the evidence to the \
             contract, which slashes the stake. `ande_evidence_reported_total` counts these \
             submissions.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_consensus_equivocations_total{job=\"sequencer\",instance=\"node-4\"}",
                "0x30 1x170",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeNodeIsolated",
        severity: Page,
        expr: "ande_p2p_peers_count == 0 and ande_consensus_active_validators > 1 \
               and ande_consensus_is_validator == 1",
        hold: "30s",
        summary: "{{ $labels.instance }} has no peers",
        meaning: "The node has no open consensus connection, so it can neither vote nor receive \
                  blocks.",
        look: &["curl -s $OPS/status | jq .peers", "ss -tnp | grep ande-node"],
        act: &[
            "Check that the firewall allows the port of `p2p.listen` in both directions.",
            "Check that the other nodes can reach the address in `p2p.advertise`.",
            "Check that the validator's registered endpoint leads to this node: `cast call \
             $CONSENSUS 'getValidators(uint32,uint32)((uint32,address,address,bytes32,string,uint256,uint256,uint8,uint64,uint64,uint64,uint256)[])' 1 100 --rpc-url $L1`.",
        ],
        hides: &["AndeNodeStuck"],
        cases: &[Case {
            set: &[("ande_p2p_peers_count{job=\"sequencer\",instance=\"node-4\"}", "3x20 0x180")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeBlocksRefused",
        severity: Page,
        expr: "increase(ande_consensus_refusals_total[10m]) > (increase(ande_chain_block_height[10m]) > 0) / 2 \
               and increase(ande_consensus_refusals_total[10m]) > 10 and ande_consensus_is_validator == 1 \
               unless ande:execution_client:down == 1",
        hold: "5m",
        summary: "{{ $labels.instance }} votes for fewer than half of the blocks",
        meaning: "The chain is advancing and the node follows it, but the node finds most proposed \
                  blocks invalid or cannot validate them in time. It looks healthy but does not \
                  count toward the quorum.",
        look: &[
            "grep 'not voting for' $LOG | tail -n 10",
            "curl -s $OPS/readyz",
            "promtool query instant $PROM 'count by (version, git_sha, instance) (ande_build_info)'",
        ],
        act: &[
            "Find the reason in the log. Common causes are a wrong clock (AndeClockSkew), forced \
             transactions that the node's L1 endpoints do not show (AndeSettlementEndpoints), and \
             a slow [execution client](../operators/execution-client.md).",
            "If all nodes reject a similar share of blocks, some proposers are at fault. Compare \
             their versions.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_consensus_refusals_total{job=\"sequencer\",instance=\"node-4\"}",
                "0+4x200",
            )],
            down: &[],
            at: "20m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeTransactionsStuck",
        severity: Ticket,
        expr: "(min_over_time(ande_evm_txpool_pending[5m]) > 0 \
               and increase(ande_evm_transactions_total[5m]) == 0 \
               and changes(ande_chain_block_height[5m]) > 0) \
               or l2_batcher_queue_depth / (l2_admission_queue_capacity > 0) > 0.9 \
               or max without (proposer) (increase(ande_inclusion_objections_total[30m])) > 2 \
               or increase(ande_inclusion_abandoned_total[30m]) > 0",
        hold: "1m",
        summary: "blocks do not take the transactions in the mempool of {{ $labels.instance }}",
        meaning: "The chain produces empty blocks although this node's mempool has executable \
                  transactions, or the mempool is more than 90 % full. A full mempool evicts the \
                  cheapest transactions. The alert also fires on censorship: one proposer has \
                  repeatedly left out transactions of this node's [inclusion \
                  list](../explanation/inclusion.md), or more than a third of the stake has left \
                  out the same one.",
        look: &[
            "curl -s $OPS/status | jq '.validators[] | {id, name, objections}'",
            "curl -s $OPS/status | jq .queue",
            "promtool query instant $PROM 'sum by (reason) (ande_pool_dropped_total)'",
            "promtool query instant $PROM 'increase(ande_gossip_dropped_total[5m])'",
            "grep 'found no valid order' $LOG | tail",
            "promtool query instant $PROM 'ande_block_limit_bytes'",
        ],
        act: &[
            "If there are objections, compare them with those of the other validators in `ande \
             validator list --config node.toml`. The proposer censors, or its registered endpoint is unreachable. \
             Against more than a third of the stake, a sender needs [forced \
             inclusion](../developers/forced-inclusion.md).",
            "If blocks are full, demand exceeds the block capacity. Fees rise until demand falls.",
            "If `ande_block_limit_bytes` has fallen, search the log for \
             `limiting the size of the next blocks`, which means that CPUs or network links are \
             too slow. Without that line, either batches are waiting for L1 or the first round has \
             failed.",
            "If only this node has pending transactions, its gossip does not reach the other \
             nodes. Check its peers in `/status`, and `ande_peer_requests_total` on the other \
             nodes. The outcome `refused` means that the caller is not a registered validator, \
             that its clock is off, or that it signs with the wrong key.",
            "With fees on, transactions wait while the floor is above their tip. `ande fees` shows \
             the floor.",
            "A large number of queued transactions points to a client that leaves nonce gaps.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[
                    ("ande_evm_txpool_pending{job=\"sequencer\",instance=\"node-4\"}", "9x200"),
                    (
                        "ande_evm_transactions_total{job=\"sequencer\",instance=\"node-4\"}",
                        "50x200",
                    ),
                ],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "l2_batcher_queue_depth{job=\"sequencer\",instance=\"node-4\"}",
                    "19000x200",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "ande_inclusion_objections_total{job=\"sequencer\",instance=\"node-4\",proposer=\"3\"}",
                    "1x20 2+1x180",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "ande_inclusion_abandoned_total{job=\"sequencer\",instance=\"node-4\"}",
                    "0x20 1x180",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
        ],
    },
];
