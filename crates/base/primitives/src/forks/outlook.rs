//! Which validators are ready for each fork, and when this node must stop.

use std::{cmp::Reverse, collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use crate::forks::{ChangeList, ForkSchedule, ParameterChange, date};

/// Maximum number of upgrades that are reported, because any validator can invent some.
const MAX_UPGRADES: usize = 16;

/// A validator of the present set.
#[derive(Clone, Debug)]
pub struct Voter {
    /// Display name of the validator.
    pub name: String,
    /// Voting weight of the validator.
    pub weight: u64,
    /// The fork schedule of the validator's node. `None` until that node has responded.
    pub schedule: Option<ForkSchedule>,
    /// Whether the validator has signalled to the contract that it is ready for the announced fork.
    pub has_signalled: bool,
}

/// A fork that the contract has announced and not locked in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announcement {
    /// Name of the fork.
    pub fork: String,
    /// The earliest activation time that the fork can still get, according to this node's view of
    /// L1.
    pub earliest: u64,
}

/// A fork with its activation time, and the validators that would follow it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Upgrade {
    /// Name of the fork.
    pub fork: String,
    /// The new values, as in `minFee = 20000000`, if this is a change of parameters that this node has.
    pub changes: Vec<String>,
    /// Activation time.
    pub time: u64,
    /// Whether the fork is only announced, and is postponed until a quorum is ready.
    pub is_announced: bool,
    /// Whether this node has the fork too.
    pub is_own: bool,
    /// Validators that would follow.
    pub ready: Vec<String>,
    /// Validators that would not.
    pub not_ready: Vec<String>,
    /// Validators that have not responded.
    pub unheard: Vec<String>,
    /// Share of the stake that would follow, rounded down.
    pub ready_percent: u64,
    /// Whether the ready stake is a quorum.
    pub has_quorum: bool,
}

impl fmt::Display for Upgrade {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ready = self.ready.len();
        let all = ready + self.not_ready.len() + self.unheard.len();
        write!(f, "{ready} of {all} validators ({} % of the stake) ", self.ready_percent)?;
        let what = if self.changes.is_empty() { &self.fork } else { &self.changes.join(", ") };
        write!(f, "are ready for {what} at {}", date(self.time))?;
        if self.is_announced {
            f.write_str(" or later: it is postponed until a quorum is ready")?;
        }
        for (what, names) in [("not ready", &self.not_ready), ("not heard", &self.unheard)] {
            if !names.is_empty() {
                write!(f, "; {what}: {}", names.join(", "))?;
            }
        }
        Ok(())
    }
}

/// The time from which this node neither builds, votes for nor imports blocks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    /// Timestamp of the first such block.
    pub time: u64,
    /// The reason and the remedy.
    pub reason: String,
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this node stops voting and following at {}: {}", date(self.time), self.reason)
    }
}

/// A node's view of upcoming forks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ForkOutlook {
    /// This node's fork schedule.
    pub schedule: ForkSchedule,
    /// An announced fork that may be added to the schedule.
    pub announced: Option<Announcement>,
    /// Forks that are to come or that a validator has missed, by time.
    pub upgrades: Vec<Upgrade>,
    /// When this node stops unless an operator acts.
    pub stop: Option<Stop>,
    /// The first timestamp whose rules the contract can still change, according to this node's view
    /// of L1. The node takes part in no block from then on. `None` without a contract.
    pub horizon: Option<u64>,
    /// The service that this node lacks for a scheduled change of parameters, with the remedy.
    pub lacks: Option<String>,
}

impl ForkOutlook {
    /// Compares a node's schedule with the validators' schedules. `head` is the timestamp of the
    /// node's latest block. `voters` are listed in the given order. `is_quorum` says whether a
    /// weight is enough to certify blocks.
    #[must_use]
    pub fn new(
        schedule: ForkSchedule,
        announced: Option<Announcement>,
        head: u64,
        voters: &[Voter],
        is_quorum: impl Fn(u64) -> bool,
    ) -> Self {
        let set = Set { voters, is_quorum: &is_quorum };
        let mut upgrades = set.upgrades(&schedule, head);
        upgrades.extend(announced.iter().map(|Announcement { fork, earliest }| Upgrade {
            is_announced: true,
            is_own: true,
            ..set.count(fork, *earliest, |voter| Some(voter.has_signalled))
        }));
        upgrades.sort_by_key(|upgrade| upgrade.time);
        let unknown = schedule.first_unknown().map(|(fork, time)| Stop {
            time,
            reason: format!("this binary does not support {fork}; install a newer one"),
        });
        let stop = unknown.into_iter().chain(set.parting(&schedule)).min_by_key(|stop| stop.time);
        Self { schedule, announced, upgrades, stop, horizon: None, lacks: None }
    }

