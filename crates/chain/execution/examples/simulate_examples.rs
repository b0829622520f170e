//! Runs the `eth_simulateV1` examples of ethereum/execution-apis.
//!
//! `cargo run -p ande-execution --example simulate_examples -- <execution-apis>/tests`
//!
//! The examples' chain begins before the merge, so ANDE cannot import it. They run on a chain of empty
//! blocks with the same genesis accounts, head number, time and gas limit. Hashes of blocks and state
//! roots therefore differ and are not compared. Of an error, the code is compared.

use std::{error::Error, fs, path::Path, sync::Arc, time::Duration};

use alloy_primitives::{Address, B256, U64};
use ande_execution::{
    Attributes, EmbeddedExecutor, EvmConfig, EvmGenesis, EvmReader, Executor as _, NoSenders,
    SimulatedBlock, SimulationError, state::StateOptions,
};
use serde_json::{Value, from_value, json};

#[path = "shared/differences.rs"]
mod differences;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const HEAD: u64 = 54;
const BLOCK_SECONDS: u64 = 10;
const GAS_LIMIT: u64 = 200_000_000;
/// The time between geth's simulated blocks.
const GETH_BLOCK_TIME: Duration = Duration::from_secs(12);
/// The default of geth's `--rpc.gascap`.
const GAS_CAP: u64 = 50_000_000;
/// Fields that depend on the examples' own chain, and those that the RPC server adds.
const SKIPPED: [&str; 10] = [
    "hash",
    "blockHash",
    "parentHash",
    "stateRoot",
    "requestsHash",
    "size",
    "transactions",
    "uncles",
    "withdrawals",
    "message",
];

#[tokio::main]
async fn main() -> Result<()> {
    let root = std::env::args().nth(1).ok_or("usage: simulate_examples <tests directory>")?;
    let dir = tempfile::tempdir()?;
    let chain = chain(Path::new(&root), dir.path()).await?;
    let (mut equal, mut all) = (0, 0);
    for path in differences::files(&Path::new(&root).join("eth_simulateV1"), "io")? {
        let text = fs::read_to_string(&path)?;
        let line = |mark| -> Result<Value> {
            let line = text.lines().find_map(|line| line.strip_prefix(mark));
            Ok(serde_json::from_str(line.ok_or("the example is incomplete")?)?)
        };
        let (request, mut expected) = (line(">> ")?, line("<< ")?);
        expected
            .as_object_mut()
            .ok_or("no response")?
            .retain(|key, _| key == "result" || key == "error");
        let found = simulate(&chain.reader(), &request["params"]);
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        equal += usize::from(differences::report(&name, &expected, &found, &SKIPPED));
        all += 1;
    }
    println!("{equal} of {all} examples agree");
    Ok(())
}

async fn chain(tests: &Path, dir: &Path) -> Result<EmbeddedExecutor> {
    let theirs: Value = serde_json::from_slice(&fs::read(tests.join("genesis.json"))?)?;
    let genesis = json!({
        "config": {
            "chainId": theirs["config"]["chainId"], "terminalTotalDifficulty": 0,
            "homesteadBlock": 0, "eip150Block": 0, "eip155Block": 0, "eip158Block": 0,
            "byzantiumBlock": 0, "constantinopleBlock": 0, "petersburgBlock": 0, "istanbulBlock": 0,
            "berlinBlock": 0, "londonBlock": 0,
            "shanghaiTime": 0, "cancunTime": 0, "pragueTime": 0, "osakaTime": 0,
        },
        "alloc": theirs["alloc"], "gasLimit": U64::from(GAS_LIMIT), "difficulty": "0x0",
    });
    let genesis = EvmGenesis::from_json(&genesis.to_string())?;
    let config = EvmConfig { genesis, dir: dir.to_owned(), state: StateOptions::default() };
    let executor = EmbeddedExecutor::open(config, Arc::new(NoSenders))?;
    for number in 1..=HEAD {
        let attributes = Attributes {
            number,
            timestamp_ms: number * BLOCK_SECONDS * 1_000,
            fee_recipient: Address::ZERO,
            parent_execution_hash: executor.reader().head().hash,
            parent_consensus_hash: B256::ZERO,
        };
        let payload = executor.propose(attributes, Vec::new()).await?;
        executor.commit(payload.hash()).await?;
    }
    Ok(executor)
}

fn simulate(reader: &EvmReader, params: &Value) -> Value {
    let error = |code| json!({ "error": { "code": code } });
    let Ok(request) = from_value(params[0].clone()) else { return error(-32602) };
    let at = from_value::<U64>(params[1].clone()).map_or(HEAD, |number| number.to());
    let shown = |block: SimulatedBlock| {
        let mut json = json!(block.header);
        json["calls"] = json!(block.calls);
        json
    };
    match reader.simulate(at, request, GETH_BLOCK_TIME, GAS_CAP, u32::MAX) {
        Ok(blocks) => json!({ "result": blocks.into_iter().map(shown).collect::<Vec<_>>() }),
        Err(SimulationError::Refused { code, .. }) => error(code),
        Err(SimulationError::TooLarge(_) | SimulationError::Read(_)) => error(-32000),
    }
}
