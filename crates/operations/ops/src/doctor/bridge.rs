//! Checks that the bridge can record roots: its attesters, the validator count and its end.

use alloy::{eips::BlockId, primitives::Address};
use ande_client::text::plain;
use ande_config::{Genesis, NodeConfig};
use ande_contracts::{AndeAttesters, AndeBridge, AndeConsensus, AndeSequencerCoordinator};
use ande_l1::{BridgeCapabilities, L1Client, L1Error};
use futures::future::join_all;
use serde_json::json;

use super::finding::{Findings, whole};
use crate::nodes::call_node;

const DAY: u64 = 86_400;
/// Remaining time at which the end of the bridge is near, as in the alert `AndeBridgeEndsSoon`.
const END_IS_NEAR: u64 = 20 * DAY;

/// Checks the chain's bridge, if it has one. `attester` is this node's attester key.
pub(super) async fn check(
    http: &reqwest::Client,
    config: &NodeConfig,
    attester: Option<Address>,
    findings: &mut Findings,
) {
    let Some(bridge) = Genesis::read(config).ok().and_then(|it| it.bridge()) else { return };
    if let Err(error) = examine(http, config, bridge, attester, findings).await {
        findings.warning(
            "bridge-unread",
            format!("cannot read the bridge {bridge}: {}", whole(&error)),
            "check the L1 endpoints, then run this command again",
        );
    }
}

async fn examine(
    http: &reqwest::Client,
    config: &NodeConfig,
    bridge: Address,
    attester: Option<Address>,
    findings: &mut Findings,
) -> Result<(), L1Error> {
    let (l1, at) = (&config.l1, BlockId::latest());
    let client = L1Client::new(&l1.rpc_urls, l1.chain_id, l1.timeout)?;
    if !BridgeCapabilities::read(&client, bridge, at).await?.has_verifier() {
        findings.warning(
            "bridge-unprotected",
            "the bridge has no attesters and no exit, so a quorum can steal its funds unless the \
             guardian pauses in time, and a wrong successor can lock them permanently",
            "never renounce ownership, name only AndeLastState as the successor, withdraw tokens \
             only with `withdraw`, and move to a new chain: docs/operators/upgrading.md",
        );
        membership(attester, &[], findings);
        return Ok(());
    }
    let verifier = client.call(bridge, &AndeBridge::verifierCall {}, at).await?;
    if client.call(bridge, &AndeBridge::hasMovedCall {}, at).await? {
        findings.note("bridge-moved", "the bridge has handed over to its successor".to_owned());
        return Ok(());
    }
    if client.call(bridge, &AndeBridge::hasEndedCall {}, at).await? {
        findings.warning(
            "bridge-ended",
            "the bridge has ended permanently, so no deposit backs the ether on the rollup",
            "tell holders to leave with `ande bridge exit`",
        );
        return Ok(());
    }
    let ends_at = client.call(bridge, &AndeBridge::endsAtCall {}, at).await?;
    end(ends_at.saturating_to(), client.latest_block().await?.timestamp, findings);

    let seated = client.call(l1.consensus, &AndeConsensus::getActiveValidatorsCountCall {}, at);
    let seated: u64 = seated.await?.saturating_to();
    let least = client.call(l1.consensus, &AndeConsensus::configCall {}, at).await?.minValidators;
    if seated < u64::from(least) {
        findings.warning(
            "bridge-validators",
            format!(
                "the bridge rejects new roots, because there are {seated} validators and \
                 minValidators is {least}"
            ),
            "register more validators, or have the owner lower minValidators",
        );
    }

    let committee = match client.call(verifier, &AndeAttesters::committeeCall {}, at).await {
        // The verifier is not a committee.
        Err(L1Error::Reverted(_)) => {
            membership(attester, &[], findings);
            return Ok(());
        }
        committee => committee?,
    };
    membership(attester, &committee.keys, findings);
    let tip = client.call(l1.coordinator, &AndeSequencerCoordinator::tipCall {}, at).await?;
    let members = committee.keys.iter().zip(&committee.endpoints);
    let problems = join_all(members.map(async |(key, endpoint)| {
        let problem = probe(http, *key, endpoint, tip.batchIndex.max(1)).await.err()?;
        Some(format!("{key} at {}: {problem}", plain(endpoint)))
    }));
    quorum(problems.await, committee.threshold.saturating_to(), findings);
    Ok(())
}

