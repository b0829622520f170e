//! New testnets and health checks from the command line.

use std::{os::unix::fs::MetadataExt as _, path::Path, process::Command};

use serde_json::{Value, json};

/// Runs `ande`; what it printed on both outputs, and whether it was content.
fn ande(words: &[&str]) -> (bool, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
    let output = command.args(words).env_remove("CONSENSUS_RPC_URL").output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.success(), text(&output.stdout), text(&output.stderr))
}

#[test]
fn a_testnet_is_made_and_made_again() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("net");
    let dir = dir.to_str().unwrap();
    let us = std::fs::metadata(root.path()).unwrap();
    let (uid, gid) = (us.uid().to_string(), us.gid().to_string());
    let make = |more: &[&str]| {
        let words = ["init", "testnet", "--dir", dir, "--uid", &uid, "--gid", &gid];
        ande(&[&words[..], more].concat())
    };
    let (ok, out, err) = make(&["--json", "--block-time", "500ms", "--rotation", "5"]);
    assert!(ok, "{err}");
    let made: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(made["testnet"]["block_time_ms"], 500);
    assert_eq!(made["testnet"]["validators"].as_array().unwrap().len(), 4);
    let env = std::fs::read_to_string(made["env_file"].as_str().unwrap()).unwrap();
    assert!(env.contains(&format!("\nANDE_UID={uid}\n")), "{env}");
    assert!(!out.contains("secret_key") && !env.contains("PASSWORD"));

    let (ok, again, err) = make(&["--json"]);
    assert!(ok, "{err}");
    assert_eq!(serde_json::from_str::<Value>(&again).unwrap(), made);
    let (ok, out, _) = make(&[]);
    assert!(ok && out.contains("docker compose --env-file"), "{out}");
    for (words, complaint) in [
        (&["--rotation", "6"][..], "rotation: 5, now 6"),
        (&["--block-time", "1ms"], "at least 200ms"),
        (&["--rotation", "0"], "0 is not in"),
    ] {
        let (ok, _, err) = make(words);
        assert!(!ok && err.contains(complaint), "{words:?}: {err}");
    }
    for file in ["genesis.json", "nodes/node-4/node.toml", "haproxy/haproxy.cfg"] {
        assert!(Path::new(dir).join(file).is_file(), "{file}");
    }
}

#[test]
fn containers_can_read_a_testnet_that_was_made_with_a_strict_umask() {
    let root = tempfile::tempdir().unwrap();
    let make = ["-c", "umask 077; exec \"$0\" init testnet --dir net", env!("CARGO_BIN_EXE_ande")];
    let made = Command::new("sh").args(make).current_dir(&root).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    for name in [".", "testnet.json", "genesis.json", "portal", "nodes/node-1/node.toml"] {
        let mode = std::fs::metadata(root.path().join("net").join(name)).unwrap().mode();
        assert_eq!(mode & 0o044, 0o044, "{name}");
    }
}

