//! Loads the traces of a Quint model. The Rust tests that replay them include this file.

use std::{path::Path, process::Command};

use serde::de::DeserializeOwned;

/// Returns each step of all traces of `model`, with a description for failure messages. The first
/// step of a trace is the event `Create`. Quint runs first if the traces are missing or outdated.
pub(crate) fn steps<T: DeserializeOwned>(model: &str) -> Vec<(T, String)> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../model");
    let mut node = Command::new("node");
    let status = node.args(["check.mjs", "--if-outdated", model]).current_dir(&dir).status();
    assert!(status.unwrap().success(), "no traces of {model}: run `cargo xtask model --quick`");
    let text = std::fs::read_to_string(dir.join(format!("traces/{model}.jsonl"))).unwrap();
    assert!(!text.is_empty(), "the traces of {model} are empty");
    let step = |(number, line)| {
        let place = format!("model/traces/{model}.jsonl:{number}: {line}");
        (serde_json::from_str(line).unwrap_or_else(|error| panic!("{error} at {place}")), place)
    };
    (1..).zip(text.lines()).map(step).collect()
}
