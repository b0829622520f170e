//! `ande owner show`: what the owner has set, and what it is about to change.

use std::collections::{BTreeMap, BTreeSet};

use alloy::{
    primitives::{Address, B256, U256},
    rpc::types::Filter,
    sol_types::SolEvent as _,
};
use ande_client::text::table;
use ande_contracts::AndeConsensus::{AllowedSet, ParamUpdated};
use eyre::Result;
use serde::Serialize;

use super::{
    Search, action,
    parameters::{PARAMETERS, format_duration},
    session::State,
    timelock::Timelock,
};
use crate::{
    deployment::{ChainArgs, Deployment},
    output::Output,
};

#[derive(Debug, Serialize)]
struct Overview {
    owner: Address,
    /// `None` if the owner is not a timelock.
    timelock_delay_seconds: Option<u64>,
    guardian: Option<Address>,
    /// The accounts that may register, or `None` if registration is open.
    allowed: Option<BTreeSet<Address>>,
    parameters: Vec<Setting>,
    pending: Vec<Pending>,
}

#[derive(Debug, Serialize)]
struct Setting {
    name: &'static str,
    value: String,
    /// The value from the next frozen validator set on, if it differs.
    next: Option<String>,
}

#[derive(Debug, Serialize)]
struct Pending {
    #[serde(flatten)]
    state: State,
    changes: Vec<String>,
}

pub(super) async fn run(chain: &ChainArgs, search: &Search, output: Output) -> Result<()> {
    let deployment = chain.open().await?;
    let consensus = &deployment.consensus;
    let (owner, config) = (consensus.owner().call().await?, consensus.config().call().await?);
    let timelock = Timelock::at(owner, consensus.provider()).await?;
    let (allowed, last_set) = history(&deployment, search).await?;
    let parameters = PARAMETERS.iter().map(|parameter| {
        let value = (parameter.read)(&config);
        let next = last_set.get(&parameter.key()).filter(|next| **next != value);
        let next = next.map(|next| parameter.format(*next));
        Setting { name: parameter.name, value: parameter.format(value), next }
    });
    let overview = Overview {
        owner,
        timelock_delay_seconds: timelock.as_ref().map(|timelock| timelock.delay),
        guardian: Some(consensus.guardian().call().await?).filter(|it| !it.is_zero()),
        allowed: config.permissioned.then_some(allowed),
        parameters: parameters.collect(),
        pending: match &timelock {
            Some(timelock) => pending(timelock, &deployment, search).await?,
            None => Vec::new(),
        },
    };
    output.show(&overview, Overview::text)
}

/// Returns the allowed accounts, and the last value of `setParam` for each key. The contract has no
/// view for either.
async fn history(
    deployment: &Deployment,
    search: &Search,
) -> Result<(BTreeSet<Address>, BTreeMap<B256, U256>)> {
    let events = vec![AllowedSet::SIGNATURE_HASH, ParamUpdated::SIGNATURE_HASH];
    let filter = Filter::new().event_signature(events);
    let events =
        search.events().find(deployment, filter, |log| Ok(Some(log.data().clone()))).await?;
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
    search: &Search,
) -> Result<Vec<Pending>> {
    let describe = |call| action::describe(call, *deployment.consensus.address());
    let (scheduled, mut pending) = (timelock.scheduled(deployment, search).await?, Vec::new());
    for operation in &scheduled {
        if let Some(state @ (State::Waiting { .. } | State::Ready { .. })) =
            timelock.state(operation.id()).await?
        {
            pending
                .push(Pending { state, changes: operation.calls.iter().map(describe).collect() });
        }
    }
    Ok(pending)
}

impl Overview {
    fn text(&self) -> String {
        let kind = match self.timelock_delay_seconds {
            Some(delay) => format!("a timelock of {}", format_duration(delay)),
            None if self.owner.is_zero() => "renounced".into(),
            None => "no timelock".into(),
        };
        let guardian = self.guardian.map_or("none".into(), |guardian| guardian.to_string());
        let registration = if self.allowed.is_some() { "only allowed accounts" } else { "open" };
        let mut lines = vec![
            format!("owner         {} ({kind})", self.owner),
            format!("guardian      {guardian}"),
            format!("registration  {registration}"),
        ];
        lines.extend(self.allowed.iter().flatten().map(|owner| format!("allowed       {owner}")));
        let row = |Setting { name, value, next }: &Setting| {
            let next = next.as_ref().map(|next| format!(", then {next} from the next frozen set"));
            vec![(*name).to_owned(), format!("{value}{}", next.unwrap_or_default())]
        };
        let rows: Vec<_> = self.parameters.iter().map(row).collect();
        lines.push(format!("\n{}", table(&["PARAMETER", "VALUE"], &rows)));
        for Pending { state, changes } in &self.pending {
            lines.extend(match *state {
                State::Waiting { operation, ready_at } => {
                    ready_at.map(|time| format!("{operation} waits until {}", action::date(time)))
                }
                State::Ready { operation } => Some(format!("{operation} is ready")),
                State::Done | State::Cancelled => None,
            });
            lines.extend(changes.iter().map(|change| format!("  {change}")));
        }
        lines.extend(self.pending.is_empty().then(|| "No operation is pending.".to_owned()));
        lines.join("\n") + "\n"
    }
}
