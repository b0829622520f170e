use alloy::primitives::Address;
use serde_json::{Value, json};

use super::*;
use crate::nodes::test_support::problem;

const TOLERANCE_MS: u64 = 10_000;

fn signer(id: u8) -> Address {
    Address::repeat_byte(id)
}

/// A healthy node `me` of four in round 2 of height 101, 60 s after block 100.
fn node(me: u8) -> Value {
    let validators: Vec<Value> = (1..=4u8)
        .map(|id| {
            json!({
                "id": id, "signer": signer(id), "weight": 1000, "name": format!("node-{id}"),
                "endpoint": format!("http://node-{id}:8545"), "connected": true,
            })
        })
        .collect();
    json!({
        "time_ms": 1_060_000, "uptime_ms": 500_000, "ready": true, "draining": false,
        "fault_tolerance": 1,
        "node": { "name": format!("node-{me}"), "signer": signer(me) },
        "chain": {
            "l2_chain_id": 6174, "block_time_ms": 2_000, "heartbeat_ms": 10_000,
            "latest": 100, "safe": 90, "finalized": 80, "lag_blocks": 0,
        },
        "consensus": {
            "phase": "deciding", "height": 101, "round": 2,
            "round_ms": 1_500, "proposer_wait_ms": 6_000, "proposal": false, "epoch": 1,
            "proposer": signer(2), "quorum": { "num": 2, "den": 3 }, "total_weight": 4000,
            "window": 10, "skip": 2, "rotation": { "blocks": 9, "millis": 18_000 }, "peers": 3,
        },
        "validators": validators,
        "blocks": [{ "timestamp_ms": 1_000_000 }],
        "queue": { "pending": 3, "depth": 3 },
        "l1": {
            "up": true, "age_ms": 200, "error": null, "latest": 50, "final": 45,
            "era": 0, "launched": true, "consensus": Address::repeat_byte(9),
            "last_frozen_epoch": 2, "tip": null,
        },
    })
}

fn answered(document: Value) -> Asked {
    let answer =
        serde_json::from_value::<NodeStatus>(document.clone()).unwrap().with_peers_by_key();
    let url = format!("http://{}:8545/", document["node"]["name"].as_str().unwrap());
    Asked { url, answer: Ok(answer), document: Some(document), client: None }
}

fn silent(id: u8) -> Asked {
    let answer = Err("connection refused".to_owned());
    Asked { url: format!("http://node-{id}:8545/"), answer, document: None, client: None }
}

/// Four nodes, changed.
fn nodes(change: impl Fn(u8, &mut Value)) -> Vec<Asked> {
    (1..=4u8)
        .map(|id| {
            let mut document = node(id);
            change(id, &mut document);
            answered(document)
        })
        .collect()
}

#[track_caller]
fn expect(nodes: &[Asked], cause: Cause, words: &[&str]) {
    let diagnosis = diagnose(nodes, TOLERANCE_MS);
    assert_eq!(diagnosis.cause, cause, "{}", diagnosis.reason);
    assert_eq!(diagnosis.stalled, !matches!(cause, Cause::NotStalled | Cause::Paused));
    for word in words {
        assert!(diagnosis.reason.contains(word), "{word:?} in {}", diagnosis.reason);
    }
    assert!(!diagnosis.reason.contains('\n'), "one line");
}

#[test]
fn a_node_that_catches_up_does_not_hide_a_stall() {
    let nodes = nodes(|id, node| {
        node["chain"]["since_block_ms"] = json!(if id == 1 { 2_000 } else { 60_000 });
    });
    let diagnosis = diagnose(&nodes, TOLERANCE_MS);
    assert!(diagnosis.stalled, "{}", diagnosis.reason);
}

#[test]
fn nobody_answers() {
    expect(
        &[silent(1), silent(2)],
        Cause::NoAnswer,
        &["none of 2 nodes", "node-2", "connection refused"],
    );
    expect(&[], Cause::NoAnswer, &[]);
}

#[test]
fn blocks_with_the_time_of_a_slow_clock_are_no_stall() {
    let all = nodes(|_, document| document["chain"]["since_block_ms"] = json!(900));
    expect(&all, Cause::NotStalled, &["block 100 is 0.9 s old"]);
}

