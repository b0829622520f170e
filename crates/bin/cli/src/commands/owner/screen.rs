//! Formats the text output of `ande owner`.

use ande_client::{
    owner::{
        ChainSetting, Outcome, Overview, Pending, ScheduledValue, Setting, State, date,
        format_duration,
    },
    text::table,
};
use eyre::Result;

use crate::{commands::parties::show_steps, output::Output};

/// Shows the result of a task of the owner.
pub(crate) fn show(outcome: &Outcome, output: Output) -> Result<()> {
    show_steps(outcome, &outcome.steps, &summary(outcome), output)
}

fn summary(outcome: &Outcome) -> String {
    let state = match outcome.state {
        State::Waiting { operation, ready_at } => {
            let when = ready_at
                .map_or("After the timelock's delay".into(), |time| format!("From {}", date(time)));
            format!("scheduled.\n{when}, run: ande owner execute {operation}")
        }
        State::Ready { operation } => format!("ready.\nRun: ande owner execute {operation}"),
        State::Done => outcome.proposal.map_or("done.".into(), |id| {
            format!(
                "proposal {id}.\nAsk the validators and the attesters to read `ande proposal \
                 show`, and to run: ande proposal approve {id}"
            )
        }),
        State::Cancelled => "cancelled.".into(),
    };
    let start = match (outcome.steps.is_empty(), outcome.dry_run) {
        (true, _) => "Nothing was sent, because this is already",
        (false, true) => "Once the transactions are sent, this is",
        (false, false) => "This is now",
    };
    let changes: String = outcome.changes.iter().map(|change| format!("{change}\n")).collect();
    format!("{changes}{start} {state}")
}

pub(super) fn overview(overview: &Overview) -> String {
    let kind = match overview.timelock_delay_seconds {
        Some(delay) => format!("a timelock of {}", format_duration(delay)),
        None if overview.owner.is_zero() => "renounced".into(),
        None => "no timelock".into(),
    };
    let guardian = overview.guardian.map_or("none".into(), |guardian| guardian.to_string());
    let registration = if overview.allowed.is_some() { "only allowed accounts" } else { "open" };
    let mut lines = vec![
        format!("owner         {} ({kind})", overview.owner),
        format!("guardian      {guardian}"),
        format!("registration  {registration}"),
    ];
    lines.extend(overview.allowed.iter().flatten().map(|owner| format!("allowed       {owner}")));
    let row = |Setting { name, value, next }: &Setting| {
        let next = next.as_ref().map(|next| format!(", then {next} from the next frozen set"));
        vec![(*name).to_owned(), format!("{value}{}", next.unwrap_or_default())]
    };
    let of_chain = overview.chain_parameters.iter().map(chain_row);
    let rows: Vec<_> = overview.parameters.iter().map(row).chain(of_chain).collect();
    lines.push(format!("\n{}", table(&["PARAMETER", "VALUE"], &rows)));
    for Pending { state, changes } in &overview.pending {
        lines.extend(match *state {
            State::Waiting { operation, ready_at } => {
                ready_at.map(|time| format!("{operation} waits until {}", date(time)))
            }
            State::Ready { operation } => Some(format!("{operation} is ready")),
            State::Done | State::Cancelled => None,
        });
        lines.extend(changes.iter().map(|change| format!("  {change}")));
    }
    lines.extend(overview.pending.is_empty().then(|| "No operation is pending.".to_owned()));
    lines.join("\n") + "\n"
}

fn chain_row(ChainSetting { name, value, scheduled }: &ChainSetting) -> Vec<String> {
    let later = scheduled.iter().map(|ScheduledValue { value, time, is_locked_in }| {
        let open = if *is_locked_in { "" } else { " or later, once a quorum is ready" };
        format!(", then {value} from {}{open}", date(*time))
    });
    vec![(*name).to_owned(), later.fold(value.clone(), |all, next| all + &next)]
}
