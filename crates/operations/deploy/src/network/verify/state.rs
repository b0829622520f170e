//! Compares the parameters and roles that the contracts have now with those of the file.

use std::collections::BTreeSet;

use alloy::{
    primitives::{B256, U256, keccak256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent,
};
use ande_client::{owner::date, text::plain};
use ande_contracts::{
    AndeAdmin,
    AndeBridge::CapSet,
    AndeConsensus::{self, AllowedSet, ConsensusConfig, ParamUpdated, ParamsEffective},
};
use ande_l1::LogSpan;
use eyre::Result;

use super::{bridge, findings::Findings};
use crate::{
    contracts::AndeTimelock::{self, CallScheduled, RoleGranted},
    l1::L1,
    network::{launch::Launch, steps::executors},
};

/// Adds each difference to `findings`. The deployment started in `first_block`.
pub(super) async fn compare(
    l1: &L1,
    launch: &Launch,
    first_block: u64,
    findings: &mut Findings,
) -> Result<()> {
    let logs = logs(l1, launch, first_block).await?;
    timelock(l1, launch, &logs, findings).await?;
    consensus(l1, launch, &logs, findings).await?;
    bridge::compare_state(l1, launch, &events(&logs), findings).await?;
    let admin = AndeAdmin::new(launch.at.core.admin, &l1.provider);
    let proposal = admin.openProposal().call().await?.proposal;
    if proposal.id != 0 {
        let (id, since) = (proposal.id, date(proposal.proposedAt));
        let note = format!("proposal {id} has been open since {since}; see `ande proposal show`");
        findings.notes.push(note);
    }
    Ok(())
}

/// Returns the events that name accounts, tokens, operations and pending changes, which the
/// contracts cannot list.
async fn logs(l1: &L1, launch: &Launch, first_block: u64) -> Result<Vec<Log>> {
    let mut contracts = vec![launch.at.core.timelock, launch.at.core.consensus];
    contracts.extend(launch.spec.bridge.as_ref().map(|_| launch.at.bridge));
    let filter = Filter::new().address(contracts).event_signature(vec![
        CapSet::SIGNATURE_HASH,
        RoleGranted::SIGNATURE_HASH,
        CallScheduled::SIGNATURE_HASH,
        AllowedSet::SIGNATURE_HASH,
        ParamUpdated::SIGNATURE_HASH,
        ParamsEffective::SIGNATURE_HASH,
    ]);
    let (mut span, mut logs) = (LogSpan::down_to(first_block), Vec::new());
    let mut end = Some(l1.client.latest_number().await?);
    while let Some(found) = span.back(&l1.client, &filter, &mut end).await? {
        logs.extend(found);
    }
    Ok(logs)
}

fn events<E: SolEvent>(logs: &[Log]) -> Vec<E> {
    logs.iter().filter_map(|log| Some(log.log_decode::<E>().ok()?.inner.data)).collect()
}

async fn timelock(l1: &L1, launch: &Launch, logs: &[Log], findings: &mut Findings) -> Result<()> {
    let (spec, timelock) = (&launch.spec, AndeTimelock::new(launch.at.core.timelock, &l1.provider));
    let deployer = timelock.deployer().call().await?;
    if !deployer.is_zero() {
        findings.differences.push(format!("{deployer} can still act as the owner without delay"));
    }
    let delay = timelock.getMinDelay().call().await?;
    findings.expect("the timelock's delay", &delay, &U256::from(spec.owner.delay));

    let granted = events::<RoleGranted>(logs);
    for (name, role, holders) in [
        ("admin", B256::ZERO, vec![launch.at.core.timelock]),
        ("proposer", keccak256("PROPOSER_ROLE"), spec.owner.proposers.clone()),
        ("canceller", keccak256("CANCELLER_ROLE"), spec.owner.proposers.clone()),
        ("executor", keccak256("EXECUTOR_ROLE"), executors(spec)),
    ] {
        let others = granted.iter().filter(|it| it.role == role).map(|it| it.account);
        let accounts: BTreeSet<_> = others.chain(holders.clone()).chain([spec.deployer]).collect();
        for account in accounts {
            let has_role = timelock.hasRole(role, account).call().await?;
            if has_role != holders.contains(&account) {
                let verb = if has_role { "has" } else { "lacks" };
                findings.differences.push(format!("{account} {verb} the timelock's {name} role"));
            }
        }
    }
    let scheduled: BTreeSet<_> = events::<CallScheduled>(logs).iter().map(|it| it.id).collect();
    for id in scheduled {
        if timelock.isOperationPending(id).call().await? {
            findings.notes.push(format!("the owner has scheduled the operation {id}"));
        }
    }
    Ok(())
}

async fn consensus(l1: &L1, launch: &Launch, logs: &[Log], findings: &mut Findings) -> Result<()> {
    let (spec, at) = (&launch.spec, &launch.at);
    let contract = AndeConsensus::new(at.core.consensus, &l1.provider);
    let part = |name| launch.contracts().find(|it| it.name == name).map(|it| it.address);
    for (what, found, expected) in [
        ("owner", contract.owner().call().await?, Some(at.core.timelock)),
        ("pending owner", contract.pendingOwner().call().await?, None),
        ("guardian", contract.guardian().call().await?, Some(spec.owner.guardian)),
        ("stake token", contract.stakeToken().call().await?, Some(at.core.token)),
        ("coordinator", contract.coordinator().call().await?, Some(at.core.coordinator)),
        ("certificate verifier", contract.verifier().call().await?, part("EcdsaQuorumVerifier")),
    ] {
        findings.expect(&format!("the {what}"), &found, &expected.unwrap_or_default());
    }
    parameters(&contract.config().call().await?, &launch.config, findings);
    let applied = events::<ParamsEffective>(logs).iter().map(|it| it.epoch).max();
    for change in events::<ParamUpdated>(logs).iter().filter(|it| Some(it.fromEpoch) > applied) {
        let name = plain(String::from_utf8_lossy(change.key.as_slice()).trim_end_matches('\0'));
        let (value, epoch) = (change.newValue, change.fromEpoch);
        findings.differences.push(format!("the parameter {name} becomes {value} in epoch {epoch}"));
    }
    let (listed, allowed) = (&spec.validators.owners, events::<AllowedSet>(logs));
    for owner in allowed.iter().map(|it| &it.owner).chain(listed).collect::<BTreeSet<_>>() {
        let is_allowed = contract.isAllowed(*owner).call().await?;
        if is_allowed != listed.contains(owner) {
            let verb = if is_allowed { "may" } else { "may not" };
            findings.differences.push(format!("{owner} {verb} register a validator"));
        }
    }
    Ok(())
}

fn parameters(found: &ConsensusConfig, expected: &ConsensusConfig, findings: &mut Findings) {
    macro_rules! compare {
        ($($field:ident)*) => {
            // The pattern fails to compile if the list lacks a field.
            let ConsensusConfig { $($field: _),* } = expected;
            $(findings.expect(
                concat!("the parameter ", stringify!($field)),
                &found.$field,
                &expected.$field,
            );)*
        };
    }
    compare!(
        l2ChainId l2GenesisHash rotationInterval windowsPerEpoch timeoutBlocks mode minValidators
        maxValidators minStake maxWeightBps quorumNum quorumDen permissioned autoLaunch
        evidenceWindow unbondingDelay haltTimeout jailDuration baseSlashBps correlationFactor
        reporterShareBps downtimeSlashBps2 downtimeSlashBps3 slashSink
    );
}
