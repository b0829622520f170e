//! Runs blockchain tests of Ethereum's execution specification through the executor of a node:
//! `cargo run -p ande-execution --example spec_tests -- <directory or file>...`
//!
//! Tests of Prague, Osaka and the ways into them count. One passes when block 0 has its hash, every valid block
//! is valid here, no other is, and the chain ends with the same hash. One that needs what this chain leaves
//! out is counted by that reason.

use std::{collections::BTreeMap, error::Error, fs, path::PathBuf, process::ExitCode, sync::Arc};

use alloy_consensus::{Block, TxEnvelope};
use alloy_eips::{eip2718::Encodable2718 as _, eip6110::MAINNET_DEPOSIT_CONTRACT_ADDRESS};
use alloy_primitives::{B256, Bytes};
use ande_execution::{
    Attributes, EmbeddedExecutor, EvmConfig, EvmGenesis, Executor as _, NoSenders, Payload,
    PayloadStatus, state::StateOptions,
};
use ande_primitives::MAX_TRANSACTION_BYTES;
use serde::Deserialize;
use serde_json::{Value, json};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const DIFFERENT: &str = "DIFFERENT";
const FROM_BLOCK_0: &str = "homesteadBlock eip150Block eip155Block eip158Block byzantiumBlock \
    constantinopleBlock petersburgBlock istanbulBlock berlinBlock londonBlock terminalTotalDifficulty \
    shanghaiTime cancunTime";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Test {
    network: String,
    genesis_block_header: Value,
    pre: Value,
    blocks: Vec<TestBlock>,
    lastblockhash: B256,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TestBlock {
    rlp: Bytes,
    expect_exception: Option<String>,
}

#[tokio::main]
async fn main() -> Result<ExitCode> {
    let mut paths: Vec<PathBuf> = std::env::args_os().skip(1).map(Into::into).collect();
    let mut counts = BTreeMap::<&str, usize>::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            eprintln!("{}", path.display());
            paths.extend(fs::read_dir(&path)?.flatten().map(|entry| entry.path()));
        } else if path.extension().is_some_and(|extension| extension == "json") {
            let tests = serde_json::from_slice::<BTreeMap<String, Test>>(&fs::read(&path)?);
            for (name, test) in tests.map_err(|error| format!("{}: {error}", path.display()))? {
                let Some(genesis) = genesis(&test) else { continue };
                let outcome = run(&test, &genesis).await.unwrap_or_else(|error| {
                    println!("{name}: {error}");
                    DIFFERENT
                });
                *counts.entry(outcome).or_default() += 1;
            }
        }
    }
    println!("{} tests: {counts:#?}", counts.values().sum::<usize>());
    Ok(ExitCode::from(u8::from(counts.is_empty() || counts.contains_key(DIFFERENT))))
}

/// None for a test of other forks.
fn genesis(test: &Test) -> Option<Value> {
    let mut config = match test.network.as_str() {
        "CancunToPragueAtTime15k" => json!({ "pragueTime": 15_000 }),
        "Prague" => json!({ "pragueTime": 0 }),
        "PragueToOsakaAtTime15k" => json!({ "pragueTime": 0, "osakaTime": 15_000 }),
        "Osaka" => json!({ "pragueTime": 0, "osakaTime": 0 }),
        _ => return None,
    };
    FROM_BLOCK_0.split_whitespace().for_each(|key| config[key] = json!(0));
    config["chainId"] = json!(1);
    config["depositContractAddress"] = json!(MAINNET_DEPOSIT_CONTRACT_ADDRESS);
    let mut genesis = test.genesis_block_header.clone();
    (genesis["config"], genesis["alloc"]) = (config, test.pre.clone());
    Some(genesis)
}

async fn run(test: &Test, file: &Value) -> Result<&'static str> {
    if file["excessBlobGas"] != "0x00" || file["blobGasUsed"] != "0x00" {
        return Ok("left out: blobs");
    }
    let genesis = EvmGenesis::from_json(&file.to_string())?;
    if file["hash"] != genesis.hash().to_string() {
        return Err("block 0 has another hash".into());
    }
    let decode = |block: &TestBlock| alloy_rlp::decode_exact::<Block<TxEnvelope>>(&block.rlp).ok();
    let blocks: Vec<_> = test.blocks.iter().map(decode).collect();
    if let Some(reason) = blocks.iter().flatten().find_map(|block| left_out(block, &genesis)) {
        return Ok(reason);
    }
    let dir = tempfile::tempdir()?;
    let config = EvmConfig { genesis, dir: dir.path().into(), state: StateOptions::default() };
    let executor = EmbeddedExecutor::open(config, Arc::new(NoSenders))?;
    for (block, TestBlock { expect_exception, .. }) in blocks.iter().zip(&test.blocks) {
        let status = match block {
            Some(block) => take(&executor, block).await?,
            None => PayloadStatus::Invalid("no RLP of a block".into()),
        };
        if (status == PayloadStatus::Valid) != expect_exception.is_none() {
            return Err(format!("{status:?}, expected {expect_exception:?}").into());
        }
    }
    if executor.head().await.hash != test.lastblockhash {
        return Err("the chain ends with another block".into());
    }
    Ok("passed")
}

/// What a block has that none of this chain may have.
fn left_out(block: &Block<TxEnvelope>, genesis: &EvmGenesis) -> Option<&'static str> {
    let any = |is: fn(&TxEnvelope) -> bool| block.body.transactions.iter().any(is);
    let reasons = [
        ("left out: blobs", any(TxEnvelope::is_eip4844)),
        ("left out: withdrawals", block.body.withdrawals.as_ref().is_some_and(|it| !it.is_empty())),
        ("left out: prevRandao", !block.mix_hash.is_zero()),
        ("left out: a gas limit that moves", block.gas_limit != genesis.gas_limit()),
        (
            "left out: a transaction above 128 KiB",
            any(|tx| tx.encode_2718_len() > MAX_TRANSACTION_BYTES),
        ),
    ];
    reasons.into_iter().find_map(|(reason, applies)| applies.then_some(reason))
}

async fn take(executor: &EmbeddedExecutor, block: &Block<TxEnvelope>) -> Result<PayloadStatus> {
    let raws: Vec<Bytes> = block.body.transactions().map(|tx| tx.encoded_2718().into()).collect();
    let payload = Payload::new(&block.header, raws);
    let attributes = Attributes {
        number: block.number,
        timestamp_ms: block.timestamp.checked_mul(1_000).ok_or("a time beyond 2^64 ms")?,
        fee_recipient: block.beneficiary,
        parent_execution_hash: block.parent_hash,
        parent_consensus_hash: block.parent_beacon_block_root.unwrap_or_default(),
    };
    let status = executor.adopt(&attributes, &payload).await?;
    if status == PayloadStatus::Valid {
        executor.commit(payload.hash()).await?;
    }
    Ok(status)
}
