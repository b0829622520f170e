//! Reads the open proposal and its votes.

use alloy::primitives::Address;
use eyre::{Result, bail};
use serde::Serialize;

use super::{
    calls::{DescribedCall, describe},
    contracts::Administered,
};
use crate::provider::call_bounded;
use crate::{
    deployment::Deployment,
    provider::{l1_time, unless_failed},
};

/// Seconds after which a proposal is due if both parties approve it, as in `AndeAdmin`.
const UNANIMOUS_DELAY: u64 = 2 * 86_400;
/// Seconds after which one party's approval is enough, as in `AndeAdmin`.
const ABSENCE_DELAY: u64 = 14 * 86_400;

/// A party that votes. The values are those of `AndeAdmin.Party`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Party {
    /// The validators, by weight.
    Validators = 0,
    /// The attester committee.
    Attesters = 1,
}

/// A vote. The values are those of `AndeAdmin.Vote`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Vote {
    /// For the proposal.
    Approve = 1,
    /// Against the proposal.
    Veto = 2,
}

/// The open proposal. All times are Unix times of L1.
#[derive(Debug, Serialize)]
pub struct Proposal {
    /// The proposal's number.
    pub id: u64,
    /// When the owner made it.
    pub proposed_at: u64,
    /// When it can be executed, or `None` if its approvals do not suffice.
    pub due_at: Option<u64>,
    /// When it is due if both parties approve it, or `None` on a chain without attesters.
    pub due_if_both_approve_at: Option<u64>,
    /// When it is due if one party approves it and the other does not oppose it.
    pub due_if_unopposed_at: u64,
    /// Whether that one approval must be the attesters': the bridge has ended, is broken, or has no
    /// record of the present era.
    pub needs_attesters: bool,
    /// When it can no longer be executed.
    pub lapses_at: u64,
    /// Whether it can be executed now.
    pub executable: bool,
    /// Its calls.
    pub calls: Vec<DescribedCall>,
    /// The validators' votes, or `None` if the consensus contract is too broken to name them.
    pub validators: Option<Tally>,
    /// The attesters' votes, or `None` without a bridge, or if their contract is too broken.
    pub attesters: Option<Tally>,
}

/// The votes of a party. The numbers are weights for the validators, and members for the attesters.
#[derive(Debug, Serialize)]
pub struct Tally {
    /// Whether the contract has recorded the party's approval.
    pub approved: bool,
    /// Whether the party had more vetoes than approvals after its last vote.
    pub opposes: bool,
    /// The sum of the approvals.
    pub approvals: u64,
    /// The sum of the vetoes.
    pub vetoes: u64,
    /// The sum from which the party has approved or vetoed.
    pub needed: u64,
    /// The party's present members.
    pub members: Vec<Voter>,
}

/// A member of a party.
#[derive(Debug, Serialize)]
pub struct Voter {
    /// A validator's owner, or an attester's key.
    pub address: Address,
    /// A validator's voting key, whose vote counts unless the owner has voted.
    pub signer: Option<Address>,
    /// The weight of the member's vote.
    pub weight: u64,
    /// The vote that counts.
    pub vote: Option<Vote>,
}

impl Party {
    /// Both parties.
    pub const ALL: [Self; 2] = [Self::Validators, Self::Attesters];

    /// Returns the party's name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Validators => "validators",
            Self::Attesters => "attesters",
        }
    }
}

impl Proposal {
    /// Returns the votes of a party, if they can be read.
    pub const fn tally(&self, party: Party) -> Option<&Tally> {
        match party {
            Party::Validators => self.validators.as_ref(),
            Party::Attesters => self.attesters.as_ref(),
        }
    }
}

