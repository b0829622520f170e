//! `ande bridge genesis`: adds the gate contract to the genesis of a new chain.

use std::{fs::File, io::Write as _, path::PathBuf};

use alloy::primitives::Address;
use ande_execution::{BridgeLink, EvmGenesis};
use clap::Args;
use eyre::{Context as _, Result};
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
