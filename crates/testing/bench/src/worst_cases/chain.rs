//! Fills the chain and the mempool with the data that makes requests expensive.
//!
//! Every amount is proportional to the *size*. Size 10 reaches the limits of a block and of the mempool.

use std::time::{Duration, Instant};

use alloy::{consensus::TxEip1559, sol_types::SolCall as _};
use alloy_primitives::{Address, B256, Bytes, TxKind, U64, U256};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_contracts::{AndeBridge, AndeGate};
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_devnet::{Account, BridgeContracts, SignedTransaction};
use ande_execution::GATE;
use eyre::{ContextCompat as _, Result, ensure};
use memchr::memmem::find;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    node::{FIRST_BLOCK_TIME, Node},
    programs::{CALLER, FACTORY, RARE, SLOW, WRITER, WRITTEN_SLOTS, slow_input},
};
use crate::{
    http::{Connection, write_request},
    signed::Sender,
};

/// Maximum number of a sender's transactions in the mempool.
const PER_SENDER: usize = 64;
/// More blocks of each kind than the node's caches hold.
const LOG_BLOCKS: usize = 12;
const FULL_BLOCKS: usize = 6;
const TIMEOUT: Duration = Duration::from_secs(60);
/// Indexes of funded accounts. Other tools of a cluster use the lowest and the highest ones.
const PAYER: usize = 100;
const HOARDING_SENDER: usize = 101;
const BLOCK_SENDERS: usize = 200;
const POOL_SENDERS: usize = 300;

/// A transaction in a block.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Included {
    pub(super) hash: B256,
    pub(super) from: Address,
    pub(super) nonce: U64,
    pub(super) block_number: U64,
    pub(super) block_hash: B256,
    pub(super) transaction_index: U64,
}

/// The data that the cases refer to.
#[derive(Debug)]
pub(super) struct Chain {
    pub(super) size: usize,
    /// The first of 100 × size blocks in which [`WRITER`] writes new slots.
    pub(super) oldest: Included,
    /// A small withdrawal at the end of each block with 13,000 × size logs. One of these blocks also
    /// has deposit 0.
    pub(super) beside_logs: Vec<Included>,
    /// A transaction with 4,300 × size logs in each of these blocks.
    pub(super) with_logs: Vec<Included>,
    /// The last transaction of each block with 300 × size transactions of 1 KB, or as many as fit.
    pub(super) in_full_blocks: Vec<Included>,
    /// A failing transaction with 14,500 × size calls, after two others.
    pub(super) with_calls: Included,
    /// The creation of a [`FACTORY`] after those three.
    pub(super) creation: Included,
    /// A transaction that verifies KZG proofs, in the block after them.
    pub(super) slow: Included,
    /// The sender of 64 transactions of 13 KB × size that stay in the mempool.
    pub(super) hoarder: Address,
    /// A transaction of that size from an account without ether.
    pub(super) unfunded: Bytes,
}

/// Returns a tenth of the maximum gas of a transaction for each unit of size.
pub(super) const fn transaction_gas(size: usize) -> u64 {
    (1 << 24) * size as u64 / 10
}

fn sign(
    sender: &mut Sender,
    to: impl Into<TxKind>,
    gas_limit: u64,
    input: impl Into<Bytes>,
) -> Result<SignedTransaction> {
    let to = to.into();
    sender.nonce += 1;
    let transaction = TxEip1559 {
        chain_id: L2_CHAIN_ID,
        nonce: sender.nonce - 1,
        gas_limit,
        max_fee_per_gas: 100_000_000_000,
        max_priority_fee_per_gas: 10_000_000_000,
        to,
        value: U256::from(u8::from(to == TxKind::Call(GATE))),
        input: input.into(),
        ..Default::default()
    };
    ande_devnet::sign(&sender.key, transaction)
}

/// Signs `count` transfers with this many bytes of input.
fn transfers(sender: &mut Sender, count: usize, bytes: usize) -> Result<Vec<SignedTransaction>> {
    let (to, gas) = (sender.key.address(), 21_000 + 10 * bytes as u64);
    (0..count).map(|_| sign(sender, to, gas, vec![0; bytes])).collect()
}

