//! Alerts about node processes, their machines and the monitoring stack.

use crate::{Alert, Case, Severity::*};

const NODE_4: &[(&str, &str)] = &[("job", "sequencer"), ("instance", "node-4")];

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeNodeDown",
        severity: Page,
        expr: "up{job=\"sequencer\"} == 0",
        hold: "30s",
        summary: "{{ $labels.instance }} is down or unreachable",
        meaning: "Prometheus cannot scrape the node. The process has exited or is frozen, or its \
                  ops port is unreachable. Each missing validator reduces fault tolerance. The \
                  chain continues while validators with more than two thirds of the voting weight \
                  are online.",
        look: &[
            "curl -sS -m 3 $OPS/status | jq .consensus",
            "tail -n 50 $LOG",
            "promtool query instant $PROM 'ande:validators:missing'",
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
        ],
        hides: &["AndeQuorumAtRisk", "AndeLeaderChurn"],
        case: Case {
            set: &[
                (
                    "haproxy_server_status{job=\"haproxy\",instance=\"lb\",proxy=\"be_write\",server=\"node-4\",state=\"DOWN\"}",
                    "1x200",
                ),
                // Fault tolerance is 0 because another validator holds so much stake that no quorum
                // exists without it.
                ("ande_consensus_fault_tolerance", "0x200"),
            ],
            down: &["node-4"],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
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
        case: Case {
            set: &[(
                "ande_execution_client_failures_total{job=\"sequencer\",instance=\"node-4\"}",
                "0+5x200",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeNoNodes",
        severity: Page,
        expr: "absent(up{job=\"sequencer\"})",
        hold: "1m",
        summary: "Prometheus has no nodes to scrape",
        meaning: "The target file of the job `sequencer` is missing, empty or malformed, so no \
                  other node alert can fire.",
        look: &[
            "cat monitoring/targets/sequencer.yml",
            "curl -s $PROM/api/v1/targets | jq '.data.activeTargets[].labels'",
        ],
        act: &[
            "List the ops listener of every node in `monitoring/targets/sequencer.yml`, each as \
             one target with an `instance` label.",
            "Check Prometheus's list of targets. Prometheus reloads the file automatically.",
        ],
        hides: &[],
        case: Case {
            set: &[("up", "")],
            down: &[],
            at: "10m",
            fires: &[&[("job", "sequencer")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeNodeRestarts",
        severity: Ticket,
        expr: "resets(l2_uptime_ms[15m]) >= 3",
        hold: "0s",
        summary: "{{ $labels.instance }} restarted at least three times in 15 minutes",
        meaning: "The node is in a crash loop: it exits, its supervisor restarts it, and the \
                  restart does not fix the cause.",
        look: &["grep -E 'ERROR|panicked' $LOG | tail -n 20", "tail -n 50 $LOG"],
        act: &[
            "Find the reason for the exit in the log. Configure the supervisor not to restart the \
             node after exit codes 77 and 78.",
            "If the log says that the consensus engine halted, see AndeEngineHalted.",
            "If the log says that the node has lost its signer, see AndeSignerDown.",
            "If the kernel killed the process for lack of memory, compare \
             `ande_node_resident_memory_bytes` with the [system \
             requirements](../operators/system-requirements.md).",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "l2_uptime_ms{job=\"sequencer\",instance=\"node-4\"}",
                "0+15000x20 0+15000x5 0+15000x5 0+15000x30",
            )],
            down: &[],
            at: "9m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeEngineHalted",
        severity: Page,
        expr: "ande_consensus_halted == 1",
        hold: "0s",
        summary: "the consensus engine of {{ $labels.instance }} has halted",
        meaning: "The consensus engine cannot trust its own state, for example because it cannot \
                  write the consensus WAL or the slashing protection file. It stopped voting to \
                  avoid equivocation. The process exits a few seconds later.",
        look: &["grep 'engine halted' $LOG | tail -n 5", "tail -n 50 $LOG", "df -h"],
        act: &[
            "Fix the cause that the log names, such as a full disk, a faulty disk or a wrong key.",
            "Restart the node. It catches up by downloading certified blocks from its peers.",
            "If the database is corrupt, move the data directory away and let the node sync again. \
             Leave the key and the slashing protection file unchanged. See [Backup and \
             recovery](../operators/backup-and-recovery.md).",
        ],
        hides: &["AndeQuorumAtRisk", "AndeNodeBehind", "AndeNodeStuck"],
        case: Case {
            set: &[(
                "ande_consensus_halted{job=\"sequencer\",instance=\"node-4\"}",
                "0x20 1x2 stale",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeSafetyFailure",
        severity: Page,
        expr: "malachitebft_core_consensus_node_safety_failure == 1",
        hold: "0s",
        summary: "{{ $labels.instance }} cannot write its consensus WAL",
        meaning: "Malachite, the consensus library, could not write or read the write-ahead log \
                  (WAL) of the messages that it signed, and stopped for safety. The node does not \
                  vote until it is restarted.",
        look: &["tail -n 50 $LOG", "df -h; dmesg | tail"],
        act: &[
            "Repair the disk or free up space.",
            "Restart the node. Do not delete `engine.wal` until the chain has passed the height at \
             which the node stopped.",
        ],
        hides: &["AndeEngineHalted"],
        case: Case {
            set: &[(
                "malachitebft_core_consensus_node_safety_failure{job=\"sequencer\",instance=\"node-4\",moniker=\"node-4\"}",
                "0x20 1x2 stale",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4"), ("moniker", "node-4")]],
            also: &[],
        },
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
        case: Case {
            set: &[("ande_node_time_seconds{job=\"sequencer\",instance=\"node-4\"}", "7+15x200")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeDiskNearlyFull",
        severity: Page,
        expr: "ande:disk_free:ratio < 0.1",
        hold: "30s",
        summary: "less than 10 % of the disk of {{ $labels.instance }} is free",
        meaning: "The file system that holds the data directory is nearly full. A node that cannot \
                  write stops voting.",
        look: &[
            "df -h",
            "du -sh $DATA/*",
            "promtool query instant $PROM 'ande_node_disk_free_bytes'",
        ],
        act: &[
            "Do not delete anything inside the data directory.",
            "Delete unrelated files, such as old logs and core dumps, or enlarge the file system.",
            "If you have to stop the node for this, first check that the other validators still \
             form a quorum. See AndeQuorumAtRisk.",
        ],
        hides: &["AndeDiskFillsUp"],
        case: Case {
            set: &[(
                "ande_node_disk_free_bytes{job=\"sequencer\",instance=\"node-4\"}",
                "80e9x20 5e9x180",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeDiskFillsUp",
        severity: Ticket,
        expr: "predict_linear(ande_node_disk_free_bytes[30m], 86400) < 0 and ande:disk_free:ratio < 0.5",
        hold: "10m",
        summary: "the disk of {{ $labels.instance }} will be full within a day",
        meaning: "At the growth rate of the last 30 minutes, the file system that holds the data \
                  directory will be full within a day.",
        look: &["df -h", "du -sh $DATA/*"],
        act: &[
            "Find out which files are growing.",
            "If the chain data is growing, plan a larger file system or [prune old \
             blocks](../operators/pruning.md).",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_node_disk_free_bytes{job=\"sequencer\",instance=\"node-4\"}",
                "40e9-1e8x200",
            )],
            down: &[],
            at: "30m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeNodeDraining",
        severity: Ticket,
        expr: "ande_node_draining == 1",
        hold: "5m",
        summary: "{{ $labels.instance }} has been draining for five minutes",
        meaning: "The node has taken itself out of the load balancer. Either it received SIGTERM \
                  and open requests keep it from exiting, or an operator ran `ande drain`.",
        look: &[
            "curl -s $OPS/status | jq .draining",
            "promtool query instant $PROM 'ande_rpc_connections'",
        ],
        act: &[
            "If the log says `forgery detected`, do not restart the node. See \
             AndeBridgeForged.",
            "If the log says that the node is stopping, send SIGTERM again. The second signal \
             stops the node immediately. Acknowledged transactions are already on disk.",
            "If an operator drained the node and the maintenance is over, run `ande drain --undo`.",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_node_draining{job=\"sequencer\",instance=\"node-4\"}", "1x200")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeVersionsDiffer",
        severity: Ticket,
        expr: "count(count by (version, git_sha) (ande_build_info)) > 1",
        hold: "1h",
        summary: "the nodes run different versions",
        meaning: "A rolling upgrade is unfinished or has skipped a node.",
        look: &[
            "promtool query instant $PROM 'count by (version, git_sha, instance) (ande_build_info)'",
        ],
        act: &[
            "Find the nodes that still run the old version.",
            "[Upgrade](../operators/upgrading.md) them one at a time: send SIGTERM, wait for the \
             process to exit, replace the binary, start the node and wait for `/readyz`.",
        ],
        hides: &[],
        case: Case {
            set: &[
                (
                    "ande_build_info{job=\"sequencer\",instance=\"node-4\",version=\"1\",git_sha=\"a\"}",
                    "",
                ),
                (
                    "ande_build_info{job=\"sequencer\",instance=\"node-4\",version=\"2\",git_sha=\"b\"}",
                    "1x400",
                ),
            ],
            down: &[],
            at: "70m",
            fires: &[&[]],
            also: &[],
        },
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
        case: Case { set: &[], down: &[], at: "5m", fires: &[&[]], also: &[] },
    },
    Alert {
        name: "AndeRulesFail",
        severity: Ticket,
        expr: "increase(prometheus_rule_evaluation_failures_total[5m]) > 0",
        hold: "0s",
        summary: "Prometheus cannot evaluate a rule",
        meaning: "Some recording rules or alerts are not being evaluated, so failures may go \
                  unnoticed.",
        look: &[
            "curl -s $PROM/api/v1/rules | jq '.data.groups[].rules[] | select(.health != \"ok\") | {name, lastError}'",
        ],
        act: &[
            "Read the `lastError` of the failing rule.",
            "If the error is about duplicate series, check whether the target files list a node \
             twice.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "prometheus_rule_evaluation_failures_total{job=\"prometheus\",instance=\"prometheus\",rule_group=\"g\"}",
                "0+1x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "prometheus"), ("instance", "prometheus"), ("rule_group", "g")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeMonitoringStale",
        severity: Ticket,
        expr: "prometheus_config_last_reload_successful == 0",
        hold: "5m",
        summary: "Prometheus rejected its configuration",
        meaning: "The last reload failed, so Prometheus is still running with its previous \
                  configuration.",
        look: &["promtool check config monitoring/prometheus.yml"],
        act: &[
            "Fix the errors that `promtool check config` reports.",
            "Send SIGHUP to Prometheus.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "prometheus_config_last_reload_successful{job=\"prometheus\",instance=\"prometheus\"}",
                "0x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "prometheus"), ("instance", "prometheus")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeNoAlertmanager",
        severity: Ticket,
        expr: "prometheus_notifications_alertmanagers_discovered < 1",
        hold: "5m",
        summary: "Prometheus has no Alertmanager",
        meaning: "Alerts fire, but no notifications are sent. This alert is visible only in \
                  Prometheus itself.",
        look: &["curl -s $PROM/api/v1/alertmanagers | jq .data.activeAlertmanagers"],
        act: &["List Alertmanager in `monitoring/targets/alertmanager.yml`."],
        hides: &[],
        case: Case {
            set: &[(
                "prometheus_notifications_alertmanagers_discovered{job=\"prometheus\",instance=\"prometheus\"}",
                "0x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "prometheus"), ("instance", "prometheus")]],
            also: &[],
        },
    },
];
