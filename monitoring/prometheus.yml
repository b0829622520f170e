# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
# Paths are relative to this file. The targets are in targets/, one file per job, and are
# read again when they change.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s
  external_labels:
    cluster: ande-testnet
    environment: testnet
rule_files:
  - rules/*.yml
alerting:
  alertmanagers:
    - file_sd_configs:
        - files: [targets/alertmanager.yml]
scrape_configs:
  - job_name: sequencer
    file_sd_configs:
      - files: [targets/sequencer.yml]
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: malachitebft_sync_scores_.*
        action: drop
  - job_name: haproxy
    file_sd_configs:
      - files: [targets/haproxy.yml]
    metric_relabel_configs:
      - source_labels: [__name__, state]
        regex: haproxy_server_status;(MAINT|DRAIN|NOLB)
        action: drop
      - source_labels: [__name__]
        regex: haproxy_(process|frontend|backend|server)_.*
        action: keep
  - job_name: prometheus
    file_sd_configs:
      - files: [targets/prometheus.yml]
