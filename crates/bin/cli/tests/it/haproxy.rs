//! The load balancer's configuration, of the real contracts on anvil and of given nodes.

use std::{
    fs::File,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use ande_l1::test_support::{Plan, TestL1, TestValidator};
use serde_json::Value;

const PLAN: Plan = Plan { rotation: 5, windows: 4, min_validators: 2 };

/// Runs `ande haproxy render`; what it printed on both outputs, and whether it was content.
fn render(words: &[&str]) -> (bool, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_ande"))
        .args(["haproxy", "render"])
        .args(words)
        .env_remove("ANDE_CONFIG")
        .env_remove("CONSENSUS_RPC_URL")
        .output()
        .unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.success(), text(&output.stdout), text(&output.stderr))
}

#[tokio::test(flavor = "multi_thread")]
async fn validators_are_balanced_and_hostile_endpoints_left_out() {
    let l1 = TestL1::start(PLAN).await;
    // Of what the contract takes: it refuses other schemes, spaces and quotes itself.
    let endpoints = [
        "https://one.example",
        "http://two.example:8545/",
        "http://127.0.0.1:8404",
        "http://four.example/rpc",
        "http://two.example:8545",
        "https://1.1.1.1:8545",
    ];
    let mut signers = Vec::new();
    for (number, endpoint) in (1..).zip(endpoints) {
        let validator = TestValidator::new(number, endpoint);
        l1.register(&validator).await;
        signers.push(validator.key.address().to_string());
    }
    let (url, consensus) = (l1.anvil.url().to_string(), l1.consensus.to_string());
    let place = ["--l1-rpc", url.as_str(), "--consensus", consensus.as_str()];

    let (ok, out, err) = render(&[&place[..], &["--json"]].concat());
    assert!(ok, "{err}");
    let answer: Value = serde_json::from_str(&out).unwrap();
    let names: Vec<_> = answer["nodes"].as_array().unwrap().iter().map(|n| &n["name"]).collect();
    assert_eq!(names, [&signers[0], &signers[1]]);
    assert_eq!(answer["nodes"][0]["rpc"], "one.example:443");
    assert_eq!(answer["nodes"][0]["tls"], true);
    let skipped = answer["skipped"].as_array().unwrap();
    let reasons: Vec<_> = skipped.iter().map(|it| it["validator"].as_u64().unwrap()).collect();
    assert_eq!(reasons, [3, 4, 5, 6]);
    assert!(skipped[2]["reason"].as_str().unwrap().contains("registered it first"), "{skipped:?}");
    let config = answer["config"].as_str().unwrap();
    assert!(!config.contains("four.example") && !config.contains("127.0.0.1:8404 "), "{config}");
    assert!(err.contains("validator 4 is skipped") && err.contains("has a path"), "{err}");

    // The same text without --json, and in a file; private addresses only when asked for.
    let (ok, text, _) = render(&place);
    assert!(ok && text == config, "{text}");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("haproxy.cfg");
    let out = ["--allow-private", "--out", file.to_str().unwrap()];
    let (ok, said, err) = render(&[&place[..], &out].concat());
    assert!(ok && said.contains("with 3 nodes"), "{said}{err}");
    let written = std::fs::read_to_string(&file).unwrap();
    assert!(written.contains(" 127.0.0.1:8404 ") && !written.contains("four.example"), "{written}");
    accepted(&file);
}

#[test]
fn given_nodes_are_balanced_and_mistakes_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("haproxy.cfg");
    let nodes = [
        "--node",
        "node-1=http://10.0.0.1:8545",
        "--node",
        "node-2=http://10.0.0.2:8545,ws://10.0.0.2:8546",
    ];
    let (ok, _, err) = render(&[&nodes[..], &["--out", file.to_str().unwrap()]].concat());
    assert!(ok, "{err}");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains("server node-2 10.0.0.2:8546 track be_write/node-2"), "{text}");
    accepted(&file);

    for (words, complaint) in [
        (&["--node", "http://10.0.0.1"][..], "expected NAME=URL"),
        (&["--node", "a=ftp://x"], "not an http or https URL"),
        (&["--node", "a b=http://x"], "is not a valid value"),
        (&["--node", "a=http://x", "--node", "a=http://y"], "two nodes are called"),
        (&["--node", "a=http://x", "--tls-bind", "0.0.0.0:443"], "--tls-certs"),
        (&[], "--config or --l1-rpc"),
    ] {
        let (ok, _, err) = render(words);
        assert!(!ok && err.contains(complaint), "{words:?}: {err}");
    }
    let (ok, help, _) = render(&["--help"]);
    assert!(ok && help.contains("Examples:"), "{help}");
}