#[test]
fn two_of_four_are_down() {
    let mut all = nodes(|_, _| {});
    all[1] = silent(2);
    all[2] = silent(3);
    expect(
        &all,
        Cause::QuorumMissing,
        &[
            "validator 2 (node-2) does not respond (connection refused)",
            "validator 3",
            "weight 2000 of 4000",
            "more than 2/3",
            "height 101, round 2",
            "propose timeout of 6.0 s, 1.5 s elapsed, waiting for validator 2 (node-2)",
        ],
    );
    assert_eq!(diagnose(&all, TOLERANCE_MS).missing.keys().copied().collect::<Vec<_>>(), [2, 3]);
}

#[test]
fn two_of_four_run_with_keys_of_another_epoch() {
    let mut all = nodes(|id, document| {
        if id > 2 {
            document["node"]["signer"] = json!(signer(id + 10));
        }
    });
    all[3].url = "http://10.0.0.4:9090/".to_owned();
    let words = [3, 4].map(|id| format!("(node-{id}) runs with the key {}", signer(id + 10)));
    expect(&all, Cause::QuorumMissing, &[&words[0], &words[1]]);
}

#[test]
fn a_promoted_leader_that_is_behind_is_named_instead_of_a_key() {
    // The former leader lists the new one, which now has ID 1, with its own endpoint.
    let mut former = node(1);
    former["peers"] = json!([former["validators"][1]]);
    former["validators"] =
        json!([{ "id": 1, "signer": signer(2), "weight": 1, "endpoint": "http://node-1:8545" }]);
    let former = answered(former);
    let endpoint = former.answer.as_ref().unwrap().validators()[0].endpoint.clone();
    assert_eq!(endpoint.as_deref(), Some("http://node-2:8545"));
    let mut leader = node(2);
    leader["consensus"]["height"] = json!(24);
    leader["problems"] = json!([problem("block", "warning", "it needs Prague")]);
    let words = ["validator 1 (node-2) is behind at height 24", "it needs Prague"];
    expect(&[former, answered(leader)], Cause::QuorumMissing, &words);
}

#[test]
fn a_timer_that_ran_out_is_said_to_have() {
    let mut all = nodes(|_, document| document["consensus"]["round_ms"] = json!(20_000));
    all[1] = silent(2);
    all[2] = silent(3);
    let words =
        ["propose timeout of 6.0 s for validator 2 (node-2) expired 14 s ago", "no timeout"];
    expect(&all, Cause::QuorumMissing, &words);
}

#[test]
fn without_other_endpoints_connections_tell_who_is_missing() {
    let mut one = node(1);
    one["validators"][2]["connected"] = json!(false);
    one["validators"][3]["connected"] = json!(false);
    one["consensus"]["proposal"] = json!(true);
    expect(
        &[answered(one)],
        Cause::QuorumMissing,
        &["validator 3 (node-3) is not connected", "voting has no timeout", "1.5 s old"],
    );
}

#[test]
fn a_frozen_node_is_still_connected_but_does_not_answer() {
    let mut all = nodes(|_, _| {});
    for id in [1, 2] {
        all[id] = Asked {
            url: format!("http://10.0.0.{id}:9090/"),
            answer: Err("timeout".into()),
            document: None,
            client: None,
        };
    }
    expect(&all, Cause::QuorumMissing, &["validator 2 (node-2) does not respond"]);
}

#[test]
fn the_proposer_is_down() {
    let mut all = nodes(|_, _| {});
    all[1] = silent(2);
    expect(
        &all,
        Cause::ProposerDown,
        &["validator 2 (node-2) does not respond", "round 2", "propose timeout of 6.0 s"],
    );
}

#[test]
fn the_settlement_chain_is_down_when_the_next_set_is_due() {
    let waits = |document: &mut Value| {
        document["consensus"]["phase"] = json!("waiting_for_set");
        document["consensus"]["round_ms"] = Value::Null;
    };
    let down = nodes(|_, document| {
        waits(document);
        document["l1"]["up"] = json!(false);
        document["l1"]["age_ms"] = json!(95_000);
        document["l1"]["error"] = json!("connection refused\u{1b}[2J");
    });
    expect(
        &down,
        Cause::SettlementDown,
        &["set of epoch 3", "read 95 s ago: connection refused\u{fffd}[2J", "waiting indefinitely"],
    );
    let late = nodes(|_, document| waits(document));
    expect(&late, Cause::WaitingForSet, &["set of epoch 3", "block 50, final 45"]);
    let fresh = nodes(|_, document| {
        document["validators"] = Value::Null;
        document["l1"]["last_frozen_epoch"] = Value::Null;
    });
    expect(&fresh, Cause::WaitingForSet, &["set of epoch 1"]);
}

