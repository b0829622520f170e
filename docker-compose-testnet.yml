# A testnet on one machine: settlement chain, contracts, four validators, three attesters, load
# balancer, monitoring.
#
#   ande init testnet --dir testnet
#   docker compose --env-file testnet/compose.env -f docker-compose-testnet.yml up --wait
#   docker compose --env-file testnet/compose.env -f docker-compose-testnet.yml down -v
#
# docs/tutorials/docker-testnet.md explains it; deploy/README.md lists the variables. Ports are open
# on this machine only unless ANDE_BIND says otherwise: the keys of the settlement chain are public.
# Four validators survive the loss of one; three would survive none.
x-no-proxy: &no-proxy
  # Docker would hand the proxy of its client to each container, and that cannot reach the others.
  http_proxy: ""
  HTTP_PROXY: ""

x-common: &common
  environment: *no-proxy
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Threads count, of which a node has some for each core.
  pids_limit: 4096
  restart: unless-stopped
  logging:
    driver: json-file
    options:
      max-size: 10m
      max-file: "3"

x-node: &node
  <<: *common
  image: ${ANDE_IMAGE:-ande:0.4.0}
  user: "${ANDE_UID:-10001}:${ANDE_GID:-10001}"
  mem_limit: ${ANDE_NODE_MEMORY:-2g}
  environment:
    <<: *no-proxy
    ANDE_RPC__TRUSTED_PROXIES: ${ANDE_SUBNET:-10.213.74}.2
  stop_grace_period: 30s
  # Docker 29 gives 1,024, fewer than a node takes connections.
  ulimits:
    nofile: 16384
  entrypoint: ["/usr/bin/ande-node", "--config", "/etc/ande/node.toml"]
  # Passes only when the node is ready and its latest certified block is young.
  healthcheck:
    test: ["CMD", "/usr/bin/ande", "healthcheck", "--url", "http://127.0.0.1:8545", "--max-age", "60s"]
    interval: 3s
    timeout: 6s
    retries: 5
    start_period: 90s
  depends_on:
    contracts:
      condition: service_completed_successfully

# A follower that signs the bridge's roots. A testnet of an earlier release has no attesters, and its
# compose.env does not set the variable.
x-attester: &attester
  <<: *node
  deploy:
    replicas: ${ANDE_ATTESTER_REPLICAS:-0}