/// A node that takes three seconds for calls that say "slow".
struct SlowNode {
    port: u16,
    asked: Arc<Mutex<Vec<String>>>,
}

impl SlowNode {
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let asked = Arc::default();
        let seen = Arc::clone(&asked);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let seen = Arc::clone(&seen);
                std::thread::spawn(move || answer(stream, &seen));
            }
        });
        Self { port, asked }
    }
}

/// Answers one request and closes.
fn answer(mut stream: TcpStream, seen: &Mutex<Vec<String>>) {
    let (mut request, mut buffer) = (String::new(), [0; 4096]);
    let body = loop {
        let Ok(count @ 1..) = stream.read(&mut buffer) else { return };
        request.push_str(&String::from_utf8_lossy(&buffer[..count]));
        let Some((head, body)) = request.split_once("\r\n\r\n") else { continue };
        let length = head
            .lines()
            .find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
        if body.len() >= length.unwrap_or(0) {
            break body.to_owned();
        }
    };
    if request.contains("slow") {
        std::thread::sleep(Duration::from_secs(3));
    }
    if !body.is_empty() {
        seen.lock().unwrap().push(body);
    }
    let _ =
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\n{}");
}

/// Ends the load balancer with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test]
async fn clients_stay_with_a_node_and_what_executes_has_its_time_and_runs_once() {
    let Some(haproxy) = installed() else { return };
    let nodes = [SlowNode::start(), SlowNode::start()];
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("haproxy.cfg");
    let [rpc, ws, stats] =
        [(); 3].map(|()| format!("127.0.0.1:{}", ande_test_ports::reserve().unwrap()));
    let places = [1, 2].map(|n| format!("node-{n}=http://127.0.0.1:{}", nodes[n - 1].port));
    let words = ["--node", &places[0], "--node", &places[1], "--out", file.to_str().unwrap()];
    let binds = ["--rpc-bind", &rpc, "--ws-bind", &ws, "--stats-bind", &stats];
    let (ok, _, err) = render(&[&words[..], &binds].concat());
    assert!(ok, "{err}");
    let mut command = Command::new(haproxy);
    let log = dir.path().join("log");
    command.arg("-f").arg(&file).stdout(File::create(&log).unwrap()).stderr(Stdio::null());
    let _running = Running(command.spawn().unwrap());

    ande_net::http_client::install_tls();
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let ask = async |body: &'static str| {
        let answer = http.post(format!("http://{rpc}")).body(body).send().await?;
        let headers = answer.headers().clone();
        let status = answer.status().as_u16();
        reqwest::Result::Ok((status, headers, answer.text().await?))
    };
    let deadline = Instant::now() + Duration::from_secs(30);
    while !matches!(ask("{\"method\":\"eth_chainId\"}").await, Ok((200, ..))) {
        assert!(Instant::now() < deadline, "the load balancer does not serve");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    // Clients open connections that they need only later.
    let mut spare = TcpStream::connect(&rpc).unwrap();
    for body in [
        "{\"method\":\"eth_call\",\"params\":[\"slow\"]}",
        "{\"method\":\"eth_newFilter\",\"params\":[\"slow\"]}",
        "{\"method\":\"ots_traceTransaction\",\"params\":[\"slow\"]}",
        " [{\"method\":\"eth_chainId\"},{\"method\":\"eth_getLogs\",\"params\":[\"slow\"]}]",
    ] {
        assert_eq!(ask(body).await.unwrap().0, 200, "{body}");
        let times = nodes.iter().flat_map(|node| node.asked.lock().unwrap().clone());
        assert_eq!(times.filter(|asked| asked == body).count(), 1, "{body}");
    }
    // A follower behind it waits for the next block.
    let block = http.get(format!("http://{rpc}/blocks/7?wait=slow")).send().await.unwrap();
    assert_eq!(block.status().as_u16(), 200);
    spare.write_all(b"GET /status HTTP/1.1\r\nhost: lb\r\n\r\n").unwrap();
    let mut status = [0; 12];
    spare.read_exact(&mut status).unwrap();
    assert_eq!(String::from_utf8_lossy(&status), "HTTP/1.1 404");
    // What the load balancer itself says can be read by clients, and by pages.
    let (status, headers, text) = ask("{\"method\":\"admin_drain\"}").await.unwrap();
    let answer: Value = serde_json::from_str(&text).unwrap();
    assert_eq!((status, &answer["error"]["code"]), (403, &serde_json::json!(-32601)));
    assert_eq!(headers["access-control-allow-origin"], "*");
    let around = http.post(format!("http://{ws}")).body("{\"method\":\"admin_drain\"}");
    assert_eq!(around.send().await.unwrap().status().as_u16(), 426);

    // The node that has the transactions tells the next nonce.
    let write = "{\"method\":\"eth_sendRawTransaction\"}";
    for body in [write, write, "{\"method\":\"eth_getTransactionCount\"}"] {
        assert_eq!(ask(body).await.unwrap().0, 200);
    }
    assert_eq!(nodes.iter().filter(|node| !node.asked.lock().unwrap().is_empty()).count(), 1);
    // The log names who floods.
    let deadline = Instant::now() + Duration::from_secs(60);
    while !std::fs::read_to_string(&log).unwrap().contains(" 429 ") {
        assert!(Instant::now() < deadline, "no refusal is logged");
        ask(write).await.unwrap();
    }
}

