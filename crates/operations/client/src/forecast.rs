//! Estimates when the changes of a validator take effect.
//!
//! Nodes make a block every block time while a validator joins, leaves or changes its key. Other
//! changes wait at the chain's usual speed, which is at least a block every heartbeat.

use std::time::Duration;

use alloy::{eips::BlockNumberOrTag, providers::Provider as _};
use ande_contracts::{AndeConsensus::SetMember, AndeSequencerCoordinator};
use eyre::{ContextCompat as _, Result};
use serde::Serialize;

use crate::{
    deployment::Deployment,
    owner::date,
    removal::{OpenRemoval, open_removal},
    send::refused,
    validators::RegisteredValidator,
};

/// A batch freezes the validator set of the epoch after the next.
const FREEZE_LOOKAHEAD: u64 = 2;

/// The speed of a chain, which the consensus contract does not know.
#[derive(Clone, Copy, Debug)]
pub struct BlockTimes {
    /// Time between blocks while there is work.
    pub block_time: Duration,
    /// Maximum time between blocks.
    pub heartbeat: Duration,
    /// The latest height of a node, or 0 if none responded.
    pub latest: u64,
}

/// Something that a validator waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The validator gets its seat.
    Joins,
    /// The validator's new key starts to vote.
    ChangesKey,
    /// The validator's duty ends.
    Leaves,
    /// The stake can be claimed.
    Unlocks,
    /// The validator can leave jail.
    CanUnjail,
    /// The validator has turns again after jail.
    ProposesAgain,
    /// The validator's added stake counts.
    ChangesWeight,
}

/// An event and its estimated time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Expected {
    /// The expected event.
    pub event: Event,
    /// The epoch whose start causes the event.
    pub epoch: u64,
    /// The Unix time, if the chain's speed is known and the chain does not stall.
    pub time: Option<u64>,
}

impl Expected {
    /// Describes the event as a phrase whose subject is the validator.
    pub fn describe(&self) -> String {
        let epoch = self.epoch;
        let what = match self.event {
            Event::Joins => format!("joins with epoch {epoch}"),
            Event::ChangesKey => format!("changes its key with epoch {epoch}"),
            Event::Leaves => format!("is out of the validator set from epoch {epoch}"),
            Event::Unlocks => "can claim its stake after the unbonding delay".to_owned(),
            Event::CanUnjail => format!("can leave jail in epoch {epoch}"),
            Event::ProposesAgain => format!("proposes again from epoch {epoch}"),
            Event::ChangesWeight => format!("has its new weight from epoch {epoch}"),
        };
        match self.time {
            Some(time) if self.event.sets_pace() => format!("{what}, expected at {}", date(time)),
            Some(time) => format!("{what}, expected by {} or sooner under load", date(time)),
            None => format!("{what}; pass --config or --network for the date"),
        }
    }
}

impl Event {
    /// Whether nodes make a block every block time until the event's epoch.
    const fn sets_pace(self) -> bool {
        matches!(self, Self::Joins | Self::ChangesKey | Self::Leaves | Self::Unlocks)
    }
}

/// The position of a running chain, from which the times of later epochs follow.
#[derive(Debug)]
pub struct Forecast {
    times: Option<BlockTimes>,
    /// The Unix time at which the chain has reached `height` at least.
    now: u64,
    height: u64,
    epoch_blocks: u64,
    /// The validator sets from the epoch of `height` to the last frozen epoch.
    sets: Vec<Vec<SetMember>>,
    unbonding_delay: u64,
    removal: Option<OpenRemoval>,
}

impl Forecast {
    /// Reads the contracts. Returns `None` before the launch and during a halt, when no epoch passes.
    pub async fn read(deployment: &Deployment, times: Option<BlockTimes>) -> Result<Option<Self>> {
        let (consensus, l1) = (&deployment.consensus, deployment.consensus.provider());
        let coordinator = consensus.coordinator().call().await.map_err(refused)?;
        if coordinator.is_zero() || !consensus.launched().call().await.map_err(refused)? {
            return Ok(None);
        }
        let config = consensus.config().call().await.map_err(refused)?;
        let epoch_blocks = u64::from(config.rotationInterval) * u64::from(config.windowsPerEpoch);
        let last_frozen = consensus.lastFrozenEpoch().call().await.map_err(refused)?;
        let tip = AndeSequencerCoordinator::new(coordinator, l1).tip().call().await?;
        // The contract has no set for the epoch of a tip that precedes its first height.
        let first_height = consensus.currentEpoch().call().await?.saturating_mul(epoch_blocks);
        let height = tip.endHeight.max(times.map_or(0, |times| times.latest)).max(first_height);
        let running = height.checked_div(epoch_blocks).wrap_err("the contract has empty epochs")?;
        let mut sets = Vec::new();
        for epoch in running..=last_frozen.min(running.saturating_add(FREEZE_LOOKAHEAD)) {
            sets.push(consensus.getValidatorSet(epoch).call().await.map_err(refused)?);
        }
        // The clock of a local L1 can be ahead, and its latest block can be old.
        let latest = l1.get_block_by_number(BlockNumberOrTag::Latest).await?;
        let l1_time = latest.map_or(0, |block| block.header.timestamp);
        Ok(Some(Self {
            times,
            now: l1_time.max(ande_util::clock::now_ms() / 1_000),
            height,
            epoch_blocks,
            sets,
            unbonding_delay: config.unbondingDelay.into(),
            removal: open_removal(deployment).await?,
        }))
    }

