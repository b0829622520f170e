//! The faults that a schedule can contain.

use std::fmt;

/// A set of node or key indexes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Group(pub(crate) u16);

impl Group {
    pub(crate) const ALL: Self = Self(u16::MAX);

    pub(crate) const fn from_index(index: usize) -> Self {
        Self(1 << index)
    }

    pub(crate) const fn has(self, index: usize) -> bool {
        self.0 >> index & 1 == 1
    }

    pub(crate) const fn add(&mut self, index: usize) {
        self.0 |= 1 << index;
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = usize> {
        (0..u16::BITS as usize).filter(move |index| self.has(*index))
    }
}

impl FromIterator<usize> for Group {
    fn from_iter<I: IntoIterator<Item = usize>>(indexes: I) -> Self {
        Self(indexes.into_iter().fold(0, |bits, index| bits | 1 << index))
    }
}

impl fmt::Display for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.iter().map(|index| format!("n{index}"))).join(","))
    }
}

/// The moment of a crash. Crashes at random times would rarely hit the few milliseconds that matter.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Moment {
    Now,
    /// At one of the node's next disk operations, each of which has a step before and after its
    /// sync.
    DiskStep(u64),
    /// Shortly after the node has locked on a block. The node then restarts within the height.
    AfterLock,
}

#[derive(Clone, Debug)]
pub(crate) enum Kind {
    /// Messages to the nodes take up to this many milliseconds longer, and stay in order.
    Delay(u64),
    /// Messages to the nodes take up to this many milliseconds longer, and overtake each other.
    Reorder(u64),
    /// This percentage of the messages to the nodes is lost.
    Loss(u64),
    /// The nodes get votes, but no blocks.
    BlockLoss,
    /// The nodes are cut off from the others. A silent partition leaves the connections open.
    Partition {
        is_silent: bool,
    },
    /// The wall clock is off by this many milliseconds.
    Skew(i64),
    /// The process dies. A power loss also loses unsynced writes, and closes no connection.
    Crash {
        moment: Moment,
        is_power_loss: bool,
    },
    /// The process shuts down gracefully.
    Restart,
    FullDisk,
    /// A sync takes up to this many milliseconds longer.
    SlowDisk(u64),
    /// The node sends damaged and replayed messages to all peers.
    Flood,
    /// The Byzantine nodes propose blocks that claim to be from other rounds.
    FalseRounds,
    /// The nodes object to every block of round 0, as they would with false inclusion lists.
    Objections,
    /// The Byzantine nodes stop and never return, so that the quorum may need every honest vote.
    Silence,
    /// The node cannot reach its remote signer.
    SignerOutage,
    /// The node's remote signer stops, and starts again from its disk.
    SignerRestart,
    /// The disks of a validator's nodes and signer are copied, and restored when the fault ends.
    Restore,
    /// The nodes cannot reach L1.
    L1Outage,
    /// L1 drops this many blocks that are not final.
    L1Reorg(usize),
    /// The contract gets these stakes for its next validator sets.
    SetChange(Vec<u64>),
    NewEra,
    /// The contract locks in this block time, in milliseconds. The run goes on beyond the notice.
    BlockTime(u64),
}

/// One entry of a schedule.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The number of the fault within the seed's complete schedule.
    pub id: usize,
    /// The start, in milliseconds of virtual time.
    pub at: u64,
    pub(crate) duration: u64,
    pub(crate) nodes: Group,
    pub(crate) kind: Kind,
}

impl Fault {
    pub(crate) const fn end(&self) -> u64 {
        self.at + self.duration
    }

    /// The name of the fault's counter.
    pub(crate) const fn counter(&self) -> &'static str {
        match self.kind {
            Kind::Delay(_) => "fault: delay",
            Kind::Reorder(_) => "fault: reordering",
            Kind::Loss(_) => "fault: loss",
            Kind::BlockLoss => "fault: loss of blocks",
            Kind::FalseRounds => "fault: false rounds",
            Kind::Objections => "fault: objections",
            Kind::Silence => "fault: permanent silence",
            Kind::Partition { .. } => "fault: partition",
            Kind::Skew(_) => "fault: clock skew",
            Kind::Crash { is_power_loss: true, .. } => "fault: power loss",
            Kind::Crash { .. } => "fault: crash",
            Kind::Restart => "fault: restart",
            Kind::FullDisk => "fault: full disk",
            Kind::SlowDisk(_) => "fault: slow disk",
            Kind::Flood => "fault: flood",
            Kind::SignerOutage => "fault: signer outage",
            Kind::SignerRestart => "fault: signer restart",
            Kind::Restore => "fault: restored backup",
            Kind::L1Outage => "fault: L1 outage",
            Kind::L1Reorg(_) => "fault: L1 reorg",
            Kind::SetChange(_) => "fault: validator set change",
            Kind::NewEra => "fault: new era",
            Kind::BlockTime(_) => "fault: parameter change",
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = self.nodes;
        match &self.kind {
            Kind::Delay(ms) => write!(f, "messages to {nodes} are delayed by up to {ms} ms"),
            Kind::Reorder(ms) => write!(f, "messages to {nodes} are reordered within {ms} ms"),
            Kind::Loss(percent) => write!(f, "{percent}% of the messages to {nodes} are lost"),
            Kind::BlockLoss => write!(f, "blocks do not reach {nodes}"),
            Kind::FalseRounds => write!(f, "{nodes} propose blocks of other rounds"),
            Kind::Objections => write!(f, "{nodes} object to the blocks of round 0"),
            Kind::Silence => return write!(f, "{nodes} stop permanently"),
            Kind::Partition { is_silent: true } => write!(f, "silent partition of {nodes}"),
            Kind::Partition { .. } => write!(f, "partition of {nodes}"),
            Kind::Skew(ms) => write!(f, "the clock of {nodes} is off by {ms:+} ms"),
            Kind::Crash { moment, is_power_loss } => {
                write!(f, "{} of {nodes}", if *is_power_loss { "power loss" } else { "crash" })?;
                match moment {
                    Moment::Now => Ok(()),
                    Moment::DiskStep(step) => write!(f, " at disk step {step}"),
                    Moment::AfterLock => write!(f, " after the next lock"),
                }
            }
            Kind::Restart => write!(f, "shutdown of {nodes}"),
            Kind::FullDisk => write!(f, "the disk of {nodes} is full"),
            Kind::SlowDisk(ms) => write!(f, "syncs of {nodes} take up to {ms} ms"),
            Kind::Flood => write!(f, "{nodes} floods its peers"),
            Kind::SignerOutage => write!(f, "{nodes} cannot reach its signer"),
            Kind::SignerRestart => write!(f, "the signer of {nodes} is down"),
            Kind::Restore => write!(f, "{nodes} are backed up, and restored after running on"),
            Kind::L1Outage => write!(f, "{nodes} cannot reach L1"),
            Kind::L1Reorg(depth) => return write!(f, "L1 reorgs {depth} block(s)"),
            Kind::SetChange(stakes) => return write!(f, "the stakes become {stakes:?}"),
            Kind::NewEra => return write!(f, "the contract begins a new era"),
            Kind::BlockTime(ms) => return write!(f, "the block time becomes {ms} ms"),
        }?;
        write!(f, ", for {} ms", self.duration)
    }
}
