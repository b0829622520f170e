# docs/operators/kubernetes.md shows how to install the chart.

# The image of deploy/Dockerfile. It is in no public registry: build it and push it to yours.
image:
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullSecrets: []

# The source of network.json. Set exactly one of configMap, download and claim.
network:
  # A ConfigMap with the key network.json. It holds at most 1 MiB.
  configMap: ""
  # Files that each node downloads to its volume: network.json, and genesis.state for an imported chain.
  #   - {name: network.json, url: "https://example.org/network.json", sha256: "9f86..."}
  download: []
  # An image with sh, curl and sha256sum.
  downloadImage: curlimages/curl:8.11.1
  # A PersistentVolumeClaim with those files, which all nodes can mount at the same time.
  claim: ""

l1:
  rpcUrls: []
  beaconUrls: []
  # For URLs with API keys: a Secret with comma-separated URLs under the keys rpc_urls and, optionally, beacon_urls.
  secret: ""

# Further keys of node.toml for all nodes, by section (docs/config.md). For example: {log: {format: json}}
config: {}

# A Secret with the key admin.token. Without it, each node generates its own token on its volume.
adminTokenSecret: ""

# The NetworkPolicy peers that may reach the nodes' ops port and HAProxy's statistics. The ops port serves the metrics,
# but also the mempool and debug_*. The default admits the pods of the Prometheus Operator in all namespaces.
opsClients:
  - namespaceSelector: {}
    podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}

# The networks that contain HAProxy's pods. Followers, and validators without a host, trust them as proxies.
podNetworks: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7"]

# The validators of this release.
validators: []
#  - name: alpha
#    # A Secret with node.key, poster.key and, unless there is a signer, validator.key.
#    secret: alpha-keys
#    # In whole tokens. The disruption budget is computed from the stakes.
#    stake: 1000
#    # The account that receives the tips. A validator with a signer must have one.
#    feeRecipient: "0x..."
#    # The public host name or IPv4 address of the validator's Service. Omit it if all validators are in this cluster.
#    host: alpha.example.org
#    # Annotations of that Service, for example to give it a fixed address.
#    serviceAnnotations: {}
#    # Further keys of this validator's node.toml.
#    config: {}
#    # Keeps the validator key in a pod of its own.
#    signer:
#      # A Secret with signer.toml, identity.key and validator.key.
#      secret: alpha-signer
#      # As `ande-signer show` prints them.
#      id: "0x..."
#      validator: "0x..."

# The stake of the rest of the validator set, in whole tokens, for the disruption budget.
budget:
  # The stake of all validators outside this release.
  otherStake: 0
  # The part of otherStake that is offline, or that may go offline while this cluster is drained.
  offlineStake: 0

# Applies to the node of every validator.
validator:
  storage:
    size: 200Gi
    # The default is the cluster's default class.
    class: ""
    # ReadWriteOncePod needs a CSI driver. Use ReadWriteOnce without one.
    accessMode: ReadWriteOncePod
  # The type of the Service of a validator that has a host.
  serviceType: LoadBalancer
  resources:
    requests: {cpu: 2, memory: 4Gi}
    limits: {memory: 8Gi}
  nodeSelector: {}
  tolerations: []

# Applies to every remote signer.
signer:
  storage:
    size: 1Gi
    class: ""
    accessMode: ReadWriteOncePod
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    # Opening a keystore takes 256 MiB.
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []

follower:
  replicas: 0
  # Further keys of the followers' node.toml.
  config: {}
  storage:
    size: 200Gi
    class: ""
    accessMode: ReadWriteOnce
  resources:
    requests: {cpu: 2, memory: 4Gi}
    limits: {memory: 8Gi}
  nodeSelector: {}
  tolerations: []

# Sends clients to the followers, and to the validators while no follower is ready.
haproxy:
  # With 0 the release has no load balancer.
  replicas: 2
  image: haproxy:3.2.9-alpine
  serviceType: ClusterIP
  serviceAnnotations: {}
  # A Secret of type kubernetes.io/tls. With it, the Service also has port 443.
  tlsSecret: ""
  # Rate limits per client address. The defaults are those of `ande haproxy render`.
  # writesPer10s: 200
  # readsPer10s: 2000
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []

# Scrape targets, recording rules and alerts for the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects these objects.
  labels: {}

clusterDomain: cluster.local