/// Requests the attestation of a batch. An attester responds with null until the batch is settled.
async fn probe(
    http: &reqwest::Client,
    key: Address,
    endpoint: &str,
    batch: u64,
) -> Result<(), String> {
    let response = call_node(http, endpoint, "ande_getAttestation", json!([batch])).await?;
    let signer = response["attester"].as_str().and_then(|signer| signer.parse().ok());
    match response.is_null() || signer == Some(key) {
        true => Ok(()),
        false => Err("it signs with another key".to_owned()),
    }
}

/// Reports the members that have a problem. `problems` has one entry per member.
fn quorum(problems: Vec<Option<String>>, threshold: usize, findings: &mut Findings) {
    let members = problems.len();
    let problems: Vec<String> = problems.into_iter().flatten().collect();
    let responding = members - problems.len();
    if problems.is_empty() {
        return;
    }
    let (check, effect) = match responding < threshold {
        true => ("attesters-too-few", "no new withdrawal can be claimed"),
        false => ("attester-down", "withdrawals still work"),
    };
    findings.warning(
        check,
        format!(
            "{responding} of {members} attesters respond and {threshold} must sign, so {effect}: {}",
            problems.join("; ")
        ),
        "ask their operators to repair these attesters, or to correct the URL with setEndpoint",
    );
}

fn membership(attester: Option<Address>, committee: &[Address], findings: &mut Findings) {
    if let Some(key) = attester.filter(|key| !committee.contains(key)) {
        findings.warning(
            "attester-not-member",
            format!("the attester key {key} is not in the bridge's committee"),
            "correct attester.key, unless the key belongs to a committee whose notice is running",
        );
    }
}

/// Warns if anyone can soon end the bridge. `ends_at` is 0 before the first deposit.
fn end(ends_at: u64, now: u64, findings: &mut Findings) {
    let when = match ends_at.saturating_sub(now) {
        left if ends_at == 0 || left > END_IS_NEAR => return,
        0 => "now".to_owned(),
        left => format!("in {} days and {} hours", left / DAY, left % DAY / 3_600),
    };
    findings.warning(
        "bridge-end-near",
        format!(
            "anyone can end the bridge permanently {when}, because it has no recent ready root"
        ),
        "restore batch posting and the attesters, and end any pause, so that validators record a \
         root",
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(check: impl FnOnce(&mut Findings)) -> String {
        let mut findings = Findings::default();
        check(&mut findings);
        assert!(!findings.has_fault());
        findings.0.iter().map(|it| format!("[{}] {}", it.check, it.what)).collect()
    }

    #[test]
    fn the_end_is_reported_only_when_it_is_near() {
        let at = |ends_at| found(|findings| end(ends_at, 100 * DAY, findings));
        assert_eq!((at(0), at(121 * DAY)), (String::new(), String::new()));
        assert!(at(103 * DAY + 7_200).contains("in 3 days and 2 hours"));
        assert!(at(99 * DAY).contains("permanently now"));
    }

    #[test]
    fn attesters_are_counted_against_the_threshold() {
        let down = |count: usize| {
            let problems = (0..3).map(|member| (member < count).then(|| "timeout".to_owned()));
            found(|findings| quorum(problems.collect(), 2, findings))
        };
        assert_eq!(down(0), "");
        assert!(down(1).starts_with("[attester-down] 2 of 3"));
        assert!(down(2).starts_with("[attesters-too-few] 1 of 3"));
    }

    #[test]
    fn an_attester_key_must_be_in_the_committee() {
        let (member, other) = (Address::repeat_byte(1), Address::repeat_byte(2));
        let with = |key| found(|findings| membership(key, &[member], findings));
        assert_eq!((with(None), with(Some(member))), (String::new(), String::new()));
        assert!(with(Some(other)).starts_with("[attester-not-member]"));
    }
}
