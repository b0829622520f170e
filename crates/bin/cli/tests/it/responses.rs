//! Commands against a server whose responses are too large.

use std::{process::Command, sync::LazyLock};

use alloy::primitives::{Address, B256};
use axum::{Router, http::StatusCode, routing::post};
use serde_json::json;

/// JSON of 2 MB that takes at least 32 MB to parse.
static ZEROS: LazyLock<String> = LazyLock::new(|| format!("[{}0]", "0,".repeat(1 << 20)));

/// Runs a command in which `URL` stands for a server with these routes, and returns its error.
/// All other routes respond with [`ZEROS`].
async fn error_of(routes: Router, command: &str) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, routes.fallback(async || ZEROS.as_str())).into_future());
    let dir = tempfile::tempdir().unwrap();
    let mut ande = Command::new(env!("CARGO_BIN_EXE_ande"));
    ande.args(command.replace("URL", &url).split(' ')).current_dir(&dir).env_remove("ANDE_CONFIG");
    let output = tokio::process::Command::from(ande).output().await.unwrap();
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success(), "{command}: {error}");
    error
}

#[tokio::test]
async fn commands_reject_a_response_above_its_limit() {
    for command in [
        "bridge status --node URL --l1-rpc URL".to_owned(),
        format!("validator list --l1-rpc URL --consensus {}", Address::repeat_byte(1)),
        "init follower URL --l1-rpc URL --dir node".to_owned(),
        "healthcheck --url URL --timeout 60s".to_owned(),
        format!("tx {} --node URL --timeout 60s", B256::ZERO),
    ] {
        let error = error_of(Router::new(), &command).await;
        assert!(error.contains("is too large to read within"), "{command}: {error}");
    }
}

#[tokio::test]
async fn a_padded_genesis_or_network_file_is_not_parsed() {
    let consensus = Address::repeat_byte(1);
    let status = json!({ "result": { "l1": { "consensus": consensus } } }).to_string();
    let node = Router::new().route("/", post(async move || status));
    for source in [format!("URL --consensus {consensus}"), "--network URL/network.json".into()] {
        let command = format!("init follower {source} --l1-rpc URL --dir node");
        let error = error_of(node.clone(), &command).await;
        assert!(error.contains("too many JSON values"), "{command}: {error}");
    }
}

#[tokio::test]
async fn healthcheck_does_not_repeat_a_long_reason() {
    let unready = async || (StatusCode::SERVICE_UNAVAILABLE, ZEROS.as_str());
    let node = Router::new().route("/readyz", axum::routing::get(unready));
    let error = error_of(node, "healthcheck --url URL --timeout 60s").await;
    assert!(error.contains("not ready") && error.len() < 1000, "{} bytes", error.len());
}