/// Signs the transactions of a block with 13,000 × size logs.
pub(super) fn log_block(payer: &mut Sender, size: usize) -> Result<Vec<SignedTransaction>> {
    let logs = (0..3).map(|_| sign(payer, RARE, transaction_gas(size), []));
    let mut block = logs.collect::<Result<Vec<_>>>()?;
    let withdrawal = AndeGate::withdrawCall { to: payer.key.address() };
    block.push(sign(payer, GATE, 1_000_000, withdrawal.abi_encode())?);
    Ok(block)
}

/// Signs `count` transactions of 13 KB × size.
pub(super) fn large(
    sender: &mut Sender,
    count: usize,
    size: usize,
) -> Result<Vec<SignedTransaction>> {
    transfers(sender, count, 13_000 * size)
}

async fn sender(rpc: &Rpc, index: usize) -> Result<Sender> {
    let key = account_key(index)?;
    Ok(Sender { nonce: rpc.next_nonce(key.address()).await?, key })
}

pub(super) async fn payer(node: &Node) -> Result<Sender> {
    sender(&node.0.rpc()?, PAYER).await
}

/// Submits transactions in batches that fit a request.
async fn submit(node: &Node, transactions: &[SignedTransaction]) -> Result<()> {
    let (mut connection, mut body) = (Connection::open(node.0.endpoint()?).await?, Vec::new());
    let largest = transactions.iter().map(|it| it.raw.len()).max().unwrap_or(1);
    for batch in transactions.chunks((2_000_000 / largest).min(500)) {
        write_request(&mut body, batch);
        let response = connection.post(&body).await?;
        let error = &response[find(response, b"\"error\"").unwrap_or(response.len())..];
        ensure!(
            error.is_empty(),
            "a transaction was rejected: {:.200}",
            String::from_utf8_lossy(error)
        );
    }
    Ok(())
}

async fn included(node: &Node, transaction: Option<&SignedTransaction>) -> Result<Included> {
    located(node, transaction.wrap_err("no transaction")?.hash).await
}

async fn located(node: &Node, hash: B256) -> Result<Included> {
    let rpc = node.0.rpc()?;
    wait_until("a transaction is in a block", TIMEOUT, async || {
        let found: Value = rpc.call("eth_getTransactionByHash", json!([hash])).await?;
        // A pending transaction has no block.
        Ok(serde_json::from_value(found).ok())
    })
    .await
}

/// Submits transactions, and waits until the last one is in a block.
pub(super) async fn include(node: &Node, transactions: &[SignedTransaction]) -> Result<Included> {
    submit(node, transactions).await?;
    included(node, transactions.last()).await
}

/// Sends one transaction per block time, and returns the first.
async fn history(node: &Node, payer: &mut Sender, blocks: usize) -> Result<Included> {
    let mut write = |block: usize| {
        let slot = U256::from(1 + block * WRITTEN_SLOTS);
        sign(payer, WRITER, 2_400_000, slot.to_be_bytes::<32>())
    };
    let first = include(node, &[write(0)?]).await?;
    let mut ticks = tokio::time::interval(FIRST_BLOCK_TIME);
    for block in 1..blocks {
        ticks.tick().await;
        // A slow node must catch up before the sender's limit is reached.
        match block % (PER_SENDER / 2) == 0 || block == blocks - 1 {
            true => drop(include(node, &[write(block)?]).await?),
            false => submit(node, &[write(block)?]).await?,
        }
    }
    Ok(first)
}

/// Makes blocks of logs until one of them has delivered a deposit. Returns the first and the last
/// transaction that each got.
async fn log_blocks(node: &Node, payer: &mut Sender, size: usize) -> Result<[Vec<Included>; 2]> {
    let (cluster, rpc) = (node.0.cluster()?, node.0.rpc()?);
    let contracts = BridgeContracts::load(&cluster.config().dir)?.wrap_err("no bridge")?;
    let bank = Account::bank(&cluster.l1_url())?;
    let bridge = AndeBridge::new(contracts.bridge, bank.provider());
    let deposit = bridge.deposit(bank.address()).value(U256::from(10_u64.pow(18)));
    bank.send("deposit", deposit.into_transaction_request()).await?;
    let (mut first, mut last, start) = (Vec::new(), Vec::new(), Instant::now());
    loop {
        let block = log_block(payer, size)?;
        last.push(include(node, &block).await?);
        first.push(included(node, block.first()).await?);
        let deposit: Value = rpc.call("ande_getDeposit", json!([0])).await?;
        if last.len() >= LOG_BLOCKS && deposit["delivered"] == true {
            return Ok([first, last]);
        }
        ensure!(start.elapsed() < TIMEOUT, "the deposit has not arrived in {TIMEOUT:?}");
    }
}

