# Written by `cargo xtask gen` from crates/operations/monitoring. Do not edit.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: ande-prometheus
    type: prometheus
    access: proxy
    url: ${ANDE_PROMETHEUS_URL}
    isDefault: true
    editable: false
    jsonData:
      httpMethod: POST
      timeInterval: 5s
