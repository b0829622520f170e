//! Says in plain words whom the users of a network trust.

use alloy::primitives::Address;
use ande_client::amount::{format_tokens, format_units};
use ande_config::RawData;

use super::{
    launch::Launch,
    spec::{Bridge, DAY, HOUR, Spec, Token, TokenCap},
};

/// Returns one paragraph for each party. `docs/explanation/bridge.md` has the details.
pub(super) fn statements(launch: &Launch) -> Vec<String> {
    let spec = &launch.spec;
    let parties = match &spec.bridge {
        Some(bridge) => with_bridge(spec, bridge),
        None => without_bridge(spec),
    };
    [parties, common_statements(spec)].concat()
}

fn without_bridge(spec: &Spec) -> Vec<String> {
    let (owner, listed) = (&spec.owner, spec.validators.owners.len());
    vec![
        format!(
            "Validators: the chain launches when all {listed} listed validators have registered, \
             each with at least {} tokens. Those with more than two thirds of the stake decide the \
             order of transactions, and those with a third can stall the chain.",
            format_tokens(spec.validators.min_stake)
        ),
        format!("Guardian: {} can pause batches and registrations for 3 days.", owner.guardian),
        format!(
            "Owner: {} can, after a public delay of {}, change parameters, choose who may register, \
             replace the guardian, announce forks and shorten that delay. It can remove a validator \
             that is absent for a day or that a quorum rejects.",
            any_of(&owner.proposers),
            duration(owner.delay)
        ),
        "Proposals: the owner can propose to upgrade the contracts, and so to take all stake. A \
         proposal needs validators with more than two thirds of the stake, which an owner with enough \
         tokens can become. An upgrade of the coordinator takes 2 days. One of the consensus \
         contract takes 93 days, so that validators who exit within 3 days are paid first."
            .to_owned(),
        "Imported state: the network has no bridge, and nothing on L1 backs its ether. Users can \
         compare chain.imported_state with the old chain's state root. L1 does not store \
         genesis.state, without which nobody can rebuild the chain, so publish that file."
            .to_owned(),
    ]
}

fn with_bridge(spec: &Spec, bridge: &Bridge) -> Vec<String> {
    let committee = &bridge.committee;
    let (owner, listed) = (&spec.owner, spec.validators.owners.len());
    let (attesters, threshold) = (committee.keys.len(), committee.threshold.to::<usize>());
    let (delay, stake) = (duration(bridge.delay), format_tokens(spec.validators.min_stake));
    vec![
        format!(
            "Validators: the chain launches when all {listed} listed validators have registered, \
             each with at least {stake} tokens. Those with more than two thirds of the stake decide \
             the order of transactions, and can take the fee fund. Those with a third can stall the \
             chain and its withdrawals."
        ),
        format!(
            "Attesters: {threshold} of {attesters} must sign each withdrawal root. Together with a \
             quorum of the validators they can take the bridge's funds, unless the guardian strikes \
             each forged root within {delay}. Without {} of them, withdrawals stop until a proposal \
             replaces the committee.",
            attesters - threshold + 1
        ),
        format!(
            "Guardian: {} can strike withdrawal roots, which stops new withdrawals and deposits \
             until it lifts the strike, and can pause batches and registrations for 3 days. It \
             cannot take funds, and the owner can replace it.",
            owner.guardian
        ),
        format!(
            "Owner: {} can, after a public delay of {}, change parameters and deposit caps, choose \
             who may register, replace the guardian, announce forks and shorten that delay. It can \
             remove a validator that is absent for a day or that a quorum rejects, and stop \
             withdrawals through its guardian. An owner that holds enough stake tokens can \
             become the validators.",
            any_of(&owner.proposers),
            duration(owner.delay)
        ),
        "Proposals: the owner can propose to upgrade the contracts or to replace the attesters, and \
         so to take the bridge's funds and all stake. A proposal takes effect after 2 days if the \
         validators and the attesters approve it, and after 14 days if one of them approves it and \
         the other does not oppose it. Both must therefore watch for proposals."
            .to_owned(),
        "The end: about 90 days after the last batch that withdrawals can use, anyone can end the \
         bridge. Users then exit with proofs of their balances in that batch, and later \
         transactions do not count."
            .to_owned(),
        deposits(bridge),
    ]
}

fn deposits(bridge: &Bridge) -> String {
    let token = |cap: &TokenCap| {
        format!(", {} of the token {}", format_units(cap.amount, cap.decimals), cap.token)
    };
    format!(
        "Deposits: the bridge accepts {} ether{}. Tokens that are not in bridge.token_caps cannot \
         be deposited until the owner gives them a cap with `ande owner cap`. No cap limits \
         withdrawals.",
        format_tokens(bridge.cap),
        bridge.token_caps.iter().map(token).collect::<String>()
    )
}

fn common_statements(spec: &Spec) -> Vec<String> {
    let (mut statements, listed) = (Vec::new(), spec.validators.owners.len());
    statements.push(match &spec.token {
        Token::Existing(address) => format!(
            "Stake token: whoever can mint, freeze or upgrade {address} can change the validators' \
             voting power."
        ),
        Token::New { grants, .. } => format!(
            "Stake token: the supply is fixed at {} tokens, and nobody can mint or freeze them. \
             {}",
            format_tokens(grants.iter().map(|(_, amount)| *amount).sum()),
            if grants.len() > listed {
                "Their holders are the only source of stake for further validators."
            } else {
                "The listed validators get all of them: add stake_token.recipients now if further \
                 validators should be able to join."
            }
        ),
    });
    statements.push(match spec.settings.batch_data {
        RawData::Calldata => "Data: anyone can rebuild the chain from L1 calldata.".to_owned(),
        RawData::Auto | RawData::Blobs => "Data: anyone can rebuild the chain from L1. Beacon \
            nodes keep blobs for about 18 days, and older batches need a blob archive."
            .to_owned(),
        RawData::Celestia => "Data: batches are on Celestia. L1 does not check that they are \
            available, so users also trust the validators and Celestia for that."
            .to_owned(),
    });
    statements.extend(spec.sponsor.as_ref().map(|sponsor| format!(
        "Sponsor: once somebody funds it, it pays up to {} ether a day to force transactions that \
         have waited for {}. The owner can take its ether out.",
        format_tokens(sponsor.dailyLimit.to()),
        duration(sponsor.delay.into())
    )));
    statements.push(format!(
        "Deployer: {} has no power after its last transaction, which `ande network verify` checks.",
        spec.deployer
    ));
    statements
}

fn any_of(accounts: &[Address]) -> String {
    accounts.iter().map(Address::to_string).collect::<Vec<_>>().join(" or ")
}

/// Formats seconds in the largest unit that divides them.
fn duration(seconds: u64) -> String {
    let units = [(DAY, "day"), (HOUR, "hour"), (60, "minute")];
    let found = units.into_iter().find(|(length, _)| seconds.is_multiple_of(*length));
    let (length, unit) = found.unwrap_or((1, "second"));
    format!("{} {unit}{}", seconds / length, if seconds == length { "" } else { "s" })
}
