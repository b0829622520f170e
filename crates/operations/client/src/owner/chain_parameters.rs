//! Announces and lists changes of the chain's parameters, which `AndeForks` schedules.

use std::time::Duration;

use ande_config::Adjustable;
use ande_contracts::AndeForks::{self, Setting, announceParametersCall};
use ande_execution::EvmGenesis;
use ande_l1::{ContractForks, Finality, ForkContract, Timing, check_timing};
use ande_primitives::forks::{Parameter, ParameterChange, ParameterSchedule, ParameterValues};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::{
    change::Change,
    fork::{note_postponement, read},
    session::Session,
};
use crate::{deployment::Deployment, send::Call, text::note};

/// The settings of a chain's launch, from its network file or a node's configuration.
#[derive(Debug)]
pub struct Launched {
    /// The genesis, which names the contract.
    pub genesis: EvmGenesis,
    /// The block time and the settings of batches.
    pub settings: Adjustable,
    /// Which L1 blocks the nodes take as final.
    pub finality: Finality,
}

impl Launched {
    /// Returns the settings with the changes that are in effect.
    pub async fn present_settings(&self, deployment: &Deployment) -> Result<Adjustable> {
        let chain = ChainParameters::read(deployment, self).await?;
        Ok(self.settings.overlaid(&chain.schedule.at(chain.now)))
    }
}

/// A parameter of the chain, with its present and future values.
#[derive(Debug, Serialize)]
pub struct ChainSetting {
    /// The name that `ande owner set` takes.
    pub name: &'static str,
    /// The value now. For the gas limit, it is the one towards which blocks move.
    pub value: String,
    /// The later values, in order.
    pub scheduled: Vec<ScheduledValue>,
}

/// A future value of a parameter.
#[derive(Debug, Serialize)]
pub struct ScheduledValue {
    /// The value.
    pub value: String,
    /// The Unix time from which it applies, or the earliest one if it is not locked in.
    pub time: u64,
    /// False while the change waits for a quorum of validators, and can be cancelled.
    pub is_locked_in: bool,
}

/// The chain's parameters as the latest L1 block has them.
#[derive(Debug)]
pub(super) struct ChainParameters<'a> {
    launched: &'a Launched,
    pub(super) read: ContractForks,
    schedule: ParameterSchedule,
    now: u64,
}

impl<'a> ChainParameters<'a> {
    /// Reads `AndeForks`, if the genesis names it.
    pub(super) async fn read(deployment: &Deployment, launched: &'a Launched) -> Result<Self> {
        let (client, mut read) = (deployment.client.clone(), ContractForks::default());
        let block = client.latest_block().await?;
        if let Some(address) = launched.genesis.fork_contract() {
            let contract = ForkContract { address, consensus: *deployment.consensus.address() };
            read = contract.read(&client, &block, &read).await?;
        }
        let changes = launched.genesis.parameters().iter().chain(&read.changes);
        Ok(Self { launched, schedule: ParameterSchedule::new(changes), read, now: block.timestamp })
    }

    /// Returns the value of every parameter that has an effect at this time.
    fn values_at(&self, time: u64) -> ParameterValues {
        let Launched { genesis, settings, .. } = self.launched;
        let fees = genesis.fees().with_parameters(&self.schedule);
        let mut values = fees.at(time).map(|params| params.values()).unwrap_or_default();
        let gas_limit = fees.target_gas_limit(time).unwrap_or(genesis.gas_limit());
        values.set(Parameter::GasLimit, gas_limit.into());
        values.overlaid(&settings.overlaid(&self.schedule.at(time)).values())
    }

    /// Lists the parameters with their present, locked-in and announced values.
    pub(super) fn settings(&self) -> Vec<ChainSetting> {
        let times = self.launched.genesis.forks().iter().map(|(_, time)| time);
        let mut times: Vec<u64> = times.chain(self.schedule.times()).collect();
        times.retain(|time| *time > self.now);
        times.sort_unstable();
        let later: Vec<_> = times.into_iter().map(|time| (time, self.values_at(time))).collect();
        let announced = &self.read.announced_change;
        let setting = |(parameter, present): (Parameter, u128)| {
            let mut last = present;
            let locked_in = later.iter().filter_map(|(time, values)| {
                let value = values.get(parameter)?;
                (std::mem::replace(&mut last, value) != value).then_some((value, *time, true))
            });
            let open = announced.settings.get(parameter.name());
            let all = locked_in.chain(open.map(|value| (value.to(), announced.time, false)));
            let scheduled = all.map(|(value, time, is_locked_in)| ScheduledValue {
                value: parameter.format(value),
                time,
                is_locked_in,
            });
            let (name, value) = (parameter.name(), parameter.format(present));
            ChainSetting { name, value, scheduled: scheduled.collect() }
        };
        self.values_at(self.now).iter().map(setting).collect()
    }

