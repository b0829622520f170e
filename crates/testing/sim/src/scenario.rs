//! Draws a cluster and its schedule of faults from a seed.

use std::{fmt, ops::Range};

use ande_primitives::{QuorumFraction, ScheduleMode, ScheduleRules};

use crate::{
    Random,
    fault::{Fault, Group, Kind, Moment},
    l1::{BLOCK_MS, FINALITY_DEPTH},
};

/// Numbers of validator keys. Small sets are more frequent: they are cheaper, and fewer faults
/// bring them to the edge of their quorum.
const SIZES: [usize; 16] = [4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 5, 6, 7, 8, 9, 10];
const MIN_MEMBERS: usize = 4;
/// With ten keys and a twin, this many standbys fill a [`Group`].
const MAX_SIGNERS: usize = 5;
/// The range of start times of faults, in milliseconds.
const STARTS: Range<u64> = 500..11_000;
const DURATIONS: Range<u64> = 200..7_000;
/// The share of the scenarios without twins in which a validator is restored from a backup.
const RESTORE_PERCENT: u64 = 15;
/// The share of the scenarios without a restore in which the chain has a fork contract.
const FORK_CONTRACT_PERCENT: u64 = 20;
/// The range of notices in seconds. A healthy node's final L1 block is less than 4 seconds old.
const NOTICES: Range<u64> = 4..7;
/// Separates the random stream of parameter changes from the stream of the other faults.
const PARAMETER_STREAM: u64 = 0x7061_7261_6d73;
/// The share of the scenarios without a restore in which validators object to valid blocks.
const OBJECTION_PERCENT: u64 = 40;
/// Separates the random stream of objections from the other streams.
const OBJECTION_STREAM: u64 = 0x6f62_6a65_6374;
/// The length of the partition that forks the chain, in milliseconds.
const FORK_MS: u64 = 60_000;

/// Everything that distinguishes one run from another.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The seed, which also drives the choices during the run.
    pub seed: u64,
    /// The schedule, in order of time.
    pub faults: Vec<Fault>,
    /// The stake of each key in the first validator set; 0 for a key outside it.
    pub(crate) stakes: Vec<u64>,
    /// The key of each node. The node with a key's index comes first; a further node is a twin or
    /// a standby.
    pub(crate) keys: Vec<usize>,
    /// The Byzantine key: two nodes use it, each with its own slashing protection.
    pub(crate) twin: Option<usize>,
    /// The keys that two nodes each use through a remote signer.
    pub(crate) remote: Group,
    pub(crate) quorum: QuorumFraction,
    pub(crate) rules: ScheduleRules,
    /// The maximum latency of a healthy link, in milliseconds.
    pub(crate) latency: u64,
    /// Whether nodes relay gossip to peers that the publisher did not reach.
    pub(crate) relays: bool,
    /// The notice of the fork contract in seconds, if the chain has that contract.
    pub(crate) notice: Option<u64>,
}

