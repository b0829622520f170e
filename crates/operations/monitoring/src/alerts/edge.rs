//! Alerts about the load balancer.

use crate::{Alert, Case, Severity::*};

const LB: &[(&str, &str)] = &[("job", "haproxy"), ("instance", "lb")];

pub(super) const ALERTS: &[Alert] = &[Alert {
    name: "AndeLbDown",
    severity: Page,
    expr: "up{job=\"haproxy\"} == 0 \
           or (haproxy_backend_active_servers{proxy=~\"be_write|be_read\"} == 0 \
           unless haproxy_backend_backup_servers > 0) \
           or (ande:lb_errors:ratio2m > 0.01 \
           and sum(increase(haproxy_frontend_http_responses_total{proxy=\"fe_rpc\", code=\"5xx\"}[2m])) > 5)",
    hold: "1m",
    summary: "the load balancer is down, has no healthy node or fails requests",
    meaning: "HAProxy's statistics listener does not respond, no node returns 200 on `/lbz`, \
              or more than 1 % of the requests get a 5xx response although HAProxy retries \
              them on other nodes.",
    look: &[
        "curl -sS -m 3 $LB_STATS/healthz",
        "haproxy -c -f /etc/haproxy/haproxy.cfg",
        "curl -s $LB_STATS/metrics | grep -E '^haproxy_server_status.*be_write.* 1$'",
        "curl -si $RPC/lbz",
        "curl -s $OPS/readyz | jq .",
        "promtool query instant $PROM 'sum by (server, code) (rate(haproxy_server_http_responses_total{code=\"5xx\"}[2m]))'",
    ],
    act: &[
        "If HAProxy is down, start it again. If it rejects its configuration, `haproxy -c` \
         names the faulty line. In the meantime, clients can connect to any node directly.",
        "If no node is healthy, request `/readyz` from each node. The response names the \
         failing check. See AndeNodeDown, AndeNodeStuck or AndeEngineHalted.",
        "If one node causes the errors, run `ande drain` for it so that the other nodes serve \
         its clients. Do not stop the node, because the chain may need its vote.",
        "If all nodes cause errors, see AndeChainStalled.",
    ],
    hides: &[],
    cases: &[
        Case {
            set: &[("up{job=\"haproxy\",instance=\"lb\"}", "1x20 0x180")],
            down: &[],
            at: "10m",
            fires: &[LB],
            also: &[],
        },
        Case {
            set: &[(
                "haproxy_backend_active_servers{job=\"haproxy\",instance=\"lb\",proxy=\"be_write\"}",
                "4x20 0x180",
            )],
            down: &[],
            at: "10m",
            fires: &[&[("job", "haproxy"), ("instance", "lb"), ("proxy", "be_write")]],
            also: &[],
        },
        Case {
            set: &[(
                "haproxy_frontend_http_responses_total{job=\"haproxy\",instance=\"lb\",proxy=\"fe_rpc\",code=\"5xx\"}",
                "0+15x200",
            )],
            down: &[],
            at: "10m",
            fires: &[&[]],
            also: &[],
        },
    ],
}];
