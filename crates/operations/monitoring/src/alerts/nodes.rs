//! Alerts about node processes, their machines and the monitoring stack.

use super::NODE_4;
use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeNodeDown",
        severity: Page,
        expr: "up{job=\"sequencer\"} == 0 or resets(l2_uptime_ms[15m]) >= 3",
        hold: "30s",
        summary: "{{ $labels.instance }} is down, unreachable or in a crash loop",
        meaning: "Prometheus cannot scrape the node, or the node restarted three times in 15 \
                  minutes. The process has exited or is frozen, or its ops port is unreachable. \
                  The chain continues while validators with more than two thirds of the voting \
                  weight are online.",
        look: &[
            "curl -sS -m 3 $OPS/status | jq .consensus",
            "tail -n 50 $LOG",
            "promtool query instant $PROM 'ande:validators:missing'",
            "grep -E 'ERROR|panicked' $LOG | tail -n 20",
        ],
        act: &[
            "If the process has exited, check its exit code. Code 77 means that it rejected a key \
             file or the slashing protection file. Code 78 means that the configuration or the \
             contract deployment is wrong. A restart fixes neither: follow the remedy in the last \
             lines of the log.",
            "After any other exit, start the node again with the same data directory, key and \
             [slashing protection](../validators/slashing-protection.md) file.",
            "If the process hangs, send SIGTERM, wait for it to drain and exit, then start it \
             again.",
            "If the log says that the consensus engine halted, see AndeEngineHalted. If the log \
             says that the node has lost its signer, see AndeSignerDown.",
            "If the kernel killed the process for lack of memory, compare \
             `ande_node_resident_memory_bytes` with the [system \
             requirements](../operators/system-requirements.md).",
        ],
        hides: &["AndeQuorumAtRisk", "AndeRoundChurn"],
        cases: &[
            Case {
                // Fault tolerance is 0 because another validator holds so much stake that no quorum
                // exists without it.
                set: &[("ande_consensus_fault_tolerance", "0x200")],
                down: &["node-4"],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "l2_uptime_ms{job=\"sequencer\",instance=\"node-4\"}",
                    "0+15000x20 0+15000x5 0+15000x5 0+15000x30",
                )],
                down: &[],
                at: "9m",
                fires: &[NODE_4],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeExecutionClientDown",
        severity: Page,
        expr: "ande:execution_client:down == 1",
        hold: "1m",
        summary: "{{ $labels.instance }} is not voting because its execution client is not \
                  validating blocks",
        meaning: "The node's external execution client is down or slow, or it disagrees with the \
                  embedded EVM about a block. The node still follows the chain but counts as a \
                  missing validator.",
        look: &[
            "curl -s $OPS/metrics | grep -e ande_execution_client_up -e ande_execution_client_head",
            "grep 'execution client' $LOG | tail -n 20",
        ],
        act: &[
            "Start or repair the [execution client](../operators/execution-client.md). The node \
             then sends it the blocks that it missed.",
            "If the log repeats `lost state` or `too deep reorg`, the client has blocks without \
             the state to build on them. Call its `debug_setHead` with the result of its \
             `eth_blockNumber`, or delete its data.",
            "If the client disagrees with the embedded EVM, one of them has a bug or a different \
             fork schedule. Keep both logs and compare the two genesis files.",
        ],
        hides: &["AndeQuorumAtRisk"],
        cases: &[Case {
            set: &[(
                "ande_execution_client_failures_total{job=\"sequencer\",instance=\"node-4\"}",
                "0+5x200",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeMonitoringBroken",
        severity: Page,
        expr: "absent(up{job=\"sequencer\"}) \
               or sum(increase(prometheus_rule_evaluation_failures_total{rule_group=~\".*;ande-.*\"}[5m])) > 0",
        hold: "1m",
        summary: "Prometheus has no nodes to scrape, or cannot evaluate a rule",
        meaning: "The target file of the job `sequencer` is missing, empty or malformed, or one of \
                  ANDE's rules fails. Other alerts cannot fire, so failures go unnoticed.",
        look: &[
            "cat monitoring/targets/sequencer.yml",
            "curl -s $PROM/api/v1/targets | jq '.data.activeTargets[].labels'",
            "curl -s $PROM/api/v1/rules | jq '.data.groups[].rules[] | select(.health != \"ok\") | {name, lastError}'",
        ],
        act: &[
            "If there are no targets, list the ops listener of every node in \
             `monitoring/targets/sequencer.yml`, each as one target with an `instance` label. \
             Prometheus reloads the file automatically.",
            "If a rule fails, read its `lastError`. An error about duplicate series means that the \
             target files list a node twice.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[("up", "")],
                down: &[],
                at: "10m",
                fires: &[&[("job", "sequencer")]],
                also: &[],
            },
            Case {
                set: &[(
                    "prometheus_rule_evaluation_failures_total{job=\"prometheus\",instance=\"prometheus\",rule_group=\"alerts.yml;ande-nodes\"}",
                    "0+1x200",
                )],
                down: &[],
                at: "10m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeEngineHalted",
        severity: Page,
        expr: "ande_consensus_halted == 1 \
               or max without (moniker) (malachitebft_core_consensus_node_safety_failure) == 1",
        hold: "0s",
        summary: "the consensus engine of {{ $labels.instance }} has halted",
        meaning: "The consensus engine cannot trust its own state, for example because it cannot \
                  write the consensus WAL or the slashing protection file. It stopped voting to \
                  avoid equivocation, and does not vote until the node restarts.",
        look: &["grep 'engine halted' $LOG | tail -n 5", "tail -n 50 $LOG", "df -h"],
        act: &[
            "Fix the cause that the log names, such as a full disk, a faulty disk or a wrong key.",
            "Restart the node. It catches up by downloading certified blocks from its peers. Do \
             not delete `engine.wal` until the chain has passed the height at which the node \
             stopped.",
            "If the database is corrupt, move the data directory away and let the node sync again. \
             Leave the key and the slashing protection file unchanged. See [Backup and \
             recovery](../operators/backup-and-recovery.md).",
        ],
        hides: &["AndeQuorumAtRisk", "AndeNodeStuck"],
        cases: &[
            Case {
                set: &[(
                    "ande_consensus_halted{job=\"sequencer\",instance=\"node-4\"}",
                    "0x20 1x2 stale",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "malachitebft_core_consensus_node_safety_failure{job=\"sequencer\",instance=\"node-4\",moniker=\"node-4\"}",
                    "0x20 1x2 stale",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeClockSkew",
        severity: Page,
        expr: "abs(ande:clock:offset_seconds) > 2",
        hold: "30s",
        summary: "the clock of {{ $labels.instance }} is off by more than 2 s",
        meaning: "The node's clock differs from the clock of Prometheus. Beyond 5 s, other \
                  validators do not vote for the node's blocks, or the node does not vote for \
                  theirs. If all nodes appear to be off, the clock of Prometheus is wrong.",
        look: &["promtool query instant $PROM 'ande:clock:offset_seconds'", "date -u; timedatectl"],
        act: &[
            "Start or repair time synchronization (chrony or systemd-timesyncd) on the machine. \
             The node needs no restart.",
            "If the chain contains a block with a future timestamp, no later block gets votes \
             until that time, even with correct clocks. A chain without contracts can continue in \
             the meantime with a `[[cluster]]` in mode `single`.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_node_time_seconds{job=\"sequencer\",instance=\"node-4\"}", "7+15x200")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeDiskNearlyFull",
        severity: Page,
        // The offset keeps a new node's first minutes from counting as a trend.
        expr: "ande:disk_free:ratio < 0.1 \
               or (ande:disk_free:ratio < 0.5 \
               and predict_linear(ande_node_disk_free_bytes[30m], 6 * 3600) < 0 \
               and ande_node_disk_free_bytes offset 25m)",
        hold: "30s",
        summary: "the disk of {{ $labels.instance }} is nearly full",
        meaning: "Less than 10 % of the file system that holds the data directory is free, or it \
                  will be full within six hours. A node that cannot write stops voting.",
        look: &[
            "df -h",
            "du -sh $DATA/*",
            "promtool query instant $PROM 'ande_node_disk_free_bytes'",
        ],
        act: &[
            "Do not delete anything inside the data directory.",
            "Delete unrelated files, such as old logs and core dumps, or enlarge the file system.",
            "If the chain data is growing, plan a larger file system or [prune old \
             blocks](../operators/pruning.md).",
            "If you have to stop the node for this, first check that the other validators still \
             form a quorum. See AndeQuorumAtRisk.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_node_disk_free_bytes{job=\"sequencer\",instance=\"node-4\"}",
                    "80e9x20 5e9x180",
                )],
                down: &[],
                at: "10m",
                fires: &[NODE_4],
                also: &[],
            },
            Case {
                set: &[(
                    "ande_node_disk_free_bytes{job=\"sequencer\",instance=\"node-4\"}",
                    "40e9-1e8x200",
                )],
                down: &[],
                at: "30m",
                fires: &[NODE_4],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeHeartbeat",
        severity: Heartbeat,
        expr: "vector(1)",
        hold: "0s",
        summary: "the alerting pipeline works",
        meaning: "This alert always fires, as a dead man's switch. Route it to a service that \
                  raises an alarm when the alert stops arriving, which means that Prometheus, \
                  Alertmanager or the notification channel is broken.",
        look: &["curl -s $PROM/api/v1/alerts | jq '.data.alerts[].labels.alertname'"],
        act: &[
            "If the alert stops arriving, check that Prometheus is running and lists the alert.",
            "Check that Alertmanager receives the alert.",
            "Check the receiver to which Alertmanager sends it.",
        ],
        hides: &[],
        cases: &[Case { set: &[], down: &[], at: "5m", fires: &[&[]], also: &[] }],
    },
];
