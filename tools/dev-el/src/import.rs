//! Imports a chain as ethrex does in a full sync, and measures the time of each block.
//!
//! The time covers sender recovery, validation, execution and the state root. It leaves out decoding
//! the block and writing it to the database, which is in memory.

use std::time::{Duration, Instant};

use ethrex_blockchain::{Blockchain, BlockchainOptions};
use ethrex_common::types::{Block, Genesis};
use ethrex_rlp::decode::RLPDecode as _;
use ethrex_storage::{DB_COMMIT_THRESHOLD, EngineType, Store};
use eyre::{Context as _, Result, ensure};
use serde_json::json;

/// Timeout for ethrex to build its flat copy of the genesis state.
const FLAT_STATE_TIMEOUT: Duration = Duration::from_secs(120);

/// Imports the concatenated RLP of blocks 1 and later. Prints one JSON object for each block, with
/// its `number` and the `seconds` of its import.
pub async fn run(genesis: Genesis, mut rlp: &[u8]) -> Result<()> {
    let mut store = Store::new("", EngineType::InMemory)?;
    store.add_initial_state(genesis).await?;
    flatten_state(&store).await?;
    let chain = Blockchain::new(store.clone(), BlockchainOptions::default());
    while !rlp.is_empty() {
        let block;
        (block, rlp) = Block::decode_unfinished(rlp)?;
        let (hash, mut header) = (block.hash(), block.header.clone());
        let number = header.number;

        let start = Instant::now();
        chain
            .add_block_pipeline_bounded(block, None, DB_COMMIT_THRESHOLD)
            .wrap_err_with(|| format!("block {number}"))?;
        println!("{}", json!({ "number": number, "seconds": start.elapsed().as_secs_f64() }));

        // ethrex rejects a block with its parent's timestamp, which is normal when blocks are less
        // than a second apart. Backdating the stored parent lifts that one rule. It changes no
        // execution, so the next block must still match its state root and receipts root.
        store.wait_for_persistence_idle().await?;
        header.timestamp -= 1;
        store.add_block_header(hash, header).await?;
    }
    Ok(())
}

/// Builds the flat copy of the state, with which a synced ethrex reads values without the trie.
async fn flatten_state(store: &Store) -> Result<()> {
    let start = Instant::now();
    store.generate_flatkeyvalue()?;
    while !store.flatkeyvalue_fully_generated()? {
        ensure!(start.elapsed() < FLAT_STATE_TIMEOUT, "ethrex did not finish its flat state");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}
