//! Performs the L1 steps of a withdrawal: the record, the claim and the collection of a debt.

use std::time::Instant;

use alloy::{primitives::Address, rpc::types::TransactionReceipt, sol_types::SolCall as _};
use ande_client::{send::Call, sender::Sender, text::note, wait::poll_again};
use ande_contracts::AndeBridge;
use ande_l1::LimitedBridge;
use eyre::{Context as _, Result, bail, ensure};

use super::{
    connection::BridgeClient,
    debt::Debt,
    transfer::Outcome,
    withdrawal_status::{State, Withdrawal, claimed},
};

impl BridgeClient {
    /// Performs the next step of a withdrawal, or all remaining steps with `wait`.
    pub async fn claim(&self, sender: &Sender, number: u64, wait: bool) -> Result<Outcome> {
        let mut done = Outcome::default();
        self.advance(sender, (number, self.withdrawal(number).await?), wait, &mut done).await?;
        Ok(done)
    }

    /// Like [`Self::claim`], for a withdrawal that was just read.
    pub(super) async fn advance(
        &self,
        sender: &Sender,
        (number, mut found): (u64, Withdrawal),
        wait: bool,
        done: &mut Outcome,
    ) -> Result<()> {
        let (bridge, l1) = (*self.bridge.address(), &self.l1_rpc);
        done.number = sender.sends().then_some(number);
        if wait && found.state < State::Ready {
            found = wait_until_ready(self, number, found).await?;
            if found.state == State::Claimed && !found.debt().is_some_and(Debt::can_collect) {
                // Another account has claimed on behalf of the recipient.
                (done.state, done.is_short) = (found.words(), found.debt().is_some());
                return Ok(());
            }
        }
        ensure!(
            !found.needs_exit() && !found.waits_for_lift,
            "withdrawal {number} {}",
            found.words()
        );
        if found.state == State::Posted {
            let input =
                found.record.clone().filter(|it| it.starts_with(&AndeBridge::recordCall::SELECTOR));
            done.state = "its root is recorded; claim again after the delay".to_owned();
            let Some(input) = input else {
                let waits = || format!("withdrawal {number} {}", found.words());
                let newest = self.root_record(None).await.wrap_err_with(waits)?;
                ensure!(
                    newest.height > found.block_number,
                    "{}: its batch is not settled yet",
                    waits()
                );
                return self.record(sender, newest).await.wrap_err_with(waits);
            };
            return sender.send(l1, Call::raw(bridge, input)).await.map(drop);
        }
        let Some(receipt) = sender.send(l1, next_call(bridge, number, &found)?).await? else {
            return Ok(());
        };
        let debt = match found.message.payment(bridge).filter(|it| leaves_debt(&receipt, *it)) {
            Some((by, to)) => self.debt(by, to).await.wrap_err_with(|| {
                format!("withdrawal {number} is claimed, but the amount still owed is unknown")
            })?,
            None => None,
        };
        (done.state, done.is_short) = (claimed(debt.as_ref()), wait && debt.is_some());
        Ok(())
    }
}

/// Waits until a withdrawal is ready or claimed, or the bridge has ended.
async fn wait_until_ready(
    client: &BridgeClient,
    number: u64,
    mut found: Withdrawal,
) -> Result<Withdrawal> {
    let (mut said, since) = (None, Instant::now());
    while found.state < State::Ready && !found.needs_exit() {
        let before = said.replace(found.state);
        if before != Some(found.state) {
            if before == Some(State::Recorded) {
                note(&format!("the record of withdrawal {number} was struck or reorged out"));
            }
            note(&format!("withdrawal {number} {}", found.words()));
            if found.state == State::Posted && !found.waits_for_lift {
                note(&format!(
                    "validators will record its root; to record it at your own cost, run `ande \
                     bridge claim {number}` without --wait"
                ));
            }
        }
        if let Some(limited) = client.limited() {
            ensure!(
                !limited.hasMoved().call().await.is_ok_and(|moved| moved),
                "the bridge has handed over to its successor and pays no withdrawals; see `ande \
                 bridge status`"
            );
        }
        found = poll_again(since, async || client.withdrawal(number).await).await?;
    }
    Ok(found)
}

/// Returns the call that claims a withdrawal or collects its debt.
fn next_call(bridge: Address, number: u64, found: &Withdrawal) -> Result<Call> {
    match (found.state, &found.claim, found.debt()) {
        (State::Ready, Some(claim), _) => Ok(Call::raw(bridge, claim.clone())),
        (State::Claimed, _, Some(debt)) if debt.can_collect() => {
            Ok(Call::new(debt.by, &LimitedBridge::collectCall { to: debt.to }))
        }
        (State::Claimed, ..) => bail!("withdrawal {number} is {}", found.words()),
        _ => bail!("withdrawal {number} {}; try again later, or add --wait", found.words()),
    }
}

/// Returns whether a transaction left the contract `by` owing something to the account `to`.
fn leaves_debt(receipt: &TransactionReceipt, (by, to): (Address, Address)) -> bool {
    let logs = receipt.logs().iter().filter(|log| log.address() == by);
    logs.filter_map(|log| log.log_decode::<LimitedBridge::Paid>().ok())
        .any(|paid| paid.inner.to == to && !paid.inner.owed.is_zero())
}
