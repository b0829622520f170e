//! Faults of the leader.

use std::time::{Duration, Instant};

use eyre::Result;

use super::{
    Row,
    members::{Leader, Members},
    network::{self, Link},
    timeout::TIMEOUT,
};

/// A gap that begins within this time after a fault counts toward that fault.
const AFTERMATH: Duration = Duration::from_millis(750);
/// Blocks that a node must see from other leaders to learn their usual timing, by which it detects a
/// silent leader.
const WARM_UP_BLOCKS: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Killed,
    Stopped,
    Frozen,
    Unplugged,
    Transferred,
}

impl Fault {
    /// The faults that restart a node come first, because a restart resets the learned timing.
    const ALL: [Self; 5] =
        [Self::Killed, Self::Stopped, Self::Frozen, Self::Unplugged, Self::Transferred];

    const fn name(self) -> &'static str {
        match self {
            Self::Killed => "SIGKILL",
            Self::Stopped => "SIGTERM",
            Self::Frozen => "SIGSTOP",
            Self::Unplugged => "cable pulled",
            Self::Transferred => "transfer",
        }
    }

    async fn inject(self, members: &mut Members, leader: &Leader) -> Result<()> {
        let process = members.process(leader.index);
        match self {
            Self::Killed => process.kill().await.map(drop),
            Self::Stopped => process.stop(TIMEOUT).await.map(drop),
            Self::Frozen => process.pause(),
            Self::Unplugged => leader.host().set(Link::Unplugged),
            Self::Transferred => members.nodes.transfer(leader.host(), &leader.successor).await,
        }
    }

    fn repair(self, members: &mut Members, leader: &Leader) -> Result<()> {
        match self {
            Self::Killed | Self::Stopped => members.restart(leader.index),
            Self::Frozen => members.process(leader.index).resume(),
            Self::Unplugged => leader.host().set(Link::Whole),
            Self::Transferred => Ok(()),
        }
    }
}

/// Injects each fault `times` times, and returns the longest time without a block around each.
pub(super) async fn measure(
    members: &mut Members,
    times: u16,
    block_time: Duration,
    say: &dyn Fn(&str),
) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    for fault in Fault::ALL {
        if fault == Fault::Unplugged && !network::is_made() {
            continue;
        }
        let mut gaps = Vec::new();
        for turn in 0..times {
            let mut leader = members.ready().await?;
            // The second warm-up has another leader, so that the first leader learns the timing too.
            if turn < 2 {
                for _ in 0..WARM_UP_BLOCKS {
                    members.watch.next(Instant::now()).await?;
                }
                leader = members.ready().await?;
            }
            // The faults are spread over the time between two blocks.
            tokio::time::sleep(block_time * u32::from(turn) / u32::from(times)).await;
            let at = Instant::now();
            fault.inject(members, &leader).await?;
            gaps.push(members.watch.longest_gap(at, at + AFTERMATH).await?);
            fault.repair(members, &leader)?;
        }
        rows.push(Row::new(fault.name(), &gaps, say));
    }
    Ok(rows)
}
