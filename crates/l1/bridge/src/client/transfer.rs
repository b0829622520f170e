//! The description of a deposit or a withdrawal, and the checks that both share.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionRequest,
};
use ande_client::amount::parse_units;
use eyre::{ContextCompat as _, Result, ensure};
use serde::{Deserialize, Serialize, de::IgnoredAny};

use super::{
    connection::BridgeClient,
    token::{Pair, Unit, erc20},
};

/// The decimals that the factory gives the rollup's token if the L1 token reports none.
const DEFAULT_DECIMALS: u8 = 18;

/// A deposit or a withdrawal.
#[derive(Debug, Default)]
pub struct Transfer {
    /// The amount in ether or whole tokens, as a decimal number.
    pub amount: String,
    /// The token's L1 address; `None` for ether.
    pub token: Option<Address>,
    /// The recipient on the other chain, unless it is the sending account.
    pub to: Option<Address>,
    /// Send even though the funds may be lost.
    pub force: bool,
    /// Wait until the funds arrive.
    pub wait: bool,
}

/// The status of a message after a deposit, a withdrawal or a claim.
#[derive(Debug, Default, Serialize)]
pub struct Outcome {
    /// The message's number; `None` if nothing was sent.
    pub number: Option<u64>,
    /// The status in words.
    pub state: String,
    /// Set when a wait ended before the full amount arrived.
    #[serde(skip)]
    pub is_short: bool,
}

impl Transfer {
    /// Returns the recipient after checking that it can use the funds. A multisig on one chain
    /// usually does not exist on the other.
    pub(super) async fn recipient(
        &self,
        account: Option<Address>,
        here: &DynProvider,
        there: &DynProvider,
    ) -> Result<Address> {
        let to = self.to.or(account);
        let to = to.wrap_err("no recipient: pass --to")?;
        ensure!(
            self.force || !to.is_zero(),
            "funds sent to the zero address are lost; --force sends it anyway"
        );
        check_exists(to, here, there, self.force).await?;
        Ok(to)
    }

    /// Returns a token's complete pair and the amount in the token's smallest unit.
    pub(super) async fn tokens(
        &self,
        client: &BridgeClient,
        token: Address,
        to: Address,
    ) -> Result<(Pair, U256)> {
        let pair = client.factory().await?.existing_pair(token).await?;
        ensure!(
            pair.is_deployed,
            "the rollup contract of {token} is not deployed; run `ande bridge add-token {token}`"
        );
        let (bridge, gate) = (*client.bridge.address(), *client.gate.address());
        ensure!(
            self.force || ![token, pair.token_bridge, pair.token_gate, bridge, gate].contains(&to),
            "{to} is a contract of the token or the bridge, so the tokens would be lost; --force \
             sends it anyway"
        );
        let decimals =
            pair.unit.decimals.wrap_err("the node did not return the token's decimals")?;
        // A node that overstates the decimals would multiply the amount.
        let on_l1 = Unit::read(token, client.bridge.provider()).await?.decimals;
        ensure!(
            self.force || on_l1.unwrap_or(DEFAULT_DECIMALS) == decimals,
            "the node reports {decimals} decimals for {token}, but the token on L1 has another \
             number: use another node, or pass --force if the token has changed its decimals"
        );
        Ok((pair, parse_units(&self.amount, decimals)?))
    }

    /// Checks that the rollup still settles on L1. A node that does not serve its status passes.
    pub(super) async fn check_rollup(&self, rollup: &DynProvider) -> Result<()> {
        let status = rollup.client().request_noparams::<PublicStatus>("ande_status").await;
        match status {
            Ok(status) if !self.force => check_settles(&status),
            _ => Ok(()),
        }
    }
}

/// Returns whether an account with this code is a contract. Code that starts with 0xef is an
/// EIP-7702 delegation, and that account has a key.
pub(super) fn is_contract(code: &[u8]) -> bool {
    code.first().is_some_and(|first| *first != 0xef)
}

