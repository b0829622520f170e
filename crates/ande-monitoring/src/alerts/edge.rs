//! Alerts about client-facing services: JSON-RPC, the mempool and the load balancer.

use crate::{Alert, Case, Severity::*};

const NODE_4: &[(&str, &str)] = &[("job", "sequencer"), ("instance", "node-4")];
const LB: &[(&str, &str)] = &[("job", "haproxy"), ("instance", "lb")];

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeRpcErrors",
        severity: Ticket,
        expr: "ande:rpc_errors:ratio5m > 0.2",
        hold: "5m",
        summary: "more than 20 % of the JSON-RPC calls to {{ $labels.instance }} fail",
        meaning: "The error rate includes errors that clients cause, such as reverts, rejected \
                  transactions and unknown methods.",
        look: &["promtool query instant $PROM 'sum by (method) (rate(ande_rpc_errors_total[5m]))'"],
        act: &[
            "If one client causes the errors with one method, tell that client's operator.",
            "If `eth_sendRawTransaction` fails, `sum by (reason) \
             (rate(ande_pool_refused_total[5m]))` shows why the mempool rejects transactions.",
            "If all methods fail, the node is overloaded or cannot read its database. Read its \
             log.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_rpc_errors_total{job=\"sequencer\",instance=\"node-4\",method=\"eth_call\"}",
                "0+75x200",
            )],
            down: &[],
            at: "15m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndeRpcSlow",
        severity: Ticket,
        expr: "ande:rpc_latency:p99_5m > 2",
        hold: "5m",
        summary: "the p99 JSON-RPC latency of {{ $labels.instance }} is above 2 s",
        meaning: "More than 1 % of the calls take longer than 2 s. This includes \
                  `eth_sendRawTransactionSync`, which waits for a block by design.",
        look: &[
            "promtool query instant $PROM 'ande:rpc_latency:p99_5m'",
            "promtool query instant $PROM 'topk(5, sum by (method) (rate(ande_rpc_requests_total[5m])))'",
        ],
        act: &[
            "Look for expensive methods, such as traces and `eth_getLogs` over long ranges, and \
             limit them at the load balancer.",
            "Check the machine's CPU and disk load.",
        ],
        hides: &[],
        case: Case {
            set: &[
                (
                    "ande_rpc_request_duration_seconds_bucket{job=\"sequencer\",instance=\"node-4\",le=\"0.005\"}",
                    "0+50x200",
                ),
                (
                    "ande_rpc_request_duration_seconds_bucket{job=\"sequencer\",instance=\"node-4\",le=\"5\"}",
                    "0+150x200",
                ),
            ],
            down: &[],
            at: "15m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndePoolNearlyFull",
        severity: Ticket,
        expr: "l2_batcher_queue_depth / (l2_admission_queue_capacity > 0) > 0.9",
        hold: "1m",
        summary: "the mempool of {{ $labels.instance }} is more than 90 % full",
        meaning: "Transactions arrive faster than blocks include them. A full mempool evicts the \
                  cheapest transactions.",
        look: &[
            "curl -s $OPS/status | jq .queue",
            "promtool query instant $PROM 'ande:transactions:rate1m'",
            "promtool query instant $PROM 'ande_block_limit_bytes'",
        ],
        act: &[
            "If blocks are full, demand exceeds the block capacity. Fees rise until demand falls.",
            "If `ande_block_limit_bytes` has fallen, search the log for \
             `limiting the size of the next blocks`, which means that CPUs or network links are \
             too slow. Without that line, either batches are waiting for L1 or the first round has \
             failed.",
            "If blocks are not full, see AndeTransactionsStuck. A large number of queued \
             transactions points to a client that leaves nonce gaps.",
        ],
        hides: &[],
        case: Case {
            set: &[("l2_batcher_queue_depth{job=\"sequencer\",instance=\"node-4\"}", "19000x200")],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        },
    },
    Alert {
        name: "AndePeerRequestsFail",
        severity: Ticket,
        expr: "sum by (job, instance, route) (rate(ande_peer_requests_total{outcome!=\"ok\"}[5m])) > 0.1",
        hold: "5m",
        summary: "{{ $labels.instance }} rejects or fails peer requests ({{ $labels.route }})",
        meaning: "Transaction gossip or the collection of checkpoint signatures is not working \
                  with at least one peer.",
        look: &[
            "promtool query instant $PROM 'sum by (instance, route, outcome) (rate(ande_peer_requests_total[5m]))'",
            "grep -E 'WARN|ERROR' $LOG | tail -n 20",
        ],
        act: &[
            "If the outcome is `refused`, the caller is not a registered validator, its clock is \
             off, or it signs with the wrong key.",
            "If the outcome is `failed`, this node could not serve the request. Find the reason in \
             its log.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_peer_requests_total{job=\"sequencer\",instance=\"node-4\",route=\"transactions\",outcome=\"refused\"}",
                "0+15x200",
            )],
            down: &[],
            at: "15m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4"), ("route", "transactions")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbDown",
        severity: Page,
        expr: "up{job=\"haproxy\"} == 0",
        hold: "30s",
        summary: "the load balancer {{ $labels.instance }} is down or unreachable",
        meaning: "HAProxy's statistics listener does not respond, so clients most likely get no \
                  responses either.",
        look: &["curl -sS -m 3 $LB_STATS/healthz", "haproxy -c -f /etc/haproxy/haproxy.cfg"],
        act: &[
            "Start HAProxy again. If it rejects its configuration, `haproxy -c` names the faulty \
             line.",
            "In the meantime, clients can connect to any node directly.",
        ],
        hides: &[],
        case: Case {
            set: &[("up{job=\"haproxy\",instance=\"lb\"}", "1x20 0x180")],
            down: &[],
            at: "10m",
            fires: &[LB],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbNoServer",
        severity: Page,
        expr: "haproxy_backend_active_servers{proxy=~\"be_write|be_read\"} == 0 \
               unless haproxy_backend_backup_servers > 0",
        hold: "15s",
        summary: "the load balancer has no healthy node in {{ $labels.proxy }}",
        meaning: "No node returns 200 on `/lbz`. All nodes are down, draining or unable to \
                  serve reads.",
        look: &[
            "curl -s $LB_STATS/metrics | grep -E '^haproxy_server_status.*be_write.* 1$'",
            "curl -si $RPC/lbz",
            "curl -s $OPS/readyz | jq .",
        ],
        act: &[
            "Request `/readyz` from each node. The response names the failing check.",
            "Depending on that check, see AndeNodeDown, AndeNodeBehind or AndeEngineHalted.",
        ],
        hides: &["AndeLbServerDown", "AndeLbErrors"],
        case: Case {
            set: &[(
                "haproxy_backend_active_servers{job=\"haproxy\",instance=\"lb\",proxy=\"be_write\"}",
                "4x20 0x180",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "haproxy"), ("instance", "lb"), ("proxy", "be_write")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbServerDown",
        severity: Ticket,
        // Followers are not in the backend for writes.
        expr: "haproxy_server_status{proxy=\"be_write\", state=\"DOWN\"} == 1 \
               or (haproxy_server_status{proxy=\"be_read\", state=\"DOWN\"} == 1 \
               unless on (job, instance, server) haproxy_server_status{proxy=\"be_write\"})",
        hold: "1m",
        summary: "the load balancer has marked {{ $labels.server }} as down",
        meaning: "The node does not return 200 on `/lbz`. Unless AndeNodeDown fires for it too, \
                  the node is running but not ready, or the load balancer cannot reach it.",
        look: &[
            "curl -s $OPS/readyz | jq .",
            "curl -s $LB_STATS/metrics | grep be_write | grep check_",
        ],
        act: &[
            "If the node is not ready, `/readyz` names the failing check.",
            "If the node is ready, check its address in HAProxy's configuration and the network \
             between HAProxy and the node.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "haproxy_server_status{job=\"haproxy\",instance=\"lb\",proxy=\"be_write\",server=\"node-4\",state=\"DOWN\"}",
                "0x20 1x180",
            )],
            down: &[],
            at: "10m",
            fires: &[&[
                ("job", "haproxy"),
                ("instance", "lb"),
                ("proxy", "be_write"),
                ("server", "node-4"),
                ("state", "DOWN"),
            ]],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbErrors",
        severity: Page,
        expr: "ande:lb_errors:ratio2m > 0.01 \
               and sum(increase(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) > 5",
        hold: "1m",
        summary: "more than 1 % of the requests through the load balancer fail",
        meaning: "Clients get 5xx responses although HAProxy retries failed requests on other \
                  nodes.",
        look: &[
            "promtool query instant $PROM 'ande:lb_errors:ratio2m'",
            "promtool query instant $PROM 'sum by (server, code) (rate(haproxy_server_http_responses_total{code=\"5xx\"}[2m]))'",
        ],
        act: &[
            "If one node causes the errors, run `ande drain` for it so that the other nodes serve \
             its clients. Do not stop the node, because the chain may need its vote.",
            "If all nodes cause errors, see AndeLbNoServer and AndeChainStalled.",
        ],
        hides: &["AndeLbRetries"],
        case: Case {
            set: &[(
                "haproxy_frontend_http_responses_total{job=\"haproxy\",instance=\"lb\",proxy=\"fe_rpc\",code=\"5xx\"}",
                "0+15x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbRetries",
        severity: Ticket,
        expr: "sum by (job, instance) (rate(haproxy_backend_retry_warnings_total[5m])) > 1",
        hold: "5m",
        summary: "the load balancer retries more than one request per second",
        meaning: "Requests fail on one node and succeed on another. Clients see higher latency but \
                  no errors.",
        look: &[
            "promtool query instant $PROM 'sum by (proxy) (rate(haproxy_backend_retry_warnings_total[5m]))'",
            "promtool query instant $PROM 'haproxy_backend_response_time_average_seconds'",
        ],
        act: &[
            "Find the node that is slow or rejects connections.",
            "If the node is slow, see AndeRpcSlow.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "haproxy_backend_retry_warnings_total{job=\"haproxy\",instance=\"lb\",proxy=\"be_read\"}",
                "0+60x200",
            )],
            down: &[],
            at: "15m",
            fires: &[LB],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbSaturated",
        severity: Ticket,
        expr: "haproxy_process_current_connections / haproxy_process_max_connections > 0.8",
        hold: "2m",
        summary: "the load balancer uses more than 80 % of its connection limit",
        meaning: "Once HAProxy reaches `maxconn`, new clients wait in the operating system's \
                  accept queue.",
        look: &["promtool query instant $PROM 'haproxy_frontend_current_sessions'"],
        act: &[
            "Check whether a single client opens most of the connections.",
            "If the load is legitimate, raise `maxconn` in the `global` section. WebSockets have a \
             separate limit in `be_ws`.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "haproxy_process_current_connections{job=\"haproxy\",instance=\"lb\"}",
                "3900x200",
            )],
            down: &[],
            at: "10m",
            fires: &[LB],
            also: &[],
        },
    },
    Alert {
        name: "AndeLbRefusals",
        severity: Ticket,
        expr: "sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"4xx\"}[5m])) \
               / sum(rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\"}[5m]) > 0) > 0.5",
        hold: "5m",
        summary: "the load balancer rejects more than half of the requests",
        meaning: "Clients exceed the rate limits (429) or request methods and paths that are not \
                  public (403, 404, 405).",
        look: &[
            "promtool query instant $PROM 'rate(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\"}[5m])'",
        ],
        act: &[
            "Find the clients in HAProxy's log, which samples 1 % of the rate-limited requests \
             with their addresses.",
            "If one client is responsible, the limit is working and you need not act.",
            "If many clients are affected, [raise the limits](../operators/load-balancing.md).",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "haproxy_frontend_http_responses_total{job=\"haproxy\",instance=\"lb\",proxy=\"fe_rpc\",code=\"4xx\"}",
                "0+900x200",
            )],
            down: &[],
            at: "15m",
            fires: &[&[]],
            also: &[],
        },
    },
];