    /// Rejects values that would have no effect, or for which the validators would never signal.
    async fn check(&self, deployment: &Deployment, named: &ParameterValues) -> Result<()> {
        let present = self.values_at(u64::MAX);
        for (parameter, _) in named.iter() {
            let name = parameter.name();
            let needs_fees = parameter.is_of_fees() || parameter == Parameter::InclusionLists;
            ensure!(
                !needs_fees || present.get(Parameter::MinFee).is_some(),
                "{name} has no effect on a chain without fees"
            );
        }
        let settings = self.launched.settings.overlaid(&self.schedule.at(u64::MAX).overlaid(named));
        if named.get(Parameter::BlockTime).or(named.get(Parameter::BatchInterval)).is_some() {
            let config = deployment.consensus.config().call().await?;
            let blocks = u64::from(config.rotationInterval) * u64::from(config.windowsPerEpoch);
            let timing =
                Timing::at_best(settings.block_time, settings.batcher.interval, Duration::ZERO);
            let timing = timing.measured(&deployment.client, self.launched.finality).await?;
            check_timing(blocks, &timing).wrap_err(
                "the chain would wait for L1 in every epoch, so choose a longer blockTimeMs or a \
                 shorter batchIntervalMs",
            )?;
        }
        let is_too_fast = ande_execution::check_client_block_time(settings.block_time).is_err();
        if is_too_fast
            && ande_execution::check_client_block_time(self.launched.settings.block_time).is_ok()
        {
            note(
                "nodes with an external execution client cannot follow blocks faster than a second",
            );
        }
        if named.get(Parameter::BatchData).is_some() {
            note(
                "validators signal only if they can use the new place: blobs need l1.beacon_urls, and \
                 Celestia needs the section [celestia]",
            );
        }
        if named.get(Parameter::InclusionLists) > Some(0) {
            note(
                "a validator will lose its windows if the others cannot reach its endpoint, or if it \
                 filters transactions",
            );
        }
        let effective = settings.values();
        // Such a chain would begin to need blobs, although its data is meant to stay in calldata.
        let is_calldata = effective
            .get(Parameter::BatchData)
            .is_some_and(|it| Parameter::BatchData.format(it) == "calldata");
        ensure!(
            !(is_calldata
                && settings.batcher.allows_blobs()
                && named.get(Parameter::BatchMaxBytes).is_some()),
            "batches of this size do not fit into calldata; also set batchData=auto"
        );
        for (parameter, value) in named.iter() {
            if let Some(other) = effective.get(parameter).filter(|other| *other != value) {
                let (name, other) = (parameter.name(), parameter.format(other));
                note(&format!("{name} will be {other}, because of the other parameters"));
            }
        }
        Ok(())
    }
}

/// Returns the change that announces new values, for the Unix time `at` or as soon as possible.
pub(super) async fn announce(
    session: &Session,
    launched: Option<&Launched>,
    named: &ParameterValues,
    at: Option<u64>,
) -> Result<Change> {
    let launched = launched.wrap_err("the chain's parameters need --network or --config")?;
    let deployment = &session.deployment;
    let chain = ChainParameters::read(deployment, launched).await?;
    let address = chain.read.address;
    ensure!(
        chain.read.horizon.is_some(),
        "the genesis names no AndeForks contract that schedules parameters; deploy one as \
         docs/chain-owners/parameters.md describes"
    );
    let settings = named.iter().map(|(parameter, value)| Setting { key: parameter.key(), value });
    let call = announceParametersCall { settings: settings.collect(), time: at.unwrap_or(0) };
    let change = |is_in_effect| Change { call: Call::new(address, &call), is_in_effect };
    let last = chain.schedule.at(u64::MAX);
    if chain.read.announced_change.values().as_ref() == Ok(named) {
        note("this change is announced, and waits for a quorum of validators");
        return Ok(change(true));
    }
    if let Some(open) = &chain.read.announced {
        eyre::bail!(
            "the announcement of {} is open; wait until it is locked in, or run `ande owner \
             cancel-fork`",
            describe_open(&open.name, &chain.read.announced_change)
        );
    }
    if last.overlaid(named) == last {
        return Ok(change(true));
    }
    let forks = AndeForks::new(address, deployment.consensus.provider());
    for (parameter, value) in named.iter() {
        let bounds = forks.bounds(parameter.key()).call().await?;
        let [min, max] = [bounds.min, bounds.max].map(|bound| bound.saturating_to::<u128>());
        ensure!((min..=max).contains(&value), "{} must be from {min} to {max}", parameter.name());
    }
    chain.check(deployment, named).await?;
    let notice = read(None, Some(address), session).await?.1.notice;
    note_postponement(session, notice, at).await?;
    Ok(change(false))
}

fn describe_open(name: &str, change: &ParameterChange) -> String {
    if change.settings.is_empty() { crate::text::plain(name) } else { change.describe().join(", ") }
}
