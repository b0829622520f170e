//! The owner makes and withdraws proposals.

use alloy::{primitives::Address, providers::Provider as _, sol_types::SolCall as _};
use ande_contracts::{AndeAdmin, AndeAttesters, AndeExit, AndeToken, AndeTokenFactory};
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};

use super::{
    asset::Asset,
    calls::describe,
    contracts::{Administered, is_message},
    status::require_open,
};
use crate::provider::call_bounded;
use crate::{
    committee::{Member, compose},
    owner::{Change, Outcome, Session, apply},
    provider::unless_failed,
    send::Call,
    sender::simulate,
    text::note,
};

/// Has the owner propose `calls`, directly or as an operation of its timelock. Sends nothing if the
/// same calls are already scheduled or proposed. The session needs [`Session::with_admin`].
///
/// # Errors
/// The chain has no admin, or one of the calls would revert if the admin made it now.
pub async fn propose(session: Session, calls: Vec<AndeAdmin::Call>) -> Result<Outcome> {
    apply(vec![proposal(&session, calls).await?], session).await
}

/// Returns the change that proposes a new attester committee.
pub async fn replace_attesters(
    session: &Session,
    members: Vec<Member>,
    threshold: usize,
) -> Result<Change> {
    let contracts = session.bridge()?;
    let members = compose(contracts.l1(), members, threshold).await?;
    ensure!(
        unless_failed(call_bounded(contracts.attesters.committee()).await)?.as_ref()
            != Some(&members),
        "this is already the attester committee, so there is nothing to propose"
    );
    let data = AndeAttesters::setCommitteeCall { members }.abi_encode().into();
    proposal(session, vec![AndeAdmin::Call { target: *contracts.attesters.address(), data }]).await
}

/// Returns the change that proposes to pay `amount` whole tokens, or ether, out of an ended bridge.
pub async fn refund(
    session: &Session,
    token: Option<Address>,
    to: Address,
    amount: &str,
) -> Result<Change> {
    let contracts = session.bridge()?;
    let (l1, bridge) = (contracts.l1(), &contracts.bridge);
    ensure!(
        bridge.hasEnded().call().await?,
        "the bridge has not ended, and only an ended bridge pays refunds; holders can withdraw \
         with `ande bridge withdraw`"
    );
    let asset = Asset::read(l1, token).await?;
    let amount = asset.parse(amount)?;
    let (source, held) = match token {
        Some(token) => {
            let factory = contracts.token_factory.wrap_err("the bridge has no token factory")?;
            let pair = AndeTokenFactory::new(factory, l1).pairOf(token).call().await?.tokenBridge;
            ensure!(!pair.is_zero(), "the bridge has no pair for {token}; name the token on L1");
            (pair, AndeToken::new(token, l1).balanceOf(pair).call().await?)
        }
        None => (*bridge.address(), l1.get_balance(*bridge.address()).await?),
    };
    ensure!(amount <= held, "the bridge holds only {}", asset.format(held));
    note(
        "a refund can take the funds of holders who have not exited; it needs the attesters' approval",
    );
    let target = contracts.exit.wrap_err("the bridge names no exit contract; upgrade it first")?;
    let data = AndeExit::refundCall { source, to, amount }.abi_encode().into();
    proposal(session, vec![AndeAdmin::Call { target, data }]).await
}

/// Returns the change that withdraws the open proposal, whose number must be `id`.
pub async fn withdraw(session: &Session, id: u64) -> Result<Change> {
    let admin = &session.administered()?.admin;
    require_open(id, call_bounded(admin.openProposal()).await?.proposal.id)?;
    let call = Call::new(*admin.address(), &AndeAdmin::withdrawCall { id });
    Ok(Change { call, is_in_effect: false })
}

async fn proposal(session: &Session, calls: Vec<AndeAdmin::Call>) -> Result<Change> {
    let contracts = session.administered()?;
    rehearse(contracts, &calls, session.sender.sends()).await?;
    let open = call_bounded(contracts.admin.openProposal()).await?.proposal;
    let is_in_effect = open.calls == calls;
    if open.id != 0 && !is_in_effect {
        note(&format!("this replaces the open proposal {}, whose votes are then lost", open.id));
    }
    let call = Call::new(*contracts.admin.address(), &AndeAdmin::proposeCall { calls });
    Ok(Change { call, is_in_effect })
}

/// Simulates the calls as the admin, so that a wrong one fails now and not after the vote.
async fn rehearse(contracts: &Administered, calls: &[AndeAdmin::Call], sends: bool) -> Result<()> {
    let l1 = contracts.l1();
    // L1 cannot simulate a call on the rollup.
    let calls: Vec<_> = calls.iter().filter(|call| !is_message(&call.data)).cloned().collect();
    if calls.is_empty() {
        return Ok(());
    }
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
    for (call, result) in describe(contracts, &calls).await.iter().zip(results) {
        if let Err(reverted) = result {
            bail!("cannot {}: {reverted}", call.description);
        }
    }
    Ok(())
}
