//! `ande status` against nodes that always say the same.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use serde_json::Value;

use crate::doctor::server;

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