/// Returns the last transaction of the largest block, because a slow node makes several.
async fn full_block(node: &Node, size: usize) -> Result<Included> {
    let (rpc, mut first, mut later) = (node.0.rpc()?, Vec::new(), Vec::new());
    for index in 0..5 * size {
        let mut sender = sender(&rpc, BLOCK_SENDERS + index).await?;
        first.extend(transfers(&mut sender, 1, 900)?);
        later.extend(transfers(&mut sender, 59, 900)?);
    }
    // The later nonces wait for the first ones, so that all become executable at once.
    submit(node, &later).await?;
    let start = rpc.height().await?;
    submit(node, &first).await?;
    let mut largest = (0, None);
    for number in start..=included(node, later.last()).await?.block_number.to() {
        let hashes = rpc.block(number).await?.wrap_err("a block is missing")?.transactions;
        largest = largest.max((hashes.len(), hashes.last().copied()));
    }
    located(node, largest.1.wrap_err("no transaction")?).await
}

/// Fills the mempool with transactions behind a nonce gap, nearly up to the number that it accepts
/// and the size that `txpool_content` serves. Returns the sender of the large ones.
async fn fill_mempool(node: &Node, size: usize) -> Result<Address> {
    let gapped = |index| Ok::<_, eyre::Report>(Sender { key: account_key(index)?, nonce: 1 });
    let mut hoarder = gapped(HOARDING_SENDER)?;
    submit(node, &large(&mut hoarder, PER_SENDER, size)?).await?;
    for index in 0..26 * size {
        submit(node, &transfers(&mut gapped(POOL_SENDERS + index)?, PER_SENDER, 0)?).await?;
    }
    Ok(hoarder.key.address())
}

impl Chain {
    pub(super) async fn build(node: &mut Node, size: usize, say: &dyn Fn(&str)) -> Result<Self> {
        let (payer, gas) = (&mut payer(node).await?, transaction_gas(size));
        say("a history of small blocks");
        let oldest = history(node, payer, 100 * size).await?;
        node.restart().await?;
        say("blocks of logs");
        let [with_logs, beside_logs] = log_blocks(node, payer, size).await?;
        say("blocks of calls, and full blocks");
        let calls = (0..3).map(|_| sign(payer, CALLER, gas, [])).collect::<Result<Vec<_>>>()?;
        let creation = sign(payer, TxKind::Create, 1_000_000, FACTORY)?;
        let creation = include(node, &[calls.clone(), vec![creation]].concat()).await?;
        let with_calls = included(node, calls.last()).await?;
        let slow = include(node, &[sign(payer, SLOW, gas, slow_input(0))?]).await?;
        let mut in_full_blocks = Vec::new();
        for _ in 0..FULL_BLOCKS {
            in_full_blocks.push(full_block(node, size).await?);
        }
        let counts = in_full_blocks.iter().map(|last| last.transaction_index.to::<u64>() + 1);
        say(&format!("the full blocks have {:?} transactions", Vec::from_iter(counts)));
        say("the mempool, and the batches on L1");
        let hoarder = fill_mempool(node, size).await?;
        node.0.settled().await?;
        node.0.idle().await?;
        let stranger = &mut Sender { key: account_key(usize::from(u16::MAX))?, nonce: 0 };
        let unfunded = large(stranger, 1, size)?.remove(0).raw;
        Ok(Self {
            size,
            oldest,
            beside_logs,
            with_logs,
            in_full_blocks,
            with_calls,
            creation,
            slow,
            hoarder,
            unfunded,
        })
    }
}