#[test]
fn a_genesis_with_a_bridge_gets_fees_and_keeps_its_gas_limit() {
    let dir = tempfile::tempdir().unwrap();
    ande_deploy::genesis::write_genesis(dir.path(), ande_deploy::genesis::Executor::Evm, 6174)
        .unwrap();
    let read =
        |path: &Path| serde_json::from_slice::<Value>(&std::fs::read(path).unwrap()).unwrap();
    let (file, out) = (dir.path().join("genesis.json"), dir.path().join("out.json"));
    let (plain, address) = (read(&file), format!("0x{}", "11".repeat(20)));
    let make = |edit: fn(&mut Value), more: &[&str]| {
        let mut genesis = plain.clone();
        edit(&mut genesis);
        std::fs::write(&file, genesis.to_string()).unwrap();
        let [file, path] = [&file, &out].map(|it| it.to_str().unwrap());
        let words = ["bridge", "genesis", file, "--bridge", &address, "--l1-chain-id", "31337"];
        let (ok, _, notes) = ande(&[&words[..], &["--out", path], more].concat());
        let made = if ok { read(&out) } else { Value::Null };
        assert_eq!(std::fs::remove_file(&out).is_ok(), ok);
        (made, notes)
    };
    let (made, notes) = make(|_| (), &["--surplus-to", &address]);
    assert_eq!(made["config"]["fees"], json!([{ "time": 0, "version": 2, "surplusTo": address }]));
    for (address, account) in ande_contracts::rollup::fund_accounts() {
        assert_eq!(made["alloc"][address.to_string()], json!(account));
    }
    assert_eq!(made["baseFeePerGas"], "0xf4240");
    assert_eq!(made["gasLimit"], plain["gasLimit"]);
    assert!(notes.contains("set gasLimit to at most 100000000"), "{notes}");
    assert!(make(|_| (), &[]).0["config"]["fees"].is_array());
    assert_eq!(make(|_| (), &["--fees", "free"]).0["baseFeePerGas"], "0x0");

    let prague = |genesis: &mut Value| genesis["config"]["osakaTime"] = Value::Null;
    type Case<'a> = (fn(&mut Value), &'a [&'a str], bool, &'a str);
    let cases: [Case<'_>; 6] = [
        (prague, &[], true, "fees are off"),
        (prague, &["--fees", "l1"], false, "fees need Osaka"),
        (|_| (), &["--fees", "2gwei"], true, "pool.min_tip = 2000000000"),
        (|_| (), &["--fees", "free", "--surplus-to", &address], false, "needs --fees l1"),
        (|it| it["config"]["fees"] = json!([{ "time": 0 }]), &[], false, "in the output file"),
        (|it| it["config"]["fee"] = json!([]), &[], false, "write fees"),
    ];
    for (edit, more, is_made, words) in cases {
        let (made, notes) = make(edit, more);
        assert!(made.is_object() == is_made && notes.contains(words), "{words}: {notes}");
        assert!(made["config"]["fees"].is_null());
    }
}

#[test]
fn a_node_that_does_not_answer_is_not_healthy() {
    let closed = format!("http://127.0.0.1:{}", ande_test_ports::reserve().unwrap());
    let (ok, _, err) = ande(&["healthcheck", "--url", &closed]);
    assert!(!ok && err.contains("does not respond"), "{err}");
    let (ok, out, err) = ande(&["status", "--node", &closed]);
    assert!(ok && out.contains("none of 1 nodes responds"), "{out}{err}");
    let (ok, _, err) = ande(&["init", "contracts", "--dir", "/nonexistent", "--l1-rpc", &closed]);
    assert!(!ok && err.contains("ande init testnet"), "{err}");
}

#[test]
fn no_change_is_signed_without_the_local_node() {
    let root = tempfile::tempdir().unwrap();
    let [a, b] =
        [(); 2].map(|()| format!("http://127.0.0.1:{}", ande_test_ports::reserve().unwrap()));
    let dir = root.path().to_str().unwrap();
    assert!(ande(&["init", "cluster", "--dir", dir, "--mode", "raft", &a, &b]).0);
    let file = root.path().join("node-1/node.toml");
    let remove = ["cluster", "remove", "--config", file.to_str().unwrap(), &a];
    for force in [&[][..], &["--force"]] {
        let (ok, _, err) = ande(&[&remove[..], force].concat());
        assert!(!ok && err.contains("the local node does not respond"), "{err}");
    }
}

#[test]
fn a_mistyped_address_gets_nothing() {
    let mistyped = "0x70997970C51812dc3A010C7d01b50e0d17dc79C9";
    for words in [
        "bridge deposit 1 --to",
        "bridge withdraw 1 --to",
        "bridge genesis a --bridge",
        "validator offer",
    ] {
        let said = |address| ande(&words.split(' ').chain([address]).collect::<Vec<_>>()).2;
        let without_checksum = mistyped.to_lowercase();
        assert!(said(mistyped).contains("checksum is wrong"), "{words}");
        assert!(!said(&without_checksum).contains("checksum"), "{words}");
    }
}

