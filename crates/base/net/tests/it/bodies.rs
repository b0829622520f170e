//! The size limits of response bodies.

use ande_net::http_client::{body, json_body, parsed_size, response_limit};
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
