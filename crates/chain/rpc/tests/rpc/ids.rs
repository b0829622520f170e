//! The ids of calls.

use std::time::{Duration, Instant};

use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio_tungstenite::{connect_async, tungstenite::Message};

use crate::fixture::{Node, transfer};

#[tokio::test]
async fn every_id_comes_back() {
    let node = Node::start().await;
    for id in ["1", "\"a\"", "null", "-1", "0.5", "18446744073709551616", "true"] {
        let call = format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"eth_chainId"}}"#);
        let wanted = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":"0x181e"}}"#);
        assert_eq!(node.post(call.clone()).await.text().await.unwrap(), wanted);
        let batch = node.post(format!("[{call}]")).await.text().await.unwrap();
        assert_eq!(batch, format!("[{wanted}]"));
    }
    for none in ["{}", "[1]"] {
        let call = format!(r#"{{"jsonrpc":"2.0","id":{none},"method":"eth_chainId"}}"#);
        let answer: Value = node.post(call).await.json().await.unwrap();
        assert_eq!((&answer["id"], &answer["error"]["code"]), (&Value::Null, &json!(-32600)));
    }
}

#[tokio::test]
async fn no_transaction_is_dropped_for_its_id() {
    let node = Node::start().await;
    let call = |id: Value, nonce| {
        let mut call = json!({
            "jsonrpc": "2.0", "method": "eth_sendRawTransaction", "params": [transfer(11, nonce)],
        });
        if !id.is_null() {
            call["id"] = id;
        }
        call.to_string()
    };
    let answer: Value = node.post(call(json!(-1), 0)).await.json().await.unwrap();
    assert!(answer["result"].is_string(), "{answer}");
    // Whoever gives no id wants the deed and no answer.
    assert_eq!(node.post(call(Value::Null, 1)).await.text().await.unwrap(), "null");
    assert_eq!(node.pool.order.lock().unwrap().len(), 2);

    let mut socket = connect_async(format!("ws://{}", node.ws)).await.unwrap().0;
    let subscribe = json!({"jsonrpc": "2.0", "method": "eth_subscribe", "params": ["newHeads"]});
    let batch = format!("[{},{subscribe},{}]", call(Value::Null, 2), call(json!(7), 3));
    for message in [subscribe.to_string(), call(Value::Null, 4), batch] {
        socket.send(Message::text(message)).await.unwrap();
    }
    let answer: Value = loop {
        if let Message::Text(text) = socket.next().await.unwrap().unwrap() {
            break serde_json::from_str(&text).unwrap();
        }
    };
    assert_eq!((&answer[0]["id"], &answer[1]), (&json!(7), &Value::Null), "{answer}");
    let deadline = Instant::now() + Duration::from_secs(30);
    while node.pool.order.lock().unwrap().len() < 5 {
        assert!(Instant::now() < deadline, "a transaction without an id was dropped");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
