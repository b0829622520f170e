//! Brings the fund's refunds to this validator's posting account (rule F9), and the surplus to its
//! recipient (rule F10). A closing call starts the withdrawal, and this service claims it on L1.

use std::{collections::BTreeSet, time::Duration};

use alloy::{eips::BlockId, sol_types::SolCall as _};
use alloy_primitives::{Address, Bytes, U256};
use ande_contracts::{AndeBridge, AndeGate};
use ande_execution::{CallError, EvmReader};
use ande_l1::{BridgeView, L1Error, L1View, LimitedBridge, TxError, TxRequest, TxStatus};
use ande_primitives::{
    fees::{AndeFees, FUND},
    with_causes,
};
use ande_store::StoreError;
use ande_util::clock::now_ms;
use tokio::sync::watch;
use tracing::{debug, info, warn};

use crate::parts::ValidatorParts;

/// The L1 gas of one claim (`contracts/GAS.md`).
const CLAIM_GAS: u128 = 120_000;
/// The lowest gas price with which a claim is calculated, because the price can rise until it is sent.
const MIN_CLAIM_PRICE: u128 = 1_000_000_000;
/// A validator collects when it has earned the cost of this many claims.
const WORTHWHILE_CLAIMS: u128 = 100;
/// With a balance below the cost of this many claims, it collects from [`URGENT_CLAIMS`] on.
const LOW_BALANCE_CLAIMS: u128 = 200;
const URGENT_CLAIMS: u128 = 3;
/// Number of an account's newest payouts that are checked for a missing claim.
const CHECKED_PAYOUTS: u64 = 16;
/// The service polls this often per withdrawal delay, but at least every [`MAX_POLL_INTERVAL`].
const POLLS_PER_DELAY: u64 = 24;
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(300);
const DAY: u64 = 86_400;

