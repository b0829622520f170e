//! Deploys and funds `AndeSponsor` on a local L1.

use alloy::{
    primitives::{Address, aliases::U96, keccak256},
    signers::local::PrivateKeySigner,
};
use ande_client::amount::wei;
use ande_contracts::AndeSponsor::{self, SponsorTerms};
use eyre::Result;

use crate::account::Account;

/// The ether in the pot of a new sponsor, which is also its daily limit.
const POT_ETHER: u64 = 1;
/// Ten times the fee of an empty forced queue.
const MAX_FEE_WEI: u64 = 1_000_000_000_000_000;

/// The sponsor has a deployer of its own, whose key is public. Its address is then the same on
/// every local chain, however many transactions the bank of a stored chain has sent.
fn deployer_key() -> Result<PrivateKeySigner> {
    Ok(PrivateKeySigner::from_bytes(&keccak256("ANDE local sponsor"))?)
}

/// Returns the L1 address of `AndeSponsor` on a local network.
///
/// # Errors
/// Never, because the deployer's key is a constant.
pub fn local_sponsor() -> Result<Address> {
    Ok(deployer_key()?.address().create(0))
}

/// Deploys the sponsor with its pot, unless an earlier run did.
pub(crate) async fn ensure_sponsor(l1_url: &str, bank: &Account, consensus: Address) -> Result<()> {
    let deployer = Account::new(l1_url, deployer_key()?)?;
    if deployer.nonce().await? > 0 {
        return Ok(());
    }
    let pot = wei(POT_ETHER);
    let terms = SponsorTerms {
        delay: 3,
        delayBlocks: 2,
        // Tests move L1's clock ahead of the rollup's.
        maxAge: u32::MAX,
        // A local L1 has almost no base fee, so every call would need a surcharge.
        minCostBps: 0,
        maxFee: U96::from(MAX_FEE_WEI),
        dailyLimit: U96::from(pot),
    };
    // The second half pays for the gas.
    bank.send_ether(deployer.address(), pot + pot).await?;
    let deployment = AndeSponsor::deploy_builder(deployer.provider(), consensus, terms).value(pot);
    deployer.send("deploy AndeSponsor", deployment.into_transaction_request()).await?;
    Ok(())
}
