//! Independent execution clients take the blocks before, at and after each fork, with equal hashes.

use std::{sync::Arc, time::Duration};

use ande_execution::{
    ClientTimeouts, EvmGenesis, ExecutionClient, ExecutionClientExecutor, ExecutionClientVerdict,
    ExecutionError, Executor as _, Payload, PayloadSource, PayloadStatus, Recovery,
};
use ande_primitives::forks::Fork;
use async_trait::async_trait;

use crate::{
    common::{Node, with_header},
    engine_api_common::{
        ethereumjs::EthereumJs,
        ethrex::Ethrex,
        fork_workload::{ForkWorkload, KINDS},
        genesis_with_forks,
    },
    engine_api_differential::number,
};

const PER_BLOCK: u64 = 50;
/// Blocks are two seconds apart: this is the time of the third.
const PRAGUE: u64 = 6;

/// The blocks from the first on.
struct Stored(Vec<Payload>);

#[async_trait]
impl PayloadSource for Stored {
    async fn payload(&self, number: u64) -> Result<Option<Payload>, ExecutionError> {
        Ok(self.0.get(number as usize - 1).cloned())
    }
}

/// Blocks from Prague on for so many transactions; `ANDE_DIFFERENTIAL_TXS` asks for another number.
fn blocks(transactions: u64) -> u64 {
    number("ANDE_DIFFERENTIAL_TXS", transactions).div_ceil(PER_BLOCK)
}

/// Half of the blocks are of Osaka, which begins between two of them.
fn with_both_forks(blocks: u64) -> String {
    genesis_with_forks(&[("prague", PRAGUE), ("osaka", (PRAGUE + blocks - 1) | 1)])
}

pub fn joined(
    node: &Node,
    client: ExecutionClient,
    stored: Vec<Payload>,
) -> ExecutionClientExecutor {
    let patience = Duration::from_secs(60);
    let timeouts =
        ClientTimeouts { verdict: patience, build: patience, ..ClientTimeouts::default() };
    ExecutionClientExecutor::new(node.executor.clone(), client, Arc::new(Stored(stored)), timeouts)
}

/// Makes two blocks of Cancun and `blocks` more, each with the client's verdict.
async fn crosses(
    genesis: &str,
    blocks: u64,
    with_bls: bool,
    client: impl Fn() -> ExecutionClient,
) -> Vec<Payload> {
    let genesis = EvmGenesis::from_json(genesis).unwrap();
    let node = Node::with(genesis.clone());
    let executor = joined(&node, client(), Vec::new());
    let mut workload = ForkWorkload::new(number("ANDE_DIFFERENTIAL_SEED", 7702), with_bls);
    let (mut made, mut by_fork, mut requests, mut failed) = (Vec::new(), [0; 3], 0, 0);
    for number in 1..=blocks + 2 {
        let attributes = node.attributes().await;
        let fork = genesis.forks().at(attributes.timestamp_ms / 1_000);
        let given: Vec<_> = (0..PER_BLOCK).map(|_| workload.next(number, fork)).collect();
        let payload = executor.propose(attributes, given.clone()).await;
        let payload = payload.unwrap_or_else(|error| panic!("block {number} of {fork}: {error}"));
        assert_eq!(payload.transactions, given, "a transaction was left out");
        assert_eq!(payload.decode_header().unwrap().requests_hash.is_some(), fork >= Fork::Prague);
        executor.commit(payload.hash()).await.unwrap();
        by_fork[fork as usize] += PER_BLOCK;
        requests += node.receipts(number).requests.len();
        failed += node.outcomes().iter().filter(|(success, _)| !success).count() as u64;
        made.push(payload);
    }
    assert_eq!(client().head().await.unwrap().hash, executor.head().await.hash);
    println!(
        "{by_fork:?} transactions of Cancun, Prague and Osaka, {failed} of them failing, {requests} lists \
         of requests: VALID with equal hashes\n{:#?}",
        workload.kinds
    );
    assert_eq!(workload.kinds.len(), KINDS - usize::from(!with_bls));
    assert!(requests > 0 && failed * 2 < blocks * PER_BLOCK);

    // A client that took everything would prove nothing.
    let last = node.build(Vec::new()).await;
    node.commit(&last).await;
    let wrong = with_header(&last, |header| header.state_root.0[0] ^= 1);
    let verdict = client().new_payload(&wrong, &node.receipts(blocks + 3).requests).await;
    std::assert_matches!(verdict, Ok(ExecutionClientVerdict::Invalid(_)));
    made
}

#[tokio::test(flavor = "multi_thread")]
async fn ethrex_crosses_into_prague_and_osaka() {
    let blocks = blocks(2_000);
    let genesis = with_both_forks(blocks);
    let mut server = Ethrex::start(&genesis).await;
    let mut made = crosses(&genesis, blocks, true, || server.client()).await;

    // Both have lost their state: the client gets the requests as the blocks are executed again.
    made.truncate(6);
    server.kill();
    server.restart().await;
    let node = Node::with(EvmGenesis::from_json(&genesis).unwrap());
    let executor = joined(&node, server.client(), made.clone());
    assert_eq!(executor.recover(made.last()).await, Ok(Recovery::Behind { number: 0 }));
    assert!(server.client().head().await.unwrap().number < 6, "no block has requests");
    for payload in &made {
        let status = executor.adopt(&node.attributes().await, payload).await;
        assert_eq!(status, Ok(PayloadStatus::Valid));
        executor.commit(payload.hash()).await.unwrap();
    }
    assert_eq!(executor.recover(made.last()).await, Ok(Recovery::Ready));
    assert_eq!(server.client().head().await.unwrap().hash, made[5].hash());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_libraries_of_ethereumjs_cross_into_prague_and_osaka() {
    let blocks = blocks(400);
    let genesis = with_both_forks(blocks);
    let server = EthereumJs::start_vm(&genesis).await;
    crosses(&genesis, blocks, true, || server.client()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_of_ethereumjs_crosses_into_prague() {
    let genesis = genesis_with_forks(&[("prague", PRAGUE)]);
    let server = EthereumJs::start(&genesis).await;
    // An EVM of EthereumJS that was made before Prague fails all calls of BLS12-381.
    crosses(&genesis, blocks(200), false, || server.client()).await;
}
