//! Explains the parameters that differ from the file. The contracts bound what the owner can set, so
//! its changes are notes.

use alloy::primitives::B256;
use ande_client::provider::call_bounded;
use ande_client::{owner::date, text::plain};
use ande_contracts::{
    AndeConsensus::{ConsensusConfig, ParamUpdated, ParamsEffective, PermissionedDisabled},
    AndeForks::{self, Announced, LockedIn, ParametersAnnounced},
};
use ande_l1::parameter_change;
use eyre::Result;

use super::{events::Events, findings::Findings};
use crate::{l1::L1, network::launch::Launch};

/// Compares the parameters of the consensus contract.
pub(super) fn compare_consensus(
    found: &ConsensusConfig,
    expected: &ConsensusConfig,
    events: &Events,
    findings: &mut Findings,
) {
    let applied = events.all::<ParamsEffective>().iter().map(|it| it.epoch).max();
    let is_applied = |change: &ParamUpdated| Some(change.fromEpoch) <= applied;
    let mut compare = |name: &str, found: String, expected: String| {
        if found == expected {
            return;
        }
        let key = if name.starts_with("quorum") { "quorum" } else { name };
        let key = B256::right_padding_from(key.as_bytes());
        let cause = events.cause(|it: &ParamUpdated| it.key == key && is_applied(it));
        let text = format!("the parameter {name} is {found}");
        if cause.is_empty() {
            let opened = events.cause(|_: &PermissionedDisabled| name == "permissioned");
            findings.differences.push(format!("{text}, expected {expected}{opened}"));
        } else {
            findings.notes.push(format!("{text} instead of {expected}{cause}"));
        }
    };
    macro_rules! compare {
        ($($field:ident)*) => {
            // The pattern fails to compile if the list lacks a field.
            let ConsensusConfig { $($field: _),* } = expected;
            $(compare(
                stringify!($field),
                format!("{:?}", found.$field),
                format!("{:?}", expected.$field),
            );)*
        };
    }
    compare!(
        l2ChainId l2GenesisHash rotationInterval windowsPerEpoch timeoutBlocks mode minValidators
        maxValidators minStake maxWeightBps quorumNum quorumDen permissioned autoLaunch
        evidenceWindow unbondingDelay haltTimeout jailDuration baseSlashBps correlationFactor
        reporterShareBps downtimeSlashBps2 downtimeSlashBps3 slashSink
    );
    for change in events.all::<ParamUpdated>().iter().filter(|it| !is_applied(it)) {
        let name = plain(String::from_utf8_lossy(change.key.as_slice()).trim_end_matches('\0'));
        let (value, epoch) = (change.newValue, change.fromEpoch);
        let cause = events.cause(|it: &ParamUpdated| it == change);
        findings
            .notes
            .push(format!("the parameter {name} becomes {value} in epoch {epoch}{cause}"));
    }
}

/// Notes each hard fork and each change of the chain's parameters that is locked in or announced.
pub(super) async fn note_scheduled(
    l1: &L1,
    launch: &Launch,
    events: &Events,
    notes: &mut Vec<String>,
) -> Result<()> {
    let all_settings = events.all::<ParametersAnnounced>();
    let mut note = |number: u64, name: &str, when: String| {
        let what = match all_settings.iter().find(|it| it.number == number) {
            Some(it) => parameter_change(0, &it.settings).describe().join(", "),
            None => format!("the fork {}", plain(name)),
        };
        let cause = events.cause(|it: &Announced| it.number == number);
        notes.push(format!("the owner has scheduled {what} {when}{cause}"));
    };
    for locked in events.all::<LockedIn>() {
        note(locked.number, &locked.name, format!("from {}", date(locked.time)));
    }
    let state = call_bounded(AndeForks::new(launch.at.forks, &l1.provider).state()).await?;
    if !state.announced.name.is_empty() {
        note(state.number, &state.announced.name, "for when a quorum is ready".to_owned());
    }
    Ok(())
}
