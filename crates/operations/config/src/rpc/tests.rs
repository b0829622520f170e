use std::time::Duration;

use super::*;
use crate::checker::{ConfigProblems, checked};

fn check(text: &str, memory: Option<u64>) -> Result<RpcLimits, ConfigProblems> {
    checked(memory, |checker| checker.rpc(&toml::from_str(text).unwrap(), 0).limits)
}

#[test]
fn nothing_said_means_the_surfaces_own_limits() {
    assert_eq!(check("", Some(8 << 30)), Ok(RpcLimits::default()));
}

#[test]
fn every_limit_has_its_key() {
    let text = "connections = 10\nbody_bytes = 2000\nanswer_bytes = 3000\nbatch_calls = 4\n\
                batch_concurrency = 5\ncalls_at_once = 6\ncalls_waiting = 8\ncalls_per_socket = 7\n\
                call_timeout_ms = 800\nrequest_timeout_ms = 900\nhead_timeout_ms = 1000\n\
                grace_ms = 11\nready_lag = 12\nl1_stale_after_ms = 13\nstate_reads = 14\n\
                heavy_reads = 15\ncall_gas = 160000\nlog_blocks = 17\nlogs = 18\n\
                filters = 19\nfilter_lifetime_ms = 20000\nsubscriptions = 21\n\
                socket_queue = 22\nslow_client_ms = 230\nsync_wait_ms = 24\n\
                max_sync_wait_ms = 25\nsync_waits = 26\ndefault_tip = 27\n\
                unsent_bytes = 2800000\nconnections_per_address = 29\n\
                request_bytes = 3000000\ntotal_subscriptions = 31";
    let millis = Duration::from_millis;
    let expected = RpcLimits {
        connections: 10,
        connections_per_address: 29,
        body_bytes: 2000,
        request_bytes: 3_000_000,
        answer_bytes: 3000,
        unsent_bytes: 2_800_000,
        batch_calls: 4,
        batch_concurrency: 5,
        calls_at_once: 6,
        calls_waiting: 8,
        calls_per_socket: 7,
        call_timeout: millis(800),
        request_timeout: millis(900),
        head_timeout: millis(1000),
        grace: millis(11),
        ready_lag: 12,
        l1_stale_after: millis(13),
        state_reads: 14,
        heavy_reads: 15,
        call_gas: 160_000,
        log_blocks: 17,
        logs: 18,
        filters: 19,
        filter_lifetime: millis(20_000),
        subscriptions: 21,
        total_subscriptions: 31,
        socket_queue: 22,
        slow_client: millis(230),
        sync_wait: millis(24),
        max_sync_wait: millis(25),
        sync_waits: 26,
        default_tip: 27,
        min_tip: 0,
    };
    assert_eq!(check(text, None), Ok(expected));
}

#[test]
fn senseless_limits_are_refused_with_advice() {
    for (text, words) in [
        ("connections = 0", "rpc.connections = 0 is outside 1 to"),
        ("trusted_proxies = ['lb.example']", "is not an IP address or a network"),
        ("body_bytes = 0", "rpc.body_bytes = 0 is outside 1024 to"),
        ("answer_bytes = 0", "rpc.answer_bytes = 0 is outside 1024 to"),
        ("batch_calls = 0", "rpc.batch_calls = 0 is outside 1 to"),
        ("batch_concurrency = 2000", "lower rpc.batch_concurrency or raise rpc.calls_at_once"),
        ("calls_waiting = 10", "lower rpc.calls_at_once or raise rpc.calls_waiting"),
        ("call_timeout_ms = 0", "rpc.call_timeout_ms = 0 is outside 100 to"),
        ("request_timeout_ms = 1000", "the request would time out before its call"),
        ("grace_ms = 20000", "rpc.grace_ms = 20000 is outside 0 to 10000"),
        ("sync_wait_ms = 14500", "would exceed the maximum wait"),
        ("max_sync_wait_ms = 15000", "would not receive the transaction hash"),
        ("heavy_reads = 0", "rpc.heavy_reads = 0 is outside 1 to"),
        ("call_gas = 0", "rpc.call_gas = 0 is outside 21000 to"),
        ("socket_queue = 0", "rpc.socket_queue = 0 is outside 1 to"),
        ("logs = 0", "rpc.logs = 0 is outside 1 to"),
    ] {
        let problems = check(text, None).unwrap_err().to_string();
        assert!(problems.contains(words), "{text}: {problems}");
    }
    let problems = check("", Some(256 << 20)).unwrap_err().to_string();
    assert!(problems.contains("rpc.answer_bytes"), "{problems}");
}

#[test]
fn trusted_proxies_are_addresses_or_networks_and_only_loopback_by_default() {
    let proxies = |text| {
        checked(None, |checker| checker.rpc(&toml::from_str(text).unwrap(), 0).trusted_proxies)
    };
    let loopback = ["127.0.0.0/8", "::1/128"].map(|it| it.parse().unwrap());
    assert_eq!(proxies(""), Ok(loopback.into()));
    let expected = ["192.0.2.1/32", "2001:db8::/32"].map(|it| it.parse().unwrap());
    assert_eq!(proxies("trusted_proxies = ['192.0.2.1', '2001:db8::/32']"), Ok(expected.into()));
}

#[test]
fn a_portal_directory_without_a_page_is_a_warning() {
    let base = tempfile::tempdir().unwrap();
    let warnings = || {
        let mut checker = Checker::new(base.path(), None);
        let rpc = checker.rpc(&toml::from_str("portal_dir = \"portal\"").unwrap(), 0);
        assert_eq!(rpc.portal_dir, Some(base.path().join("portal")));
        let remarks = checker.remarks.clone();
        checker.finish(remarks).unwrap()
    };
    assert!(warnings()[0].contains("has no index.html"));
    std::fs::create_dir(base.path().join("portal")).unwrap();
    std::fs::write(base.path().join("portal/index.html"), "").unwrap();
    assert!(warnings().is_empty());
}

#[test]
fn the_mempool_is_private_by_default() {
    let apis = checked(None, |checker| checker.rpc(&RawRpc::default(), 0).apis).unwrap();
    assert!(!apis.public.contains(&Namespace::Txpool) && !apis.pending_transactions, "{apis:?}");
}
