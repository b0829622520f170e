//! Finds the values of `network.toml` that work, but put the funds of users at risk. A public L1
//! rejects them, and on a development L1 they are warnings.

use alloy::primitives::{Address, U256};
use ande_client::{amount::format_tokens, provider::unless_failed};
use eyre::Result;

use super::spec::{Bridge, DAY, SPARE_ATTESTERS, Spec, Token};
use crate::{contracts::Safe, l1::L1};

/// The key of a value, and the rest of a sentence that names the risk and the remedy.
pub(super) type Risk = (&'static str, String);

/// Returns all risks of a network.
pub(super) async fn risks(l1: &L1, spec: &Spec) -> Result<Vec<Risk>> {
    let mut risks = Vec::new();
    if spec.owner.proposers.len() > 1 {
        let text = "has more than one account, and each can cancel the operation that removes it; \
                    name one multisig";
        risks.push(("owner.proposers", text.to_owned()));
    }
    if let Some(kind) = single_key(l1, spec.owner.guardian).await? {
        let text = format!(
            "is {kind}, so one stolen or lost key decides over strikes and pauses; name a deployed \
             multisig that needs at least two signatures"
        );
        risks.push(("owner.guardian", text));
    }
    // An attester is rejected as the guardian on every L1.
    for (key, accounts) in
        [("owner.proposers", &spec.owner.proposers), ("validators.owners", &spec.validators.owners)]
    {
        if accounts.contains(&spec.owner.guardian) {
            let text = format!(
                "is also in {key}, whose thefts it must stop; name a multisig of independent people"
            );
            risks.push(("owner.guardian", text));
        }
    }
    risks.extend(token_reserve(spec));
    if let Some(bridge) = &spec.bridge {
        risks.extend(spare_attesters(bridge));
        if bridge.delay < DAY {
            let text = "leaves the guardian less than a day to strike a forged root; set at least \
                        86400";
            risks.push(("bridge.withdrawal_delay_seconds", text.to_owned()));
        }
    }
    Ok(risks)
}

/// Describes an account that one key controls. A contract other than a Safe is not examined.
async fn single_key(l1: &L1, account: Address) -> Result<Option<&'static str>> {
    if !l1.is_contract(account).await? {
        return Ok(Some("a key or an EIP-7702 account"));
    }
    let threshold = unless_failed(Safe::new(account, &l1.provider).getThreshold().call().await)?;
    Ok((threshold == Some(U256::ONE)).then_some("a Safe with a threshold of 1"))
}

fn token_reserve(spec: &Spec) -> Option<Risk> {
    let Token::New { grants, .. } = &spec.token else { return None };
    let (supply, stake) = (grants.iter().map(|it| it.1).sum::<U256>(), spec.validators.min_stake);
    (supply < spec.launch_stake() + stake).then(|| {
        let text = format!(
            "leaves no tokens for a new validator, and the supply is fixed; add a reserve of at \
             least {} tokens",
            format_tokens(stake)
        );
        ("stake_token.recipients", text)
    })
}

fn spare_attesters(bridge: &Bridge) -> Option<Risk> {
    let (count, threshold) = (bridge.committee.keys.len() as u64, bridge.committee.threshold);
    let highest = count.saturating_sub(SPARE_ATTESTERS);
    let risk = format!("so losing two keys stops withdrawals ({threshold} of {count} must sign)");
    if threshold <= U256::from(highest) {
        None
    } else if highest > count / 2 {
        Some(("bridge.threshold", format!("is too high, {risk}; set at most {highest}")))
    } else {
        let least = 2 * SPARE_ATTESTERS + 1;
        Some(("bridge.attesters", format!("is too short, {risk}; list at least {least} attesters")))
    }
}
