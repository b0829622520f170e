//! `ande bridge genesis`: adds the gate contract and the deterministic deployer to
//! the genesis of a new chain.

use std::{fs::File, io::Write as _, path::PathBuf};

use alloy::primitives::Address;
use ande_execution::{BridgeLink, EvmGenesis};
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde_json::json;

use crate::{
    address::parse_address,
    amount::format_tokens,
    output::{Output, note},
};

#[derive(Debug, Args)]
pub(super) struct GenesisArgs {
    /// Genesis file without the gate contract
    file: PathBuf,
    /// Future L1 address of AndeBridge: `cast compute-address DEPLOYER --nonce 0`
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    bridge: Address,
    /// L1 chain ID
    #[arg(long, value_name = "ID")]
    l1_chain_id: u64,
    /// Output file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

impl GenesisArgs {
    pub(super) fn run(self, output: Output) -> Result<()> {
        let name = || self.file.display().to_string();
        let link = BridgeLink { l1_chain_id: self.l1_chain_id, bridge: self.bridge };
        let text = ande_keys::read_text(&self.file).wrap_err_with(name)?;
        let text = ande_devnet::with_gate(&text, link).wrap_err_with(name)?;
        let genesis = EvmGenesis::of_new_chain(&text).wrap_err_with(name)?;
        check_link(self.bridge, self.l1_chain_id, genesis.chain_id())?;
        File::create_new(&self.out)
            .and_then(|mut file| file.write_all(text.as_bytes()))
            .wrap_err_with(|| format!("cannot write {}", self.out.display()))?;
        if !genesis.uncovered().is_zero() {
            note(&format!(
                "the genesis allocates {} ether that no deposit backs; its holders can withdraw \
                 what others deposit",
                format_tokens(genesis.uncovered())
            ));
        }
        let made = json!({ "genesis_hash": genesis.hash(), "uncovered": genesis.uncovered() });
        output.show(&made, |_| format!("genesis hash  {}\n", genesis.hash()))
    }
}

/// Rejects a link that can never work, because the genesis fixes it permanently.
fn check_link(bridge: Address, l1_chain_id: u64, l2_chain_id: u64) -> Result<()> {
    ensure!(!bridge.is_zero(), "no bridge can be deployed at the zero address: check --bridge");
    ensure!(
        l1_chain_id != 0 && l1_chain_id != l2_chain_id,
        "--l1-chain-id must be the chain ID of L1, not 0 or that of the rollup"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_that_can_never_work_is_rejected() {
        let bridge = Address::repeat_byte(1);
        check_link(bridge, 1, 6174).unwrap();
        for (bridge, l1_chain_id) in [(Address::ZERO, 1), (bridge, 0), (bridge, 6174)] {
            assert!(check_link(bridge, l1_chain_id, 6174).is_err());
        }
    }
}
