# Written by `cargo xtask gen` from crates/ande-monitoring. Do not edit.
# Ops listeners of the nodes on a local devnet (`cargo xtask devnet`). List your own targets here.
- targets: ["127.0.0.1:9090"]
  labels:
    instance: node-1
- targets: ["127.0.0.1:9091"]
  labels:
    instance: node-2
- targets: ["127.0.0.1:9092"]
  labels:
    instance: node-3
- targets: ["127.0.0.1:9094"]
  labels:
    instance: node-4