impl Scenario {
    /// Draws the scenario of a seed.
    pub fn from_seed(seed: u64) -> Self {
        let random = &mut Random(seed);
        let size = random.pick(&SIZES);
        // A majority quorum tolerates no Byzantine key.
        let is_majority = random.percent(15);
        let twin = (!is_majority && random.percent(40)).then(|| random.index(size));
        let signers = random.pick(&[0, 0, 0, 1, 2, MAX_SIGNERS]);
        let remote = (0..signers).map(|_| random.index(size)).filter(|key| Some(*key) != twin);
        let remote: Group = remote.collect();
        let mode =
            random.pick(&[ScheduleMode::RoundRobin, ScheduleMode::Weighted, ScheduleMode::Ranked]);
        let (interval, windows) = random.pick(&[(1, 6), (1, 12), (2, 3), (3, 3)]);
        let mut scenario = Self {
            seed,
            faults: Vec::new(),
            stakes: draw_stakes(random, size, twin),
            keys: (0..size).chain(twin).chain(remote.iter()).collect(),
            twin,
            remote,
            quorum: if is_majority { QuorumFraction::MAJORITY } else { QuorumFraction::TWO_THIRDS },
            rules: ScheduleRules::new(mode, interval, windows, 0).expect("no count is zero"),
            latency: random.pick(&[5, 40, 150]),
            relays: random.percent(50),
            notice: None,
        };
        if twin.is_none() && random.percent(RESTORE_PERCENT) {
            scenario.stakes.fill(1);
            let faults = scenario.draw_restore(random);
            return scenario.with(faults);
        }
        let count = random.within(2..11);
        let mut faults = Vec::from_iter((0..count).map(|_| scenario.draw_fault(random)));
        if random.percent(40) {
            faults.extend(scenario.draw_split_vote(random));
        }
        if let Some(key) = twin.filter(|_| random.percent(50)) {
            let (nodes, kind) = (scenario.nodes_of(key).collect(), Kind::FalseRounds);
            faults.push(Fault { id: 0, at: STARTS.start, duration: STARTS.end, nodes, kind });
        }
        if let Some(key) = twin.filter(|_| random.percent(40)) {
            let (nodes, kind) = (scenario.nodes_of(key).collect(), Kind::Silence);
            faults.push(Fault { id: 0, at: random.within(STARTS), duration: 0, nodes, kind });
        }
        let scenario = scenario.with(faults);
        let scenario = scenario.with_parameter_changes(&mut Random(seed ^ PARAMETER_STREAM));
        scenario.with_objections(&mut Random(seed ^ OBJECTION_STREAM))
    }

    /// May make some nodes object, and crash some of those between the writes of their votes. The
    /// other faults keep their ids.
    fn with_objections(mut self, random: &mut Random) -> Self {
        if !random.percent(OBJECTION_PERCENT) {
            return self;
        }
        let (at, duration) = (random.within(STARTS), random.within(DURATIONS));
        let percent = random.pick(&[25, 50, 100]);
        let objectors: Group = (0..self.keys.len()).filter(|_| random.percent(percent)).collect();
        let mut faults = vec![(at, duration, objectors, Kind::Objections)];
        for node in objectors.iter() {
            let moment = Moment::DiskStep(random.within(0..8));
            let crash = Kind::Crash { moment, is_power_loss: random.percent(50) };
            let start = at + random.within(0..duration);
            faults.extend(random.percent(50).then(|| (start, 500, Group::from_index(node), crash)));
        }
        for (at, duration, nodes, kind) in faults {
            self.faults.push(Fault { id: self.faults.len(), at, duration, nodes, kind });
        }
        self.faults.sort_by_key(|fault| fault.at);
        self
    }

    /// May add changes of the block time, each with faults that are timed to disturb it. The other
    /// faults keep their ids.
    fn with_parameter_changes(mut self, random: &mut Random) -> Self {
        if !random.percent(FORK_CONTRACT_PERCENT) {
            return self;
        }
        let notice = *self.notice.insert(random.within(NOTICES)) * 1_000;
        let (none, all) = (Group::default(), Group::from_iter(0..self.keys.len()));
        for _ in 0..random.pick(&[1, 1, 2]) {
            let at = random.within(STARTS.start..STARTS.end / 2);
            let change = Kind::BlockTime(random.pick(&[400, 700, 2_000]));
            let one = Group::from_index(random.index(self.keys.len()));
            let cut_off = random.pick(&[one, one, all]);
            let beyond_notice = notice + random.within(2_000..6_000);
            for (percent, at, duration, nodes, kind) in [
                (100, at, beyond_notice, none, change),
                (60, at + random.within(0..1_500), beyond_notice, cut_off, Kind::L1Outage),
                (30, at + random.within(0..3 * BLOCK_MS), 0, none, Kind::L1Reorg(FINALITY_DEPTH)),
                (30, at + notice + random.within(0..2_000), 0, none, Kind::NewEra),
            ] {
                if random.percent(percent) {
                    self.faults.push(Fault { id: self.faults.len(), at, duration, nodes, kind });
                }
            }
        }
        self.faults.sort_by_key(|fault| fault.at);
        self
    }

