//! Executes blocks with nothing but their witnesses, as the guest program of a prover does.

use std::{io::BufRead, sync::Arc};

use ethrex_common::types::{
    Block, ChainConfig,
    block_execution_witness::{GuestProgramState, RpcExecutionWitness, decode_witness_headers},
};
use ethrex_crypto::NativeCrypto;
use ethrex_rlp::decode::RLPDecode as _;
use ethrex_vm::{Evm, GuestProgramStateWrapper};
use eyre::{Context as _, Result, ensure, eyre};
use serde_json::Value;

/// Reads one JSON object from each line: `block`, the RLP in hexadecimal, and `witness`. Prints the
/// number of each block whose execution leads to the state root in its header.
pub fn run(config: ChainConfig, lines: impl BufRead) -> Result<()> {
    for line in lines.lines() {
        let mut json: Value = serde_json::from_str(&line?)?;
        let rlp = json["block"].as_str().ok_or_else(|| eyre!("the line has no block"))?;
        let block = Block::decode(&hex::decode(rlp.trim_start_matches("0x"))?)?;
        let number = block.header.number;
        execute(config, &block, serde_json::from_value(json["witness"].take())?)
            .wrap_err_with(|| format!("block {number}"))?;
        println!("{number}");
    }
    Ok(())
}

fn execute(config: ChainConfig, block: &Block, witness: RpcExecutionWitness) -> Result<()> {
    let headers = decode_witness_headers(&witness.headers)?;
    let witness =
        witness.into_execution_witness(config, block.header.number, &headers, &NativeCrypto)?;
    let state = GuestProgramState::from_witness(witness, &NativeCrypto)?;
    let mut state = GuestProgramStateWrapper::new(state, Arc::new(NativeCrypto));
    state.initialize_block_header_hashes(std::slice::from_ref(block))?;
    ensure!(state.get_first_invalid_block_hash()?.is_none(), "the headers are no chain");
    let mut evm = Evm::new_for_l1(state.clone(), Arc::new(NativeCrypto));
    evm.execute_block(block)?;
    state.apply_account_updates(&evm.get_state_transitions()?)?;
    ensure!(state.state_trie_root()? == block.header.state_root, "the state root differs");
    Ok(())
}
