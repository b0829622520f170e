# Written by `cargo xtask gen` from crates/ande-monitoring. Do not edit.
groups:
  - name: ande-nodes
    rules:
      - alert: AndeNodeDown
        expr: "up{job=\"sequencer\"} == 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Prometheus cannot read the node's metrics: the process is gone, frozen, or its ops port is not reachable. Each missing validator uses up fault tolerance; the others go on as long as more than two thirds of the weight is there."
          runbook: docs/runbooks/AndeNodeDown.md
      - alert: AndeExecutionClientDown
        expr: "ande:execution_client:down == 1"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} does not vote: its execution client gives no verdicts"
          description: "The external execution client of this node is down, slow, or judges a block otherwise than the embedded EVM. The node follows the chain, and counts as a missing validator."
          runbook: docs/runbooks/AndeExecutionClientDown.md
      - alert: AndeNoNodes
        expr: "absent(up{job=\"sequencer\"})"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Prometheus has no node to watch"
          description: "The target file of the job `sequencer` is missing, empty or malformed, so no other alert about nodes can fire."
          runbook: docs/runbooks/AndeNoNodes.md
      - alert: AndeNodeRestarts
        expr: "resets(l2_uptime_ms[15m]) >= 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} started three times in a quarter of an hour"
          description: "The node ends and is started again by its supervisor. A restart does not cure what makes it end."
          runbook: docs/runbooks/AndeNodeRestarts.md
      - alert: AndeEngineHalted
        expr: "ande_consensus_halted == 1"
        for: 0s
        keep_firing_for: 15m
        labels:
          severity: page
        annotations:
          summary: "the engine of {{ $labels.instance }} refuses to go on"
          description: "The engine found its own state doubtful, for example a log that cannot be written or a sign guard that failed. It stopped voting so that it cannot contradict itself, and the process ends a few seconds later."
          runbook: docs/runbooks/AndeEngineHalted.md
      - alert: AndeSafetyFailure
        expr: "malachitebft_core_consensus_node_safety_failure == 1"
        for: 0s
        keep_firing_for: 15m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot write its consensus log"
          description: "The engine library could not store or read what it had signed, and stopped for safety. It will not vote again until the process is restarted."
          runbook: docs/runbooks/AndeSafetyFailure.md
      - alert: AndeClockSkew
        expr: "abs(ande:clock:offset_seconds) > 2"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the clock of {{ $labels.instance }} is more than 2 s off"
          description: "The node's clock differs from that of Prometheus. Beyond 5 s its blocks are not voted for, or it does not vote for those of others. If all nodes seem to be off, the clock of Prometheus is wrong."
          runbook: docs/runbooks/AndeClockSkew.md
      - alert: AndeDiskNearlyFull
        expr: "ande:disk_free:ratio < 0.1"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "less than a tenth of the disk of {{ $labels.instance }} is free"
          description: "The file system with the data directory is nearly full. A node that cannot write stops voting."
          runbook: docs/runbooks/AndeDiskNearlyFull.md
      - alert: AndeDiskFillsUp
        expr: "predict_linear(ande_node_disk_free_bytes[30m], 86400) < 0 and ande:disk_free:ratio < 0.5"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "the disk of {{ $labels.instance }} is full within a day"
          description: "At the pace of the last half hour the file system with the data directory is full within a day."
          runbook: docs/runbooks/AndeDiskFillsUp.md
      - alert: AndeNodeDraining
        expr: "ande_node_draining == 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has been draining for five minutes"
          description: "The node is out of the load balancer: it got SIGTERM and did not end, since open requests keep it, or somebody took it out with `ande drain`."
          runbook: docs/runbooks/AndeNodeDraining.md
      - alert: AndeVersionsDiffer
        expr: "count(count by (version, git_sha) (ande_build_info)) > 1"
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: "the nodes run different versions"
          description: "A rolling upgrade was not finished, or a node was left out."
          runbook: docs/runbooks/AndeVersionsDiffer.md
      - alert: AndeHeartbeat
        expr: "vector(1)"
        for: 0s
        labels:
          severity: heartbeat
        annotations:
          summary: "alerting works"
          description: "Always fires. Send it to a service that raises an alarm when it stops coming: then Prometheus, Alertmanager or the way to you is broken."
          runbook: docs/runbooks/AndeHeartbeat.md
      - alert: AndeRulesFail
        expr: "increase(prometheus_rule_evaluation_failures_total[5m]) > 0"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus cannot evaluate a rule"
          description: "Some recording rules or alerts are not evaluated, so faults may go unseen."
          runbook: docs/runbooks/AndeRulesFail.md
      - alert: AndeMonitoringStale
        expr: "prometheus_config_last_reload_successful == 0"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus refused its configuration"
          description: "The last reload failed; the old configuration goes on."
          runbook: docs/runbooks/AndeMonitoringStale.md
      - alert: AndeNoAlertmanager
        expr: "prometheus_notifications_alertmanagers_discovered < 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus knows no Alertmanager"
          description: "Alerts fire, but nobody is told. Only those who look at Prometheus see this one."
          runbook: docs/runbooks/AndeNoAlertmanager.md
  - name: ande-chain
    rules:
      - alert: AndeQuorumLost
        expr: "ande:validators:too_few == 1"
        for: 5s
        labels:
          severity: page
        annotations:
          summary: "too few validators work: no block can be certified"
          description: "More validators are down, halted or outside the committee than the set survives. The chain stands still until enough of them are back. Says nothing where not all validators are scraped by this Prometheus."
          runbook: docs/runbooks/AndeQuorumLost.md
      - alert: AndeQuorumAtRisk
        expr: "ande:validators:missing == ande:validators:tolerated and ande:validators:missing > 0"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "one more missing validator stops the chain"
          description: "As many validators are missing as the set survives."
          runbook: docs/runbooks/AndeQuorumAtRisk.md
      - alert: AndeChainStalled
        expr: "changes(ande:chain_height:max[1m]) == 0 unless on () (ande:validators:too_few == 1) unless on () (sum(ande_consensus_paused and ande_consensus_is_validator == 1) > ande:validators:tolerated) unless on () (ande:chain:waiting_for_set == 1)"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "no block for a minute although enough validators run"
          description: "Even an idle chain makes a block every `heartbeat_ms` (10 s by default). Enough validators answer Prometheus, but they do not agree on a block: they cannot reach each other, their clocks differ, or they judge blocks differently."
          runbook: docs/runbooks/AndeChainStalled.md
      - alert: AndePaused
        expr: "ande_consensus_paused == 1"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is paused"
          description: "An operator paused the node with `ande pause`, or the node could not read whether one did. It makes no blocks and votes for none; the chain stands when too few others are left."
          runbook: docs/runbooks/AndePaused.md
      - alert: AndeNodeStuck
        expr: "changes(ande_chain_block_height[1m]) == 0 and on () changes(ande:chain_height:max[1m]) > 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} no longer follows the chain"
          description: "Other nodes make blocks, this one stays at its height. It counts as missing for the quorum."
          runbook: docs/runbooks/AndeNodeStuck.md
      - alert: AndeNodeBehind
        expr: "ande_chain_sync_lag_blocks > 10"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is more than ten blocks behind"
          description: "The node catches up too slowly, or not at all. While it is behind it is not ready and gets no clients."
          runbook: docs/runbooks/AndeNodeBehind.md
      - alert: AndeRoundChurn
        expr: "max(increase(ande_consensus_timeout_events_total[1m])) > 5"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "proposers are passed over more than five times a minute"
          description: "Rounds end without a decision. One dead proposer costs one round per window; this is more: proposals or votes arrive too late, or several proposers fail."
          runbook: docs/runbooks/AndeRoundChurn.md
      - alert: AndeLeaderChurn
        expr: "max(increase(ande_consensus_leader_failures_total[10m])) > 5"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "leaders failed more than five times in ten minutes"
          description: "Leaders are replaced in their turn: they bring no block in time, or their connections close. Clients wait a little longer each time. Turns that end by schedule or by `ande transfer` do not count."
          runbook: docs/runbooks/AndeLeaderChurn.md
      - alert: AndeRoundStuck
        expr: "ande_consensus_round >= 4"
        for: 15s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is in round 4 or later of one height"
          description: "Four proposers in a row did not get a block decided."
          runbook: docs/runbooks/AndeRoundStuck.md
      - alert: AndeEquivocation
        expr: "increase(ande_consensus_equivocations_total[10m]) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} holds proof that a validator contradicted itself"
          description: "A validator signed two different messages for one slot. Two processes run with the same key, a sign guard was restored from a backup, or the validator is malicious. The chain goes on safely while fewer than a third of the weight does this."
          runbook: docs/runbooks/AndeEquivocation.md
      - alert: AndeNodeIsolated
        expr: "ande_p2p_peers_count == 0 and ande_consensus_active_validators > 1 and ande_consensus_is_validator == 1"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has no peer"
          description: "The node has no open consensus connection. It cannot vote and does not get blocks."
          runbook: docs/runbooks/AndeNodeIsolated.md
      - alert: AndeBlocksRefused
        expr: "increase(ande_consensus_refusals_total[10m]) > (increase(ande_chain_block_height[10m]) > 0) / 2 and increase(ande_consensus_refusals_total[10m]) > 10 and ande_consensus_is_validator == 1 unless ande:execution_client:down == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} votes for less than half of the blocks"
          description: "The chain goes on and the node follows it, but it finds most proposed blocks invalid or cannot judge them in time. It looks healthy and counts as missing for the quorum."
          runbook: docs/runbooks/AndeBlocksRefused.md
      - alert: AndeFewPeers
        expr: "ande_p2p_peers_count < 0.9 * (ande_consensus_active_validators - 1) and ande_consensus_is_validator == 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} lacks connections to more than a tenth of the validators"
          description: "Votes still arrive over others, but later, and each further fault weighs more."
          runbook: docs/runbooks/AndeFewPeers.md
      - alert: AndeNoFaultTolerance
        expr: "ande:validators:tolerated == 0"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the validator set survives no fault"
          description: "With fewer than four equal validators, or with one that holds a third of the weight, the loss of a single node stops the chain."
          runbook: docs/runbooks/AndeNoFaultTolerance.md
      - alert: AndeCommitteeShrank
        expr: "max(ande_consensus_active_validators) < max(ande_consensus_active_validators offset 10m)"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the committee has fewer members than ten minutes ago"
          description: "At an epoch boundary validators left the set: they exited, stayed in jail for too long, or were slashed."
          runbook: docs/runbooks/AndeCommitteeShrank.md
      - alert: AndeLeftCommittee
        expr: "ande_consensus_is_validator == 0 and ande_consensus_is_validator offset 10m == 1"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} was in the committee and no longer is"
          description: "The node still follows the chain but has no vote any more."
          runbook: docs/runbooks/AndeLeftCommittee.md
      - alert: AndeTransactionsStuck
        expr: "min_over_time(ande_evm_txpool_pending[5m]) > 0 and increase(ande_evm_transactions_total[5m]) == 0 and changes(ande_chain_block_height[5m]) > 0"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has executable transactions that no block takes"
          description: "Blocks are made, but empty, although the pool has transactions that could be in them."
          runbook: docs/runbooks/AndeTransactionsStuck.md
  - name: ande-forks
    rules:
      - alert: AndeForkNotReady
        expr: "min by (validator) (ande_fork_unready_timestamp_seconds > 0) - time() < 7 * 86400"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.validator }} would not follow a fork that begins within a week"
          description: "Its program does not know the fork, or its genesis file has no time or another one for it. It stops voting at the fork, and counts as one of those that may fail."
          runbook: docs/runbooks/AndeForkNotReady.md
      - alert: AndeStopsAtFork
        expr: "(ande_fork_stop_timestamp_seconds > 0) - time() < 86400"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} stops voting at a fork within a day, or has stopped"
          description: "Its program does not know the fork, or too few validators have the same rules as it from then on. It takes no block of that time, and loses nothing."
          runbook: docs/runbooks/AndeStopsAtFork.md
  - name: ande-settlement
    rules:
      - alert: AndeSettlementDown
        expr: "ande_l1_up == 0 and ande_l1_endpoints > 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot read the settlement chain"
          description: "None of the node's endpoints of the settlement chain answers correctly. Blocks go on until the end of the epoch, whose successor must be read there; batches wait. Of several endpoints more than half must answer the same: two that contradict each other, or one of two that is down, look like this too."
          runbook: docs/runbooks/AndeSettlementDown.md
      - alert: AndeSettlementStale
        expr: "ande_l1_view_age_seconds > 60"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has not read the settlement chain for a minute"
          description: "What the node knows of the contracts is old: endpoints answer slowly or wrongly."
          runbook: docs/runbooks/AndeSettlementStale.md
      - alert: AndeSettlementEndpoints
        expr: "ande_l1_endpoints_agreeing < ande_l1_endpoints"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }}: an endpoint of the settlement chain fails or contradicts the others"
          description: "One of the node's endpoints is down, far behind, or serves another chain than the majority. The node does without it as long as more than half of them agree."
          runbook: docs/runbooks/AndeSettlementEndpoints.md
      - alert: AndeSettlementNotFinal
        expr: "changes(ande_l1_final_block[20m]) == 0 and ande_l1_final_block offset 15m and max_over_time(ande_l1_up[1m]) == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} sees no new final settlement block"
          description: "The settlement chain answers but finalises nothing. Sets of later epochs cannot be read: at the end of the epoch the chain stops."
          runbook: docs/runbooks/AndeSettlementNotFinal.md
      - alert: AndeWaitingForSet
        expr: "ande:chain:waiting_for_set == 1"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "the chain waits for the validator set of the next epoch"
          description: "The epoch is over and the set of the next one is not final on the settlement chain, so nobody may propose. The chain stops here rather than guess and goes on by itself as soon as the set is final."
          runbook: docs/runbooks/AndeWaitingForSet.md
      - alert: AndeEpochNotFrozen
        expr: "max(ande_l1_frozen_epoch) <= max(ande_consensus_epoch) and max(ande_l1_endpoints) > 0"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "the next epoch has no final validator set yet"
          description: "The chain runs in the last epoch whose set is known. If the next set does not become final before the epoch ends, the chain stops there."
          runbook: docs/runbooks/AndeEpochNotFrozen.md
      - alert: AndeForcedLate
        expr: "min(ande_forced_due_in_seconds) < 1200"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "a forced transaction is in no batch, and due within twenty minutes"
          description: "It is due an hour after it was queued, or later when many came together. Then the contract refuses batches that leave it out, unless posting catches up after an outage, and a day later anybody may force it, which makes all blocks after the last batch void."
          runbook: docs/runbooks/AndeForcedLate.md
      - alert: AndeBatchLag
        expr: "max(ande_da_waiting_seconds and ande_l1_view_age_seconds < 60) > 3 * max(ande_da_interval_seconds) unless on () (max_over_time(ande:validators:too_few[1m]) == 1) unless on () (max(avg_over_time(ande_l1_up[1m])) < 0.8)"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "a batch waits for three times as long as one takes"
          description: "Batches are cut, the settlement chain can be read, and the contract takes none for three times `batcher.interval_ms` and `batcher.takeover_ms` together. `safe` and `finalized` stand still; after two epochs the chain stops for want of a validator set."
          runbook: docs/runbooks/AndeBatchLag.md
      - alert: AndeBatchesNotCut
        expr: "ande_da_cutting_failed == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot cut batches"
          description: "The node has blocks and fails to make the next batch of them, so it neither posts nor signs one. If a third of the validators fail so, nothing is posted, and after two epochs the chain stops."
          runbook: docs/runbooks/AndeBatchesNotCut.md
      - alert: AndeBatchesPile
        expr: "min(l2_batches_pending) > 10"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "more than ten batches wait to be posted"
          description: "Batches are cut faster than the settlement chain takes them."
          runbook: docs/runbooks/AndeBatchesPile.md
      - alert: AndePostFailures
        expr: "increase(l2_post_failures_total[10m]) > 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} fails to post batches"
          description: "Attempts of this node to post a batch fail. Others take over after `batcher.takeover_ms`."
          runbook: docs/runbooks/AndePostFailures.md
      - alert: AndeBatchRefused
        expr: "increase(l2_settlement_failed_total[10m]) > 0"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the contract refused a batch of {{ $labels.instance }}"
          description: "Not because another validator was faster, but by a rule of the contract. The node tries again; a certificate that is not believed is collected anew."
          runbook: docs/runbooks/AndeBatchRefused.md
      - alert: AndeBatchesTakenOver
        expr: "sum(increase(l2_settlement_recovered_total[1h])) > 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "validators post in place of others"
          description: "A validator whose turn it was did not post in `batcher.takeover_ms`, several times within an hour."
          runbook: docs/runbooks/AndeBatchesTakenOver.md
      - alert: AndeSignerBalanceLow
        expr: "ande_l1_signer_balance_wei < 5e16 and ande_l1_up == 1"
        for: 10s
        labels:
          severity: page
        annotations:
          summary: "the posting key of {{ $labels.instance }} has less than 0.05 ether"
          description: "The key that pays for batches runs dry. Without funds this node posts nothing."
          runbook: docs/runbooks/AndeSignerBalanceLow.md
      - alert: AndeSafeHeadStuck
        expr: "changes(ande_chain_head_height{head=\"safe\"}[15m]) == 0 and on (job, instance) changes(ande_chain_head_height{head=\"latest\"}[15m]) > 0 and on (job, instance) (min_over_time(l2_batches_pending[15m]) > 0 or changes(l2_batches_posted[15m]) > 1 and resets(l2_batches_posted[15m]) == 0)"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "`safe` of {{ $labels.instance }} has not moved for a quarter of an hour"
          description: "Blocks are certified, but this node sees none of them posted."
          runbook: docs/runbooks/AndeSafeHeadStuck.md
      - alert: AndeValidatorJailed
        expr: "max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"}) > max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"} offset 10m)"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the contract lists a new {{ $labels.status }} validator"
          description: "A validator is in jail for downtime and has no turns to propose, or it is out of the sets for ever because it contradicted itself."
          runbook: docs/runbooks/AndeValidatorJailed.md
  - name: ande-bridge
    rules:
      - alert: AndeBridgeForged
        expr: "max(ande_bridge_mismatches_total) > 0 or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "The bridge may pay for something that never happened: wake the guardian"
          description: "An accepted batch or a recorded root is not of this chain, a block has a deposit that nobody made, or none of these nodes has the block of a recorded root. That is a forgery by two thirds of the stake, or a bug. The bridge pays when its delay is over."
          runbook: docs/runbooks/AndeBridgeForged.md
      - alert: AndeWithdrawalsWait
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "No root was recorded for three hours, and withdrawals wait for one"
          description: "Their delay has not begun: batches are not accepted, the bridge is paused, or no validator can pay for `record`."
          runbook: docs/runbooks/AndeWithdrawalsWait.md
  - name: ande-security
    rules:
      - alert: AndeCryptoMismatch
        expr: "ande_crypto_mismatches_total > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "The optimized cryptography of {{ $labels.instance }} gave a wrong result"
          description: "A known-answer test failed, or a reference library disagreed with the node's own code for signature recovery, Keccak or KZG proofs. The node has switched to the reference libraries until it restarts. The cause is a bug or a faulty CPU. Signers are only sampled, so the node may have accepted wrong ones before it noticed."
          runbook: docs/runbooks/AndeCryptoMismatch.md
      - alert: AndePeerBanned
        expr: "increase(ande_p2p_bans_total[15m]) > 0"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} disconnected a misbehaving consensus peer"
          description: "A peer sent invalid consensus messages or flooded the node, and the node disconnected it. The peer is broken, misconfigured or hostile. If the peer is a validator, the chain may miss its votes and proposals."
          runbook: docs/runbooks/AndePeerBanned.md
  - name: ande-edge
    rules:
      - alert: AndeRpcErrors
        expr: "ande:rpc_errors:ratio5m > 0.2"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "a fifth of the calls to {{ $labels.instance }} end in errors"
          description: "Errors of the caller count too: reverts, refused transactions, unknown methods."
          runbook: docs/runbooks/AndeRpcErrors.md
      - alert: AndeRpcSlow
        expr: "ande:rpc_latency:p99_5m > 2"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "one in a hundred calls to {{ $labels.instance }} takes more than 2 s"
          description: "Calls are slow. `eth_sendRawTransactionSync` waits for a block by design and counts here."
          runbook: docs/runbooks/AndeRpcSlow.md
      - alert: AndePoolNearlyFull
        expr: "l2_batcher_queue_depth / (l2_admission_queue_capacity > 0) > 0.9"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the pool of {{ $labels.instance }} is nine tenths full"
          description: "More transactions come than blocks take. When it is full, cheap ones are evicted."
          runbook: docs/runbooks/AndePoolNearlyFull.md
      - alert: AndePeerRequestsFail
        expr: "sum by (job, instance, route) (rate(ande_peer_requests_total{outcome!=\"ok\"}[5m])) > 0.1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} refuses or fails requests of other nodes ({{ $labels.route }})"
          description: "Gossip of transactions or collection of checkpoint signatures does not work with some peer."
          runbook: docs/runbooks/AndePeerRequestsFail.md
      - alert: AndeLbDown
        expr: "up{job=\"haproxy\"} == 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the load balancer {{ $labels.instance }} does not answer"
          description: "Its statistics listener does not answer; most likely clients get no answer either."
          runbook: docs/runbooks/AndeLbDown.md
      - alert: AndeLbNoServer
        expr: "haproxy_backend_active_servers{proxy=~\"be_write|be_read\"} == 0 unless haproxy_backend_backup_servers > 0"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "the load balancer has no node for {{ $labels.proxy }}"
          description: "No node answers 200 on `/lbz`: all are down, draining, or not ready."
          runbook: docs/runbooks/AndeLbNoServer.md
      - alert: AndeLbServerDown
        expr: "haproxy_server_status{proxy=\"be_write\", state=\"DOWN\"} == 1 or (haproxy_server_status{proxy=\"be_read\", state=\"DOWN\"} == 1 unless on (job, instance, server) haproxy_server_status{proxy=\"be_write\"})"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer sends nothing to {{ $labels.server }}"
          description: "The node does not answer 200 on `/lbz`. If AndeNodeDown does not fire for it, the node runs but is not ready, or the load balancer cannot reach it."
          runbook: docs/runbooks/AndeLbServerDown.md
      - alert: AndeLbErrors
        expr: "ande:lb_errors:ratio2m > 0.01 and sum(increase(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) > 5"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "more than one in a hundred requests through the load balancer fails"
          description: "Clients get 5xx although failed requests are retried on other nodes."
          runbook: docs/runbooks/AndeLbErrors.md
      - alert: AndeLbRetries
        expr: "sum by (job, instance) (rate(haproxy_backend_retry_warnings_total[5m])) > 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer repeats more than one request per second"
          description: "Requests fail at a node and succeed at another. Clients see no error, but latency."
          runbook: docs/runbooks/AndeLbRetries.md
      - alert: AndeLbSaturated
        expr: "haproxy_process_current_connections / haproxy_process_max_connections > 0.8"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer uses four fifths of its connections"
          description: "At `maxconn` further clients wait in the queue of the operating system."
          runbook: docs/runbooks/AndeLbSaturated.md
      - alert: AndeLbRefusals
        expr: "sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"4xx\"}[5m])) / sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\"}[5m]) > 0) > 0.5"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer refuses more than half of the requests"
          description: "Clients exceed the rate limits (429) or ask for what is not public (403, 404, 405)."
          runbook: docs/runbooks/AndeLbRefusals.md