    /// A scenario beyond the fault tolerance, which must violate
    /// [`Agreement`](crate::Invariant::Agreement): twins have three sevenths of the stake, and each
    /// completes a quorum on its side of a partition.
    pub fn fork(seed: u64) -> Self {
        let (nodes, kind) = (Group::from_iter([3, 4]), Kind::Partition { is_silent: false });
        let scenario = Self {
            stakes: vec![3, 1, 1, 2],
            keys: vec![0, 1, 2, 3, 0],
            twin: Some(0),
            remote: Group::default(),
            quorum: QuorumFraction::TWO_THIRDS,
            notice: None,
            ..Self::from_seed(seed)
        };
        scenario.with(vec![Fault { id: 0, at: 0, duration: FORK_MS, nodes, kind }])
    }

    fn with(self, mut faults: Vec<Fault>) -> Self {
        faults.sort_by_key(|fault| fault.at);
        Self {
            faults: (0..).zip(faults).map(|(id, fault)| Fault { id, ..fault }).collect(),
            ..self
        }
    }

    /// Whether the schedule has a fault of some kinds for a node.
    pub(crate) fn affects(&self, node: usize, matches: impl Fn(&Kind) -> bool) -> bool {
        self.faults.iter().any(|fault| fault.nodes.has(node) && matches(&fault.kind))
    }

    /// Keeps only the faults with these ids.
    #[must_use]
    pub fn only(mut self, ids: &[usize]) -> Self {
        self.faults.retain(|fault| ids.contains(&fault.id));
        self
    }

    /// The number of validator keys.
    pub fn validators(&self) -> usize {
        self.stakes.len()
    }

    /// The time after which no fault is active.
    pub(crate) fn calm(&self) -> u64 {
        self.faults.iter().map(Fault::end).max().unwrap_or(STARTS.start)
    }

    /// The nodes that use a key.
    pub(crate) fn nodes_of(&self, key: usize) -> impl Iterator<Item = usize> {
        (0..self.keys.len()).filter(move |node| self.keys[*node] == key)
    }

    /// Draws faults under which some validators lock on a block and the round still fails: one node
    /// prevotes nil, and votes take longer than their timeout. Independent faults rarely do that.
    fn draw_split_vote(&self, random: &mut Random) -> Vec<Fault> {
        let all = Group::from_iter(0..self.keys.len());
        let blind = (0..self.stakes.len() / 3).map(|_| random.index(self.stakes.len())).collect();
        let mut kinds =
            vec![(blind, Kind::BlockLoss), (all, Kind::Reorder(random.within(900..1_600)))];
        if random.percent(70) {
            let crash =
                Kind::Crash { moment: Moment::AfterLock, is_power_loss: random.percent(50) };
            kinds.push((all, crash));
        }
        let (at, duration) = (random.within(STARTS), random.within(6_000..12_000));
        let fault = |(nodes, kind)| Fault { id: 0, at, duration, nodes, kind };
        kinds.into_iter().map(fault).collect()
    }

    /// Draws the restore of one validator. The other faults keep a height open across the restore,
    /// and lose no vote: one other validator keeps running, and so knows every vote of the key.
    fn draw_restore(&self, random: &mut Random) -> Vec<Fault> {
        let size = self.stakes.len();
        let key = random.index(size);
        let witness = (key + 1 + random.index(size - 1)) % size;
        let (at, duration) = (random.within(STARTS), random.within(DURATIONS));
        let nodes = self.nodes_of(key).collect();
        let mut faults = vec![Fault { id: 0, at, duration, nodes, kind: Kind::Restore }];
        let others = (0..size).filter(|other| ![key, witness].contains(other));
        let absent = others.filter(|_| random.percent(60)).flat_map(|key| self.nodes_of(key));
        let (absent, all) = (absent.collect(), Group::from_iter(0..self.keys.len()));
        for (nodes, kind) in [(absent, Kind::Restart), (all, Kind::BlockLoss)] {
            if random.percent(60) {
                let (at, duration) = (at + random.within(0..duration), random.within(DURATIONS));
                faults.push(Fault { id: 0, at, duration, nodes, kind });
            }
        }
        faults
    }

