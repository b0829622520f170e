//! Health, readiness and the load balancer's question.

use std::time::{Duration, Instant};

use alloy_primitives::B256;
use ande_consensus_api::{EnginePhase, IngressClosed, Successor, View};
use ande_l1::{BatchTip, BridgeGuard, BridgeView, L1View};
use ande_primitives::{EpochSet, Height, QuorumFraction};
use ande_rpc::{Poster, RpcApis};
use serde_json::{Value, json};

use crate::fixture::{Node, hello, key, node_key, set, transfer};

async fn ready(node: &Node) -> (u16, u16, Value) {
    let lbz = node.get("/lbz").await.status().as_u16();
    let response = node.ops("/readyz").await;
    let (status, body): (_, Value) = (response.status().as_u16(), response.json().await.unwrap());
    // In every test, each failed check must come with its reason and remedy.
    let reasons = body["reasons"].as_array().unwrap();
    let required = ["db", "synced", "engine", "clock", "draining"].into_iter();
    let failed: Vec<_> = required.filter(|it| body["checks"][it] == (*it == "draining")).collect();
    let named: Vec<_> = reasons.iter().map(|it| it["check"].as_str().unwrap()).collect();
    assert!(failed.iter().all(|check| named.contains(check)), "{body}");
    assert_eq!(reasons.is_empty(), status == 200, "{body}");
    assert_eq!(node.get("/readyz").await.status(), status, "the public listener agrees");
    let problems = node.call_ops("ande_status", json!([])).await.unwrap()["problems"].take();
    assert!(problems.as_array().unwrap().starts_with(reasons), "the status agrees: {problems}");
    assert!(reasons.iter().all(|it| it["what"] != "" && it["remedy"] != ""), "{body}");
    (status, lbz, body)
}

#[tokio::test]
async fn a_node_that_stopped_at_a_fork_is_not_ready_once_the_chain_has_another_block() {
    let node = Node::start().await;
    for (time, heard, code) in [(u64::MAX, 1, 200), (1, 0, 200), (1, 1, 503)] {
        let stop = ande_primitives::forks::Stop { time, reason: "install a newer version".into() };
        node.forks.send_modify(|forks| forks.stop = Some(stop));
        node.view.send_modify(|view| view.heard = Height(heard));
        let (readyz, lbz, body) = ready(&node).await;
        assert_eq!((readyz, lbz), (code, code), "{body}");
        assert_eq!(body["reasons"].to_string().contains("a newer version"), code == 503, "{body}");
    }
}

#[tokio::test]
async fn a_follower_that_is_cut_off_says_why() {
    let node = Node::start().await;
    node.view.send_modify(|view| {
        (view.phase, view.refusal) = (EnginePhase::CutOff, Some("pruned".into()));
    });
    assert_eq!(ready(&node).await.2["reasons"][0]["what"], "this node gets no blocks: pruned");
}

/// Returns the codes of `/readyz` and `/lbz`, and the check and text of the first reason.
async fn verdict(node: &Node) -> (u16, u16, String) {
    let (readyz, lbz, body) = ready(node).await;
    let text = |key: &str| body["reasons"][0][key].as_str().unwrap_or_default().to_owned();
    (readyz, lbz, format!("{}: {}", text("check"), text("what")))
}

#[tokio::test]
async fn a_node_serves_nothing_until_a_quorum_or_a_source_has_confirmed_the_head() {
    let node = Node::start().await;
    node.view.send_modify(|view| view.source_confirmed_head = false);
    // Node 9 has no seat. Nodes 1, 2 and 3 are a quorum.
    for (peer, code) in [(9, 503), (2, 503), (3, 200)] {
        node.peers.send_modify(|book| drop(book.insert(node_key(peer).id(), hello(peer, "n", 0))));
        let (readyz, lbz, reason) = verdict(&node).await;
        assert_eq!((readyz, lbz, reason.starts_with("head")), (code, code, code == 503));
        assert_eq!(node.call("eth_syncing", json!([])).await.unwrap() == false, code == 200);
    }
}

