//! Checks and sends a withdrawal from the rollup to L1.

use std::time::Instant;

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
};
use ande_client::{
    amount::parse_tokens, provider::unless_failed, send::Call, sender::Sender, text::note,
    wait::poll_again,
};
use ande_contracts::{AndeGate, AndeTokenGate};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use url::Url;

use super::{
    connection::BridgeClient,
    outlook::Outlook,
    token::erc20,
    transfer::{Outcome, Transfer, check_accepts_ether, check_balance},
    trust::TrustedBridge,
    withdrawal_status::{State, Withdrawal},
};

/// Gas limit that suffices for any withdrawal number. An estimate would hold only for the next
/// number, which another transaction may take first.
pub const WITHDRAWAL_GAS: u64 = 1_000_000;

impl Transfer {
    /// Checks and sends a withdrawal from the rollup to L1.
    pub async fn withdraw(&self, client: &BridgeClient, sender: &Sender) -> Result<Outcome> {
        let mut done = Outcome::default();
        let (l1, rollup) = (client.bridge.provider(), client.gate.provider());
        Outlook::read(client).await?.check_withdrawal(self.force)?;
        self.check_rollup(rollup).await?;
        let to = self.recipient(sender.address(), rollup, l1).await?;
        let call = match self.token {
            Some(token) => self.token_withdrawal(client, sender.address(), token, to).await?,
            None => self.ether_withdrawal(client, to).await?,
        };
        let call = call.gas(WITHDRAWAL_GAS).chain_id(client.l2_chain_id().await?);
        let receipt = sender.send(&client.node, call).await?;
        let Some(receipt) = receipt else { return Ok(done) };
        let hash = receipt.transaction_hash;
        let sent = receipt.decoded_log::<AndeGate::Sent>();
        let number = sent.wrap_err_with(|| format!("{hash} sent no withdrawal"))?.number;
        done.number = Some(number);
        done.state = format!("sent; after the delay, run: ande bridge claim {number}");
        if self.wait {
            note(&format!("withdrawal {number} was sent and waits for a batch"));
            let sent = |number| {
                format!(
                    "withdrawal {number} was sent as {hash}: do not send it again, continue with \
                     `ande bridge claim`"
                )
            };
            let (number, found) = posted(client, hash).await.wrap_err_with(|| sent(number))?;
            let claimed = client.advance(sender, (number, found), true, &mut done);
            claimed.await.wrap_err_with(|| sent(number))?;
        }
        Ok(done)
    }

    async fn ether_withdrawal(&self, client: &BridgeClient, to: Address) -> Result<Call> {
        let (BridgeClient { bridge, gate, .. }, value) = (client, parse_tokens(&self.amount)?);
        check_accepts_ether((bridge.provider(), *bridge.address()), to, value, self.force).await?;
        let held = bridge.provider().get_balance(*bridge.address()).await?;
        ensure!(
            value <= held,
            "the bridge holds only {held} wei, and cannot pay out more than was deposited"
        );
        Ok(Call::new(*gate.address(), &AndeGate::withdrawCall { to }).value(value))
    }

    async fn token_withdrawal(
        &self,
        client: &BridgeClient,
        account: Option<Address>,
        token: Address,
        to: Address,
    ) -> Result<Call> {
        let (pair, amount) = self.tokens(client, token, to).await?;
        let (contract, rollup) = (pair.token_gate, client.gate.provider());
        if let Some(account) = account {
            check_balance((contract, rollup), account, (&pair, amount)).await?;
        }
        // The rollup burns the tokens at once, so simulate the payment on L1 first.
        let on_l1 = erc20(token, client.bridge.provider());
        let paid = on_l1.transfer(to, amount).from(pair.token_bridge).call_raw().await;
        // Some tokens return nothing, and some return false instead of reverting.
        let is_paid = unless_failed(paid)?
            .is_some_and(|returned| returned.is_empty() || returned.iter().any(|byte| *byte != 0));
        ensure!(
            self.force || is_paid,
            "the token rejects a transfer of this amount from the bridge to {to} on L1, so the \
             tokens would stay locked; --force sends it anyway"
        );
        Ok(Call::new(contract, &AndeTokenGate::withdrawCall { to, amount }))
    }
}

/// Checks that ether which a contract withdraws from the rollup at `node` can arrive on L1.
pub async fn check_ether_withdrawal(
    (node, l1_rpc): (Url, Url),
    to: Address,
    amount: U256,
    force: bool,
) -> Result<()> {
    let client = BridgeClient::open(&node, &l1_rpc, &TrustedBridge::Unnamed).await?;
    Outlook::read(&client).await?.check_withdrawal(force)?;
    check_accepts_ether((client.bridge.provider(), *client.bridge.address()), to, amount, force)
        .await
}

/// Waits until a transaction's withdrawal is in a batch, after which its number is fixed.
async fn posted(client: &BridgeClient, transaction: B256) -> Result<(u64, Withdrawal)> {
    let look = async || {
        let number = client.number_of(transaction).await?;
        Ok((number, client.withdrawal(number).await?))
    };
    let since = Instant::now();
    loop {
        let (number, found) = poll_again(since, &look).await?;
        if found.state > State::Sent || found.needs_exit() {
            return Ok((number, found));
        }
    }
}
