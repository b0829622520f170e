//! Finds an account's ether, WETH and tokens, and decides who may send their exits.

use alloy::{
    primitives::{Address, KECCAK256_EMPTY, U256, address},
    rpc::types::EIP1186AccountProofResponse as Proof,
};
use ande_client::send::Call;
use ande_contracts::AndeExit;
use ande_execution::COURIER;
use eyre::Result;

use super::{
    assets::Asset,
    item::{Item, Kind, Status},
    report::Report,
    search::{Payer, Search, mapping_slot},
};

/// Storage slot of the balances in `AndeTokenGate`.
const BALANCES_SLOT: u64 = 0;
/// The WETH contract whose holders `AndeExit` pays, and the storage slot of its balances.
const WETH: Address = address!("0x4200000000000000000000000000000000000006");
const WETH_BALANCES_SLOT: u64 = 3;

/// An account in the exit state.
struct Holder<'a> {
    account: Address,
    proof: &'a Proof,
    /// The L1 recipient that the account had named.
    recipient: Option<Address>,
}

impl Holder<'_> {
    /// Explains why the exit contract would not pay the balances if `payer` asked (R197).
    fn obstacle(&self, payer: Payer, has_admin: bool) -> Option<&'static str> {
        let Proof { code_hash, nonce, .. } = *self.proof;
        let has_code = !code_hash.is_zero() && code_hash != KECCAK256_EMPTY;
        if self.account == COURIER {
            Some("no deposit backs the funds of the bridge system account")
        } else if self.recipient.is_some() || payer == Payer::Key(self.account) {
            None
        } else if has_code && has_admin {
            Some(
                "the account has code on the rollup and named no exit recipient before the exit \
                 block. An EIP-7702 account exits with its own --key. For a contract, ask the \
                 chain's owner to propose a refund with `ande owner refund`",
            )
        } else if has_code {
            Some(
                "the account has code on the rollup, and somebody else may control its address on \
                 L1. An EIP-7702 account exits with its own --key. A contract cannot exit: the \
                 chain's owner can refund its funds a year after the end",
            )
        } else if has_admin && nonce == 0 && !payer.is(self.account) {
            Some(
                "the account has never sent a transaction on the rollup, so it must send its exits \
                 itself: pass its --key, or --from and --safe-batch if it is a Safe on L1",
            )
        } else {
            None
        }
    }

    fn item(&self, kind: Kind, asset: Asset, amount: U256, status: Status) -> Item {
        Item { kind, asset, to: self.recipient.unwrap_or(self.account), amount, status }
    }
}

impl Search<'_> {
    /// Finds the balances of the account, whose account proof is `proof`.
    pub(super) async fn balances(&self, proof: &Proof, report: &mut Report) -> Result<()> {
        let recipient = self.recipient().await?;
        let holder = Holder {
            account: self.account,
            proof,
            recipient: recipient.as_ref().map(|it| it.address),
        };
        for asset in self.assets {
            let found = self.balance(asset, &holder).await;
            report.add(&format!("the balance in {}", asset.name()), found);
        }
        report.add("the balance in WETH", self.weth(&holder).await);
        report.recipient = recipient.filter(|_| report.items.iter().any(Item::is_due_balance));
        Ok(())
    }

    async fn balance(&self, asset: &Asset, holder: &Holder<'_>) -> Result<Option<Item>> {
        let (account, source) = (self.account, asset.source);
        let slot = mapping_slot(account.into_word(), BALANCES_SLOT);
        let amount = match asset.gate {
            Some(gate) => self.rollup.storage(gate, slot).await?,
            None => holder.proof.balance,
        };
        if amount.is_zero() {
            return Ok(None);
        }
        let is_paid =
            self.bridge.read(self.exit, &AndeExit::exitedCall { source, account }).await?;
        let proof = holder.proof.account_proof.clone();
        let call = match asset.gate {
            None => Call::new(self.exit, &AndeExit::exitEtherCall { account, accountProof: proof }),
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
        let status = self.balance_status(holder, is_paid, call);
        Ok(Some(holder.item(Kind::Balance, asset.clone(), amount, status)))
    }

    async fn weth(&self, holder: &Holder<'_>) -> Result<Option<Item>> {
        let account = self.account;
        let slot = mapping_slot(account.into_word(), WETH_BALANCES_SLOT);
        let amount = self.rollup.storage(WETH, slot).await?;
        if amount.is_zero() {
            return Ok(None);
        }
        let status = if self.bridge.capabilities.has_admin() {
            let exited = AndeExit::exitedWrappedCall { account };
            let is_paid = self.bridge.read(self.exit, &exited).await?;
            let call = AndeExit::exitWrappedEtherCall {
                account,
                accountProof: holder.proof.account_proof.clone(),
                balanceProof: self.rollup.slot_proof(WETH, slot).await?.into(),
            };
            self.balance_status(holder, is_paid, Call::new(self.exit, &call))
        } else {
            let error = "this bridge has no exit for WETH: unwrap it while the rollup runs, or ask \
                         the chain's owner for a refund a year after the end";
            Status::Failed { error: error.to_owned() }
        };
        Ok(Some(holder.item(Kind::Weth, Asset::ether(self.bridge.address), amount, status)))
    }

    fn balance_status(&self, holder: &Holder<'_>, is_paid: bool, call: Call) -> Status {
        match holder.obstacle(self.payer, self.bridge.capabilities.has_admin()) {
            _ if is_paid => Status::PaidEarlier,
            Some(error) => Status::Failed { error: error.to_owned() },
            None => Status::due(self.bridge, call),
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::B256;

    use super::*;

    const ACCOUNT: Address = Address::repeat_byte(1);
    const OTHER: Address = Address::repeat_byte(2);
    const CODE: B256 = B256::repeat_byte(3);

    /// R197.
    #[test]
    fn without_a_recipient_only_a_used_account_without_code_can_be_exited_by_anyone() {
        use Payer::{Contract, Key, Unknown};
        for (code_hash, nonce, payer, has_admin, remedy) in [
            (KECCAK256_EMPTY, 1, Unknown, true, None),
            (KECCAK256_EMPTY, 0, Key(OTHER), true, Some("send its exits itself")),
            (B256::ZERO, 0, Contract(ACCOUNT), true, None),
            (B256::ZERO, 0, Key(OTHER), false, None),
            (CODE, 1, Key(ACCOUNT), true, None),
            (CODE, 1, Contract(ACCOUNT), true, Some("ande owner refund")),
            (CODE, 1, Key(OTHER), false, Some("a year after the end")),
        ] {
            let proof = Proof { code_hash, nonce, ..Proof::default() };
            let holder = Holder { account: ACCOUNT, proof: &proof, recipient: None };
            let obstacle = holder.obstacle(payer, has_admin);
            assert_eq!(obstacle.is_some(), remedy.is_some(), "{payer:?}: {obstacle:?}");
            assert!(obstacle.unwrap_or("").contains(remedy.unwrap_or("")), "{obstacle:?}");
        }
    }

    /// R197.
    #[test]
    fn a_recipient_opens_the_exit_of_every_account_but_the_bridge_system_account() {
        let proof = Proof { code_hash: CODE, ..Proof::default() };
        let holder = |account| Holder { account, proof: &proof, recipient: Some(OTHER) };
        assert_eq!(holder(ACCOUNT).obstacle(Payer::Unknown, true), None);
        assert!(holder(COURIER).obstacle(Payer::Key(COURIER), true).is_some());
    }
}