#[tokio::test]
async fn a_validator_that_cannot_vote_is_not_ready_and_still_serves_reads() {
    let node = Node::start().await;
    let healthy = node.view.borrow().clone();
    let why = || Some("height 7 is signed".to_owned());
    for (view, check, words) in [
        (View { rejected_vote: why(), ..healthy.clone() }, "signer", "height 7 is signed"),
        (View { abstention: why(), ..healthy.clone() }, "signer", "height 7 is signed"),
        (View { peers: Vec::new(), ..healthy.clone() }, "quorum", "weight 10 of 40"),
        (View { is_validator: false, peers: Vec::new(), ..healthy.clone() }, "quorum", "no blocks"),
    ] {
        node.view.send_replace(view);
        let (readyz, lbz, reason) = verdict(&node).await;
        assert_eq!((readyz, lbz), (503, 200), "{reason}");
        assert!(reason.starts_with(check) && reason.contains(words), "{reason}");
    }
    let unseated = View { is_validator: false, rejected_vote: why(), ..healthy };
    node.view.send_replace(unseated);
    assert_eq!(verdict(&node).await.0, 200);
}

#[tokio::test]
async fn a_node_that_rejects_every_transaction_is_not_ready_and_still_serves_reads() {
    let mut node = Node::start().await;
    node.block(vec![]).await;
    let (state, error) = (ande_store::BatchState::Failed, Some("call escapeBatch()".into()));
    let row = ande_store::BatchRow { state, error, ..crate::ande::row(&node, 1, B256::ZERO, 1, 1) };
    node.store.put_batch(&row).await.unwrap();
    let (readyz, _, body) = ready(&node).await;
    assert!(readyz == 200 && body["warnings"].to_string().contains("escapeBatch"), "{body}");
    let stalled = IngressClosed::PostingStalled { minutes: 1_561, reads_l1: true };
    for (closed, words) in [
        (stalled, "1561 minutes; the contract rejects batch 1: call escapeBatch()"),
        (IngressClosed::Unregistered, "no registered validator"),
        (IngressClosed::JournalUnwritable, "journal"),
        (IngressClosed::NoValidator, "no validator responds"),
    ] {
        *node.pool.closed.lock().unwrap() = Some(closed);
        let (readyz, lbz, reason) = verdict(&node).await;
        assert_eq!((readyz, lbz), (503, 200), "{reason}");
        assert!(reason.starts_with("transactions") && reason.contains(words), "{reason}");
    }
}

#[tokio::test]
async fn a_node_rejects_transactions_while_the_end_of_the_bridge_could_undo_them() {
    const DAY: u64 = 86_400;
    let mut node = Node::start().await;
    node.block(vec![]).await;
    let record = ande_contracts::AndeBridge::Record { height: 1, ..<_>::default() };
    let bridge = BridgeView { records: vec![record], ..BridgeView::default() };
    let set = |days: u64, ended| {
        let ends_at = bridge.capabilities.ends_after();
        let guard = Some(BridgeGuard { ended, ends_at, ..BridgeGuard::default() });
        let bridge = Some(BridgeView { guard, ..bridge.clone() });
        node.l1.send_modify(|l1| (l1.bridge, l1.latest_time) = (bridge, days * DAY));
    };
    let send = json!([transfer(1, 0)]);
    for (days, ended, cause, remedy) in
        [(22, false, "22 days old", "force it through L1"), (0, true, "has ended", "bridge exit")]
    {
        set(days, ended);
        let error =
            node.call("eth_sendRawTransaction", send.clone()).await.unwrap_err().to_string();
        assert!(error.contains(cause) && error.contains(remedy), "{error}");
        let (readyz, lbz, reason) = verdict(&node).await;
        assert_eq!((readyz, lbz), (503, 200), "{reason}");
        assert!(reason.starts_with("transactions") && reason.contains(cause), "{reason}");
        assert_eq!(node.call("ande_status", json!([])).await.unwrap()["exitBlock"], 1);
    }
    set(21, false);
    assert_eq!(verdict(&node).await.0, 200);
    node.call("eth_sendRawTransaction", send).await.unwrap();
}

#[tokio::test]
async fn a_batch_that_is_not_posted_for_minutes_is_a_problem() {
    for (age_ms, is_late) in [(60_000, false), (360_000, true)] {
        let mut node = Node::start().await;
        node.block(vec![]).await;
        let created_at_ms = ande_util::clock::now_ms() - age_ms;
        let row = crate::ande::row(&node, 1, B256::ZERO, 1, 1);
        node.store.put_batch(&ande_store::BatchRow { created_at_ms, ..row }).await.unwrap();
        let (readyz, _, body) = ready(&node).await;
        let warns = body["warnings"].to_string().contains("batch 1 was cut");
        assert_eq!((readyz, warns), (200, is_late), "{body}");
    }
}

