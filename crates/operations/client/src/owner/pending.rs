//! Executes and cancels the timelock's pending operations.

use alloy::primitives::B256;
use eyre::{ContextCompat as _, Result, bail, ensure};

use super::{
    change::rehearse,
    operation::{ITimelock, Operation, State},
    parameters::date,
    session::{Outcome, Session},
    timelock::Role,
};
use crate::{events::EventSearch, send::Call};

/// Executes an operation whose delay has passed.
pub async fn execute(session: Session, id: B256, search: EventSearch) -> Result<Outcome> {
    let timelock = session.timelock()?;
    match timelock.state(id).await? {
        Some(State::Done) => return session.finish(&[], State::Done).await,
        None => bail!("operation {id} is not scheduled, or was cancelled; run `ande owner show`"),
        // A Safe may collect its signatures during the delay.
        Some(State::Waiting { ready_at: Some(time), .. }) if session.sender.sends() => {
            bail!("the operation is not ready; run this command again from {}", date(time))
        }
        Some(_) => {}
    }
    let operation = find(&session, id, search).await?;
    let predecessor = operation.predecessor;
    ensure!(
        predecessor.is_zero() || matches!(timelock.state(predecessor).await?, Some(State::Done)),
        "execute operation {predecessor} first, because this operation depends on it"
    );
    timelock.require(Role::Executor, session.sender.address()).await?;
    rehearse(&session, operation.calls.clone()).await?;
    session.send(operation.execute(timelock.address())).await?;
    session.finish(&operation.calls, State::Done).await
}

/// Cancels a pending operation.
pub async fn cancel(session: Session, id: B256, search: EventSearch) -> Result<Outcome> {
    let timelock = session.timelock()?;
    match timelock.state(id).await? {
        Some(State::Done) => bail!("operation {id} was executed, so it cannot be cancelled"),
        // The timelock forgets a cancelled operation. A mistyped ID must not look like one.
        None => drop(find(&session, id, search).await?),
        Some(_) => {
            timelock.require(Role::Canceller, session.sender.address()).await?;
            session.send(Call::new(timelock.address(), &ITimelock::cancelCall { id })).await?;
        }
    }
    session.finish(&[], State::Cancelled).await
}

async fn find(session: &Session, id: B256, search: EventSearch) -> Result<Operation> {
    let scheduled = session.timelock()?.scheduled(&session.deployment, search).await?;
    scheduled.into_iter().find(|operation| operation.id() == id).wrap_err_with(|| {
        format!(
            "the timelock's events have no operation {id}; compare the ID with `ande owner show`, \
             and use an L1 endpoint that keeps old logs"
        )
    })
}
