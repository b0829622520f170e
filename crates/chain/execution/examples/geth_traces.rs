//! Compares the tracers with geth's test data, field by field.
//!
//! `cargo run -p ande-execution --example geth_traces -- <go-ethereum>/eth/tracers/internal/tracetest/testdata`

use std::{error::Error, fs, path::Path};

use alloy_consensus::{Header, TxEnvelope, transaction::SignerRecoverable as _};
use alloy_eips::{Decodable2718 as _, eip7840::BlobParams};
use alloy_evm::{EvmEnv, IntoTxEnv as _};
use alloy_genesis::Genesis;
use alloy_primitives::{Bytes, U256};
use ande_execution::{Position, PrecompileOverrides, TracedTransaction, Tracer};
use revm::{
    bytecode::Bytecode,
    context::{BlockEnv, CfgEnv},
    context_interface::block::BlobExcessGasAndPrice,
    database::{CacheDB, EmptyDB},
    primitives::hardfork::SpecId,
    state::AccountInfo,
};
use serde_json::{Value, from_value, json};

#[path = "shared/differences.rs"]
mod differences;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const TRACERS: [(&str, &str); 6] = [
    ("call_tracer", "callTracer"),
    ("call_tracer_withLog", "callTracer"),
    ("call_tracer_flat", "flatCallTracer"),
    ("erc7562_tracer", "erc7562Tracer"),
    ("prestate_tracer", "prestateTracer"),
    ("prestate_tracer_with_diff_mode", "prestateTracer"),
];
/// geth's own test ignores these fields of flat traces, so its data does not fill them.
const UNFILLED: [&str; 5] =
    ["blockHash", "blockNumber", "transactionHash", "transactionPosition", "time"];

fn main() -> Result<()> {
    let root = std::env::args().nth(1).ok_or("usage: geth_traces <testdata directory>")?;
    let (mut equal, mut all) = (0, 0);
    for (directory, tracer) in TRACERS {
        for path in differences::files(&Path::new(&root).join(directory), "json")? {
            let case: Value = serde_json::from_slice(&fs::read(&path)?)?;
            let found = trace(&case, tracer).unwrap_or_else(|error| json!(error.to_string()));
            let name = format!("{directory}/{}", path.file_stem().unwrap_or_default().display());
            let (mut expected, mut found) = (case["result"].clone(), found);
            if tracer == "flatCallTracer" {
                drop_zero_values(&mut expected);
                drop_zero_values(&mut found);
            }
            equal += usize::from(differences::report(&name, &expected, &found, &UNFILLED));
            all += 1;
        }
    }
    println!("{equal} of {all} traces are equal");
    Ok(())
}

/// geth's test reads flat traces into Go structs, in which a missing field equals a zero value.
fn drop_zero_values(value: &mut Value) {
    let is_zero = |text: &str| text.trim_start_matches("0x").bytes().all(|digit| digit == b'0');
    match value {
        Value::Object(fields) => fields.retain(|_, field| {
            drop_zero_values(field);
            !(field.as_str().is_some_and(is_zero) || *field == json!({}))
        }),
        Value::Array(items) => items.iter_mut().for_each(drop_zero_values),
        _ => {}
    }
}

fn trace(case: &Value, tracer: &str) -> Result<Value> {
    let (mut config, mut alloc) =
        (case["genesis"]["config"].clone(), case["genesis"]["alloc"].clone());
    // Go reads names in any case and skips unknown ones.
    if let Some(block) = config.get("IstanbulBlock").cloned() {
        config["istanbulBlock"] = block;
    }
    for account in alloc.as_object_mut().into_iter().flat_map(|all| all.values_mut()) {
        account.as_object_mut().map(|fields| fields.remove("codeHash"));
    }
    let genesis: Genesis = from_value(json!({ "config": config, "alloc": alloc }))?;
    let mut state = CacheDB::new(EmptyDB::new());
    for (address, account) in &genesis.alloc {
        let code = Bytecode::new_raw(account.code.clone().unwrap_or_default());
        let info = AccountInfo::from_bytecode(code).with_balance(account.balance);
        state.insert_account_info(*address, info.with_nonce(account.nonce.unwrap_or_default()));
        for (slot, value) in account.storage_slots() {
            state.insert_account_storage(*address, slot.into(), value)?;
        }
    }
    let raw: Bytes = from_value(case["input"].clone())?;
    let tx = TxEnvelope::decode_2718_exact(&raw)?;
    let tx_hash = *tx.tx_hash();
    let transaction = TracedTransaction {
        env: env(case, &genesis)?,
        tx: tx.try_into_recovered()?.into_tx_env(),
        precompiles: PrecompileOverrides::default(),
        position: Some(Position {
            block_hash: Header::default().hash_slow(),
            tx_hash,
            index: 0,
            first_log: 0,
        }),
    };
    let options = from_value(json!({ "tracer": tracer, "tracerConfig": case["tracerConfig"] }))?;
    Ok(serde_json::to_value(Tracer::new(&options)?.trace(&state, &transaction)?.0)?)
}

fn env(case: &Value, genesis: &Genesis) -> Result<EvmEnv> {
    let number =
        |value: &Value| from_value::<Option<U256>>(value.clone()).map(Option::unwrap_or_default);
    let (context, config) = (&case["context"], &genesis.config);
    let (block, time) = (number(&context["number"])?, number(&context["timestamp"])?);
    let forks = [
        (config.osaka_time, time, SpecId::OSAKA),
        (config.prague_time, time, SpecId::PRAGUE),
        (config.cancun_time, time, SpecId::CANCUN),
        (config.shanghai_time, time, SpecId::SHANGHAI),
        (config.london_block, block, SpecId::LONDON),
        (config.berlin_block, block, SpecId::BERLIN),
        (config.istanbul_block, block, SpecId::ISTANBUL),
        (config.constantinople_block, block, SpecId::PETERSBURG),
        (config.byzantium_block, block, SpecId::BYZANTIUM),
        (config.eip158_block, block, SpecId::SPURIOUS_DRAGON),
        (config.eip150_block, block, SpecId::TANGERINE),
        (config.homestead_block, block, SpecId::HOMESTEAD),
    ];
    let active =
        forks.iter().find(|(from, now, _)| from.is_some_and(|from| U256::from(from) <= *now));
    let mut cfg = CfgEnv::new_with_spec(active.map_or(SpecId::FRONTIER, |fork| fork.2));
    cfg.chain_id = config.chain_id;
    cfg.disable_block_gas_limit = true;
    let excess = number(&case["genesis"]["excessBlobGas"])?.to();
    let fraction = u64::try_from(BlobParams::cancun().update_fraction)?;
    let block = BlockEnv {
        number: block,
        timestamp: time,
        beneficiary: from_value(context["miner"].clone())?,
        gas_limit: number(&context["gasLimit"])?.to(),
        difficulty: number(&context["difficulty"])?,
        basefee: number(&context["baseFeePerGas"])?.to(),
        blob_excess_gas_and_price: Some(BlobExcessGasAndPrice::new(excess, fraction)),
        ..BlockEnv::default()
    };
    Ok(EvmEnv::new(cfg, block))
}
