//! `ande bridge genesis`: adds the gate contract, the deterministic deployer and fees to
//! the genesis of a new chain.

use std::{fs::File, io::Write as _, path::PathBuf};

use alloy::primitives::Address;
use ande_client::{address::parse_address, amount::format_tokens, text::note};
use ande_deploy::{fees::Fees, gate::with_gate};
use ande_execution::{BridgeLink, EvmGenesis};
use ande_preflight::REACHABLE_GAS_LIMIT;
use ande_primitives::{fees::MIN_SCHEDULED_GAS_LIMIT, forks::Fork};
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde_json::{Value, json};

use crate::output::Output;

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
    /// Fees: `l1` for a tip floor that follows L1 prices, `free` for free gas, or a fixed minimum
    /// tip such as 0.01gwei [default: l1, if the genesis has Osaka and a gas limit of at least
    /// 20000000]
    #[arg(long, value_name = "l1|free|TIP")]
    fees: Option<Fees>,
    /// L1 address that receives the fee fund's surplus, such as the future AndeSurplus: `cast
    /// compute-address DEPLOYER --nonce 3` [default: the fund keeps the surplus]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    surplus_to: Option<Address>,
    /// Output file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

impl GenesisArgs {
    pub(super) fn run(self, output: Output) -> Result<()> {
        let name = || self.file.display().to_string();
        let link = BridgeLink { l1_chain_id: self.l1_chain_id, bridge: self.bridge };
        let text = ande_util::text_file::read_text(&self.file).wrap_err_with(name)?;
        let (text, fees) = self.complete(&text, link).wrap_err_with(name)?;
        let genesis = EvmGenesis::of_new_chain(&text).wrap_err_with(name)?;
        check_link(self.bridge, self.l1_chain_id, genesis.chain_id())?;
        if !ande_l1::is_development_chain_id(self.l1_chain_id) {
            ande_deploy::genesis::reject_test_genesis(&text).wrap_err(
                "a bridge to a public L1 needs a genesis with its own chain ID and without test \
                 accounts, which could withdraw what others deposit",
            )?;
        }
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
        self.advice(&genesis, fees).iter().for_each(|advice| note(advice));
        let made = json!({
            "genesis_hash": genesis.hash(), "uncovered": genesis.uncovered(), "fees": fees,
        });
        output.show(&made, |_| format!("genesis hash  {}\n", genesis.hash()))
    }

    /// Returns the text of the genesis with the gate and the fee policy, and that policy.
    fn complete(&self, text: &str, link: BridgeLink) -> Result<(String, Option<Fees>)> {
        ensure!(
            serde_json::from_str(text).ok().is_none_or(|it: Value| it["config"]["fees"].is_null()),
            "remove config.fees, and edit it in the output file instead; that does not change the \
             genesis hash"
        );
        let text = with_gate(text, link)?;
        let genesis = EvmGenesis::from_json(&text)?;
        let can_follow_l1 =
            genesis.forks().at(0) >= Fork::Osaka && genesis.gas_limit() >= MIN_SCHEDULED_GAS_LIMIT;
        let is_l1 = can_follow_l1 || self.surplus_to.is_some();
        let Some(fees) = self.fees.or(is_l1.then_some(Fees::L1)) else { return Ok((text, None)) };
        ensure!(fees == Fees::L1 || self.surplus_to.is_none(), "--surplus-to needs --fees l1");
        let schedule = json!([{ "time": 0, "surplusTo": self.surplus_to.unwrap_or_default() }]);
        Ok((fees.apply(&text, &schedule)?, Some(fees)))
    }

    /// Returns the steps that remain for the chain's owner.
    fn advice(&self, genesis: &EvmGenesis, fees: Option<Fees>) -> Vec<String> {
        let of_fees = match fees {
            None => Some(format!(
                "fees are off, so users do not pay for posting: they need config.osakaTime 0 and a \
                 gasLimit of at least {MIN_SCHEDULED_GAS_LIMIT}"
            )),
            Some(Fees::L1) => self.surplus_to.is_none().then(|| {
                "fees are on, and the fund keeps its surplus: to pay it out, set surplusTo in \
                 config.fees (docs/chain-owners/fees.md)"
                    .to_owned()
            }),
            Some(Fees::Free) => Some("set rpc.default_tip = 0 on all nodes".to_owned()),
            Some(Fees::MinTip(tip)) => Some(format!("set pool.min_tip = {tip} on all nodes")),
        };
        let of_limit = (genesis.gas_limit() > REACHABLE_GAS_LIMIT).then(|| {
            format!(
                "blocks will not reach half of the gasLimit of {}, so the base fee will not rise \
                 under load: set gasLimit to at most {REACHABLE_GAS_LIMIT} in {}, and run this \
                 command again",
                genesis.gas_limit(),
                self.file.display()
            )
        });
        of_fees.into_iter().chain(of_limit).collect()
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
