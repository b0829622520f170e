//! Compares the bridge with the file. The parties may upgrade the bridge and change its committee,
//! and the owner may change its caps, so only unknown code and other links are differences.

use std::collections::BTreeSet;

use alloy::{primitives::Address, providers::DynProvider};
use ande_client::{
    amount::{format_tokens, format_units},
    owner::date,
    proposal::Part,
    text::plain,
};
use ande_contracts::{
    AndeAdmin, AndeAttesters,
    AndeBridge::{self, AndeBridgeInstance, CapSet},
};
use eyre::Result;

use super::findings::Findings;
use crate::{
    implementations::{self, Link},
    l1::L1,
    network::{l1_checks::decimals_of, launch::Launch, spec::Bridge},
};

const RELEASE: &str = concat!("ANDE ", env!("CARGO_PKG_VERSION"));

/// Checks the admin and the implementation of each proxy, and of the token pairs' beacon.
pub(super) async fn compare_proxies(
    l1: &L1,
    launch: &Launch,
    findings: &mut Findings,
) -> Result<()> {
    for part in Part::ALL {
        let (name, at) = (part.name(), launch.at.of(part));
        // The comparison of the code names a missing proxy.
        if !l1.has_code(at).await? {
            continue;
        }
        let Link { implementation, admin } = Link::read(l1, part, at).await?;
        findings.expect(&format!("the admin of {name}"), &admin, &launch.at.admin);
        let code = format!("the implementation of {name} is {implementation}");
        if implementation == implementations::address(part) {
            findings.implementations.push(format!("{code}, as deployed"));
        } else if part.is_release_code(&l1.provider, implementation).await? {
            findings.implementations.push(format!("{code}, an upgrade to the code of {RELEASE}"));
        } else {
            findings.differences.push(format!(
                "{code}, whose code {RELEASE} does not know; `ande network upgrade --dry-run` of a \
                 later release tells whether it is that release's"
            ));
        }
    }
    Ok(())
}

/// Compares the bridge's storage. `caps` are the bridge's events.
pub(super) async fn compare_state(
    l1: &L1,
    launch: &Launch,
    caps: &[CapSet],
    findings: &mut Findings,
) -> Result<()> {
    let Some(planned) = &launch.spec.bridge else { return Ok(()) };
    let (at, bridge) = (&launch.at, AndeBridge::new(launch.at.bridge, l1.provider.clone()));
    let state = bridge.state().call().await?;
    for (what, found, expected) in [
        ("consensus contract", state.consensus, at.consensus),
        ("coordinator", bridge.coordinator().call().await?, at.coordinator),
        ("verifier", bridge.verifier().call().await?, at.attesters),
        ("exit contract", bridge.exit().call().await?, at.exit),
        ("token factory", bridge.tokenFactory().call().await?, at.token_factory),
    ] {
        findings.expect(&format!("the bridge's {what}"), &found, &expected);
    }
    findings.expect("the withdrawal delay in seconds", &state.delay, &planned.delay);

    let notes = &mut findings.notes;
    note_caps(l1, &bridge, planned, caps, notes).await?;
    note_committee(l1, at.attesters, planned, notes).await?;
    if state.strikeTime != 0 {
        let since = date(state.strikeTime);
        notes.push(format!("the guardian's strike has stopped records and deposits since {since}"));
    }
    if bridge.hasEnded().call().await? {
        notes.push("the bridge has ended".to_owned());
    }
    let proposal = AndeAdmin::new(at.admin, &l1.provider).openProposal().call().await?.proposal;
    if proposal.id != 0 {
        let (id, since) = (proposal.id, date(proposal.proposedAt));
        notes.push(format!("proposal {id} has been open since {since}; see `ande proposal show`"));
    }
    Ok(())
}

async fn note_caps(
    l1: &L1,
    bridge: &AndeBridgeInstance<DynProvider>,
    planned: &Bridge,
    events: &[CapSet],
    notes: &mut Vec<String>,
) -> Result<()> {
    let cap = bridge.cap().call().await?;
    if cap != planned.cap {
        notes.push(format!("the deposit cap is now {} ether", format_tokens(cap)));
    }
    let listed = planned.token_caps.iter().map(|it| it.token);
    let tokens: BTreeSet<_> = events.iter().map(|it| it.token).chain(listed).collect();
    for token in tokens.into_iter().filter(|token| !token.is_zero()) {
        let cap = bridge.tokenCap(token).call().await?;
        let first = planned.token_caps.iter().find(|it| it.token == token);
        if cap != first.map(|it| it.amount).unwrap_or_default() {
            let cap = format_units(cap, decimals_of(l1, token).await?);
            notes.push(format!("the deposit cap of the token {token} is now {cap}"));
        }
    }
    Ok(())
}

async fn note_committee(
    l1: &L1,
    attesters: Address,
    planned: &Bridge,
    notes: &mut Vec<String>,
) -> Result<()> {
    let found = AndeAttesters::new(attesters, &l1.provider).committee().call().await?;
    let first = &planned.committee;
    if found.keys != first.keys || found.threshold != first.threshold {
        let (threshold, keys) = (found.threshold, &found.keys);
        notes.push(format!("the attester committee is now {threshold} of {keys:?}"));
    }
    for (key, url) in found.keys.iter().zip(&found.endpoints) {
        if !first.keys.iter().zip(&first.endpoints).any(|member| member == (key, url)) {
            notes.push(format!("the attester {key} has the URL {}", plain(url)));
        }
    }
    Ok(())
}
