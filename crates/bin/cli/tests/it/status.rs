//! `ande status` against nodes that always say the same, and against the contract alone.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use ande_l1::test_support::{TestL1, TestValidator};
use serde_json::Value;

use crate::{
    doctor::server,
    validator::{PLAN, ande},
};

const OURS: &str = r#"{"result":{"chain":{"l2_chain_id":1,"latest":5}}}"#;
const OTHER: &str = r#"{"result":{"chain":{"l2_chain_id":2,"latest":900}}}"#;

fn status(answers: &[&'static str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
    command.args(["status", "--json"]).env_remove("ANDE_CONFIG");
    for answer in answers {
        command.args(["--node", &server("", answer)]);
    }
    command
}

#[test]
fn a_node_of_another_chain_does_not_count() {
    for (answers, other) in [(&[OTHER, OURS, OURS][..], 0), (&[OURS, OTHER], 1)] {
        let found: Value =
            serde_json::from_slice(&status(answers).output().unwrap().stdout).unwrap();
        for (place, node) in found["nodes"].as_array().unwrap().iter().enumerate() {
            assert_eq!(node["error"] == "it serves a different chain", place == other, "{found}");
        }
    }
}

#[test]
fn watching_ends_with_its_reader() {
    let mut command = status(&[OURS]);
    command.args(["--watch", "--interval", "10ms"]).stdout(Stdio::piped());
    let mut watching = command.spawn().unwrap();
    let first = BufReader::new(watching.stdout.take().unwrap()).lines().next();
    assert!(first.unwrap().unwrap().contains("verdict"));
    assert!(watching.wait().unwrap().success());
}

#[test]
fn a_setting_that_differs_between_validators_is_named() {
    const FAST: &str = r#"{"result":{"settings":{"chain.block_time_ms":200},
        "node":{"name":"a","signer":"0x0000000000000000000000000000000000000001"}}}"#;
    const SLOW: &str = r#"{"result":{"settings":{"chain.block_time_ms":2000},
        "node":{"name":"b","signer":"0x0000000000000000000000000000000000000002"}}}"#;
    let found: Value =
        serde_json::from_slice(&status(&[FAST, SLOW]).output().unwrap().stdout).unwrap();
    let wanted = "chain.block_time_ms is 200 on a, but 2000 on b";
    assert_eq!(found["verdict"]["differences"][0], wanted, "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_node_the_contract_shows_how_far_the_launch_is() {
    let l1 = TestL1::start(PLAN).await;
    for registered in 0..2 {
        let wanted = format!("not launched: {registered} of 2 validators have registered");
        for (command, succeeds) in [("status", true), ("why-stalled", false)] {
            let (ok, out, err) = ande(&l1, &[command]);
            assert!(ok == succeeds && out.contains(&wanted), "{command}: {out}{err}");
        }
        l1.register(&TestValidator::new(registered + 1, "http://127.0.0.1:1")).await;
    }
    let (_, out, err) = ande(&l1, &["why-stalled"]);
    assert!(out.starts_with("none of 1 nodes responds"), "{out}{err}");
}
