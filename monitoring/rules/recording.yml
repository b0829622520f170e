# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
groups:
  - name: ande-recording
    rules:
      - record: ande:chain_height:max
        expr: "max(ande_chain_block_height)"
      - record: ande:chain_height:behind
        expr: "scalar(max(ande_chain_block_height)) - ande_chain_block_height"
      - record: ande:chain:waiting_for_set
        expr: "max(ande_consensus_waiting_for_set and ande:chain_height:behind == 0)"
      - record: ande:blocks:rate1m
        expr: "max(rate(ande_chain_block_height[1m]))"
      - record: ande:transactions:rate1m
        expr: "max(rate(ande_evm_transactions_total[1m]))"
      - record: ande:gas:rate1m
        expr: "max(rate(ande_evm_gas_used_total[1m]))"
      - record: ande:validators:expected
        expr: "max(max_over_time(ande_consensus_active_validators[10m]))"
      - record: ande:validators:tolerated
        expr: "max(max_over_time(ande_consensus_fault_tolerance[10m]))"
      - record: ande:execution_client:down
        expr: "(ande_execution_client_up == bool 0) * (ande_execution_client_failures_total > bool 0)"
      - record: ande:validators:working
        expr: "count(ande_consensus_is_validator == 1 and ande_consensus_halted == 0 unless ande:execution_client:down == 1) or vector(0)"
      - record: ande:validators:missing
        expr: "(ande:validators:expected - ande:validators:working) and on () (count(up{job=\"sequencer\",role!=\"follower\"} unless ande_signer_standby == 1) >= ande:validators:expected)"
      - record: ande:validators:too_few
        expr: "(ande:validators:missing > bool ande:validators:tolerated) * (delta(ande:chain_height:max[20s]) <= bool 0 or vector(1))"
      - record: ande:batch:lag_limit_seconds
        expr: "3 * (max(clamp_max(ande_da_interval_seconds, 300) and ande_fees_active == 1) or max(ande_da_interval_seconds))"
      - record: ande:batch:age_seconds
        expr: "time() - max(ande_da_last_posted_timestamp_seconds > 0)"
      - record: ande:rpc_errors:ratio5m
        expr: "(sum by (job, instance) (rate(ande_rpc_errors_total[5m])) or 0 * sum by (job, instance) (rate(ande_rpc_requests_total[5m]))) / sum by (job, instance) (rate(ande_rpc_requests_total[5m]) > 0)"
      - record: ande:rpc_latency:p99_5m
        expr: "histogram_quantile(0.99, sum by (job, instance, le) (rate(ande_rpc_request_duration_seconds_bucket[5m])))"
      - record: ande:rpc_latency:p50_5m
        expr: "histogram_quantile(0.5, sum by (job, instance, le) (rate(ande_rpc_request_duration_seconds_bucket[5m])))"
      - record: ande:disk_free:ratio
        expr: "ande_node_disk_free_bytes / (ande_node_disk_size_bytes > 0)"
      - record: ande:clock:offset_seconds
        expr: "ande_node_time_seconds - timestamp(ande_node_time_seconds)"
      - record: ande:lb_errors:ratio2m
        expr: "sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) / sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\"}[2m]) > 0)"
