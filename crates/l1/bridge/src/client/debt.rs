//! Amounts that a daily limit has withheld. Only a bridge without an admin has a limit. That bridge
//! and each of its token bridges have their own limit and the same functions for it.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
};
use ande_client::{amount::format_tokens, provider::unless_failed};
use ande_contracts::AndeTokenBridge;
use ande_l1::{LimitedBridge, token_bridge_queues_debts};
use eyre::Result;
use serde::Serialize;

use super::{connection::BridgeClient, token::Unit};

/// The amount that the bridge or a token bridge owes an account.
#[derive(Debug, Serialize)]
pub(super) struct Debt {
    /// The contract that owes.
    pub(super) by: Address,
    pub(super) to: Address,
    pub(super) amount: U256,
    /// The part that `collect` would pay now.
    collectable: U256,
    /// Other accounts' debts that still wait after today's limit. The contract does not tell which
    /// of them are ahead. `None` if the contract pays debts in no order.
    ahead_at_most: Option<U256>,
    /// The part of today's limit that nobody has used.
    left_today: U256,
    /// `None` for ether.
    #[serde(flatten)]
    unit: Option<Unit>,
}

impl BridgeClient {
    /// Returns what a contract owes an account, or `None` if it owes nothing or is no bridge.
    pub(super) async fn debt(&self, by: Address, to: Address) -> Result<Option<Debt>> {
        if self.capabilities.has_admin() {
            return Ok(None);
        }
        let (l1, is_ether) = (self.bridge.provider(), by == *self.bridge.address());
        let payer = LimitedBridge::new(by, l1);
        let owed = payer.owed(to).call().await;
        let amount = if is_ether { owed? } else { unless_failed(owed)?.unwrap_or_default() };
        if amount.is_zero() {
            return Ok(None);
        }
        let left_today = payer.leftToday().call().await?;
        let queues_debts = if is_ether {
            self.capabilities.queues_debts()
        } else {
            token_bridge_queues_debts(&l1.get_code_at(by).await?)
        };
        let (collectable, backlog) = if queues_debts {
            (payer.collectable(to).call().await?, Some(payer.backlog().call().await?))
        } else {
            (amount.min(left_today), None)
        };
        let own_backlog = amount.saturating_sub(collectable);
        let ahead_at_most =
            backlog.map(|all| all.saturating_sub(left_today).saturating_sub(own_backlog));
        let unit = if is_ether { None } else { Some(unit_of(by, l1).await?) };
        Ok(Some(Debt { by, to, amount, collectable, ahead_at_most, left_today, unit }))
    }
}

async fn unit_of(token_bridge: Address, l1: &DynProvider) -> Result<Unit> {
    match unless_failed(AndeTokenBridge::new(token_bridge, l1).token().call().await)? {
        Some(token) => Unit::read(token, l1).await,
        None => Ok(Unit::default()),
    }
}

impl Debt {
    /// Returns whether `collect` achieves anything now. A call that pays this account nothing still
    /// applies today's limit to the debts ahead, and a day without a call releases nothing.
    pub(super) fn can_collect(&self) -> bool {
        !self.collectable.is_zero() || !self.left_today.is_zero()
    }

    /// Describes the debt and the next step.
    pub(super) fn words(&self) -> String {
        let format = |amount| match &self.unit {
            Some(unit) => unit.format(amount),
            None => format!("{} ether", format_tokens(amount)),
        };
        let limit = if self.unit.is_some() { "the token's daily limit" } else { "the daily limit" };
        let ahead = self.ahead_at_most.filter(|it| !it.is_zero() && self.collectable < self.amount);
        let ahead = ahead.map(|it| format!(", behind at most {} of other debts", format(it)));
        let next = match (self.collectable.is_zero(), self.can_collect()) {
            (false, _) => format!("claim again now to collect {}", format(self.collectable)),
            (true, true) => "claim again now to advance the queue by today's limit".to_owned(),
            (true, false) => "claim again after midnight UTC".to_owned(),
        };
        format!("{} exceed {limit}{}: {next}", format(self.amount), ahead.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use ande_client::amount::wei;

    use super::*;
    use crate::client::test_support::Responses;

    /// Reads a debt of 30 ether from a bridge with these `leftToday`, `collectable` and `backlog`.
    async fn debt(left: u64, queue: Option<(u64, u64)>) -> Debt {
        let l1 = Responses::default();
        l1.returns(wei(30)).returns(wei(left));
        let rollup = Responses::default();
        let client = match queue {
            Some((collectable, backlog)) => {
                l1.returns(wei(collectable)).returns(wei(backlog)).client_without_admin(&rollup)
            }
            None => l1.client_without_capabilities(&rollup),
        };
        client.debt(*client.bridge.address(), Address::ZERO).await.unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_bridge_with_an_admin_is_not_asked_for_debts() {
        let client = Responses::default().client(&Responses::default());
        assert!(client.debt(*client.bridge.address(), Address::ZERO).await.unwrap().is_none());
    }

    #[tokio::test]
    async fn collecting_is_useful_while_it_pays_or_advances_the_queue() {
        for (left, queue, can_collect, words) in [
            (
                10,
                Some((0, 100)),
                true,
                "behind at most 60 ether of other debts: claim again now to advance",
            ),
            (0, Some((0, 90)), false, "60 ether of other debts: claim again after midnight"),
            // Another account's call has released a part and used up today's limit.
            (0, Some((5, 25)), true, "daily limit: claim again now to collect 5 ether"),
            (10, None, true, "daily limit: claim again now to collect 10 ether"),
            (0, None, false, "30 ether exceed the daily limit: claim again after midnight"),
        ] {
            let debt = debt(left, queue).await;
            assert_eq!(debt.can_collect(), can_collect, "{debt:?}");
            assert!(debt.words().contains(words), "{}", debt.words());
        }
    }
}