    /// Adds what the validator waits for, and the request to remove it.
    pub fn annotate(&self, validator: &mut RegisteredValidator) {
        validator.expected = self.events_of(validator);
        validator.removal = self.removal.clone().filter(|it| it.validator == validator.id);
    }

    /// Estimates an event that a transaction would cause if L1 included it now.
    pub fn if_sent_now(&self, event: Event) -> Expected {
        self.at(event, self.running() + self.sets.len() as u64)
    }

    fn events_of(&self, validator: &RegisteredValidator) -> Vec<Expected> {
        let (running, mut events) = (self.running(), Vec::new());
        let seat =
            |set: &[SetMember]| set.iter().find(|it| it.id == validator.id).map(|it| it.signer);
        let present_key = self.sets.first().and_then(|set| seat(set));
        let with_key = self.sets.iter().position(|set| seat(set) == Some(validator.signer));
        let with_key = running + with_key.unwrap_or(self.sets.len()) as u64;
        let is_seated = self.sets.iter().any(|set| seat(set).is_some());
        match validator.status {
            "active" if validator.join_epoch > running => {
                let event = if present_key.is_some() { Event::ProposesAgain } else { Event::Joins };
                events.push(self.at(event, validator.join_epoch));
            }
            "jailed" if validator.jailed_until > running => {
                events.push(self.at(Event::CanUnjail, validator.jailed_until));
            }
            "exiting" | "tombstoned" if is_seated => {
                let first_free = validator.last_duty_epoch.saturating_add(1);
                events.extend([Event::Leaves, Event::Unlocks].map(|it| self.at(it, first_free)));
            }
            _ => {}
        }
        if validator.stays() && present_key.is_some_and(|key| key != validator.signer) {
            events.push(self.at(Event::ChangesKey, with_key));
        }
        events
    }

    const fn running(&self) -> u64 {
        self.height / self.epoch_blocks
    }

    fn at(&self, event: Event, epoch: u64) -> Expected {
        let blocks = epoch.saturating_mul(self.epoch_blocks).saturating_sub(self.height);
        let blocks = u32::try_from(blocks).unwrap_or(u32::MAX);
        let delay = if event == Event::Unlocks { self.unbonding_delay } else { 0 };
        let time = self.times.map(|BlockTimes { block_time, heartbeat, .. }| {
            let each = if event.sets_pace() { block_time } else { heartbeat.max(block_time) };
            self.now.saturating_add(each.saturating_mul(blocks).as_secs()).saturating_add(delay)
        });
        Expected { event, epoch, time }
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;
    use ande_contracts::AndeConsensus::ValidatorView;

    use super::*;

    const HOUR: u64 = 3_600;

    /// Default settings, at the start of epoch 1. Validator 1 votes with key 1 in all frozen sets.
    fn forecast() -> Forecast {
        let set = vec![SetMember { signer: Address::repeat_byte(1), weight: 1, id: 1 }];
        let [block_time, heartbeat] = [2, 10].map(Duration::from_secs);
        Forecast {
            times: Some(BlockTimes { block_time, heartbeat, latest: 0 }),
            now: 0,
            height: 6_000,
            epoch_blocks: 6_000,
            sets: vec![set; 3],
            unbonding_delay: 100 * HOUR,
            removal: None,
        }
    }

    #[test]
    fn a_change_of_keys_takes_block_times_and_jail_takes_heartbeats() {
        use Event::{CanUnjail, ChangesKey, Joins, Leaves, ProposesAgain, Unlocks};
        let [active, jailed, exiting] = [1, 2, 3];
        for (id, key, status, join_epoch, expected) in [
            (1, 1, active, 0, &[][..]),
            (2, 2, active, 4, &[(Joins, 4, 10)]),
            (1, 9, active, 0, &[(ChangesKey, 4, 10)]),
            (1, 1, exiting, 0, &[(Leaves, 4, 10), (Unlocks, 4, 110)]),
            (2, 2, exiting, 0, &[]),
            (1, 1, jailed, 0, &[(CanUnjail, 4, 50)]),
            (1, 1, active, 4, &[(ProposesAgain, 4, 50)]),
        ] {
            let validator = RegisteredValidator::from(&ValidatorView {
                id,
                signer: Address::repeat_byte(key),
                status,
                joinEpoch: join_epoch,
                lastDutyEpoch: 3,
                jailedUntil: 4,
                ..ValidatorView::default()
            });
            let expected = expected.iter().map(|(event, epoch, hours)| Expected {
                event: *event,
                epoch: *epoch,
                time: Some(hours * HOUR),
            });
            assert_eq!(forecast().events_of(&validator), expected.collect::<Vec<_>>());
        }
        let joins = forecast().if_sent_now(Joins).describe();
        assert_eq!(joins, "joins with epoch 4, expected at 1970-01-01T10:00:00Z");
    }
}
