//! Reads what the owner has set, and what it is about to change.

use std::collections::{BTreeMap, BTreeSet};

use alloy::{
    primitives::{Address, B256, U256},
    rpc::types::Filter,
    sol_types::SolEvent as _,
};
use ande_contracts::AndeConsensus::{AllowedSet, ParamUpdated};
use eyre::Result;
use serde::Serialize;

use super::{
    action,
    chain_parameters::{ChainParameters, ChainSetting, Launched},
    operation::State,
    parameters::PARAMETERS,
    timelock::Timelock,
};
use crate::{deployment::Deployment, events::EventSearch, proposal::Administered};

/// The owner's settings and pending operations.
#[derive(Debug, Serialize)]
pub struct Overview {
    /// Zero if the ownership was renounced.
    pub owner: Address,
    /// `None` if the owner is not a timelock.
    pub timelock_delay_seconds: Option<u64>,
    /// The account that can pause the chain and strike the bridge's records.
    pub guardian: Option<Address>,
    /// The accounts that may register, or `None` if registration is open.
    pub allowed: Option<BTreeSet<Address>>,
    /// The parameters that `setParam` changes.
    pub parameters: Vec<Setting>,
    /// The parameters that `AndeForks` changes. Empty without a network file or a configuration.
    pub chain_parameters: Vec<ChainSetting>,
    /// The changes of those that are locked in, as entries of `config.parameters` in a genesis file.
    pub locked_in: Vec<serde_json::Value>,
    /// The timelock's operations that are waiting or ready.
    pub pending: Vec<Pending>,
}

/// A parameter and its formatted value.
#[derive(Debug, Serialize)]
pub struct Setting {
    /// The key of `setParam`.
    pub name: &'static str,
    /// The current value.
    pub value: String,
    /// The value from the next frozen validator set on, if it differs.
    pub next: Option<String>,
}

/// An operation of the timelock.
#[derive(Debug, Serialize)]
pub struct Pending {
    /// Waiting or ready.
    #[serde(flatten)]
    pub state: State,
    /// The operation's calls, in words.
    pub changes: Vec<String>,
}

/// Reads the owner's settings and pending operations. Without `contracts`, calls to the bridge and
/// the admin are shown as calldata.
pub async fn overview(
    deployment: &Deployment,
    contracts: Option<&Administered>,
    launched: Option<&Launched>,
    search: EventSearch,
) -> Result<Overview> {
    let chain = match launched {
        Some(launched) => Some(ChainParameters::read(deployment, launched).await?),
        None => None,
    };
    let consensus = &deployment.consensus;
    let (owner, config) = (consensus.owner().call().await?, consensus.config().call().await?);
    let timelock = Timelock::at(owner, consensus.provider()).await?;
    let (allowed, last_set) = history(deployment, search).await?;
    let parameters = PARAMETERS.iter().map(|parameter| {
        let value = (parameter.read)(&config);
        let next = last_set.get(&parameter.key()).filter(|next| **next != value);
        let next = next.map(|next| parameter.format(*next));
        Setting { name: parameter.name, value: parameter.format(value), next }
    });
    Ok(Overview {
        owner,
        timelock_delay_seconds: timelock.as_ref().map(|timelock| timelock.delay),
        guardian: Some(consensus.guardian().call().await?).filter(|it| !it.is_zero()),
        allowed: config.permissioned.then_some(allowed),
        parameters: parameters.collect(),
        chain_parameters: chain.iter().flat_map(ChainParameters::settings).collect(),
        locked_in: chain.iter().flat_map(|it| &it.read.changes).map(|it| it.to_entry()).collect(),
        pending: match &timelock {
            Some(timelock) => pending(timelock, deployment, contracts, search).await?,
            None => Vec::new(),
        },
    })
}

/// Returns the allowed accounts, and the last value of `setParam` for each key. The contract has no
/// view for either.
async fn history(
    deployment: &Deployment,
    search: EventSearch,
) -> Result<(BTreeSet<Address>, BTreeMap<B256, U256>)> {
    let events = vec![AllowedSet::SIGNATURE_HASH, ParamUpdated::SIGNATURE_HASH];
    let filter = Filter::new().event_signature(events);
    let events = search.find(deployment, filter, |log| Ok(Some(log.data().clone()))).await?;
    let (mut allowed, mut last_set) = (BTreeSet::new(), BTreeMap::new());
    for event in events.iter().rev() {
        if let Ok(event) = AllowedSet::decode_log_data(event) {
            if event.allowed {
                allowed.insert(event.owner);
            } else {
                allowed.remove(&event.owner);
            }
        } else if let Ok(event) = ParamUpdated::decode_log_data(event) {
            last_set.insert(event.key, event.newValue);
        }
    }
    Ok((allowed, last_set))
}

async fn pending(
    timelock: &Timelock,
    deployment: &Deployment,
    contracts: Option<&Administered>,
    search: EventSearch,
) -> Result<Vec<Pending>> {
    let (scheduled, mut pending) = (timelock.scheduled(deployment, search).await?, Vec::new());
    for operation in &scheduled {
        if let Some(state @ (State::Waiting { .. } | State::Ready { .. })) =
            timelock.state(operation.id()).await?
        {
            let mut changes = Vec::new();
            for call in &operation.calls {
                changes
                    .push(action::describe(call, *deployment.consensus.address(), contracts).await);
            }
            pending.push(Pending { state, changes });
        }
    }
    Ok(pending)
}
