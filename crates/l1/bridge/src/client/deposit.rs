//! Checks and sends a deposit from L1 to the rollup.

use std::time::Instant;

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
    rpc::types::TransactionReceipt,
};
use ande_client::{
    amount::{format_tokens, parse_tokens},
    send::Call,
    sender::Sender,
    text::note,
    wait::poll_again,
};
use ande_contracts::{AndeBridge, AndeToken, AndeTokenBridge};
use eyre::{Context as _, ContextCompat as _, Result, ensure};

use super::{
    connection::BridgeClient,
    deposit_status::Deposit,
    outlook::Outlook,
    token::{Pair, erc20},
    transfer::{Outcome, Transfer, check_accepts_ether, check_balance},
};

impl Transfer {
    /// Checks and sends a deposit from L1 to the rollup.
    pub async fn deposit(&self, client: &BridgeClient, sender: &Sender) -> Result<Outcome> {
        let mut done = Outcome::default();
        let (l1, rollup) = (client.bridge.provider(), client.gate.provider());
        let outlook = Outlook::read(client).await?;
        outlook.check_deposit(self.force)?;
        self.check_rollup(rollup).await?;
        let to = self.recipient(sender.address(), l1, rollup).await?;
        if sender.sends() {
            // The deposit's simulation would find a strike only after a token's approval.
            outlook.check_open()?;
        }
        let receipt = match self.token {
            Some(token) => self.deposit_tokens((client, sender), token, to).await?,
            None => self.deposit_ether((client, sender), to).await?,
        };
        let Some(receipt) = receipt else { return Ok(done) };
        let hash = receipt.transaction_hash;
        let sent = client.sent_in(&receipt).pop();
        let number = sent.wrap_err_with(|| format!("{hash} sent no deposit"))?.number;
        done.number = Some(number);
        done.state = format!(
            "{}; track it with: ande bridge status --deposit {hash}",
            Deposit::default().words()
        );
        if self.wait {
            note(&format!("deposit {number} {}", done.state));
            wait_for_arrival(client, hash, &mut done).await.wrap_err_with(|| {
                format!("deposit {number} was sent as {hash}: do not send it again")
            })?;
        }
        Ok(done)
    }

    async fn deposit_ether(
        &self,
        (BridgeClient { bridge, gate, capabilities, l1_rpc, .. }, sender): (&BridgeClient, &Sender),
        to: Address,
    ) -> Result<Option<TransactionReceipt>> {
        let amount = parse_tokens(&self.amount)?;
        check_accepts_ether((gate.provider(), *gate.address()), to, amount, self.force).await?;
        if capabilities.has_admin() {
            let held = bridge.provider().get_balance(*bridge.address()).await?;
            let format = |wei| format!("{} ether", format_tokens(wei));
            check_cap(amount, held, bridge.cap().call().await?, format)?;
        }
        let value = amount.saturating_add(bridge.fee().call().await?);
        let call = Call::new(*bridge.address(), &AndeBridge::depositCall { to });
        sender.send(l1_rpc, call.value(value)).await
    }

    async fn deposit_tokens(
        &self,
        (client, sender): (&BridgeClient, &Sender),
        token: Address,
        to: Address,
    ) -> Result<Option<TransactionReceipt>> {
        let (pair, amount) = self.tokens(client, token, to).await?;
        if let Some(cap) = client.token_cap(token).await? {
            let on_l1 = erc20(token, client.bridge.provider());
            let held = on_l1.balanceOf(pair.token_bridge).call().await?;
            check_cap(amount, held, cap, |amount| pair.unit.format(amount))?;
        }
        self.approve((client, sender), &pair, amount).await?;
        // The queue keeps the whole value. If the fee rises first, the deposit reverts.
        let fee = client.bridge.fee().call().await?;
        let call = Call::new(pair.token_bridge, &AndeTokenBridge::depositCall { to, amount });
        sender.send(&client.l1_rpc, call.value(fee)).await
    }

    /// Approves exactly the amount, unless the allowance covers it already. The return value is not
    /// decoded, because tokens such as USDT have none.
    async fn approve(
        &self,
        (client, sender): (&BridgeClient, &Sender),
        pair: &Pair,
        amount: U256,
    ) -> Result<()> {
        let (l1, spender) = (client.bridge.provider(), pair.token_bridge);
        let token = erc20(pair.token, l1);
        let mut allowance = U256::ZERO;
        if let Some(owner) = sender.address() {
            check_balance((pair.token, l1), owner, (pair, amount)).await?;
            allowance = token.allowance(owner, spender).call().await?;
        }
        if allowance >= amount {
            return Ok(());
        }
        // USDT rejects a change from one nonzero allowance to another.
        let reset = (!allowance.is_zero()).then_some(U256::ZERO);
        for value in reset.into_iter().chain([amount]) {
            if sender.sends() {
                note(&format!("approving {} for {spender}", pair.unit.format(value)));
            }
            let call = Call::new(pair.token, &AndeToken::approveCall { spender, value });
            sender.send(&client.l1_rpc, call).await?;
        }
        Ok(())
    }
}

/// Checks that a deposit fits under the cap of an asset, of which the bridge already has `held`.
fn check_cap(amount: U256, held: U256, cap: U256, format: impl Fn(U256) -> String) -> Result<()> {
    let left = cap.saturating_sub(held);
    ensure!(
        amount <= left,
        "the bridge accepts only {} more, because its deposit cap is {}; deposit less, or ask the \
         chain's owner to raise the cap with `ande owner cap`",
        format(left),
        format(cap)
    );
    Ok(())
}

/// Polls by transaction hash, because an L1 reorg can give the number to another deposit.
async fn wait_for_arrival(client: &BridgeClient, hash: B256, done: &mut Outcome) -> Result<()> {
    let since = Instant::now();
    loop {
        let found = poll_again(since, async || client.deposits_of(hash).await).await?.pop();
        if let Some(found) = found.filter(|found| !found.status.is_pending()) {
            (done.number, done.state) = (Some(found.number), found.status.words());
            done.is_short = !found.status.delivered;
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deposit_may_fill_the_cap_and_the_rejection_names_what_is_left() {
        let check = |amounts: [u64; 3]| {
            let [amount, held, cap] = amounts.map(U256::from);
            check_cap(amount, held, cap, |it| it.to_string()).map_err(|error| error.to_string())
        };
        check([3, 7, 10]).unwrap();
        let error = check([4, 7, 10]).unwrap_err();
        assert!(error.contains("only 3 more") && error.contains("ande owner cap"), "{error}");
        // The owner can lower a cap below the balance.
        assert!(check([1, 7, 0]).unwrap_err().contains("only 0 more"));
    }
}
