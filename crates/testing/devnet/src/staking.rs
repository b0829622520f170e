//! Funds and registers the validators of a local chain.

use alloy::primitives::{Address, utils::parse_ether};
use ande_client::amount::wei;
use ande_contracts::{AndeConsensus, AndeToken};
use ande_deploy::{Contracts, nodes::keys::NodeKeys};
use eyre::Result;

use crate::account::Account;

/// Stake of each validator in whole tokens: the contract's minimum.
pub(crate) const STAKE: u64 = 1_000;
/// Ether given to each validator for its own transactions and for posting batches. The bank has
/// 10,000.
const VALIDATOR_ETHER: &str = "200";

/// Lets an address register although the contract is permissioned.
///
/// # Errors
/// The transaction fails.
pub(crate) async fn allow(bank: &Account, consensus: Address, owner: Address) -> Result<()> {
    let consensus = AndeConsensus::new(consensus, bank.provider());
    let call = consensus.setAllowed(owner, true);
    bank.send("setAllowed", call.into_transaction_request()).await?;
    Ok(())
}

/// Gives ether and tokens to a future validator.
///
/// # Errors
/// A transaction fails.
pub async fn fund(bank: &Account, token: Address, to: Address, tokens: u64) -> Result<()> {
    bank.send_ether(to, parse_ether(VALIDATOR_ETHER)?).await?;
    let token = AndeToken::new(token, bank.provider());
    bank.send("transfer", token.transfer(to, wei(tokens)).into_transaction_request()).await?;
    Ok(())
}

/// Approves the stake and registers a validator with its own key; returns its id.
///
/// # Errors
/// A transaction fails.
pub async fn register(
    url: &str,
    contracts: &Contracts,
    keys: &NodeKeys,
    endpoint: &str,
    tokens: u64,
) -> Result<u32> {
    let account = Account::new(url, keys.validator.clone())?;
    let token = AndeToken::new(contracts.token, account.provider());
    account
        .send("approve", token.approve(contracts.consensus, wei(tokens)).into_transaction_request())
        .await?;
    let consensus = AndeConsensus::new(contracts.consensus, account.provider());
    let call = consensus.registerValidator(keys.node_id().0, endpoint.to_owned(), wei(tokens));
    account.send("registerValidator", call.into_transaction_request()).await?;
    Ok(consensus.idOfSigner(keys.address()).call().await?)
}
