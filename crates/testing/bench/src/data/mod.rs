//! `--data`: what blocks take on the settlement chain, beside span batches of the OP Stack.

mod blocks;
mod span_batch;

use std::{fmt, path::Path, time::Instant};

use alloy_primitives::Address;
use ande_batch_codec::{
    BLOB_BYTES, BLOB_DATA_BYTES, BatchContent, BatchLimits, Built, Claim, TRANSACTION_DATA_BYTES,
    blobs_for, compact::OutlinedBatch,
};
use ande_batcher::DaCost;
use ande_config::NetworkSettings;
use ande_execution::EvmConfig;
use ande_l1::Prices;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use self::blocks::{
    Case, Chain,
    Load::{self, Creations, Swaps, Tokens, Transfers},
};
use crate::options::Options;

/// 1 gwei for gas, and for blob gas the least that EIP-7918 allows beside it.
const PRICES: Prices = Prices { gas: 1_000_000_000, blob_gas: 62_500_000, is_amsterdam: false };

/// The block time and the heartbeat of a new network, in milliseconds.
const BUSY: u64 = NetworkSettings::BLOCK_TIME_MS;
const IDLE: u64 = 10_000;

const fn minute(load: Load, per_block: usize, block_ms: u64) -> Case {
    Case { load, per_block, block_ms, batch_seconds: Some(60) }
}

const fn backlog(load: Load, per_block: usize) -> Case {
    Case { batch_seconds: None, ..minute(load, per_block, BUSY) }
}

const CASES: [Case; 14] = [
    minute(Transfers, 0, IDLE),
    // An idle chain makes such blocks while its validator set changes.
    minute(Transfers, 0, BUSY),
    minute(Transfers, 1, 1_000),
    minute(Transfers, 1, BUSY),
    minute(Transfers, 25, BUSY),
    minute(Tokens, 1, 1_000),
    minute(Tokens, 25, BUSY),
    minute(Swaps, 1, 1_000),
    minute(Swaps, 25, BUSY),
    minute(Creations, 1, 1_000),
    backlog(Transfers, 50),
    backlog(Tokens, 50),
    backlog(Swaps, 50),
    backlog(Transfers, 700),
];

#[derive(Debug, Serialize)]
struct Row {
    #[serde(flatten)]
    case: Case,
    blocks: usize,
    format: &'static str,
    bytes: usize,
    /// Of one posting; none for span batches, which no contract checks.
    wei: Option<f64>,
    encode_ms: f64,
    /// For span batches only that of brotli.
    decode_ms: f64,
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

fn timed<T>(work: impl FnOnce() -> Result<T>) -> Result<(T, f64)> {
    let start = Instant::now();
    Ok((work()?, start.elapsed().as_secs_f64() * 1e3))
}

pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let (genesis, mut rows) = (blocks::genesis(dir)?, Vec::new());
    for case in CASES {
        let name = format!("{:?}, {} every {} ms", case.load, case.per_block, case.block_ms);
        say(&name);
        let config =
            EvmConfig { genesis: genesis.clone(), dir: dir.join(name), state: <_>::default() };
        rows.extend(measure(Chain::new(config)?, case).await?);
    }
    options.print(&Rows(rows))
}

/// The same blocks in each format.
async fn measure(mut chain: Chain, case: Case) -> Result<[Row; 3]> {
    let commits = chain.first_batch(case).await?;
    let Chain { domain, set, genesis, .. } = &chain;
    let content = BatchContent {
        blocks: commits.iter().map(|commit| commit.block.clone()).collect(),
        certificate: commits.last().wrap_err("no block")?.certificate.clone(),
    };
    let row = |format, data: &[u8], encode_ms, decode_ms| Row {
        case,
        blocks: commits.len(),
        format,
        bytes: data.len(),
        wei: Some(DaCost::new(data, content.certificate.signatures.len()).wei(&PRICES) as f64),
        encode_ms,
        decode_ms,
    };

    let (data, encode_ms) = timed(|| Ok(ande_batch_codec::encode(&content)?))?;
    let (decoded, decode_ms) = timed(|| Ok(ande_batch_codec::decode(&data)?))?;
    ensure!(decoded == content, "the batch does not give its blocks back");
    let first = row("1", &data, encode_ms, decode_ms);

    let limits = BatchLimits { max_data_bytes: TRANSACTION_DATA_BYTES, ..BatchLimits::default() };
    let (Built { header, da, skips, data }, encode_ms) =
        timed(|| Ok(ande_batch_codec::build(genesis, &commits, set, Address::ZERO, &limits)?))?;
    let claim = Claim { header: &header, da: &da, skips: &skips, data: &data };
    let (read, decode_ms) = timed(|| Ok(OutlinedBatch::read(&claim, genesis, set, domain)?))?;
    read.wrap_err("it is not of format 2")?.check(&claim, content.blocks.clone())?;
    let second = row("2", &data, encode_ms, decode_ms);

    let (data, encode_ms) = timed(|| span_batch::channel(&content.blocks))?;
    let ((), decode_ms) =
        timed(|| Ok(brotli::BrotliDecompress(&mut &data[1..], &mut Vec::new())?))?;
    Ok([first, second, Row { wei: None, ..row("span", &data, encode_ms, decode_ms) }])
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "load      tx/block blocks format  bytes bytes/tx blobs full % blob gas/tx  gwei/tx ether/day encode ms decode ms"
        )?;
        for Row { case, blocks, format, bytes, wei, encode_ms, decode_ms } in &self.0 {
            let (count, blobs) = ((case.per_block * blocks) as f64, blobs_for(*bytes));
            let each = |total: Option<f64>| {
                total
                    .filter(|_| count > 0.0)
                    .map_or_else(String::new, |total| format!("{:.1}", total / count))
            };
            let daily = wei
                .zip(case.batch_seconds)
                .map(|(wei, seconds)| format!("{:.4}", wei / 1e18 * 86_400.0 / seconds as f64));
            write!(
                f,
                "\n{:<9} {:>8} {blocks:>6} {format:>6} {bytes:>6} {:>8} {blobs:>5} {:>6.1} {:>11} {:>8} {:>9} {encode_ms:>9.1} {decode_ms:>9.1}",
                format!("{:?}", case.load),
                case.per_block,
                each(Some(*bytes as f64)),
                (100 * bytes) as f64 / (blobs * BLOB_DATA_BYTES) as f64,
                each(Some((blobs * BLOB_BYTES) as f64)),
                each(wei.map(|wei| wei / 1e9)),
                daily.unwrap_or_default(),
            )?;
        }
        Ok(())
    }
}
