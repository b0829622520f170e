//! Turns the tasks on the consensus contract and the bridge into changes.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use ande_contracts::{AndeBridge, AndeConsensus};
use ande_primitives::forks::ParameterValues;
use eyre::{Result, ensure};

use super::{
    chain_parameters::{self, Launched},
    change::Change,
    parameters::{Assignment, Target},
    session::Session,
};
use crate::{proposal::Asset, send::Call, text::note};

/// Returns the changes that set parameters, in the given order. The chain's parameters come last, as
/// one announcement for the Unix time `at`.
pub async fn set(
    session: &Session,
    assignments: &[Assignment],
    launched: Option<&Launched>,
    at: Option<u64>,
) -> Result<Vec<Change>> {
    let consensus = &session.deployment.consensus;
    let (mut changes, mut of_chain) = (Vec::new(), ParameterValues::default());
    for (index, assignment) in assignments.iter().enumerate() {
        let name = assignment.name();
        ensure!(
            assignments[..index].iter().all(|other| other.name() != name),
            "{name} is given twice"
        );
        let (parameter, value) = match &assignment.0 {
            Target::Consensus(parameter, value) => (parameter, value),
            Target::Chain(parameter, value) => {
                of_chain.set(*parameter, *value);
                continue;
            }
        };
        ensure!(at.is_none(), "{name} changes with the next frozen set, so it takes no --at");
        if name == "minValidators" {
            // The contract accepts such a value.
            let active = consensus.getActiveValidatorsCount().call().await?;
            let now = U256::from(consensus.config().call().await?.minValidators);
            ensure!(
                *value <= active.max(now),
                "only {active} validators are active, and with fewer than minValidators the bridge \
                 stops withdrawals; let more validators register first"
            );
        }
        let call = AndeConsensus::setParamCall { key: parameter.key(), value: *value };
        // No view returns the values that wait for the next set, so the simulation decides.
        changes.push(Change { call: Call::new(*consensus.address(), &call), is_in_effect: false });
    }
    if of_chain != ParameterValues::default() {
        changes.push(chain_parameters::announce(session, launched, &of_chain, at).await?);
    }
    Ok(changes)
}

/// Returns the changes that allow or disallow accounts to register a validator.
pub async fn set_allowed(
    session: &Session,
    owners: &[Address],
    allowed: bool,
) -> Result<Vec<Change>> {
    let consensus = &session.deployment.consensus;
    ensure!(
        allowed || consensus.config().call().await?.permissioned,
        "registration is open to everybody, so no account can be disallowed"
    );
    // The order of the arguments must not lead to a second operation.
    let owners: BTreeSet<Address> = owners.iter().copied().collect();
    let mut changes = Vec::new();
    for owner in owners {
        if !allowed && consensus.idOfOwner(owner).call().await? != 0 {
            note(&format!(
                "{owner} has registered a validator, which this command does not remove; use `ande \
                 owner remove-validator`"
            ));
        }
        changes.push(Change {
            call: Call::new(
                *consensus.address(),
                &AndeConsensus::setAllowedCall { owner_: owner, allowed },
            ),
            is_in_effect: consensus.isAllowed(owner).call().await? == allowed,
        });
    }
    Ok(changes)
}

/// Returns the change that lets any account register.
pub async fn open_registration(session: &Session) -> Result<Change> {
    let consensus = &session.deployment.consensus;
    Ok(Change {
        call: Call::new(*consensus.address(), &AndeConsensus::disablePermissionedCall {}),
        is_in_effect: !consensus.config().call().await?.permissioned,
    })
}

/// Returns the change that names the guardian. The zero address removes the guardian.
pub async fn set_guardian(session: &Session, guardian: Address) -> Result<Change> {
    let consensus = &session.deployment.consensus;
    if guardian.is_zero() {
        note("without a guardian, nobody can strike a forged withdrawal root or lift a strike");
    }
    ensure!(
        session.timelock.is_none() || guardian != session.owner,
        "the timelock is too slow to be the guardian; name an account that can act at once"
    );
    Ok(Change {
        call: Call::new(*consensus.address(), &AndeConsensus::setGuardianCall::from((guardian,))),
        is_in_effect: consensus.guardian().call().await? == guardian,
    })
}

/// Returns the change that sets the deposit cap of `token`, or of ether, to `amount` whole tokens.
pub async fn set_cap(session: &Session, token: Option<Address>, amount: &str) -> Result<Change> {
    let contracts = session.bridge()?;
    let (bridge, asset) = (&contracts.bridge, Asset::read(contracts.l1(), token).await?);
    let value = if amount == "0" { U256::ZERO } else { asset.parse(amount)? };
    let present = match token {
        Some(token) => {
            // The zero address never has a token cap of its own.
            ensure!(
                bridge.tokenCap(Address::ZERO).call().await?.is_zero(),
                "this bridge was deployed without caps for tokens, so it accepts any amount of them"
            );
            bridge.tokenCap(token).call().await?
        }
        None => bridge.cap().call().await?,
    };
    let call = AndeBridge::setCapCall { token: token.unwrap_or_default(), value };
    Ok(Change { call: Call::new(*bridge.address(), &call), is_in_effect: present == value })
}