#[derive(Debug, thiserror::Error)]
enum PayoutError {
    #[error("the fund cannot be read")]
    Fund(#[from] CallError),
    #[error(transparent)]
    L1(#[from] L1Error),
    #[error(transparent)]
    Transaction(#[from] TxError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Claims the fund's withdrawals, and decides when a validator collects its earnings. `pay_to` holds the
/// posting account while the validator should withdraw to it. Never returns.
pub async fn claim_payouts(
    node: ValidatorParts,
    evm: EvmReader,
    pay_to: watch::Sender<Option<Address>>,
) {
    Payouts { node, evm, claimed: BTreeSet::new(), pay_to }.run().await;
}

struct Payouts {
    node: ValidatorParts,
    evm: EvmReader,
    /// The numbers of the messages that are known to be claimed in a final L1 block.
    claimed: BTreeSet<u64>,
    pay_to: watch::Sender<Option<Address>>,
}

impl Payouts {
    async fn run(mut self) {
        loop {
            let view = self.node.l1.borrow().clone();
            let delay = view.bridge.as_ref().map_or(0, |bridge| bridge.delay);
            let pause = Duration::from_secs(delay / POLLS_PER_DELAY).min(MAX_POLL_INTERVAL);
            let pause = pause.max(self.node.config.idle_interval);
            let wants_payout = self.step(&view, pause).await.unwrap_or_else(|error| {
                warn!(error = with_causes(&error), "cannot claim the fee fund's payouts, retrying");
                false
            });
            self.pay_to.send_replace(wants_payout.then(|| self.node.transactions.address()));
            tokio::time::sleep(pause).await;
        }
    }

    /// Sends the claims that are due. Returns whether this validator should start a withdrawal.
    async fn step(&mut self, view: &L1View, pause: Duration) -> Result<bool, PayoutError> {
        // A strike stops no claim.
        let is_usable = |it: &&BridgeView| {
            view.is_up() && it.error.is_none() && view.latest_time >= it.paused_until
        };
        let head = self.evm.head().number;
        let has_fund = self.evm.account(head, FUND).is_ok_and(|fund| fund.has_code());
        let Some(bridge) = view
            .bridge
            .as_ref()
            .filter(is_usable)
            .filter(|_| has_fund && self.node.key.is_active())
        else {
            return Ok(false);
        };
        let is_waiting = self.claim_all(self.node.signer, view, bridge).await?;
        let surplus_to = self.evm.fee_schedule().at(now_ms() / 1_000).map(|it| it.surplus_to);
        if let Some(to) = surplus_to.filter(|to| !to.is_zero())
            && self.has_turn(view.latest_time / (2 * pause.as_secs().max(1))).await?
        {
            self.claim_all(to, view, bridge).await?;
        }
        let account = AndeFees::accountsCall { account: self.node.signer };
        let earned = self.evm.ask(FUND, head, &account)?.earned;
        if is_waiting || bridge.is_closed() || earned == 0 {
            return Ok(false);
        }
        let base_fee = self.evm.ask(FUND, head, &AndeFees::baseFeeCall {})?.to();
        let balance =
            self.node.transactions.client().balance(self.node.transactions.address()).await?;
        Ok(is_worth_collecting(earned, base_fee, balance.saturating_to()))
    }

    /// The members take turns to claim the surplus, so that they do not all pay for one claim.
    async fn has_turn(&self, turn: u64) -> Result<bool, StoreError> {
        let Some(set) = self.node.store.set_at(self.node.store.latest()).await? else {
            return Ok(false);
        };
        let index = turn % set.committee.size() as u64;
        Ok(set.committee.index_of(self.node.signer) == Some(index as usize))
    }

    /// Claims the payouts that the fund lists for an account. Returns whether any was unclaimed.
    async fn claim_all(
        &mut self,
        account: Address,
        view: &L1View,
        bridge: &BridgeView,
    ) -> Result<bool, PayoutError> {
        let (client, head) = (self.node.transactions.client().clone(), self.evm.head().number);
        let newest = AndeFees::payoutsCall { account, limit: U256::from(CHECKED_PAYOUTS) };
        let (payouts, mut was_unclaimed) = (self.evm.ask(FUND, head, &newest)?, false);
        for payout in &payouts {
            if self.claimed.contains(&payout.number) {
                continue;
            }
            let is_claimed = AndeBridge::claimedCall { number: payout.number };
            if !client.call(bridge.address, &is_claimed, BlockId::latest()).await? {
                was_unclaimed = true;
                if let Some(claim) = self.claim_call(payout, view, bridge)? {
                    let purpose = format!("payout:{}:{}", payout.number, view.latest);
                    self.send(bridge, &purpose, claim).await?;
                }
            } else if client.call(bridge.address, &is_claimed, view.final_block.into()).await? {
                self.claimed.insert(payout.number);
            }
        }
        // A daily limit may have left part of a claim as a debt.
        if let Some(&AndeFees::Payout { to, .. }) = payouts.first()
            && !bridge.capabilities.has_admin()
            && !client
                .call(bridge.address, &LimitedBridge::owedCall { to }, BlockId::latest())
                .await?
                .is_zero()
        {
            let purpose = format!("payout-debt:{to}:{}", view.latest_time / DAY);
            self.send(bridge, &purpose, LimitedBridge::collectCall { to }.abi_encode().into())
                .await?;
        }
        Ok(was_unclaimed)
    }

    /// Returns the input of `claim`, or `None` until a ready record of this chain has the payout.
    fn claim_call(
        &self,
        &AndeFees::Payout { number, to, amount }: &AndeFees::Payout,
        view: &L1View,
        bridge: &BridgeView,
    ) -> Result<Option<Bytes>, CallError> {
        let ready = bridge.records.iter().find(|record| record.readyAt <= view.latest_time);
        let head = self.evm.head().number;
        let Some(record) = ready.filter(|record| record.height <= head) else { return Ok(None) };
        let height = record.height;
        if self.evm.ask_gate(head, &AndeGate::sentInCall(U256::from(number)))? >= height
            || self.evm.ask_gate(head, &AndeGate::rootInCall { height })? != record.root
        {
            return Ok(None);
        }
        let (amount, payload) = (U256::from(amount), Bytes::new());
        let claim = AndeBridge::claimCall {
            message: AndeBridge::Message { number, from: FUND, to, amount, payload },
            batchIndex: record.batchIndex.to(),
            proof: self.evm.ask_gate(head, &AndeGate::proveCall { number, height })?,
        };
        Ok(Some(claim.abi_encode().into()))
    }

    async fn send(&self, bridge: &BridgeView, purpose: &str, input: Bytes) -> Result<(), TxError> {
        match self.node.transactions.send(purpose, &TxRequest::call(bridge.address, input)).await {
            Ok(outcome) if outcome.status == TxStatus::Succeeded => {
                info!(purpose, "claimed a payout of the fee fund")
            }
            // Somebody else was faster, or the recipient rejects ether.
            Ok(_) | Err(TxError::WouldRevert(_)) => {
                debug!(purpose, "the bridge rejected the claim of a payout")
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

fn is_worth_collecting(earned: u128, base_fee: u128, balance: u128) -> bool {
    let claim = CLAIM_GAS * base_fee.max(MIN_CLAIM_PRICE);
    let is_low = balance < LOW_BALANCE_CLAIMS * claim;
    earned >= claim * if is_low { URGENT_CLAIMS } else { WORTHWHILE_CLAIMS }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_validator_collects_at_a_hundred_claims_or_earlier_when_its_account_is_low() {
        let (price, claim) = (30 * MIN_CLAIM_PRICE, 3_600_000_000_000_000);
        assert!(is_worth_collecting(100 * claim, price, 200 * claim));
        assert!(!is_worth_collecting(100 * claim - 1, price, 200 * claim));
        assert!(is_worth_collecting(3 * claim, price, 200 * claim - 1));
        assert!(!is_worth_collecting(3 * claim - 1, price, 0));
        assert!(!is_worth_collecting(claim / 30, 7, 0), "a base fee near zero does not last");
    }
}