    fn draw_fault(&self, random: &mut Random) -> Fault {
        let count = self.keys.len();
        let all = Group::from_iter(0..count);
        let one = Group::from_index(random.index(count));
        let some = Group(random.within(1..all.0.into()) as u16);
        let any = random.pick(&[one, one, some, some, all]);
        let users = Vec::from_iter((0..count).filter(|node| self.remote.has(self.keys[*node])));
        // A node of a remote signer, or else any node.
        let holder = if users.is_empty() { one } else { Group::from_index(random.pick(&users)) };
        let (nodes, kind) = match random.within(0..28) {
            0..2 => (any, Kind::Delay(random.within(200..3_000))),
            2..6 => (any, Kind::Reorder(random.within(200..3_000))),
            6..9 => (any, Kind::Loss(random.within(10..70))),
            9..12 => (some, Kind::Partition { is_silent: random.percent(50) }),
            12 => (any, Kind::Skew(random.pick(&[-20_000, -3_000, -500, 500, 3_000, 20_000]))),
            13..18 => {
                let step = Moment::DiskStep(random.within(0..24));
                let moment = random.pick(&[Moment::Now, step, step, Moment::AfterLock]);
                let kind = Kind::Crash { moment, is_power_loss: random.percent(70) };
                (random.pick(&[any, any, holder]), kind)
            }
            18 => (any, Kind::Restart),
            19 => (any, Kind::FullDisk),
            20 => (any, Kind::SlowDisk(random.within(50..800))),
            21 if !users.is_empty() && random.percent(60) => {
                (random.pick(&[any, holder]), Kind::SignerOutage)
            }
            21 => (one, Kind::Flood),
            22 => (any, Kind::L1Outage),
            23 => (Group::default(), Kind::L1Reorg(1 + random.index(FINALITY_DEPTH))),
            24 => {
                let stakes = draw_stakes(random, self.stakes.len(), self.twin);
                (Group::default(), Kind::SetChange(stakes))
            }
            25 if !users.is_empty() => (holder, Kind::SignerRestart),
            _ => (Group::default(), Kind::NewEra),
        };
        Fault { id: 0, at: random.within(STARTS), duration: random.within(DURATIONS), nodes, kind }
    }
}

/// Draws stakes with which the twins' key has less than a third.
fn draw_stakes(random: &mut Random, size: usize, twin: Option<usize>) -> Vec<u64> {
    loop {
        let choices = random.pick(&[&[1][..], &[0, 1, 1, 1], &[0, 1, 2, 3, 5]]);
        let stakes = Vec::from_iter((0..size).map(|_| random.pick(choices)));
        let members = stakes.iter().filter(|stake| **stake > 0).count();
        if members >= MIN_MEMBERS && twin.is_none_or(|key| 3 * stakes[key] < stakes.iter().sum()) {
            return stakes;
        }
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { stakes, quorum, rules, latency, .. } = self;
        writeln!(
            f,
            "stakes {stakes:?}, quorum above {}/{}, {:?} schedule, epochs of {} blocks, latency up \
             to {latency} ms",
            quorum.num,
            quorum.den,
            rules.mode(),
            rules.epoch_length(),
        )?;
        if let Some(notice) = self.notice {
            writeln!(f, "changes of parameters have a notice of {notice} s")?;
        }
        for (node, key) in self.keys.iter().enumerate().skip(stakes.len()) {
            let role = if Some(*key) == self.twin { "twin" } else { "standby" };
            writeln!(f, "n{node} is the {role} of n{key}")?;
        }
        for fault in &self.faults {
            writeln!(f, "{:>6} ms  #{:<2} {fault}", fault.at, fault.id)?;
        }
        Ok(())
    }
}