#[test]
fn edits_are_reported_and_kept() {
    let root = tempfile::tempdir().unwrap();
    let [own, other] =
        [(); 2].map(|()| format!("http://127.0.0.1:{}", ande_test_ports::reserve().unwrap()));
    let dir = root.path().to_str().unwrap();
    let make =
        || assert!(ande(&["init", "cluster", "--dir", dir, "--mode", "raft", &own, &other]).0);
    make();
    let file = root.path().join("node-1/node.toml");
    let config = file.to_str().unwrap();

    assert_eq!(ande(&["config", "check", "--config", config]).2, "");
    let edit = |file: &Path, from: &str, to: &str| {
        let text = std::fs::read_to_string(file).unwrap().replace(from, to);
        std::fs::write(file, &text).unwrap();
        text
    };
    edit(&file.with_file_name("genesis.json"), "\"alloc\"", "\"allocs\"");
    let edited = edit(&file, "\"data\"", "\"~/data\"");
    let (ok, _, err) = ande(&["config", "check", "--config", config]);
    assert!(ok && err.contains("allocs is not read") && err.contains("full path"), "{err}");
    edit(&file.with_file_name("genesis.json"), "\"allocs\"", "\"alloc\"");
    make();
    assert_eq!(std::fs::read_to_string(file.with_added_extension("old")).unwrap(), edited);
}

#[test]
fn a_cluster_is_made_and_its_members_are_looked_for() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().to_str().unwrap();
    // The third answers with a clock that went wrong.
    let skewed = crate::doctor::server("date: Mon, 01 Jan 2001 00:00:00 GMT\r\n", "ok");
    let endpoints = ["http://127.0.0.1:8545".into(), "http://127.0.0.2:8545".into(), skewed];
    let words = ["init", "cluster", "--dir", dir, "--json", "--mode"];
    let make = |mode: &str| {
        let endpoints = endpoints.iter().map(String::as_str);
        ande(&words.into_iter().chain([mode]).chain(endpoints).collect::<Vec<_>>())
    };
    let (ok, out, err) = make("raft");
    assert!(ok && err.contains("account keys are public"), "{err}");
    let made: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(made.as_array().unwrap().len(), 3);
    let (ok, _, err) = make("contract");
    assert!(!ok && err.contains("ande network init"), "{err}");

    let config = root.path().join("node-1/node.toml");
    let (ok, out, err) = ande(&["haproxy", "render", "--config", config.to_str().unwrap()]);
    assert!(ok && out.contains("127.0.0.2:8545"), "{out}{err}");
    let (ok, _, err) = ande(&["validator", "list", "--config", config.to_str().unwrap()]);
    assert!(!ok && err.contains("the configuration has no [l1]"), "{err}");
    let (_, out, err) = ande(&["why-stalled", "--json", "--config", config.to_str().unwrap()]);
    assert!(serde_json::from_str::<Value>(&out).is_ok(), "its node is down: {out}{err}");
    let found = || -> Vec<String> {
        let (_, out, err) = ande(&["doctor", "--json", "--config", config.to_str().unwrap()]);
        let answer: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"));
        let findings = answer["findings"].as_array().unwrap().iter();
        findings.map(|it| it["check"].as_str().unwrap().to_owned()).collect()
    };
    let checks = found();
    assert_eq!(checks.iter().filter(|it| *it == "member-silent").count(), 1, "{checks:?}");
    assert!(checks.iter().any(|it| it == "clock"), "{checks:?}");
    assert!(!checks.iter().any(|it| it == "not-a-member"), "{checks:?}");
    for file in ["validator.key", "node.key"] {
        std::fs::remove_file(root.path().join("node-1").join(file)).unwrap();
    }
    let (ok, ..) = ande(&["keys", "new", "--dir", root.path().join("node-1").to_str().unwrap()]);
    assert!(ok);
    assert!(found().iter().any(|it| it == "not-a-member"));
}
