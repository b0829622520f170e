//! Turns the removal of a validator into changes (rules R240 to R244).

use alloy::{primitives::Address, sol_types::SolCall as _};
use ande_contracts::AndeConsensus::{cancelRemovalCall, requestRemovalCall};
use eyre::{Result, ensure};

use super::{change::Change, session::Session, tasks::set_allowed};
use crate::{
    removal::{open_removal, require_removals},
    send::Call,
    text::note,
    validators::{find, list},
};

/// Returns the changes that request the removal of a validator, and allow its successor to register.
pub async fn request_removal(
    session: &Session,
    who: &str,
    successor: Option<Address>,
) -> Result<Vec<Change>> {
    let deployment = &session.deployment;
    require_removals(deployment).await?;
    let id = find(deployment, who).await?;
    if successor.is_none() {
        let staying = list(deployment).await?.iter().filter(|it| it.id != id && it.stays()).count();
        let least = deployment.consensus.config().call().await?.minValidators;
        ensure!(
            staying >= usize::from(least),
            "this removal would leave {staying} validators, but minValidators is {least}; name a \
             newcomer's owner account with --successor, or lower minValidators first"
        );
    }
    let open = open_removal(deployment).await?;
    let is_same = open.as_ref().is_some_and(|it| it.validator == id && it.successor == successor);
    if let Some(open) = open.as_ref().filter(|_| !is_same) {
        let replaced = open.validator;
        note(&format!("this request replaces the open request to remove validator {replaced}"));
    }
    note(&format!(
        "once the request is in effect, `ande validator show {id}` prints its state and its dates"
    ));
    // A repeated request would void the approvals. Without any, it asks for a new confirmation.
    let is_in_effect = is_same && open.is_some_and(|it| !it.confirmed || it.approved_weight > 0);
    let call = requestRemovalCall { id, successor: successor.unwrap_or_default() };
    let mut changes = set_allowed(session, successor.as_slice(), true).await?;
    changes.push(Change { call: Call::new(*deployment.consensus.address(), &call), is_in_effect });
    Ok(changes)
}

/// Returns the change that withdraws the open request.
pub async fn cancel_removal(session: &Session) -> Result<Vec<Change>> {
    let deployment = &session.deployment;
    require_removals(deployment).await?;
    let open = open_removal(deployment).await?;
    if let Some(successor) = open.as_ref().and_then(|it| it.successor) {
        note(&format!(
            "{successor} can then register as an additional validator, unless you run `ande owner \
             disallow {successor}` first"
        ));
    }
    let call = Call::new(*deployment.consensus.address(), &cancelRemovalCall {});
    Ok(vec![Change { call, is_in_effect: open.is_none() }])
}

/// Describes a call of this module as an imperative phrase.
pub(super) fn describe(input: &[u8]) -> Option<String> {
    if let Ok(requestRemovalCall { id, successor }) = requestRemovalCall::abi_decode_validate(input)
    {
        return Some(match successor {
            Address::ZERO => format!("request the removal of validator {id}"),
            _ => format!("request the replacement of validator {id} by {successor}"),
        });
    }
    (input == cancelRemovalCall::SELECTOR).then(|| "cancel the removal of a validator".into())
}
