use ande_util::telemetry::Metrics;
use axum::{Extension, routing::get};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::*;
use crate::http_server::capacity::STALL_TIMEOUT;

const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
/// `GET /` and `POST /` in HPACK.
const GET: [u8; 3] = [0x82, 0x86, 0x84];
const POST: [u8; 3] = [0x83, 0x86, 0x84];
/// SETTINGS_INITIAL_WINDOW_SIZE = 0: the server may send no body.
const NO_WINDOW: [u8; 6] = [0, 4, 0, 0, 0, 0];
const LIMIT: Duration = Duration::from_secs(30);

async fn start(limits: Limits) -> (std::net::SocketAddr, Metrics) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, metrics) = (listener.local_addr().unwrap(), Metrics::new());
    let read = async |Extension(client): Extension<Client>, request: Request| {
        let (parts, body) = request.into_parts();
        format!("{:?}", client.read_body(&parts.headers, body).await.err())
    };
    let server = Server {
        front: Router::new().route("/", get(async || "ok").post(read)),
        limits,
        budget: AnswerBudget::new(0),
        open: metrics.rpc_connections.clone(),
        shed: metrics.rpc_shed.clone(),
        shutdown: CancellationToken::new(),
    };
    tokio::spawn(server.run(vec![listener]));
    (address, metrics)
}

async fn send(client: &mut TcpStream, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    let length = (payload.len() as u32).to_be_bytes();
    let frame = [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat();
    client.write_all(&frame).await.unwrap();
}

async fn http_2(address: std::net::SocketAddr, settings: &[u8]) -> TcpStream {
    let mut client = TcpStream::connect(address).await.unwrap();
    client.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    send(&mut client, SETTINGS, 0, 0, settings).await;
    client
}

/// Payload of the next frame of HTTP/2 that is of this kind; none when the connection has ended.
async fn frame(client: &mut TcpStream, kind: u8) -> Option<Vec<u8>> {
    let next = async {
        loop {
            let mut head = [0; 9];
            client.read_exact(&mut head).await.ok()?;
            let mut payload = vec![0; u16::from_be_bytes([head[1], head[2]]).into()];
            client.read_exact(&mut payload).await.ok()?;
            if head[3] == kind {
                return Some(payload);
            }
        }
    };
    tokio::time::timeout(LIMIT, next).await.expect("neither that frame nor an end")
}

async fn later(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

#[tokio::test]
async fn a_client_of_http_2_that_answers_no_ping_loses_its_connection() {
    const DATA: u8 = 0;
    let mut client = http_2(start(Limits::default()).await.0, &[]).await;
    send(&mut client, HEADERS, END_STREAM | END_HEADERS, 1, &GET).await;
    assert_eq!(frame(&mut client, DATA).await.unwrap(), b"ok");

    for is_pinged in [true, false] {
        later(IDLE_TIMEOUT + Duration::from_secs(1)).await;
        assert_eq!(frame(&mut client, PING).await.is_some(), is_pinged);
    }
}

#[tokio::test]
async fn an_http_2_client_that_reads_no_response_loses_its_connection() {
    let (address, metrics) = start(Limits::default()).await;
    let mut client = http_2(address, &NO_WINDOW).await;
    send(&mut client, HEADERS, END_STREAM | END_HEADERS, 1, &GET).await;
    frame(&mut client, HEADERS).await.unwrap();
    later(STALL_TIMEOUT).await;
    assert_eq!(frame(&mut client, HEADERS).await, None);
    assert_eq!(metrics.rpc_shed.get(&Shed::SlowResponse.labels()), 1);
}

#[tokio::test]
async fn http_2_streams_have_a_common_limit_and_each_connection_has_one() {
    let (address, metrics) = start(Limits::default()).await;
    let mut greedy = Vec::new();
    for _ in 0..6 {
        let mut client = http_2(address, &[]).await;
        for stream in 0..200 {
            send(&mut client, HEADERS, END_HEADERS, 2 * stream + 1, &POST).await;
        }
        greedy.push(client);
    }
    let rejected = async {
        while metrics.rpc_shed.get(&Shed::Streams.labels()) < 6 * 199 - 1024 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(LIMIT, rejected).await.unwrap();
    let mut honest = http_2(address, &[]).await;
    send(&mut honest, HEADERS, END_STREAM | END_HEADERS, 1, &GET).await;
    const STATUS_200: u8 = 0x88;
    assert_eq!(frame(&mut honest, HEADERS).await.unwrap()[0], STATUS_200);
}

#[tokio::test]
async fn a_connection_beyond_the_limit_gets_one_response() {
    let (address, _) = start(Limits { connections: 0, ..Limits::default() }).await;
    let mut client = TcpStream::connect(address).await.unwrap();
    client.write_all(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    let mut response = String::new();
    tokio::time::timeout(LIMIT, client.read_to_string(&mut response)).await.unwrap().unwrap();
    assert!(response.contains("connection: close") && response.ends_with("ok"), "{response}");
}
