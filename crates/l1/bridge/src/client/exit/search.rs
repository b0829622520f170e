//! The context of the search for an account's funds, and the search for balances and debts.

use alloy::{
    primitives::{Address, B256, KECCAK256_EMPTY, U256, keccak256},
    rpc::types::EIP1186AccountProofResponse as Proof,
    sol_types::SolValue as _,
};
use ande_client::send::Call;
use ande_contracts::{AndeBridge, AndeExit, AndeTokenFactory};
use ande_execution::COURIER;
use eyre::Result;

use super::{
    assets::Asset,
    item::{Item, Kind, Status},
    report::{Progress, Report},
    rollup::Rollup,
};
use crate::client::l1_bridge::L1Bridge;

/// Storage slot of the balances in `AndeTokenGate`.
const BALANCES_SLOT: u64 = 0;

pub(super) struct Search<'a> {
    pub(super) bridge: &'a L1Bridge,
    /// The address of `AndeExit`.
    pub(super) exit: Address,
    pub(super) rollup: &'a Rollup<'a>,
    pub(super) account: Address,
    pub(super) assets: &'a [Asset],
}

/// Returns the storage slot of an entry of the Solidity mapping at `slot`.
pub(super) fn mapping_slot(key: B256, slot: u64) -> B256 {
    keccak256((key, slot).abi_encode())
}

impl Search<'_> {
    /// Finds the amount that the daily limit has withheld from the account.
    pub(super) async fn debt(&self, asset: &Asset) -> Result<Option<Item>> {
        // Token bridges have the same `owed` and `collect` functions as the bridge.
        let to = self.account;
        let amount = self.bridge.read(asset.source, &AndeBridge::owedCall { to }).await?;
        let status =
            Status::due(self.bridge, Call::new(asset.source, &AndeBridge::collectCall { to }));
        Ok((!amount.is_zero()).then(|| Item {
            kind: Kind::Debt,
            asset: asset.clone(),
            to,
            amount,
            status,
        }))
    }

    /// Finds the account's balance. `holder` is the account's proof, and `payer` sends the exit.
    pub(super) async fn balance(
        &self,
        asset: &Asset,
        holder: &Proof,
        payer: Option<Address>,
    ) -> Result<Option<Item>> {
        let (account, source) = (self.account, asset.source);
        let slot = mapping_slot(account.into_word(), BALANCES_SLOT);
        let amount = match asset.gate {
            Some(gate) => self.rollup.storage(gate, slot).await?,
            None => holder.balance,
        };
        if amount == U256::ZERO {
            return Ok(None);
        }
        let status =
            if self.bridge.read(self.exit, &AndeExit::exitedCall { source, account }).await? {
                Status::PaidEarlier
            } else if let Some(error) = obstacle(account, holder.code_hash, payer) {
                Status::Failed { error: error.to_owned() }
            } else {
                let proof = holder.account_proof.clone();
                let call = match asset.gate {
                    None => Call::new(
                        self.exit,
                        &AndeExit::exitEtherCall { account, accountProof: proof },
                    ),
                    Some(gate) => {
                        let call = AndeExit::exitTokensCall {
                            tokenBridge: source,
                            account,
                            accountProof: proof,
                            balanceProof: self.rollup.slot_proof(gate, slot).await?.into(),
                        };
                        Call::new(self.exit, &call)
                    }
                };
                Status::due(self.bridge, call)
            };
        Ok(Some(Item { kind: Kind::Balance, asset: asset.clone(), to: account, amount, status }))
    }
}

/// Explains why the exit contract would not pay an account's balances.
fn obstacle(account: Address, code_hash: B256, payer: Option<Address>) -> Option<&'static str> {
    let has_code = !code_hash.is_zero() && code_hash != KECCAK256_EMPTY;
    if account == COURIER {
        Some("no deposit backs the funds of the bridge system account")
    } else if has_code && payer != Some(account) {
        Some(
            "the account has code on the rollup, and somebody else may control its address on L1. \
             An EIP-7702 account exits with its own --key. A contract cannot exit: the chain's \
             owner can refund its funds a year after the end",
        )
    } else {
        None
    }
}

/// Returns ether, the factory's pairs and the pairs of the `extra` token bridges. A pair that cannot
/// be read becomes a problem of the report.
pub(super) async fn find_assets(
    l1: &L1Bridge,
    extra: &[Address],
    skipped_tokens: &[Address],
    report: &mut Report,
) -> Vec<Asset> {
    let mut sources = extra.to_vec();
    let listed = add_factory_pairs(l1, &mut sources).await;
    report.add("the factory's token pairs", listed.map(|()| None));
    let (mut assets, mut progress) = (vec![Asset::ether(l1.address)], Progress::new());
    for (index, source) in sources.iter().enumerate() {
        progress.note(|| format!("token pair {index} of {}", sources.len()));
        match Asset::read_pair(l1, *source).await {
            Ok(asset) if asset.token.is_some_and(|token| skipped_tokens.contains(&token)) => {}
            Ok(asset) if assets.iter().any(|known| known.source == asset.source) => {}
            Ok(asset) => assets.push(asset),
            Err(error) => report.add(&format!("the token bridge {source}"), Err(error)),
        }
    }
    assets
}

async fn add_factory_pairs(l1: &L1Bridge, sources: &mut Vec<Address>) -> Result<()> {
    let factory = l1.ask(&AndeBridge::tokenFactoryCall {}).await?;
    // The bridge names the factory before it is deployed.
    if l1.client.code(factory).await?.is_empty() {
        return Ok(());
    }
    let count: u64 = l1.read(factory, &AndeTokenFactory::tokenCountCall {}).await?.saturating_to();
    let mut progress = Progress::new();
    for index in 0..count {
        progress.note(|| format!("token {index} of {count}"));
        let token = l1.read(factory, &AndeTokenFactory::tokensCall(U256::from(index))).await?;
        sources.push(l1.read(factory, &AndeTokenFactory::pairOfCall { token }).await?.tokenBridge);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_with_code_exits_only_with_its_own_key() {
        let (account, code) = (Address::repeat_byte(1), B256::repeat_byte(2));
        for no_code in [B256::ZERO, KECCAK256_EMPTY] {
            assert_eq!(obstacle(account, no_code, None), None);
        }
        assert_eq!(obstacle(account, code, Some(account)), None);
        assert!(obstacle(account, code, Some(Address::ZERO)).unwrap().contains("EIP-7702"));
        assert!(obstacle(COURIER, KECCAK256_EMPTY, Some(COURIER)).is_some());
    }
}
