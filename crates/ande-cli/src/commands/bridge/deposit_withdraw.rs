//! `ande bridge deposit` and `withdraw`.

use std::time::Instant;

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Bytes, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionRequest,
    signers::local::PrivateKeySigner,
};
use ande_contracts::{AndeBridge, AndeGate};
use ande_forks::date;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};

use super::{
    client::{BridgeClient, Deposit, State, Withdrawal},
    sender::{Sender, poll_again},
};
use crate::{
    address::parse_address,
    amount::parse_tokens,
    nodes::NodeStatus,
    output::{Output, note},
    send::cast_line,
};

/// Gas limit that suffices for any withdrawal number. An estimate would hold only for the next
/// number, which another transaction may take first.
const WITHDRAWAL_GAS: u64 = 1_000_000;

#[derive(Debug, Args)]
pub(super) struct TransferArgs {
    /// Amount of ether, such as 0.5
    #[arg(value_parser = parse_tokens)]
    amount: U256,
    /// Recipient on the other chain [default: the sending account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    /// Send even though the ether may be lost: the recipient is a contract on this chain only or
    /// rejects ether, the bridge has a successor, the rollup has left its L1 contracts, or the
    /// node is not ready
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    sender: Sender,
}

impl TransferArgs {
    /// Returns the recipient after checking that it can use the ether. A multisig on one chain
    /// usually does not exist on the other.
    async fn receiver(
        &self,
        own: Option<Address>,
        here: &DynProvider,
        (there, payer): (&DynProvider, Address),
    ) -> Result<Address> {
        let to = self.to.or(own).wrap_err("no recipient: pass --to")?;
        ensure!(
            self.force || !to.is_zero(),
            "ether sent to the zero address is lost; --force sends it anyway"
        );
        // Code that starts with 0xef is an EIP-7702 delegation, and that account has a key.
        let is_contract = |code: Bytes| code.first().is_some_and(|first| *first != 0xef);
        let is_lost =
            is_contract(here.get_code_at(to).await?) && there.get_code_at(to).await?.is_empty();
        ensure!(
            self.force || !is_lost,
            "{to} is a contract on this chain only, so the ether may be lost on the other chain; \
             --force sends it anyway"
        );
        let payment = TransactionRequest::default().from(payer).to(to).value(self.amount);
        let is_refused = there.call(payment).await.is_err_and(|error| {
            error.as_error_resp().is_some_and(|error| error.message.contains("revert"))
        });
        ensure!(
            self.force || !is_refused,
            "{to} rejects ether on the other chain, so the ether would be lost; --force sends it \
             anyway"
        );
        Ok(to)
    }

    /// Checks that the rollup still settles on L1. A node that does not serve its status passes.
    async fn check_rollup(&self, rollup: &DynProvider) -> Result<()> {
        let status = rollup.client().request_noparams::<NodeStatus>("ande_status").await;
        match status {
            Ok(status) if !self.force => check_settles(&status),
            _ => Ok(()),
        }
    }

    pub(super) async fn deposit(self, output: Output) -> Result<()> {
        let (client, key) = self.sender.open().await?;
        let own = key.as_ref().map(PrivateKeySigner::address);
        let BridgeClient { bridge, gate } = &client;
        self.check_rollup(gate.provider()).await?;
        let to = self.receiver(own, bridge.provider(), (gate.provider(), *gate.address())).await?;
        let moves_at = bridge.movesAt().call().await?;
        ensure!(
            self.force || moves_at == 0,
            "a successor takes the bridge over at {}, and may not pay what is deposited now; --force sends it anyway",
            date(moves_at)
        );
        let value = self.amount.saturating_add(bridge.fee().call().await?);
        let cast = cast_line(
            *bridge.address(),
            "deposit(address)",
            &words(to, value),
            &self.sender.endpoints.l1_rpc,
        );
        let call = bridge.deposit(to).value(value).clear_decoder();
        let mut done = self
            .sender
            .message(call, key.as_ref(), cast, |sent: AndeBridge::Sent| sent.number)
            .await?;
        if let Some(number) = done.number {
            let (mut found, since) = (Deposit::default(), Instant::now());
            if self.sender.wait {
                note(&format!("deposit {number} {}", found.words()));
            }
            while self.sender.wait && found.block_number.is_none() {
                found = poll_again(since, async || client.deposit(number).await)
                    .await
                    .wrap_err_with(|| format!("deposit {number} was sent: do not send it again"))?;
            }
            done.is_short = found.retry.is_some();
            done.state = found.words();
        }
        done.show("deposit", output)
    }

