//! Compares the bridge with the file. The parties may change its committee, and the owner may change
//! its caps, so only other links and another delay are differences.

use std::collections::BTreeSet;

use alloy::{primitives::Address, providers::DynProvider};
use ande_client::provider::call_bounded;
use ande_client::{
    amount::{format_tokens, format_units},
    owner::date,
    text::plain,
};
use ande_contracts::{
    AndeAttesters,
    AndeBridge::{self, AndeBridgeInstance, CapSet},
};
use eyre::Result;

use super::{events::Events, findings::Findings};
use crate::{
    l1::L1,
    network::{l1_checks::decimals_of, launch::Launch, spec::Bridge},
};

/// Compares the bridge's storage.
pub(super) async fn compare_state(
    l1: &L1,
    launch: &Launch,
    events: &Events,
    findings: &mut Findings,
) -> Result<()> {
    let Some(planned) = &launch.spec.bridge else { return Ok(()) };
    let (at, bridge) = (&launch.at, AndeBridge::new(launch.at.bridge, l1.provider.clone()));
    let state = bridge.state().call().await?;
    for (what, found, expected) in [
        ("consensus contract", state.consensus, at.core.consensus),
        ("coordinator", bridge.coordinator().call().await?, at.core.coordinator),
        ("verifier", bridge.verifier().call().await?, at.attesters),
        ("exit contract", bridge.exit().call().await?, at.exit),
        ("token factory", bridge.tokenFactory().call().await?, at.token_factory),
    ] {
        findings.expect(&format!("the bridge's {what}"), &found, &expected);
    }
    findings.expect("the withdrawal delay in seconds", &state.delay, &planned.delay);

    let notes = &mut findings.notes;
    note_caps(l1, &bridge, planned, events, notes).await?;
    note_committee(l1, at.attesters, planned, notes).await?;
    if state.strikeTime != 0 {
        let since = date(state.strikeTime);
        notes.push(format!("the guardian's strike has stopped records and deposits since {since}"));
    }
    if bridge.hasEnded().call().await? {
        notes.push("the bridge has ended".to_owned());
    }
    Ok(())
}

async fn note_caps(
    l1: &L1,
    bridge: &AndeBridgeInstance<DynProvider>,
    planned: &Bridge,
    events: &Events,
    notes: &mut Vec<String>,
) -> Result<()> {
    let cause = |token| events.cause(|it: &CapSet| it.token == token);
    let cap = bridge.cap().call().await?;
    if cap != planned.cap {
        notes.push(format!(
            "the deposit cap is now {} ether{}",
            format_tokens(cap),
            cause(Address::ZERO)
        ));
    }
    let listed = planned.token_caps.iter().map(|it| it.token);
    let tokens: BTreeSet<_> =
        events.all::<CapSet>().iter().map(|it| it.token).chain(listed).collect();
    for token in tokens.into_iter().filter(|token| !token.is_zero()) {
        let cap = bridge.tokenCap(token).call().await?;
        let first = planned.token_caps.iter().find(|it| it.token == token);
        if cap != first.map(|it| it.amount).unwrap_or_default() {
            let cap = format_units(cap, decimals_of(l1, token).await?);
            notes
                .push(format!("the deposit cap of the token {token} is now {cap}{}", cause(token)));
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
    let found = call_bounded(AndeAttesters::new(attesters, &l1.provider).committee()).await?;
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
