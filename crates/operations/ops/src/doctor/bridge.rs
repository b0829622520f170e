//! Checks that the bridge can record roots, and reports a strike, an open proposal and a near end.

use alloy::{eips::BlockId, primitives::Address};
use ande_client::{committee::SPARE_MEMBERS, text::plain};
use ande_config::{Genesis, NodeConfig};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator};
use ande_l1::{
    AttesterCommittee, BridgeStall, BridgeView, L1Client, L1Error, OpenProposal,
    is_development_chain_id,
};
use ande_primitives::forks::date;
use futures::future::join_all;
use serde_json::json;

use super::finding::{Findings, whole};
use crate::nodes::call_node;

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
    let view = BridgeView::read(&client, bridge, None, at).await?;
    if view.guard.is_none() {
        findings.warning(
            "bridge-unprotected",
            "the bridge has no attesters and no exit, so a quorum can steal its funds unless the \
             guardian pauses in time, and a wrong successor can lock them permanently",
            "never renounce ownership, name a successor only as the manual describes, withdraw \
             tokens only with `withdraw`, and move to a new chain: docs/operators/upgrading.md",
        );
        membership(attester, &[], findings);
        return Ok(());
    }
    if view.moved {
        findings.note("bridge-moved", "the bridge has handed over to its successor".to_owned());
        return Ok(());
    }
    proposal(view.proposal, findings);
    end(&view, client.latest_block().await?.timestamp, findings);
    stoppages(&view, findings);
    if view.is_closed() || view.error.is_some() {
        return Ok(());
    }
    if !view.capabilities.has_admin() {
        validator_count(&client, l1.consensus, findings).await?;
    }
    let Some((_, committee)) = view.committee() else {
        membership(attester, &[], findings);
        return Ok(());
    };
    membership(attester, &committee.keys, findings);
    if view.capabilities.has_admin() && !is_development_chain_id(l1.chain_id) {
        spares(committee, findings);
    }
    let coordinator = client.call(l1.consensus, &AndeConsensus::coordinatorCall {}, at).await?;
    let tip = client.call(coordinator, &AndeSequencerCoordinator::tipCall {}, at).await?;
    let members = committee.keys.iter().zip(&committee.endpoints);
    let problems = join_all(members.map(async |(key, endpoint)| {
        let problem = probe(http, *key, endpoint, tip.batchIndex.max(1)).await.err()?;
        Some(format!("{key} at {}: {problem}", plain(endpoint)))
    }));
    quorum(problems.await, committee.threshold, findings);
    Ok(())
}

/// A bridge without an admin records nothing while there are too few validators.
async fn validator_count(
    client: &L1Client,
    consensus: Address,
    findings: &mut Findings,
) -> Result<(), L1Error> {
    let at = BlockId::latest();
    let seated = client.call(consensus, &AndeConsensus::getActiveValidatorsCountCall {}, at);
    let seated: u64 = seated.await?.saturating_to();
    let least = client.call(consensus, &AndeConsensus::configCall {}, at).await?.minValidators;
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
    Ok(())
}

fn proposal(open: Option<OpenProposal>, findings: &mut Findings) {
    let Some(OpenProposal { id, proposed_at, due_at, .. }) = open else { return };
    let outlook = due_at.map_or_else(
        || "its approvals do not suffice yet".to_owned(),
        |time| format!("anyone can execute it from {}", date(time)),
    );
    findings.warning(
        "bridge-proposal",
        format!("the owner's proposal {id} of {} is open, and {outlook}", date(proposed_at)),
        "read it with `ande proposal show`, and vote with `ande proposal approve` or `ande \
         proposal veto`: a party that stays silent for 14 days counts as absent",
    );
}

/// Reports what stops records and deposits.
fn stoppages(view: &BridgeView, findings: &mut Findings) {
    if let Some(error) = &view.error {
        findings.warning(
            "bridge-unread",
            format!("cannot read the bridge {}: {}", view.address, plain(error)),
            "check the L1 endpoints; if an upgrade broke the bridge, the owner must propose \
             another: docs/chain-owners/repair.md",
        );
    }
    if view.is_closed() {
        return;
    }
    if let Some(time) = view.struck_at {
        findings.warning(
            "bridge-struck",
            format!("the guardian's strike of {} stops records and deposits", date(time)),
            "once the incident is over, the guardian runs `ande bridge lift`: \
             docs/chain-owners/bridge-incident.md",
        );
    }
}

