//! Formats the text output of `ande proposal`.

use ande_client::{
    owner::date,
    proposal::{DescribedCall, Executed, Party, Proposal, Tally, Vote, Voted},
};

pub(super) fn proposal(proposal: &Proposal) -> String {
    let id = proposal.id;
    let mut lines = vec![format!("Proposal {id}, made at {}:", date(proposal.proposed_at))];
    lines.extend(numbered(&proposal.calls));
    if !proposal.calls.iter().all(|call| call.recognized) {
        lines.push(format!(
            "!!! A call that is not recognized can take all funds and all stake. Unless you can \
             verify it, run: ande proposal veto {id}"
        ));
    }
    for party in Party::ALL {
        lines.push(String::new());
        match proposal.tally(party) {
            Some(tally) => lines.extend(votes(party, tally)),
            None if party == Party::Attesters && proposal.due_if_both_approve_at.is_none() => {
                lines.push("The chain has no bridge, and so no attesters.".to_owned());
            }
            None => lines.push(format!("The contract of the {} names no members.", party.name())),
        }
    }
    lines.push(String::new());
    lines.push(match (proposal.due_at, proposal.due_if_both_approve_at) {
        (Some(_), _) if proposal.executable => {
            format!("It is due. Run: ande proposal execute {id}")
        }
        (Some(time), _) => format!("From {}, run: ande proposal execute {id}", date(time)),
        (None, None) => format!(
            "Its approvals do not suffice. It is due from {} if the validators approve.",
            date(proposal.due_if_unopposed_at)
        ),
        (None, Some(soonest)) => format!(
            "Its approvals do not suffice. It is due from {} if both parties approve, and from {} \
             if {}.",
            date(soonest),
            date(proposal.due_if_unopposed_at),
            match proposal.needs_attesters {
                true => "the attesters approve and the validators do not oppose",
                false => "one approves and the other does not oppose",
            }
        ),
    });
    lines.push(format!("It lapses at {}.", date(proposal.lapses_at)));
    lines.join("\n")
}

fn votes(party: Party, tally: &Tally) -> Vec<String> {
    let Tally { approvals, vetoes, needed, .. } = *tally;
    let state = match (tally.approved, tally.opposes) {
        (true, true) => "approved earlier, but now oppose",
        (true, false) => "have approved",
        (false, true) => "oppose",
        (false, false) if approvals >= needed => {
            "must repeat one vote while the chain is not halted"
        }
        (false, false) => "have not decided",
    };
    let unit = if party == Party::Validators { "weight" } else { "members" };
    let count = |sum: u64| match needed.saturating_sub(sum) {
        0 => format!("{sum} (enough)"),
        more => format!("{sum} of {needed} ({more} more needed)"),
    };
    let (name, approvals, vetoes) = (party.name(), count(approvals), count(vetoes));
    let head = format!("The {name} {state}. By {unit}: approvals {approvals}, vetoes {vetoes}.");
    let members = tally.members.iter().map(|member| {
        let vote = match member.vote {
            Some(Vote::Approve) => "approves",
            Some(Vote::Veto) => "vetoes",
            None => "has not voted",
        };
        match party {
            Party::Validators => format!("  {} (weight {}) {vote}", member.address, member.weight),
            Party::Attesters => format!("  {} {vote}", member.address),
        }
    });
    [head].into_iter().chain(members).collect()
}

pub(super) fn voted(voted: &Voted) -> String {
    let (party, vote) =
        (voted.party.name(), if voted.vote == Vote::Veto { "veto" } else { "approval" });
    let result = match (voted.steps.is_empty(), voted.dry_run) {
        _ if voted.vetoed => format!("The {party} have vetoed the proposal, which ends it."),
        (true, _) => format!("Nothing was sent, because your {vote} already counts."),
        (false, true) => {
            format!("Once the transaction is sent, your {vote} counts for the {party}.")
        }
        (false, false) => format!("Your {vote} now counts for the {party}."),
    };
    voted.proposal.iter().map(proposal).chain([result]).collect::<Vec<_>>().join("\n")
}

pub(super) fn executed(done: &Executed) -> String {
    let head = match done.dry_run {
        true => format!("The transaction executes proposal {}:", done.id),
        false => format!("Proposal {} is executed:", done.id),
    };
    [head].into_iter().chain(numbered(&done.calls)).collect::<Vec<_>>().join("\n")
}

fn numbered(calls: &[DescribedCall]) -> impl Iterator<Item = String> {
    (1..).zip(calls).map(|(number, call)| format!("  {number}. {call}"))
}
