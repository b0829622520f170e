//! The owner makes and withdraws proposals.

use alloy::providers::Provider as _;
use ande_contracts::AndeAdmin;
use eyre::{Context as _, Result, bail};

use super::{calls::describe, contracts::BridgeContracts};
use crate::{
    owner::{Change, Outcome, Session, apply},
    send::Call,
    sender::simulate,
    text::note,
};

/// Has the owner propose `calls`, directly or as an operation of its timelock. Sends nothing if the
/// same calls are already scheduled or proposed. The session needs [`Session::with_bridge`].
///
/// # Errors
/// The bridge has no admin, or one of the calls would revert if the admin made it now.
pub async fn propose(session: Session, calls: Vec<AndeAdmin::Call>) -> Result<Outcome> {
    let contracts = session.bridge()?;
    rehearse(contracts, &calls, session.sender.sends()).await?;
    let open = contracts.admin.openProposal().call().await?.proposal;
    let is_in_effect = open.calls == calls;
    if open.id != 0 && !is_in_effect {
        note(&format!("this replaces the open proposal {}, whose votes are then lost", open.id));
    }
    let call = Call::new(*contracts.admin.address(), &AndeAdmin::proposeCall { calls });
    apply(vec![Change { call, is_in_effect }], session).await
}

/// Simulates the calls as the admin, so that a wrong one fails now and not after the vote.
async fn rehearse(
    contracts: &BridgeContracts,
    calls: &[AndeAdmin::Call],
    sends: bool,
) -> Result<()> {
    let l1 = contracts.l1();
    for (_, code) in calls.iter().filter_map(|call| contracts.as_upgrade(call)) {
        // A dry run of an upgrade has not deployed the new code.
        if !sends && l1.get_code_at(code).await?.is_empty() {
            note(&format!("the proposal is not simulated, because {code} has no code yet"));
            return Ok(());
        }
    }
    let raw: Vec<_> = calls.iter().map(|call| Call::raw(call.target, call.data.clone())).collect();
    let results = simulate(l1, *contracts.admin.address(), &raw).await;
    let results =
        results.wrap_err("cannot simulate the calls; use an L1 endpoint with eth_simulateV1")?;
    for (call, result) in describe(contracts, calls).await?.iter().zip(results) {
        if let Err(reverted) = result {
            bail!("cannot {}: {reverted}", call.description);
        }
    }
    Ok(())
}