#[test]
fn the_contract_takes_no_batches_or_is_halted() {
    let waits = |document: &mut Value| {
        document["consensus"]["phase"] = json!("waiting_for_set");
        document["consensus"]["round_ms"] = Value::Null;
    };
    let paused = nodes(|id, document| {
        waits(document);
        if id == 3 {
            document["problems"] = json!([problem("batch", "warning", "the guardian paused this")]);
        }
    });
    expect(&paused, Cause::BatchesRefused, &["epoch 3", "accepts a batch: the guardian paused"]);
    let halted = nodes(|_, document| {
        waits(document);
        document["validators"] = Value::Null;
        document["l1"]["era"] = json!(1);
        document["l1"]["launched"] = json!(false);
        document["l1"]["last_frozen_epoch"] = Value::Null;
    });
    let address = Address::repeat_byte(9).to_string();
    expect(&halted, Cause::ContractHalted, &["era 1", "ande recover relaunch", &address]);
}

#[test]
fn validators_refuse_what_is_proposed() {
    let refuses = |from: u8| {
        nodes(move |id, document| {
            document["consensus"]["proposal"] = json!(true);
            if id > from {
                document["problems"] = json!([problem("block", "warning", "state root is 1")]);
            }
        })
    };
    expect(
        &refuses(2),
        Cause::BlocksRefused,
        &["validator 3 (node-3) reports: state root is 1", "weight 2000"],
    );
    // The others are a quorum, and who proposes is there.
    expect(&refuses(3), Cause::Unknown, &["a quorum responds"]);
}

#[test]
fn a_chain_that_operators_paused_is_not_stalled() {
    let first = |paused: u8| {
        nodes(move |id, document| {
            document["consensus"]["quorum"] = json!({ "num": 1, "den": 2 });
            if id <= paused {
                document["problems"] = json!([problem("paused", "warning", "paused")]);
            }
        })
    };
    expect(
        &first(2),
        Cause::Paused,
        &["no block after 100", "paused validator 1 (node-1), validator 2", "`ande resume`"],
    );
    expect(
        &first(1),
        Cause::Unknown,
        &["a quorum responds", "but validator 1 (node-1) reports: paused"],
    );
}

#[test]
fn nodes_that_reach_no_quorum_are_partitioned() {
    let all = nodes(|id, document| {
        for other in 1..=4u8 {
            let near = (id <= 2) == (other <= 2);
            document["validators"][usize::from(other) - 1]["connected"] = json!(near);
        }
    });
    expect(
        &all,
        Cause::Partitioned,
        &["validator 1 (node-1) is connected to 2", "validator 4 (node-4) is connected to 3"],
    );
}

#[test]
fn clocks_went_back_behind_the_chain() {
    let all = nodes(|_, document| document["blocks"][0]["timestamp_ms"] = json!(1_080_000));
    expect(&all, Cause::ClockSkew, &["after 100, which is 20 s ahead", "height 101, round 2"]);
    let little = nodes(|_, document| document["blocks"][0]["timestamp_ms"] = json!(1_064_000));
    expect(&little, Cause::NotStalled, &["block 100 is 0.0 s old"]);
}

#[test]
fn engines_are_halted() {
    let all = nodes(|id, document| {
        if id > 2 {
            document["consensus"]["phase"] = json!("halted");
            document["problems"] = json!([problem("engine", "down", "the log is damaged")]);
        }
    });
    expect(
        &all,
        Cause::Halted,
        &["validator 3 (node-3) reports: the log is damaged", "validator 4"],
    );
}

#[test]
fn execution_clients_are_down() {
    let all = nodes(|id, document| {
        if id > 2 {
            document["problems"] = json!([problem("execution_client", "warning", "no client")]);
        }
    });
    expect(&all, Cause::ExecutionClientDown, &["validator 3 (node-3) reports: no client"]);
    // One down and one gone is not only the clients.
    let mut mixed = all;
    mixed[3] = silent(4);
    expect(&mixed, Cause::QuorumMissing, &["reports: no client", "does not respond"]);
}

