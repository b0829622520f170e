//! `ande owner schedule-fork` and `cancel-fork`: the owner's calls of `AndeForks`.

use std::time::UNIX_EPOCH;

use alloy::primitives::Address;
use ande_client::{address::parse_address, send::Call, text::note};
use ande_contracts::AndeForks;
use ande_forks::Fork;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};

use super::{
    action::date, change::Change, parameters::format_duration, session::Session, timelock::l1_time,
};
use crate::deployment::ChainArgs;

/// A fork and its time.
#[derive(Debug, Args)]
pub(crate) struct Announcement {
    /// Name of the fork, such as osaka
    #[arg(value_name = "FORK", value_parser = parse_fork)]
    fork: Fork,
    /// Earliest activation: a time in UTC such as 2027-03-01T12:00:00Z, or a Unix time
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    at: u64,
}

/// Selects the `AndeForks` contract.
#[derive(Debug, Args)]
pub(crate) struct ForksContract {
    /// Address of AndeForks on L1 [default: config.forkContractAddress of the genesis]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    forks: Option<Address>,
}

impl ForksContract {
    pub(super) async fn announce(
        &self,
        chain: &ChainArgs,
        session: &Session,
        &Announcement { fork, at }: &Announcement,
    ) -> Result<Change> {
        let (name, genesis) = (fork.name(), chain.genesis()?);
        if let Some(time) = genesis.as_ref().and_then(|it| it.forks().time_of(name)) {
            ensure!(time > at, "the genesis already activates {name}, at {}", date(time));
        }
        let (address, state) =
            self.read(genesis.and_then(|it| it.fork_contract()), session).await?;
        let call = Call::new(address, &AndeForks::announceCall { name: name.into(), time: at });
        if let Some(locked) = state.lockedIn.iter().find(|locked| locked.name == name) {
            let text =
                format!("{name} is locked in for {}, which cannot change", date(locked.time));
            // The notice period may have postponed the announced time.
            ensure!(locked.time >= at, text);
            note(&text);
            return Ok(Change { call, is_in_effect: true });
        }
        let announced = &state.announced;
        if announced.name == name && announced.time == at {
            return Ok(Change { call, is_in_effect: true });
        }
        let now = l1_time(session.deployment.consensus.provider()).await?;
        ensure!(at > now, "{} is in the past; check --at", date(at));
        if !announced.name.is_empty() {
            let (name, time) = (&announced.name, date(announced.time));
            note(&format!("this replaces the announcement of {name} for {time}"));
        }
        let delay = session.timelock.as_ref().map_or(0, |timelock| timelock.delay);
        let lead = delay.saturating_add(state.notice);
        if at < now.saturating_add(lead) {
            note(&format!(
                "the fork will activate later than --at: the owner's delay and the notice period \
                 add up to {}",
                format_duration(lead)
            ));
        }
        Ok(Change { call, is_in_effect: false })
    }

    pub(super) async fn cancel(&self, chain: &ChainArgs, session: &Session) -> Result<Change> {
        let of_genesis = chain.genesis()?.and_then(|genesis| genesis.fork_contract());
        let (address, state) = self.read(of_genesis, session).await?;
        let is_in_effect = state.announced.name.is_empty();
        let now = l1_time(session.deployment.consensus.provider()).await?;
        if is_in_effect && let Some(locked) = state.lockedIn.last().filter(|it| it.time > now) {
            bail!("{} is locked in for {}, which cannot change", locked.name, date(locked.time));
        }
        Ok(Change { call: Call::new(address, &AndeForks::cancelCall {}), is_in_effect })
    }

    async fn read(
        &self,
        of_genesis: Option<Address>,
        session: &Session,
    ) -> Result<(Address, AndeForks::State)> {
        let address = self.forks.or(of_genesis).wrap_err(
            "no fork contract: pass --forks, or --network or --config of a chain whose genesis has \
             config.forkContractAddress",
        )?;
        if let Some(read_by_nodes) = of_genesis {
            ensure!(address == read_by_nodes, "the nodes read {read_by_nodes}; remove --forks");
        }
        let consensus = &session.deployment.consensus;
        let state = AndeForks::new(address, consensus.provider()).state().call().await;
        let state =
            state.wrap_err_with(|| format!("the contract at {address} is not AndeForks"))?;
        ensure!(
            state.consensus == *consensus.address(),
            "{address} is the fork contract of another chain"
        );
        Ok((address, state))
    }
}

/// Accepts only known forks, because no validator would ever signal for a mistyped name.
fn parse_fork(text: &str) -> Result<Fork> {
    Fork::TIMED.into_iter().find(|fork| fork.name().eq_ignore_ascii_case(text)).wrap_err_with(
        || {
            let known = Fork::TIMED.map(Fork::name).join(", ");
            format!("this version knows the forks {known}; for a newer fork, upgrade ANDE")
        },
    )
}

fn parse_time(text: &str) -> Result<u64> {
    let parsed = || {
        let time = humantime::parse_rfc3339(text).ok()?;
        Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
    };
    let time = text.parse().ok().or_else(parsed);
    time.wrap_err("write a time in UTC such as 2027-03-01T12:00:00Z, or a Unix time in seconds")
}