#[tokio::test]
async fn a_read_only_node_is_ready_and_says_that_it_rejects_transactions() {
    let apis = RpcApis { read_only: true, ..RpcApis::default() };
    let (readyz, _, body) = ready(&Node::start_evm_with(<_>::default(), apis).await).await;
    assert!(readyz == 200 && body["warnings"].to_string().contains("rpc.read_only"), "{body}");
}

#[tokio::test]
async fn a_node_that_only_follows_does_not_call_validators_disconnected() {
    let node = Node::start().await;
    node.view.send_modify(|view| (view.phase, view.peers) = (EnginePhase::Following, Vec::new()));
    let status = node.call_ops("ande_status", json!([])).await.unwrap();
    assert_eq!(
        (&status["validators"][1]["connected"], &status["ready"]),
        (&Value::Null, &json!(true))
    );
}

#[tokio::test]
async fn public_listeners_name_no_provider_address_or_posting_account() {
    let node = Node::start().await;
    let secret = || Some("secret".to_owned());
    node.l1.send_modify(|l1| {
        (l1.last_ok, l1.error, l1.final_error, l1.forced_error) =
            (None, secret(), secret(), secret());
        let (url, standing) = ("https://secret".into(), ande_l1::Standing::Agrees);
        l1.endpoints = vec![ande_l1::EndpointStatus { url, standing, size_limit: None }];
        let (keys, endpoints) = (vec![key(9).address()], vec!["https://attester".into()]);
        let committee = Some(ande_l1::AttesterCommittee { keys, endpoints, threshold: 1 });
        let guard = Some(BridgeGuard { committee, ..BridgeGuard::default() });
        l1.bridge = Some(BridgeView { guard, error: secret(), ..BridgeView::default() });
    });
    let failure = (ande_rpc::AttesterState::Unreachable, Some("secret proxy".into()));
    node.bridge.send_modify(|bridge| drop(bridge.attesters.insert(key(9).address(), failure)));
    let (p2p_address, version) = ("secret:30303".into(), "secret".into());
    let greeting = ande_net::peer::Hello { p2p_address, version, ..hello(2, "node-2", 0) };
    node.peers.send_modify(|book| drop(book.insert(node_key(2).id(), greeting)));
    node.finances.send_modify(|finances| finances.poster = Some(Poster::default()));
    let call = |method| json!({ "jsonrpc": "2.0", "id": 1, "method": method });
    let batch = json!([call("ande_status"), call("ande_getFees")]).to_string();
    for phase in [EnginePhase::Idle, EnginePhase::CutOff, EnginePhase::Halted("secret".into())] {
        node.view.send_modify(|view| {
            (view.phase, view.heard) = (phase, Height(99));
            (view.refusal, view.abstention) = (secret(), secret());
        });
        let mut public = node.post(batch.clone()).await.text().await.unwrap();
        for path in ["/readyz", "/lbz"] {
            public += &node.get(path).await.text().await.unwrap();
        }
        assert!(!public.contains("secret") && !public.contains("\"balance\""), "{public}");
        assert!(public.contains("cannot read L1") && public.contains("blockNumber"), "{public}");
        assert!(public.contains("1 of 1 attesters do not sign"), "{public}");
        let private = node.call_ops("ande_status", json!([])).await.unwrap().to_string();
        assert!(private.contains("secret proxy") && private.contains("the bridge: secret"));
        for fact in ["https://secret", "secret:30303", "cannot read L1: secret", "\"balance\""] {
            assert!(private.contains(fact), "{fact} in {private}");
        }
    }
}

#[tokio::test]
async fn a_healthy_node_is_ready_on_both_listeners() {
    let node = Node::start().await;
    for path in ["/healthz", "/livez", "/readyz", "/lbz"] {
        assert_eq!(node.get(path).await.status(), 200, "{path}");
        assert_eq!(node.ops(path).await.status(), 200, "{path}");
    }
    let (_, _, body) = ready(&node).await;
    assert_eq!(body["ready"], true);
    assert_eq!(body["checks"]["db"], true);
    assert_eq!(body["warnings"].as_array().unwrap().len(), 0);
}