fn spares(committee: &AttesterCommittee, findings: &mut Findings) {
    let (members, threshold) = (committee.keys.len(), committee.threshold);
    if members < threshold.saturating_add(SPARE_MEMBERS) {
        findings.warning(
            "attesters-no-spares",
            format!(
                "{threshold} of {members} attesters must sign, so two lost keys stop withdrawals"
            ),
            "the owner can propose a larger committee with `ande owner replace-attesters`",
        );
    }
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
        "ask their operators to repair these attesters, or to correct the URL with `ande attester \
         rotate --url`",
    );
}

fn membership(attester: Option<Address>, committee: &[Address], findings: &mut Findings) {
    if let Some(key) = attester.filter(|key| !committee.contains(key)) {
        findings.warning(
            "attester-not-member",
            format!("the attester key {key} is not in the bridge's committee"),
            "correct attester.key, unless the key is about to get a seat",
        );
    }
}

/// Warns if the bridge has ended, or if its records are late.
fn end(view: &BridgeView, now: u64, findings: &mut Findings) {
    let effect = match view.stall(now) {
        Some(stall @ BridgeStall::Ended { .. }) => {
            return findings.warning(
                "bridge-ended",
                format!("nodes reject transactions, because {stall}"),
                "tell holders to leave with `ande bridge exit`",
            );
        }
        Some(stall) => format!("nodes reject transactions, because {stall}"),
        None if view.is_late(now) => "the bridge has no recent ready record".to_owned(),
        None => return,
    };
    let ends_at = view.guard.as_ref().map_or(0, |guard| guard.ends_at);
    findings.warning(
        "bridge-end-near",
        format!("{effect}; anyone can end the bridge permanently from {}", date(ends_at)),
        "restore batch posting and the attesters, and end any strike or pause, so that validators \
         record roots: docs/runbooks/AndeBridgeEndsSoon.md",
    );
}

#[cfg(test)]
mod tests {
    use ande_l1::BridgeGuard;

    use super::*;

    const DAY: u64 = 86_400;

    fn found(check: impl FnOnce(&mut Findings)) -> String {
        let mut findings = Findings::default();
        check(&mut findings);
        assert!(!findings.has_fault());
        findings.0.iter().map(|it| format!("[{}] {}", it.check, it.what)).collect()
    }

    #[test]
    fn late_records_and_the_end_are_reported() {
        let at = |days: u64, ended| {
            let mut view = BridgeView { delay: DAY, ..BridgeView::default() };
            let ends_at = view.capabilities.ends_after();
            view.guard = Some(BridgeGuard { ended, ends_at, ..BridgeGuard::default() });
            found(|findings| end(&view, days * DAY, findings))
        };
        assert_eq!(at(3, false), "");
        assert!(at(5, false).starts_with("[bridge-end-near] the bridge has no recent"));
        assert!(at(22, false).starts_with("[bridge-end-near] nodes reject transactions"));
        assert!(at(0, true).starts_with("[bridge-ended] nodes reject transactions"));
    }

    #[test]
    fn a_strike_and_a_proposal_are_reported() {
        let of = |view: &BridgeView| found(|it| stoppages(view, it));
        assert_eq!(of(&BridgeView::default()), "");
        let struck = BridgeView { struck_at: Some(DAY), ..BridgeView::default() };
        assert!(of(&struck).contains("02 Jan 1970"));

        let open = OpenProposal { id: 3, proposed_at: DAY, due_at: Some(15 * DAY), lapses_at: 0 };
        let text = found(|findings| proposal(Some(open), findings));
        assert!(text.contains("proposal 3") && text.contains("16 Jan 1970"), "{text}");
    }

    #[test]
    fn a_committee_needs_two_spare_members() {
        let of = |members, threshold| {
            let keys = vec![Address::ZERO; members];
            let committee = AttesterCommittee { keys, endpoints: Vec::new(), threshold };
            found(|findings| spares(&committee, findings))
        };
        assert_eq!(of(5, 3), "");
        assert!(of(4, 3).starts_with("[attesters-no-spares] 3 of 4"));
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