/// Checks that a recipient which is a contract `here` also exists on the other chain.
pub(super) async fn check_exists(
    to: Address,
    here: &DynProvider,
    there: &DynProvider,
    force: bool,
) -> Result<()> {
    let is_lost =
        is_contract(&here.get_code_at(to).await?) && there.get_code_at(to).await?.is_empty();
    ensure!(
        force || !is_lost,
        "{to} is a contract on this chain only, so the funds may be lost on the other chain; \
         --force sends it anyway"
    );
    Ok(())
}

/// Checks that the recipient accepts ether from the bridge's contract on the other chain.
pub(super) async fn check_accepts_ether(
    (there, payer): (&DynProvider, Address),
    to: Address,
    amount: U256,
    force: bool,
) -> Result<()> {
    let payment = TransactionRequest::default().from(payer).to(to).value(amount);
    let is_refused = there.call(payment).await.is_err_and(|error| {
        error.as_error_resp().is_some_and(|error| error.message.contains("revert"))
    });
    ensure!(
        force || !is_refused,
        "{to} rejects ether on the other chain, so the ether would not arrive; --force sends it \
         anyway"
    );
    Ok(())
}

/// Checks that the sender holds the amount of a pair's token on one chain.
pub(super) async fn check_balance(
    (token, chain): (Address, &DynProvider),
    owner: Address,
    (pair, amount): (&Pair, U256),
) -> Result<()> {
    let held = erc20(token, chain).balanceOf(owner).call().await?;
    let place = if token == pair.token { "L1" } else { "the rollup" };
    ensure!(amount <= held, "{owner} has only {} on {place}", pair.unit.format(held));
    Ok(())
}

/// The fields of `ande_status` that a transfer depends on.
#[derive(Debug, Deserialize)]
struct PublicStatus {
    ready: bool,
    #[serde(default)]
    draining: bool,
    l1: Option<IgnoredAny>,
}

fn check_settles(status: &PublicStatus) -> Result<()> {
    ensure!(
        status.l1.is_some(),
        "the rollup does not settle on L1, as after a fallback, so the funds would never arrive; \
         --force sends it anyway"
    );
    ensure!(
        status.ready || status.draining,
        "the rollup node is not ready and may have outdated state: pass another one with --node; \
         --force sends it anyway"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::client::test_support::{BRIDGE, Responses};

    #[tokio::test]
    async fn a_node_cannot_multiply_an_amount_through_the_decimals() {
        let args = Transfer { amount: "1".into(), ..Transfer::default() };
        let [factory, token, token_bridge, token_gate, to] =
            [1, 2, 3, 4, 5].map(Address::repeat_byte);
        let amount = async |claimed: u16| {
            let (l1, rollup) = (Responses::default(), Responses::default());
            l1.returns(factory).json("0x00").returns(BRIDGE).returns((token_bridge, token_gate));
            l1.returns("USD Coin").returns("USDC").returns(6_u16);
            rollup.json("0x00").returns("USD Coin").returns("USDC").returns(claimed);
            args.tokens(&l1.client(&rollup), token, to).await.map(|(_, amount)| amount)
        };
        assert_eq!(amount(6).await.unwrap(), U256::from(1_000_000));
        assert!(amount(12).await.unwrap_err().to_string().contains("reports 12 decimals"));
    }

    #[test]
    fn ether_moves_only_through_a_ready_node_of_a_rollup_that_settles() {
        let check = |status| check_settles(&serde_json::from_value(status).unwrap());
        let refusal = |status| check(status).unwrap_err().to_string();
        assert!(refusal(json!({ "l1": null, "ready": true })).contains("never arrive"));
        assert!(refusal(json!({ "l1": {}, "ready": false })).contains("not ready"));
        check(json!({ "l1": {}, "ready": true })).unwrap();
    }
}
