//! Finds everything that an account holds in the exit state, with the proofs that pay it on L1.

mod assets;
mod balances;
mod deposits;
mod item;
mod recipient;
mod report;
mod rollup;
mod search;
mod withdrawals;

use alloy::primitives::Address;
use ande_contracts::AndeBridge;
use eyre::Result;

use self::search::{Payer, Search, find_assets};
pub use self::{
    item::{Item, Status},
    recipient::Recipient,
    report::{Report, Total},
    rollup::{FROM_L1, LocalState, Rollup},
};
use super::{
    l1_bridge::{Ending, L1Bridge},
    transfer::is_contract,
};

/// The scope of a search for an account's funds.
#[derive(Debug)]
pub struct Exit {
    /// The holder.
    pub account: Address,
    /// The account that will send the transactions, if it is known.
    pub payer: Option<Address>,
    /// L1 contracts of token pairs that the bridge's factory did not create. Only a bridge
    /// without an admin has such pairs.
    pub token_bridges: Vec<Address>,
    /// L1 tokens to leave out.
    pub skipped_tokens: Vec<Address>,
    /// Oldest L1 block to search for deposits.
    pub from_block: u64,
}

impl Exit {
    /// Finds the account's debts, withdrawals, deposits and balances. A search that fails becomes a
    /// problem of the report.
    pub async fn search(
        &self,
        bridge: &L1Bridge,
        ending: &Ending,
        rollup: &Rollup<'_>,
    ) -> Result<Report> {
        let Self { account, payer, .. } = *self;
        let holder = rollup.verified_account(account, ending).await?;
        let mut report = Report::new(account, ending);
        let assets =
            find_assets(bridge, &self.token_bridges, &self.skipped_tokens, &mut report).await;
        let exit = bridge.ask(&AndeBridge::exitCall {}).await?;
        let payer = match payer {
            Some(payer) if is_contract(&bridge.client.code(payer).await?) => Payer::Contract(payer),
            Some(payer) => Payer::Key(payer),
            None => Payer::Unknown,
        };
        let search = Search { bridge, exit, rollup, account, payer, assets: &assets };
        if !bridge.capabilities.has_admin() {
            // A withdrawal also pays its recipient's debts, which would then be listed twice.
            for asset in &assets {
                let found = search.debt(asset).await;
                report.add(&format!("the debt in {}", asset.name()), found);
            }
        }
        let found = search.withdrawals(&mut report).await;
        report.add("withdrawals", found.map(|()| None));
        let found = search.deposits(self.from_block, &mut report).await;
        report.add("deposits", found.map(|()| None));
        let found = search.balances(&holder, &mut report).await;
        report.add("balances", found.map(|()| None));
        Ok(report)
    }
}