#[test]
fn clocks_differ() {
    let all = nodes(|id, document| {
        if id == 3 {
            document["time_ms"] = json!(1_100_000);
        }
    });
    expect(&all, Cause::ClockSkew, &["node-3 is 40 s ahead"]);
}

#[test]
fn what_is_not_known_is_said() {
    let all = nodes(|_, node| node["problems"] = json!([problem("newer", "warning", "odd\n")]));
    expect(&all, Cause::Unknown, &["a quorum responds"]);
    assert_eq!(diagnose(&all, TOLERANCE_MS).problems[0], "node-1 warns: odd\u{fffd} (act)");
}

#[test]
fn a_node_that_rejects_every_transaction_fails_although_blocks_come() {
    let rejecting = |which| {
        nodes(move |id, node| {
            node["blocks"][0]["timestamp_ms"] = json!(1_059_000);
            if id == which {
                node["problems"] = json!([problem("transactions", "degraded", "no batch")]);
            }
        })
    };
    expect(&rejecting(1), Cause::TransactionsRejected, &["node-1 reports: no batch"]);
    // Another operator's node is named, but cannot make the command fail.
    expect(&rejecting(3), Cause::NotStalled, &[]);
    assert!(
        diagnose(&rejecting(3), TOLERANCE_MS).lines().contains("node-3 is not ready: no batch")
    );
}

#[test]
fn signers_reject_the_votes() {
    let all = nodes(|_, node| node["problems"] = json!([problem("signer", "degraded", "signed")]));
    expect(&all, Cause::SignerDown, &["validator 1 (node-1) reports: signed"]);
}

#[test]
fn a_follower_blames_no_validator_and_says_when_it_lacks_the_head() {
    let mut follower = node(5);
    for validator in follower["validators"].as_array_mut().unwrap() {
        validator.as_object_mut().unwrap().remove("connected");
    }
    follower["blocks"][0]["timestamp_ms"] = json!(1_059_000);
    assert!(diagnose(&[answered(follower.clone())], TOLERANCE_MS).missing.is_empty());
    follower["problems"] = json!([problem("head", "down", "no source")]);
    for block_time in [1_059_000, 1_000_000] {
        follower["blocks"][0]["timestamp_ms"] = json!(block_time);
        expect(&[answered(follower.clone())], Cause::HeadUnknown, &["node-5 reports: no source"]);
    }
}

#[test]
fn blocks_come() {
    let fresh = |_, document: &mut Value| document["blocks"][0]["timestamp_ms"] = json!(1_059_000);
    expect(&nodes(fresh), Cause::NotStalled, &["block 100 is 1.0 s old"]);
    // The mempool is empty, so a block is due only at the heartbeat.
    let idle = nodes(|_, document| {
        document["blocks"][0]["timestamp_ms"] = json!(1_042_000);
        document["queue"]["pending"] = json!(0);
        document["consensus"]["phase"] = json!("idle");
    });
    expect(&idle, Cause::NotStalled, &["no pending transactions"]);
    let mut troubled = nodes(|id, document| {
        fresh(id, document);
        document["l1"]["up"] = json!(false);
    });
    troubled[3] = silent(4);
    expect(
        &troubled,
        Cause::NotStalled,
        &["but validator 4 (node-4) does not respond", "but L1 does not respond"],
    );
}

#[test]
fn a_block_behind_is_not_behind() {
    let at = |height: u64| {
        nodes(move |id, document| {
            document["blocks"][0]["timestamp_ms"] = json!(1_059_000);
            document["consensus"]["height"] = json!(if id == 1 { height } else { 101 });
        })
    };
    assert_eq!(diagnose(&at(100), TOLERANCE_MS).missing.len(), 0);
    expect(&at(99), Cause::NotStalled, &["validator 1 (node-1) is behind at height 99"]);
}

#[test]
fn a_document_of_anything_is_diagnosed() {
    for document in [json!({}), json!({ "validators": [] }), json!({ "consensus": {} })] {
        let answer = serde_json::from_value(document).unwrap();
        let asked =
            Asked { url: "http://a/".into(), answer: Ok(answer), document: None, client: None };
        let _ = diagnose(&[asked], TOLERANCE_MS);
    }
}

#[test]
fn times_are_short() {
    assert_eq!(
        [time(0), time(1_550), time(59_999), time(600_000)],
        ["0.0 s", "1.5 s", "59 s", "10 min"]
    );
}
