# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
apiVersion: 1
providers:
  - name: ande
    orgId: 1
    folder: ANDE
    type: file
    disableDeletion: true
    allowUiUpdates: false
    updateIntervalSeconds: 30
    options:
      path: ${ANDE_DASHBOARDS}
