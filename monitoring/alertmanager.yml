# Written by `cargo xtask gen` from crates/ande-monitoring. Do not edit.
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
    target_matchers: ['alertname=~"AndeQuorumAtRisk|AndeLeaderChurn"']
  - source_matchers: ['alertname="AndeExecutionClientDown"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk"']
  - source_matchers: ['alertname="AndeEngineHalted"']
    target_matchers: ['alertname=~"AndeNodeBehind|AndeNodeStuck"']
    equal: [instance]
  - source_matchers: ['alertname="AndeEngineHalted"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk"']
  - source_matchers: ['alertname="AndeSafetyFailure"']
    target_matchers: ['alertname=~"AndeEngineHalted"']
    equal: [instance]
  - source_matchers: ['alertname="AndeDiskNearlyFull"']
    target_matchers: ['alertname=~"AndeDiskFillsUp"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSignerDown"']
    target_matchers: ['alertname=~"AndeQuorumAtRisk|AndeLeaderChurn"']
  - source_matchers: ['alertname="AndeQuorumLost"']
    target_matchers: ['alertname=~"AndeNodeDown|AndeNodeStuck|AndeChainStalled|AndeRoundStuck|AndeRoundChurn|AndeNodeIsolated|AndeQuorumAtRisk|AndeBatchLag|AndeSafeHeadStuck"']
  - source_matchers: ['alertname="AndeChainStalled"']
    target_matchers: ['alertname=~"AndeNodeStuck|AndeRoundStuck|AndeBatchLag"']
  - source_matchers: ['alertname="AndePaused"']
    target_matchers: ['alertname=~"AndeLeaderChurn"']
  - source_matchers: ['alertname="AndeNodeStuck"']
    target_matchers: ['alertname=~"AndeNodeBehind"']
    equal: [instance]
  - source_matchers: ['alertname="AndeRoundChurn"']
    target_matchers: ['alertname=~"AndeLeaderChurn"']
  - source_matchers: ['alertname="AndeNodeIsolated"']
    target_matchers: ['alertname=~"AndeNodeStuck|AndeNodeBehind|AndeFewPeers"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSettlementDown"']
    target_matchers: ['alertname=~"AndeSettlementStale|AndeSettlementEndpoints|AndePostFailures|AndeSafeHeadStuck"']
    equal: [instance]
  - source_matchers: ['alertname="AndeSettlementNotFinal"']
    target_matchers: ['alertname=~"AndeEpochNotFrozen"']
  - source_matchers: ['alertname="AndeWaitingForSet"']
    target_matchers: ['alertname=~"AndeNodeStuck"']
    equal: [instance]
  - source_matchers: ['alertname="AndeWaitingForSet"']
    target_matchers: ['alertname=~"AndeChainStalled|AndeEpochNotFrozen"']
  - source_matchers: ['alertname="AndeBatchLag"']
    target_matchers: ['alertname=~"AndeBatchesPile|AndeSafeHeadStuck|AndeEpochNotFrozen"']
  - source_matchers: ['alertname="AndeFundOwesRefunds"']
    target_matchers: ['alertname=~"AndeFundRunsDry"']
  - source_matchers: ['alertname="AndeTooFewAttesters"']
    target_matchers: ['alertname=~"AndeWithdrawalsWait"']
  - source_matchers: ['alertname="AndeLbNoServer"']
    target_matchers: ['alertname=~"AndeLbServerDown|AndeLbErrors"']
  - source_matchers: ['alertname="AndeLbErrors"']
    target_matchers: ['alertname=~"AndeLbRetries"']
