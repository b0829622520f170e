//! `ande bridge deposit`.

use std::time::Instant;

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, B256, U256},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_contracts::AndeTokenBridge;
use eyre::{Context as _, ContextCompat as _, Result};

use super::{
    client::BridgeClient,
    deposit_status::Deposit,
    outlook::Outlook,
    sender::{Done, poll_again},
    token::{Pair, erc20},
    transfer::{TransferArgs, check_accepts_ether, check_balance},
};
use crate::{
    amount::parse_tokens,
    output::{Output, note},
    send::{Step, cast_line},
};

impl TransferArgs {
    pub(super) async fn deposit(self, output: Output) -> Result<()> {
        let ((client, key), mut done) = (self.sender.open().await?, Done::default());
        let (l1, rollup, key) = (client.bridge.provider(), client.gate.provider(), key.as_ref());
        let outlook = Outlook::read(&client).await?;
        outlook.check_deposit(self.force)?;
        self.check_rollup(rollup).await?;
        let to = self.recipient(key, l1, rollup).await?;
        if !self.sender.dry_run {
            // The deposit's simulation would find the pause only after a token's approval.
            outlook.check_not_paused()?;
        }
        let steps = &mut done.steps;
        let receipt = match self.token {
            Some(token) => self.deposit_tokens((&client, key), token, to, steps).await?,
            None => self.deposit_ether((&client, key), to, steps).await?,
        };
        let Some(receipt) = receipt else { return done.show("deposit", output) };
        let hash = receipt.transaction_hash;
        let sent = client.sent_in(&receipt).pop();
        let number = sent.wrap_err_with(|| format!("{hash} sent no deposit"))?.number;
        done.number = Some(number);
        done.state = format!(
            "{}; track it with: ande bridge status --deposit {hash}",
            Deposit::default().words()
        );
        if self.sender.wait {
            note(&format!("deposit {number} {}", done.state));
            wait_for_arrival(&client, hash, &mut done).await.wrap_err_with(|| {
                format!("deposit {number} was sent as {hash}: do not send it again")
            })?;
        }
        done.show("deposit", output)
    }

    async fn deposit_ether(
        &self,
        (BridgeClient { bridge, gate }, key): (&BridgeClient, Option<&PrivateKeySigner>),
        to: Address,
        steps: &mut Vec<Step>,
    ) -> Result<Option<TransactionReceipt>> {
        let amount = parse_tokens(&self.amount)?;
        check_accepts_ether((gate.provider(), *gate.address()), to, amount, self.force).await?;
        let value = amount.saturating_add(bridge.fee().call().await?);
        let words = [to.to_string(), "--value".to_owned(), value.to_string()];
        let l1 = &self.sender.endpoints.l1_rpc;
        let cast = cast_line(*bridge.address(), "deposit(address)", &words, l1);
        self.sender.step(bridge.deposit(to).value(value).clear_decoder(), key, cast, steps).await
    }

    async fn deposit_tokens(
        &self,
        (client, key): (&BridgeClient, Option<&PrivateKeySigner>),
        token: Address,
        to: Address,
        steps: &mut Vec<Step>,
    ) -> Result<Option<TransactionReceipt>> {
        let (pair, amount) = self.tokens(client, token, to).await?;
        self.approve((client, key), &pair, amount, steps).await?;
        // The queue keeps the whole value. If the fee rises first, the deposit reverts.
        let fee = client.bridge.fee().call().await?;
        let words = [to.to_string(), amount.to_string(), "--value".to_owned(), fee.to_string()];
        let l1 = &self.sender.endpoints.l1_rpc;
        let cast = cast_line(pair.token_bridge, "deposit(address,uint256)", &words, l1);
        let input = AndeTokenBridge::depositCall { to, amount }.abi_encode();
        let call = RawCallBuilder::new_raw(client.bridge.provider(), input.into());
        self.sender.step(call.to(pair.token_bridge).value(fee), key, cast, steps).await
    }

    /// Approves exactly the amount, unless the allowance covers it already. The return value is not
    /// decoded, because tokens such as USDT have none.
    async fn approve(
        &self,
        (client, key): (&BridgeClient, Option<&PrivateKeySigner>),
        pair: &Pair,
        amount: U256,
        steps: &mut Vec<Step>,
    ) -> Result<()> {
        let (l1, spender) = (client.bridge.provider(), pair.token_bridge);
        let token = erc20(pair.token, l1);
        let mut allowance = U256::ZERO;
        if let Some(owner) = key.map(PrivateKeySigner::address) {
            check_balance((pair.token, l1), owner, (pair, amount)).await?;
            allowance = token.allowance(owner, spender).call().await?;
        }
        if allowance >= amount {
            return Ok(());
        }
        // USDT rejects a change from one nonzero allowance to another.
        let reset = (!allowance.is_zero()).then_some(U256::ZERO);
        for value in reset.into_iter().chain([amount]) {
            if !self.sender.dry_run {
                note(&format!("approving {} for {spender}", pair.unit.format(value)));
            }
            let words = [spender.to_string(), value.to_string()];
            let url = &self.sender.endpoints.l1_rpc;
            let cast = cast_line(pair.token, "approve(address,uint256)", &words, url);
            let input = token.approve(spender, value).calldata().clone();
            let call = RawCallBuilder::new_raw(l1, input).to(pair.token);
            self.sender.step(call, key, cast, steps).await?;
        }
        Ok(())
    }
}

/// Polls by transaction hash, because an L1 reorg can give the number to another deposit.
async fn wait_for_arrival(client: &BridgeClient, hash: B256, done: &mut Done) -> Result<()> {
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
