//! Simulates the owner's calls, and then sends or schedules them.

use alloy::sol_types::SolEvent as _;
use ande_contracts::{AndeConsensus::ParamUpdated, ContractError, Reverted};
use eyre::{Context as _, Result, bail, ensure};

use super::{
    operation::State,
    parameters::explain_bounds,
    session::{Outcome, Session},
    timelock::{Role, Timelock},
};
use crate::{send::Call, sender::simulate, text::note};

/// One call of the owner.
#[derive(Debug)]
pub struct Change {
    pub(crate) call: Call,
    /// The contracts are already in the state that the call would bring about.
    pub(crate) is_in_effect: bool,
}

/// Makes or schedules the changes. Sends nothing if they are in effect or scheduled already.
pub async fn apply(changes: Vec<Change>, session: Session) -> Result<Outcome> {
    let calls: Vec<Call> = changes.iter().map(|change| change.call.clone()).collect();
    let open = changes.into_iter().filter(|change| !change.is_in_effect).map(|change| change.call);
    let needed = rehearse(&session, open.collect()).await?;
    let state = match &session.timelock {
        // The operation holds all calls, so that a repeated command finds it under the same ID.
        Some(timelock) => schedule(&session, timelock, &calls, !needed.is_empty()).await?,
        None => call_directly(&session, needed).await?,
    };
    session.finish(&calls, state).await
}

/// Simulates the calls as the owner, and returns those that change something.
///
/// # Errors
/// A call would revert.
pub(super) async fn rehearse(session: &Session, calls: Vec<Call>) -> Result<Vec<Call>> {
    if calls.is_empty() {
        return Ok(calls);
    }
    let consensus = &session.deployment.consensus;
    let results = simulate(consensus.provider(), session.owner, &calls).await;
    let results =
        results.wrap_err("cannot simulate the calls; use an L1 endpoint with eth_simulateV1")?;
    let mut needed = Vec::new();
    for (call, result) in calls.into_iter().zip(results) {
        let logs = match result {
            Ok(logs) => logs,
            Err(reverted) => {
                let action = session.describe(&call).await;
                bail!("cannot {action}: {}", explain(&reverted))
            }
        };
        let mut updates = logs.iter().filter_map(|log| ParamUpdated::decode_log(&log.inner).ok());
        if !updates.any(|update| update.oldValue == update.newValue) {
            needed.push(call);
        }
    }
    Ok(needed)
}

fn explain(reverted: &Reverted) -> String {
    match reverted.error.as_deref() {
        Some(ContractError::ParamOutOfBounds(bounds)) => {
            explain_bounds(bounds.key, bounds.min, bounds.max)
        }
        Some(ContractError::NotLaunched(_)) => {
            Some("parameters can change only after the chain has launched".into())
        }
        _ => None,
    }
    .unwrap_or_else(|| reverted.to_string())
}

async fn call_directly(session: &Session, calls: Vec<Call>) -> Result<State> {
    let owner = session.owner;
    if let Some(sender) = session.sender.address() {
        ensure!(
            sender == owner,
            "the owner is {owner}, not {sender}; pass the owner's key, or --from {owner} with \
             --safe-batch for a Safe or --dry-run for a hardware wallet"
        );
    }
    for call in calls {
        session.send(call).await?;
    }
    Ok(State::Done)
}

async fn schedule(
    session: &Session,
    timelock: &Timelock,
    calls: &[Call],
    is_needed: bool,
) -> Result<State> {
    let (operation, state) = timelock.next_operation(calls).await?;
    if let Some(state) = state {
        return Ok(state);
    }
    if !is_needed {
        note("a pending operation can still change this; `ande owner show` lists them");
        return Ok(State::Done);
    }
    timelock.require(Role::Proposer, session.sender.address()).await?;
    session.send(operation.schedule(timelock.address(), timelock.delay)).await?;
    // The transaction must be shown even if this read fails or the endpoint lags.
    let state = timelock.state(operation.id()).await.ok().flatten();
    Ok(state.unwrap_or(State::Waiting { operation: operation.id(), ready_at: None }))
}
