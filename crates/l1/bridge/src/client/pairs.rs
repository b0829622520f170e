//! Creates token pairs, and lists them with their balances.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
};
use ande_client::{provider::unless_failed, send::Call, sender::Sender, text::note};
use ande_contracts::{AndeTokenFactory, CREATE2_FACTORY};
use eyre::{Context as _, Result, ensure};
use serde::Serialize;

use super::{
    connection::BridgeClient,
    token::{Factory, Pair, Unit, erc20},
};

/// Maximum number of pairs in one listing. Anyone can create pairs, and each costs several requests.
const PAGE: u64 = 50;

impl BridgeClient {
    /// Creates a token's pair, or finishes an incomplete one. Returns `None` if the pair does not
    /// exist because the calls were not sent.
    pub async fn add_token(&self, sender: &Sender, token: Address) -> Result<Option<Pair>> {
        let factory = self.factory().await?;
        ensure!(
            !self.gate.provider().get_code_at(CREATE2_FACTORY).await?.is_empty(),
            "the rollup lacks the deterministic deployer {CREATE2_FACTORY}, which deploys the \
             token's rollup contract; ask the chain's owner"
        );
        let mut pair = factory.pair(token).await?;
        if pair.is_none() {
            let sent = self.create_pair(&factory, sender, token).await;
            // Another account may have been faster, which serves equally well.
            pair = factory.pair(token).await?;
            if pair.is_none() {
                sent?;
                ensure!(!sender.sends(), "L1 does not show the new pair yet; run this again");
                note("after that transaction, run this again to get the rollup's transaction");
            }
        }
        if pair.as_ref().is_some_and(|pair| !pair.is_deployed) {
            let sent = self.deploy_gate(&factory, sender, token).await;
            pair = factory.pair(token).await?;
            if pair.as_ref().is_none_or(|pair| !pair.is_deployed) {
                sent.wrap_err(
                    "the pair exists on L1, but its rollup contract is not deployed; run this \
                     again to finish it",
                )?;
                ensure!(!sender.sends(), "the rollup lacks the contract still; run this again");
            }
        }
        Ok(pair)
    }

    async fn create_pair(
        &self,
        Factory { contract, .. }: &Factory<'_>,
        sender: &Sender,
        token: Address,
    ) -> Result<()> {
        let l1 = contract.provider();
        // Names and decimals are optional in ERC-20, but the token bridge needs `balanceOf`.
        let balance = unless_failed(erc20(token, l1).balanceOf(*contract.address()).call().await)?;
        ensure!(balance.is_some(), "{token} is not an ERC-20 token on L1; check the address");
        let unit = Unit::read(token, l1).await?;
        progress(sender, &format!("creating the pair of {:?} on L1", unit.symbol));
        let call = Call::new(*contract.address(), &AndeTokenFactory::createPairCall { token });
        sender.send(&self.l1_rpc, call).await.map(drop)
    }

    async fn deploy_gate(
        &self,
        factory: &Factory<'_>,
        sender: &Sender,
        token: Address,
    ) -> Result<()> {
        let rollup = self.gate.provider();
        if let Some(payer) = sender.address().filter(|_| sender.sends()) {
            ensure!(
                !rollup.get_balance(payer).await?.is_zero(),
                "{payer} has no ether on the rollup for gas; get some with `ande bridge deposit`"
            );
        }
        let input = factory.contract.gateDeployment(token).call().await?.input;
        progress(sender, "deploying the token's contract on the rollup");
        let call = Call::raw(CREATE2_FACTORY, input).chain_id(self.l2_chain_id().await?);
        sender.send(&self.node, call).await.map(drop)
    }
}

fn progress(sender: &Sender, text: &str) {
    if sender.sends() {
        note(text);
    }
}

/// A pair with its balances in the token's smallest unit. A balance is `None` if the token does not
/// report it, or if no account was given.
#[derive(Debug, Serialize)]
pub struct Listed {
    /// The token and its contracts.
    #[serde(flatten)]
    pub pair: Pair,
    /// The token bridge's balance on L1.
    pub locked: Option<U256>,
    /// The balance above which deposits are rejected; `None` if the token has no cap.
    pub cap: Option<U256>,
    /// The total supply on the rollup.
    pub rollup_supply: Option<U256>,
    /// The account's balance on L1.
    pub l1_balance: Option<U256>,
    /// The account's balance on the rollup.
    pub rollup_balance: Option<U256>,
}

impl BridgeClient {
    /// Lists the pair of `token`, or else one page of pairs after the first `skip`, with the balances
    /// of `account`.
    pub async fn pairs(
        &self,
        token: Option<Address>,
        account: Option<Address>,
        skip: u64,
    ) -> Result<Vec<Listed>> {
        let (factory, mut listed) = (self.factory().await?, Vec::new());
        if let Some(token) = token {
            listed.push(self.balances(account, factory.existing_pair(token).await?).await?);
        } else {
            let count = factory.count().await?;
            let end = skip.saturating_add(PAGE).min(count);
            for index in skip..end {
                listed.push(self.balances(account, factory.pair_at(index).await?).await?);
            }
            if count == 0 {
                note("no token has a pair yet; create one with `ande bridge add-token`");
            } else if end < count {
                note(&format!("there are {count} pairs; list the next ones with --skip {end}"));
            }
        }
        Ok(listed)
    }

    /// Returns the deposit cap of a token, if it has one.
    pub(super) async fn token_cap(&self, token: Address) -> Result<Option<U256>> {
        if !self.capabilities.has_admin() {
            return Ok(None);
        }
        Ok(Some(self.bridge.tokenCap(token).call().await?).filter(|cap| *cap != U256::MAX))
    }

    async fn balances(&self, account: Option<Address>, pair: Pair) -> Result<Listed> {
        let (l1, rollup) = (self.bridge.provider(), self.gate.provider());
        let balance = async |token, chain: &DynProvider, account: Option<Address>| match account {
            Some(account) => unless_failed(erc20(token, chain).balanceOf(account).call().await),
            None => Ok(None),
        };
        let supply = erc20(pair.token_gate, rollup).totalSupply().call().await;
        Ok(Listed {
            locked: balance(pair.token, l1, Some(pair.token_bridge)).await?,
            cap: self.token_cap(pair.token).await?,
            rollup_supply: unless_failed(supply)?,
            l1_balance: balance(pair.token, l1, account).await?,
            rollup_balance: balance(pair.token_gate, rollup, account).await?,
            pair,
        })
    }
}
