//! The size limits of response bodies.

use std::time::Duration;

use ande_net::http_client::{BodyError, body, json_body, parsed_size, response_limit, within};
use axum::{Router, http::HeaderMap, routing::get};
use serde_json::json;

fn response(text: &str) -> reqwest::Response {
    http::Response::new(text.to_owned()).into()
}

#[tokio::test]
async fn a_body_ends_at_its_limit() {
    assert_eq!(body(response("[0,0]"), 5).await.unwrap(), b"[0,0]");
    assert!(body(response("[0,0]"), 4).await.is_err());
    let size = 5 + 128 + 32;
    assert_eq!(json_body(response("[0,0]"), size).await.unwrap(), b"[0,0]");
    assert!(json_body(response("[0,0]"), size - 1).await.is_err());
}

#[tokio::test]
async fn a_client_names_itself_and_limits_the_decompressed_size() {
    // 10,000 times the digit 0.
    const GZIP: &[u8] = &alloy_primitives::hex!(
        "1f8b0800000000000203edc1010d000000c2a04aef9fce1c6e40010000000000000000c0bf016958180a10270000"
    );
    let serve = async |headers: HeaderMap| {
        assert!(headers["user-agent"].as_bytes().starts_with(b"ande/"));
        ([("content-encoding", "gzip")], GZIP)
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url: url::Url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(axum::serve(listener, Router::new().route("/", get(serve))).into_future());
    let http = within([&url], Duration::from_secs(30)).build().unwrap();
    let read = async |limit| body(http.get(url.clone()).send().await.unwrap(), limit).await;
    assert_eq!(read(10_000).await.unwrap(), [b'0'; 10_000]);
    assert!(matches!(read(9_999).await, Err(BodyError::TooLarge(_))));
}

#[test]
fn only_values_outside_strings_count() {
    for (json, extra) in [
        (r#""[{,,""#, 0),
        (r#""\",[""#, 0),
        (r#""\\",["#, 32 + 128),
        (r#"{"a":[1,2],"b":{}}"#, 2 * 32 + 3 * 128),
        (r#"["unfinished,\"#, 128),
    ] {
        assert_eq!(parsed_size(json.as_bytes()), json.len() + extra, "{json}");
    }
}

#[test]
fn a_block_with_transactions_has_a_higher_limit() {
    let limit = |is_full| response_limit("eth_getBlockByNumber", &json!(["latest", is_full]));
    assert_eq!((limit(false), limit(true)), (16 << 20, 64 << 20));
}
