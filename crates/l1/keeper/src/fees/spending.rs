//! Measures the spending of the posting account and of the fee fund (rule F14). The samples are in
//! the database, so they survive a restart.

use std::time::Duration;

use alloy::sol_types::SolValue as _;
use alloy_primitives::{Address, U256};
use ande_execution::{CallError, EvmReader};
use ande_l1::{L1View, TxManager};
use ande_primitives::{
    fees::{AndeFees, FUND},
    with_causes,
};
use ande_rpc::{Finances, Poster, needs_fund, runway_days};
use ande_store::Store;
use ande_util::clock::now_ms;
use tokio::sync::watch;
use tracing::warn;

use super::daily_rate::DailyRate;

const INTERVAL: Duration = Duration::from_secs(30);
/// An unfunded account is read more often, so that a top-up shows soon.
const UNFUNDED_INTERVAL: Duration = Duration::from_secs(5);
/// The warning about a missing fund is repeated after this many intervals.
const INTERVALS_PER_WARNING: u64 = 120;

/// The measurements of one account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Meter {
    /// The balance at the last sample.
    balance: U256,
    /// The sum of all decreases of the balance.
    spent: U256,
    rate: DailyRate,
}

impl Meter {
    /// Starts afresh if the stored value cannot be read, because only estimates depend on it.
    async fn load(store: &Store, account: Address) -> Self {
        let stored = store.meta(&key(account)).await.ok().flatten().unwrap_or_default();
        Self::decode(&stored).unwrap_or_default()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (balance, spent, samples) = <(U256, U256, Vec<(u64, i128)>)>::abi_decode(bytes).ok()?;
        Some(Self { balance, spent, rate: DailyRate(samples) })
    }

    fn encode(&self) -> Vec<u8> {
        (self.balance, self.spent, self.rate.0.clone()).abi_encode()
    }

    async fn save_if_changed(&self, before: &Self, store: &Store, account: Address) {
        if self != before
            && let Err(error) = store.put_meta(&key(account), &self.encode()).await
        {
            warn!(%error, %account, "cannot store the measured spending");
        }
    }

    /// Records a balance, and returns the spending per day. A top-up hides only what the account
    /// has spent since the previous sample.
    fn record_balance(&mut self, now: u64, balance: U256) -> Option<U256> {
        self.spent = self.spent.saturating_add(self.balance.saturating_sub(balance));
        self.balance = balance;
        self.rate.record(now, self.spent.saturating_to()).map(U256::from)
    }
}

fn key(account: Address) -> String {
    format!("spending:{account}")
}

/// Publishes the L1 balance and the spending of the posting key. Never returns.
pub async fn sample_posting_account(
    store: Store,
    transactions: TxManager,
    mut l1: watch::Receiver<L1View>,
    finances: watch::Sender<Finances>,
) {
    let (address, mut unaffordable) = (transactions.address(), transactions.unaffordable());
    let mut meter = Meter::load(&store, address).await;
    loop {
        if l1.wait_for(L1View::is_up).await.is_err() {
            // The L1 reader has ended, and its own service reports why.
            return std::future::pending().await;
        }
        let needed = *unaffordable.borrow_and_update();
        match transactions.client().balance(address).await {
            Ok(balance) => {
                let before = meter.clone();
                let daily_spending = meter.record_balance(now_ms() / 1_000, balance);
                let (spent, runway_days) = (meter.spent, runway_days(balance, daily_spending));
                let poster =
                    Poster { address, balance, needed, spent, daily_spending, runway_days };
                finances.send_modify(|finances| finances.poster = Some(poster));
                meter.save_if_changed(&before, &store, address).await;
            }
            Err(error) => warn!(%error, "cannot read the balance of the posting key"),
        }
        let is_unfunded = finances.borrow().poster.as_ref().is_some_and(Poster::is_unfunded);
        let interval = if is_unfunded { UNFUNDED_INTERVAL } else { INTERVAL };
        drop(tokio::time::timeout(interval, unaffordable.changed()).await);
    }
}

/// Publishes the daily loss of the fee fund. Never returns.
pub async fn sample_fee_fund(store: Store, evm: EvmReader, finances: watch::Sender<Finances>) {
    let mut meter = Meter::load(&store, FUND).await;
    for count in 0..=u64::MAX {
        let (head, before) = (evm.head(), meter.clone());
        match fund_loss(&evm, head.number) {
            // The block's time keeps the rate right while the node catches up.
            Ok(Some(loss)) => {
                let daily = meter.rate.record(head.timestamp, loss).map(U256::from);
                finances.send_modify(|finances| finances.fund_daily_loss = daily);
                meter.save_if_changed(&before, &store, FUND).await;
            }
            Ok(None) => {
                let is_due = count.is_multiple_of(INTERVALS_PER_WARNING);
                if is_due && needs_fund(&evm.fee_schedule(), now_ms() / 1_000) {
                    warn!(
                        fund = %FUND,
                        "the genesis file schedules fees, but they stay off until the fee fund is \
                         deployed: run `ande fees deploy`"
                    );
                }
            }
            Err(error) => warn!(error = with_causes(&error), "cannot read the fee fund"),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns all refunds less all income after a block, or `None` if the fund is not deployed.
fn fund_loss(evm: &EvmReader, at: u64) -> Result<Option<i128>, CallError> {
    if !evm.account(at, FUND)?.has_code() {
        return Ok(None);
    }
    let refunds = evm.ask(FUND, at, &AndeFees::refundsCall {})?;
    let income = evm.ask(FUND, at, &AndeFees::incomeCall {})?;
    Ok(Some(refunds.wrapping_sub(income) as i128))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spending_survives_a_top_up_and_a_restart() {
        let mut meter = Meter::default();
        for (now, balance) in [(0, 100), (30, 90), (60, 5_000)] {
            assert_eq!(meter.record_balance(now, U256::from(balance)), None);
        }
        let mut meter = Meter::decode(&meter.encode()).unwrap();
        assert_eq!(meter.record_balance(7_200, U256::from(4_980)), Some(U256::from(360)));
        assert_eq!((meter.spent, Meter::decode(&[])), (U256::from(30), None));
    }
}
