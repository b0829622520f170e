//! What an operator who comes from another sequencer tries first.

use std::{process::Command, time::Duration};

use ande_client::wait::wait_until;
use ande_devnet::node_binary;
use serde_json::{Value, json};

use crate::node;

/// Runs `ande`, and returns its exit code and standard error.
fn ande(words: &[&str], env: &[(&str, &str)]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
    command.args(words).env_remove("ANDE_CONFIG").env_remove("ANDE_ADMIN_TOKEN_FILE");
    let output = command.envs(env.iter().copied()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn flags_variables_and_keys_of_other_sequencers_get_a_hint() {
    let (code, err) = ande(&["payloads", "--bind-addr", "x", "--identity=1"], &[]);
    assert!(code == 2 && err.contains("pass --listen") && err.contains("keys.node"), "{err}");
    let (_, err) = ande(&["payloads", "--key", "/nonexistent"], &[("OP_CONDUCTOR_PEERS", "a")]);
    assert!(err.contains("OP_CONDUCTOR_PEERS has no effect"), "{err}");
    let output = Command::new(node_binary().unwrap()).arg("start").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("migrate.md"), "{output:?}");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.toml");
    for text in ["[raft]\nenable = true", "bind_addr = \"0.0.0.0:8080\""] {
        std::fs::write(&file, text).unwrap();
        let (code, err) = ande(&["config", "check", "--config", file.to_str().unwrap()], &[]);
        assert!(code == 1 && err.contains("migrate.md"), "{err}");
    }
}

#[tokio::test]
async fn a_new_cluster_rotates_while_idle_serves_its_status_and_guards_admin_calls() {
    let root = tempfile::tempdir().unwrap();
    let listeners = node::Listeners::free();
    let (rpc, ops) = (&listeners.rpc, &listeners.ops);
    let (rpc_url, ops_url) = (format!("http://{rpc}"), format!("http://{ops}"));
    let init = "init cluster --mode rotating --block-time 200ms --rotation 5 --dir".split(' ');
    let init: Vec<_> = init.chain([root.path().to_str().unwrap(), &rpc_url]).collect();
    assert_eq!(ande(&init, &[]).0, 0);
    let dir = root.path().join("node-1");
    // Most configurations name no token, so the node must generate its own.
    let config = dir.join("node.toml");
    let text = std::fs::read_to_string(&config).unwrap();
    std::fs::write(&config, text.replace("admin_token_file", "#")).unwrap();
    let mut env = listeners.env();
    env.push(("L2_LISTEN_ADDR", rpc));
    let _node = node::start(&dir, &env);
    ande_net::http_client::install_tls();
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    // With a heartbeat of 10 s, the second window would begin after 50 s.
    wait_until("the second window begins", Duration::from_secs(40), async || {
        let Ok(response) = http.get(format!("{rpc_url}/status")).send().await else {
            return Ok(None);
        };
        let status: Value = response.json().await?;
        Ok((status["leader"]["epoch_idx"].as_u64() >= Some(1)).then_some(()))
    })
    .await
    .unwrap();
    assert_eq!(http.get(format!("{rpc_url}/metrics")).send().await.unwrap().status(), 200);

    let pause = json!({ "jsonrpc": "2.0", "id": 1, "method": "admin_pause" });
    let without_id = json!({ "jsonrpc": "2.0", "method": "admin_pause" });
    let post = |body: &Value| http.post(&ops_url).json(body);
    for request in [post(&pause), post(&pause).bearer_auth("0123456789abcdef")] {
        assert_eq!(request.send().await.unwrap().status(), 401);
    }
    post(&without_id).send().await.unwrap();
    let status = json!({ "jsonrpc": "2.0", "id": 2, "method": "ande_status" });
    let batch = post(&json!([pause, without_id])).send().await.unwrap().text().await.unwrap();
    assert!(batch.contains("unauthorized"), "{batch}");
    let status: Value = post(&status).send().await.unwrap().json().await.unwrap();
    assert_eq!(status["result"]["paused"], false, "{status}");

    let token = dir.join("data/admin.token");
    let by_url = ["drain", "--undo", "--node", &ops_url];
    let (code, err) = ande(&by_url, &[]);
    assert!(code == 1 && err.contains("set ANDE_ADMIN_TOKEN_FILE"), "{err}");
    assert_eq!(ande(&by_url, &[("ANDE_ADMIN_TOKEN_FILE", token.to_str().unwrap())]).0, 0);
    let (code, err) = ande(&["drain", "--undo", "--config", config.to_str().unwrap()], &env);
    assert_eq!(code, 0, "{err}");
}