    /// Sets the horizon. Validators read a lock-in a moment apart, so a change of parameters that some
    /// lack is no reason to stop while more than half of the time from `now` to the horizon is left.
    #[must_use]
    pub fn with_horizon(mut self, horizon: Option<u64>, now: u64) -> Self {
        let is_of_parameters = |time| {
            let mut at_time =
                self.upgrades.iter().filter(|upgrade| upgrade.time == time).peekable();
            at_time.peek().is_some()
                && at_time.all(|it| ChangeList::from_name(&it.fork) == Some(ChangeList::Parameters))
        };
        let is_far = |time| horizon.is_some_and(|horizon| time > now.midpoint(horizon));
        self.stop.take_if(|stop| is_far(stop.time) && is_of_parameters(stop.time));
        Self { horizon, ..self }
    }

    /// Adds the new values to the upgrades that are one of these changes, or the `announced` one.
    pub fn describe(&mut self, changes: &[ParameterChange], announced: &ParameterChange) {
        for upgrade in &mut self.upgrades {
            let is_same =
                |it: &&ParameterChange| it.time == upgrade.time && it.name() == upgrade.fork;
            let change =
                if upgrade.is_announced { Some(announced) } else { changes.iter().find(is_same) };
            if let Some(change) = change {
                upgrade.changes = change.describe();
            }
        }
    }

    /// Returns why this node rejects a block with this timestamp, or `None` if it does not.
    #[must_use]
    pub fn refusal(&self, timestamp: u64) -> Option<String> {
        if let Some(stop) = self.stop.as_ref().filter(|stop| stop.time <= timestamp) {
            return Some(stop.to_string());
        }
        let horizon = self.horizon.filter(|horizon| *horizon <= timestamp)?;
        Some(format!(
            "the rules may have changed on L1 from {}, so this node waits for a newer final L1 \
             block; check l1.rpc_urls",
            date(horizon)
        ))
    }

    /// Returns the warning that the operator needs at time `now`, if any.
    #[must_use]
    pub fn warning(&self, now: u64) -> Option<String> {
        let stop = || self.stop.as_ref().map(Stop::to_string);
        self.refusal(now).or_else(stop).or_else(|| self.lacks.clone())
    }
}

struct Set<'a> {
    voters: &'a [Voter],
    is_quorum: &'a dyn Fn(u64) -> bool,
}