#[tokio::test]
async fn operators_get_a_page_that_loads_nothing_from_elsewhere() {
    let node = Node::start().await;
    for (path, kind) in
        [("/", "text/html"), ("/page.js", "text/javascript"), ("/page.css", "text/css")]
    {
        let answer = node.ops(path).await;
        assert_eq!(answer.status(), 200, "{path}");
        let header = |name: &str| answer.headers()[name].to_str().unwrap().to_owned();
        assert!(header("content-type").starts_with(kind), "{path}");
        assert!(header("content-security-policy").starts_with("default-src 'none'; "), "{path}");
        assert_eq!(header("x-content-type-options"), "nosniff");
        assert_eq!(header("x-frame-options"), "DENY");
        let text = answer.text().await.unwrap();
        assert!(!text.contains("://") && !text.contains("innerHTML"), "{path}");
    }
    // JSON-RPC stays at the same path, and the public listeners have no page.
    assert_eq!(node.call_ops("ande_status", json!([])).await.unwrap()["mode"], "contract");
    for path in ["/page.js", "/page.css"] {
        assert_eq!(node.get(path).await.status(), 404, "{path}");
    }
    let public = node.get("/").await;
    assert_eq!(public.status(), 405);
    assert!(!public.text().await.unwrap().contains("<html"));
}

#[tokio::test]
async fn the_engine_decides_too() {
    let node = Node::start().await;
    let cases = [
        (EnginePhase::Starting, 503),
        (EnginePhase::Halted("disk full".into()), 503),
        (EnginePhase::WaitingForSet, 200),
        (EnginePhase::Deciding, 200),
    ];
    for (phase, expected) in cases {
        node.view.send_modify(|view| view.phase = phase.clone());
        let (readyz, lbz, body) = ready(&node).await;
        assert_eq!((readyz, lbz), (expected, expected), "{phase:?}: {body}");
        assert_eq!(node.get("/healthz").await.status(), 200, "alive in any phase");
    }
}

#[tokio::test]
async fn a_node_behind_is_not_ready_but_one_liar_does_not_make_it_so() {
    let node = Node::start().await;
    node.peers.send_modify(|book| {
        book.insert(node_key(2).id(), hello(2, "liar", u64::MAX));
        // Not a validator: counts for nothing.
        book.insert(node_key(9).id(), hello(9, "stranger", u64::MAX));
    });
    assert_eq!(ready(&node).await.0, 200);
    node.peers.send_modify(|book| {
        book.insert(node_key(3).id(), hello(3, "honest", 11));
    });
    let (readyz, lbz, body) = ready(&node).await;
    assert_eq!((readyz, lbz, &body["lag_blocks"]), (503, 503, &Value::from(11)));
    node.peers.send_modify(|book| {
        book.insert(node_key(3).id(), hello(3, "honest", 10));
    });
    assert_eq!(ready(&node).await.0, 200, "ten blocks behind is allowed");
    // The settlement chain does not lie.
    node.l1.send_modify(|l1| {
        l1.tip = Some(BatchTip { index: 4, end_height: Height(500), ..BatchTip::default() });
    });
    assert_eq!(ready(&node).await.2["lag_blocks"], 500);
}

#[tokio::test]
async fn a_validator_is_not_ready_when_most_of_the_stake_has_another_time() {
    let node = Node::start().await;
    for (peer, code) in [(9, 200), (2, 200), (3, 200), (4, 503)] {
        node.peers.send_modify(|book| {
            let greeting = ande_net::peer::Hello { clock_differs: true, ..hello(peer, "other", 0) };
            book.insert(node_key(peer).id(), greeting);
        });
        assert_eq!(ready(&node).await.0, code, "with node {peer}");
    }
}

#[tokio::test]
async fn a_validator_is_told_when_no_other_keeps_its_next_block() {
    let node = Node::start().await;
    // Node, its height, its first block. Nodes 8 and 9 have no seat.
    for (peer, height, first, warns) in [
        (8, 90, 40, false),
        (9, 90, 40, false),
        (2, 0, 0, false),
        (3, 90, 40, false),
        (4, 90, 50, true),
        (2, 90, 1, false),
    ] {
        let greeting =
            ande_net::peer::Hello { votes_from: Height(first), ..hello(peer, "other", height) };
        node.peers.send_modify(|book| drop(book.insert(node_key(peer).id(), greeting)));
        let body = ready(&node).await.2;
        for list in ["warnings", "reasons"] {
            assert_eq!(body[list].to_string().contains("no blocks before 40"), warns, "{body}");
        }
    }
}

