//! Many clients send large request bodies to a validator and never finish them.

// Peak memory is read from /proc.
#![cfg(target_os = "linux")]

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use ande_client::wait::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    task::JoinSet,
};

/// Connections, unless `UPLOADS` has another number. Their bodies together are larger than `MEMORY_MIB`.
const UPLOADS: usize = 250;
/// The default of `rpc.body_bytes`.
const BODY: usize = 5 << 20;
/// Bound for the peak resident memory of the validator.
const MEMORY_MIB: u64 = 1024;
/// Pause before a rejected client connects again, as `retry-after` asks.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const BLOCKS: u64 = 10;
const LIMIT: Duration = Duration::from_secs(120);

/// Sends all of `request`, and returns whether the response has status 429.
async fn is_rejected(port: u16, request: &[u8]) -> io::Result<bool> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    let (mut reading, mut writing) = stream.split();
    let mut status = [0; 12];
    // The write fails when the node responds and closes the connection first.
    let (_, read) = tokio::join!(writing.write_all(request), reading.read_exact(&mut status));
    read.map(|_| &status == b"HTTP/1.1 429")
}

fn peak_memory_mib(pid: u32) -> Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib =
        line.and_then(|line| line.trim().strip_suffix(" kB")).wrap_err("the node has ended")?;
    Ok(kib.parse::<u64>()? >> 10)
}

#[tokio::test]
async fn a_validator_goes_on_voting_and_posting_beside_unfinished_uploads() -> Result<()> {
    let uploads = std::env::var("UPLOADS").map_or(Ok(UPLOADS), |count| count.parse())?;
    // Every block and every batch needs the signatures of both.
    let plan = Plan { stakes: vec![1000; 2], rotation: 5, ..Plan::brisk() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let node = cluster.node(0)?;
            let (port, pid) = (node.ports().rpc, node.pid().wrap_err("not started")?);
            let before = peak_memory_mib(pid)?;
            let head = format!("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: {BODY}\r\n\r\n");
            let request: Arc<[u8]> = [head.into_bytes(), vec![b' '; BODY - 1]].concat().into();
            let rejected = Arc::new(AtomicUsize::new(0));
            let mut clients = JoinSet::<()>::new();
            for _ in 0..uploads {
                let (request, rejected) = (request.clone(), rejected.clone());
                clients.spawn(async move {
                    loop {
                        let is_429 = is_rejected(port, &request).await.unwrap_or(false);
                        rejected.fetch_add(is_429.into(), SeqCst);
                        tokio::time::sleep(RETRY_AFTER).await;
                    }
                });
            }
            let within_memory = || {
                let (peak, rejected) = (peak_memory_mib(pid)?, rejected.load(SeqCst));
                ensure!(peak < MEMORY_MIB, "{peak} MiB resident, {rejected} uploads rejected");
                Ok(peak)
            };
            wait_until("every client gets status 429", LIMIT, async || {
                within_memory()?;
                Ok((rejected.load(SeqCst) >= uploads).then_some(()))
            })
            .await?;

            // A small call of a new client, during the flood.
            let rpc = ande_client::rpc::Rpc::new(node.rpc_url(), LIMIT)?;
            let posted = async || cluster.counter(0, "l2_settlement_included_total").await;
            let (height, batches) = (rpc.height().await?, posted().await?);
            wait_until("the validator votes and posts", LIMIT, async || {
                within_memory()?;
                let has_voted = rpc.height().await? >= height + BLOCKS;
                Ok((has_voted && posted().await? > batches).then_some(()))
            })
            .await?;
            cluster.say(&format!(
                "{uploads} connections: {} responses 429, {} blocks, {} batches posted by the \
                 validator, peak memory {before} MiB before and {} MiB after",
                rejected.load(SeqCst),
                rpc.height().await? - height,
                posted().await? - batches,
                within_memory()?,
            ));
            Ok(())
        })
        .await
}
