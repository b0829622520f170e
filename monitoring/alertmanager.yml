# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
# The receivers are empty, so Alertmanager shows alerts but sends nothing.
# Copy this file and add webhook_configs, email_configs or others to `page`, `ticket`
# and `heartbeat`.
route:
  receiver: ticket
  group_by: [alertname]
  group_wait: 10s
  group_interval: 1m
  repeat_interval: 12h
  routes:
    - matchers: ['severity="page"']
      receiver: page
      repeat_interval: 1h
    - matchers: ['severity="ticket"']
      receiver: ticket
      repeat_interval: 24h
    - matchers: ['severity="heartbeat"']
      receiver: heartbeat
      repeat_interval: 1m
receivers:
  - name: page
  - name: ticket
  - name: heartbeat
# Suppress an alert while another alert that explains it fires.
inhibit_rules:
  - source_matchers: ['alertname="AndeNodeDown"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk"']
    equal: [instance]
  - source_matchers: ['alertname="AndeNodeDown"']
    target_matchers: ['alertname=~"AndeRoundChurn"']
  - source_matchers: ['alertname="AndeExecutionClientDown"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk"']
    equal: [instance]
  - source_matchers: ['alertname="AndeEngineHalted"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk|AndeNodeStuck"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSignerDown"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSignerDown"']
    target_matchers: ['alertname=~"AndeRoundChurn"']
  - source_matchers: ['alertname="AndeQuorumLost"']
    target_matchers: ['alertname=~"AndeNodeDown|AndeNodeStuck|AndeChainStalled|AndeRoundChurn|AndeNodeIsolated|AndeQuorumAtRisk|AndeBatchLag|AndePostFailures"']
  - source_matchers: ['alertname="AndeChainStalled"']
    target_matchers: ['alertname=~"AndeNodeStuck|AndeBatchLag"']
  - source_matchers: ['alertname="AndePaused"']
    target_matchers: ['alertname=~"AndeRoundChurn"']
  - source_matchers: ['alertname="AndeNodeIsolated"']
    target_matchers: ['alertname=~"AndeNodeStuck"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSettlementDown"']
    target_matchers: ['alertname=~"AndeSettlementEndpoints|AndePostFailures"']
    equal: [instance]
  - source_matchers: ['alertname="AndeBatchLag"']
    target_matchers: ['alertname=~"AndePostFailures"']