services:
  settlement:
    <<: *common
    image: ${FOUNDRY_IMAGE:-ghcr.io/foundry-rs/foundry:v1.7.1}
    user: "${ANDE_UID:-10001}:${ANDE_GID:-10001}"
    environment:
      <<: *no-proxy
      HOME: /tmp
    entrypoint:
      - anvil
      - --host=0.0.0.0
      - --port=8545
      - --chain-id=31337
      - --block-time=1
      - --slots-in-an-epoch=1
      - --order=fifo
      - --state=/tmp/anvil-state.json
      - --state-interval=5
      - --cache-path=/tmp/anvil-cache
      - --quiet
    # Saving and loading take longer with each block.
    stop_grace_period: 2m
    # In /tmp, because every image lets every user write there.
    volumes:
      - settlement:/tmp
    ports:
      - "${ANDE_BIND:-127.0.0.1}:18545:8545"
    healthcheck:
      test: ["CMD", "cast", "block-number", "--rpc-url", "http://127.0.0.1:8545"]
      interval: 2s
      timeout: 5s
      retries: 15
      start_period: 5m

  # Deploys the contracts and registers the validators, then ends. Does nothing when that is done.
  contracts:
    <<: *common
    image: ${ANDE_IMAGE:-ande:0.4.0}
    user: "${ANDE_UID:-10001}:${ANDE_GID:-10001}"
    restart: "no"
    entrypoint: ["/usr/bin/ande", "init", "contracts", "--dir", "/testnet", "--l1-rpc", "http://settlement:8545"]
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}:/testnet:ro
    # It ends before it could be asked.
    healthcheck:
      disable: true
    depends_on:
      settlement:
        condition: service_healthy

  node-1:
    <<: *node
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/node-1/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - node-1:/var/lib/ande
    secrets:
      - source: node-1-validator
        target: validator.key
      - source: node-1-node
        target: node.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8545:8545"
      - "${ANDE_BIND:-127.0.0.1}:8546:8546"
      - "${ANDE_BIND:-127.0.0.1}:30303:30303"
      - "127.0.0.1:9090:9090"

  node-2:
    <<: *node
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/node-2/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - node-2:/var/lib/ande
    secrets:
      - source: node-2-validator
        target: validator.key
      - source: node-2-node
        target: node.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8547:8545"
      - "${ANDE_BIND:-127.0.0.1}:8548:8546"
      - "${ANDE_BIND:-127.0.0.1}:30304:30303"
      - "127.0.0.1:9091:9090"

  node-3:
    <<: *node
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/node-3/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - node-3:/var/lib/ande
    secrets:
      - source: node-3-validator
        target: validator.key
      - source: node-3-node
        target: node.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8549:8545"
      - "${ANDE_BIND:-127.0.0.1}:8550:8546"
      - "${ANDE_BIND:-127.0.0.1}:30305:30303"
      - "127.0.0.1:9092:9090"

  node-4:
    <<: *node
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/node-4/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - node-4:/var/lib/ande
    secrets:
      - source: node-4-validator
        target: validator.key
      - source: node-4-node
        target: node.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8551:8545"
      - "${ANDE_BIND:-127.0.0.1}:8552:8546"
      - "${ANDE_BIND:-127.0.0.1}:30306:30303"
      - "127.0.0.1:9094:9090"

  attester-1:
    <<: *attester
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/attester-1/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - attester-1:/var/lib/ande
    secrets:
      - source: attester-1
        target: attester.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8621:8545"
      - "127.0.0.1:9211:9090"

  attester-2:
    <<: *attester
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/attester-2/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - attester-2:/var/lib/ande
    secrets:
      - source: attester-2
        target: attester.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8623:8545"
      - "127.0.0.1:9212:9090"

  attester-3:
    <<: *attester
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/attester-3/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - attester-3:/var/lib/ande
    secrets:
      - source: attester-3
        target: attester.key
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8625:8545"
      - "127.0.0.1:9213:9090"

  # A node without a vote. `ande init testnet --follower` has the load balancer send reads to it.
  follower:
    <<: *node
    profiles: [follower]
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/nodes/follower/node.toml:/etc/ande/node.toml:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/genesis.json:/etc/ande/genesis.json:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/portal:/etc/ande/portal:ro
      - follower:/var/lib/ande
    secrets:
      - source: admin-token
        target: admin.token
    ports:
      - "${ANDE_BIND:-127.0.0.1}:8553:8545"
      - "${ANDE_BIND:-127.0.0.1}:8554:8546"
      - "127.0.0.1:9096:9090"

  haproxy:
    <<: *common
    image: ${HAPROXY_IMAGE:-haproxy:3.2.9-alpine}
    user: "${ANDE_UID:-10001}:${ANDE_GID:-10001}"
    entrypoint: ["haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]
    stop_signal: SIGUSR1
    networks:
      default:
        ipv4_address: ${ANDE_SUBNET:-10.213.74}.2
    volumes:
      - ${ANDE_TESTNET_DIR:-./testnet}/haproxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro
    secrets:
      - source: tls
        target: tls.pem
    ports:
      - "${ANDE_BIND:-127.0.0.1}:${ANDE_HTTP_PORT:-80}:8545"
      # compose.env sets 443. A testnet of an earlier release has no HTTPS, and leaves that port free.
      - "${ANDE_BIND:-127.0.0.1}:${ANDE_HTTPS_PORT:-}:8443"
      - "127.0.0.1:8404:8404"
    # Passes only when a node takes requests.
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "-", "http://127.0.0.1:8545/lbz"]
      interval: 3s
      timeout: 5s
      retries: 40
    depends_on:
      contracts:
        condition: service_completed_successfully

  prometheus:
    <<: *common
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    user: "65534:65534"
    entrypoint:
      - prometheus
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=7d
    volumes:
      - ./monitoring/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./monitoring/rules:/etc/prometheus/rules:ro
      - ${ANDE_TESTNET_DIR:-./testnet}/prometheus/targets:/etc/prometheus/targets:ro
      - prometheus:/prometheus
    ports:
      - "127.0.0.1:9093:9090"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "-", "http://127.0.0.1:9090/-/ready"]
      interval: 3s
      timeout: 5s
      retries: 20

  alertmanager:
    <<: *common
    profiles: [alerting]
    image: ${ALERTMANAGER_IMAGE:-prom/alertmanager:v0.28.1}
    user: "65534:65534"
    entrypoint:
      - alertmanager
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      - --cluster.listen-address=
    volumes:
      - ./monitoring/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro
      - alertmanager:/alertmanager
    ports:
      - "127.0.0.1:9095:9093"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "-", "http://127.0.0.1:9093/-/ready"]
      interval: 3s
      timeout: 5s
      retries: 20

  # User admin; the password is in secrets/grafana-password of the testnet's directory.
  grafana:
    <<: *common
    profiles: [grafana]
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.1.0}
    user: "${ANDE_UID:-10001}:0"
    environment:
      <<: *no-proxy
      ANDE_PROMETHEUS_URL: http://prometheus:9090
      ANDE_DASHBOARDS: /etc/grafana/dashboards
      GF_PATHS_PROVISIONING: /etc/grafana/provisioning
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana-password
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    tmpfs:
      - /tmp
    volumes:
      - ./monitoring/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./monitoring/grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    secrets:
      - grafana-password
    ports:
      - "127.0.0.1:3001:3000"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "-", "http://127.0.0.1:3000/api/health"]
      interval: 5s
      timeout: 5s
      retries: 20

# The nodes trust only HAProxy's fixed address. All other containers get addresses from ip_range.
networks:
  default:
    ipam:
      config:
        - subnet: ${ANDE_SUBNET:-10.213.74}.0/24
          ip_range: ${ANDE_SUBNET:-10.213.74}.128/25

volumes:
  settlement:
  node-1:
  node-2:
  node-3:
  node-4:
  attester-1:
  attester-2:
  attester-3:
  follower:
  prometheus:
  alertmanager:
  grafana:

secrets:
  node-1-validator:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-1/validator.key
  node-1-node:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-1/node.key
  node-2-validator:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-2/validator.key
  node-2-node:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-2/node.key
  node-3-validator:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-3/validator.key
  node-3-node:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-3/node.key
  node-4-validator:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-4/validator.key
  node-4-node:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/node-4/node.key
  attester-1:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/attester-1/attester.key
  attester-2:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/attester-2/attester.key
  attester-3:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/attester-3/attester.key
  # A testnet of an earlier release has neither token nor certificate.
  admin-token:
    file: ${ANDE_ADMIN_TOKEN_FILE:-/dev/null}
  tls:
    file: ${ANDE_TLS_FILE:-/dev/null}
  grafana-password:
    file: ${ANDE_TESTNET_DIR:-./testnet}/secrets/grafana-password
