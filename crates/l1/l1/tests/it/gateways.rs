//! Sending transactions through proxies and L1 clients that behave unlike anvil.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::Decodable2718 as _,
    primitives::{B256, Bytes},
};
use ande_l1::{
    Broadcast, L1Client, Outgoing, TxConfig, TxError, TxManager, TxRequest,
    test_support::{L1_CHAIN_ID, Liar, Lie, eventually},
};
use axum::{Json, routing::post};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use url::Url;

use crate::transactions::{Setup, nothing, quick};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Starts a proxy. `script` sees each request with the upstream's response, and may change the
/// response. Transactions do not reach the upstream, and are accepted unless `script` objects.
async fn scripted(
    upstream: Url,
    script: impl Fn(&str, &Value, &mut Result<Value, &'static str>) + Send + Sync + 'static,
) -> Url {
    let (script, upstream) = (Arc::new(script), client(&[upstream], TIMEOUT));
    let handler = move |Json(request): Json<Value>| async move {
        let method: &'static str = request["method"].as_str().unwrap().to_owned().leak();
        let params = request["params"].as_array().cloned().unwrap_or_default();
        let mut result = Ok(match method {
            "eth_sendRawTransaction" => json!(B256::ZERO),
            _ => upstream.request(method, params).await.unwrap(),
        });
        script(method, &request["params"][0], &mut result);
        Json(match result {
            Ok(result) => json!({"jsonrpc": "2.0", "id": request["id"], "result": result}),
            Err(message) => json!({"jsonrpc": "2.0", "id": request["id"],
                "error": {"code": -32_000, "message": message}}),
        })
    };
    let (listener, url) = listen().await;
    tokio::spawn(axum::serve(listener, post(handler).into_make_service()).into_future());
    url
}

async fn listen() -> (tokio::net::TcpListener, Url) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    (listener, url)
}

fn client(urls: &[Url], timeout: Duration) -> L1Client {
    L1Client::new(urls, L1_CHAIN_ID, timeout).unwrap()
}

fn manager(setup: &Setup, url: Url, config: TxConfig) -> TxManager {
    TxManager::new(client(&[url], TIMEOUT), setup.store.clone(), &setup.sender.key, config)
}

fn decoded(raw: &Value) -> TxEnvelope {
    let raw: Bytes = serde_json::from_value(raw.clone()).unwrap();
    TxEnvelope::decode_2718(&mut raw.as_ref()).unwrap()
}

#[tokio::test]
async fn a_size_limit_is_a_rejection_with_a_remedy_until_it_is_raised() {
    let setup = Setup::new().await;
    let proxy = Liar::start(setup.l1.anvil.url()).await;
    proxy.tell(Lie::BodyLimit(100_000));
    let manager = manager(&setup, proxy.url(), quick());
    let large = TxRequest { input: vec![0; 60_000].into(), gas_limit: None, ..nothing(None) };
    // Without a gas limit, the estimate is the first request that is too large.
    for gas_limit in [None, Some(1_000_000), Some(1_000_001), Some(1_000_002)] {
        let error =
            manager.send("large", &TxRequest { gas_limit, ..large.clone() }).await.unwrap_err();
        let named = matches!(&error, TxError::Refused(why) if why.contains("client_max_body_size"));
        assert!(named, "{error}");
    }
    assert_eq!(setup.store.l1_txs_for("large").await.unwrap().len(), 1, "the journal grows");
    assert!(manager.client().endpoints()[0].size_limit.is_some());

    let down = format!("http://127.0.0.1:{}", ande_test_ports::reserve().unwrap());
    let two = client(&[proxy.url(), down.parse().unwrap()], TIMEOUT);
    let sent = two.broadcast(Outgoing { hash: B256::ZERO, raw: &large.input, is_repeated: false });
    assert!(matches!(sent.await, Broadcast::Unclear(_)), "the other endpoint may have it");
    assert_eq!(two.probe_size_limits(200_000).await.len(), 1, "an outage is no size limit");

    proxy.tell(Lie::None);
    assert_eq!(manager.send("large", &large).await.unwrap().nonce, 0);
    assert_eq!(manager.client().probe_size_limits(1_700_000).await, []);
}

#[tokio::test]
async fn a_server_that_hangs_up_on_large_requests_has_a_size_limit() {
    let (listener, url) = listen().await;
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while request.len() < 1_000 && !request.ends_with(b"}") {
                request.push(stream.read_u8().await.unwrap());
            }
            if request.ends_with(b"}") {
                let response = "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n\
                    {\"jsonrpc\":\"2.0\",\"id\":0,\"result\":\"0x7a69\"}";
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        }
    });
    assert_eq!(client(&[url], TIMEOUT).probe_size_limits(1_700_000).await.len(), 1);
}

#[tokio::test]
async fn a_large_transaction_gets_more_time_and_is_not_uploaded_twice() {
    const SHORT: Duration = Duration::from_secs(2);
    let uploads = Arc::new(AtomicUsize::new(0));
    let seen = uploads.clone();
    let slow_link = move |Json(request): Json<Value>| async move {
        let result = match request["method"].as_str().unwrap() {
            "eth_chainId" => json!("0x7a69"),
            "eth_getTransactionByHash" => json!((seen.load(Relaxed) > 0).then(|| json!({}))),
            _ => {
                tokio::time::sleep(SHORT + SHORT / 10).await;
                seen.fetch_add(1, Relaxed);
                json!(B256::ZERO)
            }
        };
        Json(json!({"jsonrpc": "2.0", "id": request["id"], "result": result}))
    };
    let (listener, url) = listen().await;
    tokio::spawn(axum::serve(listener, post(slow_link).into_make_service()).into_future());
    let (client, raw) = (client(&[url], SHORT), Bytes::from(vec![0; 825_000]));
    for _ in 0..2 {
        let outgoing = Outgoing { hash: B256::ZERO, raw: &raw, is_repeated: true };
        assert_eq!(client.broadcast(outgoing).await, Broadcast::Accepted);
    }
    assert_eq!(uploads.load(Relaxed), 1);
}

