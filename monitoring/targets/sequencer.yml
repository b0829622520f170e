# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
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
- targets: ["127.0.0.1:9211"]
  labels:
    instance: attester-1
    role: follower
- targets: ["127.0.0.1:9212"]
  labels:
    instance: attester-2
    role: follower
- targets: ["127.0.0.1:9213"]
  labels:
    instance: attester-3
    role: follower
