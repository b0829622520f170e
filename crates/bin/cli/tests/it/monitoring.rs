//! `ande monitoring export`, checked with the tools of Prometheus and Alertmanager.

use std::{fs, path::Path, process::Command};

use ande_l1::test_support::{TestL1, TestValidator};
use serde_json::Value;

use crate::validator::{PLAN, ande};

/// Runs a tool in `dir`, and returns its output if it succeeds.
fn tool(dir: &Path, words: &[&str]) -> String {
    let output = Command::new(words[0]).args(&words[1..]).current_dir(dir).output().unwrap();
    assert!(output.status.success(), "{words:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the instance, address and role of each node that Prometheus discovers.
fn discovered(dir: &Path) -> Vec<[String; 3]> {
    let words = ["check", "service-discovery", "--timeout=1s", "prometheus.yml", "sequencer"];
    let found: Vec<Value> =
        serde_json::from_str(&tool(dir, &[&["promtool"], &words[..]].concat())).unwrap();
    let labels = |target: &Value| {
        ["instance", "__address__", "role"]
            .map(|name| target["labels"][name].as_str().unwrap_or_default().to_owned())
    };
    let mut all: Vec<_> = found.iter().map(labels).collect();
    all.sort();
    all
}

#[tokio::test(flavor = "multi_thread")]
async fn the_export_is_valid_and_a_second_one_keeps_the_operators_files() {
    let (root, l1) = (tempfile::tempdir().unwrap(), TestL1::start(PLAN).await);
    let validator = TestValidator::new(1, "http://127.0.0.2:8545");
    l1.register(&validator).await;
    let dir = root.path().join("monitoring");
    let export = |more: &[&str]| {
        let words = ["monitoring", "export", "--dir", dir.to_str().unwrap()];
        ande(&l1, &[&words[..], more].concat())
    };
    let odd = "rpc: \"1\" #";
    let follower = format!("{odd}=[::1]:9190");
    let (ok, _, err) = export(&["--all-validators", "--follower", &follower, "--cluster", odd]);
    assert!(ok, "{err}");
    let checked = tool(&dir, &["promtool", "check", "config", "prometheus.yml"]);
    assert!(checked.contains("2 rule files found") && !checked.contains("WARN"), "{checked}");
    assert!(tool(&dir, &["amtool", "check-config", "alertmanager.yml"]).contains("3 receivers"));
    let signer = validator.key.address().to_string();
    let targets = [[&signer, "127.0.0.2:9090", ""], [odd, "[::1]:9190", "follower"]];
    assert_eq!(discovered(&dir), targets);

    let rules = fs::read_to_string(dir.join("rules/alerts.yml")).unwrap();
    assert!(!rules.contains("cargo xtask"));
    let runbooks: Vec<_> = rules.lines().filter_map(|it| it.split_once("runbook: ")).collect();
    assert!(runbooks.len() > 25 && runbooks.iter().all(|(_, path)| dir.join(path).is_file()));
    let dashboard = fs::read(dir.join("grafana/dashboards/ande-overview.json")).unwrap();
    assert!(serde_json::from_slice::<Value>(&dashboard).unwrap()["panels"].is_array());

    let read = |name: &str| fs::read_to_string(dir.join(name)).unwrap();
    let nodes = read("targets/sequencer.yml");
    for name in ["alertmanager.yml", "rules/alerts.yml"] {
        fs::write(dir.join(name), "edited").unwrap();
    }
    assert!(export(&[]).0);
    let now = ["alertmanager.yml", "rules/alerts.yml", "targets/sequencer.yml"].map(read);
    assert_eq!(now, ["edited", &rules, &nodes]);

    for (words, complaint) in [
        (&["--validator", "a=host"][..], "expected NAME=HOST:PORT"),
        (&["--validator", "a=h:1", "--follower", "a=h:2"], "two nodes have the name a"),
    ] {
        let (ok, _, err) = export(words);
        assert!(!ok && err.contains(complaint), "{err}");
    }
}
