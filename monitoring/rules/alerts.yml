# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
groups:
  - name: ande-nodes
    rules:
      - alert: AndeNodeDown
        expr: "up{job=\"sequencer\"} == 0 or resets(l2_uptime_ms[15m]) >= 3"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is down, unreachable or in a crash loop"
          description: "Prometheus cannot scrape the node, or the node restarted three times in 15 minutes. The process has exited or is frozen, or its ops port is unreachable. The chain continues while validators with more than two thirds of the voting weight are online."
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
      - alert: AndeMonitoringBroken
        expr: "absent(up{job=\"sequencer\"}) or sum(increase(prometheus_rule_evaluation_failures_total{rule_group=~\".*;ande-.*\"}[5m])) > 0"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Prometheus has no nodes to scrape, or cannot evaluate a rule"
          description: "The target file of the job `sequencer` is missing, empty or malformed, or one of ANDE's rules fails. Other alerts cannot fire, so failures go unnoticed."
          runbook: docs/runbooks/AndeMonitoringBroken.md
      - alert: AndeEngineHalted
        expr: "ande_consensus_halted == 1 or max without (moniker) (malachitebft_core_consensus_node_safety_failure) == 1"
        for: 0s
        keep_firing_for: 15m
        labels:
          severity: page
        annotations:
          summary: "the consensus engine of {{ $labels.instance }} has halted"
          description: "The consensus engine cannot trust its own state, for example because it cannot write the consensus WAL or the slashing protection file. It stopped voting to avoid equivocation, and does not vote until the node restarts."
          runbook: docs/runbooks/AndeEngineHalted.md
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
        expr: "ande:disk_free:ratio < 0.1 or (ande:disk_free:ratio < 0.5 and predict_linear(ande_node_disk_free_bytes[30m], 6 * 3600) < 0 and ande_node_disk_free_bytes offset 25m)"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "the disk of {{ $labels.instance }} is nearly full"
          description: "Less than 10 % of the file system that holds the data directory is free, or it will be full within six hours. A node that cannot write stops voting."
          runbook: docs/runbooks/AndeDiskNearlyFull.md
      - alert: AndeHeartbeat
        expr: "vector(1)"
        for: 0s
        labels:
          severity: heartbeat
        annotations:
          summary: "the alerting pipeline works"
          description: "This alert always fires, as a dead man's switch. Route it to a service that raises an alarm when the alert stops arriving, which means that Prometheus, Alertmanager or the notification channel is broken."
          runbook: docs/runbooks/AndeHeartbeat.md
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
        expr: "(ande:validators:missing == ande:validators:tolerated and ande:validators:missing > 0) or (ande:validators:tolerated == 0 and max_over_time(ande:validators:tolerated[1h]) > 0)"
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "the loss of one more validator will stall the chain"
          description: "The number of missing validators equals the number that the validator set tolerates, or the set has lost its fault tolerance within the last hour."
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
        expr: "(changes(ande_chain_block_height[1m]) == 0 and on () changes(ande:chain_height:max[1m]) > 0) or (min_over_time(ande_chain_sync_lag_blocks[10m]) > 10 and ande_chain_sync_lag_blocks >= ande_chain_sync_lag_blocks offset 10m)"
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the chain"
          description: "The chain is advancing but this node's height is not, or the node has been more than ten blocks behind for ten minutes without catching up. The node does not count toward the quorum."
          runbook: docs/runbooks/AndeNodeStuck.md
      - alert: AndeRoundChurn
        expr: "max(increase(ande_consensus_timeout_events_total[1m])) > 5 or max(increase(ande_consensus_leader_failures_total[10m])) > 5"
        for: 0s
        labels:
          severity: ticket
        annotations:
          summary: "consensus rounds time out, or leaders fail, again and again"
          description: "More than five rounds timed out in a minute, or more than five leaders were replaced during their turn in ten minutes. Proposals and votes arrive too late, or a proposer is offline, which costs a round in each of its windows."
          runbook: docs/runbooks/AndeRoundChurn.md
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
      - alert: AndeTransactionsStuck
        expr: "(min_over_time(ande_evm_txpool_pending[5m]) > 0 and increase(ande_evm_transactions_total[5m]) == 0 and changes(ande_chain_block_height[5m]) > 0) or l2_batcher_queue_depth / (l2_admission_queue_capacity > 0) > 0.9 or max without (proposer) (increase(ande_inclusion_objections_total[30m])) > 2 or increase(ande_inclusion_abandoned_total[30m]) > 0"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "blocks do not take the transactions in the mempool of {{ $labels.instance }}"
          description: "The chain produces empty blocks although this node's mempool has executable transactions, or the mempool is more than 90 % full. A full mempool evicts the cheapest transactions. The alert also fires on censorship: one proposer has repeatedly left out transactions of this node's [inclusion list](../explanation/inclusion.md), or more than a third of the stake has left out the same one."
          runbook: docs/runbooks/AndeTransactionsStuck.md
  - name: ande-forks
    rules:
      - alert: AndeForkNotReady
        expr: "min by (validator) (ande_fork_unready_timestamp_seconds > 0) - time() < 7 * 86400"
        for: 15s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.validator }} is not ready for a hard fork that activates within a week"
          description: "The validator's version does not support the fork, or its genesis file has a different activation time or none. The validator will stop voting at the fork, which reduces fault tolerance. A scheduled change of parameters counts as a fork."
          runbook: docs/runbooks/AndeForkNotReady.md
      - alert: AndeStopsAtFork
        expr: "(ande_fork_stop_timestamp_seconds > 0) - time() < 86400"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} will stop voting at a hard fork within a day, or has already stopped"
          description: "The node's version does not support the fork, or too few validators share the node's rules after the fork. The node accepts no block from the activation time on. It loses no data. A scheduled change of parameters counts as a fork."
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
      - alert: AndeSettlementEndpoints
        expr: "ande_l1_endpoints_agreeing < ande_l1_endpoints or ande_l1_view_age_seconds > 60 or ande_l1_endpoints_size_limited > 0"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "an L1 endpoint of {{ $labels.instance }} fails, disagrees with the others or rejects large batches"
          description: "One of the node's L1 endpoints is down, slow or far behind, serves a different chain than the majority, or limits the size of requests (HTTP 413). The node works as long as more than half of the endpoints agree, and one of them accepts its batches."
          runbook: docs/runbooks/AndeSettlementEndpoints.md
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
        expr: "ande:chain:waiting_for_set == 1 or (max(ande_l1_frozen_epoch) <= max(ande_consensus_epoch) and max(ande_l1_endpoints) > 0)"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "the next epoch has no final validator set, so the chain has stalled or will stall"
          description: "The next validator set is not final on L1. The chain stalls at the end of the last epoch whose set is known, because no validator may propose. The chain resumes automatically once the set is final."
          runbook: docs/runbooks/AndeWaitingForSet.md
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
      - alert: AndePostFailures
        expr: "increase(l2_post_failures_total[10m]) > 3 or increase(l2_settlement_failed_total[10m]) > 0 or (l2_batches_pending and on () min(min_over_time(l2_batches_pending[5m])) > 10) or (max without (head) (changes(ande_chain_head_height{head=\"safe\"}[15m])) == 0 and on (job, instance) changes(ande_chain_head_height{head=\"latest\"}[15m]) > 0 and on (job, instance) (min_over_time(l2_batches_pending[15m]) > 0 or changes(l2_batches_posted[15m]) > 1 and resets(l2_batches_posted[15m]) == 0))"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} fails to post its batches, or does not see them accepted"
          description: "This node's attempts to post a batch fail, the contract rejected one of its batches, more than ten batches are waiting, or its `safe` head has not advanced for 15 minutes. Another validator takes over a batch after `batcher.takeover_ms`. AndeBatchLag pages if no validator succeeds."
          runbook: docs/runbooks/AndePostFailures.md
      - alert: AndeSignerBalanceLow
        expr: "ande_l1_signer_balance_wei < 5e16 and ande_l1_up == 1"
        for: 10s
        labels:
          severity: page
        annotations:
          summary: "the posting key of {{ $labels.instance }} has less than 0.05 ether"
          description: "The account that pays for batches on L1 is running out of funds. Without funds the node cannot post batches."
          runbook: docs/runbooks/AndeSignerBalanceLow.md
      - alert: AndeValidatorJailed
        expr: "max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"}) > max by (status) (ande_l1_validators{status=~\"jailed|tombstoned\"} offset 10m) or (ande_consensus_is_validator == 0 and ande_consensus_is_validator offset 10m == 1 unless ande_signer_standby == 1 unless ande_signer_down == 1)"
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "a validator was jailed or tombstoned, or has left the validator set"
          description: "A jailed validator gets no turns to propose because of its downtime. A tombstoned validator is permanently excluded from the validator set because it equivocated. A monitored node that has left the set still follows the chain but does not vote."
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
      - alert: AndeRefundsAtRisk
        expr: "min(ande_fees_fund_runway_seconds) < 7 * 86400 or min(min_over_time(ande_fees_fund_debt_wei[15m])) > 0 or min(ande_fees_fund_missing) == 1 or (max(ande_fees_report_due and ande_l1_up == 1) == 1 unless on () (min(ande_fees_report_age_seconds) < 900))"
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: "the fee fund does not refund the validators' L1 costs, or will stop within a week"
          description: "The fund lasts less than seven days at the rate of the last day, already owes refunds, is not deployed although fees are scheduled, or gets no fee reports. None of these stops a block, but validators pay for L1 themselves meanwhile. Without the fund or its reports, the floor does not follow L1 prices."
          runbook: docs/runbooks/AndeRefundsAtRisk.md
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
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600 or sum(max by (attester) (ande_bridge_attester_up)) < max(ande_bridge_attester_threshold) or max(ande_bridge_strike_timestamp_seconds) > 0 or min(ande_bridge_unreadable and ande_l1_up == 1) > 0"
        for: 10m
        labels:
          severity: page
        annotations:
          summary: "withdrawals wait because the bridge records no roots"
          description: "The guardian's strike holds, fewer attesters than the threshold sign, no node can read the bridge, or withdrawals have waited three hours for a root to be recorded on L1. The withdrawal delay starts only with that record. After 21 days without records nodes reject transactions, and later anyone can end the bridge."
          runbook: docs/runbooks/AndeWithdrawalsWait.md
      - alert: AndeBridgeEndsSoon
        expr: "max(ande_bridge_record_age_seconds) > 10 * 86400"
        for: 5m
        labels:
          severity: page
        annotations:
          summary: "the bridge's newest ready record is more than ten days old"
          description: "At 21 days nodes reject every transaction that is not forced. At 90 days, or at 30 if the bridge has a daily limit, anyone can end the bridge permanently. Holders then exit with their balances at the exit block, and all later blocks are disregarded."
          runbook: docs/runbooks/AndeBridgeEndsSoon.md
      - alert: AndeBridgeChangePending
        expr: "count_values(\"proposal\", max(ande_bridge_open_proposal) > 0) or max(ande_bridge_verifier_change_timestamp_seconds + ande_bridge_successor_timestamp_seconds) > 0"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "the owner has proposed a change of the contracts, which needs your review"
          description: "A proposal can replace the contracts' code or the attesters, and so take all funds and all stake. It takes effect after 2 days if the validators and the attesters approve, and after 14 days if one of them approves and the other does not oppose. Silence therefore counts as absence. A chain without a bridge has [other delays](../explanation/contracts.md#without-a-bridge). The label `proposal` has its number. Without that label, the owner of a bridge with a daily limit has named a verifier or a successor, which takes effect after 60 days without a pause."
          runbook: docs/runbooks/AndeBridgeChangePending.md
  - name: ande-attesters
    rules:
      - alert: AndeAttesterLate
        expr: "max by (attester) (ande_bridge_attester_up) == 0 or ande_attester_outside_committee > 0 or count(max by (attester) (ande_bridge_attester_up)) - max(ande_bridge_attester_threshold) < 2"
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "an attester's signatures are missing or do not count, or too few attesters are spare"
          description: "No monitored validator gets a valid signature from the attester in the label `attester`, or the key of the node in the label `instance` is not in the bridge's committee. Without either label, the committee has fewer than two members above its threshold, so two lost keys would stop withdrawals. Withdrawals continue while enough attesters sign."
          runbook: docs/runbooks/AndeAttesterLate.md
      - alert: AndeAttesterDisagrees
        expr: "max by (attester) (ande_bridge_attester_disagrees) > 0"
        for: 0s
        labels:
          severity: page
        annotations:
          summary: "attester {{ $labels.attester }} disagrees with the validators' chain"
          description: "The attester reports a forgery, or signed other roots than a validator has for the same batch. Either the validators or this attester are faulty or compromised."
          runbook: docs/runbooks/AndeAttesterDisagrees.md
  - name: ande-edge
    rules:
      - alert: AndeLbDown
        expr: "up{job=\"haproxy\"} == 0 or (haproxy_backend_active_servers{proxy=~\"be_write|be_read\"} == 0 unless haproxy_backend_backup_servers > 0) or (ande:lb_errors:ratio2m > 0.01 and sum(increase(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) > 5)"
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "the load balancer is down, has no healthy node or fails requests"
          description: "HAProxy's statistics listener does not respond, no node returns 200 on `/lbz`, or more than 1 % of the requests get a 5xx response although HAProxy retries them on other nodes."
          runbook: docs/runbooks/AndeLbDown.md
