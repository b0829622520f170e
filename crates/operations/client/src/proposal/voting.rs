//! Votes on the open proposal, and executes it.

use alloy::primitives::{Address, U256};
use ande_contracts::AndeAdmin::{Vetoed, executeCall, voteCall};
use eyre::{ContextCompat as _, Result, bail, ensure};
use serde::Serialize;

use super::{
    calls::DescribedCall,
    contracts::{Administered, is_message},
    status::{Party, Proposal, Tally, Vote, Voter, open_proposal, require_open, vote_of},
};
use crate::{
    deployment::Deployment,
    owner::date,
    send::Call,
    sender::{Sender, Step},
    text::note,
};

/// The gas that a vote needs in addition if it turns out to complete its party's decision.
const DECISION_GAS: u64 = 100_000;

/// The most that the bridge pays for a message to the rollup: 0.01 ether. The admin returns the rest.
const MAX_MESSAGE_FEE: U256 = U256::from_limbs([10u64.pow(16), 0, 0, 0]);

/// A vote that an account wants to cast.
#[derive(Clone, Copy, Debug)]
pub struct Ballot {
    /// The number of the proposal that the voter has read.
    pub id: u64,
    /// The vote.
    pub vote: Vote,
    /// The voter's party, which only a member of both must name.
    pub party: Option<Party>,
    /// Whether the voter approves calls that this release does not recognize.
    pub accepts_unrecognized: bool,
}

/// The result of a vote.
#[derive(Debug, Serialize)]
pub struct Voted {
    /// Whether the transaction was only planned.
    pub dry_run: bool,
    /// The party for which the vote counts.
    pub party: Party,
    /// The vote.
    pub vote: Vote,
    /// Whether this vote completed the party's veto, which ends the proposal.
    pub vetoed: bool,
    /// The proposal after the vote, unless it has ended or L1 did not respond.
    pub proposal: Option<Proposal>,
    /// Empty if the account had already cast this vote.
    pub steps: Vec<Step>,
}

/// The result of an execution.
#[derive(Debug, Serialize)]
pub struct Executed {
    /// Whether the transaction was only planned.
    pub dry_run: bool,
    /// The proposal's number.
    pub id: u64,
    /// The proposal's calls.
    pub calls: Vec<DescribedCall>,
    /// The transaction.
    pub steps: Vec<Step>,
}

/// Casts a vote as the member that the sender's address belongs to.
pub async fn vote(
    deployment: &Deployment,
    contracts: &Administered,
    sender: Sender,
    ballot: Ballot,
) -> Result<Voted> {
    let Ballot { id, vote, .. } = ballot;
    let voter = sender.address().wrap_err("no voter: pass --key, --keystore or --from")?;
    let proposal = read(deployment, contracts, id).await?;
    let (party, tally, member) = membership(&proposal, voter, ballot.party)?;
    if vote == Vote::Approve && !ballot.accepts_unrecognized {
        ensure!(
            proposal.calls.iter().all(|call| call.recognized),
            "proposal {id} has a call that this release does not recognize, and such a call can \
             take all funds and all stake; see `ande proposal show`, and pass \
             --accept-unrecognized only if you have verified the call yourself"
        );
    }
    let owner = member.address;
    ensure!(
        voter == owner || vote_of(contracts, id, party, owner).await?.is_none(),
        "the validator's owner {owner} has voted, so a vote of the voting key would not count; \
         vote with the owner's account"
    );
    if party == Party::Validators && !deployment.consensus.launched().call().await? {
        note(
            "the validators can veto during a halt, but approve only by a vote after the relaunch",
        );
    }
    let mut vetoed = false;
    if vote_of(contracts, id, party, voter).await? != Some(vote) || !is_applied(tally) {
        let call = voteCall { id, party: party as u8, choice: vote as u8 };
        let call = Call::new(*contracts.admin.address(), &call).extra_gas(DECISION_GAS);
        let receipt = sender.send(&deployment.url, call).await?;
        vetoed = receipt.is_some_and(|receipt| receipt.decoded_log::<Vetoed>().is_some());
    }
    // The transaction must be shown even if this read fails.
    let proposal = open_proposal(deployment, contracts).await.ok().flatten();
    let (dry_run, proposal) = (!sender.sends(), proposal.filter(|it| it.id == id && !vetoed));
    Ok(Voted { dry_run, party, vote, vetoed, proposal, steps: sender.finish().await? })
}

/// Executes a proposal that is due.
pub async fn execute(
    deployment: &Deployment,
    contracts: &Administered,
    sender: Sender,
    id: u64,
) -> Result<Executed> {
    let proposal = read(deployment, contracts, id).await?;
    let due_at = proposal.due_at.wrap_err_with(|| {
        format!("proposal {id} lacks an approval, or a party opposes it; see `ande proposal show`")
    })?;
    // A Safe may collect its signatures during the delay.
    ensure!(
        proposal.executable || sender.is_external(),
        "proposal {id} is not due; run this command again from {}",
        date(due_at)
    );
    let call = Call::new(*contracts.admin.address(), &executeCall { id });
    let messages = proposal.calls.iter().filter(|it| is_message(&it.data)).count();
    let call = call.value(MAX_MESSAGE_FEE * U256::from(messages));
    sender.send(&deployment.url, call).await?;
    let dry_run = !sender.sends();
    Ok(Executed { dry_run, id, calls: proposal.calls, steps: sender.finish().await? })
}

async fn read(deployment: &Deployment, contracts: &Administered, id: u64) -> Result<Proposal> {
    let proposal = open_proposal(deployment, contracts).await?;
    require_open(id, proposal.as_ref().map_or(0, |it| it.id))?;
    proposal.wrap_err("no proposal is open")
}

/// Finds the party and the member for which `voter` votes.
fn membership(
    proposal: &Proposal,
    voter: Address,
    wanted: Option<Party>,
) -> Result<(Party, &Tally, &Voter)> {
    let parties = Party::ALL.into_iter().filter(|party| wanted.is_none_or(|it| it == *party));
    let mut found = parties.filter_map(|party| {
        let tally = proposal.tally(party)?;
        let member = tally.members.iter().find(|it| it.address == voter);
        let member = member.or_else(|| tally.members.iter().find(|it| it.signer == Some(voter)));
        Some((party, tally, member?))
    });
    match (found.next(), found.next()) {
        (Some(found), None) => Ok(found),
        (Some(_), Some(_)) => bail!("{voter} is both a validator and an attester; pass --party"),
        (None, _) => bail!(
            "{voter} has no vote among the {}; pass an account that `ande proposal show` lists, or \
             the voting key of such a validator",
            wanted.map_or("validators or the attesters", Party::name)
        ),
    }
}

/// The contract counts only when somebody votes, so a repeated vote applies a count that a new
/// validator set or a relaunch has changed.
const fn is_applied(tally: &Tally) -> bool {
    let Tally { approved, opposes, approvals, vetoes, needed, .. } = *tally;
    (approved || approvals < needed) && vetoes < needed && opposes == (vetoes > approvals)
}