    pub(super) async fn withdraw(self, output: Output) -> Result<()> {
        let (client, key) = self.sender.open().await?;
        let own = key.as_ref().map(PrivateKeySigner::address);
        let BridgeClient { bridge, gate } = &client;
        self.check_rollup(gate.provider()).await?;
        let to =
            self.receiver(own, gate.provider(), (bridge.provider(), *bridge.address())).await?;
        let moves_at = bridge.movesAt().call().await?;
        let now = bridge.provider().get_block(BlockId::latest()).await?;
        let now = now.wrap_err("the L1 endpoint returned no latest block")?.header.timestamp;
        let state = bridge.state().call().await?;
        ensure!(
            self.force || moves_at == 0 || (now + state.delay).max(state.pauseEnd) < moves_at,
            "a successor takes the bridge over at {}, before this could be claimed, and may not pay it; --force sends it anyway",
            date(moves_at)
        );
        let held = bridge.provider().get_balance(*bridge.address()).await?;
        ensure!(
            self.amount <= held,
            "the bridge holds only {held} wei, and cannot pay out more than was deposited"
        );
        let limit = ["--gas-limit".to_owned(), WITHDRAWAL_GAS.to_string()];
        let cast = cast_line(
            *gate.address(),
            "withdraw(address)",
            &[&words(to, self.amount)[..], &limit].concat(),
            &self.sender.endpoints.node,
        );
        let call = gate.withdraw(to).value(self.amount).gas(WITHDRAWAL_GAS).clear_decoder();
        let mut done = self
            .sender
            .message(call, key.as_ref(), cast, |sent: AndeGate::Sent| sent.number)
            .await?;
        if let (Some(number), Some(hash)) = (done.number, done.steps[0].transaction) {
            done.state = format!("sent; after the delay, run: ande bridge claim {number}");
            if self.sender.wait {
                note(&format!("withdrawal {number} was sent and waits for a batch"));
                let sent = |number| {
                    format!(
                        "withdrawal {number} was sent as {hash}: do not send it again, continue \
                         with `ande bridge claim`"
                    )
                };
                let (number, found) = posted(&client, hash).await.wrap_err_with(|| sent(number))?;
                let claimed =
                    self.sender.claim((&client, key.as_ref()), (number, found), &mut done);
                claimed.await.wrap_err_with(|| sent(number))?;
            }
        }
        done.show("withdrawal", output)
    }
}

fn check_settles(status: &NodeStatus) -> Result<()> {
    ensure!(
        status.l1.is_some(),
        "the rollup does not settle on L1, as after a fallback, so the ether would never arrive; \
         --force sends it anyway"
    );
    ensure!(
        status.ready || status.draining,
        "the rollup node is not ready and may have outdated state: pass another one with --node; \
         --force sends the ether anyway"
    );
    Ok(())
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
        if found.state > State::Sent {
            return Ok((number, found));
        }
    }
}

fn words(to: Address, value: U256) -> [String; 3] {
    [to.to_string(), "--value".to_owned(), value.to_string()]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::nodes::test_support::status;

    #[test]
    fn ether_moves_only_through_a_ready_node_of_a_rollup_that_settles() {
        let refusal = |change| check_settles(&status(1, change)).unwrap_err().to_string();
        assert!(refusal(json!({ "l1": null })).contains("never arrive"));
        assert!(refusal(json!({ "l1": { "up": true }, "ready": false })).contains("not ready"));
        check_settles(&status(1, json!({ "l1": { "up": true } }))).unwrap();
    }
}
