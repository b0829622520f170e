//! The owner's calls of `AndeForks`.

use alloy::primitives::Address;
use ande_contracts::AndeForks;
use ande_execution::EvmGenesis;
use ande_l1::ForkContract;
use ande_primitives::forks::Fork;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};

use super::{
    change::Change,
    parameters::{date, format_duration},
    session::Session,
};
use crate::provider::call_bounded;
use crate::{provider::l1_time, send::Call, text::note};

/// Returns the change that announces `fork` for the Unix time `at`. `contract` names `AndeForks`
/// if `genesis` does not.
pub async fn announce_fork(
    session: &Session,
    contract: Option<Address>,
    genesis: Option<EvmGenesis>,
    fork: Fork,
    at: u64,
) -> Result<Change> {
    let name = fork.name();
    if let Some(time) = genesis.as_ref().and_then(|it| it.forks().time_of(name)) {
        ensure!(time > at, "the genesis already activates {name}, at {}", date(time));
    }
    let (address, state) =
        read(contract, genesis.and_then(|it| it.fork_contract()), session).await?;
    let call = Call::new(address, &AndeForks::announceCall { name: name.into(), time: at });
    if let Some(locked) = state.lockedIn.iter().find(|locked| locked.name == name) {
        let text = format!("{name} is locked in for {}, which cannot change", date(locked.time));
        // The notice period may have postponed the announced time.
        ensure!(locked.time >= at, text);
        note(&text);
        return Ok(Change { call, is_in_effect: true });
    }
    let announced = &state.announced;
    if announced.name == name && announced.time == at {
        return Ok(Change { call, is_in_effect: true });
    }
    note_postponement(session, state.notice, Some(at)).await?;
    if !announced.name.is_empty() {
        let (name, time) = (&announced.name, date(announced.time));
        note(&format!("this replaces the announcement of {name} for {time}"));
    }
    Ok(Change { call, is_in_effect: false })
}

/// Says when a change can activate at the earliest, unless `at` leaves enough time.
pub(super) async fn note_postponement(
    session: &Session,
    notice: u64,
    at: Option<u64>,
) -> Result<()> {
    let now = l1_time(session.deployment.consensus.provider()).await?;
    if let Some(at) = at {
        ensure!(at > now, "{} is in the past; check --at", date(at));
    }
    let delay = session.timelock.as_ref().map_or(0, |timelock| timelock.delay);
    let lead = delay.saturating_add(notice);
    let earliest = now.saturating_add(lead);
    if at.is_none_or(|at| at < earliest) {
        note(&format!(
            "the change activates after {}: the owner's delay and the notice period add up to {}",
            date(earliest),
            format_duration(lead)
        ));
    }
    Ok(())
}

/// Returns the change that withdraws the announced fork.
pub async fn cancel_fork(
    session: &Session,
    contract: Option<Address>,
    genesis: Option<EvmGenesis>,
) -> Result<Change> {
    let of_genesis = genesis.and_then(|genesis| genesis.fork_contract());
    let (address, state) = read(contract, of_genesis, session).await?;
    let is_in_effect = state.announced.name.is_empty();
    let now = l1_time(session.deployment.consensus.provider()).await?;
    if is_in_effect && let Some(locked) = state.lockedIn.last().filter(|it| it.time > now) {
        bail!("{} is locked in for {}, which cannot change", locked.name, date(locked.time));
    }
    if is_in_effect {
        let client = session.deployment.client.clone();
        let contract = ForkContract { address, consensus: state.consensus };
        let read = contract.read(&client, &client.latest_block().await?, &<_>::default()).await?;
        if let Some(locked) = read.changes.last().filter(|it| it.time > now) {
            let (values, time) = (locked.describe().join(", "), date(locked.time));
            bail!("{values} is locked in for {time}; schedule other values with `ande owner set`");
        }
    }
    Ok(Change { call: Call::new(address, &AndeForks::cancelCall {}), is_in_effect })
}

pub(super) async fn read(
    contract: Option<Address>,
    of_genesis: Option<Address>,
    session: &Session,
) -> Result<(Address, AndeForks::State)> {
    let address = contract.or(of_genesis).wrap_err(
        "no fork contract: pass --forks, or --network or --config of a chain whose genesis has \
         config.forkContractAddress",
    )?;
    if let Some(read_by_nodes) = of_genesis {
        ensure!(address == read_by_nodes, "the nodes read {read_by_nodes}; remove --forks");
    }
    let consensus = &session.deployment.consensus;
    let state = call_bounded(AndeForks::new(address, consensus.provider()).state()).await;
    let state = state.wrap_err_with(|| format!("the contract at {address} is not AndeForks"))?;
    ensure!(
        state.consensus == *consensus.address(),
        "{address} is the fork contract of another chain"
    );
    Ok((address, state))
}