/// What an operator has in front of nodes: TLS, and an answer only for their host names.
const FRONT: &str = "
global
defaults
    mode http
    timeout client 5s
    timeout server 5s
    timeout connect 5s
frontend fe
    bind 127.0.0.1:{port} ssl crt {dir}/both.pem
    http-request return status 200 if { hdr(host) one.example:{port} }
    http-request return status 200 if { hdr(host) two.example:{port} }
    http-request return status 404
";

#[tokio::test]
async fn nodes_behind_a_front_with_several_names_serve() {
    let Some(haproxy) = installed() else { return };
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().display();
    let names = "subjectAltName=DNS:one.example,DNS:two.example";
    let files = [format!("{root}/key.pem"), format!("{root}/cert.pem")];
    let made = Command::new("openssl")
        .args([
            "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext", names,
        ])
        .args(["-keyout", &files[0], "-out", &files[1]])
        .output()
        .unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let both = files.each_ref().map(|file| std::fs::read_to_string(file).unwrap()).concat();
    std::fs::write(dir.path().join("both.pem"), both).unwrap();
    let ports = [(); 4].map(|()| ande_test_ports::reserve().unwrap().to_string());
    let [port, rpc, ws, stats] = &ports;
    let [rpc, ws, stats] = [rpc, ws, stats].map(|port| format!("127.0.0.1:{port}"));
    let start = |name: &str, text: &str| {
        let file = dir.path().join(name);
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(haproxy);
        command.arg("-f").arg(&file).stdout(Stdio::null()).stderr(Stdio::null());
        Running(command.spawn().unwrap())
    };
    let front = FRONT.replace("{port}", port).replace("{dir}", &root.to_string());
    let _front = start("front.cfg", &front);

    let nodes = ["first=https://one.example", "second=https://two.example"]
        .map(|it| format!("{it}:{port}"));
    let binds = ["--rpc-bind", &rpc, "--ws-bind", &ws, "--stats-bind", &stats];
    let (ok, text, err) =
        render(&[&["--node", &nodes[0], "--node", &nodes[1]][..], &binds].concat());
    assert!(ok, "{err}");
    // Nobody knows the names and the authority.
    let known = ["one", "two"].iter().fold(text, |text, name| {
        text.replace(&format!(" {name}.example:{port} ssl"), &format!(" 127.0.0.1:{port} ssl"))
    });
    let _running = start("haproxy.cfg", &known.replace("@system-ca", &files[1]));

    ande_net::http_client::install_tls();
    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let write = "{\"method\":\"eth_sendRawTransaction\"}";
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let answer = http.post(format!("http://{rpc}")).body(write).send().await;
        let status = answer.map(|answer| answer.status().as_u16());
        if matches!(status, Ok(200)) {
            break;
        }
        assert!(Instant::now() < deadline, "{status:?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn installed() -> Option<&'static str> {
    ["/usr/sbin/haproxy", "/usr/local/sbin/haproxy", "/usr/bin/haproxy"]
        .into_iter()
        .find(|program| Path::new(program).is_file())
}

/// HAProxy takes the file, where it is installed.
fn accepted(file: &Path) {
    let Some(haproxy) = installed() else { return };
    let output = Command::new(haproxy).arg("-c").arg("-f").arg(file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