/// Reads the open proposal, if there is one.
pub async fn open_proposal(
    deployment: &Deployment,
    contracts: &Administered,
) -> Result<Option<Proposal>> {
    let open = call_bounded(contracts.admin.openProposal()).await?;
    let (id, proposed_at) = (open.proposal.id, open.proposal.proposedAt);
    if id == 0 {
        return Ok(None);
    }
    let validators = match unless_failed(validators(deployment).await)? {
        Some(members) => {
            let approved = open.proposal.validatorsApproved;
            Some(tally(contracts, id, Party::Validators, members, approved).await?)
        }
        None => None,
    };
    let (committee, needs_attesters) = match &contracts.bridge {
        Some(it) => (
            unless_failed(call_bounded(it.attesters.committee()).await)?,
            unless_failed(it.bridge.isCurrent().call().await)? != Some(true),
        ),
        None => (None, false),
    };
    let attesters = match committee {
        Some(committee) => {
            let member = |address| Voter { address, signer: None, weight: 1, vote: None };
            let members = committee.keys.into_iter().map(member).collect();
            let approved = open.proposal.attestersApproved;
            Some(tally(contracts, id, Party::Attesters, members, approved).await?)
        }
        None => None,
    };
    let due_at = Some(open.dueAt.saturating_to::<u64>()).filter(|time| *time != 0);
    let now = l1_time(contracts.l1()).await?;
    Ok(Some(Proposal {
        id,
        proposed_at,
        due_at,
        due_if_both_approve_at: contracts
            .bridge
            .is_some()
            .then_some(proposed_at.saturating_add(UNANIMOUS_DELAY)),
        due_if_unopposed_at: proposed_at.saturating_add(match contracts.bridge {
            Some(_) => ABSENCE_DELAY,
            None => UNANIMOUS_DELAY + u64::from(open.proposal.notice),
        }),
        needs_attesters,
        lapses_at: open.lapsesAt.saturating_to(),
        executable: due_at.is_some_and(|time| time <= now),
        calls: describe(contracts, &open.proposal.calls).await,
        validators,
        attesters,
    }))
}

/// Fails unless `id` is the number of the open proposal, which is 0 if none is open.
pub(super) fn require_open(id: u64, open: u64) -> Result<()> {
    match open {
        0 => bail!(
            "no proposal is open; proposal {id} was executed, vetoed or withdrawn, has lapsed, or \
             was never made"
        ),
        _ if open == id => Ok(()),
        _ => bail!("the open proposal is {open}, not {id}; read it with `ande proposal show`"),
    }
}

/// Returns the running epoch's validator set, or the candidates during a halt.
async fn validators(deployment: &Deployment) -> Result<Vec<Voter>, alloy::contract::Error> {
    let consensus = &deployment.consensus;
    let mut seats = Vec::new();
    if consensus.launched().call().await? {
        let epoch = consensus.currentEpoch().call().await?;
        let set = consensus.getValidatorSet(epoch).call().await?;
        seats.extend(set.iter().map(|member| (member.id, Some(member.weight))));
    } else {
        for signer in consensus.getActiveValidators().call().await? {
            seats.push((consensus.idOfSigner(signer).call().await?, None));
        }
    }
    let mut members = Vec::new();
    for (id, weight) in seats {
        let view = consensus.getValidator(id).call().await?;
        let weight = weight.unwrap_or_else(|| view.weight.saturating_to());
        members.push(Voter { address: view.owner, signer: Some(view.signer), weight, vote: None });
    }
    Ok(members)
}

async fn tally(
    contracts: &Administered,
    id: u64,
    party: Party,
    mut members: Vec<Voter>,
    approved: bool,
) -> Result<Tally> {
    for member in &mut members {
        member.vote = vote_of(contracts, id, party, member.address).await?;
        if let (None, Some(signer)) = (member.vote, member.signer) {
            member.vote = vote_of(contracts, id, party, signer).await?;
        }
    }
    let admin = &contracts.admin;
    let approvals = admin.tally(id, party as u8, Vote::Approve as u8).call().await?;
    let vetoes = admin.tally(id, party as u8, Vote::Veto as u8).call().await?;
    Ok(Tally {
        approved,
        opposes: admin.opposes(id, party as u8).call().await?,
        approvals: approvals.count.saturating_to(),
        vetoes: vetoes.count.saturating_to(),
        needed: approvals.needed.saturating_to(),
        members,
    })
}

/// Returns the last vote that an account has sent.
pub(super) async fn vote_of(
    contracts: &Administered,
    id: u64,
    party: Party,
    account: Address,
) -> Result<Option<Vote>> {
    let vote = contracts.admin.voteOf(id, party as u8, account).call().await?;
    Ok([Vote::Approve, Vote::Veto].into_iter().find(|it| *it as u8 == vote))
}
