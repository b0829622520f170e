//! Compares the parameters and roles that the contracts have now with those of the file.

use std::collections::BTreeSet;

use alloy::primitives::{B256, U256, keccak256};
use ande_client::owner::date;
use ande_client::provider::call_bounded;
use ande_contracts::{
    AndeAdmin,
    AndeConsensus::{
        self, AllowedSet, GuardianSet, OwnershipTransferStarted, OwnershipTransferred, VerifierSet,
    },
};
use eyre::Result;

use super::{bridge, events::Events, findings::Findings, parameters};
use crate::{
    contracts::AndeTimelock::{self, CallScheduled, MinDelayChange, RoleGranted, RoleRevoked},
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
    let events = Events::read(l1, launch, first_block).await?;
    timelock(l1, launch, &events, findings).await?;
    consensus(l1, launch, &events, findings).await?;
    bridge::compare_state(l1, launch, &events, findings).await?;
    parameters::note_scheduled(l1, launch, &events, &mut findings.notes).await?;
    let admin = AndeAdmin::new(launch.at.core.admin, &l1.provider);
    let proposal = call_bounded(admin.openProposal()).await?.proposal;
    if proposal.id != 0 {
        let (id, since) = (proposal.id, date(proposal.proposedAt));
        let note = format!("proposal {id} has been open since {since}; see `ande proposal show`");
        findings.notes.push(note);
    }
    Ok(())
}

async fn timelock(
    l1: &L1,
    launch: &Launch,
    events: &Events,
    findings: &mut Findings,
) -> Result<()> {
    let (spec, timelock) = (&launch.spec, AndeTimelock::new(launch.at.core.timelock, &l1.provider));
    let deployer = timelock.deployer().call().await?;
    if !deployer.is_zero() {
        findings.differences.push(format!("{deployer} can still act as the owner without delay"));
    }
    let delay = timelock.getMinDelay().call().await?;
    let cause = events.cause(|_: &MinDelayChange| true);
    findings.explain("the timelock's delay", &delay, &U256::from(spec.owner.delay), &cause);

    let granted = events.all::<RoleGranted>();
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
                let (verb, cause) = if has_role {
                    (
                        "has",
                        events.cause(|it: &RoleGranted| (it.role, it.account) == (role, account)),
                    )
                } else {
                    (
                        "lacks",
                        events.cause(|it: &RoleRevoked| (it.role, it.account) == (role, account)),
                    )
                };
                findings
                    .differences
                    .push(format!("{account} {verb} the timelock's {name} role{cause}"));
            }
        }
    }
    let scheduled: BTreeSet<_> = events.all::<CallScheduled>().iter().map(|it| it.id).collect();
    for id in scheduled {
        if timelock.isOperationPending(id).call().await? {
            let cause = events.cause(|it: &CallScheduled| it.id == id);
            findings.notes.push(format!("the owner has scheduled the operation {id}{cause}"));
        }
    }
    Ok(())
}

async fn consensus(
    l1: &L1,
    launch: &Launch,
    events: &Events,
    findings: &mut Findings,
) -> Result<()> {
    let (spec, at) = (&launch.spec, &launch.at);
    let contract = AndeConsensus::new(at.core.consensus, &l1.provider);
    let part = |name| launch.contracts().find(|it| it.name == name).map(|it| it.address);
    let owner = events.cause(|_: &OwnershipTransferred| true);
    let pending = events.cause(|_: &OwnershipTransferStarted| true);
    let guardian = events.cause(|_: &GuardianSet| true);
    let verifier = events.cause(|_: &VerifierSet| true);
    for (what, found, expected, cause) in [
        ("owner", contract.owner().call().await?, Some(at.core.timelock), owner.as_str()),
        ("pending owner", contract.pendingOwner().call().await?, None, &pending),
        ("guardian", contract.guardian().call().await?, Some(spec.owner.guardian), &guardian),
        ("stake token", contract.stakeToken().call().await?, Some(at.core.token), ""),
        ("coordinator", contract.coordinator().call().await?, Some(at.core.coordinator), ""),
        (
            "certificate verifier",
            contract.verifier().call().await?,
            part("EcdsaQuorumVerifier"),
            &verifier,
        ),
    ] {
        findings.explain(&format!("the {what}"), &found, &expected.unwrap_or_default(), cause);
    }
    parameters::compare_consensus(
        &contract.config().call().await?,
        &launch.config,
        events,
        findings,
    );
    let (listed, allowed) = (&spec.validators.owners, events.all::<AllowedSet>());
    for owner in allowed.iter().map(|it| &it.owner).chain(listed).collect::<BTreeSet<_>>() {
        let is_allowed = contract.isAllowed(*owner).call().await?;
        if is_allowed != listed.contains(owner) {
            let verb = if is_allowed { "may" } else { "may not" };
            let cause = events.cause(|it: &AllowedSet| it.owner == *owner);
            // The comparison of the deployment transactions covers the list of the launch.
            let list =
                if cause.is_empty() { &mut findings.differences } else { &mut findings.notes };
            list.push(format!("{owner} {verb} register a validator{cause}"));
        }
    }
    Ok(())
}