#[tokio::test]
async fn an_unreachable_settlement_chain_is_a_warning() {
    let node = Node::start().await;
    let long_ago = Instant::now().checked_sub(Duration::from_secs(61)).unwrap();
    for l1 in [
        L1View::default(),
        L1View { last_ok: Some(long_ago), error: Some("refused".into()), ..L1View::default() },
    ] {
        // The node restores the validators from its database.
        let validators = node.l1.borrow().validators.clone();
        node.l1.send_replace(L1View { validators, ..l1 });
        let (readyz, lbz, body) = ready(&node).await;
        assert_eq!((readyz, lbz), (200, 200));
        assert_eq!(body["checks"]["l1"], false);
        assert_eq!(body["warnings"].as_array().unwrap().len(), 1, "{body}");
    }
}

#[tokio::test]
async fn a_draining_node_leaves_the_load_balancer_and_goes_on_answering() {
    let node = Node::start().await;
    assert!(node.get("/healthz").await.headers().get("connection").is_none());
    assert_eq!(node.call_ops("admin_drain", json!([])).await.unwrap(), true);
    let (readyz, lbz, body) = ready(&node).await;
    assert_eq!((readyz, lbz, &body["checks"]["draining"]), (503, 404, &Value::from(true)));
    let answer = node.post("{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_chainId\"}").await;
    assert_eq!(answer.headers()["connection"], "close");
    assert_eq!(answer.json::<Value>().await.unwrap()["result"], "0x181e");
    let metrics = node.ops("/metrics").await.text().await.unwrap();
    assert!(metrics.contains("\nande_node_draining 1\n"));
    assert_eq!(node.call_ops("admin_undrain", json!([])).await.unwrap(), false);
    let (readyz, lbz, body) = ready(&node).await;
    assert_eq!((readyz, lbz, &body["checks"]["draining"]), (200, 200, &Value::from(false)));
    assert!(node.get("/healthz").await.headers().get("connection").is_none());
    // Who stops is not given back.
    node.draining.stop();
    assert_eq!(node.call_ops("admin_undrain", json!([])).await.unwrap(), true);
    assert_eq!(ready(&node).await.1, 404);
}

#[tokio::test]
async fn only_who_leads_hands_over_and_only_to_a_validator() {
    let node = Node::start().await;
    let ask = async |to: Value| node.call_ops("admin_transfer", json!([to])).await;
    assert_eq!(ask(json!(null)).await.unwrap(), true);
    assert_eq!(node.transfer.take(), Some(Successor::Next));
    let named = ask(json!(key(2).address())).await;
    assert!(named.unwrap_err().to_string().contains("only the next"), "they have stake");
    node.view.send_modify(|view| view.proposer = Some(key(2).address()));
    assert!(ask(json!(null)).await.unwrap_err().to_string().contains("does not lead"));
    assert_eq!(node.transfer.take(), None);
}

#[tokio::test]
async fn nodes_of_one_operator_are_paused_and_go_on_answering() {
    let node = Node::start().await;
    for method in ["admin_pause", "admin_resume"] {
        let refused = node.call_ops(method, json!([])).await.unwrap_err();
        assert!(refused.to_string().contains("the guardian pauses"), "{refused}");
    }
    let operators = EpochSet { quorum: QuorumFraction::MAJORITY, ..set(1) };
    node.store.put_set(&operators).await.unwrap();
    node.view.send_modify(|view| view.height = operators.rules.epoch_start(operators.epoch));
    for (method, paused) in [("admin_pause", true), ("admin_resume", false)] {
        assert_eq!(node.call_ops(method, json!([])).await.unwrap(), paused);
        assert_eq!(*node.store.paused().borrow(), paused);
        let (readyz, lbz, body) = ready(&node).await;
        assert_eq!((readyz, lbz, &body["checks"]["paused"]), (200, 200, &Value::from(paused)));
        assert_eq!(body["warnings"].to_string().contains("until `ande resume`"), paused, "{body}");
        assert_eq!(node.call("ande_status", json!([])).await.unwrap()["paused"], paused);
        node.view.send_modify(|view| view.height = Height(1));
    }
}

#[tokio::test]
async fn a_closed_database_is_not_ready() {
    let node = Node::start().await;
    node.store.close().await;
    let (readyz, lbz, body) = ready(&node).await;
    assert_eq!((readyz, lbz, &body["checks"]["db"]), (503, 503, &Value::from(false)));
    let error = node.call("eth_getTransactionByHash", serde_json::json!([B256::ZERO]));
    let error = error.await.unwrap_err();
    assert_eq!(error["code"], -32603);
    assert_eq!(error["message"], "the node's database cannot be read");
}