impl Set<'_> {
    fn total_weight(&self) -> u64 {
        self.voters.iter().map(|voter| voter.weight).sum()
    }

    fn upgrades(&self, own: &ForkSchedule, head: u64) -> Vec<Upgrade> {
        let theirs = self.voters.iter().filter_map(|voter| voter.schedule.as_ref());
        let is_foreign = |(fork, time): &(&str, u64)| own.time_of(fork) != Some(*time);
        let foreign = theirs.flat_map(|it| it.iter().filter(is_foreign).take(MAX_UPGRADES));
        let named: BTreeSet<_> = foreign.chain(own.iter()).collect();
        let mut upgrades: Vec<Upgrade> = named
            .into_iter()
            .map(|(fork, time)| Upgrade {
                is_own: own.time_of(fork) == Some(time),
                ..self.scheduled(fork, time)
            })
            .filter(|upgrade| upgrade.time > head || !upgrade.not_ready.is_empty())
            .collect();
        upgrades.sort_by_key(|upgrade| Reverse((upgrade.is_own, upgrade.ready_percent)));
        upgrades.truncate(MAX_UPGRADES);
        upgrades
    }

    fn scheduled(&self, fork: &str, time: u64) -> Upgrade {
        self.count(fork, time, |voter| Some(voter.schedule.as_ref()?.time_of(fork) == Some(time)))
    }

    fn count(&self, fork: &str, time: u64, is_ready: impl Fn(&Voter) -> Option<bool>) -> Upgrade {
        let mut upgrade = Upgrade { fork: fork.to_owned(), time, ..Upgrade::default() };
        let mut weight = 0;
        for voter in self.voters {
            let names = match is_ready(voter) {
                Some(true) => {
                    weight += voter.weight;
                    &mut upgrade.ready
                }
                Some(false) => &mut upgrade.not_ready,
                None => &mut upgrade.unheard,
            };
            names.push(voter.name.clone());
        }
        let percent = u128::from(weight) * 100 / u128::from(self.total_weight().max(1));
        Upgrade { ready_percent: percent as u64, has_quorum: (self.is_quorum)(weight), ..upgrade }
    }

    /// Finds the time at which so much stake diverges from `own` that the rest is not a quorum.
    /// That stake could stall the chain anyway, so believing its claim gives nobody new power.
    fn parting(&self, own: &ForkSchedule) -> Option<Stop> {
        let mut partings: Vec<_> = self
            .voters
            .iter()
            .filter_map(|it| Some((own.first_difference(it.schedule.as_ref()?)?, it.weight)))
            .collect();
        partings.sort_by_key(|((_, time), _)| *time);
        let mut rest = self.total_weight();
        let ((fork, time), _) = partings.into_iter().find(|(_, weight)| {
            rest -= weight;
            !(self.is_quorum)(rest)
        })?;
        let upgrade = self.scheduled(fork, time);
        let reason = match (ChangeList::from_name(fork), own.time_of(fork) == Some(time)) {
            (Some(ChangeList::Parameters), _) => format!(
                "{upgrade}. Check that all nodes read L1, and have the same \
                 config.forkContractAddress and config.parameters in their genesis files"
            ),
            (Some(list), _) => format!(
                "{upgrade}, and the others lack that entry of config.{} or have another one. Give \
                 all nodes the same list in their genesis files, and a binary that supports it",
                list.key()
            ),
            (None, true) => {
                format!("only {upgrade}. Upgrade those, or move {fork}Time in all genesis files")
            }
            (None, false) => format!(
                "{upgrade}. This node is not ready: it needs a binary that supports {fork}, and \
                 \"{fork}Time\": {time} in its genesis file"
            ),
        };
        Some(Stop { time, reason })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: u64 = 1_800_000_000;

    fn old() -> ForkSchedule {
        ForkSchedule::default().with("prague", 0)
    }

    fn new() -> ForkSchedule {
        old().with("osaka", AT)
    }

    /// The outlook of a node among four equal validators.
    fn outlook(own: ForkSchedule, head: u64, all: [Option<ForkSchedule>; 4]) -> ForkOutlook {
        let voter = |(number, schedule)| Voter {
            name: format!("node-{number}"),
            weight: 10,
            schedule,
            has_signalled: false,
        };
        let voters: Vec<Voter> = (1..).zip(all).map(voter).collect();
        ForkOutlook::new(own, None, head, &voters, |weight| weight * 3 > 40 * 2)
    }

    #[test]
    fn one_of_four_without_the_fork_is_named_and_stops_alone() {
        let all = [new(), new(), new(), old()].map(Some);
        let ready = outlook(new(), 1, all.clone());
        assert_eq!(
            ready.upgrades.iter().map(Upgrade::to_string).collect::<Vec<_>>(),
            ["3 of 4 validators (75 % of the stake) are ready for osaka at 1800000000 \
              (Fri, 15 Jan 2027 08:00:00 GMT); not ready: node-4"]
        );
        assert!(ready.upgrades[0].has_quorum && ready.refusal(u64::MAX).is_none());
        assert_eq!(outlook(new(), AT, all.clone()).upgrades, ready.upgrades, "until it follows");
        let behind = outlook(old(), 1, all);
        assert_eq!(behind.refusal(AT - 1), None);
        assert!(behind.refusal(AT).unwrap().contains("\"osakaTime\": 1800000000"));
        assert_eq!(behind.warning(1), behind.refusal(AT));
    }

    #[test]
    fn without_a_quorum_for_either_rules_all_stop() {
        for own in [old(), new()] {
            let outlook = outlook(own, 1, [new(), new(), old(), old()].map(Some));
            assert_eq!(outlook.refusal(AT - 1), None);
            assert!(outlook.refusal(AT).unwrap().contains("not ready: node-3, node-4"));
        }
    }

    #[test]
    fn a_change_that_the_others_have_not_read_stops_a_node_only_when_it_is_near() {
        let changed = || old().with("params00", AT);
        let all = [changed(), old(), old(), old()].map(Some);
        let stops =
            |horizon, now| outlook(changed(), 1, all.clone()).with_horizon(horizon, now).stop;
        assert_eq!(stops(Some(AT), AT - 100), None);
        assert!(stops(Some(AT + 60), AT - 40).is_some() && stops(None, AT - 100).is_some());
        let fork = outlook(new(), 1, all).with_horizon(Some(AT), AT - 100);
        assert!(fork.stop.is_some());
    }

    #[test]
    fn neither_silence_nor_one_liar_stops_a_node() {
        let lie = (0..60).fold(old(), |all, name| all.with(&name.to_string(), 2));
        let lied_to = outlook(new(), 1, [Some(new()), None, None, Some(lie)]);
        assert_eq!((lied_to.stop, lied_to.upgrades.len()), (None, MAX_UPGRADES));
        assert!(lied_to.upgrades.iter().any(|it| it.is_own && it.unheard.len() == 2));
        assert_eq!(outlook(new(), AT, [Some(new()), None, None, None]).upgrades, []);
    }

    #[test]
    fn rules_that_are_not_known_get_no_vote() {
        let unknown = outlook(old().with("amsterdam", AT), 1, [None, None, None, None]);
        assert_eq!(unknown.refusal(AT - 1), None);
        assert!(unknown.refusal(AT).unwrap().contains("does not support amsterdam"));
        let open = ForkOutlook { horizon: Some(AT), ..ForkOutlook::default() };
        assert_eq!(open.warning(AT - 1), None);
        assert!(open.refusal(AT).unwrap().contains("waits for a newer final L1 block"));
    }
}
