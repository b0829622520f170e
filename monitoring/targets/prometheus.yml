# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
# Prometheus itself on a local devnet (`cargo xtask devnet`). List your own targets here.
- targets: ["127.0.0.1:9093"]
  labels:
    instance: prometheus