#[tokio::test]
async fn already_known_after_a_rejection_counts_only_if_the_endpoint_has_the_transaction() {
    let setup = Setup::new().await;
    let sends = AtomicUsize::new(0);
    let nethermind = scripted(setup.l1.anvil.url(), move |method, _, result| match method {
        "eth_sendRawTransaction" if sends.fetch_add(1, Relaxed) == 0 => *result = Err("FeeTooLow"),
        "eth_sendRawTransaction" => *result = Err("AlreadyKnown"),
        "eth_getTransactionByHash" if sends.load(Relaxed) > 2 => *result = Ok(json!({})),
        _ => {}
    });
    let (client, raw) = (client(&[nethermind.await], TIMEOUT), Bytes::new());
    for expected in [Broadcast::Underpriced, Broadcast::Underpriced, Broadcast::Accepted] {
        let outgoing = Outgoing { hash: B256::ZERO, raw: &raw, is_repeated: true };
        assert_eq!(client.broadcast(outgoing).await, expected);
    }
}

#[tokio::test]
async fn a_rejected_replacement_is_followed_by_one_that_besu_accepts() {
    const BASE_FEE: u64 = 3_000_000_000;
    let setup = Setup::new().await;
    // Hash and effective gas price of each accepted transaction.
    let accepted = Arc::new(Mutex::new(Vec::<(B256, u128)>::new()));
    let pool = accepted.clone();
    let besu = scripted(setup.l1.anvil.url(), move |method, param, result| match method {
        "eth_getBlockByNumber" => {
            result.as_mut().unwrap()["baseFeePerGas"] = json!(format!("{BASE_FEE:#x}"));
        }
        "eth_feeHistory" => *result = Err("no history"),
        "eth_sendRawTransaction" => {
            let (sent, mut pool) = (decoded(param), pool.lock().unwrap());
            let price = sent.effective_gas_price(Some(BASE_FEE));
            match pool.last().copied() {
                Some((hash, _)) if hash == *sent.tx_hash() => *result = Err("Known transaction"),
                Some((_, old)) if price * 10 < old * 11 => {
                    *result = Err("Replacement transaction underpriced");
                }
                _ => pool.push((*sent.tx_hash(), price)),
            }
        }
        // anvil's own suggestion is so high that the first replacement would succeed.
        "eth_maxPriorityFeePerGas" => *result = Ok(json!("0x0")),
        _ => {}
    });
    let config = TxConfig {
        rebroadcast_after: Duration::ZERO,
        resubmit_after: Duration::from_secs(1),
        ..quick()
    };
    let (manager, request) = (manager(&setup, besu.await, config), nothing(None));
    let replaced = async || accepted.lock().unwrap().get(1).map(|(hash, _)| *hash);
    let second = tokio::select! {
        outcome = manager.send("stuck", &request) => panic!("{outcome:?}"),
        hash = eventually("a replacement is accepted", replaced) => hash,
    };
    let rows = setup.store.l1_txs_for("stuck").await.unwrap();
    assert_eq!(rows.iter().rev().position(|row| row.hash == second), Some(2));
}

#[tokio::test]
async fn the_spare_gas_covers_a_launch_under_amsterdam() {
    let setup = Setup::new().await;
    let amsterdam = scripted(setup.l1.anvil.url(), |method, _, result| {
        if method == "eth_getBlockByNumber" {
            result.as_mut().unwrap()["blockAccessListHash"] = json!(B256::ZERO);
        }
    });
    let manager = manager(&setup, amsterdam.await, quick());
    let request = TxRequest { gas_limit: None, ..nothing(None) };
    manager.turn().await.queue(&[], "call", &request).await.unwrap();
    let row = setup.store.l1_txs_for("call").await.unwrap().remove(0);
    // An account, the code of 16 validators and four storage slots, at 1,530 gas per byte.
    let launch = 1_017_000 + 4 * 64 * 1_530;
    assert!(decoded(&json!(row.raw)).gas_limit() > 21_000 + launch);
}

#[tokio::test]
async fn reads_wait_briefly_for_a_rate_limit_and_long_when_told_to() {
    let setup = Setup::new().await;
    let provider = Liar::start(setup.l1.anvil.url()).await;
    let client = client(&[provider.url()], TIMEOUT).by_majority();
    provider.tell(Lie::Gateway);
    assert!(client.latest_block().await.is_err());
    assert!(provider.asked() > 2, "the request is repeated");
    client.wait_out_rate_limits();
    let enough = provider.asked() + 6;
    let lift = async {
        eventually("retries", async || (provider.asked() >= enough).then_some(())).await;
        provider.tell(Lie::None);
    };
    let (block, code, receipt, ()) = tokio::join!(
        client.latest_block(),
        client.code(setup.l1.consensus),
        client.receipt(B256::ZERO),
        lift
    );
    assert!(block.is_ok() && code.is_ok() && receipt.is_ok(), "{block:?} {receipt:?}");
}
