//! `--data`: what blocks take on the settlement chain, beside span batches of the OP Stack.

mod blocks;
mod span_batch;

use std::{fmt, path::Path, time::Instant};

use ande_batch::{BLOB_BYTES, BLOB_DATA_BYTES};
use ande_execution::EvmConfig;
use eyre::{Result, ensure};
use serde::Serialize;

use self::blocks::Load::{self, Creations, Swaps, Tokens, Transfers};
use crate::options::Options;

/// With transactions a block.
const LOADS: [(Load, usize); 6] = [
    (Transfers, 1),
    (Transfers, 10),
    (Transfers, 100),
    (Tokens, 100),
    (Swaps, 100),
    (Creations, 1),
];

#[derive(Debug, Serialize)]
struct Row {
    load: Load,
    per_block: usize,
    blocks: usize,
    format: &'static str,
    bytes: usize,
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
    for (load, per_block) in LOADS {
        let name = format!("{load:?}, {per_block} a block");
        say(&name);
        let config =
            EvmConfig { genesis: genesis.clone(), dir: dir.join(name), state: <_>::default() };
        let content = blocks::batch(config, load, per_block).await?;
        let blocks = content.blocks.len();
        let row = |format, bytes, encode_ms, decode_ms| Row {
            load,
            per_block,
            blocks,
            format,
            bytes,
            encode_ms,
            decode_ms,
        };

        let (data, encode_ms) = timed(|| Ok(ande_batch::encode(&content)?))?;
        let (decoded, decode_ms) = timed(|| Ok(ande_batch::decode(&data)?))?;
        ensure!(decoded == content, "the batch does not give its blocks back");
        rows.push(row("ANDE", data.len(), encode_ms, decode_ms));

        let (data, encode_ms) = timed(|| span_batch::channel(&content.blocks))?;
        let ((), decode_ms) =
            timed(|| Ok(brotli::BrotliDecompress(&mut &data[1..], &mut Vec::new())?))?;
        rows.push(row("span", data.len(), encode_ms, decode_ms));
    }
    options.print(&Rows(rows))
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "load       tx/block blocks format bytes/tx blobs  full blob gas/tx encode ms decode ms"
        )?;
        for Row { load, per_block, blocks, format, bytes, encode_ms, decode_ms } in &self.0 {
            let (count, blobs) = (per_block * blocks, bytes.div_ceil(BLOB_DATA_BYTES));
            write!(
                f,
                "\n{:<10} {per_block:>8} {blocks:>6} {format:>6} {:>8.1} {blobs:>5} {:>3} % {:>11} {encode_ms:>9.1} {decode_ms:>9.1}",
                format!("{load:?}"),
                *bytes as f64 / count as f64,
                100 * bytes / (blobs * BLOB_DATA_BYTES),
                blobs * BLOB_BYTES / count,
            )?;
        }
        Ok(())
    }
}
