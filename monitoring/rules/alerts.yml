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
          summary: "{{ $labels.instance }} is down or unreachable"
          description: "Prometheus cannot scrape the node. The process has exited or is frozen, or its ops port is unreachable. Each missing validator reduces fault tolerance. The chain continues while validators with more than two thirds of the voting weight are online."
          runbook: docs/runbooks/AndeNodeDown.md
      - alert: AndeExecutionClientDown
        expr: "ande:execution_client:down == 1"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is not voting because its execution client is not validating blocks"
          description: "The node's external execution client is down or slow, or it disagrees with the embedded EVM about a block. The node still follows the chain but counts as a missing validator."
          runbook: docs/runbooks/AndeExecutionClientDown.md
      - alert: AndeNoNodes
        expr: "absent(up{job=\"sequencer\"})"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Prometheus has no nodes to scrape"
          description: "The target file of the job `sequencer` is missing, empty or malformed, so no other node alert can fire."
          runbook: docs/runbooks/AndeNoNodes.md
      - alert: AndeNodeRestarts
        expr: "resets(l2_uptime_ms[15m]) >= 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} restarted at least three times in 15 minutes"
          description: "The node is in a crash loop: it exits, its supervisor restarts it, and the restart does not fix the cause."
          runbook: docs/runbooks/AndeNodeRestarts.md
      - alert: AndeEngineHalted
        expr: "ande_consensus_halted == 1"
        for: 0s
        keep_firing_for: 15m
        labels:
          severity: page
        annotations:
          summary: "the consensus engine of {{ $labels.instance }} has halted"
          description: "The consensus engine cannot trust its own state, for example because it cannot write the consensus WAL or the slashing protection file. It stopped voting to avoid equivocation. The process exits a few seconds later."
          runbook: docs/runbooks/AndeEngineHalted.md
      - alert: AndeSafetyFailure
        expr: "malachitebft_core_consensus_node_safety_failure == 1"
        for: 0s
        keep_firing_for: 15m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot write its consensus WAL"
          description: "Malachite, the consensus library, could not write or read the write-ahead log (WAL) of the messages that it signed, and stopped for safety. The node does not vote until it is restarted."
          runbook: docs/runbooks/AndeSafetyFailure.md
      - alert: AndeClockSkew
        expr: "abs(ande:clock:offset_seconds) > 2"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the clock of {{ $labels.instance }} is off by more than 2 s"
          description: "The node's clock differs from the clock of Prometheus. Beyond 5 s, other validators do not vote for the node's blocks, or the node does not vote for theirs. If all nodes appear to be off, the clock of Prometheus is wrong."
          runbook: docs/runbooks/AndeClockSkew.md
      - alert: AndeDiskNearlyFull
        expr: "ande:disk_free:ratio < 0.1"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "less than 10 % of the disk of {{ $labels.instance }} is free"
          description: "The file system that holds the data directory is nearly full. A node that cannot write stops voting."
          runbook: docs/runbooks/AndeDiskNearlyFull.md
      - alert: AndeDiskFillsUp
        expr: "predict_linear(ande_node_disk_free_bytes[30m], 86400) < 0 and ande:disk_free:ratio < 0.5"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day"
          description: "At the growth rate of the last 30 minutes, the file system that holds the data directory will be full within a day."
          runbook: docs/runbooks/AndeDiskFillsUp.md
      - alert: AndeNodeDraining
        expr: "ande_node_draining == 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has been draining for five minutes"
          description: "The node has taken itself out of the load balancer. Either it received SIGTERM and open requests keep it from exiting, or an operator ran `ande drain`."
          runbook: docs/runbooks/AndeNodeDraining.md
      - alert: AndeVersionsDiffer
        expr: "count(count by (version, git_sha) (ande_build_info)) > 1"
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: "the nodes run different versions"
          description: "A rolling upgrade is unfinished or has skipped a node."
          runbook: docs/runbooks/AndeVersionsDiffer.md
      - alert: AndeHeartbeat
        expr: "vector(1)"
        for: 0s
        labels:
          severity: heartbeat
        annotations:
          summary: "the alerting pipeline works"
          description: "This alert always fires, as a dead man's switch. Route it to a service that raises an alarm when the alert stops arriving, which means that Prometheus, Alertmanager or the notification channel is broken."
          runbook: docs/runbooks/AndeHeartbeat.md
      - alert: AndeRulesFail
        expr: "increase(prometheus_rule_evaluation_failures_total[5m]) > 0"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus cannot evaluate a rule"
          description: "Some recording rules or alerts are not being evaluated, so failures may go unnoticed."
          runbook: docs/runbooks/AndeRulesFail.md
      - alert: AndeMonitoringStale
        expr: "prometheus_config_last_reload_successful == 0"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus rejected its configuration"
          description: "The last reload failed, so Prometheus is still running with its previous configuration."
          runbook: docs/runbooks/AndeMonitoringStale.md
      - alert: AndeNoAlertmanager
        expr: "prometheus_notifications_alertmanagers_discovered < 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Prometheus has no Alertmanager"
          description: "Alerts fire, but no notifications are sent. This alert is visible only in Prometheus itself."
          runbook: docs/runbooks/AndeNoAlertmanager.md
  - name: ande-signer
    rules:
      - alert: AndeSignerDown
        expr: "ande_signer_down == 1"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot vote because its remote signer is down"
          description: "The node cannot reach its remote signer, or the signer cannot sign. The node follows the chain, and votes again by itself when the signer is back. Unless the signer serves another node, the validator is missing and risks being jailed."
          runbook: docs/runbooks/AndeSignerDown.md
      - alert: AndeSignerRejects
        expr: "increase(ande_signer_rejections_total[2m]) > 0"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the remote signer keeps rejecting requests of {{ $labels.instance }}"
          description: "The signer's slashing protection has rejected votes or checkpoints of this node for several minutes. The node abstains each time, so the validator cannot be slashed for these requests. A few rejections after a restart or a failover are harmless and do not trigger this alert."
          runbook: docs/runbooks/AndeSignerRejects.md
  - name: ande-chain
    rules:
      - alert: AndeQuorumLost
        expr: "ande:validators:too_few == 1"
        for: 5s
        labels:
          severity: page
        annotations:
          summary: "too few validators are online to certify a block"
          description: "More validators are down, halted or outside the validator set than the set tolerates. The chain stalls until a quorum is back. This alert works only if this Prometheus scrapes every validator."
          runbook: docs/runbooks/AndeQuorumLost.md
      - alert: AndeQuorumAtRisk
        expr: "ande:validators:missing == ande:validators:tolerated and ande:validators:missing > 0"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "the loss of one more validator will stall the chain"
          description: "The number of missing validators equals the number that the validator set tolerates."
          runbook: docs/runbooks/AndeQuorumAtRisk.md
      - alert: AndeChainStalled
        expr: "changes(ande:chain_height:max[1m]) == 0 unless on () (ande:validators:too_few == 1) unless on () (sum(ande_consensus_paused and ande_consensus_is_validator == 1) > ande:validators:tolerated) unless on () (ande:chain:waiting_for_set == 1)"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the chain has produced no block for a minute although enough validators are up"
          description: "Even an idle chain produces a block every `chain.heartbeat_ms` (10 s by default). Prometheus can scrape enough validators, but they do not reach consensus. They cannot reach each other, their clocks differ, or they disagree on the validity of blocks."
          runbook: docs/runbooks/AndeChainStalled.md
      - alert: AndePaused
        expr: "ande_consensus_paused == 1"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is paused"
          description: "An operator paused the node with `ande pause`, or the node could not read its pause state. A paused node neither proposes nor votes. The chain stalls if the remaining validators have no quorum."
          runbook: docs/runbooks/AndePaused.md
      - alert: AndeNodeStuck
        expr: "changes(ande_chain_block_height[1m]) == 0 and on () changes(ande:chain_height:max[1m]) > 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has stopped following the chain"
          description: "The chain is advancing, but this node's height is not. The node does not count toward the quorum."
          runbook: docs/runbooks/AndeNodeStuck.md
      - alert: AndeNodeBehind
        expr: "ande_chain_sync_lag_blocks > 10"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is more than ten blocks behind"
          description: "The node is catching up too slowly or not at all. While it is behind it reports itself as not ready, and the load balancer sends it no requests."
          runbook: docs/runbooks/AndeNodeBehind.md
      - alert: AndeRoundChurn
        expr: "max(increase(ande_consensus_timeout_events_total[1m])) > 5"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "more than five consensus rounds timed out in a minute"
          description: "Rounds are ending without a decision. One offline proposer costs only one round per proposer window, so either proposals and votes arrive too late or several proposers are failing."
          runbook: docs/runbooks/AndeRoundChurn.md
      - alert: AndeLeaderChurn
        expr: "max(increase(ande_consensus_leader_failures_total[10m])) > 5"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "leaders failed more than five times in ten minutes"
          description: "Leaders are being replaced during their turn because they propose no block in time or their connections close. Each failover delays clients briefly. Turns that end on schedule or through `ande transfer` do not count."
          runbook: docs/runbooks/AndeLeaderChurn.md
      - alert: AndeRoundStuck
        expr: "ande_consensus_round >= 4"
        for: 15s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is in round 4 or later of one height"
          description: "Four proposers in a row failed to get a block certified at this height."
          runbook: docs/runbooks/AndeRoundStuck.md
      - alert: AndeEquivocation
        expr: "increase(ande_consensus_equivocations_total[10m]) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has evidence that a validator equivocated"
          description: "A validator signed two conflicting messages for the same height, round and step. Either two processes run with the same key, a slashing protection file was restored from a backup, or the validator is malicious. The chain stays safe while less than a third of the voting weight equivocates."
          runbook: docs/runbooks/AndeEquivocation.md
      - alert: AndeNodeIsolated
        expr: "ande_p2p_peers_count == 0 and ande_consensus_active_validators > 1 and ande_consensus_is_validator == 1"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has no peers"
          description: "The node has no open consensus connection, so it can neither vote nor receive blocks."
          runbook: docs/runbooks/AndeNodeIsolated.md
      - alert: AndeBlocksRefused
        expr: "increase(ande_consensus_refusals_total[10m]) > (increase(ande_chain_block_height[10m]) > 0) / 2 and increase(ande_consensus_refusals_total[10m]) > 10 and ande_consensus_is_validator == 1 unless ande:execution_client:down == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} votes for fewer than half of the blocks"
          description: "The chain is advancing and the node follows it, but the node finds most proposed blocks invalid or cannot validate them in time. It looks healthy but does not count toward the quorum."
          runbook: docs/runbooks/AndeBlocksRefused.md
      - alert: AndeFewPeers
        expr: "ande_p2p_peers_count < 0.9 * (ande_consensus_active_validators - 1) and ande_consensus_is_validator == 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is disconnected from more than 10 % of the validators"
          description: "Other peers still relay the missing validators' votes, but with added latency, and each further failure has a larger effect."
          runbook: docs/runbooks/AndeFewPeers.md
      - alert: AndeNoFaultTolerance
        expr: "ande:validators:tolerated == 0"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the validator set has no fault tolerance"
          description: "The loss of a single node stalls the chain. This happens with fewer than four validators of equal weight, or when one validator holds a third of the voting weight."
          runbook: docs/runbooks/AndeNoFaultTolerance.md
      - alert: AndeCommitteeShrank
        expr: "max(ande_consensus_active_validators) < max(ande_consensus_active_validators offset 10m)"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the validator set is smaller than ten minutes ago"
          description: "Validators left the set at an epoch boundary because they exited, stayed in jail for too long, or were slashed."
          runbook: docs/runbooks/AndeCommitteeShrank.md
      - alert: AndeLeftCommittee
        expr: "ande_consensus_is_validator == 0 and ande_consensus_is_validator offset 10m == 1 unless ande_signer_standby == 1 unless ande_signer_down == 1"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has left the validator set"
          description: "The node still follows the chain but does not vote."
          runbook: docs/runbooks/AndeLeftCommittee.md
      - alert: AndeTransactionsStuck
        expr: "min_over_time(ande_evm_txpool_pending[5m]) > 0 and increase(ande_evm_transactions_total[5m]) == 0 and changes(ande_chain_block_height[5m]) > 0"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has pending transactions that no block includes"
          description: "The chain produces empty blocks although this node's mempool has executable transactions."
          runbook: docs/runbooks/AndeTransactionsStuck.md
  - name: ande-forks
    rules:
      - alert: AndeForkNotReady
        expr: "min by (validator) (ande_fork_unready_timestamp_seconds > 0) - time() < 7 * 86400"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.validator }} is not ready for a hard fork that activates within a week"
          description: "The validator's version does not support the fork, or its genesis file has a different activation time or none. The validator will stop voting at the fork, which reduces fault tolerance. A scheduled change of fees or of the gas limit counts as a fork."
          runbook: docs/runbooks/AndeForkNotReady.md
      - alert: AndeStopsAtFork
        expr: "(ande_fork_stop_timestamp_seconds > 0) - time() < 86400"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} will stop voting at a hard fork within a day, or has already stopped"
          description: "The node's version does not support the fork, or too few validators share the node's rules after the fork. The node accepts no block from the activation time on. It loses no data. A scheduled change of fees or of the gas limit counts as a fork."
          runbook: docs/runbooks/AndeStopsAtFork.md
  - name: ande-settlement
    rules:
      - alert: AndeSettlementDown
        expr: "ande_l1_up == 0 and ande_l1_endpoints > 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot read L1"
          description: "The node gets no valid response from a majority of its L1 endpoints. More than half of the configured endpoints must agree, so the alert also fires if one of two endpoints is down or if two disagree. Batches are not posted. Blocks continue until the node needs the next epoch's validator set from L1."
          runbook: docs/runbooks/AndeSettlementDown.md
      - alert: AndeSettlementStale
        expr: "ande_l1_view_age_seconds > 60"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has not read L1 successfully for a minute"
          description: "The node's view of the contracts is stale because its L1 endpoints respond slowly or incorrectly."
          runbook: docs/runbooks/AndeSettlementStale.md
      - alert: AndeSettlementEndpoints
        expr: "ande_l1_endpoints_agreeing < ande_l1_endpoints"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "an L1 endpoint of {{ $labels.instance }} is failing or disagrees with the others"
          description: "One of the node's L1 endpoints is down, is far behind, or serves a different chain than the majority. The node works without it as long as more than half of the endpoints agree."
          runbook: docs/runbooks/AndeSettlementEndpoints.md
      - alert: AndeSettlementSizeLimit
        expr: "ande_l1_endpoints_size_limited > 0"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "an L1 endpoint of {{ $labels.instance }} rejects large batches: raise its request size limit to 2 MB"
          description: "An L1 endpoint, or a proxy in front of it, limits the size of request bodies (HTTP 413). nginx allows 1 MB by default, and six blobs need 1.7 MB. If all endpoints of the node have such a limit, the node cannot post a large batch. Raise the limit to 2 MB, or use another endpoint."
          runbook: docs/runbooks/AndeSettlementSizeLimit.md
      - alert: AndeSettlementNotFinal
        expr: "changes(ande_l1_final_block[20m]) == 0 and ande_l1_final_block offset 15m and max_over_time(ande_l1_up[1m]) == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} sees no new finalized L1 block"
          description: "L1 responds, but its finalized block is not advancing. The node cannot read the validator sets of later epochs, so the chain will stall at the end of the epoch."
          runbook: docs/runbooks/AndeSettlementNotFinal.md
      - alert: AndeWaitingForSet
        expr: "ande:chain:waiting_for_set == 1"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "the chain is waiting for the validator set of the next epoch"
          description: "The epoch has ended and the next validator set is not final on L1, so no validator may propose. The chain resumes automatically once the set is final."
          runbook: docs/runbooks/AndeWaitingForSet.md
      - alert: AndeEpochNotFrozen
        expr: "max(ande_l1_frozen_epoch) <= max(ande_consensus_epoch) and max(ande_l1_endpoints) > 0"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "the next epoch has no final validator set yet"
          description: "The chain is in the last epoch whose validator set is known. It will stall at the end of this epoch unless the next set becomes final on L1 before then."
          runbook: docs/runbooks/AndeEpochNotFrozen.md
      - alert: AndeForcedLate
        expr: "min(ande_forced_due_in_seconds) < 900 or (min(ande_forced_due_in_seconds) < 1200 unless max(ande_fees_active) == 1)"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "a forced transaction is due within 20 minutes and is not in an accepted batch"
          description: "A forced transaction is due one hour after it was queued on L1, or later if many were queued together. After that the contract rejects batches that omit it, except while posting catches up after an outage. One day later anyone can force its inclusion, which reorgs out all blocks after the last batch. With fees on, a batch can wait 20 minutes, so the alert fires only 15 minutes before the deadline."
          runbook: docs/runbooks/AndeForcedLate.md
      - alert: AndeBatchLag
        expr: "max(ande_da_waiting_seconds and ande_l1_view_age_seconds < 60) > ande:batch:lag_limit_seconds unless on () (max_over_time(ande:validators:too_few[1m]) == 1) unless on () (max(avg_over_time(ande_l1_up[1m])) < 0.8)"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "a batch has waited three times as long as expected to be accepted on L1"
          description: "The nodes create batches and can read L1, but the contract has accepted no batch for three times the sum of `batcher.interval_ms` and `batcher.takeover_ms`, or with fees on for at most 15 minutes. The `safe` and `finalized` heads do not advance. After two epochs the chain stalls because it has no next validator set."
          runbook: docs/runbooks/AndeBatchLag.md
      - alert: AndeBatchesNotCut
        expr: "ande_da_cutting_failed == 1"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot create batches"
          description: "The node fails to build the next batch from its blocks, so it neither posts nor signs that batch. If this affects a third of the validators, nothing is posted and the chain stalls after two epochs."
          runbook: docs/runbooks/AndeBatchesNotCut.md
      - alert: AndeBatchesPile
        expr: "min(l2_batches_pending) > 10"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "more than ten batches are waiting to be posted"
          description: "The nodes create batches faster than L1 accepts them."
          runbook: docs/runbooks/AndeBatchesPile.md
      - alert: AndePostFailures
        expr: "increase(l2_post_failures_total[10m]) > 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} fails to post batches"
          description: "This node's attempts to post a batch are failing. Another validator takes over after `batcher.takeover_ms`."
          runbook: docs/runbooks/AndePostFailures.md
      - alert: AndeBatchRefused
        expr: "increase(l2_settlement_failed_total[10m]) > 0"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the contract rejected a batch from {{ $labels.instance }}"
          description: "The batch broke a rule of the contract. Losing a race against another validator does not raise this alert. The node retries, and collects new signatures if the contract rejected the certificate."
          runbook: docs/runbooks/AndeBatchRefused.md
      - alert: AndeBatchesTakenOver
        expr: "sum(increase(l2_settlement_recovered_total[1h])) > 3"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "validators are posting batches in place of others"
          description: "More than three times in an hour, the scheduled validator did not post its batch within `batcher.takeover_ms`, and another validator took over."
          runbook: docs/runbooks/AndeBatchesTakenOver.md
      - alert: AndeSignerBalanceLow
        expr: "ande_l1_signer_balance_wei < 5e16 and ande_l1_up == 1"
        for: 10s
        labels:
          severity: page
        annotations:
          summary: "the posting key of {{ $labels.instance }} has less than 0.05 ether"
          description: "The account that pays for batches on L1 is running out of funds. Without funds the node cannot post batches."
          runbook: docs/runbooks/AndeSignerBalanceLow.md
      - alert: AndeSafeHeadStuck
        expr: "changes(ande_chain_head_height{head=\"safe\"}[15m]) == 0 and on (job, instance) changes(ande_chain_head_height{head=\"latest\"}[15m]) > 0 and on (job, instance) (min_over_time(l2_batches_pending[15m]) > 0 or changes(l2_batches_posted[15m]) > 1 and resets(l2_batches_posted[15m]) == 0)"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the `safe` head of {{ $labels.instance }} has not advanced for 15 minutes"
          description: "New blocks are certified, but this node does not see any of them posted to L1."
          runbook: docs/runbooks/AndeSafeHeadStuck.md
      - alert: AndeValidatorJailed
        expr: "max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"}) > max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"} offset 10m)"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "the contract lists a new {{ $labels.status }} validator"
          description: "A jailed validator gets no turns to propose because of its downtime. A tombstoned validator is permanently excluded from the validator set because it equivocated."
          runbook: docs/runbooks/AndeValidatorJailed.md
  - name: ande-fees
    rules:
      - alert: AndePosterRunsDry
        expr: "ande_l1_signer_runway_seconds < 7 * 86400"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "the posting key of {{ $labels.instance }} runs out of ether within a week"
          description: "At the spending of the last day, the account that pays for this node's L1 transactions lasts less than seven days. The estimate counts on no refunds. If all validators run out of ether, the chain stalls within two epochs."
          runbook: docs/runbooks/AndePosterRunsDry.md
      - alert: AndeFundRunsDry
        expr: "min(ande_fees_fund_runway_seconds) < 7 * 86400"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "the fee fund runs out of ether within a week"
          description: "Refunds exceeded the fund's income during the last day, and at that rate the fund lasts less than seven days. An empty fund stops no block, but validators then pay for L1 themselves until it has ether again."
          runbook: docs/runbooks/AndeFundRunsDry.md
      - alert: AndeFundOwesRefunds
        expr: "min(ande_fees_fund_debt_wei) > 0"
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: "the fee fund cannot pay the validators' refunds"
          description: "The fund has owed refunds for half an hour. It keeps the debts and pays them in order as ether arrives. Until then the validators' L1 balances fall."
          runbook: docs/runbooks/AndeFundOwesRefunds.md
      - alert: AndeFundMissing
        expr: "min(ande_fees_fund_missing) == 1"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "fees are scheduled, but the fee fund is not deployed"
          description: "The genesis file schedules fees, but the fund's address on the rollup has no code. The chain keeps running without a floor and without refunds until the fund is deployed."
          runbook: docs/runbooks/AndeFundMissing.md
      - alert: AndeFeeReportsStale
        expr: "max(ande_fees_report_due and ande_l1_up == 1) == 1 unless on () (min(ande_fees_report_age_seconds) < 900)"
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: "no fee report has arrived although L1 is up"
          description: "The L1 blocks of the next report have been final for 15 minutes, and no block has brought a report. The floor does not follow L1 prices, and validators get no refunds. Reports that are three hours late refund less."
          runbook: docs/runbooks/AndeFeeReportsStale.md
  - name: ande-bridge
    rules:
      - alert: AndeBridgeForged
        expr: "max(ande_bridge_mismatches_total) > 0 or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "validators may have forged a batch, a root or a deposit, so alert the guardian"
          description: "An accepted batch or a recorded withdrawal root does not match this chain, a block contains a deposit that was never made on L1 or omits a forced transaction that it consumed, or no monitored node has the block of a recorded root. The cause is a forgery by two thirds of the stake, or a bug. Attesters do not sign a forged root, so the bridge pays it only if their keys are compromised too."
          runbook: docs/runbooks/AndeBridgeForged.md
      - alert: AndeWithdrawalsWait
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "withdrawals have waited three hours for a root to be recorded on L1"
          description: "The withdrawal delay starts only when a root is recorded. Batches are not being accepted, too few attesters sign, the bridge is paused, or no validator can pay for the `record` transaction."
          runbook: docs/runbooks/AndeWithdrawalsWait.md
      - alert: AndeBridgeEndsSoon
        expr: "max(ande_bridge_ends_in_seconds != 0) < 20 * 86400"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "anyone can end the bridge in less than 20 days unless a newer root is recorded"
          description: "The block of the newest ready record is more than ten days old. At 30 days anyone can end the bridge permanently. Holders then exit with their balances at that block, and all later blocks are disregarded."
          runbook: docs/runbooks/AndeBridgeEndsSoon.md
      - alert: AndeBridgeChangePending
        expr: "max(ande_bridge_verifier_change_timestamp_seconds + ande_bridge_successor_timestamp_seconds) > 0"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the owner has named a new verifier or a successor for the bridge"
          description: "After 60 days without a pause, the new verifier decides which roots are true, or the successor can take over all funds. A hostile contract in either role can take everything that users have not withdrawn by then."
          runbook: docs/runbooks/AndeBridgeChangePending.md
  - name: ande-attesters
    rules:
      - alert: AndeAttesterLate
        expr: "max by (attester) (ande_bridge_attester_up) == 0"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "attester {{ $labels.attester }} has not signed settled batches for ten minutes"
          description: "No monitored validator gets a valid signature from this attester. The attester is down, unreachable or behind. Withdrawals continue while enough others sign."
          runbook: docs/runbooks/AndeAttesterLate.md
      - alert: AndeTooFewAttesters
        expr: "sum(max by (attester) (ande_bridge_attester_up)) < max(ande_bridge_attester_threshold)"
        for: 10m
        labels:
          severity: page
        annotations:
          summary: "too few attesters sign, so the bridge records no roots"
          description: "Fewer attesters than the threshold have signed for ten minutes. New withdrawals wait, and after 30 days without a record anyone can end the bridge."
          runbook: docs/runbooks/AndeTooFewAttesters.md
      - alert: AndeAttesterDisagrees
        expr: "max by (attester) (ande_bridge_attester_disagrees) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "attester {{ $labels.attester }} disagrees with the validators' chain"
          description: "The attester reports a forgery, or signed other roots than a validator has for the same batch. Either the validators or this attester are faulty or compromised."
          runbook: docs/runbooks/AndeAttesterDisagrees.md
      - alert: AndeAttesterOutsideCommittee
        expr: "ande_attester_outside_committee > 0"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "the attester key of {{ $labels.instance }} is not in the bridge's committee"
          description: "The node signs, but the bridge's current verifier does not count its signatures."
          runbook: docs/runbooks/AndeAttesterOutsideCommittee.md
  - name: ande-security
    rules:
      - alert: AndeCryptoMismatch
        expr: "ande_crypto_mismatches_total > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "the optimized cryptography of {{ $labels.instance }} gave a wrong result"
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
          summary: "more than 20 % of the JSON-RPC calls to {{ $labels.instance }} fail"
          description: "The error rate includes errors that clients cause, such as reverts, rejected transactions and unknown methods."
          runbook: docs/runbooks/AndeRpcErrors.md
      - alert: AndeRpcSlow
        expr: "ande:rpc_latency:p99_5m > 2"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the p99 JSON-RPC latency of {{ $labels.instance }} is above 2 s"
          description: "More than 1 % of the calls take longer than 2 s. This includes `eth_sendRawTransactionSync`, which waits for a block by design."
          runbook: docs/runbooks/AndeRpcSlow.md
      - alert: AndePoolNearlyFull
        expr: "l2_batcher_queue_depth / (l2_admission_queue_capacity > 0) > 0.9"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the mempool of {{ $labels.instance }} is more than 90 % full"
          description: "Transactions arrive faster than blocks include them. A full mempool evicts the cheapest transactions."
          runbook: docs/runbooks/AndePoolNearlyFull.md
      - alert: AndePeerRequestsFail
        expr: "sum by (job, instance, route) (rate(ande_peer_requests_total{outcome!=\"ok\"}[5m])) > 0.1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} rejects or fails peer requests ({{ $labels.route }})"
          description: "Transaction gossip or the collection of checkpoint signatures is not working with at least one peer."
          runbook: docs/runbooks/AndePeerRequestsFail.md
      - alert: AndeLbDown
        expr: "up{job=\"haproxy\"} == 0"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the load balancer {{ $labels.instance }} is down or unreachable"
          description: "HAProxy's statistics listener does not respond, so clients most likely get no responses either."
          runbook: docs/runbooks/AndeLbDown.md
      - alert: AndeLbNoServer
        expr: "haproxy_backend_active_servers{proxy=~\"be_write|be_read\"} == 0 unless haproxy_backend_backup_servers > 0"
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "the load balancer has no healthy node in {{ $labels.proxy }}"
          description: "No node returns 200 on `/lbz`. All nodes are down, draining or unable to serve reads."
          runbook: docs/runbooks/AndeLbNoServer.md
      - alert: AndeLbServerDown
        expr: "haproxy_server_status{proxy=\"be_write\", state=\"DOWN\"} == 1 or (haproxy_server_status{proxy=\"be_read\", state=\"DOWN\"} == 1 unless on (job, instance, server) haproxy_server_status{proxy=\"be_write\"})"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer has marked {{ $labels.server }} as down"
          description: "The node does not return 200 on `/lbz`. Unless AndeNodeDown fires for it too, the node is running but not ready, or the load balancer cannot reach it."
          runbook: docs/runbooks/AndeLbServerDown.md
      - alert: AndeLbErrors
        expr: "ande:lb_errors:ratio2m > 0.01 and sum(increase(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) > 5"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "more than 1 % of the requests through the load balancer fail"
          description: "Clients get 5xx responses although HAProxy retries failed requests on other nodes."
          runbook: docs/runbooks/AndeLbErrors.md
      - alert: AndeLbRetries
        expr: "sum by (job, instance) (rate(haproxy_backend_retry_warnings_total[5m])) > 1"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer retries more than one request per second"
          description: "Requests fail on one node and succeed on another. Clients see higher latency but no errors."
          runbook: docs/runbooks/AndeLbRetries.md
      - alert: AndeLbSaturated
        expr: "haproxy_process_current_connections / haproxy_process_max_connections > 0.8"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer uses more than 80 % of its connection limit"
          description: "Once HAProxy reaches `maxconn`, new clients wait in the operating system's accept queue."
          runbook: docs/runbooks/AndeLbSaturated.md
      - alert: AndeLbRefusals
        expr: "sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"4xx\"}[5m])) / sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\"}[5m]) > 0) > 0.5"
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "the load balancer rejects more than half of the requests"
          description: "Clients exceed the rate limits (429) or request methods and paths that are not public (403, 404, 405)."
          runbook: docs/runbooks/AndeLbRefusals.md
