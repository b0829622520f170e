# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
# Statistics listener of HAProxy on a local devnet (`cargo xtask devnet`). List your own targets here.
- targets: ["127.0.0.1:8404"]
  labels:
    instance: lb
