//! `ande bridge claim`.

use std::time::Instant;

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, Bytes, U256},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
    sol_types::SolCall as _,
};
use ande_contracts::AndeBridge;
use clap::Args;
use eyre::{ContextCompat as _, Result, bail, ensure};

use super::{
    client::{BridgeClient, OwedTokens, State, Withdrawal, claimed_ether},
    sender::{Done, Sender, poll_again},
};
use crate::{
    output::{Output, note},
    send::{Step, quoted, send_for_receipt},
};

#[derive(Debug, Args)]
pub(super) struct ClaimArgs {
    /// Number of the withdrawal or message
    number: u64,
    #[command(flatten)]
    sender: Sender,
}

impl ClaimArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let ((client, key), mut done) = (self.sender.open().await?, Done::default());
        let found = client.withdrawal(self.number).await?;
        self.sender.claim((&client, key.as_ref()), (self.number, found), &mut done).await?;
        done.show("withdrawal", output)
    }
}

impl Sender {
    /// Performs the next step of a withdrawal, or all remaining steps with `--wait`.
    pub(super) async fn claim(
        &self,
        (client, key): (&BridgeClient, Option<&PrivateKeySigner>),
        (number, mut found): (u64, Withdrawal),
        done: &mut Done,
    ) -> Result<()> {
        let (mut said, since) = (None, Instant::now());
        while self.wait && found.state < State::Ready {
            if said.replace(found.state) != Some(found.state) {
                note(&format!("withdrawal {number} {}", found.words()));
                if found.state == State::Posted {
                    note(&format!(
                        "validators will record its root; to record it at your own cost, run \
                         `ande bridge claim {number}` without --wait"
                    ));
                }
            }
            let has_moved = client.bridge.hasMoved().call().await.is_ok_and(|moved| moved);
            ensure!(
                !has_moved,
                "the bridge has handed over to its successor and pays no withdrawals; see `ande \
                 bridge status`"
            );
            found = poll_again(since, async || client.withdrawal(number).await).await?;
        }
        if said.is_some() && found.state == State::Claimed && found.owed.is_zero() {
            // Another account has claimed on behalf of the recipient.
            (done.number, done.state) = (Some(number), found.words());
            done.is_short = found.owed_tokens.is_some();
            return Ok(());
        }
        let (bridge, input) = (*client.bridge.address(), next_input(client, number, &found).await?);
        let cast = format!(
            "cast send {bridge} {input} --rpc-url {}",
            quoted(self.endpoints.l1_rpc.as_str())
        );
        let Some(key) = key.filter(|_| !self.dry_run) else {
            done.steps.push(Step::planned(cast));
            return Ok(());
        };
        let call = RawCallBuilder::new_raw(client.bridge.provider(), input).to(bridge);
        let receipt = send_for_receipt(call, key).await?;
        done.steps.push(Step::done(&cast, &receipt));
        done.number = Some(number);
        let held_back = held_back(&receipt, bridge);
        done.is_short = self.wait && held_back.is_some();
        done.state = match found.state {
            State::Posted => "its root is recorded; claim again after the delay".to_owned(),
            _ => held_back.unwrap_or_else(|| claimed_ether(U256::ZERO)),
        };
        Ok(())
    }
}

/// Describes the amount that a daily limit withheld from a claim, and how to collect it. Each token
/// bridge has its own limit.
fn held_back(receipt: &TransactionReceipt, bridge: Address) -> Option<String> {
    let payments =
        receipt.logs().iter().filter_map(|log| log.log_decode::<AndeBridge::Paid>().ok());
    let short = payments.map(|log| log.inner).find(|paid| !paid.owed.is_zero())?;
    let (payer, AndeBridge::Paid { to, owed, .. }) = (short.address, short.data);
    Some(match payer == bridge {
        true => claimed_ether(owed),
        false => OwedTokens { by: payer, to, amount: owed }.words(),
    })
}

/// Returns the calldata of the next step. Calldata from the node is used only if it has the
/// expected selector.
async fn next_input(client: &BridgeClient, number: u64, found: &Withdrawal) -> Result<Bytes> {
    let given = |input: &Option<Bytes>, selector: [u8; 4]| {
        input.clone().filter(|it| it.starts_with(&selector))
    };
    let input = match found.state {
        State::Posted => given(&found.record, AndeBridge::recordCall::SELECTOR),
        State::Ready => given(&found.claim, AndeBridge::claimCall::SELECTOR),
        State::Claimed if found.owed.min(client.bridge.leftToday().call().await?).is_zero() => {
            bail!("withdrawal {number} is {}", found.words())
        }
        State::Claimed => Some(client.bridge.collect(found.message.to).calldata().clone()),
        State::Sent | State::Recorded => None,
    };
    input.wrap_err_with(|| {
        format!("withdrawal {number} {}; try again later, or add --wait", found.words())
    })
}
